//! The parts of hosting that every pod needs: status reports on tenants, and space voters refuse
//! requests as a host does. The rest is in `trunk/daemon/host`, which a build can omit.

use crate::identity::damaged_packs::DamagedPacks;
use crate::identity::repair::NEVER_WHOLE_MS;
use crate::quota::Quota;
use crate::{Identity, Node, PodError};
use rhizome_api::{ApiError, Problem};
use rhizome_home::IdentityHome;

pub use crate::identity::damaged_packs::DAMAGED_PACKS_NOTE;

/// A host with less free disk space admits no tenants.
pub const FREE_BYTES_TAKEN_IN: u64 = 64 << 20;

/// With less free space, a failure is attributed to the disk.
const FREE_BYTES_FULL: u64 = 1 << 20;

/// The reason given to a peer for lack of disk space.
pub const DISK_FULL: &str = "its disk is full; ask the operator to free up space";

/// The tenants' folders. On a host, that includes folders with unreadable metadata.
///
/// # Errors
///
/// Fails if the pod's folder cannot be listed.
pub fn hosted(node: &Node) -> Result<Vec<IdentityHome>, ApiError> {
    let mut homes = node.home().identities().map_err(PodError::from)?;
    homes.retain(|home| home.meta().map_or(node.options().host, |meta| meta.hosted));
    Ok(homes)
}

/// Whether a tenant's segments are corrupt. For a closed tenant, this is the last known state.
#[must_use]
pub fn is_damaged(node: &Node, home: &IdentityHome) -> bool {
    node.open_in(home).map_or_else(|| was_damaged(home), |open| open.is_damaged())
}

/// Whether a tenant's files record unrepaired corruption.
#[must_use]
pub fn was_damaged(home: &IdentityHome) -> bool {
    home.meta().is_ok_and(|meta| meta.checked_ms == Some(NEVER_WHOLE_MS))
        || DamagedPacks::load(home).has_losses()
}

/// The text of an error for a peer, without the path of the pod's folder.
#[must_use]
pub fn refusal(node: &Node, error: &ApiError) -> String {
    let is_full = fs4::available_space(node.dir()).is_ok_and(|free| free < FREE_BYTES_FULL);
    let folder = node.dir().join("").display().to_string();
    if is_full { DISK_FULL.to_owned() } else { error.to_string().replace(&folder, "") }
}

/// Checks that an identity can store another control record.
///
/// # Errors
///
/// Fails if a tenant has also used up the allowance for control records beyond its quota.
pub fn check_room_for_records(identity: &Identity) -> Result<(), ApiError> {
    match identity.quota.as_ref().is_none_or(Quota::takes_records) {
        true => Ok(()),
        false => Err(ApiError::new(Problem::PEER_REFUSED, "this identity has used up its quota")),
    }
}
