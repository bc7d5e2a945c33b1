//! The task that tends the shares of one identity. One pod is in charge of each share, and the
//! others only watch for work that it leaves undone.

use super::files::{Copier, Turn};
use super::record::{COLLECTION, Share, Source, State, device};
use super::{Progress, note, stall, unanswered};
use crate::store::Condition;
use futures_util::future::select_all;
use rhizome_api::{ApiError, Problem};
use rhizome_files::{APP, FileId};
use rhizome_folder::Pause;
use rhizome_node::identity::handle::Pulse;
use rhizome_node::listeners::changes::Changes;
use rhizome_node::{Identity, Node};
use rhizome_sharing::restore::is_loaded_copy;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::{Notify, watch};
use tokio::time::sleep;

/// Lets a burst of changes end before the next pass.
const SETTLE_PAUSE: Duration = Duration::from_millis(500);

/// The longest time between two passes, and the shortest between two attempts after a failure.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_secs(30);

/// How soon a space that is not open yet is tried again.
const OPENING_INTERVAL: Duration = Duration::from_secs(2);

/// A pod takes charge once the same work has waited this long.
const TAKEOVER_DELAY: Duration = Duration::from_secs(5 * 60);

/// Runs until the identity closes.
pub(super) async fn run(node: Node, identity: Arc<Identity>) {
    let work = async {
        let (wake, mut tended) = (Arc::new(Notify::new()), BTreeMap::<FileId, Tended>::new());
        let collection = rhizome_request::collection(COLLECTION).expect("the name is valid");
        let _records = Changes::open(&identity, APP, collection, Arc::clone(&wake));
        loop {
            let mut pass = Pass::new(&node, &identity);
            let shares = Share::tended(&identity);
            let shares = shares.inspect_err(|error| tracing::warn!(%error, "cannot read shares"));
            if shares.as_ref().is_ok_and(Vec::is_empty) {
                tended.clear();
                wake.notified().await;
                continue;
            }
            let shares = shares.unwrap_or_default();
            tended.retain(|id, _| shares.iter().any(|share| share.id == *id));
            for share in &shares {
                // Boxed, so that identities without shares do not carry the large future.
                let turn = Box::pin(pass.tend(share, tended.entry(share.id).or_default()));
                if let Err(error) = turn.await {
                    tracing::warn!(%error, share = %share.id, "cannot update a share");
                }
            }
            pass.wait().await;
        }
    };
    let _: Result<(), _> = identity.handle.while_open(work).await;
}

/// What this pod remembers about one share between passes.
#[derive(Default)]
struct Tended {
    copier: Option<Copier>,
    /// The work that awaits the pod in charge, and since when.
    awaited: Option<(String, Instant)>,
    /// Since when the space has not opened.
    unavailable: Option<Instant>,
}

enum Access {
    Ready(Arc<Identity>),
    /// A replica is catching up, so it would bring back what was deleted.
    Later,
    Ended(&'static str),
}

struct Pass<'a> {
    node: &'a Node,
    identity: &'a Arc<Identity>,
    /// Of the replicas that it read.
    pulses: Vec<watch::Receiver<Pulse>>,
    /// The longest wait for the next pass.
    interval: Duration,
}

impl<'a> Pass<'a> {
    fn new(node: &'a Node, identity: &'a Arc<Identity>) -> Self {
        let mut pass = Self { node, identity, pulses: Vec::new(), interval: RETRY_INTERVAL };
        pass.watch(identity);
        pass
    }

    fn watch(&mut self, replica: &Identity) {
        let mut pulse = replica.handle.pulse();
        pulse.mark_unchanged();
        self.pulses.push(pulse);
    }

    async fn wait(mut self) {
        if self.interval.is_zero() {
            return tokio::task::yield_now().await;
        }
        tokio::select! {
            _ = select_all(self.pulses.iter_mut().map(|it| Box::pin(it.changed()))) => {}
            () = sleep(self.interval) => {}
        }
        sleep(SETTLE_PAUSE).await;
    }

    async fn tend(&mut self, share: &Share, tended: &mut Tended) -> Result<(), ApiError> {
        let identity = self.identity;
        if !is_current(identity).await || Condition::of(identity).await?.pause.is_some() {
            return Ok(());
        }
        if share.stopped {
            return self.withdraw(share, tended).await;
        }
        let device = device(identity).await?;
        let live = identity.handle.look(|replica, _| {
            let devices = replica.control().state().devices();
            Vec::from_iter(devices.filter(|(_, device)| device.is_live()).map(|(id, _)| id.0))
        });
        if !live.await?.iter().any(|device| share.is_claimed_by(device)) {
            return share.claim(identity, &device).await;
        }
        let is_in_charge = share.is_claimed_by(&device);
        let progress = match self.access(share, tended).await {
            Ok(Access::Ready(space)) => self.turn(share, &space, tended, is_in_charge).await,
            Ok(Access::Ended(reason)) => Ok(Progress::ended(reason, is_in_charge)),
            Ok(Access::Later) => return Ok(()),
            Err(error) => Err(error),
        };
        let earlier = tended.awaited.take();
        match progress {
            Ok(Progress::Ended(reason)) => share.stop(identity, Some(reason), false).await,
            Ok(Progress::Awaited(work)) => {
                let since = earlier.filter(|it| it.0 == work).map_or_else(Instant::now, |it| it.1);
                if since.elapsed() >= TAKEOVER_DELAY {
                    return share.claim(identity, &device).await;
                }
                tended.awaited = Some((work, since));
                Ok(())
            }
            _ if !is_in_charge => Ok(()),
            Ok(Progress::Done) => share.report(identity, State::Active, None).await,
            Ok(Progress::More) => {
                self.interval = Duration::ZERO;
                match share.state {
                    State::Stalled => Ok(()),
                    _ => share.report(identity, State::Copying, None).await,
                }
            }
            Err(error) => share.report(identity, State::Stalled, Some(error.message)).await,
        }
    }

    /// Deletions commute, so every pod withdraws the copies that it knows.
    async fn withdraw(&mut self, share: &Share, tended: &mut Tended) -> Result<(), ApiError> {
        let (identity, is_open) = (self.identity, share.is_withdrawing());
        let space = match self.access(share, tended).await? {
            Access::Ready(space) => space,
            Access::Ended(why) if is_open => return share.stop(identity, Some(why), false).await,
            Access::Ended(_) | Access::Later => return Ok(()),
        };
        match self.turn(share, &space, tended, true).await {
            Ok(Progress::More) => self.interval = Duration::ZERO,
            Ok(_) if is_open && space.handle.look(|it, _| it.has_settled()).await? => {
                share.note_withdrawn(identity).await?;
            }
            Err(error) if is_open => {
                share.report(identity, State::Stalled, Some(error.message)).await?;
            }
            _ => {}
        }
        Ok(())
    }

    async fn access(&mut self, share: &Share, tended: &mut Tended) -> Result<Access, ApiError> {
        match rhizome_sharing::check_listed(self.node, self.identity, &share.space) {
            Err(error) if error.id == Problem::UNKNOWN_NAME.id => {
                return Ok(Access::Ended("you left the space"));
            }
            listed => listed?,
        }
        let space = rhizome_sharing::open_now(self.node, self.identity, &share.space);
        if space.is_err()
            && tended.unavailable.get_or_insert_with(Instant::now).elapsed() < RETRY_INTERVAL
        {
            self.interval = self.interval.min(OPENING_INTERVAL);
            return Ok(Access::Later);
        }
        let space = space?;
        tended.unavailable = None;
        self.watch(&space);
        if is_loaded_copy(&space) && Condition::of(&space).await?.is_read_only {
            return Err(stall("this device has only a backup of the space"));
        }
        let is_current = is_current(&space).await;
        Ok(match Condition::of(&space).await? {
            Condition { pause: Some(Pause::Removed), .. } => {
                drop(space);
                self.interval = self.interval.min(OPENING_INTERVAL);
                match rhizome_sharing::is_removed(self.node, self.identity, &share.space).await? {
                    true => Access::Ended("you were removed from the space"),
                    false => Access::Later,
                }
            }
            Condition { pause: Some(_), .. } => Access::Later,
            _ if !is_current => Access::Later,
            Condition { is_read_only: true, .. } => Access::Ended("you may only read the space"),
            _ => Access::Ready(space),
        })
    }

    async fn turn(
        &self,
        share: &Share,
        space: &Arc<Identity>,
        tended: &mut Tended,
        is_in_charge: bool,
    ) -> Result<Progress, ApiError> {
        let identity = self.identity;
        let progress = match &share.source {
            Source::Files { folder, target, .. } => {
                let copier = tended.copier.get_or_insert_with(|| Copier::new(identity, *folder));
                let (node, folders) = (self.node, [*folder, *target]);
                copier.turn(Turn { node, identity, space, share, folders, is_in_charge }).await?
            }
            Source::Note { note, copy } => {
                note::turn(share, [(identity, note), (space, copy)], is_in_charge).await?
            }
        };
        let ready = space.connections().ready_devices();
        let is_full = space.full_hosts().iter().any(|(host, full)| *full && ready.contains(host));
        match (progress, &share.question) {
            (progress, _) if share.stopped => Ok(progress),
            (Progress::Done, Some(question)) => Err(stall(unanswered(question))),
            (Progress::Done, _) if is_full => Err(stall("the space's quota is used up")),
            (progress, _) => Ok(progress),
        }
    }
}

async fn is_current(replica: &Identity) -> bool {
    replica.connections().settled().await;
    replica.handle.pulse().borrow().current
}
