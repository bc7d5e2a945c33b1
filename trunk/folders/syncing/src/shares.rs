//! Keeps the copies in spaces up to date with the private files and notes that they were shared
//! from. See `docs/format/shares.md`.
//!
//! - `record`: the private document of one share
//! - `create`, `target`, `report`: the `share.*` methods
//! - `worker`: the task of one identity, and which pod is in charge
//! - `files`, `survey`, `transfer`: copying files, one way
//! - `plan`, `traces`, `ids`, `taken`: what to copy and delete, without IO
//! - `merge`, `note`: merging a note's text, both ways
//! - `name`: giving a note's copy the name of its original

mod create;
mod files;
mod ids;
mod merge;
mod name;
mod note;
mod origin;
mod plan;
mod record;
mod report;
mod survey;
mod taken;
mod target;
mod traces;
mod transfer;
mod upgrade;
mod worker;

use record::{Share, State};
use rhizome_api::status::Finding;
use rhizome_api::{ApiError, Problem};
use rhizome_files::FolderId;
use rhizome_node::{Features, Identity, IdentityHook, Node, add_methods};
use std::sync::Arc;

/// The name of the check in `status`.
const CHECK: &str = "shares";

/// Stops the shares of a vault's directories until the owner approves them again. They left out the
/// notes, which are about to become files.
pub(crate) async fn ask_about_notes(identity: &Identity, vault: FolderId) -> Result<(), ApiError> {
    for share in Share::all(identity)? {
        if share.is_from(vault) && !share.stopped && !share.is_single() {
            share.ask(identity, "the notes of its vault are ordinary files now").await?;
        }
    }
    Ok(())
}

/// What one turn of a share left to do.
enum Progress {
    Done,
    /// Another turn should follow at once.
    More,
    /// The pod in charge has work to do. The text changes when it makes progress.
    Awaited(String),
    /// The share must end, for this reason.
    Ended(&'static str),
}

impl Progress {
    /// Only the pod in charge ends a share.
    fn ended(reason: &'static str, is_in_charge: bool) -> Self {
        if is_in_charge { Self::Ended(reason) } else { Self::Awaited(reason.to_owned()) }
    }
}

pub(crate) fn register(features: &mut Features) {
    features.add_hook(Hook);
    add_methods! { features;
        plain ShareCreate => create::create;
        plain ShareStop => report::stop;
        bare ShareList => report::list;
    }
}

struct Hook;

#[async_trait::async_trait]
impl IdentityHook for Hook {
    fn opened(&self, node: &Node, identity: &Arc<Identity>) {
        if !identity.hosted && !identity.is_space() {
            node.tasks().spawn(worker::run(node.clone(), Arc::clone(identity)));
        }
    }

    fn warnings(&self, _: &Node, identity: &Identity) -> Vec<Finding> {
        if identity.hosted || identity.is_space() {
            return Vec::new();
        }
        let warning = |detail| Finding::warning(CHECK, detail, "rhizome space shares".to_owned());
        let stalled = |share: Share| {
            let title = &share.title;
            if share.stopped {
                let detail = format!("the space has not confirmed the withdrawal of {title}");
                return share.is_withdrawing().then(|| warning(detail));
            }
            let stall = share.problem.filter(|_| share.state == State::Stalled);
            let problem = share.question.as_deref().map(unanswered).or(stall)?;
            Some(warning(format!("the shared copy of {title} is not up to date: {problem}")))
        };
        match Share::tended(identity) {
            Ok(shares) => shares.into_iter().filter_map(stalled).collect(),
            Err(error) => vec![warning(format!("cannot list the shares: {}", error.message))],
        }
    }
}

/// The problem of a share that has a question.
fn unanswered(question: &str) -> String {
    format!("{question}; share the path again to continue, or unshare it")
}

fn stall(reason: impl Into<String>) -> ApiError {
    ApiError::new(Problem::PRECONDITION, reason.into())
}
