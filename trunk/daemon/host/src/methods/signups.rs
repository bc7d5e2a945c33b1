//! A host's sign-up links.

use super::require_host;
use crate::domains;
use crate::signup::links::{self, Link};
use rhizome_api::signup::{CreateSignupRequest, RevokeSignupRequest, Signup, SignupsAnswer};
use rhizome_api::{ApiError, Problem};
use rhizome_node::{Caller, Node};
use rhizome_signup::SignupLink;

pub(super) async fn create(
    caller: &Caller,
    request: CreateSignupRequest,
) -> Result<Signup, ApiError> {
    let node = caller.node();
    require_host(node)?;
    let domain = domains::choose(node, request.domain.as_deref())?;
    if address(node, domain.clone()).is_none() {
        let message = "cannot create a sign-up link: this host has no address for browsers";
        let hint = "start it with --browsers ADDRESS and --advertise wss://NAME";
        return Err(ApiError::new(Problem::PRECONDITION, message).hint(hint));
    }
    let request = CreateSignupRequest { domain, ..request };
    Ok(describe(node, links::create(&**node.records(), request)?))
}

pub(super) async fn list(caller: &Caller) -> Result<SignupsAnswer, ApiError> {
    let node = caller.node();
    require_host(node)?;
    let links = links::all(&**node.records())?.into_iter();
    Ok(SignupsAnswer { links: links.map(|link| describe(node, link)).collect() })
}

pub(super) async fn revoke(
    caller: &Caller,
    request: RevokeSignupRequest,
) -> Result<Signup, ApiError> {
    let node = caller.node();
    require_host(node)?;
    Ok(describe(node, links::revoke(&**node.records(), &request.link)?))
}

fn address(node: &Node, domain: Option<String>) -> Option<String> {
    match domain.filter(|name| node.has_domain(name)).or_else(|| domains::default(node)) {
        Some(name) => node.browser_address_at(&name),
        None => node.browser_addresses().into_iter().next(),
    }
}

fn describe(node: &Node, link: Link) -> Signup {
    let url = address(node, link.domain).map(|address| {
        let (app, key) = (node.phone_app_url(Some(&address)), node.transport().device_id());
        SignupLink { address, key, code: link.code }.to_url(app.as_deref())
    });
    Signup {
        id: link.id,
        url: url.unwrap_or_default(),
        label: link.label,
        quota_bytes: link.quota_bytes,
        count: link.count,
        left: link.left,
        per_hour: link.per_hour,
        per_address: link.per_address,
        created_ms: link.created_ms,
        expires_ms: link.expires_ms,
        handles: link.handles,
    }
}
