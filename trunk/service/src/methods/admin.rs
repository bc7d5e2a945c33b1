//! Running a host for others: invitations and tenants.

use rhizome_api::admin::{
    Invitation, InvitationsAnswer, InviteRequest, QuotaRequest, RemoveTenantRequest,
    RenameTenantRequest, Tenant, TenantRequest, TenantsAnswer, UninviteRequest,
};
use rhizome_api::{ApiError, Problem};
use rhizome_host::invitations::Invitation as Kept;
use rhizome_host::invitations::Invitations;
use rhizome_host::{domains, tenants};
use rhizome_node::Caller;
use rhizome_node::Node;

/// Only a host has any of this.
pub(super) fn hosts(node: &Node) -> Result<(), ApiError> {
    if node.options().host {
        return Ok(());
    }
    let message = match rhizome_home::is_host(node.dir()) {
        true => "this folder belongs to a host, but its pod was started without --host",
        false => "this pod is not a host",
    };
    Err(ApiError::new(Problem::PRECONDITION, message).hint("rhizome run --host"))
}

fn told(node: &Node, kept: Kept) -> Invitation {
    Invitation {
        url: kept.url(node),
        id: kept.id,
        label: kept.label,
        left: kept.left,
        quota_bytes: kept.quota_bytes,
        created_ms: kept.created_ms,
        expires_ms: kept.expires_ms,
    }
}

/// Makes an invitation to be hosted here.
pub async fn invite(caller: &Caller, request: InviteRequest) -> Result<Invitation, ApiError> {
    let node = caller.node();
    hosts(node)?;
    let domain = domains::choose(node, request.domain.as_deref())?;
    Ok(told(node, Invitations::of(node).create(InviteRequest { domain, ..request })?))
}

/// The invitations that still let somebody in.
pub async fn invitations(caller: &Caller) -> Result<InvitationsAnswer, ApiError> {
    let node = caller.node();
    hosts(node)?;
    let open = Invitations::of(node).all()?.into_iter();
    Ok(InvitationsAnswer { invitations: open.map(|one| told(node, one)).collect() })
}

/// Ends an invitation.
pub async fn uninvite(caller: &Caller, request: UninviteRequest) -> Result<Invitation, ApiError> {
    let node = caller.node();
    hosts(node)?;
    Ok(told(node, Invitations::of(node).revoke(&request.invitation)?))
}

/// Everybody who is hosted here, and who was until lately.
pub async fn tenants(caller: &Caller) -> Result<TenantsAnswer, ApiError> {
    let node = caller.node();
    hosts(node)?;
    Ok(TenantsAnswer { tenants: rhizome_home::blocking::block_in_place(|| tenants::list(node))? })
}

/// Sets how much somebody may store.
pub async fn quota(caller: &Caller, request: QuotaRequest) -> Result<Tenant, ApiError> {
    let node = caller.node();
    hosts(node)?;
    tenants::limit(node, &request.tenant, request.quota_bytes)
}

/// Calls somebody otherwise.
pub async fn rename(caller: &Caller, request: RenameTenantRequest) -> Result<Tenant, ApiError> {
    let node = caller.node();
    hosts(node)?;
    tenants::rename(node, &request.tenant, &request.name)
}

/// Hosts somebody no more.
pub async fn remove(caller: &Caller, request: RemoveTenantRequest) -> Result<Tenant, ApiError> {
    let node = caller.node();
    hosts(node)?;
    tenants::remove(node, &request.tenant, request.now)
}

/// Hosts somebody again who was removed.
pub async fn restore(caller: &Caller, request: TenantRequest) -> Result<Tenant, ApiError> {
    let node = caller.node();
    hosts(node)?;
    tenants::restore(node, &request.tenant)
}
