//! The handles of tenants, and their inboxes. The host cannot read the items.

pub use rhizome_space::contact::WELL_KNOWN_PATH;
pub use rhizome_space::inbox::ITEM_BYTES_MAX;

use crate::admission::refused;
use crate::sponsoring::authorize;
use rhizome_api::{ApiError, Problem};
use rhizome_block::{decode, encode};
use rhizome_home::json_file::{Content, JsonFile};
use rhizome_home::{IdentityHome, clock};
use rhizome_identity::DeviceId;
use rhizome_node::{Identity, Node};
use rhizome_space::Response;
use rhizome_space::contact::{Card, Handle};
use rhizome_space::inbox::{Inbox, InboxRequest, Item};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::Path;
use tokio::sync::Mutex;
use tokio::task::block_in_place;

const INBOX_NOTE: &str = "inbox";

#[derive(Clone, Deserialize, Serialize)]
struct Stored {
    version: u8,
    handles: BTreeMap<String, Claim>,
}

#[derive(Clone, Deserialize, Serialize)]
struct Claim {
    /// The tenant's server name.
    tenant: String,
    card: Card,
}

impl Default for Stored {
    fn default() -> Self {
        Self { version: Self::VERSION, handles: BTreeMap::new() }
    }
}

impl Content for Stored {
    const FILE: &'static str = "handles.json";
    const VERSION: u8 = 1;
    const WAY_OUT: &'static str = "move the file away; tenants must then claim their handles again";
}

pub(crate) struct Handles {
    file: JsonFile<Stored>,
    /// Held while any inbox is rewritten.
    inboxes: Mutex<()>,
}

impl Handles {
    pub(crate) fn open(dir: &Path) -> Self {
        Self { file: JsonFile::open(dir), inboxes: Mutex::default() }
    }
}

/// The card of a name.
///
/// # Errors
///
/// Fails if no current tenant has the name.
pub fn card(node: &Node, name: &str) -> Result<Card, ApiError> {
    find(node, name).map(|(card, _)| card)
}

/// Stores an item that anyone sent to a name.
///
/// # Errors
///
/// Fails if the name is unknown or its inbox is full.
pub async fn deliver(
    node: &Node,
    name: &str,
    from: IpAddr,
    bytes: Vec<u8>,
) -> Result<(), ApiError> {
    let (item, source) =
        (Item { received_ms: clock::now_ms(), bytes }, rhizome_net::subscriber(from));
    let add =
        |inbox: &mut Inbox| inbox.deliver(item, &source.to_string(), &node.transport().secret());
    change_inbox(node, &find(node, name)?.1, add).await?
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
    let (file, own) = (&node.state::<Handles>().file, rhizome_channel::server_name(&tenant.id()));
    match request {
        InboxRequest::Claim(name, card) if card.is_valid() => {
            let handle: Handle = format!("{name}@{}", domain(node)?).parse()?;
            file.change(|Stored { handles, .. }| {
                if handles.get(&handle.name).is_some_and(|claim| claim.tenant != own) {
                    return Err(refused(&format!("{handle} is taken")));
                }
                handles.retain(|_, claim| claim.tenant != own);
                handles.insert(handle.name.clone(), Claim { tenant: own, card });
                Ok(Response::Handle(handle.to_string()))
            })?
        }
        InboxRequest::Claim(..) => Err(refused("the contact key is invalid")),
        InboxRequest::Unclaim => {
            file.change(|stored| stored.handles.retain(|_, claim| claim.tenant != own))?;
            Ok(Response::Done)
        }
        InboxRequest::Read(delete) => {
            let read = |inbox: &mut Inbox| inbox.read(&delete, clock::now_ms());
            change_inbox(node, &tenant.home, read).await.map(Response::Items)
        }
    }
}

/// The host and port of the public listener.
fn domain(node: &Node) -> Result<String, ApiError> {
    let addresses = node.browser_addresses();
    let domain = addresses.first().and_then(|url| url.split('/').nth(2)).map(str::to_owned);
    domain.ok_or_else(|| refused("it has no HTTPS address; ask the operator to set `browsers`"))
}

fn find(node: &Node, name: &str) -> Result<(Card, IdentityHome), ApiError> {
    let claim = node.state::<Handles>().file.now().handles.get(name).cloned();
    let found = claim.and_then(|claim| Some((claim.card, node.by_name(&claim.tenant)?)));
    found.ok_or_else(|| ApiError::new(Problem::UNKNOWN_NAME, "unknown handle"))
}

async fn change_inbox<T>(
    node: &Node,
    tenant: &IdentityHome,
    change: impl FnOnce(&mut Inbox) -> T,
) -> Result<T, ApiError> {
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
