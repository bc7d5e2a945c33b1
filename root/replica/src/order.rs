//! [`Order`]: the entries that this replica sequences, accepts as committed, and has applied.
//!
//! In this folder:
//!
//! - `beginning`: the checkpoint at which the journal starts
//! - `intermittent`: devices that lose their vote too often to get it back
//! - `past_groups`: Raft groups of orders that this device has left
//! - `reform`: continuing the order after its voters are lost
//! - `slices`: applying a large backlog in bounded steps
//! - `voters`: this device's role, and its Raft group

pub(crate) mod beginning;
pub(crate) mod intermittent;
pub(crate) mod past_groups;
pub(crate) mod reform;
pub(crate) mod slices;
pub(crate) mod voters;

use crate::checkpoints::follow::base_author;
use crate::order::beginning::Beginning;
use crate::order::reform::Reforms;
use crate::order::slices::Slices;
use crate::peers::Peer;
use crate::rows::{self, EntryRow, OrderRow};
use crate::{
    Access, Batch, Checkpoints, CloseReason, Effect, Forks, Logs, Membership, Peers, ReplicaKeys,
    Result,
};
use rhizome_block::planted::{Bug, planted};
use rhizome_block::{Cid, Gather};
use rhizome_cluster::{Certificate, CertificateError, Chain, EntryBody, Sequencer, genesis_chain};
use rhizome_identity::{ControlBody, ControlRecord, DeviceId};
use rhizome_log::{ChainPosition, Head, Index, LogId};
use std::collections::{BTreeMap, BTreeSet};

/// Most entries of one message and of one proposal: an entry is some 150 bytes, so this stays far
/// below a frame, and a follower stores in bounded steps.
pub(crate) const ENTRIES_MAX: usize = 1024;

/// The total order, as far as this replica knows it.
#[cfg_attr(feature = "fuzz", derive(Clone))]
pub(crate) struct Order {
    /// The end of all staged and stored entries.
    chain: Chain,
    /// The last certified entry that is durable.
    end: ChainPosition,
    /// The last applied entry.
    applied: ChainPosition,
    role: Role,
    /// The generation in force.
    generation: u64,
    /// The last entry before each generation, once known.
    base_of: BTreeMap<u64, ChainPosition>,
    /// The last applied control record, or where this replica was opened. A peer that has not
    /// reached it may not know the voters.
    control_at: u64,
    /// How far the Raft group has had time to replicate the order to all voters.
    spread_to: u64,
    /// A change of voters was sequenced: nothing may follow until it is applied.
    closing: bool,
    /// The last sequenced control record, which may not be committed yet.
    proposed_control: Option<Cid>,
    /// What [`crate::OrderNews::Inherited`] reported for this term as leader.
    inherited: Option<(u64, Cid)>,
    /// The last certificate from the local voter, which has verified its signatures.
    checked: Option<Certificate>,
    /// How much of a backlog one batch applies.
    slices: Slices,
    reforms: Reforms,
    /// The checkpoint at which the journal begins, if it does not begin at the start.
    beginning: Option<Beginning>,
    /// The position of that checkpoint, if its committed control record is missing. No entry can
    /// be judged until a peer supplies the record.
    missing_base_record: Option<ChainPosition>,
    /// The manifest of that checkpoint, if its documents could not be read.
    unread: Option<Cid>,
}

impl Order {
    /// Opens the order at its stored row, as a follower.
    pub(crate) fn open(members: &Membership, access: &Access, row: &OrderRow) -> Result<Self> {
        let mut order = Self {
            chain: Chain::from(row.end),
            end: row.end,
            applied: row.applied,
            role: Role::Follower,
            generation: members.committed_state().generation(),
            base_of: row.bases.iter().copied().gather(),
            control_at: row.applied.i,
            spread_to: 0,
            closing: false,
            proposed_control: None,
            inherited: None,
            checked: None,
            slices: Slices::default(),
            reforms: Reforms::open(access)?,
            beginning: None,
            missing_base_record: None,
            unread: rows::get(access.index, &rows::unread_key())?,
        };
        order.find_beginning(members, access)?;
        Ok(order)
    }

    pub(crate) fn chain(&self) -> Chain {
        self.chain
    }

    pub(crate) fn end(&self) -> ChainPosition {
        self.end
    }

    pub(crate) fn applied(&self) -> ChainPosition {
        self.applied
    }

    pub(crate) fn role(&self) -> Role {
        self.role
    }

    pub(crate) fn generation(&self) -> u64 {
        self.generation
    }

    pub(crate) fn base_of(&self) -> &BTreeMap<u64, ChainPosition> {
        &self.base_of
    }

    pub(crate) fn control_at(&self) -> u64 {
        self.control_at
    }

    pub(crate) fn spread_to(&self) -> u64 {
        self.spread_to
    }

    pub(crate) fn reforms(&self) -> &Reforms {
        &self.reforms
    }

    pub(crate) fn has_unread_checkpoint(&self) -> bool {
        self.unread.is_some()
    }
}

/// How this replica takes part in ordering.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Role {
    /// It is the sole voter.
    Sequencer,
    /// It is one of several voters.
    Voter {
        /// It leads the group at the moment.
        leading: bool,
    },
    /// It pulls what others order.
    Follower,
}

impl Order {
    /// Whether an earlier leader sequenced a record that is not applied yet and may end the
    /// generation, so that later positions belong to the next one. At a record of the local branch,
    /// [`Self::unsequenced_entries`] stops by itself.
    pub(crate) fn awaits_inherited(&self, members: &Membership) -> bool {
        let open = self.inherited.filter(|(i, _)| *i > self.applied.i);
        open.is_some_and(|(_, cid)| match members.control().record(&cid) {
            Some(record) => changes_voters(record) && members.height_of(&cid).is_none(),
            None => !members.knows_record(&cid),
        })
    }

    /// Whether the order ends at another device's checkpoint in this sole voter's own generation.
    /// It needed that checkpoint only if it had lost entries, and it may have lost later ones too.
    pub(crate) fn was_overtaken(
        &self,
        members: &Membership,
        checkpoints: &Checkpoints,
        access: &Access,
    ) -> Result<bool> {
        let end = self.end;
        Ok(self.base_position() == Some(end)
            && end.g == self.generation
            && !checkpoints.prunes_with_peers()
            && base_author(access)?.is_some_and(|author| author != members.device()))
    }

    /// Whether a connected device holds more of the order. The control records arrive first, and
    /// must not be sequenced before the entries that already name them.
    pub(crate) fn peer_announced_more(
        &self,
        members: &Membership,
        peers: &Peers,
        forks: &Forks,
    ) -> bool {
        let has_more = |(device, peer): (&DeviceId, &Peer)| {
            let end = peer.hello.as_ref().map_or(&peer.order_end, |hello| &hello.order);
            end.i > self.end.i && !members.is_fenced(end) && members.state().is_custodian(device)
        };
        // A peer on another order would send nothing more.
        let is_disputed = || forks.has_two_orders(members) || members.is_disputed();
        peers.iter().any(has_more) && !is_disputed()
    }

    /// Whether the stored order has replaced this sole voter, although that is not applied yet: an
    /// index rebuild stops at a damaged event.
    pub(crate) fn has_handed_over(&self, members: &Membership, access: &Access) -> Result<bool> {
        let end = self.end;
        if self.applied == end || end.g != self.generation {
            return Ok(end.g > self.generation);
        }
        let last: Option<EntryRow> = rows::get(access.index, &rows::entry_key(end.i))?;
        let Some(EntryBody::Control { record }) = last.map(|row| row.body) else {
            return Ok(false);
        };
        let body = members.control().record(&record).map(ControlRecord::body);
        Ok(body.is_none_or(|body| matches!(body, ControlBody::ChangeVoters(_))))
    }

    pub(crate) fn sequence_alone(
        &mut self,
        keys: &ReplicaKeys,
        members: &Membership,
        logs: &mut Logs,
        batch: &mut Batch,
        access: &Access,
    ) -> Result<()> {
        let bodies = self.unsequenced_entries(members, logs, batch, access, None)?;
        if bodies.is_empty() {
            return Ok(());
        }
        let mut sequencer = Sequencer::new(self.chain.end(), self.generation);
        // Never sign a position that this device may have signed for a losing reform.
        let signed = self.reforms.void_to(self.generation).unwrap_or(0);
        for (before, body) in bodies.into_iter().enumerate() {
            // Entries are sent with their certificate, and no more fit into one message.
            if before > 0 && before % ENTRIES_MAX == 0 && sequencer.end().i > signed {
                batch.stage_certificate(sequencer.certify(keys.signing()));
            }
            let placed = sequencer.place(body);
            batch.stage_entry(placed);
        }
        while sequencer.end().i <= signed
            && let Some(filler) = members.filler(self.generation)
        {
            let placed = sequencer.place(filler);
            batch.stage_entry(placed);
        }
        self.chain = Chain::from(sequencer.end());
        let certificate = sequencer.certify(keys.signing());
        batch.stage_certificate(certificate);
        Ok(())
    }

    /// The next entries: control records first, and nothing after one that changes the voters.
    /// Events are limited to `up_to`, if that is given.
    pub(crate) fn unsequenced_entries(
        &mut self,
        members: &Membership,
        logs: &mut Logs,
        batch: &Batch,
        access: &Access,
        up_to: Option<&BTreeMap<LogId, Head>>,
    ) -> Result<Vec<EntryBody>> {
        let mut bodies = Vec::new();
        if self.closing {
            return Ok(bodies);
        }
        let committed = members.committed_state().height().max(self.proposed_height(members));
        // The records up to a reform are sequenced together, without fillers, so that every voter
        // that starts this generation here assigns them the same positions.
        let governs =
            members.governing().and(members.newest_reform()).map_or(0, ControlRecord::height);
        for record in members.control().iter_from(committed + 1) {
            bodies.push(EntryBody::Control { record: record.cid() });
            self.proposed_control = Some(record.cid());
            if changes_voters(record) && record.height() >= governs {
                self.closing = true;
                return Ok(bodies);
            }
        }
        logs.resequence_voided(members, std::mem::take(&mut self.reforms.repeat), &mut bodies);
        logs.propose_ranges(members, batch, access, up_to, &mut bodies)?;
        Ok(bodies)
    }

    /// The height of the last proposed control record. It is 0 if that lost to a record of an
    /// earlier leader, because other records will have those heights.
    fn proposed_height(&self, members: &Membership) -> u64 {
        let record = self.proposed_control.and_then(|cid| members.control().record(&cid));
        record.map_or(0, ControlRecord::height)
    }

    /// Uncommitted proposals may be lost with a leader, so they are proposed again. A lost change
    /// of voters blocks nothing.
    fn forget_proposals(&mut self, logs: &mut Logs) {
        if planted(Bug::NotProposedAgain) {
            return;
        }
        self.closing = false;
        self.proposed_control = None;
        logs.reset_proposals();
    }

    /// Whether this replica may not know the voters: they were chosen later, or on another control
    /// branch.
    fn may_lack_voters(&self, members: &Membership, generation: u64) -> bool {
        self.lacks_base_record(members)
            || !members.voter_history().contains_key(&generation)
            || members.control().head() != members.control().committed_head()
    }

    /// Whether a majority of the voters of that generation signed.
    pub(crate) fn verify_certificate(
        &self,
        members: &Membership,
        certificate: &Certificate,
    ) -> Result<(), CertificateError> {
        let empty = Vec::new();
        let sets = members.voter_history().get(&certificate.seen.g).unwrap_or(&empty);
        let mut result = certificate.verify(&BTreeSet::new(), &BTreeSet::new());
        let checked = self.checked.as_ref().filter(|one| *one == certificate);
        let checked = checked.map_or(&[][..], |one| &one.acks);
        for voters in sets.iter().rev() {
            result = certificate.verify_except(voters, &members.trusted_of(voters), checked);
            if result.is_ok() {
                break;
            }
        }
        result
    }

    /// Whether a certificate is valid. A peer that sends an invalid one is disconnected, unless
    /// this replica may not know the voters.
    pub(crate) fn accepts(
        &self,
        members: &Membership,
        peers: &mut Peers,
        from: DeviceId,
        certificate: &Certificate,
        effects: &mut Vec<Effect>,
    ) -> bool {
        if planted(Bug::CertificateUnchecked) {
            return true;
        }
        let Err(error) = self.verify_certificate(members, certificate) else { return true };
        tracing::warn!(peer = %from.short(), %error, "refused a certificate");
        if self.may_lack_voters(members, certificate.seen.g) {
            peers.retry_later(from);
        } else {
            close_unless_me(members, from, effects);
        }
        false
    }

    /// The local position at order index `i`.
    pub(crate) fn position_at(
        &self,
        members: &Membership,
        access: &Access,
        i: u64,
    ) -> Result<Option<ChainPosition>> {
        if i == 0 {
            return Ok(Some(genesis_chain(&members.control().genesis().identity_id())));
        }
        let row: Option<EntryRow> = rows::get(access.index, &rows::entry_key(i))?;
        Ok(row.map(|row| row.seen).or(self.base_position().filter(|base| base.i == i)))
    }

    /// Whether a position conflicts with the local order in a way that implies equivocation.
    pub(crate) fn contradicts(
        &self,
        members: &Membership,
        access: &Access,
        theirs: &ChainPosition,
    ) -> Result<bool> {
        let ours = self.position_at(members, access, theirs.i)?.filter(|_| theirs.i > 0);
        Ok(ours.is_some_and(|ours| ours != *theirs && !members.may_differ(&ours, theirs)))
    }

    pub(crate) fn is_own_order(&self, members: &Membership, certificate: &Certificate) -> bool {
        self.role == Role::Sequencer
            && certificate.seen.g == self.generation
            && members.certified_alone(certificate)
    }

    /// Whether this device and the peer are voters of one group.
    pub(crate) fn votes_with(&self, members: &Membership, device: &DeviceId) -> bool {
        let sets = members.voter_history().get(&self.generation);
        matches!(self.role, Role::Voter { .. })
            && sets.and_then(|sets| sets.last()).is_some_and(|voters| voters.contains(device))
    }

    pub(crate) fn has_applied(&self, access: &Access, seen: &ChainPosition) -> bool {
        if seen.i >= self.applied.i {
            return *seen == self.applied;
        }
        let row: Result<Option<EntryRow>, _> = rows::get(access.index, &rows::entry_key(seen.i));
        seen.i == 0 || row.is_ok_and(|row| row.is_some_and(|row| row.seen == *seen))
    }

    pub(crate) fn is_as_far_as_its_admission(&self, members: &Membership) -> bool {
        let me = members.state().device(&members.device());
        let seen = me.and_then(|me| members.control().record(&me.admitted.record)?.seen());
        // A reform may have voided that position.
        seen.is_none_or(|seen| (seen.g, seen.i) <= (self.applied.g, self.applied.i))
    }

    /// Marks the entry as applied.
    pub(crate) fn advance(&mut self, row: &EntryRow) {
        self.applied = row.seen;
        if let EntryBody::Control { .. } = row.body {
            self.control_at = row.seen.i;
        }
    }

    pub(crate) fn set_inherited(&mut self, record: Option<(u64, Cid)>) {
        self.inherited = record;
    }

    pub(crate) fn set_leading(&mut self, logs: &mut Logs, leading: bool) {
        self.inherited.take_if(|_| !leading);
        if let Role::Voter { .. } = self.role {
            self.role = Role::Voter { leading };
            self.forget_proposals(logs);
        }
    }

    /// Notes that the local voter has verified this certificate's signatures.
    pub(crate) fn note_checked(&mut self, certificate: &Certificate) {
        self.checked = Some(certificate.clone());
    }

    /// Sets the end of the staged order.
    pub(crate) fn set_chain(&mut self, chain: Chain) {
        self.chain = chain;
    }

    pub(crate) fn write_order_row(&self, members: &Membership, access: &mut Access) {
        let row = OrderRow {
            end: self.end,
            applied: self.applied,
            control: members.control().committed_head(),
            bases: self.base_of.iter().map(|(g, base)| (*g, *base)).collect(),
        };
        rows::put(access, rows::order_key(), &row);
    }

    /// Extends the durable order to a stored certificate.
    pub(crate) fn note_certificate(&mut self, access: &mut Access, certificate: &Certificate) {
        self.end = certificate.seen;
        rows::put(access, rows::certificate_key(certificate.seen.i), certificate);
    }

    /// Notes that the Raft group has had time to replicate the whole order.
    pub(crate) fn note_spread(&mut self) {
        self.spread_to = self.chain.end().i;
    }
}

fn close_unless_me(members: &Membership, from: DeviceId, effects: &mut Vec<Effect>) {
    if from != members.device() {
        effects.push(Effect::Close(from, CloseReason::Misbehaved));
    }
}

/// The last position up to `end` that follows `from` through control records alone. They change no
/// document, so a checkpoint at `from` is complete up to there.
pub fn past_control(index: &dyn Index, from: ChainPosition, end: u64) -> Result<ChainPosition> {
    let mut seen = from;
    while seen.i < end {
        let Some(bytes) = index.get(&rows::entry_key(seen.i + 1))? else { break };
        let row: EntryRow = rows::parse(&bytes)?;
        if !matches!(row.body, EntryBody::Control { .. }) {
            break;
        }
        seen = row.seen;
    }
    Ok(seen)
}

/// After such a record the voters may differ, so nothing follows it in the same proposal.
pub(crate) fn changes_voters(record: &ControlRecord) -> bool {
    matches!(record.body(), ControlBody::ChangeVoters(_) | ControlBody::Reform(_))
}
