//! Selects the attachment sets of a backup, including file sets that only a cloud peer stores.

use rhizome_api::ApiError;
use rhizome_block::Cid;
use rhizome_log::{Index, Overlay, scan_prefix};
use rhizome_node::api_error;
use rhizome_replica::{Manifest, PinPurpose, listed_file_sets, released_sets, space};
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// Returns the manifests, and the number of `referenced` attachments that none of them lists.
///
/// A remote set counts only if it adds a referenced file: its host may have deleted the others.
/// For the same reason, released sets come after their successors. Sets that have lost their last
/// holder come last, because recovery has put their current files into new ones.
pub(super) fn select(
    index: &dyn Index,
    mut referenced: BTreeSet<Cid>,
) -> Result<(Vec<Cid>, u64), ApiError> {
    let mut sets = BTreeSet::new();
    let released = released_sets(&Overlay::new(index), |_| true);
    let released = released.map_err(|error| api_error::replica(&error))?;
    let mut lost = BTreeSet::new();
    let listed = listed_file_sets(index, &mut |cid, set, holders| {
        lost.extend((holders.is_empty() && !set.is_directory_only()).then_some(cid));
    });
    listed.map_err(|error| api_error::replica(&error))?;
    let rank = |cid: &Cid| 2 * u8::from(lost.contains(cid)) + u8::from(released.contains(cid));
    for (rows, wanted) in [(space::PIN, 0)].into_iter().chain((0..4).map(|it| (space::LISTED, it)))
    {
        let scanned = scan_prefix(index, &[rows], false, &mut |key, bytes| {
            if let Ok(cid) = Cid::from_bytes(&key[1..])
                && (rows == space::PIN || rank(&cid) == wanted)
                && let Some(set) = Manifest::of_row(bytes)
                && set.purpose == PinPurpose::Attachment
                && (rows == space::PIN || set.is_file_set())
            {
                let files = set.blocks.iter().filter(|block| referenced.remove(block)).count();
                sets.extend((rows == space::PIN || files > 0).then_some(cid));
            }
            ControlFlow::Continue(())
        });
        scanned.map_err(|error| api_error::index(&error))?;
    }
    Ok((sets.into_iter().collect(), referenced.len() as u64))
}

/// The verified manifest of a local or remote set.
pub(super) fn manifest(index: &dyn Index, cid: Cid) -> Result<Option<Vec<u8>>, ApiError> {
    for rows in [space::PIN, space::LISTED] {
        let row = index.get(&[&[rows], &cid.to_bytes()[..]].concat());
        let row = row.map_err(|error| api_error::index(&error))?;
        if let Some(bytes) = row.filter(|bytes| cid.names(bytes)) {
            return Ok(Some(bytes));
        }
    }
    Ok(None)
}
