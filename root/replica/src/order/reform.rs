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

use crate::control::fences::{as_reform, generation_of, reforms_of};
use crate::order::Role;
use crate::order::past_groups::PastGroups;
use crate::rows::{self, EntryRow, EventRow, space};
use crate::{Access, Forks, Membership, Order, Result, outlasts_prune};
use rhizome_block::Cid;
use rhizome_cluster::{Certificate, EntryBody, OrderedEntry};
use rhizome_identity::{ControlLog, DeviceId, RevokeReason};
use rhizome_log::{BlockLocation, ChainPosition, Head, Knowledge, LogId};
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
    /// The Raft groups of orders that this device has left.
    pub(super) past_groups: PastGroups,
    /// The branch that wins, once one does.
    rival: Option<Rival>,
    /// What was redone here before.
    void_places: VoidPlaces,
    void: BTreeMap<[u8; 32], BlockLocation>,
    /// What was placed behind the base and is held here, in its old order.
    pub(super) repeat: Vec<(LogId, Head)>,
    /// The driver must fold everything anew.
    rewinds: bool,
    /// What was ordered here does not lead to where the reform goes on from.
    strayed: bool,
}

impl Reforms {
    /// Loads the voided positions and past groups.
    pub(crate) fn open(access: &Access) -> Result<Self> {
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

    /// Whether the entry at this location in the segments is void.
    pub(crate) fn is_void(&self, seen: &ChainPosition, location: BlockLocation) -> bool {
        self.void.get(&seen.c).is_some_and(|last| location <= *last)
    }

    /// Whether a position above `i` was voided.
    pub(crate) fn is_void_above(&self, i: u64) -> bool {
        self.void_places.places.iter().any(|one| one.seen.i > i)
    }

    /// The bodies of the voided entries.
    pub(crate) fn void_bodies(&self) -> impl Iterator<Item = &EntryBody> {
        self.void_places.places.iter().map(|one| &one.body)
    }

    /// The last voided index of a generation, which this device may have signed.
    pub(crate) fn void_to(&self, generation: u64) -> Option<u64> {
        let of = self.void_places.places.iter().filter(|one| one.seen.g == generation);
        of.map(|one| one.seen.i).max()
    }
}

/// Whether a row of the index outlasts a rewind: what no block of the segments tells.
#[must_use]
pub fn outlasts_rewind(key: &[u8]) -> bool {
    key == rows::void_places_key()
        || key == rows::dropped_key()
        || key == rows::past_groups_key()
        // Peers report their sets again; a reform often follows the loss of a holder.
        || outlasts_prune(key) && !matches!(key, [rows::space::KEPT | rows::space::LISTED, ..])
}

impl Order {
    /// Tells the driver to replay the journal.
    pub(crate) fn request_rewind(&mut self) {
        self.reforms.rewinds = true;
    }

    pub(crate) fn has_rival(&self) -> bool {
        self.reforms.rival.is_some()
    }

    pub(crate) fn rewinds(&self) -> bool {
        self.reforms.rewinds
    }

    pub(crate) fn rewind(
        &self,
        members: &Membership,
        forks: &Forks,
        access: &mut Access,
    ) -> Result<()> {
        let mut void_places = self.reforms.void_places.clone();
        for one in self.void_places(members, access)? {
            if !self.reforms.is_void(&one.seen, one.location) {
                void_places.places.push(one);
            }
        }
        tracing::warn!(
            places = void_places.places.len(),
            "reapplying the entries that the reform kept"
        );
        rows::put(access, rows::void_places_key(), &void_places);
        forks.keep(access);
        self.store_past_groups(members, access);
        Ok(())
    }

    /// The stored entries that the winning branch does not continue.
    fn void_places(&self, members: &Membership, access: &Access) -> Result<Vec<VoidPlace>> {
        let (bases, opened) = match &self.reforms.rival {
            Some(rival) => {
                let new = reforms_of(rival.log.chain_from(rival.fork + 1));
                (new, opened_after(members, rival))
            }
            None => (members.reform_bases().clone(), None),
        };
        let astray = self.strayed_from(access, &bases)?;
        let is_void = |seen: &ChainPosition| {
            bases.iter().any(|(g, base)| seen.g < *g && seen.i > base.i)
                || is_too_early(&bases, seen)
                || astray.is_some_and(|g| seen.g < g)
                || opened.is_some_and(|opened| seen.g >= opened)
        };
        let found: Vec<(Vec<u8>, EntryRow)> = rows::scan(access.index, &[space::ENTRY])?;
        // A reform overrules committed records, yet its base voids no entry. So this order does not
        // lead to the base, and ends before that would show.
        let is_all_void =
            self.reforms.rival.is_some() && !found.iter().any(|(_, row)| is_void(&row.seen));
        // Each entry contains its predecessor's hash, so all entries after a void one are void.
        let rows = found.into_iter().map(|(_, row)| row);
        let rows = rows.skip_while(|row| !is_all_void && !is_void(&row.seen));
        let void =
            rows.map(|EntryRow { seen, body, location, .. }| VoidPlace { seen, body, location });
        Ok(void.skip_while(|one| self.is_shared(members, &one.seen, &one.body)).collect())
    }

    /// The generation of a reform whose base conflicts with this order, or is known not to follow
    /// from it. The sequencer equivocated at an unknown position, so all earlier entries are
    /// fetched again.
    fn strayed_from(
        &self,
        access: &Access,
        bases: &BTreeMap<u64, ChainPosition>,
    ) -> Result<Option<u64>> {
        let end = self.end;
        for (g, base) in bases.iter().filter(|(g, base)| end.g < **g && base.i > 0) {
            let row: Option<EntryRow> = rows::get(access.index, &rows::entry_key(base.i))?;
            let short = self.reforms.strayed && base.i > end.i;
            if short || row.is_some_and(|row| row.seen != *base && row.seen.g < *g) {
                return Ok(Some(*g));
            }
        }
        Ok(None)
    }

    /// Notes that committed entries do not follow the local order. If that ends before a reform's
    /// base, it is fetched again.
    pub(crate) fn note_stray_order(&mut self, members: &Membership) -> bool {
        let end = self.end;
        let ahead = |(g, base): (&u64, &ChainPosition)| end.g < *g && base.i > end.i;
        let is_abandoned = members.reform_bases().iter().any(ahead);
        // Pruned entries cannot be fetched again.
        let strays = is_abandoned && end.i >= self.first_position();
        if is_abandoned && !strays {
            self.note_dead_end();
        }
        self.reforms.strayed |= strays;
        self.reforms.rewinds |= strays;
        strays
    }

    /// Whether two reforms that start one generation at one base both start with this entry. Their
    /// common records are sequenced first, and so have the same hashes.
    fn is_shared(&self, members: &Membership, seen: &ChainPosition, body: &EntryBody) -> bool {
        let (Some(rival), EntryBody::Control { record }) = (&self.reforms.rival, body) else {
            return false;
        };
        let theirs = reforms_of(rival.log.chain_from(rival.fork + 1));
        let base = members.reform_bases().get(&seen.g);
        base.is_some()
            && base == theirs.get(&seen.g)
            && members.height_of(record).is_some_and(|height| height <= rival.fork)
    }

    /// Whether this replica is at the reform's base, or has continued from it.
    pub(super) fn stands_at(&self, base: ChainPosition, generation: u64) -> bool {
        (self.end == base && self.applied == base) || self.end.g == generation
    }

    /// Whether this replica has just reached the base from which it is to sequence.
    pub(crate) fn may_begin(&self, members: &Membership) -> bool {
        self.role == Role::Follower
            && members.governing().is_some_and(|reform| {
                reform.voters.contains(&members.device())
                    && self.stands_at(reform.base, reform.generation)
            })
    }

    /// Notes that records `left` the chain. A reform among them that arrived in this batch has
    /// voided nothing yet, but a replay sees records one by one and would rewind at it. So this
    /// replica rewinds now, while a peer is connected that can resend the voided entries.
    pub(crate) fn note_passing_reform(&mut self, members: &Membership, left: &[Cid]) {
        if members.has_reform(left.iter().filter(|cid| !members.is_durable(cid))) {
            self.request_rewind();
        }
    }

    /// Whether the entries that start a reform's generation belong to the winning reform: they must
    /// first sequence the records up to it. A voter may have started that generation for another
    /// reform too.
    pub(crate) fn starts_with_reform(
        &self,
        members: &Membership,
        access: &Access,
        placed: &[OrderedEntry],
    ) -> Result<bool> {
        let Some(reform) = members.governing() else { return Ok(true) };
        let held = self.records_behind(access, reform.base)?;
        let new = placed.iter().filter(|one| one.entry.g == reform.generation);
        for body in held.iter().chain(new.map(|one| &one.entry.body)) {
            let EntryBody::Control { record } = body else { return Ok(false) };
            if members.height_of(record).is_none() {
                return Ok(false);
            }
            if members.control().record(record).and_then(as_reform) == Some(reform) {
                return Ok(true);
            }
        }
        Ok(true)
    }

    /// The control entries that follow `base` in a later generation.
    fn records_behind(&self, access: &Access, base: ChainPosition) -> Result<Vec<EntryBody>> {
        let mut bodies = Vec::new();
        for i in base.i.saturating_add(1)..=self.end.i {
            let row: Option<EntryRow> = rows::get(access.index, &rows::entry_key(i))?;
            match row.filter(|row| row.seen.g > base.g).map(|row| row.body) {
                Some(body @ EntryBody::Control { .. }) => bodies.push(body),
                _ => break,
            }
        }
        Ok(bodies)
    }

    /// Decides from the durable state whether this replica must rewind.
    pub(crate) fn settle_reform(&mut self, members: &Membership, access: &Access) -> Result<()> {
        self.reforms.rewinds |= self.must_rewind(members, access)?;
        Ok(())
    }

    /// Whether a known reform, durable or only staged, voids part of this replica's order.
    pub(crate) fn must_rewind(&self, members: &Membership, access: &Access) -> Result<bool> {
        Ok(self.reforms.rival.is_some()
            || members.is_fenced(&self.end)
            || is_too_early(members.reform_bases(), &self.end)
            || self.waits_behind_fence(members, access)?
            || self.strayed_from(access, members.reform_bases())?.is_some())
    }

    /// Whether the local order continues past a reform's base, up to a losing reform that started
    /// the same generation. Applying it would show that, but the events of earlier entries may be
    /// lost for good.
    fn waits_behind_fence(&self, members: &Membership, access: &Access) -> Result<bool> {
        for (_, base) in members.reform_bases().range(self.applied.g + 1..) {
            let row: Option<EntryRow> =
                rows::get(access.index, &rows::entry_key(base.i.saturating_add(1)))?;
            if row.is_some_and(|row| members.is_fenced(&row.seen)) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether nothing may be sequenced until the driver has rewound.
    pub(crate) fn is_rewinding(&self) -> bool {
        self.reforms.rewinds || self.reforms.rival.is_some()
    }

    /// Finds the stored ranges that a rewind voided. They are sequenced first, in their earlier
    /// order.
    pub(crate) fn find_repeated(&mut self, access: &Access) -> Result<()> {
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

    /// The base for a reform by this replica: the newest certified position that is fully applied.
    pub(crate) fn reform_base(
        &self,
        members: &Membership,
        access: &Access,
    ) -> Result<ChainPosition> {
        if self.applied == self.end {
            return Ok(self.end);
        }
        for i in (1..=self.applied.i).rev() {
            let found: Option<Certificate> = rows::get(access.index, &rows::certificate_key(i))?;
            if let Some(certificate) = found {
                return Ok(certificate.seen);
            }
        }
        Ok(rhizome_cluster::genesis_chain(&members.control().genesis().identity_id()))
    }

    /// How far each log is, or was, sequenced by entries that were not applied here.
    pub(crate) fn sequenced_but_unapplied(&self, access: &Access) -> Result<Knowledge> {
        let mut bodies: Vec<EntryBody> = self.reforms.void_bodies().cloned().collect();
        for i in self.applied.i + 1..=self.end.i {
            let row: Option<EntryRow> = rows::get(access.index, &rows::entry_key(i))?;
            bodies.extend(row.map(|row| row.body));
        }
        let mut placed = Knowledge::new();
        for body in bodies {
            if let EntryBody::Range { log, head, .. } = body {
                let to = placed.entry(log).or_default();
                *to = head.seq.max(*to);
            }
        }
        Ok(placed)
    }

    /// The last event of `log` whose position a reform voided, or 0.
    pub(crate) fn last_voided(&self, log: &LogId) -> u64 {
        let voided = self.reforms.void_bodies().filter_map(|body| match body {
            EntryBody::Range { log: of, head, .. } if of == log => Some(head.seq),
            _ => None,
        });
        voided.max().unwrap_or(0)
    }

    /// Notes the winning control branch, which forks at height `fork`. The driver must rewind.
    pub(crate) fn set_rival(&mut self, fork: u64, log: ControlLog) {
        self.reforms.rival = Some(Rival { fork, log });
    }
}

/// The first generation that began on this replica's branch after the fork.
fn opened_after(members: &Membership, rival: &Rival) -> Option<u64> {
    let before = rival.log.committed_state().generation();
    let mut begun =
        members.control().chain_from(rival.fork + 1).into_iter().filter_map(generation_of);
    begun.find(|generation| *generation > before)
}

/// Whether a position precedes the start of its generation, and so belongs to a losing reform with
/// the same generation.
fn is_too_early(bases: &BTreeMap<u64, ChainPosition>, seen: &ChainPosition) -> bool {
    bases.get(&seen.g).is_some_and(|base| (1..=base.i).contains(&seen.i))
}
