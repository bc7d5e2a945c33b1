//! The Raft groups that this device may have joined on an order that it has since left.
//!
//! Two orders can start the same generation at different positions. Raft ids and records name only
//! the generation, so a voter of both groups would bring the first one's log and votes into the
//! second. A rollback or a checkpoint erases the first order, so the device remembers its groups
//! separately. See `docs/format/base.md`.

use crate::{Access, Base, Membership, Order, Result, rows};
use rhizome_block::{Block, Version, decode, kind};
use rhizome_log::ChainPosition;
use serde::{Deserialize, Serialize};

kind! {
    /// Kind of a list of past groups.
    pub PastGroupsKind = "past-groups"
}

/// A generation, and the last position before it.
type Group = (u64, ChainPosition);

/// The groups, as an index row and as a block of a pruned journal.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub(crate) struct PastGroups {
    k: PastGroupsKind,
    v: Version<1>,
    groups: Vec<Group>,
}

impl Default for PastGroups {
    fn default() -> Self {
        Self { k: PastGroupsKind, v: Version, groups: Vec::new() }
    }
}

impl PastGroups {
    /// The union with `groups`.
    pub(crate) fn with(&self, groups: Vec<Group>) -> Self {
        let mut all = self.clone();
        all.groups.extend(groups.into_iter().filter(|group| !self.groups.contains(group)));
        all
    }

    /// Adds the groups of a journal block.
    pub(crate) fn replay(&mut self, access: &mut Access, bytes: &[u8]) {
        match decode::<Self>(bytes) {
            Ok(stored) => *self = self.with(stored.groups),
            Err(error) => tracing::error!(%error, "cannot read the list of past Raft groups"),
        }
        self.store(access);
    }

    fn store(&self, access: &mut Access) {
        if !self.groups.is_empty() {
            rows::put(access, rows::past_groups_key(), self);
        }
    }
}

impl Order {
    /// Whether this device must stay out of the current generation's group, because it may have
    /// Raft state from another group of that generation.
    pub(crate) fn must_abstain(&self) -> bool {
        let generation = self.generation;
        let start = self.base_of.get(&generation);
        let is_other = |past: &Group| past.0 == generation && Some(&past.1) != start;
        self.reforms.void_to(generation).is_some()
            || self.reforms.past_groups.groups.iter().any(is_other)
    }

    /// Stores the groups before a rollback. An index rebuild repeats the rollback, so a row is
    /// enough until the journal is pruned.
    pub(super) fn store_past_groups(&self, members: &Membership, access: &mut Access) {
        self.reforms.past_groups.with(self.joined_groups(members)).store(access);
    }

    /// The groups that a journal starting at `base` could meet again in another form, if any.
    pub(crate) fn past_groups_block(
        &self,
        members: &Membership,
        access: &Access,
        base: &Base,
    ) -> Result<Option<Block>> {
        let keeps_order = self.position_at(members, access, base.seen.i)? == Some(base.seen);
        let left = if keeps_order { Vec::new() } else { self.joined_groups(members) };
        let mut past = self.reforms.past_groups.with(left);
        past.groups.retain(|group| group.0 >= base.seen.g && !base.generations.contains(group));
        let encode = || Block::encode(&past).expect("past groups have a DAG-CBOR form");
        Ok((!past.groups.is_empty()).then(encode))
    }

    /// The groups of the local order in which this device is or was a voter.
    fn joined_groups(&self, members: &Membership) -> Vec<Group> {
        let has_joined = |(generation, _): &Group| {
            let mut sets = members.voter_history().get(generation).into_iter().flatten();
            sets.any(|voters| voters.len() > 1 && voters.contains(&members.device()))
        };
        let all = self.base_of.iter().map(|(generation, start)| (*generation, *start));
        all.filter(has_joined).collect()
    }

    pub(crate) fn replay_past_groups(&mut self, access: &mut Access, bytes: &[u8]) {
        self.reforms.past_groups.replay(access, bytes);
    }
}
