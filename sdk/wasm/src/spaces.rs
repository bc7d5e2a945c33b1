//! Shared spaces in JavaScript. `rhizome_handlers::space` has the logic; this is its platform.
//!
//! A space is another [`Replica`]. JavaScript reports events with [`Browser::space_step`], whose
//! operations take and return JSON, with bytes in hex. They are separate from the local API, which
//! other tabs can call.

mod cloud;
mod connection;
mod methods;
mod platform;
mod presence;
mod rescue;
mod routing;
mod voter;

pub(crate) use cloud::NO_SEALING_SECRET;
pub(crate) use methods::{private_method, register};
pub(crate) use platform::BrowserSpaces;

use crate::browser::Browser;
use crate::dispatch::parsed;
use crate::replica::Replica;
use data_encoding::HEXLOWER;
use rhizome_api::{ApiError, Problem};
use rhizome_block::Cid;
use rhizome_engine::Done;
use rhizome_handlers::space::SpacePlatform;
use rhizome_identity::IdentityId;
use rhizome_space::proposal::Inbox;
use rhizome_space::{KEYRING_APP, Presence};
use serde_json::Value as Json;
use std::sync::Arc;

pub(crate) type Outcome = Result<Json, ApiError>;

/// The state that spaces keep in memory.
#[derive(Default)]
pub(crate) struct Spaces {
    /// The platform of this identity, or of the identity that opened this space.
    platform: Option<Arc<BrowserSpaces>>,
    presence: Presence,
    inbox: Option<Inbox>,
    conversations: Vec<(u64, cloud::Conversation)>,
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

    /// Makes the memberships reconcile.
    pub(crate) const fn invalidate(&mut self) {
        self.revision = self.revision.wrapping_add(1);
    }

    /// Releases the platform, which refers to this replica.
    pub(crate) fn detach(&mut self) -> Option<Arc<BrowserSpaces>> {
        self.platform.take()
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
}

impl Browser {
    /// Runs one synchronous operation, named `GROUP.VERB`.
    ///
    /// # Errors
    ///
    /// Fails with the API error to show to the caller.
    pub fn space_step(self: &Arc<Self>, name: &str, arguments: &str) -> Outcome {
        let arguments: Json = parsed(arguments)?;
        let space = || text(&arguments["space"])?.parse().map(IdentityId).map_err(|_| invalid());
        if let Some(verb) = name.strip_prefix("cloud.") {
            return self.with(|it, clock| it.cloud_step(clock, verb, &arguments))?;
        }
        match name {
            "spaces.start" => {
                let platform = BrowserSpaces::new(Arc::clone(self), arguments["isLocal"] == true);
                self.lock().spaces.platform = Some(Arc::new(platform));
                return Ok(methods::names().into());
            }
            "spaces.refresh" => return self.spaces()?.refresh().map(Json::from),
            "spaces.wake" => self.spaces()?.slot(space()?).wake(),
            "spaces.detach" => self.spaces()?.set_replica(space()?, None),
            "spaces.markStale" => return routing::mark_stale(&arguments),
            "keyring.rewrap" => {
                let key_file = unhex(&arguments["keyFile"])?;
                self.with(|replica, clock| replica.rewrap_rescue_keys(clock, &key_file))??;
            }
            "voter.respond" => return self.with(|it, clock| it.respond(clock, &arguments))?,
            _ if let Some(verb) = name.strip_prefix("account.") => {
                return self.with(|it, clock| it.account_step(clock, verb, &arguments))?;
            }
            _ => return self.with(|it, clock| it.presence_step(clock, name, &arguments))?,
        }
        Ok(Json::Null)
    }

    /// Makes an open replica available as one of this identity's spaces.
    ///
    /// # Errors
    ///
    /// Fails if the identity was not opened with storage for spaces.
    pub fn attach_space(&self, space: &Arc<Self>) -> Result<(), ApiError> {
        let platform = self.spaces()?;
        platform.set_replica(space.id, Some(Arc::clone(space)));
        space.lock().spaces.platform = Some(platform);
        Ok(())
    }

    pub(crate) fn spaces(&self) -> Result<Arc<BrowserSpaces>, ApiError> {
        let missing = || ApiError::new(Problem::PRECONDITION, "this replica cannot open spaces");
        self.lock().spaces.platform.clone().ok_or_else(missing)
    }
}

pub(crate) fn text(json: &Json) -> Result<&str, ApiError> {
    json.as_str().ok_or_else(invalid)
}

pub(crate) fn hex(bytes: &[u8]) -> Json {
    HEXLOWER.encode(bytes).into()
}

pub(crate) fn unhex(json: &Json) -> Result<Vec<u8>, ApiError> {
    HEXLOWER.decode(text(json)?.as_bytes()).map_err(|_| invalid())
}

pub(crate) fn invalid() -> ApiError {
    ApiError::new(Problem::INVALID, "the operation has a missing or invalid argument")
}
