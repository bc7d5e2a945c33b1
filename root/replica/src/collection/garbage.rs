//! Decides which releases this replica may act on, and what they let it delete.

use crate::collection::Summary;
use crate::pins::stored_manifests;
use crate::{Access, JournalStart, Manifest, PinPurpose, ReplicaKeys, Result, rows};
use rhizome_block::{Cid, Gather};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// Why this device cannot sign a release now.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum ReleaseObstacle {
    /// Only admins sign releases.
    #[error("this device is not an admin; run the command on an admin device")]
    NotAdmin,
    /// A device has not attested the position, or the order may still change there.
    #[error("not every device has attested the checkpoint; create a new one")]
    Unsettled,
    /// References cannot be ruled out.
    #[error("some data is unreadable and may refer to attachments; run rhizome log verify")]
    Unreadable,
    /// The documents that will refer to new attachments may not be written yet.
    #[error("attachments are being imported; try again afterwards")]
    Importing,
    /// The disk refused the release.
    #[error("the release could not be saved; free some disk space and try again")]
    NotStored,
}

/// The state of a valid release on this replica.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct ReleaseStatus {
    /// The CID of the release.
    pub id: Cid,
    /// Whether this device signed it.
    pub is_own: bool,
    /// Whether this replica and all non-dormant devices have passed its position.
    pub is_settled: bool,
    /// Whether the retained checkpoint is stored here.
    pub has_checkpoint: bool,
    /// Whether it releases expired file sets.
    pub expires_files: bool,
    /// Whether its signer, and a host that is short of quota, may skip the grace period.
    pub is_urgent: bool,
}

/// The stored data that releases allow a replica to delete, before references are checked.
#[derive(Clone, Debug, Default)]
pub struct Garbage {
    /// The released sets.
    pub sets: BTreeMap<Cid, Manifest>,
    /// The order index before which document versions no longer count as references.
    pub forgotten_before: u64,
    /// Where the journal of a host may start.
    pub start: Option<JournalStart>,
}

/// Whether the documents can be restored here without older checkpoints. A device has them in
/// its journal; a host needs all blocks of the retained checkpoint.
pub(crate) fn can_restore_from(
    keys: &ReplicaKeys,
    access: &Access,
    release: &Summary,
) -> Result<bool> {
    let Some(checkpoint) = &release.checkpoint else { return Ok(false) };
    if keys.can_read() {
        return Ok(true);
    }
    let row = access.index.get(&rows::pin_key(checkpoint))?;
    let Some(manifest) = row.and_then(|row| Manifest::of_row(&row)) else { return Ok(false) };
    let listing = manifest.all_blocks(access)?;
    for cid in &listing.blocks {
        if access.index.get(&rows::block_key(cid))?.is_none() {
            return Ok(false);
        }
    }
    Ok(listing.unread.is_empty()
        && manifest.purpose == PinPurpose::Snapshot
        && manifest.seen == release.seen)
}

pub(crate) fn exclusive_blocks(
    access: &Access,
    sets: &BTreeMap<Cid, Manifest>,
) -> Result<Option<BTreeSet<Cid>>> {
    let mut blocks: BTreeSet<Cid> = sets.keys().copied().gather();
    for manifest in sets.values() {
        blocks.extend(manifest.all_blocks(access)?.blocks);
    }
    for (_, bytes) in stored_manifests(access)?.iter().filter(|it| !sets.contains_key(&it.0)) {
        let listing = Manifest::of_row(bytes).map(|one| one.all_blocks(access)).transpose()?;
        let Some(listing) = listing.filter(|it| it.unread.is_empty()) else { return Ok(None) };
        for cid in &listing.blocks {
            blocks.remove(cid);
        }
    }
    // A cached block of a listed set may be the last copy. Only an eviction checks for that.
    access.index.scan_prefix(&[rows::space::LISTED], &mut |key, row| {
        let is_deleted = Cid::from_bytes(&key[1..]).is_ok_and(|set| sets.contains_key(&set));
        if let Some(set) = Manifest::of_row(row).filter(|it| it.is_file_set() && !is_deleted) {
            for cid in &set.blocks {
                blocks.remove(cid);
            }
        }
        ControlFlow::Continue(())
    })?;
    Ok(Some(blocks))
}

/// The size of a block on this disk; 0 if it is not stored here.
///
/// # Errors
///
/// Fails if the index cannot be read.
pub fn stored_bytes(access: &Access, cid: &Cid) -> Result<u64> {
    let row: Option<rows::BlockRow> = rows::get(access.index, &rows::block_key(cid))?;
    Ok(row.map_or(0, |row| row.location.bytes.into()))
}
