//! Everything one voter knows, and what follows from it. Pure: no disk, no wire, no clock.
//!
//! openraft keeps the Raft protocol; this keeps what openraft does not know: the order's hashes,
//! acknowledgements, certificates, and what has been told to whom.

use crate::bounds::{
    ACK_GRID, ACK_TAIL, BODIES_PER_ENTRY_MAX, BYTES_PER_S, CERTIFICATES_WAITING_MAX,
    ENTRIES_PER_EVENT_MAX, PROPOSALS_IN_FLIGHT_MAX, REQUESTS_PER_S, SIGNED_KEPT, TERM_JUMP_MAX,
    TERMS_PER_S, VOTES_PER_S,
};
use crate::elections::Elections;
use crate::guard::{self, GuardError};
use crate::pacing::{self, Pacing};
use crate::raft_log::RaftLog;
use crate::tally::Tally;
use crate::voters::Voters;
use crate::{Ballot, Batch, LogAt, NodeId, RaftBase};
use rhizome_block::Cid;
use rhizome_cluster::{Ack, Certificate, Entry, EntryBody};
use rhizome_identity::{DeviceId, SigningKeys};
use rhizome_log::ChainPosition;
use rhizome_rate::TokenBucket;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

/// What is known about another voter.
#[derive(Clone, Debug, Default)]
pub(crate) struct Peer {
    /// Order index of the newest certificate it confirmed.
    pub(crate) certificate_confirmed: u64,
    /// Order index of the certificate on its way to it.
    pub(crate) certificate_sent: Option<u64>,
    /// How far its log matches ours, as long as we lead in this term.
    pub(crate) matched: Option<LogAt>,
    /// When it last answered.
    pub(crate) heard_ms: Option<u64>,
    /// Whether it then agreed to a rest, and was sent nothing since.
    pub(crate) rests: bool,
}

/// How much a peer may still send.
#[derive(Clone, Debug)]
pub(crate) struct Inbound {
    requests: TokenBucket,
    bytes: TokenBucket,
    votes: TokenBucket,
    terms: TokenBucket,
}

impl Inbound {
    pub(crate) const FULL: Self = Self {
        requests: TokenBucket::new(REQUESTS_PER_S, REQUESTS_PER_S),
        bytes: TokenBucket::new(BYTES_PER_S, BYTES_PER_S),
        votes: TokenBucket::new(VOTES_PER_S, VOTES_PER_S),
        terms: TokenBucket::new(TERMS_PER_S, TERM_JUMP_MAX),
    };

    pub(crate) fn request(&mut self, bytes: usize, now_ms: u64) -> Result<(), GuardError> {
        let now = Duration::from_millis(now_ms);
        let fits = self.requests.take(now, 1) && self.bytes.take(now, bytes as u64);
        if fits { Ok(()) } else { Err(GuardError::Rate) }
    }

    pub(crate) fn vote(&mut self, now_ms: u64) -> Result<(), GuardError> {
        if self.votes.take(Duration::from_millis(now_ms), 1) {
            Ok(())
        } else {
            Err(GuardError::Rate)
        }
    }
}

/// The state of one voter.
pub(crate) struct State {
    pub(crate) me: NodeId,
    keys: Arc<SigningKeys>,
    generation: u64,
    pub(crate) raft_log: RaftLog,
    /// Shared, so that signatures are checked without holding up others.
    pub(crate) voters: Arc<Voters>,
    /// The last vote given.
    pub(crate) ballot: Ballot,
    /// Everything up to here is durable.
    pub(crate) durable: Option<LogAt>,
    /// What openraft calls committed, while we lead.
    pub(crate) committed: Option<LogAt>,
    /// What openraft has applied.
    pub(crate) applied: Option<LogAt>,
    /// The newest certified entry that our log holds, and the order there.
    pub(crate) certified: Option<LogAt>,
    pub(crate) certified_seen: ChainPosition,
    pub(crate) certificate: Option<Certificate>,
    /// openraft was told, or said, that everything below this index is committed.
    pub(crate) committed_below: u64,
    /// The append that openraft works on places again what it cuts off.
    pub(crate) placed_again: bool,
    /// Good certificates for positions our log has not reached.
    waiting: BTreeMap<u64, Certificate>,
    /// Up to here the order was handed out.
    emitted: u64,
    tally: Tally,
    signed: BTreeMap<u64, Ack>,
    pub(crate) peers: BTreeMap<DeviceId, Peer>,
    pub(crate) inbound: BTreeMap<DeviceId, Inbound>,
    /// Callers that are no voters share one measure.
    pub(crate) strangers: Inbound,
    proposals: VecDeque<EntryBody>,
    /// Control records that were proposed in this lead.
    recorded: BTreeSet<Cid>,
    in_flight: usize,
    /// A voter holds the last position but may not sign it: something must follow.
    pub(crate) nudge: bool,
    pub(crate) elections: Elections,
    pub(crate) pacing: Pacing,
}

impl State {
    pub(crate) fn new(
        me: NodeId,
        keys: Arc<SigningKeys>,
        generation: u64,
        origin: ChainPosition,
        voters: Voters,
        emitted: u64,
    ) -> Self {
        Self {
            me,
            keys,
            generation,
            raft_log: RaftLog::new(generation, origin),
            voters: Arc::new(voters),
            ballot: Ballot::default(),
            durable: None,
            committed: None,
            applied: None,
            certified: None,
            certified_seen: origin,
            certificate: None,
            committed_below: 0,
            placed_again: false,
            waiting: BTreeMap::new(),
            emitted: emitted.max(origin.i),
            tally: Tally::default(),
            signed: BTreeMap::new(),
            peers: BTreeMap::new(),
            inbound: BTreeMap::new(),
            strangers: Inbound::FULL,
            proposals: VecDeque::new(),
            recorded: BTreeSet::new(),
            in_flight: 0,
            nudge: false,
            elections: Elections::new(),
            pacing: Pacing::default(),
        }
    }

    /// Whether we lead, as far as we know.
    pub(crate) fn leads(&self) -> bool {
        self.ballot.granted && self.ballot.node == self.me
    }

    /// Takes a vote. With another leader, everything that counted for the old one is forgotten:
    /// acknowledgements count in the term they were given in, as Raft's commit rule demands.
    pub(crate) fn set_ballot(&mut self, ballot: Ballot) {
        let other = (ballot.term, ballot.node) != (self.ballot.term, self.ballot.node);
        self.ballot = ballot;
        if other {
            self.tally.clear();
            self.committed = None;
            self.proposals.clear();
            self.recorded.clear();
            self.in_flight = 0;
            self.nudge = false;
            for peer in self.peers.values_mut() {
                peer.matched = None;
            }
        }
    }

    /// Whether a peer may bring this term: it is in reach, and it has not brought too many.
    pub(crate) fn may_raise(
        &mut self,
        from: DeviceId,
        found: u64,
        now_ms: u64,
    ) -> Result<(), GuardError> {
        let ours = self.ballot.term;
        guard::term(ours, found)?;
        let inbound = self.inbound.entry(from).or_insert(Inbound::FULL);
        let fits = inbound.terms.take(Duration::from_millis(now_ms), found.saturating_sub(ours));
        if fits { Ok(()) } else { Err(GuardError::Term { found, ours }) }
    }

    /// Notes that openraft takes the log up to `at` for committed.
    pub(crate) fn tell(&mut self, at: Option<LogAt>) {
        self.committed_below = self.committed_below.max(at.map_or(0, |at| at.index + 1));
    }

    /// Notes that the log up to `at` is durable. A leader acknowledges it to itself.
    pub(crate) fn set_durable(&mut self, at: LogAt) {
        if self.raft_log.get(at.index).is_none_or(|held| held.entry.at != at) {
            return;
        }
        let from = self.durable.map_or(0, |before| before.index + 1);
        self.durable = self.durable.max(Some(at));
        if self.leads() {
            for ack in self.acks(from, at) {
                self.tally.add(ack, true);
            }
        }
    }

    /// Cuts off the log from `since` on, unless that would cut what is certified and does not come
    /// again.
    pub(crate) fn truncate(&mut self, since: u64) -> Result<(), GuardError> {
        let undoes = self.certified.is_some_and(|at| since <= at.index);
        if undoes && !self.placed_again {
            return Err(GuardError::Rewrite { index: since });
        }
        self.raft_log.truncate(since);
        if undoes {
            // The certificate counts again as soon as the other entries are here.
            (self.certified, self.certified_seen) = (self.raft_log.last(), self.raft_log.end());
            let certificate = self.certificate.take();
            self.waiting.extend(certificate.map(|one| (one.seen.i, one)));
        }
        if self.durable.is_some_and(|at| at.index >= since) {
            self.durable = self.raft_log.last();
        }
        Ok(())
    }

    /// Acknowledgements for the log from index `from` up to `to`, as far as it is durable: of the
    /// last entries, and of those on the grid. The last position is always among them.
    pub(crate) fn acks(&mut self, from: u64, to: LogAt) -> Vec<Ack> {
        let Some(durable) = self.durable else { return Vec::new() };
        let to = to.index.min(durable.index);
        let on_grid = |index: &u64| index.is_multiple_of(ACK_GRID) || to - index < ACK_TAIL;
        let mut ends: Vec<ChainPosition> = (from.min(to)..=to)
            .filter(on_grid)
            .filter_map(|index| self.raft_log.get(index).map(|held| held.end))
            .collect();
        ends.dedup();
        ends.into_iter().filter_map(|seen| self.sign(seen)).collect()
    }

    /// Signs a durable position, unless another hash might have been signed there.
    fn sign(&mut self, seen: ChainPosition) -> Option<Ack> {
        if !self.raft_log.signable(&seen) {
            return None;
        }
        if let Some(ack) = self.own_ack(&seen) {
            return Some(ack);
        }
        let ack = Ack::sign(&self.keys, seen);
        self.signed.insert(seen.i, ack.clone());
        if self.signed.len() > SIGNED_KEPT {
            self.signed.pop_first();
        }
        Some(ack)
    }

    /// What this voter signed for a position a moment ago, if it did.
    pub(crate) fn own_ack(&self, seen: &ChainPosition) -> Option<Ack> {
        self.signed.get(&seen.i).filter(|ack| ack.seen == *seen).cloned()
    }

    /// Whether a device would call an election if nobody led: it votes already, and is to stay.
    pub(crate) fn is_heir(&self, device: &DeviceId) -> bool {
        let (node, members) = (self.voters.wanted().nodes.get(device), self.raft_log.members());
        let mut configs = members.iter().flat_map(|members| &members.configs);
        node.is_some_and(|node| configs.any(|voters| voters.contains(node)))
    }

    /// Whether the last position is held but may not be signed.
    pub(crate) fn withholds(&self, at: LogAt) -> bool {
        let held = self.raft_log.get(at.index);
        held.is_some_and(|held| held.end.g == self.generation && !self.raft_log.signable(&held.end))
    }

    /// Counts an acknowledgement of a follower for our own chain.
    pub(crate) fn count(&mut self, ack: Ack) {
        if ack.seen.i > self.certified_seen.i {
            self.tally.add(ack, false);
        }
    }

    /// Forms the newest certificate there can be. A leader certifies what is durable here, what
    /// Raft has committed, and what a majority acknowledged to it in its term; all three together
    /// make it final. Returns whether anything new is certified.
    pub(crate) fn certify(&mut self) -> bool {
        if !self.leads() {
            return false;
        }
        let limit = self.durable.map(|at| at.index).min(self.committed.map(|at| at.index));
        let end = limit.and_then(|index| self.raft_log.get(index)).map(|held| held.end);
        let Some(end) = end.filter(|end| end.i > self.certified_seen.i) else { return false };
        let set = self.voters.certifying(self.raft_log.members());
        let holds =
            |seen: &ChainPosition| self.raft_log.at_order(seen.i).is_some_and(|at| at.1 == *seen);
        let Some(certificate) = self.tally.certify(end.i, set, holds) else { return false };
        self.take(certificate)
    }

    /// Whether a peer's certificate would tell us anything.
    pub(crate) fn wants(&self, seen: &ChainPosition) -> bool {
        if seen.i <= self.certified_seen.i {
            return self.raft_log.at_order(seen.i).is_some_and(|(_, end)| end != *seen);
        }
        self.waiting.get(&seen.i).is_none_or(|known| known.seen != *seen)
    }

    /// Takes a certificate whose signatures are good. Returns whether anything new is certified.
    pub(crate) fn accept(&mut self, certificate: Certificate) -> Result<bool, GuardError> {
        let seen = certificate.seen;
        if seen.g != self.generation {
            return Err(GuardError::Generation { found: seen.g, ours: self.generation });
        }
        if seen.i > self.certified_seen.i {
            return Ok(self.take(certificate));
        }
        match self.raft_log.at_order(seen.i) {
            Some((_, end)) if end != seen => Err(GuardError::Contradiction { at: seen.into() }),
            _ => Ok(false),
        }
    }

    fn take(&mut self, certificate: Certificate) -> bool {
        if self.waiting.len() >= CERTIFICATES_WAITING_MAX {
            // The oldest are kept: our log reaches them first.
            self.waiting.pop_last();
        }
        self.waiting.insert(certificate.seen.i, certificate);
        self.advance()
    }

    /// Moves the certified position as far as log and certificates allow.
    pub(crate) fn advance(&mut self) -> bool {
        let mut moved = false;
        while let Some(first) = self.waiting.first_entry() {
            let seen = first.get().seen;
            if seen.i > self.certified_seen.i {
                let Some((at, end)) = self.raft_log.at_order(seen.i) else { break };
                if end != seen {
                    // Our tail is not the one that was certified; the leader will replace it.
                    break;
                }
                self.certificate = Some(first.get().clone());
                (self.certified, self.certified_seen, moved) = (Some(at), seen, true);
            }
            first.remove();
        }
        if moved {
            self.settle();
        }
        moved
    }

    fn settle(&mut self) {
        let i = self.certified_seen.i;
        self.raft_log.forget_spent(i);
        self.tally.forget(i);
        self.signed = self.signed.split_off(&i);
        let index = self.certified.map_or(0, |at| at.index);
        let members = self.raft_log.members_before(index).map(|(_, members)| members);
        if let Some(members) = members.filter(|members| self.voters.is_news(members)) {
            Arc::make_mut(&mut self.voters).note(members);
        }
    }

    /// Starts from a base: everything up to it is certified. What lies below and is not in memory
    /// any more was pulled by the sync session.
    pub(crate) fn rebase(&mut self, base: RaftBase) {
        self.tell(Some(base.last));
        if base.end.i > self.certified_seen.i || self.certified.is_none() {
            (self.certified, self.certified_seen) = (Some(base.last), base.end);
            self.durable = self.durable.max(Some(base.last));
            self.applied = self.applied.max(Some(base.last));
        }
        self.raft_log.set_base(base);
        self.settle();
        self.advance();
    }

    /// The next stretch of certified order to hand out, with its proof.
    pub(crate) fn due(&mut self) -> Option<(Vec<Entry>, Certificate)> {
        // What is no longer in memory was pulled by the sync session.
        self.emitted = self.emitted.max(self.raft_log.order_floor());
        let certificate = self.certificate.as_ref()?;
        let to = certificate.seen.i;
        let entries = self.raft_log.placed(self.emitted, to, ENTRIES_PER_EVENT_MAX);
        if entries.is_empty() { None } else { Some((entries, certificate.clone())) }
    }

    /// Whether a voter that knows the order up to `known` gets the newest certificate now.
    pub(crate) fn is_certificate_due(&mut self, now_ms: u64, voter: DeviceId, known: u64) -> bool {
        let new = self.raft_log.placed(known, self.certified_seen.i, pacing::ENTRIES_MAX);
        self.pacing.admits(now_ms, (voter, &self.voters.wanted().devices), &new)
    }

    /// The same for the leader's own replica. A follower has already waited for its certificate.
    pub(crate) fn is_emission_due(&mut self, now_ms: u64) -> bool {
        let (me, is_new) = (self.keys.device_id(), self.certified_seen.i > self.emitted);
        !self.leads() || !is_new || self.is_certificate_due(now_ms, me, self.emitted)
    }

    /// Notes that the order up to `i` was handed out.
    pub(crate) fn set_emitted(&mut self, i: u64) {
        self.emitted = self.emitted.max(i);
    }

    /// The newest index a snapshot may be cut at: certified, applied by openraft, and handed out.
    pub(crate) fn base_index(&self) -> Option<u64> {
        let (certified, applied) = (self.certified?.index, self.applied?.index);
        let index = certified.min(applied);
        let handed = |held: &crate::raft_log::Held| held.end.i <= self.emitted;
        self.raft_log.get(index).filter(|held| handed(held)).map(|_| index)
    }

    /// Bodies placed or about to be, that no certificate covers.
    pub(crate) fn uncertified(&self) -> u64 {
        self.raft_log.end().i.saturating_sub(self.certified_seen.i)
    }

    /// Whether a leader has nothing to bring about: all is certified, the group is the wanted one,
    /// and it is to keep its lead.
    pub(crate) fn is_idle(&self) -> bool {
        let members = self.raft_log.members();
        members.is_some_and(|members| members.configs.iter().eq([&self.voters.wanted().ids]))
            && self.uncertified() == 0
            && self.elections.allowed
            && !self.elections.is_outnumbered
    }

    /// Bodies that wait to be proposed.
    pub(crate) fn waiting_proposals(&self) -> usize {
        self.proposals.len()
    }

    /// Adds bodies to propose, but for control records that are on their way: one of them may end
    /// the generation, and what is placed behind it, be it the same once more, would contradict
    /// the first places of the next.
    pub(crate) fn enqueue(&mut self, bodies: Vec<EntryBody>) {
        for body in bodies {
            if !self.is_on_its_way(&body) {
                self.recorded.extend(record_of(&body));
                self.proposals.push_back(body);
            }
        }
    }

    /// Whether a control record was proposed in this lead, or stands in the log since an earlier.
    fn is_on_its_way(&self, body: &EntryBody) -> bool {
        let Some(record) = record_of(body) else { return false };
        let holds = |held: &crate::raft_log::Held| held.entry.payload.bodies().contains(body);
        self.recorded.contains(&record) || self.raft_log.iter().rev().any(holds)
    }

    /// The last control record in the log, and where its batch ends in the order.
    pub(crate) fn last_record(&self) -> Option<(u64, Cid)> {
        self.raft_log.iter().rev().find_map(|held| {
            Some((held.end.i, held.entry.payload.bodies().iter().rev().find_map(record_of)?))
        })
    }

    /// The next batch to hand to openraft, if the pipeline has room.
    pub(crate) fn next_batch(&mut self) -> Option<Batch> {
        if self.in_flight >= PROPOSALS_IN_FLIGHT_MAX || self.proposals.is_empty() || !self.leads() {
            return None;
        }
        let count = self.proposals.len().min(BODIES_PER_ENTRY_MAX);
        self.in_flight += 1;
        Some(Batch(Arc::new(self.proposals.drain(..count).collect())))
    }

    /// Notes what openraft applied. Returns whether the pipeline has room and something waits.
    pub(crate) fn set_applied(&mut self, at: LogAt, own_batch: bool) -> bool {
        self.applied = self.applied.max(Some(at));
        if own_batch {
            self.in_flight = self.in_flight.saturating_sub(1);
        }
        !self.proposals.is_empty()
    }

    /// A repetition of the last bodies, when a voter needs something to sign: what is placed twice
    /// takes effect once.
    pub(crate) fn next_nudge(&mut self) -> Option<Batch> {
        let wanted = std::mem::take(&mut self.nudge) || self.withholds_needed_place();
        let idle = self.in_flight == 0 && self.proposals.is_empty();
        if !wanted || !idle || !self.leads() || self.uncertified() == 0 {
            return None;
        }
        let batch = self.raft_log.last_batch()?.clone();
        self.in_flight += 1;
        Some(batch)
    }

    /// Whether something must follow because this voter cannot sign the last place itself. A
    /// control record may end the generation, so it is repeated only where waiting cannot help: no
    /// other voter holds keys, and every certificate takes one that does.
    fn withholds_needed_place(&self) -> bool {
        let has_no_record = |batch: &Batch| batch.0.iter().all(|body| record_of(body).is_none());
        let trusted = || &self.voters.certifying(self.raft_log.members()).trusted;
        self.raft_log.last().is_some_and(|at| self.withholds(at))
            && (self.raft_log.last_batch().is_some_and(has_no_record)
                || trusted().iter().eq([&self.keys.device_id()]))
    }
}

/// The control record that a body places, if it does.
const fn record_of(body: &EntryBody) -> Option<Cid> {
    match body {
        EntryBody::Control { record } => Some(*record),
        EntryBody::Range { .. } => None,
    }
}

#[cfg(test)]
mod tests;
