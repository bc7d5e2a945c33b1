//! The reforms in force, and the positions of the order that they voided.

use crate::Membership;
use rhizome_block::planted::{Bug, planted};
use rhizome_block::{Cid, Gather};
use rhizome_cluster::EntryBody;
use rhizome_identity::{ControlBody, ControlLog, ControlRecord, Reform};
use rhizome_log::ChainPosition;
use std::collections::BTreeMap;

/// The generation whose voters a record sets.
pub(crate) fn generation_of(record: &ControlRecord) -> Option<u64> {
    match record.body() {
        ControlBody::ChangeVoters(change) => Some(change.generation),
        ControlBody::Reform(reform) => Some(reform.generation),
        _ => None,
    }
}

pub(crate) fn as_reform(record: &ControlRecord) -> Option<&Reform> {
    match record.body() {
        ControlBody::Reform(reform) => Some(reform),
        _ => None,
    }
}

pub(crate) fn reforms_of(chain: Vec<&ControlRecord>) -> BTreeMap<u64, ChainPosition> {
    chain.into_iter().filter_map(as_reform).map(|one| (one.generation, one.base)).gather()
}

/// The base of each reform, by the generation that it started.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Fences(BTreeMap<u64, ChainPosition>);

impl Fences {
    /// The fences of a control log's winning branch.
    #[must_use]
    pub fn of(control: &ControlLog) -> Self {
        Self(reforms_of(control.reforms().collect()))
    }

    /// Whether a position is after a reform's base, in an earlier generation.
    #[must_use]
    pub fn make_void(&self, seen: &ChainPosition) -> bool {
        is_behind(&self.0, seen)
    }
}

fn is_behind(bases: &BTreeMap<u64, ChainPosition>, seen: &ChainPosition) -> bool {
    bases.iter().any(|(g, base)| seen.g < *g && seen.i > base.i)
}

impl Membership {
    pub(crate) fn fences(&self) -> Fences {
        Fences(self.bases.clone())
    }

    pub(crate) fn is_fenced(&self, seen: &ChainPosition) -> bool {
        is_behind(&self.bases, seen) && !planted(Bug::FenceIgnored)
    }

    pub(crate) fn reformed_generation(&self) -> u64 {
        self.bases.keys().max().copied().unwrap_or(0)
    }

    /// The newest reform, while it is not sequenced yet: it determines the voters.
    pub(crate) fn governing(&self) -> Option<&Reform> {
        let committed = self.control.committed_state().height();
        self.newest_reform().filter(|record| record.height() > committed).and_then(as_reform)
    }

    /// Updates the bases of the reforms in force.
    pub(crate) fn learn_reforms(&mut self) {
        self.bases = reforms_of(self.control.reforms().collect());
        let rivals = self.control.side_reforms().filter_map(as_reform).map(|one| one.generation);
        let contested = rivals.filter(|generation| self.bases.contains_key(generation));
        self.contested.extend(contested.collect::<Vec<_>>());
    }

    /// Whether one of these records is a reform.
    pub(crate) fn has_reform<'a>(&self, records: impl IntoIterator<Item = &'a Cid>) -> bool {
        let mut known = records.into_iter().filter_map(|cid| self.control.record(cid));
        known.any(|record| as_reform(record).is_some())
    }

    /// The newest reform on the winning branch.
    pub(crate) fn newest_reform(&self) -> Option<&ControlRecord> {
        self.control.reforms().next_back()
    }

    /// Whether two orders may differ at a position without equivocation: a reform lies between
    /// them, or two branches started the same generation.
    pub(crate) fn may_differ(&self, ours: &ChainPosition, theirs: &ChainPosition) -> bool {
        let (low, high) = (ours.g.min(theirs.g), ours.g.max(theirs.g));
        let between = low < high && self.bases.range(low + 1..=high).next().is_some();
        let contested = |g: &u64| self.contested.contains(g);
        let unknown = !self.voters.contains_key(&theirs.g);
        between || unknown || contested(&low) || contested(&high)
    }

    /// The record that starts a generation. Sequencing it again changes nothing.
    pub(crate) fn filler(&self, generation: u64) -> Option<EntryBody> {
        let begins =
            |one: &&ControlRecord| as_reform(one).is_some_and(|r| r.generation == generation);
        self.control
            .reforms()
            .find(begins)
            .map(|record| EntryBody::Control { record: record.cid() })
    }
}
