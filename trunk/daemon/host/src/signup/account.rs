//! The record that marks a tenant as signed up, and the limits of such tenants.

use super::passkeys;
use crate::{records, tenants};
use rhizome_api::{ApiError, Problem};
use rhizome_home::IdentityHome;
use rhizome_node::quota::{Quota, charged_bytes};
use rhizome_node::{Identity, Node};
use rhizome_signup::Response;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use tokio::task::block_in_place;

/// Each hosted space costs memory and file descriptors, which the quota does not cover.
const SPACES_MAX: usize = 16;

/// Written before the tenant's folder, so that the tenant never exists without its limits.
#[derive(Deserialize, Serialize)]
pub(super) struct Account {
    /// The id of the link that a use was spent on.
    pub(super) link: String,
    /// The salt of the offered device key, until hosting starts. That key may vote from then on,
    /// and must never be given an empty store again.
    pub(super) offer: Option<String>,
    /// Whether its link allowed handles.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) handles: bool,
}

pub(super) fn key(tenant: &IdentityHome) -> String {
    format!("accounts/{}.json", tenant.folder_name())
}

pub(super) fn read(node: &Node, tenant: &IdentityHome) -> Result<Option<Account>, ApiError> {
    records::read(node, &key(tenant))
}

/// Checks that a tenant may publish under the host's name. `feature` is a plural, such as "sites".
///
/// # Errors
///
/// Fails if the tenant came from a sign-up link, or its record is unreadable.
pub fn require_invited(node: &Node, tenant: &IdentityHome, feature: &str) -> Result<(), ApiError> {
    if read(node, tenant)?.is_none() {
        return Ok(());
    }
    let message = format!("this host offers no {feature} to accounts from a sign-up link");
    Err(ApiError::new(Problem::NOT_PERMITTED, message))
}

/// Like [`require_invited`], but a sign-up link can allow handles.
pub(crate) fn require_handles(node: &Node, tenant: &IdentityHome) -> Result<(), ApiError> {
    match read(node, tenant)? {
        Some(account) if account.handles => Ok(()),
        _ => require_invited(node, tenant, "handles"),
    }
}

/// The response to `Usage`. A space that had to refuse an upload counts as full too.
pub(super) fn usage(node: &Node, tenant: &Identity) -> Response {
    let is_full = |it: &Identity| it.quota.as_ref().is_some_and(Quota::is_full);
    let is_space_full = |home: &IdentityHome| {
        let open = home.genesis().ok().and_then(|it| node.find_open(&it.identity_id()));
        open.is_some_and(|space| is_full(&space))
    };
    let (used_bytes, has_full_space) = block_in_place(|| {
        (charged_bytes(&tenant.home), tenant.home.sponsored().iter().any(is_space_full))
    });
    let quota = tenant.quota.as_ref();
    let full = is_full(tenant) || has_full_space || quota.is_some_and(|it| used_bytes > it.ample());
    Response::Usage { used_bytes, quota_bytes: quota.map(Quota::bytes), full }
}

pub(crate) fn spaces_max(node: &Node, tenant: &IdentityHome) -> Result<usize, ApiError> {
    Ok(if read(node, tenant)?.is_some() { SPACES_MAX } else { rhizome_space::keyring::SPACES_MAX })
}

/// Deletes the oldest spaces that a signed-up tenant released, beyond a second quota. Otherwise
/// anyone could fill the disk by creating and releasing spaces. The newest always stays.
pub(crate) fn trim_released_spaces(node: &Node, tenant: &IdentityHome) -> Result<(), ApiError> {
    let quota = tenant.meta()?.tenancy.and_then(|tenancy| tenancy.quota_bytes);
    let (Some(quota), Some(_)) = (quota, read(node, tenant)?) else { return Ok(()) };
    let (mut released, mut bytes) = (tenants::removed(node)?, 0);
    released.retain(|space| space.is_sponsored_by(tenant));
    released.sort_by_key(|space| Reverse(space.removed_ms()));
    for (newer, space) in released.iter().enumerate() {
        bytes += space.stored_bytes();
        if newer >= SPACES_MAX || newer > 0 && bytes > quota {
            tenants::delete(node, space)?;
        }
    }
    Ok(())
}

/// Deletes the account record and the passkeys of an identity that is not hosted.
pub(crate) fn forget(node: &Node, tenant: &IdentityHome) -> Result<(), ApiError> {
    passkeys::remove_all(node, &tenant.folder_name())?;
    lift_limits(node, tenant)
}

/// Deletes the account record, if there is one.
pub(crate) fn lift_limits(node: &Node, tenant: &IdentityHome) -> Result<(), ApiError> {
    records::delete(node, &key(tenant))
}
