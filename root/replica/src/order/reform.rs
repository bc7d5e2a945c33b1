//! Reform: how the order goes on when the voters that could say so are lost for good.
//!
//! An admin device, or the recovery kit, signs a record that names the next generation, its one
//! voter, and the place in the order from which it goes on (`docs/decision/reform.md`). Nobody
//! orders that record but the voter it names: what counts is that it is on the chain that wins.
//! From then on lower generations are fenced: what they place behind the base is not taken, and
//! whoever followed them is shown the control log. A replica that has gone further along an order
//! that does not count *rewinds*: it notes which places are void, and its driver folds the segments
//! into an empty index anew. Events are never lost by that, they lie in the logs and are placed
//! again. Who wins at a fork is the control log's, folding the driver's; branches that lost wait in
//! `rivals`.

pub(crate) mod fences;
pub(crate) mod rivals;

use self::rivals::LosingRecord;
use crate::access::{Access, ReplicaError};
use crate::checkpoints::prune::outlasts_prune;
use crate::control::command::CommandError;
use crate::input::{Effect, Tick};
use crate::order::past_groups::PastGroups;
use crate::replica::{Replica, Role};
use crate::rows::{self, EntryRow, EventRow, space};
use rhizome_block::{Cid, Gather};
use rhizome_cluster::{Certificate, EntryBody, OrderedEntry};
use rhizome_identity::{
    ControlBody, ControlLog, ControlRecord, DeviceId, RecoveryKit, Reform, Removal, RevokeReason,
};
use rhizome_log::{BlockLocation, ChainPosition, Head, LogId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// What a person asks for when the quorum is lost.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct ReformPlan {
    /// Who orders from now on.
    pub voter: DeviceId,
    /// Devices that are removed with it: the lost ones.
    pub revoked: BTreeSet<DeviceId>,
    /// Why.
    pub reason: RevokeReason,
}

/// What was ordered and does not count any more.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct VoidPlaces {
    /// The places, in the order they had.
    #[serde(rename = "void")]
    places: Vec<VoidPlace>,
}

/// One place that does not count, as it lies in the segments. The same place may count again once
/// a stronger reform is known, and then it is stored again, further behind.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct VoidPlace {
    seen: ChainPosition,
    /// What it named.
    body: EntryBody,
    /// Where its block lies.
    #[serde(rename = "place")]
    location: BlockLocation,
}

/// A branch of the control log that wins over what is committed here.
#[derive(Clone, Debug)]
pub(crate) struct Rival {
    /// Height of the last record that both have.
    fork: u64,
    log: ControlLog,
}

/// What this replica knows of reforms besides the control log.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reforms {
    /// Each reform that counts: its generation, and where that begins.
    pub bases: BTreeMap<u64, ChainPosition>,
    /// The revision of the control log from which those and the voters were read last.
    pub read_at: Option<u64>,
    /// The control head up to which the voters were read.
    pub voters_read_to: Option<Cid>,
    /// The Raft groups of orders that this device has left.
    pub past_groups: PastGroups,
    /// Generations that two branches began: voters of both may sign other places honestly.
    contested: BTreeSet<u64>,
    /// Records that lost to what is committed here, or wait for such.
    losing: BTreeMap<Cid, LosingRecord>,
    /// The branch that wins, once one does.
    rival: Option<Rival>,
    /// What was redone here before.
    void_places: VoidPlaces,
    void: BTreeMap<[u8; 32], BlockLocation>,
    /// What was placed behind the base and is held here, in its old order.
    repeat: Vec<(LogId, Head)>,
    /// The driver must fold everything anew.
    rewinds: bool,
    /// What was ordered here does not lead to where the reform goes on from.
    strayed: bool,
}

impl Reforms {
    /// What an earlier run noted.
    pub(crate) fn open(access: &Access<'_, '_>) -> Result<Self, ReplicaError> {
        let void_places: Option<VoidPlaces> = rows::get(access.index, &rows::void_places_key())?;
        let void_places = void_places.unwrap_or_default();
        let mut void: BTreeMap<[u8; 32], BlockLocation> = BTreeMap::new();
        for one in &void_places.places {
            let last = void.entry(one.seen.c).or_insert(one.location);
            *last = one.location.max(*last);
        }
        let past_groups = rows::get(access.index, &rows::past_groups_key())?.unwrap_or_default();
        Ok(Self { void_places, void, past_groups, ..Self::default() })
    }

    /// Whether a reform is known besides those that count: somebody may have followed it.
    pub(crate) fn is_disputed(&self) -> bool {
        let is_reform = |losing: &LosingRecord| as_reform(&losing.record).is_some();
        !self.contested.is_empty() || self.losing.values().any(is_reform)
    }

    /// The driver must fold the segments anew.
    pub(crate) const fn fold_anew(&mut self) {
        self.rewinds = true;
    }

    /// Whether a place that lies there in the segments does not count any more.
    pub(crate) fn is_void(&self, seen: &ChainPosition, location: BlockLocation) -> bool {
        self.void.get(&seen.c).is_some_and(|last| location <= *last)
    }

    /// Whether a place above `i` was ordered once and does not count any more.
    pub(crate) fn is_void_above(&self, i: u64) -> bool {
        self.void_places.places.iter().any(|one| one.seen.i > i)
    }

    /// What the places named that do not count any more.
    pub(crate) fn void_bodies(&self) -> impl Iterator<Item = &EntryBody> {
        self.void_places.places.iter().map(|one| &one.body)
    }

    /// The last place of a generation that was void here and may have been signed.
    pub(crate) fn void_to(&self, generation: u64) -> Option<u64> {
        let of = self.void_places.places.iter().filter(|one| one.seen.g == generation);
        of.map(|one| one.seen.i).max()
    }
}

/// The generation that a record says who votes in.
fn generation_of(record: &ControlRecord) -> Option<u64> {
    match record.body() {
        ControlBody::ChangeVoters(change) => Some(change.generation),
        ControlBody::Reform(reform) => Some(reform.generation),
        _ => None,
    }
}

/// Whether a row of the index outlasts a rewind: what no block of the segments tells.
#[must_use]
pub fn outlasts_rewind(key: &[u8]) -> bool {
    key == rows::void_places_key()
        || key == rows::dropped_key()
        || key == rows::past_groups_key()
        || outlasts_prune(key)
}

impl Replica {
    /// Whether what was ordered here does not count any more: the driver must call
    /// [`Replica::rewind`], remove every row that does not outlast it, and fold the segments anew.
    #[must_use]
    pub fn rewinds(&self) -> bool {
        self.reforms.rewinds
    }

    /// Notes what is void, before the index is emptied.
    pub fn rewind(&self, access: &mut Access<'_, '_>) -> Result<(), ReplicaError> {
        let mut void_places = self.reforms.void_places.clone();
        for one in self.void_places(access)? {
            if !self.reforms.is_void(&one.seen, one.location) {
                void_places.places.push(one);
            }
        }
        tracing::warn!(
            places = void_places.places.len(),
            "reapplying the entries that the reform kept"
        );
        rows::put(access, rows::void_places_key(), &void_places);
        self.forks.keep(access);
        self.store_past_groups(access);
        Ok(())
    }

    /// The places held here that the winning branch does not continue.
    fn void_places(&self, access: &Access<'_, '_>) -> Result<Vec<VoidPlace>, ReplicaError> {
        let (bases, opened) = match &self.reforms.rival {
            Some(rival) => {
                let new = reforms_of(rival.log.chain_from(rival.fork + 1));
                (new, self.opened_after(rival))
            }
            None => (self.reforms.bases.clone(), None),
        };
        let astray = self.strayed_from(access, &bases)?;
        let is_void = |seen: &ChainPosition| {
            bases.iter().any(|(g, base)| seen.g < *g && seen.i > base.i)
                || is_too_early(&bases, seen)
                || astray.is_some_and(|g| seen.g < g)
                || opened.is_some_and(|opened| seen.g >= opened)
        };
        let found: Vec<(Vec<u8>, EntryRow)> = rows::scan(access.index, &[space::ENTRY])?;
        // A reform overrules what is committed here, and voids no place by its base: so this order
        // is not the one that leads there, and ends before that could be seen.
        let is_all_void =
            self.reforms.rival.is_some() && !found.iter().any(|(_, row)| is_void(&row.seen));
        // Each place names the one before it, so none counts behind one that does not.
        let rows = found.into_iter().map(|(_, row)| row);
        let rows = rows.skip_while(|row| !is_all_void && !is_void(&row.seen));
        let void =
            rows.map(|EntryRow { seen, body, location, .. }| VoidPlace { seen, body, location });
        Ok(void.skip_while(|one| self.is_shared(&one.seen, &one.body)).collect())
    }

    /// The generation of a reform that goes on from a place where this replica has another, or none
    /// and was told that what it holds does not lead there. Whoever ordered told two stories, and
    /// nobody says from where on: everything before it is taken anew.
    fn strayed_from(
        &self,
        access: &Access<'_, '_>,
        bases: &BTreeMap<u64, ChainPosition>,
    ) -> Result<Option<u64>, ReplicaError> {
        let end = self.order.end;
        for (g, base) in bases.iter().filter(|(g, base)| end.g < **g && base.i > 0) {
            let row: Option<EntryRow> = rows::get(access.index, &rows::entry_key(base.i))?;
            let short = self.reforms.strayed && base.i > end.i;
            if short || row.is_some_and(|row| row.seen != *base && row.seen.g < *g) {
                return Ok(Some(*g));
            }
        }
        Ok(None)
    }

    /// Entries that are confirmed do not follow what is held here. Where that has not come to the
    /// place from which a reform goes on, it is taken anew.
    pub(crate) fn note_stray_order(&mut self) -> bool {
        let end = self.order.end;
        let ahead = |(g, base): (&u64, &ChainPosition)| end.g < *g && base.i > end.i;
        let is_abandoned = self.reforms.bases.iter().any(ahead);
        // What a checkpoint stands for cannot be taken anew.
        let strays = is_abandoned && end.i >= self.first_place();
        if is_abandoned && !strays {
            self.note_dead_end();
        }
        self.reforms.strayed |= strays;
        self.reforms.rewinds |= strays;
        strays
    }

    /// Whether two reforms that begin one generation at one place both begin with this entry: the
    /// records that both follow are placed first, and so have the same hashes.
    fn is_shared(&self, seen: &ChainPosition, body: &EntryBody) -> bool {
        let (Some(rival), EntryBody::Control { record }) = (&self.reforms.rival, body) else {
            return false;
        };
        let theirs = reforms_of(rival.log.chain_from(rival.fork + 1));
        let base = self.reforms.bases.get(&seen.g);
        base.is_some()
            && base == theirs.get(&seen.g)
            && self.height_of(record).is_some_and(|height| height <= rival.fork)
    }

    /// The first generation that began on this replica's branch after the fork.
    fn opened_after(&self, rival: &Rival) -> Option<u64> {
        let before = rival.log.committed_state().generation();
        let mut begun =
            self.control.chain_from(rival.fork + 1).into_iter().filter_map(generation_of);
        begun.find(|generation| *generation > before)
    }

    /// The newest reform that counts and has no place in the order yet: it says who orders.
    pub(crate) fn governing(&self) -> Option<&Reform> {
        let committed = self.control.committed_state().height();
        self.newest_reform().filter(|record| record.height() > committed).and_then(as_reform)
    }

    /// Whether this replica stands where the reform goes on from, or has gone on from there.
    pub(crate) fn stands_at(&self, base: ChainPosition, generation: u64) -> bool {
        let order = &self.order;
        (order.end == base && order.applied == base) || order.end.g == generation
    }

    /// Whether this replica stands, since this batch, where it is to go on ordering from.
    pub(crate) fn may_begin(&self) -> bool {
        self.order.role == Role::Follower
            && self.governing().is_some_and(|reform| {
                reform.voters.contains(&self.device())
                    && self.stands_at(reform.base, reform.generation)
            })
    }

    /// Notes which reforms count.
    pub(crate) fn learn_reforms(&mut self) {
        self.reforms.bases = reforms_of(self.control.reforms().collect());
        let rivals = self.control.side_reforms().filter_map(as_reform).map(|one| one.generation);
        let contested = rivals.filter(|generation| self.reforms.bases.contains_key(generation));
        self.reforms.contested.extend(contested.collect::<Vec<_>>());
    }

    /// Whether one of these records is a reform.
    pub(crate) fn has_reform<'a>(&self, records: impl IntoIterator<Item = &'a Cid>) -> bool {
        let mut known = records.into_iter().filter_map(|cid| self.control.record(cid));
        known.any(|record| as_reform(record).is_some())
    }

    /// Records `left` the chain. A reform among them that came in this very batch has not made
    /// anything void yet; but a fold meets records one by one, and would go back there. So this
    /// replica folds now, while somebody is there who sends again what that voids.
    pub(crate) fn note_passing_reform(&mut self, left: &[Cid]) {
        if self.has_reform(left.iter().filter(|cid| !self.records.durable.contains(cid))) {
            self.reforms.fold_anew();
        }
    }

    /// The newest reform, or else the genesis. Committed positions are final while it is the same.
    #[must_use]
    pub fn order_origin(&self) -> Cid {
        self.newest_reform()
            .map_or_else(|| self.control.genesis().identity_id().0, ControlRecord::cid)
    }

    /// The newest reform that counts.
    pub(crate) fn newest_reform(&self) -> Option<&ControlRecord> {
        self.control.reforms().next_back()
    }

    /// Whether two orders may differ at one place without anybody having lied: a reform lies
    /// between them, or two began the same generation.
    pub(crate) fn may_differ(&self, ours: &ChainPosition, theirs: &ChainPosition) -> bool {
        let (low, high) = (ours.g.min(theirs.g), ours.g.max(theirs.g));
        let between = low < high && self.reforms.bases.range(low + 1..=high).next().is_some();
        let contested = |g: &u64| self.reforms.contested.contains(g);
        let unknown = !self.order.voters.contains_key(&theirs.g);
        between || unknown || contested(&low) || contested(&high)
    }

    /// Whether entries that begin the generation of a reform are of the one that counts here: they
    /// place the records that lead to it, and it, before all else. One voter may have begun it for
    /// another reform, too.
    pub(crate) fn begins_rightly(
        &self,
        access: &Access<'_, '_>,
        placed: &[OrderedEntry],
    ) -> Result<bool, ReplicaError> {
        let Some(reform) = self.governing() else { return Ok(true) };
        let held = self.records_behind(access, reform.base)?;
        let new = placed.iter().filter(|one| one.entry.g == reform.generation);
        for body in held.iter().chain(new.map(|one| &one.entry.body)) {
            let EntryBody::Control { record } = body else { return Ok(false) };
            if self.height_of(record).is_none() {
                return Ok(false);
            }
            if self.control.record(record).and_then(as_reform) == Some(reform) {
                return Ok(true);
            }
        }
        Ok(true)
    }

    /// The places of control records that follow `base` here, in a later generation.
    fn records_behind(
        &self,
        access: &Access<'_, '_>,
        base: ChainPosition,
    ) -> Result<Vec<EntryBody>, ReplicaError> {
        let mut bodies = Vec::new();
        for i in base.i.saturating_add(1)..=self.order.end.i {
            let row: Option<EntryRow> = rows::get(access.index, &rows::entry_key(i))?;
            match row.filter(|row| row.seen.g > base.g).map(|row| row.body) {
                Some(body @ EntryBody::Control { .. }) => bodies.push(body),
                _ => break,
            }
        }
        Ok(bodies)
    }

    /// Answers whoever follows a generation that is over with the control log that says so.
    pub(crate) fn show_reform(&mut self, device: DeviceId, effects: &mut Vec<Effect>) {
        tracing::info!(peer = %device.short(), "peer is on an outdated generation");
        if let Some(peer) = self.peers.get_mut(&device) {
            peer.control = None;
        }
        self.send_control(device, effects);
    }

    /// The height of a record of the chain; the genesis has 0.
    pub(crate) fn height_of(&self, cid: &Cid) -> Option<u64> {
        if *cid == self.control.genesis().identity_id().0 {
            return Some(0);
        }
        let height = self.control.record(cid)?.height();
        (self.control.cid_at(height) == Some(*cid)).then_some(height)
    }

    /// Draws the consequence of what is durable now: whether this replica must rewind.
    pub(crate) fn settle_reform(&mut self, access: &Access<'_, '_>) -> Result<(), ReplicaError> {
        self.reforms.rewinds |= self.must_rewind(access)?;
        Ok(())
    }

    /// Whether a known reform, durable or only staged, voids part of this replica's order.
    fn must_rewind(&self, access: &Access<'_, '_>) -> Result<bool, ReplicaError> {
        Ok(self.reforms.rival.is_some()
            || self.is_fenced(&self.order.end)
            || is_too_early(&self.reforms.bases, &self.order.end)
            || self.waits_behind_fence(access)?
            || self.strayed_from(access, &self.reforms.bases)?.is_some())
    }

    /// Whether the order here goes on behind the base of a reform, up to one that lost and began
    /// the same generation. That would show when it takes effect, but what the places before it
    /// name may be lost for good.
    fn waits_behind_fence(&self, access: &Access<'_, '_>) -> Result<bool, ReplicaError> {
        for (_, base) in self.reforms.bases.range(self.order.applied.g + 1..) {
            let row: Option<EntryRow> =
                rows::get(access.index, &rows::entry_key(base.i.saturating_add(1)))?;
            if row.is_some_and(|row| self.is_fenced(&row.seen)) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether nothing may be ordered before the driver has rewound.
    pub(crate) fn is_rewinding(&self) -> bool {
        self.reforms.rewinds || self.reforms.rival.is_some()
    }

    /// What was ordered before a rewind and is held here is placed first, in its old order.
    pub(crate) fn find_repeated(&mut self, access: &Access<'_, '_>) -> Result<(), ReplicaError> {
        let mut repeat = Vec::new();
        for one in &self.reforms.void_places.places {
            let EntryBody::Range { log, head, .. } = &one.body else { continue };
            let row: Option<EventRow> = rows::get(access.index, &rows::event_key(log, head.seq))?;
            if row.is_some_and(|row| row.id == head.id) {
                repeat.push((*log, *head));
            }
        }
        self.reforms.repeat = repeat;
        Ok(())
    }

    /// Takes what is to be placed first.
    pub(crate) fn take_repeated(&mut self) -> Vec<(LogId, Head)> {
        std::mem::take(&mut self.reforms.repeat)
    }

    /// The record that begins a generation: placed once more it changes nothing.
    pub(crate) fn filler(&self, generation: u64) -> Option<EntryBody> {
        let begins =
            |one: &&ControlRecord| as_reform(one).is_some_and(|r| r.generation == generation);
        self.control
            .reforms()
            .find(begins)
            .map(|record| EntryBody::Control { record: record.cid() })
    }

    /// The place from which a reform by this replica goes on: the newest certified one of which
    /// everything is here.
    fn reform_base(&self, access: &Access<'_, '_>) -> Result<ChainPosition, ReplicaError> {
        if self.order.applied == self.order.end {
            return Ok(self.order.end);
        }
        for i in (1..=self.order.applied.i).rev() {
            let found: Option<Certificate> = rows::get(access.index, &rows::certificate_key(i))?;
            if let Some(certificate) = found {
                return Ok(certificate.seen);
            }
        }
        Ok(rhizome_cluster::genesis_chain(&self.control.genesis().identity_id()))
    }

    /// What a reform by this replica says.
    pub(crate) fn reform_body(
        &self,
        tick: Tick,
        access: &Access<'_, '_>,
        plan: &ReformPlan,
        kit: Option<&RecoveryKit>,
    ) -> Result<ControlBody, CommandError> {
        let state = self.control.state();
        let unread = |error: ReplicaError| CommandError::Unreadable { what: error.to_string() };
        // The base would be a void position, which other replicas refuse to reach.
        if state.is_space() && self.must_rewind(access).map_err(unread)? {
            return Err(CommandError::RollbackPending);
        }
        let base = self.reform_base(access).map_err(unread)?;
        let leaving: Vec<DeviceId> = plan.revoked.iter().copied().collect();
        let revoked =
            leaving.iter().map(|device| Removal { device: *device, last: self.heads_of(device) });
        Ok(ControlBody::Reform(Reform {
            generation: state.generation() + 1,
            voters: vec![plan.voter],
            base,
            revoked: revoked.collect(),
            epoch: self.epoch_change_by(kit, tick, &leaving)?,
            reason: plan.reason,
        }))
    }

    /// Whether this device can reform by its own signature, and if not, why.
    pub fn may_reform(
        &self,
        tick: Tick,
        access: &Access<'_, '_>,
        plan: &ReformPlan,
    ) -> Result<(), CommandError> {
        if !self.control.state().may(&self.device(), rhizome_identity::Capability::Admin) {
            return Err(CommandError::NoAdmin);
        }
        let body = self.reform_body(tick, access, plan, None)?;
        self.control
            .check(&self.signed(tick, body))
            .map_err(|source| CommandError::Control { source: std::sync::Arc::new(source) })
    }

    /// The record by which the kit reforms: it needs nobody else's signature.
    pub fn reform_by_kit(
        &self,
        tick: Tick,
        access: &Access<'_, '_>,
        plan: &ReformPlan,
        kit: &RecoveryKit,
    ) -> Result<ControlRecord, CommandError> {
        if kit.root().public() != self.control.state().root() {
            return Err(CommandError::OtherKit);
        }
        let body = self.reform_body(tick, access, plan, Some(kit))?;
        Ok(self.signed_by_kit(tick, body, kit))
    }
}

/// Whether a place lies before where its generation begins: it is of another reform to the same
/// generation, which lost.
fn is_too_early(bases: &BTreeMap<u64, ChainPosition>, seen: &ChainPosition) -> bool {
    bases.get(&seen.g).is_some_and(|base| (1..=base.i).contains(&seen.i))
}

pub(crate) fn as_reform(record: &ControlRecord) -> Option<&Reform> {
    match record.body() {
        ControlBody::Reform(reform) => Some(reform),
        _ => None,
    }
}

fn reforms_of(chain: Vec<&ControlRecord>) -> BTreeMap<u64, ChainPosition> {
    chain.into_iter().filter_map(as_reform).map(|one| (one.generation, one.base)).gather()
}
