//! Which sets of blocks are kept where, read from the index without asking the actor.

use crate::api_error;
use crate::identity::Identity;
use crate::identity::facts::Facts;
use crate::identity::set_totals::{AttachmentCounts, SetClasses, SetState};
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Cid, Codec};
use rhizome_identity::DeviceId;
use rhizome_log::{ChainPosition, Index, scan_prefix};
use rhizome_replica::{
    Fences, Manifest, PinPurpose, ReplicaError, block_bytes, event_bytes, past_control, space,
};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::sync::{Arc, Mutex, PoisonError};

/// Most manifests whose contents are remembered; beyond, they are read again.
const KNOWN_MAX: usize = 65_536;

/// What a manifest is about.
#[derive(Clone, Copy)]
struct About {
    purpose: PinPurpose,
    author: DeviceId,
    /// A hash of the block list.
    contents: Cid,
}

/// Manifests read before. A name is the hash of what it names, so this can never be wrong; `None`
/// is one that is not valid.
static KNOWN: Mutex<BTreeMap<Cid, Option<About>>> = Mutex::new(BTreeMap::new());

fn about(cid: &Cid, bytes: impl FnOnce() -> Option<Vec<u8>>) -> Option<About> {
    let known = || KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(about) = known().get(cid) {
        return *about;
    }
    let about = Manifest::of_row(&bytes()?).map(|manifest| About {
        purpose: manifest.purpose,
        author: manifest.author,
        contents: Cid::of(
            Codec::Raw,
            &Vec::from_iter(manifest.blocks.iter().flat_map(Cid::to_bytes)),
        ),
    });
    let mut known = known();
    if known.len() >= KNOWN_MAX {
        known.clear();
    }
    known.insert(*cid, about);
    about
}

fn look(index: &dyn Index, cid: &Cid) -> Option<About> {
    let key = |space: u8| [&[space], cid.to_bytes().as_slice()].concat();
    let row = |space: u8| index.get(&key(space)).ok().flatten();
    about(cid, || row(space::PIN).or_else(|| row(space::LISTED)))
}

/// The newest place in the order, up to `applied`, before which every event is in a checkpoint
/// that one of `holders` acknowledged holding. Control records behind it change no document, so
/// a device that joins later makes nothing less safe.
pub(crate) fn pinned_frontier(
    identity: &Identity,
    holders: &BTreeSet<DeviceId>,
    (applied, fences): (u64, &Fences),
) -> Result<Option<ChainPosition>, ApiError> {
    // A host stores no acknowledgements.
    if holders.is_empty() || identity.hosted {
        return Ok(None);
    }
    let (index, mut newest) = (identity.handle.index(), None::<ChainPosition>);
    for (_, checkpoint) in identity.checkpoint_sets()? {
        let Manifest { seen, prev, .. } = checkpoint.manifest;
        let is_whole = |holder: &DeviceId| {
            let key = |prev: Cid| [&[space::KEPT], &holder.0[..], &prev.to_bytes()].concat();
            holders.contains(holder)
                && prev.is_none_or(|prev| index.get(&key(prev)).is_ok_and(|row| row.is_some()))
        };
        let counts = seen.i <= applied && !fences.make_void(&seen);
        if counts
            && newest.is_none_or(|it| it.i <= seen.i)
            && checkpoint.holders.iter().any(is_whole)
        {
            newest = Some(seen);
        }
    }
    let reached = newest.map(|newest| past_control(index, newest, applied)).transpose();
    reached.map_err(|error| ApiError::from_error(Problem::DAMAGED, &error))
}

impl Identity {
    /// How many attachments the documents refer to, and how many of them are missing. It blocks.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    #[doc(hidden)]
    pub fn attachment_counts(&self) -> Result<AttachmentCounts, ApiError> {
        let barrier = &self.handle.listeners.barrier;
        barrier.totals.attachments(&barrier.readers, self.handle.index())
    }

    /// The size of the segments and packs. That of a large store may be minutes old. It blocks.
    #[doc(hidden)]
    #[must_use]
    pub fn recent_segment_bytes(&self) -> u64 {
        self.handle.listeners.barrier.store_size.bytes(&self.home)
    }

    pub(crate) fn set_classes(&self) -> Result<SetClasses, ApiError> {
        let barrier = &self.handle.listeners.barrier;
        barrier.totals.classes(&barrier.readers, self.handle.index())
    }

    pub(crate) fn unacknowledged_sets(&self) -> Result<Option<BTreeSet<Cid>>, ApiError> {
        let barrier = &self.handle.listeners.barrier;
        barrier.totals.unacknowledged(&barrier.readers, self.handle.index())
    }

    pub(crate) fn checkpoint_sets(&self) -> Result<Vec<(Cid, Arc<SetState>)>, ApiError> {
        let barrier = &self.handle.listeners.barrier;
        barrier.totals.checkpoints(&barrier.readers, self.handle.index())
    }
}

/// How many bytes of what is here a device acknowledged holding: the logs it has all of, or signed
/// the places of, and whole sets of blocks. `None` if it acknowledged nothing yet.
pub fn held_bytes(
    index: &dyn Index,
    facts: &Facts,
    device: &DeviceId,
) -> Result<Option<u64>, ApiError> {
    let failed = |error: ReplicaError| ApiError::from_error(Problem::DISK, &error);
    let mut bytes = None;
    for log in &facts.status.logs {
        let to = match log.held_by.contains(device) {
            true => log.held,
            false if facts.voters == [*device] => log.placed,
            false => 0,
        };
        if to > 0 {
            *bytes.get_or_insert(0) += event_bytes(index, &log.log, to).map_err(failed)?;
        }
    }
    let sets = held_sets(index, device)?;
    if !sets.is_empty() {
        *bytes.get_or_insert(0) += set_bytes(index, device, sets).map_err(failed)?;
    }
    Ok(bytes)
}

/// Sets that are here and that a device acknowledged holding.
fn held_sets(index: &dyn Index, device: &DeviceId) -> Result<Vec<Vec<u8>>, ApiError> {
    let pin = |cid: Cid| [&[space::PIN], cid.to_bytes().as_slice()].concat();
    let mut sets: Vec<Vec<u8>> = acknowledged(index, device)?.into_iter().map(pin).collect();
    let is_here = |pin: &Vec<u8>| index.get(pin).is_ok_and(|row| row.is_some());
    sets.retain(is_here);
    Ok(sets)
}

/// Which sets a device held when their blocks were last added up, and what they came to: sets share
/// most blocks, so that takes a row for each, and they rarely change.
static ADDED_UP: Mutex<BTreeMap<DeviceId, Sum>> = Mutex::new(BTreeMap::new());

/// What was added up, and how many bytes that came to.
type Sum = (Vec<Vec<u8>>, u64);

fn set_bytes(
    index: &dyn Index,
    device: &DeviceId,
    sets: Vec<Vec<u8>>,
) -> Result<u64, ReplicaError> {
    let added_up = || ADDED_UP.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some((_, bytes)) = added_up().get(device).filter(|(known, _)| *known == sets) {
        return Ok(*bytes);
    }
    let mut blocks = BTreeSet::new();
    for set in &sets {
        if let Some(manifest) = index.get(set)?.and_then(|bytes| Manifest::of_row(&bytes)) {
            blocks.extend(manifest.all_blocks_in(index)?.blocks);
        }
    }
    let bytes = block_bytes(index, &blocks)?;
    added_up().insert(*device, (sets, bytes));
    Ok(bytes)
}

/// The size of a manifest's own block, if its set is stored here.
pub fn manifest_bytes(index: &dyn Index, manifest: &Cid) -> Option<u64> {
    let row = index.get(&[&[space::PIN], manifest.to_bytes().as_slice()].concat());
    row.ok().flatten().map(|bytes| bytes.len() as u64)
}

/// The blocks of a set, as far as its manifest's nodes are stored here.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn blocks_of(index: &dyn Index, manifest: &Manifest) -> Result<Vec<Cid>, ApiError> {
    Ok(manifest.all_blocks_in(index).map_err(|error| api_error::replica(&error))?.blocks)
}

/// The attachments that are kept here.
pub fn attachments(index: &dyn Index) -> Result<BTreeSet<Cid>, ApiError> {
    let mut found = BTreeSet::new();
    let scanned = scan_prefix(index, &[space::PIN], false, &mut |key, value| {
        let cid = Cid::from_bytes(&key[1..]).ok();
        let is_one = |cid: &Cid| {
            let about = about(cid, || Some(value.to_vec()));
            about.is_some_and(|about| about.purpose == PinPurpose::Attachment)
        };
        found.extend(cid.filter(is_one));
        ControlFlow::Continue(())
    });
    scanned.map_err(|error| api_error::index(&error))?;
    Ok(found)
}

/// Sets whose authors are no longer members.
pub struct Orphans {
    /// Those whose blocks a current device has signed in another set.
    pub superseded: BTreeSet<Cid>,
    /// The others.
    pub unsigned: BTreeSet<Cid>,
}

impl Orphans {
    /// Finds them among `sets`.
    #[must_use]
    pub fn among(index: &dyn Index, sets: &BTreeSet<Cid>, facts: &Facts) -> Self {
        let known = sets.iter().filter_map(|set| Some((*set, look(index, set)?)));
        let (current, orphans): (BTreeMap<_, _>, BTreeMap<_, _>) =
            known.partition(|(_, set)| facts.members.get(&set.author).is_some_and(|it| it.live));
        let signed = BTreeSet::from_iter(current.values().map(|set| set.contents));
        let (superseded, unsigned) =
            orphans.keys().copied().partition(|set| signed.contains(&orphans[set].contents));
        Self { superseded, unsigned }
    }
}

/// The manifest of a set that is stored here.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn manifest(index: &dyn Index, set: &Cid) -> Result<Option<Manifest>, ApiError> {
    let row = index.get(&[&[space::PIN], set.to_bytes().as_slice()].concat());
    Ok(row.map_err(|error| api_error::index(&error))?.and_then(|row| Manifest::of_row(&row)))
}

/// Which of these files, each named by its first block, are held here, or left to a peer that has
/// acknowledged them.
pub fn kept_of(
    index: &dyn Index,
    files: impl Iterator<Item = Cid>,
) -> Result<BTreeSet<Cid>, ApiError> {
    let (files, mut kept) = (files.collect::<BTreeSet<Cid>>(), BTreeSet::new());
    let scanned = scan_prefix(index, &[space::PIN], false, &mut |_, value| {
        if let Some(manifest) = Manifest::of_row(value)
            && manifest.purpose == PinPurpose::Attachment
        {
            kept.extend(manifest.blocks.into_iter().filter(|block| files.contains(block)));
        }
        if kept.len() < files.len() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    });
    scanned.map_err(|error| api_error::index(&error))?;
    if kept.len() < files.len() {
        let listed = rhizome_replica::listed_file_sets(index, &mut |_, set, holders| {
            let blocks = set.blocks.into_iter().filter(|_| !holders.is_empty());
            kept.extend(blocks.filter(|block| files.contains(block)));
        });
        listed.map_err(|error| api_error::replica(&error))?;
    }
    Ok(kept)
}

/// Which sets a device acknowledged holding, whether they are here or not.
pub fn acknowledged(index: &dyn Index, device: &DeviceId) -> Result<BTreeSet<Cid>, ApiError> {
    let prefix = [&[space::KEPT], device.0.as_slice()].concat();
    let mut found = BTreeSet::new();
    let scanned = scan_prefix(index, &prefix, false, &mut |key, _| {
        found.extend(Cid::from_bytes(&key[prefix.len()..]).ok());
        ControlFlow::Continue(())
    });
    scanned.map_err(|error| api_error::index(&error))?;
    Ok(found)
}
