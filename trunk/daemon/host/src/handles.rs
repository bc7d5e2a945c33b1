//! The handles of tenants, and their inboxes. The host cannot read the items.

mod registry;
mod shared_inbox;

pub use rhizome_space::contact::WELL_KNOWN_PATH;
pub use rhizome_space::inbox::ITEM_BYTES_MAX;
pub use shared_inbox::inbox_key;

use crate::admission::refused;
use crate::sponsoring::authorize;
use rhizome_api::{ApiError, Problem};
use rhizome_block::{decode, encode};
use rhizome_home::{IdentityHome, clock};
use rhizome_identity::DeviceId;
use rhizome_node::{Identity, Node};
use rhizome_space::Response;
use rhizome_space::contact::Card;
use rhizome_space::inbox::{Inbox, InboxRequest, Item};
use std::net::IpAddr;
use tokio::sync::Mutex;
use tokio::task::block_in_place;

/// The file that holds a tenant's inbox on local disk.
pub const INBOX_NOTE: &str = "inbox";

#[derive(Default)]
pub(crate) struct Handles {
    cache: registry::Cache,
    /// Held while any inbox is rewritten.
    inboxes: Mutex<()>,
}

/// The card of `name@host`.
///
/// # Errors
///
/// Fails if no current tenant has the name.
pub fn card(node: &Node, host: &str, name: &str) -> Result<Card, ApiError> {
    find(node, host, name).map(|(card, _)| card)
}

/// A tenant's name at a domain, if it has claimed one.
///
/// # Errors
///
/// Fails if the handles cannot be read.
pub fn name_of(node: &Node, tenant: &Identity, domain: &str) -> Result<Option<String>, ApiError> {
    registry::name_of(node, tenant, domain)
}

/// Stores an item that anyone sent to a name.
///
/// # Errors
///
/// Fails if the name is unknown or its inbox is full.
pub async fn deliver(
    node: &Node,
    host: &str,
    name: &str,
    from: IpAddr,
    bytes: Vec<u8>,
) -> Result<(), ApiError> {
    let (item, source) =
        (Item { received_ms: clock::now_ms(), bytes }, rhizome_net::subscriber(from));
    let add = |inbox: &mut Inbox| {
        inbox.deliver(item.clone(), &source.to_string(), &node.transport().secret())
    };
    change_inbox(node, &find(node, host, name)?.1, add).await?
}

/// Handles a tenant's request.
///
/// # Errors
///
/// Fails if `caller` is not a trusted device of the tenant, or a name is invalid or taken.
pub async fn respond(
    node: &Node,
    tenant: &Identity,
    caller: DeviceId,
    request: InboxRequest,
) -> Result<Response, ApiError> {
    authorize(node, tenant, caller).await?;
    match request {
        InboxRequest::Claim(name, card) if card.is_valid() => {
            crate::signup::require_handles(node, &tenant.home)?;
            registry::claim(node, tenant, &name, &card).map(Response::Handle)
        }
        InboxRequest::Claim(..) => Err(refused("the contact key is invalid")),
        InboxRequest::Unclaim => registry::release(node, tenant, None).map(|()| Response::Done),
        InboxRequest::Read(delete) => {
            let read = |inbox: &mut Inbox| inbox.read(&delete, clock::now_ms());
            change_inbox(node, &tenant.home, read).await.map(Response::Items)
        }
    }
}

fn find(node: &Node, host: &str, name: &str) -> Result<(Card, IdentityHome), ApiError> {
    let claim = registry::find(node, host, name)?;
    let found = claim.and_then(|claim| Some((claim.card, node.by_name(&claim.tenant)?)));
    found.ok_or_else(|| ApiError::new(Problem::UNKNOWN_NAME, "unknown handle"))
}

async fn change_inbox<T>(
    node: &Node,
    tenant: &IdentityHome,
    change: impl Fn(&mut Inbox) -> T,
) -> Result<T, ApiError> {
    if node.storage().is_some() {
        return block_in_place(|| shared_inbox::change(node, tenant, change));
    }
    let _locked = node.state::<Handles>().inboxes.lock().await;
    block_in_place(|| {
        let stored = tenant.note(INBOX_NOTE).map(|bytes| decode::<Inbox>(&bytes)).transpose();
        let before = stored.map_err(|error| ApiError::from_error(Problem::DAMAGED, &error))?;
        let mut inbox = before.clone().unwrap_or_default();
        let outcome = change(&mut inbox);
        if inbox != before.unwrap_or_default() {
            tenant
                .write_note(INBOX_NOTE, &encode(&inbox).expect("an inbox has a DAG-CBOR form"))?;
        }
        Ok(outcome)
    })
}
