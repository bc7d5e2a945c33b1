//! The sets and references that one batch changes, before and after it.

use rhizome_block::Cid;
use rhizome_doc::ATTACHMENT_COUNTERS;
use rhizome_identity::DeviceId;
use rhizome_log::{Index, IndexError, WriteBatch, scan_prefix};
use rhizome_replica::{Manifest, PinPurpose, space};
use std::collections::BTreeSet;
use std::ops::{Bound, ControlFlow};
use std::sync::Arc;

/// A batch that changes more sets and references causes a new scan, so that the writer does not
/// wait for their lookups.
const TOUCHED_MAX: usize = 8192;

/// A set that is held or listed.
#[derive(Debug, PartialEq)]
pub(crate) struct SetState {
    pub manifest: Manifest,
    pub is_held: bool,
    /// The peers that have acknowledged it, sorted.
    pub holders: Vec<DeviceId>,
}

impl SetState {
    /// Reads these sets. An unknown one is `None`.
    pub(crate) fn read(
        index: &dyn Index,
        sets: &BTreeSet<Cid>,
    ) -> Result<Vec<Option<Arc<Self>>>, IndexError> {
        let devices = if sets.is_empty() { Vec::new() } else { acknowledging_devices(index)? };
        let read = |set: &Cid| {
            let row = |prefix: &[u8]| index.get(&[prefix, &set.to_bytes()].concat());
            let (is_held, bytes) = match row(&[space::PIN])? {
                Some(bytes) => (true, Some(bytes)),
                None => (false, row(&[space::LISTED])?),
            };
            let Some(manifest) = bytes.and_then(|it| Manifest::of_row(&it)) else {
                return Ok(None);
            };
            let mut holders = Vec::new();
            for device in &devices {
                holders.extend(row(&[&[space::KEPT], &device.0[..]].concat())?.map(|_| *device));
            }
            Ok(Some(Arc::new(Self { manifest, is_held, holders })))
        };
        sets.iter().map(read).collect()
    }

    /// The blocks that it keeps from being missing, as in [`crate::identity::pins::kept_of`].
    fn kept_blocks(&self) -> &[Cid] {
        let is_kept = match self.is_held {
            true => self.manifest.purpose == PinPurpose::Attachment,
            false => self.manifest.is_file_set() && !self.holders.is_empty(),
        };
        if is_kept { &self.manifest.blocks } else { &[] }
    }
}

/// The change of one set.
pub(super) struct SetChange {
    pub set: Cid,
    pub before: Option<Arc<SetState>>,
    pub after: Option<Arc<SetState>>,
}

impl SetChange {
    /// The blocks that the set has ceased to keep, and those that it has begun to.
    pub(super) fn dropped_and_added(&self) -> (&[Cid], &[Cid]) {
        let [before, after] = [&self.before, &self.after]
            .map(|it| it.as_deref().map_or(&[][..], SetState::kept_blocks));
        if before.is_empty() == after.is_empty() { (&[], &[]) } else { (before, after) }
    }
}

/// The effect of one batch.
pub(super) struct Changes {
    pub sets: Vec<SetChange>,
    /// The first blocks of the attachments that got their first reference (`true`), or lost their
    /// last.
    pub references: Vec<(Cid, bool)>,
    /// The referenced blocks of the sets that no longer keep them.
    pub exposed: Vec<Cid>,
}

/// What a batch's keys name.
#[derive(Default)]
pub(super) struct Touched {
    sets: BTreeSet<Cid>,
    references: BTreeSet<Cid>,
    has_releases: bool,
    ignores_references: bool,
}

/// The state of each touched set, and whether each touched attachment is referenced.
pub(super) struct Rows(Vec<Option<Arc<SetState>>>, Vec<bool>);

impl Touched {
    /// `None` if the batch does not concern the totals.
    pub(super) fn by(batch: &WriteBatch) -> Option<Self> {
        let mut touched = Self::default();
        let cid = |bytes: Option<&[u8]>| Cid::from_bytes(bytes?).ok();
        for (key, _) in &batch.changes {
            match &key[..] {
                [space::PIN | space::LISTED, set @ ..] => touched.sets.extend(cid(Some(set))),
                [space::KEPT, rest @ ..] => touched.sets.extend(cid(rest.get(32..))),
                [space::RELEASE, ..] => touched.has_releases = true,
                key => {
                    let rest = key.strip_prefix(&ATTACHMENT_COUNTERS[..]);
                    touched.references.extend(cid(rest.and_then(|it| it.get(..Cid::BYTES))));
                }
            }
        }
        let is_empty = touched.sets.is_empty() && touched.references.is_empty();
        (touched.has_releases || !is_empty).then_some(touched)
    }

    pub(super) const fn has_releases(&self) -> bool {
        self.has_releases
    }

    pub(super) fn is_small(&self) -> bool {
        self.sets.len() + self.references.len() <= TOUCHED_MAX
    }

    pub(super) fn ignore_references(&mut self) {
        (self.references, self.ignores_references) = (BTreeSet::new(), true);
    }

    pub(super) fn read(&self, index: &dyn Index) -> Result<Rows, IndexError> {
        let references = self.references.iter().map(|block| is_referenced(index, block));
        Ok(Rows(SetState::read(index, &self.sets)?, references.collect::<Result<_, _>>()?))
    }

    /// Compares the rows from `before` the batch with those of `index`.
    pub(super) fn changes(&self, before: Rows, index: &dyn Index) -> Result<Changes, IndexError> {
        let after = self.read(index)?;
        let sets = self.sets.iter().zip(before.0.into_iter().zip(after.0));
        let sets =
            Vec::from_iter(sets.map(|(&set, (before, after))| SetChange { set, before, after }));
        let references = self.references.iter().zip(before.1.into_iter().zip(after.1));
        let references =
            references.filter(|(_, (was, is))| was != is).map(|(it, (_, is))| (*it, is));
        let mut exposed = Vec::new();
        for change in sets.iter().filter(|_| !self.ignores_references) {
            for block in change.dropped_and_added().0 {
                exposed.extend(is_referenced(index, block)?.then_some(*block));
            }
        }
        Ok(Changes { sets, references: references.collect(), exposed })
    }
}

fn is_referenced(index: &dyn Index, block: &Cid) -> Result<bool, IndexError> {
    let (prefix, mut is_found) = ([&ATTACHMENT_COUNTERS[..], &block.to_bytes()].concat(), false);
    scan_prefix(index, &prefix, false, &mut |_, _| {
        is_found = true;
        ControlFlow::Break(())
    })?;
    Ok(is_found)
}

/// The devices that have acknowledged any set, sorted. It reads one row of each.
fn acknowledging_devices(index: &dyn Index) -> Result<Vec<DeviceId>, IndexError> {
    let (mut devices, mut from) = (Vec::new(), vec![space::KEPT]);
    loop {
        let (to, mut next) = (Bound::Excluded(&[space::KEPT + 1][..]), None);
        index.scan(Bound::Included(&from[..]), to, false, &mut |key, _| {
            next = key[1..].first_chunk().copied();
            ControlFlow::Break(())
        })?;
        let Some(device) = next else { return Ok(devices) };
        devices.push(DeviceId(device));
        from = [&[space::KEPT], &device[..], &[u8::MAX]].concat();
    }
}
