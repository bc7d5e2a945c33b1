//! Chooses what to release. The driver signs the result with `Command::Release`.

use super::references;
use crate::checkpoint::Checkpoint;
use rhizome_block::{Cid, SharedSort};
use rhizome_doc::References;
use rhizome_log::ChainPosition;
use rhizome_replica::{
    Access, KnownSets, PinPurpose, RELEASE_BASE_BYTES_MAX, RELEASE_SETS_MAX, Release,
    ReleaseObstacle, Replica, ReplicaError, known_sets,
};

/// Releases the history before a local checkpoint, older checkpoints, and the attachments that only
/// that history refers to. The result is empty if all of that is released already.
///
/// # Errors
///
/// The outer error means that the index or the journal cannot be read.
pub fn release_history(
    replica: &Replica,
    access: &Access<'_, '_>,
    checkpoint: Cid,
) -> Result<Result<Vec<Release>, ReleaseObstacle>, ReplicaError> {
    release_history_of(replica, access, checkpoint, known_sets(access.index)?)
}

/// [`release_history`] for the sets in `known`. A browser adds those that only its host stores.
///
/// # Errors
///
/// The outer error means that the index or the journal cannot be read.
pub fn release_history_of(
    replica: &Replica,
    access: &Access<'_, '_>,
    checkpoint: Cid,
    known: KnownSets,
) -> Result<Result<Vec<Release>, ReleaseObstacle>, ReplicaError> {
    release_before(replica, access, checkpoint, known, References::default())
}

/// [`release_history`] for history that is older than the retention. No user is warned first, so
/// references in text count too. File sets are left to file expiry, whose grace period binds
/// every replica.
///
/// # Errors
///
/// The outer error means that the index or the journal cannot be read.
pub fn release_expired_history(
    replica: &Replica,
    access: &Access<'_, '_>,
    checkpoint: Cid,
) -> Result<Result<Vec<Release>, ReleaseObstacle>, ReplicaError> {
    let mut known = known_sets(access.index)?;
    known.retain(|_, (manifest, _)| !manifest.is_file_set());
    release_before(replica, access, checkpoint, known, References::including_text())
}

fn release_before(
    replica: &Replica,
    access: &Access<'_, '_>,
    checkpoint: Cid,
    known: KnownSets,
    search: References,
) -> Result<Result<Vec<Release>, ReleaseObstacle>, ReplicaError> {
    let local = replica.checkpoints(access)?.into_iter().find(|(cid, _)| *cid == checkpoint);
    let opened = local.and_then(|(_, manifest)| Checkpoint::open(replica.keys(), &manifest).ok());
    let Some(base) = opened.map(|opened| opened.base.blinded()) else {
        return Ok(Err(ReleaseObstacle::Unreadable));
    };
    let seen = base.seen;
    let Some(sets) = unreferenced(replica, access, seen.i, known, search)? else {
        return Ok(Err(ReleaseObstacle::Unreadable));
    };
    if sets.is_empty() && replica.forgotten_before() >= Some(seen) {
        return Ok(Ok(Vec::new()));
    }
    let base = Some(base).filter(|base| base.block().bytes.len() <= RELEASE_BASE_BYTES_MAX);
    let mut base = base.zip(replica.certificate_at(access, seen.i)?);
    let parts = sets.chunks(RELEASE_SETS_MAX).chain(sets.is_empty().then_some(&[][..]));
    let release = |sets: &[Cid]| Release {
        checkpoint: Some(checkpoint),
        seen,
        sets: sets.to_vec(),
        forgets: true,
        base: base.take(),
        files: None,
    };
    Ok(replica.may_release(access, &seen)?.map(|()| parts.map(release).collect()))
}

/// Releases the attachments in `known` to which only earlier versions refer, and keeps the history.
/// This is for an owner's browser in a space, whose checkpoints other devices do not trust.
///
/// # Errors
///
/// The outer error means that the index or the journal cannot be read.
pub fn release_attachments(
    replica: &Replica,
    access: &Access<'_, '_>,
    mut known: KnownSets,
) -> Result<Result<Vec<Release>, ReleaseObstacle>, ReplicaError> {
    let seen = replica.applied();
    known.retain(|_, (manifest, _)| references::is_ordinary(manifest));
    let Some(sets) = unreferenced(replica, access, seen.i, known, References::default())? else {
        return Ok(Err(ReleaseObstacle::Unreadable));
    };
    let release = |sets: &[Cid]| {
        let (checkpoint, base, files) = (None, None, None);
        Release { checkpoint, seen, sets: sets.to_vec(), forgets: true, base, files }
    };
    let releases = sets.chunks(RELEASE_SETS_MAX).map(release);
    Ok(replica.may_release_attachments().map(|()| releases.collect()))
}

/// The unreleased sets that nothing at or after order index `i` refers to. `None` if unreadable
/// data may do so.
fn unreferenced(
    replica: &Replica,
    access: &Access<'_, '_>,
    i: u64,
    mut known: KnownSets,
    search: References,
) -> Result<Option<Vec<Cid>>, ReplicaError> {
    let found = references::add_since(search, replica, access, i)?;
    // An attachment is stored before its document, so a newer one may still get a reference.
    known.retain(|cid, (manifest, _)| {
        let is_referenced = manifest.blocks.iter().any(|block| found.links.contains(block));
        manifest.seen.i < i && !is_referenced && !replica.is_released(cid)
    });
    Ok((!found.is_incomplete).then(|| known.into_keys().collect()))
}

/// Releases the checkpoints before the newest two, once there are `count_min` of them. With a host,
/// the retained ones must be pinned. History and attachments stay.
///
/// # Errors
///
/// Fails if the index cannot be read.
pub fn release_checkpoints(
    replica: &Replica,
    access: &Access<'_, '_>,
    count_min: usize,
) -> Result<Option<Release>, ReplicaError> {
    let state = replica.control().state();
    let hosts = state.devices().filter(|(_, one)| one.is_live() && !one.holds_keys());
    let hosts: Vec<_> = hosts.map(|(id, _)| id).collect();
    let mut known = known_sets(access.index)?;
    known.retain(|cid, (one, _)| one.purpose == PinPurpose::Snapshot && !replica.is_released(cid));
    let reliable = known.iter().filter(|(_, (manifest, holders))| {
        state.is_live(&manifest.author)
            && !replica.is_fenced(&manifest.seen)
            && (hosts.is_empty() || hosts.iter().any(|host| holders.contains(host)))
    });
    let mut reliable: Vec<(ChainPosition, Cid)> =
        reliable.map(|(cid, (manifest, _))| (manifest.seen, *cid)).collect();
    reliable.shared_sort();
    let Some((seen, checkpoint)) = reliable.into_iter().nth_back(1) else { return Ok(None) };
    // A host may not have received the checkpoint that replaces the forgotten history yet.
    let retained = replica.retained_checkpoint();
    known.retain(|cid, (manifest, _)| manifest.seen.i < seen.i && Some(*cid) != retained);
    let sets: Vec<Cid> = known.into_keys().take(RELEASE_SETS_MAX).collect();
    let is_due = sets.len() >= count_min.max(1) && replica.may_release(access, &seen)?.is_ok();
    let (checkpoint, base, files) = (Some(checkpoint), None, None);
    Ok(is_due.then_some(Release { checkpoint, seen, sets, forgets: false, base, files }))
}
