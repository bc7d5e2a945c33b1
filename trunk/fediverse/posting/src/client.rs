//! Sends requests to a cloud peer, and remembers its listing between syncs.

use crate::document::Name;
use crate::keyring::Link;
use crate::protocol::{Health, checksum, from_frame, to_frame};
use crate::protocol::{PAGE_ENTRIES_MAX, Request, Response, STREAM, Summary};
use rhizome_api::status::Finding;
use rhizome_api::{ApiError, PROBLEMS, Problem};
use rhizome_identity::IdentityId;
use rhizome_node::identity::facts::Facts;
use rhizome_node::{Identity, Node};
use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError};
use std::time::Duration;
use tokio::sync::{Mutex, OwnedMutexGuard};
use tokio::time::timeout;

/// Enough for a picture on a slow uplink. A dead connection fails much sooner.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(600);

/// Bounds the memory that a host can make a device use.
const PAGES_MAX: usize = 1_000;

#[derive(Default)]
pub(crate) struct Slots(std::sync::Mutex<BTreeMap<IdentityId, Arc<Slot>>>);

/// An identity's sync state in memory.
#[derive(Default)]
pub(crate) struct Slot {
    listing: Arc<Mutex<Listing>>,
    /// What the last sync left for the user to do.
    pub(crate) finding: Mutex<Option<Finding>>,
}

#[derive(Default)]
pub(crate) struct Listing {
    pub(crate) entries: BTreeMap<Name, Summary>,
    revision: u64,
}

/// The exclusive right to sync an identity's account. It also serializes requests, because a new
/// stream cancels the previous one of its kind.
pub(crate) struct Client {
    pub(crate) identity: Arc<Identity>,
    pub(crate) slot: Arc<Slot>,
    pub(crate) listing: OwnedMutexGuard<Listing>,
}

impl Slot {
    pub(crate) fn of(node: &Node, identity: &Identity) -> Arc<Self> {
        let mut slots = node.state::<Slots>().0.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(slots.entry(identity.id()).or_default())
    }
}

impl Client {
    pub(crate) async fn lock(node: &Node, identity: &Arc<Identity>) -> Self {
        let slot = Slot::of(node, identity);
        let listing = Arc::clone(&slot.listing).lock_owned().await;
        Self { identity: Arc::clone(identity), slot, listing }
    }

    pub(crate) async fn call(&self, host: &str, request: Request) -> Result<Response, ApiError> {
        into_result(self.exchange(host, &to_frame(&request)).await?)
    }

    pub(crate) async fn health(&self, link: &Link) -> Result<Health, ApiError> {
        match self.call(&link.host, Request::Health).await? {
            Response::Health(health) => Ok(health),
            _ => Err(unexpected()),
        }
    }

    async fn exchange(&self, host: &str, frame: &[u8]) -> Result<Response, ApiError> {
        let facts = Facts::of(&self.identity).await?;
        let member = facts.others().find(|it| it.id.to_string() == host).ok_or_else(host_lost)?;
        let unreachable = || {
            let message = format!("cannot reach cloud peer {}", member.name);
            ApiError::new(Problem::PEER_UNREACHABLE, message).hint("rhizome status")
        };
        // Requests are idempotent, so one is repeated if the connection ends under it.
        for _ in 0..2 {
            let link = rhizome_site::connect(&self.identity, member).await;
            let link = link.map_err(|_| unreachable())?;
            let exchange = async {
                let (mut sender, mut receiver) = link.open(STREAM).await?;
                sender.send(frame).await?;
                receiver.receive().await
            };
            match timeout(REQUEST_TIMEOUT, exchange).await.map_err(|_| unreachable())? {
                Ok(Some(frame)) => return from_frame(&frame),
                _ if link.ended().is_some() => {}
                _ => return Err(unexpected()),
            }
        }
        Err(unreachable())
    }

    /// Brings the listing up to date, and returns its checksum.
    pub(crate) async fn refresh(&mut self, link: &Link) -> Result<u32, ApiError> {
        let list = if link.moved_to.is_some() { Request::ListMoved } else { Request::List };
        for _ in 0..PAGES_MAX {
            let listed = self.call(&link.host, list(self.listing.revision)).await?;
            let Response::Listed { account, checksum: expected, entries } = listed else { break };
            if account != link.account {
                return Err(host_lost());
            }
            let is_last = entries.len() < PAGE_ENTRIES_MAX;
            for entry in entries {
                self.listing.revision = entry.revision;
                self.listing.entries.insert(Name::of(entry.kind, &entry.key), entry);
            }
            if is_last {
                let known = self.listing.entries.values();
                if checksum(known.map(|it| (it.revision, it.updated_ms))) == expected {
                    return Ok(expected);
                }
                *self.listing = Listing::default();
            }
        }
        *self.listing = Listing::default();
        Err(unexpected())
    }
}

pub(crate) fn is_connected(identity: &Identity, host: &str) -> bool {
    host.parse().ok().and_then(|id| identity.link(&id)).is_some_and(|it| it.ended().is_none())
}

/// A connection outlasts a lost network by a minute, but stalls within seconds.
pub(crate) fn is_responding(identity: &Identity, host: &str) -> bool {
    let link = host.parse().ok().and_then(|id| identity.link(&id));
    link.is_some_and(|it| it.ended().is_none() && !it.is_stalled())
}

/// Hints are chosen here, because a host must not suggest commands to the user.
fn into_result(response: Response) -> Result<Response, ApiError> {
    let Response::Refused { problem, message } = response else { return Ok(response) };
    match *PROBLEMS.iter().find(|it| it.id == problem).unwrap_or(&Problem::PEER_REFUSED) {
        Problem::NOT_FOUND => Err(host_lost()),
        // Another server is unreachable, not the cloud peer.
        Problem::PEER_UNREACHABLE => {
            Err(ApiError::new(Problem::PEER_REFUSED, format!("{message:.1000}")))
        }
        problem => Err(ApiError::new(problem, format!("{message:.1000}"))),
    }
}

pub(crate) fn host_lost() -> ApiError {
    ApiError::new(Problem::NOT_FOUND, "the account's cloud peer was removed or no longer has it")
        .hint("rhizome social restore")
}

pub(crate) fn unexpected() -> ApiError {
    ApiError::new(Problem::PEER_VERSION, "the cloud peer does not support this Fediverse request")
        .hint("ask its operator to update Rhizome")
}
