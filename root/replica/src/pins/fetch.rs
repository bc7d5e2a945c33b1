//! A set on its way here: who is asked for which of its blocks.
//!
//! Nothing that was asked for can be called off, so each block is asked of one holder: a phone that
//! reaches the laptop and the cloud peer would otherwise download every picture twice. But that
//! one may sit behind a slow line. Once it has delivered nothing for 2 s (at once, if the driver
//! has no timer), an idle holder races it for a set, and goes on with the next for as long as it
//! wins by far. Where our own line is the narrow one it does not.

use crate::peers::backlogs::IDLE_TICKS_MAX;
use crate::pins::store_block;
use crate::{
    Access, Batch, Checkpoints, Effect, JournalBase, Listing, ManifestNode, Message, Peers, Result,
    Transfers, WANT_MAX, has_block, rows,
};
use rhizome_block::{Block, Cid, Codec, Gather};
use rhizome_identity::DeviceId;
use serde_bytes::ByteBuf;
use std::collections::{BTreeMap, BTreeSet};

/// How many blocks of a set a peer is asked for at first: they may be of a mebibyte each.
const BLOCKS_FIRST: usize = 8;

/// How many bytes of a set may be under way from one peer, if its blocks are as the last ones.
const BYTES_UNDER_WAY: usize = 4 << 20;

/// How many times as much as others a peer must send to be worth a second download.
const QUICKER: i64 = 8;

/// How far it may be ahead of that, or behind.
const LEAD_BYTES_MAX: i64 = 4 << 20;

/// For so long one that is behind does not race: lines change.
const BEHIND_MS_MAX: u64 = 10 * 60 * 1000;

/// For so long no block of a set may come before others are asked for what one holder owes: it may
/// withhold that. A slow line may be busy with other sets as long.
const QUIET_MS_MAX: u64 = 15 * 60 * 1000;

/// Most bytes of manifests whose sets are on their way to a host; each counts a kibibyte more.
const MANIFEST_BYTES_MAX: usize = 32 << 20;

/// What a manifest tree counts towards that limit; its size is not known in advance.
const TREE_BYTES: usize = 1 << 20;

/// A set on its way here.
#[derive(Clone, Debug, Default)]
pub(crate) struct Fetch {
    manifest: Vec<u8>,
    is_tree: bool,
    /// The nodes reached so far, so that a repeated one is expanded once.
    visited: BTreeSet<Cid>,
    /// Blocks that nobody was asked for yet.
    missing: BTreeSet<Cid>,
    /// Who has the set, and the blocks that each was asked for and that are not here.
    asked: BTreeMap<DeviceId, BTreeSet<Cid>>,
    /// When a batch first ended after the last block had come.
    quiet_since_ms: Option<u64>,
    /// Somebody may never send what it owes.
    is_doubtful: bool,
    /// How often a host made room for another set since the last block of this one came.
    passed: usize,
}

impl Fetch {
    /// A fetch without holders or missing blocks.
    pub(super) fn new(manifest: Vec<u8>, is_tree: bool) -> Self {
        Self { manifest, is_tree, ..Self::default() }
    }

    pub(super) fn manifest(&self) -> &[u8] {
        &self.manifest
    }

    /// Adds the blocks at and below `links` that are not stored here.
    pub(super) fn add(&mut self, access: &Access, links: &[Cid]) -> Result<()> {
        let read_node = &mut |cid: &Cid| access.index.get(&rows::node_key(cid));
        let Listing { blocks, unread } = Listing::below(links, &mut self.visited, read_node)?;
        self.missing.extend(unread);
        for cid in blocks.into_iter().filter(|cid| cid.codec() == Codec::Raw) {
            // Only nodes can multiply the work.
            self.visited.remove(&cid);
            if !has_block(access, &cid)? {
                self.missing.insert(cid);
            }
        }
        Ok(())
    }

    /// Removes a block from the lists. Returns whether it was awaited.
    pub(super) fn came(&mut self, cid: &Cid) -> bool {
        let mut was_missing = self.missing.remove(cid);
        for asked in self.asked.values_mut() {
            was_missing |= asked.remove(cid);
        }
        if was_missing {
            (self.quiet_since_ms, self.passed) = (None, 0);
        }
        was_missing
    }

    /// How many of its blocks are missing.
    pub(crate) fn awaited(&self) -> usize {
        self.missing.len() + self.asked.values().map(BTreeSet::len).sum::<usize>()
    }

    /// Forgets a disconnected holder. Blocks that were requested only from it are requested again.
    fn lose(&mut self, holder: &DeviceId) {
        let Some(lost) = self.asked.remove(holder) else { return };
        let is_asked = |cid: &Cid| self.asked.values().any(|asked| asked.contains(cid));
        self.missing.extend(lost.into_iter().filter(|cid| !is_asked(cid)));
    }

    /// Whether blocks are expected of a holder.
    fn awaits(&self, holder: &DeviceId) -> bool {
        !self.is_doubtful && self.asked.get(holder).is_some_and(|own| !own.is_empty())
    }

    /// The holders that owe blocks which another holder could send.
    fn contested(&self) -> impl Iterator<Item = &DeviceId> {
        self.asked.keys().filter(|holder| self.asked.len() > 1 && self.awaits(holder))
    }

    /// The next blocks to request from a holder, once half of its outstanding ones have arrived. If
    /// all are requested, it gets those of other holders, if it `races` them or they seem stalled.
    fn next(&mut self, holder: &DeviceId, at_once: usize, races: bool) -> Vec<Cid> {
        let Some(own) = self.asked.get(holder).filter(|own| own.len() <= at_once / 2) else {
            return Vec::new();
        };
        let room = at_once - own.len();
        let next: Vec<Cid> = if self.missing.is_empty() && (races || self.is_doubtful) {
            let owed: BTreeSet<Cid> = self.asked.values().flatten().copied().gather();
            owed.difference(own).take(room).copied().gather()
        } else {
            (0..room).map_while(|_| self.missing.pop_first()).gather()
        };
        self.asked.entry(*holder).or_default().extend(&next);
        next
    }
}

/// How blocks come from one peer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pace {
    /// How many of a set it is asked for at once.
    at_once: usize,
    /// Bytes that it sent, less [`QUICKER`] times those that others sent while it owed some.
    lead_bytes: i64,
    /// When a batch first ended with that below zero.
    behind_since_ms: Option<u64>,
    /// Timer ticks for which it has owed contested blocks, since it last sent any.
    idle_ticks: u32,
}

impl Pace {
    pub(crate) const FIRST: Self =
        Self { at_once: BLOCKS_FIRST, lead_bytes: 0, behind_since_ms: None, idle_ticks: 0 };

    fn gain(&mut self, bytes: i64) {
        self.lead_bytes = (self.lead_bytes + bytes).clamp(-LEAD_BYTES_MAX, LEAD_BYTES_MAX);
    }

    fn forgive(&mut self, now_ms: u64) {
        if self.lead_bytes >= 0 {
            self.behind_since_ms = None;
        } else if now_ms.abs_diff(*self.behind_since_ms.get_or_insert(now_ms)) > BEHIND_MS_MAX {
            self.lead_bytes = 0;
        }
    }

    /// Widens the request window, as long as the blocks are small.
    fn widen(&mut self, came: &[(Cid, ByteBuf)]) {
        let largest = came.iter().map(|(_, bytes)| bytes.len()).fold(1, usize::max);
        let wider = (self.at_once + came.len()).min(BYTES_UNDER_WAY / largest);
        self.at_once = wider.clamp(BLOCKS_FIRST, WANT_MAX);
    }
}

/// Whether other holders may race this one.
fn is_overdue(peers: &Peers, holder: &DeviceId) -> bool {
    peers.get(holder).is_none_or(|peer| peer.pace.idle_ticks >= IDLE_TICKS_MAX)
}

impl Transfers {
    pub(crate) fn needs_timer(&self, peers: &Peers) -> bool {
        self.fetching.values().flat_map(Fetch::contested).any(|holder| !is_overdue(peers, holder))
    }

    /// Counts a timer tick, and starts races against the holders that are overdue.
    pub(crate) fn tick_holders(&mut self, peers: &mut Peers, effects: &mut Vec<Effect>) {
        for (device, pace) in peers.paces_mut() {
            if self.fetching.values().flat_map(Fetch::contested).any(|holder| holder == device) {
                pace.idle_ticks = pace.idle_ticks.saturating_add(1);
            }
        }
        self.ask_all_for_blocks(peers, effects);
    }

    /// The manifests of the sets that are being fetched.
    pub(crate) fn incoming_manifests(&self) -> impl Iterator<Item = &[u8]> {
        self.fetching.values().map(|fetch| &fetch.manifest[..])
    }

    /// Abandons the sets that have been idle longest, while there are too many: any peer can offer
    /// sets that no device has. They are offered again after the next hello.
    pub(crate) fn evict_fetches(&mut self) {
        loop {
            let (mut bytes, mut oldest) = (0, (0, None));
            for (cid, fetch) in &mut self.fetching {
                bytes += fetch.manifest.len() + if fetch.is_tree { TREE_BYTES } else { 1024 };
                fetch.passed += 1;
                if fetch.passed > oldest.0 {
                    oldest = (fetch.passed, Some(*cid));
                }
            }
            let Some(cid) = oldest.1.filter(|_| bytes > MANIFEST_BYTES_MAX) else { return };
            self.fetching.remove(&cid);
        }
    }

    pub(crate) fn blocks_awaited(&self) -> usize {
        self.fetching.values().map(Fetch::awaited).sum()
    }

    /// Stores a manifest node that a fetch awaits, and adds its links to that fetch. A set that
    /// links any other DAG-CBOR block is abandoned: a replay would mistake it for a record.
    pub(super) fn take_node(
        &mut self,
        batch: &mut Batch,
        access: &Access,
        block: &Block,
    ) -> Result<()> {
        let Some(node) = ManifestNode::read(&block.bytes) else {
            self.fetching.retain(|_, fetch| !fetch.came(&block.cid));
            return Ok(());
        };
        let mut is_awaited = false;
        for fetch in self.fetching.values_mut() {
            if fetch.came(&block.cid) {
                is_awaited = true;
                fetch.add(access, &node.blocks)?;
            }
        }
        if is_awaited { store_block(batch, access, block.clone()) } else { Ok(()) }
    }

    /// Notes that a peer has a set that is being fetched.
    pub(super) fn add_holder(
        &mut self,
        peers: &Peers,
        set: &Cid,
        holder: DeviceId,
        effects: &mut Vec<Effect>,
    ) {
        if let Some(fetch) = self.fetching.get_mut(set) {
            fetch.asked.entry(holder).or_default();
        }
        self.ask_for_blocks(peers, holder, effects);
    }

    /// Updates the request windows for blocks that arrived and are still listed as awaited.
    pub(super) fn note_pace(&self, peers: &mut Peers, from: &DeviceId, came: &[(Cid, ByteBuf)]) {
        let bytes: i64 = came.iter().map(|(_, bytes)| bytes.len().cast_signed() as i64).sum();
        for (device, pace) in peers.paces_mut() {
            if device == from {
                pace.widen(came);
                pace.gain(bytes);
                if !came.is_empty() {
                    pace.idle_ticks = 0;
                }
            } else if self.fetching.values().any(|fetch| fetch.awaits(device)) {
                pace.gain(-QUICKER * bytes);
            }
        }
    }

    /// Requests a disconnected peer's outstanding blocks from the other holders.
    pub(crate) fn fetch_from_others(
        &mut self,
        peers: &Peers,
        gone: DeviceId,
        effects: &mut Vec<Effect>,
    ) {
        self.fetching.retain(|_, fetch| {
            fetch.lose(&gone);
            !fetch.asked.is_empty()
        });
        self.ask_all_for_blocks(peers, effects);
    }

    /// Stops expecting these sets from a peer that has evicted them.
    pub(crate) fn forget_holder(
        &mut self,
        peers: &Peers,
        holder: &DeviceId,
        sets: &[Cid],
        effects: &mut Vec<Effect>,
    ) {
        for set in sets {
            self.fetching.entry(*set).and_modify(|fetch| fetch.lose(holder));
        }
        self.fetching.retain(|_, fetch| !fetch.asked.is_empty());
        self.ask_all_for_blocks(peers, effects);
    }

    /// Notes that a peer lacks some requested blocks, or that its connection has stalled.
    pub(crate) fn doubt_holder(
        &mut self,
        peers: &Peers,
        holder: &DeviceId,
        effects: &mut Vec<Effect>,
    ) {
        self.doubt_fetches(peers, &|fetch| fetch.awaits(holder), effects);
    }

    /// Forgives races that were lost long ago, and finds the sets that have been idle for long.
    pub(crate) fn review_holders(
        &mut self,
        peers: &mut Peers,
        now_ms: u64,
        effects: &mut Vec<Effect>,
    ) {
        peers.paces_mut().for_each(|(_, pace)| pace.forgive(now_ms));
        let is_quiet = |fetch: &mut Fetch| {
            now_ms.abs_diff(*fetch.quiet_since_ms.get_or_insert(now_ms)) > QUIET_MS_MAX
        };
        self.doubt_fetches(peers, &is_quiet, effects);
    }

    fn doubt_fetches(
        &mut self,
        peers: &Peers,
        which: &dyn Fn(&mut Fetch) -> bool,
        effects: &mut Vec<Effect>,
    ) {
        let mut is_news = false;
        for fetch in self.fetching.values_mut().filter(|fetch| !fetch.is_doubtful) {
            fetch.is_doubtful = which(fetch);
            is_news |= fetch.is_doubtful;
        }
        if is_news {
            self.ask_all_for_blocks(peers, effects);
        }
    }

    fn ask_all_for_blocks(&mut self, peers: &Peers, effects: &mut Vec<Effect>) {
        let holders = self.fetching.values().flat_map(|fetch| fetch.asked.keys().copied());
        let holders: BTreeSet<DeviceId> = holders.gather();
        holders.into_iter().for_each(|device| self.ask_for_blocks(peers, device, effects));
    }

    /// Requests more blocks of each set that a peer has. No block is requested twice on one
    /// connection, because the peer keeps the blocks in flight in memory.
    pub(super) fn ask_for_blocks(
        &mut self,
        peers: &Peers,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) {
        let Some(pace) = peers.get(&device).map(|peer| peer.pace) else { return };
        let next = |fetch: &mut Fetch| fetch.next(&device, pace.at_once, false);
        let mut cids: Vec<Cid> = self.fetching.values_mut().flat_map(next).collect();
        if pace.lead_bytes >= 0 && !self.fetching.values().any(|fetch| fetch.awaits(&device)) {
            let race = |fetch: &mut Fetch| {
                let races = !peers.has_timer() || fetch.contested().any(|it| is_overdue(peers, it));
                fetch.next(&device, pace.at_once, races)
            };
            let raced = self.fetching.values_mut().map(race).find(|cids| !cids.is_empty());
            cids.extend(raced.unwrap_or_default());
        }
        for cids in cids.chunks(WANT_MAX) {
            effects.push(Effect::Send(device, Message::WantBlocks { cids: cids.to_vec() }));
        }
    }

    /// Stores the manifests of the sets that are complete.
    pub(super) fn finish_fetches(&mut self, batch: &mut Batch) {
        let whole = self.fetching.iter().filter(|(_, fetch)| fetch.awaited() == 0);
        for cid in whole.map(|(cid, _)| *cid).collect::<Vec<Cid>>() {
            if let Some(fetch) = self.fetching.remove(&cid) {
                batch.stage_manifest(Block { cid, bytes: fetch.manifest }, None);
            }
        }
    }

    /// How many blocks are missing of the checkpoint from which the journal is about to start.
    pub(crate) fn checkpoint_blocks_awaited(&self, checkpoints: &Checkpoints) -> usize {
        match checkpoints.pending_start().map(|start| &start.journal_base) {
            Some(JournalBase::Checkpoint(set)) => self.fetching.get(set).map_or(0, Fetch::awaited),
            _ => 0,
        }
    }
}
