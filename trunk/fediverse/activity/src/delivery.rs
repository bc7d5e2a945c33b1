//! Plans what an account sends and fetches.
//!
//! Each target has a cursor into the log's tasks. A task names a post but does not contain it, so
//! text that is deleted before its delivery is never sent.

use crate::time::{DAY_MS, HOUR_MS, MINUTE_MS};
use crate::{Booster, Change, Mark, Notification, NotificationKind, State, edit};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

const BACKOFF_MS_MAX: u64 = 6 * HOUR_MS;
const TASK_AGE_MS_MAX: u64 = 7 * DAY_MS;

/// Where a task is performed. One target's tasks run in order.
#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(into = "String", try_from = "String")]
pub enum Target {
    /// The personal inbox of the actor with this id.
    Actor(String),
    /// An inbox, usually a shared one.
    Inbox(String),
    /// An object to fetch.
    Object(String),
}

/// An activity to send, or a fetch.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Task {
    /// Announces an own post.
    Create(u64),
    /// Announces an edit or a poll's result.
    Update(u64),
    /// Retracts an own post whose audience is unknown. Only older logs contain it.
    Delete(u64),
    /// Retracts an own post.
    Retract {
        /// The post's id.
        post: u64,
        /// The audience that the post had.
        audience: crate::render::Audience,
    },
    /// Announces the profile.
    UpdateActor,
    /// Announces the account's deletion.
    DeleteActor,
    /// Asks followers to follow this actor instead.
    Move(String),
    /// Sends an action.
    Do(Action),
    /// Reverts an action.
    Undo(Action),
    /// Responds to a `Follow` of the target.
    Respond {
        /// `Accept` or `Reject`.
        accepted: bool,
        /// The id of the `Follow`.
        activity: String,
    },
    /// Votes in the target's poll.
    Vote {
        /// The poll's URI.
        poll: String,
        /// The option.
        title: String,
    },
    /// Reports the target to its server, as the instance actor.
    Flag {
        /// The reported posts.
        posts: Vec<String>,
        /// The reporter's text.
        comment: String,
    },
    /// Caches the target, an actor.
    FetchActor,
    /// Caches the target, a post, and up to this many ancestors.
    FetchPost(u8),
    /// Caches the target, a post, and shows its boost.
    FetchBoosted(Booster),
    /// Follows the target instead of this actor, if the target names it as an alias.
    FetchMoved(String),
    /// Checks a relayed change at the target, whose server was down when the change arrived.
    CheckRelayed(crate::inbox::Relay),
}

/// An activity that can be undone.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Action {
    /// The activity's type.
    pub verb: Verb,
    /// The id of an actor or post.
    pub object: String,
    /// The time, and the post's author.
    pub mark: Mark,
}

/// Serializes as the activity's type.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum Verb {
    /// Of an actor.
    Follow,
    /// Of an actor.
    Block,
    /// Of a post.
    Like,
    /// A boost of a post.
    Announce,
}

/// The right of one node to deliver for an account.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Lease {
    /// Random for each process.
    pub holder: u64,
    /// When another node may take over.
    pub until_ms: u64,
}

/// The stored result of attempts on one target.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Progress {
    /// Whose cursor moves.
    pub target: Target,
    /// Tasks up to this id are finished or abandoned.
    pub through: u64,
    /// After a failure, the time of the next attempt.
    pub retry_ms: Option<u64>,
}

/// How an attempt ended.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Outcome {
    /// The task succeeded, or can never succeed.
    Finished,
    /// The target no longer exists, or is blocked.
    Gone,
    /// A transient failure, with the server's `Retry-After` in milliseconds, or 0.
    Failed(u64),
}

/// The unfinished tasks of an account.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Deliveries {
    /// Used only on a host with several nodes.
    pub lease: Option<Lease>,
    /// By time-ordered id, with the number of cursors that have not passed it.
    tasks: BTreeMap<u64, (Task, usize)>,
    cursors: BTreeMap<Target, Cursor>,
}

/// What one target has yet to receive.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Cursor {
    /// Task ids, ascending.
    pub tasks: VecDeque<u64>,
    /// Failed attempts since the last success.
    pub failures: u32,
    retry_ms: u64,
}

impl Target {
    /// The id or URL.
    #[must_use]
    pub fn url(&self) -> &str {
        let (Self::Actor(url) | Self::Inbox(url) | Self::Object(url)) = self;
        url
    }
}

impl From<Target> for String {
    fn from(target: Target) -> Self {
        match target {
            Target::Actor(url) => format!("actor {url}"),
            Target::Inbox(url) => format!("inbox {url}"),
            Target::Object(url) => format!("object {url}"),
        }
    }
}

impl TryFrom<String> for Target {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        match text.split_once(' ') {
            Some(("actor", url)) => Ok(Self::Actor(url.to_owned())),
            Some(("inbox", url)) => Ok(Self::Inbox(url.to_owned())),
            Some(("object", url)) => Ok(Self::Object(url.to_owned())),
            _ => Err("invalid delivery target"),
        }
    }
}

impl Outcome {
    /// Classifies an inbox's response. A 401 can mean that the server could not fetch our key.
    #[must_use]
    pub fn of_status(status: u16, retry_after_ms: u64) -> Self {
        match status {
            410 => Self::Gone,
            401 | 408 | 429 | 500 | 502.. => Self::Failed(retry_after_ms),
            _ => Self::Finished,
        }
    }
}

impl Cursor {
    /// The progress after an attempt on `task`; all earlier tasks are finished.
    #[must_use]
    pub fn progress(&self, target: Target, task: u64, outcome: Outcome, now_ms: u64) -> Progress {
        let (through, retry_ms) = match outcome {
            Outcome::Finished => (task, None),
            Outcome::Gone => (self.tasks.back().copied().unwrap_or(task), None),
            Outcome::Failed(requested_ms) => {
                let backoff_ms = (MINUTE_MS << self.failures.min(16)).min(BACKOFF_MS_MAX);
                let expired = now_ms.saturating_sub(TASK_AGE_MS_MAX) << 16;
                let wait_ms = backoff_ms.max(requested_ms.min(DAY_MS));
                (expired.max(task.saturating_sub(1)), Some(now_ms + wait_ms))
            }
        };
        Progress { target, through, retry_ms }
    }
}

impl Deliveries {
    /// The number of targets with unfinished tasks.
    #[must_use]
    pub fn pending(&self) -> usize {
        self.cursors.len()
    }

    /// The number of targets whose last attempt failed.
    #[must_use]
    pub fn failing(&self) -> usize {
        self.cursors.values().filter(|cursor| cursor.failures > 0).count()
    }

    /// The targets that are not in backoff.
    pub fn due(&self, now_ms: u64) -> impl Iterator<Item = (&Target, &Cursor)> {
        self.cursors.iter().filter(move |(_, cursor)| cursor.retry_ms <= now_ms)
    }

    /// An unfinished task.
    #[must_use]
    pub fn task(&self, id: u64) -> Option<&Task> {
        self.tasks.get(&id).map(|(task, _)| task)
    }

    pub(crate) fn tasks(&self) -> impl ExactSizeIterator<Item = &Task> {
        self.tasks.values().map(|(task, _)| task)
    }

    pub(crate) fn schedule(&mut self, id: u64, task: Task, targets: BTreeSet<Target>) {
        if !targets.is_empty() {
            self.tasks.insert(id, (task, targets.len()));
        }
        for target in targets {
            self.cursors.entry(target).or_default().tasks.push_back(id);
        }
    }

    pub(crate) fn advance(&mut self, progress: &Progress) {
        let Some(cursor) = self.cursors.get_mut(&progress.target) else { return };
        let passed = cursor.tasks.partition_point(|id| *id <= progress.through);
        for id in cursor.tasks.drain(..passed) {
            match self.tasks.get_mut(&id) {
                Some((_, waiting)) if *waiting > 1 => *waiting -= 1,
                _ => drop(self.tasks.remove(&id)),
            }
        }
        cursor.failures = progress.retry_ms.map_or(0, |_| cursor.failures.saturating_add(1));
        cursor.retry_ms = progress.retry_ms.unwrap_or(0);
        if cursor.tasks.is_empty() {
            self.cursors.remove(&progress.target);
        }
    }

    pub(crate) fn cancel_boost(&mut self, undone: &Booster) {
        for (task, _) in self.tasks.values_mut() {
            if matches!(&*task, Task::FetchBoosted(booster) if booster == undone) {
                *task = Task::FetchPost(0);
            }
        }
    }
}

/// When the account next has work: a delivery, or a poll to close.
#[must_use]
pub fn next_due_ms(state: &State) -> Option<u64> {
    let retries = state.deliveries.cursors.values().map(|cursor| cursor.retry_ms);
    retries.chain(state.open_polls.values().copied()).min()
}

/// Announces the results of the polls that have ended.
#[must_use]
pub fn close_polls(state: &State, now_ms: u64) -> Vec<Change> {
    let mut changes = Vec::new();
    for (&id, _) in state.open_polls.iter().filter(|(_, end)| **end <= now_ms) {
        let (actor, post) = (state.address.actor(), Some(state.address.post(id)));
        changes.push(Change::PollClosed(id));
        changes.push(Change::Notify(Notification { kind: NotificationKind::Poll, actor, post }));
        changes.extend(state.post(id).map(|post| edit::publish(state, id, post, Task::Update(id))));
    }
    changes
}
