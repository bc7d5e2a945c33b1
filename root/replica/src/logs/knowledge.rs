//! What the author of a log knew of other logs at one of its events.
//!
//! An event lists only the heads that moved since its predecessor, so its knowledge is the sum of
//! all earlier events. A log's row stores it for the last decrypted event; earlier ones need a
//! scan.

use crate::logs::quarantine::read_deps;
use crate::rows::{self, FloorRow};
use crate::{Access, Logs, Result};
use rhizome_block::Gather;
use rhizome_log::{Dep, Knowledge, LogId};
use std::collections::BTreeMap;

/// Most events that one step of [`crate::Replica::learn_towards`] reads, in each of two directions.
const STEP_ROWS: u64 = 512;

/// What the authors of logs knew of others, each at one of its events.
pub type Known = BTreeMap<LogId, (u64, Knowledge)>;

/// Most logs in one log's knowledge: its author can invent them, and each event retains them.
const KNOWN_LOGS_MAX: usize = 4096;

impl Logs {
    /// What the author of a log knew of others at an event.
    pub(crate) fn knowledge_at(&self, access: &Access, log: &LogId, seq: u64) -> Result<Knowledge> {
        Ok(self.knew_since(access, &mut Known::new(), log, seq)?.clone())
    }

    pub(crate) fn knew_since<'k>(
        &self,
        access: &Access,
        known: &'k mut Known,
        log: &LogId,
        seq: u64,
    ) -> Result<&'k Knowledge> {
        while !self.learn_towards(access, known, log, seq)? {}
        Ok(&known[log].1)
    }

    pub(crate) fn learn_towards(
        &self,
        access: &Access,
        known: &mut Known,
        log: &LogId,
        seq: u64,
    ) -> Result<bool> {
        let row = self.logs.get(log).map(|state| &state.row);
        if known.get(log).is_none_or(|(at, _)| *at > seq) {
            let floor: Option<FloorRow> = rows::get(access.index, &rows::floor_key(log))?;
            let knows = floor.into_iter().flat_map(|floor| floor.knows).gather();
            known.insert(*log, (row.map_or(0, |row| row.floor), knows));
        }
        let (at, knows) = known.get_mut(log).expect("it was put there");
        if let Some(row) = row.filter(|row| *at + STEP_ROWS < seq && seq <= row.opened) {
            // Knowledge only grows, and the row has that of its last event.
            let last: Knowledge = row.knows.iter().copied().gather();
            if *knows == last || learns_nothing(access, log, seq, row.opened)? {
                (*at, *knows) = (seq, last);
            }
        }
        for next in *at + 1..=seq.min(*at + STEP_ROWS) {
            learn(knows, &read_deps(access, log, next)?);
            *at = next;
        }
        Ok(*at >= seq)
    }
}

/// Whether few events follow `after` up to `to`, and none of them depends on anything.
fn learns_nothing(access: &Access, log: &LogId, after: u64, to: u64) -> Result<bool> {
    if to - after > STEP_ROWS {
        return Ok(false);
    }
    for seq in after + 1..=to {
        if !read_deps(access, log, seq)?.is_empty() {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Adds what an event depends on to what its log knows.
pub(crate) fn learn(knows: &mut Knowledge, deps: &[Dep]) {
    for dep in deps {
        if knows.len() < KNOWN_LOGS_MAX || knows.contains_key(&dep.log) {
            let known = knows.entry(dep.log).or_default();
            *known = (*known).max(dep.seq);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::world::World;
    use rhizome_identity::DeviceKind::{Laptop, Phone};
    use rhizome_log::Overlay;

    /// So many events has the laptop's log.
    const EVENTS: u64 = 4 * STEP_ROWS;

    /// For some events of the laptop: how far it knew the phone's log, and in how many steps that
    /// is found. The phone writes just before the events `heard`.
    fn known_at(heard: &[u64], asked: &[u64]) -> Vec<(u64, usize)> {
        let mut world = World::new(Laptop);
        let phone = world.link(0, Phone);
        world.connect(0, phone);
        for seq in 1..=EVENTS {
            if heard.contains(&seq) {
                world.write(phone, "notes", b"theirs");
                world.settle();
            }
            world.write(0, "notes", b"ours");
        }
        let node = &world.nodes[0];
        let access = Access { index: &mut Overlay::new(&node.index), blocks: &node.shelf };
        let log = *node.replica.logs.ids().find(|log| log.author == node.replica.device()).unwrap();
        let find = |seq: &u64| {
            let (mut known, mut steps) = (Known::new(), 1);
            while !node.replica.learn_towards(&access, &mut known, &log, *seq).unwrap() {
                steps += 1;
            }
            (known[&log].1.values().sum(), steps)
        };
        asked.iter().map(find).collect()
    }

    #[test]
    fn a_log_is_walked_in_steps_and_only_as_far_as_it_learns_something() {
        assert_eq!(known_at(&[2], &[1, 2, 2 * STEP_ROWS + 9]), [(0, 1), (1, 1), (1, 2)]);
        let late = EVENTS - 9;
        assert_eq!(known_at(&[2, late], &[late - 1, late]), [(1, 4), (2, 1)]);
    }
}
