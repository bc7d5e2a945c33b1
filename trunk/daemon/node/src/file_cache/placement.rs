//! Which devices have the contents of synced files, according to their acknowledgements. A
//! copy that its holder has reported as corrupt does not count.

use super::repairs::Corruption;
use crate::identity::facts::Facts;
use crate::identity::set_totals::{SetClass, SetKind, SetState};
use crate::{Identity, api_error};
use rhizome_api::{ApiError, DeviceKind};
use rhizome_block::Cid;
use rhizome_home::blocking::block_in_place;
use rhizome_identity::DeviceId;
use rhizome_replica::{Manifest, held_file_sets, listed_file_sets};
use std::collections::{BTreeMap, BTreeSet};

/// The other devices that have a block. Browsers do not count, because they evict storage.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Holders {
    /// None has it.
    Nobody,
    /// Exactly one has it.
    One(DeviceId),
    /// Several have it.
    Several,
}

/// The holders of the blocks of file sets, at one moment.
#[derive(Default)]
pub struct Placement {
    devices: Vec<DeviceId>,
    /// The lowest and the highest position in `devices` among each block's holders.
    blocks: BTreeMap<Cid, Option<(u16, u16)>>,
    /// The blocks of the sets that only browsers have reported.
    in_browsers: BTreeSet<Cid>,
}

impl Placement {
    /// Covers the blocks of the files that are not held here, or are corrupt here.
    ///
    /// # Errors
    ///
    /// Fails if the replica is closed or its index is unreadable.
    pub async fn of_remote(identity: &Identity) -> Result<Self, ApiError> {
        Self::read(identity, false).await
    }

    /// Covers all blocks.
    ///
    /// # Errors
    ///
    /// As for [`Self::of_remote`].
    pub async fn of_all(identity: &Identity) -> Result<Self, ApiError> {
        Self::read(identity, true).await
    }

    /// Whether it covers no block.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    /// Whether it covers a block that no other device has.
    pub(super) fn has_unheld(&self) -> bool {
        self.blocks.values().any(Option::is_none)
    }

    /// The covered blocks that no other device has and, with `or_one`, those that one has.
    pub(super) fn scarce(&self, or_one: bool) -> impl Iterator<Item = &Cid> {
        let is_scarce =
            move |range: Option<(u16, u16)>| range.is_none_or(|it| or_one && it.0 == it.1);
        self.blocks.iter().filter(move |(_, range)| is_scarce(**range)).map(|(block, _)| block)
    }

    /// Whether a browser has a block that it has not uploaded yet.
    pub(super) fn is_in_browser(&self, block: &Cid) -> bool {
        self.in_browsers.contains(block)
    }

    /// The holders of a block, if it is covered.
    #[must_use]
    pub fn holders(&self, block: &Cid) -> Option<Holders> {
        Some(match *self.blocks.get(block)? {
            None => Holders::Nobody,
            Some((low, high)) if low == high => Holders::One(self.devices[usize::from(low)]),
            Some(_) => Holders::Several,
        })
    }

    async fn read(identity: &Identity, covers_held: bool) -> Result<Self, ApiError> {
        let facts = Facts::of(identity).await?;
        block_in_place(|| Self::scan(identity, &facts, &Corruption::of(identity), covers_held))
    }

    /// Reads the manifests, and blocks its thread.
    pub(super) fn scan(
        identity: &Identity,
        facts: &Facts,
        corruption: &Corruption,
        covers_held: bool,
    ) -> Result<Self, ApiError> {
        let (index, failed) = (identity.handle.index(), |error| api_error::replica(&error));
        let pods = facts.others().filter(|it| it.kind != DeviceKind::Browser);
        let devices = pods.map(|it| it.id).collect();
        let mut all = Self { devices, blocks: BTreeMap::new(), in_browsers: BTreeSet::new() };
        let has_listed = identity.set_classes()?.keys().any(SetClass::is_listed);
        if !has_listed && !covers_held && !corruption.has_own() {
            return Ok(all);
        }
        let is_browser = |id: &DeviceId| {
            facts.members.get(id).is_some_and(|it| it.live && it.kind == DeviceKind::Browser)
        };
        let listed = listed_file_sets(index, &mut |_, set, holders| {
            if !holders.is_empty() && holders.iter().all(is_browser) {
                all.in_browsers.extend(set.blocks.iter().copied());
            }
            files(&set).for_each(|file| all.add(file, holders, corruption));
        });
        listed.map_err(failed)?;
        if all.is_empty() && !covers_held && !corruption.has_own() {
            return Ok(all);
        }
        let held = held_file_sets(index, &mut |_, set, holders| {
            for file in files(&set) {
                match covers_held || corruption.is_here(file) {
                    true => all.add(file, holders, corruption),
                    false => file.iter().for_each(|block| _ = all.blocks.remove(block)),
                }
            }
        });
        held.map(|()| all).map_err(failed)
    }

    /// Covers the blocks of the held sets that no other pod or host has, and reads only their
    /// manifests. A block counts as unsent even if an acknowledged set has it too. Returns `None`
    /// if those sets cannot be found without a scan.
    pub(super) fn of_unsent(identity: &Identity, facts: &Facts) -> Result<Option<Self>, ApiError> {
        let pods = || facts.others().filter(|it| it.kind != DeviceKind::Browser);
        let is_sent_or_listed = |class: &SetClass| {
            class.holders.is_empty() || pods().any(|it| class.holders.contains(&it.id))
        };
        let classes = identity.set_classes()?;
        let mut file_classes = classes.keys().filter(|it| it.kind != SetKind::Attachment);
        if !file_classes.all(is_sent_or_listed) {
            return Ok(None);
        }
        let Some(sets) = identity.unacknowledged_sets()? else { return Ok(None) };
        let sets = SetState::read(identity.handle.index(), &sets);
        let sets = sets.map_err(|error| api_error::index(&error))?.into_iter().flatten();
        let mut unsent = Self::default();
        for set in sets {
            unsent.blocks.extend(set.manifest.blocks.iter().map(|block| (*block, None)));
        }
        Ok(Some(unsent))
    }

    /// Adds the blocks of one file.
    fn add(&mut self, file: &[Cid], holders: &[DeviceId], corruption: &Corruption) {
        let is_holder = |it: &DeviceId| holders.contains(it) && !corruption.is_on(it, file);
        let known = (0..=u16::MAX).zip(&self.devices).filter(|(_, it)| is_holder(it));
        let positions = Vec::from_iter(known.map(|(at, _)| at));
        for block in file {
            let range = self.blocks.entry(*block).or_default();
            for &at in &positions {
                *range = Some(range.map_or((at, at), |(low, high)| (low.min(at), high.max(at))));
            }
        }
    }
}

/// The blocks of each file in a set.
fn files(set: &Manifest) -> std::slice::Chunks<'_, Cid> {
    set.blocks.chunks(if set.has_small_files() { 1 } else { set.blocks.len().max(1) })
}
