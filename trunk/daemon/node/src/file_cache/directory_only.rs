//! File sets that their author had no room for. It lists them, and rebuilds their blocks from its
//! synced directory whenever a peer or a backup needs them.

use super::room;
use crate::identity::facts::Facts;
use crate::{Identity, api_error};
use rhizome_api::{ApiError, Problem};
use rhizome_block::Cid;
use rhizome_identity::DeviceId;
use rhizome_log::Overlay;
use rhizome_replica::{PinSet, listed_file_sets, released_sets};
use std::collections::{BTreeMap, BTreeSet};

/// Signs and lists a set of files that are in a synced directory. Only `set.blocks` are stored.
///
/// # Errors
///
/// Fails if this device may not write, or the store fails.
pub async fn list_directory_only(identity: &Identity, mut set: PinSet) -> Result<(), ApiError> {
    let nodes = std::mem::take(&mut set.blocks);
    if !nodes.is_empty() {
        identity.handle.keep(nodes).await?;
    }
    let signed = identity.handle.look(move |replica, _| replica.sign_directory_only(set)).await?;
    let refused = || ApiError::new(Problem::NOT_PERMITTED, "this device may not save files here");
    room::list(identity, vec![signed.ok_or_else(refused)?]).await
}

/// Those of the `roots` that a current device has listed from its directory, each with that device.
/// Another device takes precedence over this one. It blocks.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn directory_only(
    identity: &Identity,
    facts: &Facts,
    roots: &BTreeSet<Cid>,
) -> Result<BTreeMap<Cid, DeviceId>, ApiError> {
    listed_by(identity, facts.me, roots, |id| facts.members.get(&id).is_some_and(|it| it.live))
}

/// Like [`directory_only`], for the authors that `counts` accepts.
pub(super) fn listed_by(
    identity: &Identity,
    me: DeviceId,
    roots: &BTreeSet<Cid>,
    counts: impl Fn(DeviceId) -> bool,
) -> Result<BTreeMap<Cid, DeviceId>, ApiError> {
    let mut found = BTreeMap::new();
    if roots.is_empty() {
        return Ok(found);
    }
    let released = released(identity)?;
    let listed = listed_file_sets(identity.handle.index(), &mut |cid, set, _| {
        if set.is_directory_only() && counts(set.author) && !released.contains(&cid) {
            for root in set.blocks.iter().filter(|block| roots.contains(block)) {
                let author = found.entry(*root).or_insert(set.author);
                *author = if *author == me { set.author } else { *author };
            }
        }
    });
    listed.map(|()| found).map_err(|error| api_error::replica(&error))
}

pub(super) fn released(identity: &Identity) -> Result<BTreeSet<Cid>, ApiError> {
    let released = released_sets(&Overlay::new(identity.handle.index()), |_| true);
    released.map_err(|error| api_error::replica(&error))
}
