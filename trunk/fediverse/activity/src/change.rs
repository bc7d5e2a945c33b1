//! The records of an account's log.

use crate::delivery::{Lease, Progress, Target, Task};
use crate::{Actor, Item, Kind, Note, Notification, TimelineItem};
use serde::{Deserialize, Serialize};

/// Changes that take effect together.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Commit {
    /// The clock of the node that wrote it.
    pub at_ms: u64,
    /// In order.
    pub changes: Vec<Change>,
}

/// One step of the fold. Planners have validated it, so applying it cannot fail.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    /// Writes an entry or its tombstone.
    Put {
        /// The collection.
        kind: Kind,
        /// The key in it.
        key: String,
        /// `None` deletes.
        item: Option<Item>,
        /// The time of the edit.
        updated_ms: u64,
    },
    /// Caches an actor.
    Actor(Box<Actor>),
    /// Drops an actor's posts, boosts, reactions and notifications.
    ForgetActor(String),
    /// Caches a post.
    Note(Box<Note>),
    /// Drops a remote post and keeps a tombstone.
    ForgetNote(String),
    /// Adds to the home timeline.
    Home(TimelineItem),
    /// Adds a notification, unless an equal one exists.
    Notify(Notification),
    /// Drops one notification, or all.
    Dismiss(Option<u64>),
    /// Records a reaction to an own post.
    React {
        /// The post's id.
        post: u64,
        /// The actor's id.
        actor: String,
        /// What the actor did.
        reaction: Reaction,
    },
    /// Reverts a like or boost.
    Undo {
        /// The actor's id.
        actor: String,
        /// The id of the `Like` or `Announce`.
        activity: String,
    },
    /// Adds a task, and fixes its recipients.
    Schedule {
        /// What to send or fetch.
        task: Task,
        /// Whether it goes to the inboxes of the current followers.
        followers: bool,
        /// Further targets.
        targets: Vec<Target>,
    },
    /// Ends or postpones tasks of one target.
    Progress(Progress),
    /// Takes, renews or releases the right to deliver.
    Lease(Option<Lease>),
    /// An own poll's result has been announced.
    PollClosed(u64),
    /// Uploads were stored or deleted.
    MediaBytes(i64),
    /// The account has moved to this actor.
    Moved(String),
    /// The move is cancelled.
    Returned,
    /// The account is deleted once its deliveries end.
    Closed,
}

/// A response to an own post.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Reaction {
    /// With the activity's id.
    Like(String),
    /// With the activity's id.
    Boost(String),
    /// With the option's index.
    Vote(usize),
}

impl Change {
    /// Whether it deletes a post, whose text then remains in the log until the next snapshot.
    #[must_use]
    pub fn erases(&self) -> bool {
        matches!(
            self,
            Self::Put { kind: Kind::Post | Kind::Received, item: None, .. }
                | Self::ForgetNote(_)
                | Self::ForgetActor(_)
        )
    }

    /// Whether it can give the account something to send, fetch or close.
    #[must_use]
    pub fn adds_work(&self) -> bool {
        match self {
            Self::Put { item: Some(Item::Post(post)), .. } => post.poll.is_some(),
            other => matches!(other, Self::Schedule { .. }),
        }
    }

    pub(crate) fn put(key: &str, item: Item, updated_ms: u64) -> Self {
        Self::Put { kind: item.kind(), key: key.to_owned(), item: Some(item), updated_ms }
    }

    pub(crate) fn delete(kind: Kind, key: &str, updated_ms: u64) -> Self {
        Self::Put { kind, key: key.to_owned(), item: None, updated_ms }
    }

    pub(crate) fn send(task: Task, actor: &str) -> Self {
        Self::Schedule { task, followers: false, targets: vec![Target::Actor(actor.to_owned())] }
    }

    pub(crate) fn fetch(task: Task, url: &str) -> Self {
        Self::Schedule { task, followers: false, targets: vec![Target::Object(url.to_owned())] }
    }
}
