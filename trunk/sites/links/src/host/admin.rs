//! The operator's link methods.

use super::entry::{Entry, PREFIX};
use super::store::Store;
use crate::protocol::LinkId;
use rhizome_api::link::{Link, LinkDisableRequest, LinkIdRequest, LinksAnswer};
use rhizome_api::{ApiError, Problem};
use rhizome_host::records;
use rhizome_node::{Caller, Node};

const REASON_CHARACTERS_MAX: usize = 500;

pub(crate) async fn list(caller: &Caller) -> Result<LinksAnswer, ApiError> {
    let (node, mut links) = (host(caller)?, Vec::new());
    for key in records::list(node, PREFIX)? {
        let id = LinkId::try_from(key[PREFIX.len()..].to_owned())?;
        links.extend(Entry::read(node, &id)?.map(|it| describe(node, &id, &it)).transpose()?);
    }
    links.sort_by_key(|link| std::cmp::Reverse(link.created_ms));
    Ok(LinksAnswer { links, unreachable: Vec::new() })
}

pub(crate) async fn disable(
    caller: &Caller,
    request: LinkDisableRequest,
) -> Result<Link, ApiError> {
    let reason = request.reason.as_deref().unwrap_or_default().trim();
    if reason.chars().count() > REASON_CHARACTERS_MAX {
        let message = format!("the reason exceeds {REASON_CHARACTERS_MAX} characters");
        return Err(ApiError::new(Problem::INVALID, message));
    }
    set_disabled(host(caller)?, request.id, Some(reason))
}

pub(crate) async fn enable(caller: &Caller, request: LinkIdRequest) -> Result<Link, ApiError> {
    set_disabled(host(caller)?, request.id, None)
}

fn set_disabled(node: &Node, id: String, reason: Option<&str>) -> Result<Link, ApiError> {
    let id = LinkId::try_from(id).map_err(|error| error.hint("rhizome admin link list"))?;
    let entry = Entry::change(node, &id, |entry| entry.disabled = reason.map(str::to_owned))?;
    describe(node, &id, &entry)
}

fn describe(node: &Node, id: &LinkId, entry: &Entry) -> Result<Link, ApiError> {
    let tenant = &entry.tenant()?;
    let stored_bytes = Store { node, tenant }.usage()?.get(id).copied().unwrap_or(0);
    // The short id, which the operator's other commands accept.
    let tenant = Some(node.home().identity(tenant).folder_name());
    Ok(Link { tenant, ..entry.status(node, id, stored_bytes).describe() })
}

fn host(caller: &Caller) -> Result<&Node, ApiError> {
    Some(caller.node()).filter(|node| node.options().host).ok_or_else(|| {
        ApiError::new(Problem::PRECONDITION, "this pod is not a host").hint("rhizome link list")
    })
}
