//! Fetches a post or its thread again while the owner looks at it.
//!
//! A remote failure is no error here: the app then gets what the account already has.

mod walk;

use super::outbound::{Client, Failure};
use super::slots::Slots;
use super::{Account, fetch};
use lru::LruCache;
use rhizome_activity::inbox::{self, Origin};
use rhizome_activity::time::MINUTE_MS;
use rhizome_activity::{Kind, Viewer, Visibility, may_see};
use rhizome_api::ApiError;
use rhizome_home::blocking::lock;
use rhizome_home::clock;
use std::num::NonZeroUsize;
use std::sync::Mutex;
use std::time::Duration;
use tokio::sync::{Semaphore, watch};

/// How long an app waits. The rest arrives in the background.
const WAIT: Duration = Duration::from_secs(5);

/// Concurrent fetches of a node. They are separate from the lookups, which inboxes wait for.
const FETCHES_MAX: usize = 32;

/// Concurrent threads of an account.
const THREADS_MAX: usize = 2;

const RECENT_MAX: NonZeroUsize = NonZeroUsize::new(256).expect("it is positive");

/// What to fetch for a post.
#[derive(Clone, Copy, Eq, Hash, PartialEq)]
pub(super) enum Scope {
    /// Its text, counts and poll.
    Post,
    /// Also its ancestors and replies.
    Thread,
}

/// The node's permits.
pub(super) struct Permits(Slots);

/// An account's running and recent refreshes.
pub(super) struct Refreshes {
    recent: Mutex<LruCache<(u64, Scope), Started>>,
    threads: Semaphore,
}

struct Started {
    at_ms: u64,
    has_voted: bool,
    /// Closes when the refresh ends.
    running: watch::Receiver<()>,
}

impl Default for Permits {
    fn default() -> Self {
        Self(Slots::new(FETCHES_MAX))
    }
}

impl Default for Refreshes {
    fn default() -> Self {
        let recent = Mutex::new(LruCache::sparse(RECENT_MAX));
        Self { recent, threads: Semaphore::new(THREADS_MAX) }
    }
}

impl Scope {
    /// How long a result counts as current. Apps repeat their requests.
    const fn interval_ms(self) -> u64 {
        match self {
            Self::Post => 10_000,
            Self::Thread => MINUTE_MS,
        }
    }
}

impl Refreshes {
    /// Joins a running or recent refresh, or registers a new one and returns its sender. The
    /// owner's vote ends the interval, because apps then show the results.
    fn join(
        &self,
        key: (u64, Scope),
        has_voted: bool,
    ) -> (watch::Receiver<()>, Option<watch::Sender<()>>) {
        let (mut recent, at_ms) = (lock(&self.recent), clock::now_ms());
        if let Some(last) = recent.get(&key) {
            let is_current =
                at_ms.abs_diff(last.at_ms) < key.1.interval_ms() && last.has_voted == has_voted;
            if is_current || last.running.has_changed().is_ok() {
                return (last.running.clone(), None);
            }
        }
        let (sender, running) = watch::channel(());
        recent.put(key, Started { at_ms, has_voted, running: running.clone() });
        (running, Some(sender))
    }
}

pub(super) async fn run(account: &Account, id: u64, scope: Scope) -> Result<(), ApiError> {
    let Some((uri, has_voted)) = subject(account, id, scope)? else { return Ok(()) };
    let client = Client::of(account)?.with_permit();
    let (mut running, sender) = account.loaded.refreshes.join((id, scope), has_voted);
    if let Some(sender) = sender {
        let owned = account.clone();
        account.node.tasks().spawn(async move {
            let result = match scope {
                Scope::Post => post(&owned, &client, &uri).await,
                Scope::Thread => walk::run(&owned, client, &uri).await,
            };
            if let Err(error) = result {
                tracing::warn!(%error, "cannot store a refreshed fediverse post");
            }
            drop(sender);
        });
    }
    drop(tokio::time::timeout(WAIT, running.changed()).await);
    Ok(())
}

/// The post's URI and whether the owner has voted in it, unless there is nothing to fetch.
fn subject(account: &Account, id: u64, scope: Scope) -> Result<Option<(String, bool)>, ApiError> {
    let state = account.state()?;
    let status = state.status_by_id(id).filter(|it| may_see(&state, it, Viewer::Owner));
    let Some(status) = status else { return Ok(None) };
    // A direct post's server would learn when the owner reads it.
    let is_private = status.post.visibility == Visibility::Direct && status.post.poll.is_none();
    let is_needless = is_private || (scope == Scope::Post && status.is_own);
    let has_voted = state.has(Kind::Vote, &status.uri);
    Ok((!is_needless).then_some((status.uri, has_voted)))
}

async fn post(account: &Account, client: &Client, uri: &str) -> Result<(), ApiError> {
    let permits = account.node.state::<Permits>().0.acquire(uri).await;
    let origin = fetch::post_at_origin(account, client, uri).await;
    drop(permits);
    let Some(origin) = logged(origin, uri) else { return Ok(()) };
    account.append(&mut |state, now_ms| {
        Ok(match &origin {
            Origin::Post(post) if post.1.note.uri == uri => {
                inbox::refreshed(state, &post.0, &post.1.note, now_ms)
            }
            Origin::Gone => inbox::gone(state, uri, now_ms),
            _ => Vec::new(),
        })
    })
}

fn logged<T>(fetched: Result<T, Failure>, url: &str) -> Option<T> {
    fetched.inspect_err(|failure| tracing::debug!(url, ?failure, "cannot refresh a post")).ok()
}
