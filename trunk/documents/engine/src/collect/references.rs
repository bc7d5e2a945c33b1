//! Scans the data that a device retains for references to attachments.

use crate::checkpoint::{BLOCKS_AT_ONCE, Checkpoint, DOCUMENTS_MAX, supply};
use rhizome_block::Cid;
use rhizome_block::prolly::Reader;
use rhizome_doc::References;
use rhizome_log::LogId;
use rhizome_replica::{Access, Manifest, PinPurpose, Replica, ReplicaError, known_sets};
use std::collections::{BTreeMap, BTreeSet};

/// The references of the current documents and conflicts, of the versions since order index `i`,
/// and of pending and quarantined changes.
pub(super) fn since(
    replica: &Replica,
    access: &Access<'_, '_>,
    i: u64,
) -> Result<References, ReplicaError> {
    add_since(References::default(), replica, access, i)
}

/// Adds the result of [`since`] to `found`.
pub(super) fn add_since(
    found: References,
    replica: &Replica,
    access: &Access<'_, '_>,
    i: u64,
) -> Result<References, ReplicaError> {
    let mut found = add_events(found, replica, access, &replica.heads_at(access, i)?)?;
    found.add_documents(access.index)?;
    for branch in replica.lost_branches(access)? {
        let payloads = branch.writes.iter().filter_map(|write| branch.whole_payload(write.seq));
        payloads.for_each(|payload| found.add_event(&payload.body));
    }
    // Later checkpoints contain nothing that is not in this one or in the events.
    let first = replica.checkpoints(access)?.into_iter().find(|(_, one)| one.seen.i >= i);
    if let Some((_, manifest)) = first {
        found.is_incomplete |= add_checkpoint(replica, access, &manifest, &mut found).is_none();
    }
    Ok(found)
}

/// The references of the events after `heads`.
pub(super) fn in_events(
    replica: &Replica,
    access: &Access<'_, '_>,
    heads: &BTreeMap<LogId, u64>,
) -> Result<References, ReplicaError> {
    add_events(References::default(), replica, access, heads)
}

fn add_events(
    mut found: References,
    replica: &Replica,
    access: &Access<'_, '_>,
    heads: &BTreeMap<LogId, u64>,
) -> Result<References, ReplicaError> {
    for (log, held) in replica.held_heads() {
        for seq in heads.get(&log).map_or(1, |seq| seq + 1)..=held {
            if let Some(payload) = replica.whole_payload(access, &log, seq)? {
                found.add_event(&payload.body);
                continue;
            }
            found.is_incomplete |= !is_void(replica, access, &log, seq)?;
        }
    }
    Ok(found)
}

/// Whether an event without a readable payload is intact, and its key is known. It then has no
/// effect on any device.
pub(super) fn is_void(
    replica: &Replica,
    access: &Access<'_, '_>,
    log: &LogId,
    seq: u64,
) -> Result<bool, ReplicaError> {
    let event = replica.event(access, log, seq)?;
    Ok(event.and_then(|event| replica.keys().secret_of(&event.header.epoch)).is_some())
}

/// Returns `None` if a part of the checkpoint is unreadable.
fn add_checkpoint(
    replica: &Replica,
    access: &Access<'_, '_>,
    manifest: &Manifest,
    found: &mut References,
) -> Option<()> {
    for (_, root) in Checkpoint::open(replica.keys(), manifest).ok()?.apps {
        let mut reader = Reader::new(root, DOCUMENTS_MAX).ok()?;
        while !reader.is_done() {
            for cid in reader.wanted(BLOCKS_AT_ONCE) {
                let bytes = replica.block(access, &cid).ok()??;
                for entry in supply(&mut reader, &cid, &bytes).ok()? {
                    found.add_checkpoint_entry(&entry.value);
                }
            }
        }
    }
    Some(())
}

/// Whether a set is an attachment other than a file set.
pub(super) fn is_ordinary(manifest: &Manifest) -> bool {
    manifest.purpose == PinPurpose::Attachment && !manifest.is_file_set()
}

/// The stored ordinary attachments.
pub(super) fn attachments(
    access: &Access<'_, '_>,
) -> Result<impl Iterator<Item = (Cid, Manifest)> + use<>, ReplicaError> {
    let sets = known_sets(access.index)?.into_iter().map(|(cid, (manifest, _))| (cid, manifest));
    Ok(sets.filter(|(_, manifest)| is_ordinary(manifest)))
}

/// The candidate attachments that contain one of `links`, and a block that no other attachment
/// contains. Comparing only roots would let an incomplete manifest replace a complete one.
pub(super) fn only_in(
    access: &Access<'_, '_>,
    links: &BTreeSet<Cid>,
    is_candidate: impl Fn(&Cid) -> bool,
) -> Result<BTreeMap<Cid, Manifest>, ReplicaError> {
    let (mut candidates, others): (BTreeMap<_, _>, _) =
        attachments(access)?.partition(|(cid, _)| is_candidate(cid));
    candidates.retain(|_, manifest| manifest.blocks.iter().any(|block| links.contains(block)));
    let mut unique = BTreeSet::new();
    unique.extend(candidates.values().flat_map(|manifest| manifest.blocks.iter().copied()));
    for block in others.values().flat_map(|manifest| &manifest.blocks) {
        unique.remove(block);
    }
    candidates.retain(|_, manifest| manifest.blocks.iter().any(|block| unique.contains(block)));
    Ok(candidates)
}
