//! What all voters handed out, held against each other: there is one order, and every certificate
//! proves it.

use rhizome_block::{Cid, Codec};
use rhizome_cluster::{Certificate, Chain, Entry, EntryBody, VoterSet};
use rhizome_identity::DeviceId;
use rhizome_log::ChainPosition;
use rhizome_raft::{GuardError, RaftEvent};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

pub struct Order {
    base: ChainPosition,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    proposed: u64,
    sets: Vec<VoterSet>,
    /// The one order, as it was handed out first.
    entries: BTreeMap<u64, Entry>,
    /// Up to where each voter handed it out.
    reached: BTreeMap<DeviceId, u64>,
    /// Certificates that were not checked yet.
    certificates: Vec<Certificate>,
    leaders: u64,
    accusations: u64,
    failed: BTreeSet<DeviceId>,
    /// What does not hold.
    wrong: Vec<String>,
}

fn body(n: u64) -> EntryBody {
    EntryBody::Control { record: Cid::of(Codec::DagCbor, &n.to_be_bytes()) }
}

impl Order {
    pub fn new(base: ChainPosition) -> Self {
        Self { base, state: Mutex::default() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Something that was never proposed before.
    pub fn next_body(&self) -> EntryBody {
        let mut state = self.state();
        state.proposed += 1;
        body(state.proposed)
    }

    /// These may vote from now on.
    pub fn learn(&self, set: &VoterSet) {
        self.state().sets.push(set.clone());
    }

    /// A voter starts: it hands out what lies behind `applied`.
    pub fn begin(&self, id: DeviceId, applied: u64) {
        let mut state = self.state();
        state.failed.remove(&id);
        state.reached.insert(id, applied);
    }

    /// A voter says something.
    pub fn take(&self, id: DeviceId, event: RaftEvent) {
        let mut state = self.state();
        match event {
            RaftEvent::Committed { entries, certificate } => {
                let covers = entries.last().is_some_and(|last| last.i <= certificate.seen.i);
                state.hold(covers, || format!("{} hands out what nothing proves", id.short()));
                for entry in entries {
                    state.enter(id, &entry);
                }
                state.certificates.push(certificate);
            }
            RaftEvent::Inherited(_) => {}
            RaftEvent::Leader(leader) => state.leaders += u64::from(leader == Some(id)),
            RaftEvent::Refused { from, reason } => {
                // Who votes, and under which id, is heard of at different times, and what voters of
                // long ago signed does not count. Anything else is a false accusation: it harms
                // nobody, and should not be.
                let is_about_votes = matches!(
                    reason,
                    GuardError::Sender | GuardError::Claim { .. } | GuardError::Certificate { .. }
                );
                if !is_about_votes {
                    tracing::info!(by = %id.short(), of = %from.short(), %reason, "accused");
                    state.accusations += 1;
                }
            }
            RaftEvent::Failed(_) => drop(state.failed.insert(id)),
            _ => {}
        }
    }

    /// Whether a voter said that it cannot go on.
    pub fn has_failed(&self, id: &DeviceId) -> bool {
        self.state().failed.contains(id)
    }

    /// How far a voter handed the order out.
    pub fn reached(&self, id: &DeviceId) -> u64 {
        self.state().reached.get(id).copied().unwrap_or(self.base.i)
    }

    /// Whether a voter handed out everything, `last` included.
    pub fn is_whole(&self, id: &DeviceId, last: &[EntryBody]) -> bool {
        let state = self.state();
        let has = |body: &EntryBody| state.entries.values().rev().any(|one| one.body == *body);
        let end = state.entries.last_key_value().map(|(i, _)| *i);
        end == state.reached.get(id).copied() && last.iter().all(has)
    }

    pub fn len(&self) -> u64 {
        self.state().entries.len() as u64
    }

    /// How often one honest voter said of another that it broke a rule.
    pub fn accusations(&self) -> u64 {
        self.state().accusations
    }

    pub fn leaders(&self) -> u64 {
        self.state().leaders
    }

    /// # Panics
    ///
    /// When something does not hold.
    pub fn check(&self) {
        let mut state = self.state();
        let certificates = std::mem::take(&mut state.certificates);
        let mut chain = Chain::from(self.base);
        let mut seen = BTreeMap::new();
        for entry in state.entries.values() {
            let placed = chain.extend(entry.clone()).expect("an order without holes");
            seen.insert(placed.seen.i, placed.seen);
        }
        for certificate in certificates {
            let at = certificate.seen.i;
            match seen.get(&at) {
                Some(known) => assert_eq!(*known, certificate.seen, "two orders at {at}"),
                // It covers what is handed out a moment later.
                None => state.certificates.push(certificate.clone()),
            }
            let proves = |set: &VoterSet| certificate.verify(&set.devices(), &set.trusted).is_ok();
            assert!(state.sets.iter().any(proves), "a certificate at {at} proves nothing");
        }
        assert!(state.wrong.is_empty(), "{}", state.wrong.join("\n"));
    }
}

impl State {
    fn hold(&mut self, holds: bool, what: impl FnOnce() -> String) {
        if !holds {
            self.wrong.push(what());
        }
    }

    fn enter(&mut self, id: DeviceId, entry: &Entry) {
        let next = self.reached.get(&id).copied().unwrap_or_default() + 1;
        self.hold(entry.i == next, || format!("{} hands out {} for {next}", id.short(), entry.i));
        self.reached.insert(id, entry.i);
        let proposed = (1..=self.proposed).any(|n| body(n) == entry.body);
        self.hold(proposed, || format!("{} was never proposed", entry.i));
        let known = self.entries.entry(entry.i).or_insert_with(|| entry.clone());
        let is_one = known == entry;
        self.hold(is_one, || format!("{} hands out another {}", id.short(), entry.i));
    }
}
