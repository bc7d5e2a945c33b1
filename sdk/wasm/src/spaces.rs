//! The synchronous steps of shared spaces, which `sdk/js/src/spaces` sequences.
//!
//! A space is another [`Replica`]. Operations take and return JSON, with bytes and keys in hex.
//! They expose keys, so they are separate from the local API, which other tabs can call.

mod arguments;
mod calls;
mod control;
mod keyring;
mod presence;
mod proposals;
mod voter;

use crate::dispatch::parsed;
use crate::replica::{Clock, Replica};
use arguments::Arguments;
use rhizome_api::{ApiError, Problem};
use rhizome_block::Cid;
use rhizome_engine::Done;
use rhizome_space::proposal::Inbox;
use rhizome_space::{KEYRING_APP, Presence};
use serde_json::Value as Json;

type Outcome = Result<Json, ApiError>;

/// The state that spaces keep in memory.
#[derive(Default)]
pub(crate) struct Spaces {
    calls: calls::Calls,
    presence: Presence,
    inbox: Option<Inbox>,
    heads: Option<[Cid; 2]>,
    revision: u32,
    presence_revision: u32,
}

impl Spaces {
    /// Notes whether a batch changed the keyring or the control log.
    pub(crate) fn observe(&mut self, replica: &rhizome_replica::Replica, done: &Done) {
        let heads = [replica.control().head(), replica.control().committed_head()];
        if self.heads.replace(heads) != Some(heads)
            || done.changes.iter().any(|(app, _)| **app == *KEYRING_APP)
        {
            self.invalidate();
        }
    }

    /// Makes JavaScript reconcile its memberships.
    pub(crate) const fn invalidate(&mut self) {
        self.revision = self.revision.wrapping_add(1);
    }
}

impl Replica {
    /// Changes with the keyring, the control log and the peers' addresses.
    pub const fn membership_revision(&self) -> u32 {
        self.spaces.revision
    }

    /// Changes when there may be presence values to show or to send.
    pub const fn presence_revision(&self) -> u32 {
        self.spaces.presence_revision
    }

    /// Runs one operation, named `GROUP.VERB`.
    ///
    /// # Errors
    ///
    /// Fails with the API error to show to the caller.
    pub fn space_step(&mut self, clock: &mut Clock<'_>, name: &str, arguments: &str) -> Outcome {
        let arguments = &Arguments(parsed(arguments)?);
        match name.split_once('.') {
            Some(("call", verb)) => self.spaces.calls.step(clock, verb, arguments),
            Some(("control", verb)) => self.control_step(clock, verb, arguments),
            Some(("host", verb)) => self.hosting_step(clock, verb, arguments),
            Some(("keyring", verb)) => self.keyring_step(clock, verb, arguments),
            Some(("presence", verb)) => self.presence_step(clock, verb, arguments),
            Some(("proposal", verb)) => self.proposal_step(clock, verb, arguments),
            Some(("voter", "respond")) => self.respond(clock, arguments),
            _ => Err(invalid(name)),
        }
    }
}

fn invalid(name: &str) -> ApiError {
    ApiError::new(Problem::INVALID, format!("`{name}` is missing or invalid"))
}
