//! File sets that a pod leaves to its cloud peer or has no room for, and fetches on demand.
//!
//! Such a set has a `LISTED` row instead of a `PIN` row, and any of its blocks may be cached.
//! [`plan`] chooses what to evict, outside the replica's task. This module applies the result and
//! checks each eviction again, because the cloud peer may have disconnected meanwhile.

pub(crate) mod plan;

use crate::peers::offers::NAMES_MAX;
use crate::rows::{self, space};
use crate::{
    Access, Batch, Discard, Io, Manifest, Membership, Message, Peers, Releases, Result, Transfers,
    has_block,
};
use plan::{CachePolicy, CacheStamp, CacheView};
use rhizome_block::{Block, Cid};
use rhizome_identity::{DeviceId, DeviceKind};
use rhizome_log::{Index, scan_prefix};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// Browsers have no file cache. Testing this keeps the code out of their download.
pub(crate) const HAS_CACHE: bool = cfg!(not(target_family = "wasm"));

/// The argument of [`crate::Command::Cache`], as planned by [`CacheView::plan`].
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct CacheChange {
    is_on_demand: bool,
    /// Whether the disk is the reason, which needs no cloud peer.
    lacks_room: bool,
    /// The manifests of file sets to list.
    list: Vec<Block>,
    /// The sets to evict, each with those of its blocks that are deleted.
    evict: Vec<(Cid, Vec<Cid>)>,
    /// Listed sets that are held again, because all of their blocks are cached.
    complete: Vec<Cid>,
    /// Acknowledgements of listed sets by devices that have been removed.
    void: Vec<(DeviceId, Cid)>,
}

impl CacheChange {
    /// Lists these file sets, and declines all further ones, because the disk is too small.
    #[must_use]
    pub fn without_room(list: Vec<Block>) -> Self {
        Self { is_on_demand: true, lacks_room: true, list, ..Self::default() }
    }

    /// Cancels the evictions of blocks that have come into use since the plan began.
    pub fn spare(&mut self, policy: &CachePolicy) {
        let is_used =
            |cid: &Cid| policy.spared_blocks.contains(cid) || policy.spared_files.contains(cid);
        let is_free = |blocks: &[Cid]| !policy.spares_all && !blocks.iter().any(is_used);
        self.evict.retain(|(_, blocks)| is_free(blocks));
    }
}

impl Transfers {
    /// A replica with listed file sets keeps fetching on demand until its driver says otherwise.
    pub(crate) fn open(access: &Access) -> Result<Self> {
        let mut is_on_demand = false;
        if HAS_CACHE {
            access.index.scan_prefix(&[space::LISTED], &mut |_, row| {
                is_on_demand = file_set(row).is_some();
                if is_on_demand { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
            })?;
        }
        Ok(Self { is_on_demand, ..Self::default() })
    }

    pub(crate) const fn is_on_demand(&self) -> bool {
        HAS_CACHE && self.is_on_demand
    }

    /// Lists an offered set instead of fetching it, except for the blocks that are wanted.
    pub(crate) fn decline(&mut self, io: &mut Io, from: DeviceId, set: Block, blocks: &[Cid]) {
        io.access.index.put(rows::kept_key(&from, &set.cid), Vec::new());
        io.access.index.put(rows::listed_key(&set.cid), set.bytes);
        io.send(from, Message::Declined { pins: vec![set.cid] });
        let wanted = blocks.iter().copied().filter(|cid| self.wanted.contains(cid));
        self.requests.send_idle(from, wanted, io.effects);
    }

    /// Spares a peer that has just connected the offers of the listed sets.
    pub(crate) fn decline_listed(&self, io: &mut Io, to: DeviceId) -> Result<()> {
        if !self.is_on_demand() {
            return Ok(());
        }
        let mut sets = Vec::new();
        io.access.index.scan_prefix(&[space::LISTED], &mut |key, row| {
            sets.extend(file_set(row).and(Cid::from_bytes(&key[1..]).ok()));
            ControlFlow::Continue(())
        })?;
        send_declined(io, to, &sets);
        Ok(())
    }

    pub(crate) fn cache_stamp(
        &self,
        members: &Membership,
        peers: &Peers,
        releases: &Releases,
    ) -> CacheStamp {
        let live = members.state().devices().filter(|(_, one)| one.is_live());
        let evictable = Evictable::new(members, peers, releases);
        CacheStamp {
            is_on_demand: self.is_on_demand,
            may_cache: may_cache(members),
            live: live.map(|(id, _)| id).collect(),
            hosted_sets: evictable.hosts.iter().map(|sets| sets.len()).collect(),
            releases: evictable.valid_releases,
            incoming: self.fetching.keys().copied().collect(),
        }
    }

    pub(crate) fn cache_view(
        &self,
        members: &Membership,
        peers: &Peers,
        releases: &Releases,
    ) -> CacheView {
        let CacheStamp { is_on_demand, may_cache, live, .. } =
            self.cache_stamp(members, peers, releases);
        let evictable = Evictable::new(members, peers, releases);
        let candidates = evictable.hosts.first().into_iter().flat_map(|sets| sets.iter());
        CacheView {
            is_on_demand,
            may_cache,
            live,
            evictable: candidates.filter(|set| evictable.contains(set)).copied().collect(),
            incoming: self.incoming_manifests().map(<[u8]>::to_vec).collect(),
        }
    }

    /// Applies a change. Returns whether the peers must be asked to offer all sets again.
    pub(crate) fn change_cache(
        &mut self,
        members: &Membership,
        peers: &Peers,
        releases: &Releases,
        batch: &mut Batch,
        io: &mut Io,
        change: CacheChange,
    ) -> Result<bool> {
        let was_on_demand = self.is_on_demand;
        self.is_on_demand = change.is_on_demand && (change.lacks_room || may_cache(members));
        for set in change.list.into_iter().filter(|set| file_set(&set.bytes).is_some()) {
            if io.access.index.get(&rows::pin_key(&set.cid))?.is_none() {
                io.access.index.put(rows::listed_key(&set.cid), set.bytes);
            }
        }
        for (device, set) in change.void.iter().filter(|it| !members.state().is_live(&it.0)) {
            io.access.index.remove(rows::kept_key(device, set));
        }
        let mut declined = Vec::new();
        if self.is_on_demand && !was_on_demand {
            let files = self.fetching.extract_if(.., |_, it| file_set(it.manifest()).is_some());
            declined.extend(files.map(|(set, fetch)| (set, fetch.manifest().to_vec())));
        }
        let evictable = Evictable::new(members, peers, releases);
        let mut discard = Discard::default();
        for (set, blocks) in change.evict {
            if self.is_on_demand && evictable.contains(&set) {
                discard.blocks.extend(blocks);
                if let Some(manifest) = io.access.index.get(&rows::pin_key(&set))? {
                    discard.sets.push(set);
                    declined.push((set, manifest));
                }
            }
        }
        if !discard.sets.is_empty() || !discard.blocks.is_empty() {
            crate::discard::stage(self, batch, io.access, discard)?;
        }
        let mut sets = Vec::new();
        for (set, manifest) in declined {
            // A discard may keep some of its sets.
            if io.access.index.get(&rows::pin_key(&set))?.is_none() {
                io.access.index.put(rows::listed_key(&set), manifest);
                sets.push(set);
            }
        }
        // A peer that has not answered our hello yet has seen these sets in it.
        for (device, _) in peers.iter().filter(|(_, peer)| peer.hello_sent) {
            send_declined(io, *device, &sets);
        }
        for set in change.complete {
            hold_if_complete(batch, io.access, set)?;
        }
        Ok(was_on_demand && !self.is_on_demand)
    }
}

/// The rule that protects last copies.
struct Evictable<'a> {
    /// The sets that each connected cloud peer has reported in this session. Stored
    /// acknowledgements do not count, because they outlive a rollback or the loss of the host.
    hosts: Vec<&'a BTreeSet<Cid>>,
    releases: &'a Releases,
    valid_releases: Vec<Cid>,
}

impl<'a> Evictable<'a> {
    fn new(members: &Membership, peers: &'a Peers, releases: &'a Releases) -> Self {
        let may_evict = may_cache(members);
        let hosts = peers.iter().filter(|(id, peer)| {
            let is_host = members.is_cloud_peer(id) && members.state().is_live(id);
            may_evict && is_host && peer.greeted && !peer.is_stalled
        });
        let hosts = hosts.map(|(_, peer)| &peer.kept).collect();
        Self { hosts, releases, valid_releases: releases.release_ids(members) }
    }

    /// A host deletes a released set without telling its peers.
    fn contains(&self, set: &Cid) -> bool {
        !self.hosts.is_empty()
            && self.hosts.iter().all(|sets| sets.contains(set))
            && !self.releases.any_names(&self.valid_releases, set)
    }
}

/// Hosts, home servers and pods without a cloud peer keep everything.
pub(crate) fn may_cache(members: &Membership) -> bool {
    use DeviceKind::{Desktop, Laptop, Phone};
    let state = members.state();
    let own = state.device(&members.device()).filter(|one| one.is_live());
    own.is_some_and(|one| matches!(one.certificate.body().kind, Desktop | Laptop | Phone))
        && state.devices().any(|(id, one)| one.is_live() && members.is_cloud_peer(&id))
}

fn send_declined(io: &mut Io, to: DeviceId, sets: &[Cid]) {
    sets.chunks(NAMES_MAX).for_each(|it| io.send(to, Message::Declined { pins: it.to_vec() }));
}

fn hold_if_complete(batch: &mut Batch, access: &Access, cid: Cid) -> Result<()> {
    let Some(bytes) = access.index.get(&rows::listed_key(&cid))? else { return Ok(()) };
    let Some(manifest) = file_set(&bytes) else { return Ok(()) };
    for block in &manifest.blocks {
        if !has_block(access, block)? {
            return Ok(());
        }
    }
    batch.stage_manifest(Block { cid, bytes }, None);
    Ok(())
}

/// Removes the `LISTED` row of a file set that is now held, or deleted for good.
pub(crate) fn unlist(access: &mut Access, set: &Cid) -> Result<()> {
    let key = rows::listed_key(set);
    if HAS_CACHE && access.index.get(&key)?.is_some_and(|row| file_set(&row).is_some()) {
        access.index.remove(key);
    }
    Ok(())
}

fn file_set(row: &[u8]) -> Option<Manifest> {
    Manifest::of_row(row).filter(Manifest::is_file_set)
}

/// Receives a set's CID, its manifest, and the peers that have acknowledged it.
pub type VisitSet<'a> = dyn FnMut(Cid, Manifest, &[DeviceId]) + 'a;

/// Visits the file sets that this replica knows but does not hold.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn listed_file_sets(index: &dyn Index, visit: &mut VisitSet<'_>) -> Result<()> {
    file_sets(index, space::LISTED, visit)
}

/// Visits the file sets that this replica holds.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn held_file_sets(index: &dyn Index, visit: &mut VisitSet<'_>) -> Result<()> {
    file_sets(index, space::PIN, visit)
}

fn file_sets(index: &dyn Index, space: u8, visit: &mut VisitSet<'_>) -> Result<()> {
    let mut holders: BTreeMap<Cid, Vec<DeviceId>> = BTreeMap::new();
    scan_prefix(index, &[space::KEPT], false, &mut |key, _| {
        if let Some((device, set)) = key[1..].split_first_chunk()
            && let Ok(set) = Cid::from_bytes(set)
        {
            holders.entry(set).or_default().push(DeviceId(*device));
        }
        ControlFlow::Continue(())
    })?;
    scan_prefix(index, &[space], false, &mut |key, row| {
        if let Some((set, manifest)) = Cid::from_bytes(&key[1..]).ok().zip(file_set(row)) {
            visit(set, manifest, holders.get(&set).map_or(&[], Vec::as_slice));
        }
        ControlFlow::Continue(())
    })?;
    Ok(())
}
