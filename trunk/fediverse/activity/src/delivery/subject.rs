//! The object that a task is about. At one target, only tasks with one subject keep their order.

use super::{Target, Task};

#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum Subject<'a> {
    /// The own actor.
    Account,
    /// An own post.
    Post(u64),
    /// A remote post, or the relation to a remote actor.
    Object(&'a str),
    /// A report, by its task id.
    Report(u64),
}

impl<'a> Subject<'a> {
    pub(super) fn of(id: u64, task: &'a Task, target: &'a Target) -> Self {
        match task {
            Task::Create(post)
            | Task::Update(post)
            | Task::Delete(post)
            | Task::Retract { post, .. } => Self::Post(*post),
            Task::UpdateActor | Task::DeleteActor | Task::Move(_) => Self::Account,
            Task::Do(action) | Task::Undo(action) => {
                // The boost of an own post must follow its `Create`.
                let own = action.object.rsplit_once("/posts/").and_then(|it| it.1.parse().ok());
                own.map_or(Self::Object(&action.object), Self::Post)
            }
            Task::Vote { poll, .. } => Self::Object(poll),
            Task::Flag { .. } => Self::Report(id),
            // A response to a follow, or a fetch.
            _ => Self::Object(target.url()),
        }
    }
}
