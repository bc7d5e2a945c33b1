//! The task that syncs one folder, and the handle through which requests reach it.
//!
//! The task outlives its replica: while that is closed or the folder is paused, it holds neither
//! the replica nor the directory. Rounds run on the blocking pool.

mod meter;
mod session;
mod view;

pub(crate) use session::{config, open_store};
pub(crate) use view::{Blocked, View, disk_warning};

use crate::entry_upkeep;
use crate::folders::Folders;
use crate::list::{Entry, Key};
use rhizome_api::{ApiError, Problem};
use rhizome_folder::Decision;
use rhizome_home::blocking::{block_in_place, lock};
use rhizome_home::clock;
use rhizome_node::{Identity, Node, api_error};
use session::Session;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, sleep_until};

/// How soon a folder whose replica is unavailable tries again, unless a hook wakes it first.
const RETRY: Duration = Duration::from_secs(10);

/// Timers stand still while the computer sleeps, so a long wait is checked against the clock.
const SLEEP_MAX: Duration = Duration::from_secs(60);

/// The least time between two rounds or two checks for arrived blocks. A burst of events then
/// shares one round.
const PACE: Duration = Duration::from_millis(25);

/// The handle of one folder's task.
pub(crate) struct Worker {
    key: Key,
    wake: Arc<Notify>,
    inbox: Mutex<Inbox>,
    /// Ends the round in progress.
    is_interrupted: AtomicBool,
    view: watch::Sender<View>,
}

/// What callers have asked for.
#[derive(Clone, Copy, Default)]
struct Inbox {
    /// Counts the requests. [`View::served`] follows it.
    requests: u64,
    /// The number of the last request for a full scan.
    last_rescan: u64,
    rescan: bool,
    decision: Option<Decision>,
}

impl Worker {
    pub fn new(key: Key) -> Self {
        let (wake, inbox, is_interrupted, view) = Default::default();
        Self { key, wake, inbox, is_interrupted, view }
    }

    pub fn view(&self) -> View {
        self.view.borrow().clone()
    }

    pub fn watch(&self) -> watch::Receiver<View> {
        self.view.subscribe()
    }

    pub fn has_ended(&self) -> bool {
        self.view.borrow().has_ended
    }

    pub fn wake(&self) {
        self.wake.notify_one();
    }

    pub fn interrupt(&self) {
        self.is_interrupted.store(true, Ordering::SeqCst);
        self.wake();
    }

    /// Requests a full scan, and returns the request's number.
    pub fn rescan(&self) -> u64 {
        self.request(|inbox| (inbox.rescan, inbox.last_rescan) = (true, inbox.requests))
    }

    /// The number of the last request for a full scan, or 0.
    pub fn last_rescan(&self) -> u64 {
        lock(&self.inbox).last_rescan
    }

    /// Resolves once a round has applied the decision to the held deletions.
    pub async fn decide(&self, decision: Decision) {
        self.served(self.request(|inbox| inbox.decision = Some(decision))).await;
    }

    /// Resolves once the worker acts on its entry as it is now.
    pub async fn catch_up(&self) {
        self.served(self.request(|_| ())).await;
    }

    fn request(&self, ask: impl FnOnce(&mut Inbox)) -> u64 {
        let mut inbox = lock(&self.inbox);
        inbox.requests += 1;
        ask(&mut inbox);
        self.wake();
        inbox.requests
    }

    async fn served(&self, request: u64) {
        // The sender lives as long as `self`.
        drop(self.watch().wait_for(|view| view.served >= request || view.has_ended).await);
    }

    fn take_inbox(&self) -> Inbox {
        self.is_interrupted.store(false, Ordering::SeqCst);
        let mut inbox = lock(&self.inbox);
        let emptied = Inbox { rescan: false, decision: None, ..*inbox };
        std::mem::replace(&mut inbox, emptied)
    }
}

/// Syncs a folder until it is removed or the pod stops.
pub(crate) async fn run(node: Node, worker: Arc<Worker>) {
    let mut session = None;
    while !node.is_stopping() {
        // Before the entry is read, so that a request covers the change that preceded it.
        let inbox = worker.take_inbox();
        let Some(entry) = Folders::of(&node).list().get(worker.key).cloned() else { break };
        let (pod, shared, is_paused) = (node.clone(), Arc::clone(&worker), entry.paused);
        let stepped = spawn_blocking(move || step(&pod, &shared, &entry, inbox, session)).await;
        let stepped = stepped.unwrap_or_else(|error| Err(api_error::internal(&error)));
        session = stepped.unwrap_or_else(|error| {
            tracing::debug!(%error, "a folder cannot sync");
            worker.view.send_modify(|view| view.stop(inbox.requests, Some(Blocked::by(&error))));
            None
        });
        let next_work = async {
            match &mut session {
                Some(session) => next_round(session, &worker).await,
                None if is_paused => worker.wake.notified().await,
                None => drop(tokio::time::timeout(RETRY, worker.wake.notified()).await),
            }
        };
        tokio::select! {
            () = next_work => {}
            () = node.asked_to_stop() => {}
        }
    }
    // Dropping a session joins its watcher.
    drop(spawn_blocking(move || drop(session)).await);
    worker.view.send_modify(|view| view.has_ended = true);
}

/// Runs one round, in a new session if the old one no longer matches the entry.
fn step(
    node: &Node,
    worker: &Worker,
    entry: &Entry,
    inbox: Inbox,
    session: Option<Box<Session>>,
) -> Result<Option<Box<Session>>, ApiError> {
    if entry.paused {
        drop(session);
        // A paused folder reports no error.
        drop(replica_of(node, entry, None).and_then(|it| entry_upkeep::follow(node, &it, entry)));
        worker.view.send_modify(|view| view.stop(inbox.requests, None));
        return Ok(None);
    }
    // A space reopens only after the session has released its closed replica.
    let session = session.filter(|session| !session.replica().is_closed());
    let replica = replica_of(node, entry, session.as_deref().map(Session::replica))?;
    if !entry_upkeep::follow(node, &replica, entry)? {
        return Ok(None);
    }
    let (config, vault) = session::prepare(&replica, entry)?;
    let mut session = match session.filter(|session| session.suits(&replica, entry, vault.as_ref()))
    {
        Some(session) => session,
        None => Box::new(Session::open(node, worker, entry, replica, config.clone(), vault)?),
    };
    session.round(node, worker, config, inbox);
    if session.only() != entry.only {
        Folders::of(node).update(entry.key, |stored| {
            // A selection that the user made during the round wins.
            if stored.only == entry.only {
                stored.only = session.only().to_vec();
            }
        })?;
    }
    Ok(Some(session))
}

/// The open identity or space that holds an entry's folder. A caller that still holds the replica
/// passes it as `held`, because opening a space could then deadlock.
pub(crate) fn replica_of(
    node: &Node,
    entry: &Entry,
    held: Option<&Arc<Identity>>,
) -> Result<Arc<Identity>, ApiError> {
    let is_owner = |it: &Arc<Identity>| !it.is_closed() && it.id().to_string() == entry.identity;
    let identity = node.identities().into_iter().find(is_owner).ok_or_else(|| {
        ApiError::new(Problem::NO_IDENTITY, "its identity is not open on this device")
            .hint("rhizome identity list")
    })?;
    let Some(space) = &entry.space else { return Ok(identity) };
    let replica = match held {
        Some(it) => rhizome_sharing::check_listed(node, &identity, space).map(|()| Arc::clone(it)),
        None => rhizome_sharing::open_now(node, &identity, space),
    };
    replica.map_err(|error| {
        if error.id != Problem::UNKNOWN_NAME.id {
            return error;
        }
        ApiError::new(Problem::PRECONDITION, "you are no longer a member of its space")
            .hint(entry.remove_command())
    })
}

/// Resolves when a round is due. It does not poll, except for awaited blocks after a commit.
async fn next_round(session: &mut Session, worker: &Worker) {
    let (handle, contents) = (session.replica().handle.clone(), session.contents().clone());
    let (earliest, next_ms) = (Instant::now() + PACE, session.next_ms());
    if next_ms <= clock::now_ms() {
        return;
    }
    let deadline = async {
        let mut left = next_ms.saturating_sub(clock::now_ms());
        while left > 0 {
            sleep(SLEEP_MAX.min(Duration::from_millis(left))).await;
            let before = std::mem::replace(&mut left, next_ms.saturating_sub(clock::now_ms()));
            // The clock was set back.
            left *= u64::from(left < before);
        }
    };
    let arrival = async {
        let mut pulse = handle.pulse();
        while !block_in_place(|| contents.poll()) {
            if pulse.changed().await.is_err() {
                return;
            }
            sleep(PACE).await;
        }
    };
    let vault = session.vault();
    let note_edit = async {
        match &vault {
            Some(vault) => vault.deleted_note_edited().await,
            None => std::future::pending().await,
        }
    };
    let mut losses = session.recovery().losses();
    let due = async {
        tokio::select! {
            () = worker.wake.notified() => {}
            () = deadline => {}
            () = note_edit => {}
            Ok(()) = losses.changed() => {}
            () = arrival, if contents.is_awaiting() => {}
        }
        sleep_until(earliest).await;
    };
    // A closed replica ends the wait, and the next step releases it.
    drop(handle.while_open(due).await);
}
