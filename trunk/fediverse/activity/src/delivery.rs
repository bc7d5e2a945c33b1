//! Plans what an account sends and fetches.
//!
//! Each target has a cursor into the log's tasks. A task names a post but does not contain it, so
//! text that is deleted before its delivery is never sent.

mod cursor;
mod health;
mod subject;
#[cfg(test)]
mod tests;

pub use cursor::{Cursor, Outcome, Progress};
pub use health::{Failures, Outage, outages};

use crate::{Booster, Change, Mark, Notification, NotificationKind, State, edit};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use subject::Subject;

/// Where a task is performed. One target's tasks about one object run in order.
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

/// The unfinished tasks of an account.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Deliveries {
    /// Used only on a host with several nodes.
    pub lease: Option<Lease>,
    /// By time-ordered id, with the number of cursors that have not passed it.
    tasks: BTreeMap<u64, (Task, usize)>,
    cursors: BTreeMap<Target, Cursor>,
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

impl Deliveries {
    /// The number of targets with unfinished tasks.
    #[must_use]
    pub fn pending(&self) -> usize {
        self.cursors.len()
    }

    /// The number of targets whose tasks all wait for a retry.
    #[must_use]
    pub fn failing(&self, now_ms: u64) -> usize {
        self.pending() - self.due(now_ms).count()
    }

    /// The targets with a task that is not in backoff.
    pub fn due(&self, now_ms: u64) -> impl Iterator<Item = (&Target, &Cursor)> {
        self.cursors.iter().filter(move |(target, cursor)| self.due_ms(target, cursor) <= now_ms)
    }

    /// A target's queue, if it has unfinished tasks.
    #[must_use]
    pub fn cursor(&self, target: &Target) -> Option<&Cursor> {
        self.cursors.get(target)
    }

    /// The tasks to attempt at a target now. They must run in this order, until one fails.
    #[must_use]
    pub fn ready(&self, target: &Target, now_ms: u64) -> Vec<u64> {
        let ready = |cursor: &Cursor| cursor.ready(|id| self.subject(id, target), now_ms);
        self.cursor(target).map_or_else(Vec::new, ready)
    }

    fn due_ms(&self, target: &Target, cursor: &Cursor) -> u64 {
        cursor.due_ms(|id| self.subject(id, target))
    }

    fn subject<'a>(&'a self, id: u64, target: &'a Target) -> Subject<'a> {
        self.task(id).map_or(Subject::Object(target.url()), |task| Subject::of(id, task, target))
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

    pub(crate) fn advance(&mut self, progress: &Progress, failures: &mut Failures) {
        let Some(cursor) = self.cursors.get_mut(&progress.target) else { return };
        for id in cursor.advance(progress) {
            match self.tasks.get_mut(&id) {
                Some((_, waiting)) if *waiting > 1 => *waiting -= 1,
                _ => drop(self.tasks.remove(&id)),
            }
        }
        failures.record(progress, cursor.has_held());
        if cursor.tasks.is_empty() {
            self.cursors.remove(&progress.target);
        }
    }

    pub(crate) fn cancel_moves(&mut self) {
        self.tasks.retain(|_, (task, _)| !matches!(task, Task::Move(_)));
        self.cursors.retain(|_, cursor| {
            cursor.retain(|id| self.tasks.contains_key(id));
            !cursor.tasks.is_empty()
        });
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
    let all = &state.deliveries;
    let retries = all.cursors.iter().map(|(target, cursor)| all.due_ms(target, cursor));
    retries.chain(state.open_polls.values().copied()).min()
}

/// The followers that have yet to get the current `Move`, and how many are not in backoff.
#[must_use]
pub fn unsent_moves(state: &State, now_ms: u64) -> (usize, usize) {
    let (all, current) = (&state.deliveries, state.moved_to.clone().map(Task::Move));
    let is_move = |id: &u64| current.is_some() && all.task(*id) == current.as_ref();
    let unsent = all.cursors.iter().filter(|(_, cursor)| cursor.tasks.iter().any(is_move));
    let is_due = |target| all.ready(target, now_ms).iter().any(is_move);
    (unsent.clone().count(), unsent.filter(|(target, _)| is_due(*target)).count())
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
