//! One listener, whatever its source and the type of its documents: when a snapshot is due.

use super::in_sync::Member;
use crate::database::Database;
use crate::error::Error;
use crate::{embedded, remote};
use futures_util::{FutureExt, TryFutureExt};
use rhizome_api::Durability;
use rhizome_doc::Target;
use rhizome_lens::Window;
use rhizome_runtime::{Delta, Entry, ResultSet};
use std::pin::Pin;
use std::sync::{Mutex, PoisonError};

/// Stages what its source tells.
pub(super) struct Listener {
    pub(super) following: Following,
    window: Option<Window<Option<Durability>>>,
    pub(super) result: ResultSet,
    /// Whether changes of metadata alone are worth a snapshot.
    pub(super) metadata: bool,
    member: Member,
    is_first: bool,
    /// Under way, and for which round: begun anew by each call, it might never end.
    catching_up: Mutex<Option<(Option<u64>, CatchingUp)>>,
}

/// Ends with what is to be followed instead, if anything.
type CatchingUp = Pin<Box<dyn Future<Output = Result<Option<Following>, Error>> + Send>>;

/// Where changes come from, here or there.
pub(crate) enum Following {
    Embedded(Box<embedded::Following>),
    Remote(Box<remote::Following>),
}

impl Listener {
    pub(super) async fn open(db: &Database, target: Target) -> Result<Self, Error> {
        let member = db.sync_barrier().join();
        let (mut following, mut window) = db.source().follow(target.clone()).await?;
        let mut result = ResultSet::new(db.app(), &target)?;
        result.stage(translated(window.as_mut(), following.take().await?), false);
        Ok(Self {
            following,
            window,
            result,
            metadata: false,
            member,
            is_first: true,
            catching_up: Mutex::default(),
        })
    }

    /// Waits until what is staged is worth a snapshot. The future may be dropped.
    pub(super) async fn due(&mut self) -> Result<(), Error> {
        if std::mem::take(&mut self.is_first) {
            return Ok(());
        }
        // Whoever asks again is done with the snapshot before.
        self.member.arrive();
        loop {
            let round = self.catch_up().await?;
            let delta = translated(self.window.as_mut(), self.following.take().await?);
            let is_due = self.result.stage(delta, self.metadata);
            self.member.caught_up(round);
            if is_due {
                return Ok(());
            }
            self.member.arrive();
            tokio::select! {
                changed = self.following.changed(self.metadata) => changed?,
                () = self.member.called() => {}
            }
        }
    }

    /// If a round is open: waits until all that this device has by now can be taken, and names it.
    async fn catch_up(&mut self) -> Result<Option<u64>, Error> {
        let under_way = self.catching_up.get_mut().unwrap_or_else(PoisonError::into_inner);
        if let (None, round @ Some(_)) = (&under_way, self.member.open_round()) {
            *under_way = Some((round, self.following.catching_up().await?));
        }
        let Some((round, catching_up)) = under_way else { return Ok(None) };
        let (round, caught_up) = (*round, catching_up.await);
        *under_way = None;
        if let Some(following) = caught_up? {
            self.following = following;
        }
        Ok(round)
    }
}

impl Following {
    /// Only a replica of this process has echoes.
    pub(super) fn include_echo(&mut self) {
        if let Self::Embedded(embedded) = self {
            embedded.include_echo();
        }
    }

    /// What changed since the last call, which may be nothing.
    async fn take(&mut self) -> Result<Delta, Error> {
        match self {
            Self::Embedded(embedded) => embedded.take().await,
            Self::Remote(remote) => Ok(remote.take()),
        }
    }

    /// Waits until there may be something to take; an error once there never will be.
    async fn changed(&mut self, metadata: bool) -> Result<(), Error> {
        match self {
            Self::Embedded(embedded) => embedded.changed(metadata).await,
            Self::Remote(remote) => remote.changed().await,
        }
    }

    /// Begins to catch up with all that this device has by now.
    async fn catching_up(&mut self) -> Result<CatchingUp, Error> {
        Ok(match self {
            Self::Embedded(embedded) => {
                embedded.arrive().await?;
                Box::pin(embedded.told().map(|()| Ok(None)))
            }
            Self::Remote(remote) => {
                Box::pin(remote.anew().map_ok(|anew| Some(Self::Remote(Box::new(anew)))))
            }
        })
    }
}

/// A delta of stored documents in terms of the database's schema.
fn translated(window: Option<&mut Window<Option<Durability>>>, delta: Delta) -> Delta {
    let Some(window) = window else { return delta };
    let stored = delta
        .entries
        .into_iter()
        .map(|(path, entry)| (path, entry.map(|it| (it.doc, it.durability))));
    let (shown, is_complete) = window.apply(stored.collect(), delta.is_complete);
    let entry = |(doc, durability)| Entry { doc, durability };
    let entries = shown.into_iter().map(|(path, shown)| (path, shown.map(entry))).collect();
    Delta { entries, is_complete, from_cache: delta.from_cache }
}
