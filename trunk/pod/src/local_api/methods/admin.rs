//! Running a host for others: invitations and tenants.

use crate::hosting::invitations::Invitation as Kept;
use crate::hosting::tenants;
use crate::pod::Pod;
use rhizome_api::admin::{
    Invitation, InvitationsAnswer, InviteRequest, QuotaRequest, RemoveTenantRequest,
    RenameTenantRequest, Tenant, TenantRequest, TenantsAnswer, UninviteRequest,
};
use rhizome_api::{ApiError, Problem};

/// Only a host has any of this.
fn hosts(pod: &Pod) -> Result<(), ApiError> {
    if pod.inner.options.host {
        return Ok(());
    }
    let message = match crate::is_host(pod.dir()) {
        true => "this folder hosts others, but its pod was started without --host",
        false => "this pod hosts nobody",
    };
    Err(ApiError::new(Problem::PRECONDITION, message).hint("rhizome run --host"))
}

fn told(pod: &Pod, kept: Kept) -> Invitation {
    Invitation {
        url: pod.invite(&kept.code),
        id: kept.id,
        label: kept.label,
        left: kept.left,
        quota_bytes: kept.quota_bytes,
        created_ms: kept.created_ms,
        expires_ms: kept.expires_ms,
    }
}

/// Makes an invitation to be hosted here.
pub async fn invite(pod: &Pod, request: InviteRequest) -> Result<Invitation, ApiError> {
    hosts(pod)?;
    Ok(told(pod, pod.inner.invitations.create(request)?))
}

/// The invitations that still let somebody in.
pub async fn invitations(pod: &Pod) -> Result<InvitationsAnswer, ApiError> {
    hosts(pod)?;
    pod.inner.invitations.check()?;
    let open = pod.inner.invitations.all().into_iter();
    Ok(InvitationsAnswer { invitations: open.map(|one| told(pod, one)).collect() })
}

/// Ends an invitation.
pub async fn uninvite(pod: &Pod, request: UninviteRequest) -> Result<Invitation, ApiError> {
    hosts(pod)?;
    Ok(told(pod, pod.inner.invitations.revoke(&request.invitation)?))
}

/// Everybody who is hosted here, and who was until lately.
pub async fn tenants(pod: &Pod) -> Result<TenantsAnswer, ApiError> {
    hosts(pod)?;
    Ok(TenantsAnswer { tenants: tenants::list(pod)? })
}

/// Sets how much somebody may store.
pub async fn quota(pod: &Pod, request: QuotaRequest) -> Result<Tenant, ApiError> {
    hosts(pod)?;
    tenants::limit(pod, &request.tenant, request.quota_bytes)
}

/// Calls somebody otherwise.
pub async fn rename(pod: &Pod, request: RenameTenantRequest) -> Result<Tenant, ApiError> {
    hosts(pod)?;
    tenants::rename(pod, &request.tenant, &request.name)
}

/// Hosts somebody no more.
pub async fn remove(pod: &Pod, request: RemoveTenantRequest) -> Result<Tenant, ApiError> {
    hosts(pod)?;
    tenants::remove(pod, &request.tenant, request.now)
}

/// Hosts somebody again who was removed.
pub async fn restore(pod: &Pod, request: TenantRequest) -> Result<Tenant, ApiError> {
    hosts(pod)?;
    tenants::restore(pod, &request.tenant)
}
