//! Measures the file cache and chooses what to evict, oldest first. It reads only the index.

use super::{CacheChange, file_set, listed_file_sets};
use crate::rows::space;
use crate::{Manifest, Result, visit_blocks};
use rhizome_block::Cid;
use rhizome_identity::DeviceId;
use rhizome_log::{BlockLocation, Index, scan_prefix};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// An eviction frees this fraction of the limit beyond what it must, so that evictions are rare.
const SLACK_DIVISOR: u64 = 8;

/// The driver's settings for one plan.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct CachePolicy {
    /// The size of the cache. `None` keeps everything.
    pub limit_bytes: Option<u64>,
    /// How many more bytes the disk has room for. It is negative if the pod takes too much.
    pub room_bytes: Option<i64>,
    /// Whether a set that does not fit is about to be offered.
    pub lacks_room: bool,
    /// Whether to fetch on demand even before the cache is full.
    pub has_selection: bool,
    /// Whether to evict nothing for now.
    pub spares_all: bool,
    /// Blocks that are in use.
    pub spared_blocks: BTreeSet<Cid>,
    /// The first blocks of files that are in use. The sets that list one are spared whole.
    pub spared_files: BTreeSet<Cid>,
}

/// The replica's state that a plan depends on; see [`crate::Replica::cache_view`].
#[derive(Clone, Debug)]
pub struct CacheView {
    pub(super) is_on_demand: bool,
    pub(super) may_cache: bool,
    pub(super) live: BTreeSet<DeviceId>,
    pub(super) evictable: BTreeSet<Cid>,
    /// The manifests of the sets that are being fetched.
    pub(super) incoming: Vec<Vec<u8>>,
}

/// The result of [`CacheView::plan`].
#[derive(Clone, Debug)]
pub struct CachePlan {
    /// What the driver passes to [`crate::Command::Cache`], unless there is nothing to do.
    pub change: Option<CacheChange>,
    /// The size of the stored blocks of file sets, after the change.
    pub used_bytes: u64,
    /// The number of file sets that were not held before the change.
    pub listed_sets: u64,
    /// How many of those no device has acknowledged.
    pub lost_sets: u64,
    /// The size of the blocks that the listed and incoming sets lack.
    pub lacking_bytes: u64,
}

/// A summary of a [`CacheView`] that takes no work per set. While it and the rows of sets and
/// blocks stay the same, so does the view.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct CacheStamp {
    pub(super) is_on_demand: bool,
    pub(super) may_cache: bool,
    pub(super) live: BTreeSet<DeviceId>,
    /// How many sets each connected cloud peer has reported.
    pub(super) hosted_sets: Vec<usize>,
    pub(super) releases: Vec<Cid>,
    pub(super) incoming: Vec<Cid>,
}

/// A file set of which something is stored.
struct CachedSet {
    cid: Cid,
    is_held: bool,
    is_complete: bool,
    /// Its stored blocks.
    blocks: Vec<Cid>,
}

struct CachedBlock {
    location: BlockLocation,
    /// The number of file sets that list it and are not evicted.
    references: u32,
    /// Whether it must stay, whichever set is evicted.
    is_spared: bool,
}

/// The stored blocks, and the file sets that list them.
struct Survey {
    blocks: BTreeMap<Cid, CachedBlock>,
    sets: Vec<CachedSet>,
    used_bytes: u64,
}

impl CacheView {
    /// Plans the next change of the cache.
    ///
    /// A replica fetches everything until its file sets exceed the limit or it has a selection. It
    /// then fetches on demand for as long as it lacks any set. Without a cloud peer it evicts
    /// nothing, and fetches on demand only while the sets that it lacks exceed its room.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn plan(&self, index: &dyn Index, policy: &CachePolicy) -> Result<CachePlan> {
        let (mut survey, mut change) = (Survey::of_blocks(index)?, CacheChange::default());
        let (mut listed_sets, mut lost_sets, mut lacking_bytes) = (0, 0, 0_u64);
        scan_prefix(index, &[space::PIN], false, &mut |key, row| {
            match Cid::from_bytes(&key[1..]).ok().zip(Manifest::of_row(row)) {
                Some((cid, set)) if set.is_file_set() => survey.add(cid, set, true, policy),
                Some((_, set)) => survey.spare(&set.blocks),
                None => {}
            }
            ControlFlow::Continue(())
        })?;
        listed_file_sets(index, &mut |cid, manifest, holders| {
            listed_sets += 1;
            lost_sets += u64::from(!holders.iter().any(|holder| self.live.contains(holder)));
            let removed = holders.iter().filter(|holder| !self.live.contains(holder));
            change.void.extend(removed.map(|holder| (*holder, cid)));
            lacking_bytes = lacking_bytes.saturating_add(survey.lacking_bytes(&manifest));
            survey.add(cid, manifest, false, policy);
        })?;
        for manifest in self.incoming.iter().filter_map(|bytes| file_set(bytes)) {
            lacking_bytes = lacking_bytes.saturating_add(survey.lacking_bytes(&manifest));
            survey.reference(manifest.blocks, policy);
        }
        if let Some(limit) = policy.limit_bytes.filter(|_| self.may_cache) {
            let fitting = policy.room_bytes.map(|it| survey.used_bytes.saturating_add_signed(it));
            let limit = fitting.map_or(limit, |fitting| fitting.min(limit));
            let is_full = survey.used_bytes > limit;
            change.is_on_demand = is_full || listed_sets > 0 || policy.has_selection;
            if is_full && !policy.spares_all {
                change.evict = survey.evict(&self.evictable, limit - limit / SLACK_DIVISOR);
            }
        }
        let exceeds = |room: i64| lacking_bytes > room.max(0).unsigned_abs();
        let lacks_room = policy.lacks_room || policy.room_bytes.is_some_and(exceeds);
        change.is_on_demand |= lacks_room;
        let complete = survey.sets.iter().filter(|set| set.is_complete && !set.is_held);
        change.complete = complete.map(|set| set.cid).collect();
        let unchanged = CacheChange { is_on_demand: self.is_on_demand, ..CacheChange::default() };
        let change = (change != unchanged).then_some(CacheChange { lacks_room, ..change });
        Ok(CachePlan {
            change,
            used_bytes: survey.used_bytes,
            listed_sets,
            lost_sets,
            lacking_bytes,
        })
    }
}

impl Survey {
    fn of_blocks(index: &dyn Index) -> Result<Self> {
        let mut blocks = BTreeMap::new();
        visit_blocks(index, &mut |cid, location| {
            blocks.insert(cid, CachedBlock { location, references: 0, is_spared: false });
        })?;
        Ok(Self { blocks, sets: Vec::new(), used_bytes: 0 })
    }

    fn add(&mut self, cid: Cid, manifest: Manifest, is_held: bool, policy: &CachePolicy) {
        let count = manifest.blocks.len();
        let blocks = self.reference(manifest.blocks, policy);
        if !blocks.is_empty() {
            self.sets.push(CachedSet { cid, is_held, is_complete: blocks.len() == count, blocks });
        }
    }

    fn lacking_bytes(&self, set: &Manifest) -> u64 {
        let stored = set.blocks.iter().filter_map(|cid| self.blocks.get(cid));
        let (count, bytes) = stored.fold((0, 0), |(count, bytes), block| {
            (count + 1, bytes + u64::from(block.location.bytes))
        });
        if count == set.blocks.len() { 0 } else { set.estimated_bytes().saturating_sub(bytes) }
    }

    /// Spares the blocks of an ordinary attachment, which a synced file may share.
    fn spare(&mut self, cids: &[Cid]) {
        for cid in cids {
            self.blocks.entry(*cid).and_modify(|block| block.is_spared = true);
        }
    }

    /// Counts the blocks of one set, and returns those that are stored.
    fn reference(&mut self, mut cids: Vec<Cid>, policy: &CachePolicy) -> Vec<Cid> {
        let is_spared = cids.iter().any(|cid| policy.spared_files.contains(cid));
        cids.retain(|cid| {
            let Some(block) = self.blocks.get_mut(cid) else { return false };
            if block.references == 0 {
                self.used_bytes += u64::from(block.location.bytes);
            }
            block.references += 1;
            block.is_spared |= is_spared || policy.spared_blocks.contains(cid);
            true
        });
        cids
    }

    /// Takes sets out until at most `target` bytes are used. A block goes with its last set.
    fn evict(&mut self, evictable: &BTreeSet<Cid>, target: u64) -> Vec<(Cid, Vec<Cid>)> {
        let (Self { blocks, sets, used_bytes }, mut evicted) = (self, Vec::new());
        // A set that exceeds the cache by itself goes first, instead of displacing all others.
        sets.sort_by_cached_key(|set| {
            let locations = || set.blocks.iter().map(|cid| blocks[cid].location);
            (locations().map(|it| u64::from(it.bytes)).sum::<u64>() <= target, locations().max())
        });
        let mut taken = Vec::new();
        for set in sets.iter().filter(|set| evictable.contains(&set.cid)) {
            if *used_bytes <= target {
                break;
            }
            for cid in &set.blocks {
                let block = blocks.get_mut(cid).expect("a cached set lists only stored blocks");
                block.references -= 1;
                if block.is_unused() {
                    *used_bytes -= u64::from(block.location.bytes);
                }
            }
            taken.push(set);
        }
        for set in taken {
            let unused = set.blocks.iter().copied().filter(|cid| blocks[cid].is_unused());
            let unused = Vec::from_iter(unused);
            // A set that loses no block stays held.
            evicted.extend((!unused.is_empty()).then_some((set.cid, unused)));
        }
        sets.retain(|set| !set.blocks.iter().any(|cid| blocks[cid].is_unused()));
        evicted
    }
}

impl CachedBlock {
    const fn is_unused(&self) -> bool {
        self.references == 0 && !self.is_spared
    }
}
