//! Keeps the copies in spaces up to date with the private files and notes that they were shared
//! from. See `docs/format/shares.md`.
//!
//! - `record`: the private document of one share
//! - `worker`: the task of one identity, and which pod is in charge
//! - `plan`, `files`: copying files, one way
//! - `merge`, `note`: merging a note's text, both ways

mod files;
mod merge;
mod note;
mod plan;
mod record;
mod worker;

use record::{Share, State};
use rhizome_api::status::Finding;
use rhizome_api::{ApiError, Problem};
use rhizome_node::{Features, Identity, IdentityHook, Node};
use std::sync::Arc;

/// The name of the check in `status`.
const CHECK: &str = "shares";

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
        let stalled = |Share { title, problem, state, .. }| {
            let detail = format!("the shared copy of {title} is not up to date: {}", problem?);
            (state == State::Stalled).then(|| warning(detail))
        };
        match Share::live(identity) {
            Ok(shares) => shares.into_iter().filter_map(stalled).collect(),
            Err(error) => vec![warning(format!("cannot list the shares: {}", error.message))],
        }
    }
}

fn stall(reason: impl Into<String>) -> ApiError {
    ApiError::new(Problem::PRECONDITION, reason.into())
}
