//! A set on its way here: who is asked for which of its blocks.
//!
//! Nothing that was asked for can be called off, so each block is asked of one holder: a phone that
//! reaches the laptop and the cloud peer would otherwise download every picture twice.

use crate::input::Effect;
use crate::peers::message::Message;
use crate::pins::WANT_MAX;
use crate::replica::Replica;
use rhizome_block::{Block, Cid, Gather};
use rhizome_identity::DeviceId;
use serde_bytes::ByteBuf;
use std::collections::{BTreeMap, BTreeSet};

/// How many blocks of a set a peer is asked for at first: they may be of a mebibyte each.
pub(crate) const BLOCKS_FIRST: usize = 8;

/// How many bytes of a set may be under way from one peer, if its blocks are as the last ones.
const BYTES_UNDER_WAY: usize = 4 << 20;

/// For so long no block of a set may come before others are asked for what one holder owes: it may
/// withhold that. A slow line may be busy with other sets as long.
const QUIET_MS_MAX: u64 = 15 * 60 * 1000;

/// A set on its way here.
#[derive(Clone, Debug)]
pub(crate) struct Fetch {
    manifest: Vec<u8>,
    /// Blocks that nobody was asked for yet.
    missing: BTreeSet<Cid>,
    /// Who has the set, and the blocks that each was asked for and that are not here.
    asked: BTreeMap<DeviceId, BTreeSet<Cid>>,
    /// Those of them that have sent some of it.
    senders: Vec<DeviceId>,
    /// When a batch first ended after the last block had come.
    quiet_since_ms: Option<u64>,
    /// Somebody may never send what it owes.
    is_doubtful: bool,
}

impl Fetch {
    /// Of the `missing` blocks of a manifest, which nobody is known to hold yet.
    pub(super) fn new(manifest: Vec<u8>, missing: BTreeSet<Cid>) -> Self {
        let (asked, senders) = (BTreeMap::new(), Vec::new());
        Self { manifest, missing, asked, senders, quiet_since_ms: None, is_doubtful: false }
    }

    /// Takes a block off the lists; says whether it stood there.
    pub(super) fn came(&mut self, cid: &Cid, from: DeviceId) -> bool {
        let mut was_missing = self.missing.remove(cid);
        for asked in self.asked.values_mut() {
            was_missing |= asked.remove(cid);
        }
        self.quiet_since_ms.take_if(|_| was_missing);
        if was_missing && !self.senders.contains(&from) {
            self.senders.push(from);
        }
        was_missing
    }

    fn awaited(&self) -> usize {
        self.missing.len() + self.asked.values().map(BTreeSet::len).sum::<usize>()
    }

    /// Its link ended: what it alone was asked for is asked for again.
    fn lose(&mut self, holder: &DeviceId) {
        let Some(lost) = self.asked.remove(holder) else { return };
        let is_asked = |cid: &Cid| self.asked.values().any(|asked| asked.contains(cid));
        self.missing.extend(lost.into_iter().filter(|cid| !is_asked(cid)));
    }

    /// Whether `holder` is asked for what `other` owes, too.
    fn stands_in_for(&self, holder: &DeviceId, other: &DeviceId) -> bool {
        self.is_doubtful || (self.senders.contains(holder) && !self.senders.contains(other))
    }

    /// What to ask a holder for next, once half of what it was asked for is here.
    fn next(&mut self, holder: &DeviceId, at_once: usize) -> Vec<Cid> {
        let Some(own) = self.asked.get(holder).filter(|own| own.len() <= at_once / 2) else {
            return Vec::new();
        };
        let room = at_once - own.len();
        let next: Vec<Cid> = if self.missing.is_empty() {
            let others = self.asked.iter().filter(|(other, _)| self.stands_in_for(holder, other));
            let owed: BTreeSet<Cid> = others.flat_map(|(_, owed)| owed).copied().gather();
            owed.difference(own).take(room).copied().collect()
        } else {
            (0..room).map_while(|_| self.missing.pop_first()).collect()
        };
        self.asked.entry(*holder).or_default().extend(&next);
        next
    }
}

/// How many blocks to ask a peer for at once after it sent `these`: more than `before`, as long as
/// they are small.
pub(super) fn at_once_after(before: usize, these: &[(Cid, ByteBuf)]) -> usize {
    let largest = these.iter().map(|(_, bytes)| bytes.len()).fold(1, usize::max);
    (before + these.len()).min(BYTES_UNDER_WAY / largest).clamp(BLOCKS_FIRST, WANT_MAX)
}

impl Replica {
    /// How many blocks are still to come of the sets that are on their way here. One that several
    /// peers were asked for counts for each.
    #[must_use]
    pub fn blocks_awaited(&self) -> usize {
        self.fetching.values().map(Fetch::awaited).sum()
    }

    /// A peer has a set that is on its way.
    pub(super) fn add_holder(&mut self, set: &Cid, holder: DeviceId, effects: &mut Vec<Effect>) {
        if let Some(fetch) = self.fetching.get_mut(set) {
            fetch.asked.entry(holder).or_default();
        }
        self.ask_for_blocks(holder, effects);
    }

    /// The link to a peer ended: whoever else has the sets that came over it is asked for the rest.
    pub(crate) fn fetch_from_others(&mut self, gone: DeviceId, effects: &mut Vec<Effect>) {
        self.fetching.retain(|_, fetch| {
            fetch.lose(&gone);
            !fetch.asked.is_empty()
        });
        self.ask_all_for_blocks(effects);
    }

    /// A peer lacks some of what it was asked for, or its link has stalled.
    pub(crate) fn doubt_holder(&mut self, holder: &DeviceId, effects: &mut Vec<Effect>) {
        let owes = |fetch: &mut Fetch| fetch.asked.get(holder).is_some_and(|own| !own.is_empty());
        self.doubt_fetches(&owes, effects);
    }

    /// Looks for sets of which nothing has come for long.
    pub(crate) fn doubt_quiet_holders(&mut self, now_ms: u64, effects: &mut Vec<Effect>) {
        let is_quiet = |fetch: &mut Fetch| {
            now_ms.abs_diff(*fetch.quiet_since_ms.get_or_insert(now_ms)) > QUIET_MS_MAX
        };
        self.doubt_fetches(&is_quiet, effects);
    }

    fn doubt_fetches(&mut self, which: &dyn Fn(&mut Fetch) -> bool, effects: &mut Vec<Effect>) {
        let mut is_news = false;
        for fetch in self.fetching.values_mut().filter(|fetch| !fetch.is_doubtful) {
            fetch.is_doubtful = which(fetch);
            is_news |= fetch.is_doubtful;
        }
        if is_news {
            self.ask_all_for_blocks(effects);
        }
    }

    fn ask_all_for_blocks(&mut self, effects: &mut Vec<Effect>) {
        let holders = self.fetching.values().flat_map(|fetch| fetch.asked.keys().copied());
        let holders: BTreeSet<DeviceId> = holders.gather();
        holders.into_iter().for_each(|device| self.ask_for_blocks(device, effects));
    }

    /// Asks a peer for more blocks of each set that it has. None is asked for twice over one link:
    /// the peer reads and keeps in memory what is on its way.
    pub(super) fn ask_for_blocks(&mut self, device: DeviceId, effects: &mut Vec<Effect>) {
        let Some(peer) = self.peers.get(&device) else { return };
        let next = |fetch: &mut Fetch| fetch.next(&device, peer.blocks_at_once);
        let cids: Vec<Cid> = self.fetching.values_mut().flat_map(next).collect();
        for cids in cids.chunks(WANT_MAX) {
            effects.push(Effect::Send(device, Message::WantBlocks { cids: cids.to_vec() }));
        }
    }

    /// Keeps the sets of which all blocks have come.
    pub(super) fn finish_fetches(&mut self) {
        let whole = self.fetching.iter().filter(|(_, fetch)| fetch.awaited() == 0);
        for cid in whole.map(|(cid, _)| *cid).collect::<Vec<Cid>>() {
            if let Some(fetch) = self.fetching.remove(&cid) {
                self.stage_manifest(Block { cid, bytes: fetch.manifest }, None);
            }
        }
    }
}
