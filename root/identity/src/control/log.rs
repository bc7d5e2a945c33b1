//! The control log: every control record of an identity that is known, and which of them count.
//!
//! Records form a tree by their parents. Up to the committed head there is one chain; beyond it,
//! branches are tentative, and the same branch wins everywhere: at each fork the one that the kit
//! signed for, then the one that leads to the strongest reform, then the record with the heavier
//! signatures, then the one that removes more devices, then the one with the lowest hash.
//! Placing a record in the order, storing it and sending it are left to the replica, which calls
//! [`ControlLog::insert`] with every record it hears and [`ControlLog::commit`] with every record
//! the order places.

mod eviction;
mod lookup;

pub use eviction::LONG_CHAIN_MAX;

use super::body::ControlBody;
use super::error::{CommitError, ControlError};
use super::record::{ControlRecord, Draft, RECORD_BYTES_MAX};
use super::rules;
use super::state::{ControlState, KIT_WEIGHT};
use crate::{Author, ChainPosition, Genesis};
use rhizome_block::{Cid, Codec, Gather, SharedSort};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// Most tentative records beside the chain that counts, on all branches together. Each one keeps a
/// state of some kilobytes until something is committed.
pub const TENTATIVE_MAX: usize = 1024;

/// Number of tentative records whose states all stay in memory. A longer chain evicts states, and
/// is limited by [`LONG_CHAIN_MAX`].
pub const CHAIN_MAX: usize = 8192;

/// Most records that wait for their parent. Whoever fills this delays nobody who sends parents
/// first, as a synchronisation does.
pub const WAITING_MAX: usize = 256;

/// Most bytes of records that wait for their parent: eight of the largest.
pub const WAITING_BYTES_MAX: usize = 8 * RECORD_BYTES_MAX;

/// How the head moved.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct HeadChange {
    /// Records that no longer count, newest first.
    pub left: Vec<Cid>,
    /// Records that count now, oldest first.
    pub entered: Vec<Cid>,
}

/// What became of a record.
#[derive(Debug)]
pub enum Inserted {
    /// It was here before.
    Known,
    /// It waits for its parent, which is missing.
    Waiting {
        /// The parent to ask for.
        missing: Cid,
    },
    /// It holds.
    Placed {
        /// It, and those that had waited for it.
        placed: Vec<Cid>,
        /// Those that had waited for it and do not hold.
        refused: Vec<(Cid, ControlError)>,
        /// How the head moved; both lists are empty if its branch does not win.
        change: HeadChange,
    },
}

/// What a commit did.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Committed {
    /// Records that are final now, oldest first.
    pub committed: Vec<Cid>,
    /// Records that lost for good, parents first.
    pub lost: Vec<ControlRecord>,
    /// How the head moved, when another branch had been ahead.
    pub change: HeadChange,
}

/// Generation of a reform, weight of the signatures, devices removed, hash.
type Strength = (u64, u32, usize, Reverse<Cid>);

/// A record that is placed, with what decides a fork.
#[derive(Clone, Debug)]
struct Placed {
    record: ControlRecord,
    weight: u32,
}

/// A record that waits for its parent.
#[derive(Clone, Debug)]
struct Waiting {
    record: ControlRecord,
    bytes: usize,
}

/// All control records of one identity that are known, and which of them count.
#[derive(Clone, Debug)]
pub struct ControlLog {
    genesis: Genesis,
    root: Cid,
    depth: u32,
    records: BTreeMap<Cid, Placed>,
    /// States after the committed head and after every tentative record that is not in `evicted`.
    states: BTreeMap<Cid, ControlState>,
    /// Tentative records whose state is recomputed on demand. Each has a child.
    evicted: BTreeSet<Cid>,
    /// Height and CID of every reform in `records`.
    reforms: BTreeSet<(u64, Cid)>,
    /// Tentative children.
    children: BTreeMap<Cid, BTreeSet<Cid>>,
    /// Waiting records by name, so that what is full does not depend on who waits for whom.
    waiting: BTreeMap<Cid, Waiting>,
    waiting_bytes: usize,
    /// The records that count, by height, from 1.
    chain: Vec<Cid>,
    /// How many of `chain` are committed.
    committed: usize,
    /// How many records were placed, and how many lost.
    revision: u64,
}

impl ControlLog {
    /// The log that holds nothing but a verified genesis.
    #[must_use]
    pub fn new(genesis: Genesis) -> Self {
        Self::nested(genesis, 0)
    }

    /// The log of an identity that is adopted by `depth` others around it.
    pub(super) fn nested(genesis: Genesis, depth: u32) -> Self {
        let state = ControlState::founded(&genesis);
        let root = state.record();
        Self {
            genesis,
            root,
            depth,
            records: BTreeMap::new(),
            states: [(root, state)].gather(),
            evicted: BTreeSet::new(),
            reforms: BTreeSet::new(),
            children: BTreeMap::new(),
            waiting: BTreeMap::new(),
            waiting_bytes: 0,
            chain: Vec::new(),
            committed: 0,
            revision: 0,
        }
    }

    /// Takes a record in, if it holds.
    pub fn insert(&mut self, record: ControlRecord) -> Result<Inserted, ControlError> {
        if record.identity().0 != self.root {
            return Err(ControlError::Identity);
        }
        let bytes = record.to_bytes();
        if bytes.len() > RECORD_BYTES_MAX {
            return Err(ControlError::Size { bytes: bytes.len() });
        }
        let cid = Cid::of(Codec::DagCbor, &bytes);
        if self.records.contains_key(&cid) || self.waiting.contains_key(&cid) {
            return Ok(Inserted::Known);
        }
        if record.height() <= self.committed as u64 {
            self.drop_waiting_for(cid);
            return Err(ControlError::Superseded { height: record.height() });
        }
        let prev = record.prev();
        if self.can_be_parent(&prev) {
            if let Err(error) = self.place(cid, record) {
                if !matches!(error, ControlError::Full { .. }) {
                    self.drop_waiting_for(cid);
                }
                return Err(error);
            }
            let (mut placed, mut refused) = (vec![cid], Vec::new());
            self.place_waiting(&mut placed, &mut refused);
            // What goes on from the head makes no other branch win.
            let change = match placed.len() == 1 && prev == self.head() {
                true => {
                    self.chain.push(cid);
                    HeadChange { left: Vec::new(), entered: vec![cid] }
                }
                false => self.choose(),
            };
            return Ok(Inserted::Placed { placed, refused, change });
        }
        if prev == self.root || self.records.contains_key(&prev) {
            return Err(ControlError::Superseded { height: record.height() });
        }
        if self.waiting.len() >= WAITING_MAX || self.waiting_bytes + bytes.len() > WAITING_BYTES_MAX
        {
            return Err(ControlError::Full { limit: "limit of waiting records" });
        }
        self.waiting_bytes += bytes.len();
        self.waiting.insert(cid, Waiting { record, bytes: bytes.len() });
        Ok(Inserted::Waiting { missing: self.missing(prev) })
    }

    /// Whether a record that follows the head would hold.
    pub fn check(&self, record: &ControlRecord) -> Result<(), ControlError> {
        rules::check(self.state(), record, self.depth).map(drop)
    }

    /// Makes a record and all before it final.
    pub fn commit(&mut self, cid: Cid) -> Result<Committed, CommitError> {
        // Records that lost are dropped, so a known record at a committed height is on the chain.
        let is_committed = |record: &ControlRecord| record.height() <= self.committed as u64;
        if cid == self.root || self.record(&cid).is_some_and(is_committed) {
            return Ok(Committed::default());
        }
        self.retain_state(cid);
        if self.is_only_successor(cid) {
            return Ok(self.commit_next(cid));
        }
        let mut at = cid;
        let mut committed = Vec::new();
        while let Some(placed) = self.records.get(&at).filter(|_| at != self.committed_head()) {
            committed.push(at);
            at = placed.record.prev();
        }
        if committed.is_empty() {
            return Err(CommitError::NotPlaced { cid });
        }
        assert!(at == self.committed_head(), "what is placed descends from what is committed");
        committed.reverse();
        let kept = self.descendants(cid);
        let lost = self.forget_all_but(&kept, &committed);
        let before = std::mem::take(&mut self.chain);
        self.chain = before[..self.committed].to_vec();
        self.chain.extend(&committed);
        self.committed = self.chain.len();
        self.extend_chain();
        let change = difference(&before, &self.chain);
        self.drop_waiting_below(self.committed as u64);
        Ok(Committed { committed, lost, change })
    }

    /// Whether a record follows the committed head on the chain, and no other follows that.
    fn is_only_successor(&self, cid: Cid) -> bool {
        self.chain.get(self.committed) == Some(&cid)
            && self.children.get(&self.committed_head()).is_some_and(|next| next.len() == 1)
    }

    /// Commits such a record. Nothing loses to it, so nothing behind it is looked at: a newcomer
    /// commits thousands one by one.
    fn commit_next(&mut self, cid: Cid) -> Committed {
        let before = self.committed_head();
        self.states.remove(&before);
        self.children.remove(&before);
        self.committed += 1;
        self.drop_waiting_below(self.committed as u64);
        Committed { committed: vec![cid], ..Committed::default() }
    }

    /// A number that grows whenever a record is placed or loses. While it stays, the chain and the
    /// records beside it are the same, though more of the chain may be committed.
    #[must_use]
    pub const fn revision(&self) -> u64 {
        self.revision
    }

    /// The genesis.
    #[must_use]
    pub const fn genesis(&self) -> &Genesis {
        &self.genesis
    }

    /// The newest record that counts, or the genesis.
    #[must_use]
    pub fn head(&self) -> Cid {
        self.chain.last().copied().unwrap_or(self.root)
    }

    /// What holds after the head.
    #[must_use]
    pub fn state(&self) -> &ControlState {
        &self.states[&self.head()]
    }

    /// The newest record that is final, or the genesis.
    #[must_use]
    pub fn committed_head(&self) -> Cid {
        self.committed.checked_sub(1).map_or(self.root, |at| self.chain[at])
    }

    /// What holds after the newest record that is final.
    #[must_use]
    pub fn committed_state(&self) -> &ControlState {
        &self.states[&self.committed_head()]
    }

    /// A record that is placed, whether it counts or not.
    #[must_use]
    pub fn record(&self, cid: &Cid) -> Option<&ControlRecord> {
        self.records.get(cid).map(|placed| &placed.record)
    }

    /// What holds after a record: the committed head or a tentative one. Past [`CHAIN_MAX`]
    /// tentative records, a voter or dormancy change that has a child may return `None`.
    #[must_use]
    pub fn state_after(&self, cid: &Cid) -> Option<&ControlState> {
        self.states.get(cid)
    }

    /// The records that count, from a height on: what a peer at the height before is missing.
    #[must_use]
    pub fn chain_from(&self, height: u64) -> Vec<&ControlRecord> {
        self.iter_from(height).collect()
    }

    /// Every tentative record, whether it counts or not, parents first: what a peer may be missing
    /// besides the chain.
    #[must_use]
    pub fn tentative(&self) -> Vec<&ControlRecord> {
        let mut open = vec![self.committed_head()];
        let mut found = Vec::new();
        while let Some(parent) = open.pop() {
            for child in self.children.get(&parent).into_iter().flatten() {
                found.push(&self.records[child].record);
                open.push(*child);
            }
        }
        found.shared_sort_by_key(|record| record.height());
        found
    }

    /// The same records with only those up to a height of the chain committed: what a reform
    /// competes with that goes on from there.
    #[must_use]
    pub fn reopened(&self, height: u64) -> Self {
        let mut log = Self::nested(self.genesis.clone(), self.depth);
        let final_below = usize::try_from(height).unwrap_or(usize::MAX);
        for (n, cid) in self.chain.iter().enumerate() {
            if log.place_again(*cid, &self.records[cid]) && n < final_below {
                let _ = log.commit(*cid);
            }
        }
        for record in self.tentative() {
            let cid = record.cid();
            log.place_again(cid, &self.records[&cid]);
        }
        log.choose();
        log
    }

    /// The unsigned record that would follow the head.
    #[must_use]
    pub fn draft(
        &self,
        author: Author,
        clock: u64,
        seen: Option<ChainPosition>,
        body: ControlBody,
    ) -> Draft {
        let state = self.state();
        Draft {
            identity: state.identity(),
            height: state.height() + 1,
            prev: state.record(),
            seen,
            author,
            clock,
            body,
        }
    }

    /// Takes the next record of a chain that is known to be one, as adopted chains are.
    pub(super) fn append(&mut self, record: ControlRecord) -> Result<(), ControlError> {
        let (found, parent) = (record.height(), self.state().height());
        match self.insert(record)? {
            Inserted::Placed { placed, .. } if self.commit(placed[0]).is_ok() => Ok(()),
            _ => Err(ControlError::Height { found, parent }),
        }
    }

    pub(super) fn into_state(mut self) -> ControlState {
        let head = self.head();
        self.states.remove(&head).expect("the head has a state")
    }

    /// Checks a record whose parent has a state, and takes it in.
    fn place(&mut self, cid: Cid, record: ControlRecord) -> Result<(), ControlError> {
        // A thief who fills all room must not keep the kit out. Its signature is checked below.
        let by_kit = !matches!(record.author(), Author::Device(_));
        if !by_kit && self.is_full_behind(&record.prev()) {
            return Err(ControlError::Full { limit: "limit of tentative records" });
        }
        let parent = self.load_state(record.prev());
        let adopted = rules::check(&parent, &record, self.depth)?;
        let weight = parent.weight(&record);
        self.stand(cid, Placed { record, weight }, adopted);
        Ok(())
    }

    /// Whether no tentative record of a device has room behind this one.
    #[must_use]
    pub fn is_full_behind(&self, prev: &Cid) -> bool {
        let counting = self.chain.len() - self.committed;
        if *prev == self.head() {
            return counting >= LONG_CHAIN_MAX || self.states.len() >= eviction::STATES_MAX;
        }
        // One state is that of the committed head.
        self.states.len() + self.evicted.len() - 1 - counting >= TENTATIVE_MAX
    }

    /// Places what held before: it holds again behind the same parent, and thousands of signatures
    /// take long to check. Says whether it stands.
    fn place_again(&mut self, cid: Cid, known: &Placed) -> bool {
        let prev = known.record.prev();
        if self.records.contains_key(&cid) {
            return true;
        }
        if !self.can_be_parent(&prev) {
            return false;
        }
        let checked = match known.record.body() {
            ControlBody::Adopt(_) => {
                rules::check(&self.load_state(prev), &known.record, self.depth)
            }
            _ => Ok(None),
        };
        let Ok(adopted) = checked else { return false };
        self.stand(cid, known.clone(), adopted);
        true
    }

    /// Puts a record that holds behind its parent, with the state after it.
    fn stand(&mut self, cid: Cid, placed: Placed, adopted: Option<ControlState>) {
        let prev = placed.record.prev();
        let mut state = self.load_state(prev).into_owned();
        state.apply(&placed.record, cid, adopted);
        self.states.insert(cid, state);
        self.children.entry(prev).or_default().insert(cid);
        if matches!(placed.record.body(), ControlBody::Reform(_)) {
            self.reforms.insert((placed.record.height(), cid));
        }
        self.records.insert(cid, placed);
        self.evict_state(prev);
        self.revision += 1;
    }

    /// Places everything that waited for the records in `placed`, one after the other.
    fn place_waiting(&mut self, placed: &mut Vec<Cid>, refused: &mut Vec<(Cid, ControlError)>) {
        let mut next = 0;
        while let Some(&parent) = placed.get(next) {
            next += 1;
            let ready: Vec<Cid> = self
                .waiting
                .iter()
                .filter(|(_, waiting)| waiting.record.prev() == parent)
                .map(|(cid, _)| *cid)
                .collect();
            for cid in ready {
                let waiting = self.waiting.remove(&cid).expect("it was found a line above");
                self.waiting_bytes -= waiting.bytes;
                match self.place(cid, waiting.record) {
                    Ok(()) => placed.push(cid),
                    Err(error) => {
                        self.drop_waiting_for(cid);
                        refused.push((cid, error));
                    }
                }
            }
        }
    }

    /// Follows the winning branch anew and tells how the head moved.
    fn choose(&mut self) -> HeadChange {
        let before = self.chain.clone();
        self.chain.truncate(self.committed);
        self.extend_chain();
        difference(&before, &self.chain)
    }

    fn extend_chain(&mut self) {
        let mut at = self.head();
        while let Some(best) = self.best_child(&at) {
            self.chain.push(best);
            at = best;
        }
    }

    /// The fork rule.
    fn best_child(&self, parent: &Cid) -> Option<Cid> {
        let children = self.children.get(parent)?;
        if children.len() == 1 {
            return children.first().copied();
        }
        children.iter().copied().max_by_key(|cid| {
            let here = self.strength(*cid, 0);
            let reforms = self.reforms_from(*cid);
            // Who holds a stolen device can sign a reform, too, but not with the kit. Any of them
            // may be the kit's: what builds on a branch never makes it weaker.
            let weight = reforms.iter().map(|reform| reform.1).max().unwrap_or(0).max(here.1);
            (weight / KIT_WEIGHT, reforms.into_iter().max(), here)
        })
    }

    /// What is compared at a fork.
    fn strength(&self, cid: Cid, generation: u64) -> Strength {
        let placed = &self.records[&cid];
        (generation, placed.weight, placed.record.body().revocations(), Reverse(cid))
    }

    /// The reforms that a branch leads to. The strongest is the one of the newest generation, then
    /// as at any fork. Nothing else can go on after a quorum is lost, so a branch with a reform
    /// goes before one without.
    fn reforms_from(&self, cid: Cid) -> Vec<Strength> {
        let generation = |cid: &Cid| match self.records[cid].record.body() {
            ControlBody::Reform(reform) => Some(reform.generation),
            _ => None,
        };
        let all = self.descendants(cid);
        all.iter().filter_map(|one| Some(self.strength(*one, generation(one)?))).collect()
    }

    /// A record and everything that builds on it.
    fn descendants(&self, cid: Cid) -> BTreeSet<Cid> {
        let mut found: BTreeSet<_> = [cid].gather();
        let mut open = vec![cid];
        while let Some(parent) = open.pop() {
            for child in self.children.get(&parent).into_iter().flatten() {
                found.insert(*child);
                open.push(*child);
            }
        }
        found
    }

    /// Drops tentative records outside `kept` and `committed`, and states that no branch can need.
    fn forget_all_but(&mut self, kept: &BTreeSet<Cid>, committed: &[Cid]) -> Vec<ControlRecord> {
        let old_head = self.committed_head();
        let committed: BTreeSet<Cid> = committed.iter().copied().gather();
        let stays = |cid: &Cid| *cid == old_head || kept.contains(cid) || committed.contains(cid);
        let lost: Vec<Cid> =
            self.states.keys().chain(&self.evicted).copied().filter(|cid| !stays(cid)).collect();
        let lost = lost.iter().filter_map(|cid| self.records.remove(cid));
        let mut lost: Vec<ControlRecord> = lost.map(|placed| placed.record).collect();
        lost.shared_sort_by_key(ControlRecord::height);
        self.revision += lost.len() as u64;
        self.reforms.retain(|(_, cid)| self.records.contains_key(cid));
        self.states.retain(|cid, _| kept.contains(cid));
        self.evicted.retain(|cid| kept.contains(cid));
        self.children.retain(|cid, _| kept.contains(cid));
        lost
    }

    fn drop_waiting_below(&mut self, height: u64) {
        self.waiting.retain(|_, waiting| waiting.record.height() > height);
        self.waiting_bytes = self.waiting.values().map(|waiting| waiting.bytes).sum();
    }

    /// Drops what waits, directly or not, for a record that will never be placed.
    fn drop_waiting_for(&mut self, cid: Cid) {
        let mut hopeless = vec![cid];
        while let Some(parent) = hopeless.pop() {
            self.waiting.retain(|child, waiting| {
                let kept = waiting.record.prev() != parent;
                if !kept {
                    hopeless.push(*child);
                }
                kept
            });
        }
        self.waiting_bytes = self.waiting.values().map(|waiting| waiting.bytes).sum();
    }

    /// The first ancestor of what waits that nobody has sent yet.
    fn missing(&self, prev: Cid) -> Cid {
        let mut at = prev;
        // A cycle would need a hash collision; the bound makes the loop's end plain.
        for _ in 0..WAITING_MAX {
            match self.waiting.get(&at) {
                Some(waiting) => at = waiting.record.prev(),
                None => break,
            }
        }
        at
    }
}

/// How one chain became another.
fn difference(before: &[Cid], after: &[Cid]) -> HeadChange {
    let same = before.iter().zip(after).take_while(|(one, other)| one == other).count();
    HeadChange {
        left: before[same..].iter().rev().copied().collect(),
        entered: after[same..].to_vec(),
    }
}
