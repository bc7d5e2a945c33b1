//! A missing tail: the disk may lack the last of what this device signed, and nothing is signed a
//! second time before those who may remember it were heard, the *witnesses*.
//!
//! Segments that were changed, or that are read without the index that knew their end, may lack a
//! tail that this device signed and others hold. While in doubt it goes on in new incarnations of
//! its logs, and as the one voter it places nothing. The doubt ends once every other device that
//! counts was met and everything it holds of ours is here; a device that is alone has nobody to
//! ask, and whom only a removed device let in is not waited for. It outlives a restart as a row of
//! the index.
//!
//! Cloud peers never meet, so one does not wait for another: what that has of it came through a
//! device, which is heard. Where one is neither heard nor waited for, only the other may remember.
//!
//! In a space, members' devices sync through the voter and may never meet, so only it is awaited.
//!
//! Who is lost for good is never met. What a reform begins that was signed here since is no place
//! where something was placed before: there this device orders, however much it doubts.

use crate::control::belongs;
use crate::control::fences::as_reform;
use crate::logs::incarnations::random_for;
use crate::peers::Peer;
use crate::rows::{self, space};
use crate::{Access, Damage, Forks, Logs, Membership, Order, Peers, Result};
use rhizome_block::{Cid, Gather};
use rhizome_identity::DeviceId;
use rhizome_log::{LogId, LogTag};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// By how much at most an incarnation is greater than the newest that is left: so far beyond those
/// that may be forgotten that none is met by accident.
const INCARNATIONS_SKIPPED_MAX: u32 = 1 << 20;

/// What outlives a restart.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct MissingTailRow {
    /// Devices that the driver knows of; the record that admits one may be forgotten, too.
    known: BTreeSet<DeviceId>,
    /// Those that were not said to be away when it began: they are waited for also if they are
    /// since, for nobody else may remember.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    awaited: Option<BTreeSet<DeviceId>>,
    /// The reform that was signed here since, if one was.
    reform: Option<Cid>,
}

/// A tail that may be missing, and whom of the witnesses was heard.
#[derive(Clone, Debug, Default)]
pub(crate) struct MissingTail {
    row: MissingTailRow,
    /// Those of which everything is here.
    heard: BTreeSet<DeviceId>,
    /// Apps whose log of this device goes on in a new incarnation already.
    renewed: BTreeSet<LogTag>,
}

impl MissingTail {
    /// Loads the stored suspicion.
    pub(crate) fn open(access: &Access) -> Result<Option<Self>> {
        let row: Option<MissingTailRow> = rows::get(access.index, &[space::MISSING_TAIL])?;
        Ok(row.map(|row| Self { row, ..Self::default() }))
    }
}

impl Damage {
    pub(crate) fn suspect_missing_tail(&mut self, access: &mut Access, known: BTreeSet<DeviceId>) {
        let row = MissingTailRow { known, ..MissingTailRow::default() };
        rows::put(access, vec![space::MISSING_TAIL], &row);
        self.missing_tail = Some(MissingTail { row, ..MissingTail::default() });
    }

    pub(crate) fn missing_tail_row(&self) -> Option<Vec<u8>> {
        rhizome_block::encode(&self.missing_tail.as_ref()?.row).ok()
    }

    /// Notes which devices to wait for, once the control log is complete enough to show who is
    /// dormant.
    pub(crate) fn note_awaited(
        &mut self,
        members: &Membership,
        order: &Order,
        peers: &Peers,
        access: &mut Access,
    ) {
        let state = members.state();
        let here = state.devices().filter(|(_, one)| one.is_live() && !one.dormant);
        let here: BTreeSet<DeviceId> = here.map(|(device, _)| device).gather();
        let has_gaps = members.has_gaps(order, peers);
        if let Some(tail) = &mut self.missing_tail
            && tail.row.awaited.is_none()
            && !has_gaps
        {
            tail.row.awaited = Some(here);
            rows::put(access, vec![space::MISSING_TAIL], &tail.row);
        }
    }

    /// Notes a record that this device just signed. If it is a reform that makes the device a
    /// voter, it starts a generation of which the device has lost nothing.
    pub(crate) fn note_signed(&mut self, members: &Membership, access: &mut Access, record: Cid) {
        let me = members.device();
        let reform = members.control().record(&record).and_then(as_reform);
        if let Some(tail) = &mut self.missing_tail
            && reform.is_some_and(|reform| reform.voters.contains(&me))
        {
            tail.row.reform = Some(record);
            rows::put(access, vec![space::MISSING_TAIL], &tail.row);
        }
    }

    /// Whether this device, as the sole voter, may have lost entries that it sequenced.
    pub(crate) fn may_lack_placed_entries(&self, members: &Membership) -> bool {
        let newest = || members.newest_reform().map(rhizome_identity::ControlRecord::cid);
        let begun = |tail: &MissingTail| tail.row.reform.is_some() && tail.row.reform == newest();
        self.missing_tail.as_ref().is_some_and(|tail| !begun(tail))
    }

    pub(crate) fn tail_witnesses(&self, members: &Membership) -> BTreeSet<DeviceId> {
        let Some(tail) = &self.missing_tail else { return BTreeSet::new() };
        let state = members.state();
        let counts = |device: &DeviceId| {
            let waited = tail.row.awaited.as_ref().is_some_and(|here| here.contains(device));
            state.device(device).is_none_or(|one| one.is_live() && (waited || !one.dormant))
        };
        let others =
            state.devices().map(|(device, _)| device).chain(tail.row.known.iter().copied());
        let (me, unauthorized_newcomers) = (members.device(), members.unauthorized_newcomers());
        let heard = |id: &DeviceId| tail.heard.contains(id) || unauthorized_newcomers.contains(id);
        let mut witnesses: BTreeSet<DeviceId> =
            others.filter(|id| *id != me && counts(id) && !heard(id)).gather();
        let is_host = |id: &DeviceId| state.device(id).is_some_and(|one| !one.holds_keys());
        let is_asked = |id: &DeviceId| tail.heard.contains(id) || witnesses.contains(id);
        if is_host(&me) && members.carriers().all(|id| is_asked(&id)) {
            witnesses.retain(|id| !is_host(id));
        }
        if state.space().is_some() && !is_host(&me) && !state.voters().contains(&me) {
            witnesses.retain(|id| state.voters().contains(id));
        }
        witnesses
    }

    /// Notes the peers that this device has caught up with, and ends the suspicion once none is
    /// left.
    pub(crate) fn settle_missing_tail(
        &mut self,
        members: &Membership,
        logs: &Logs,
        order: &Order,
        peers: &Peers,
        forks: &Forks,
        access: &mut Access,
    ) {
        if self.missing_tail.is_none() {
            return;
        }
        let (me, known) = (members.device(), members.state());
        // Entries after a gap may refer to any author's events.
        let places = self.has_entries_behind_gap();
        let counts = |log: &LogId, seq| {
            log.author == me || (places && belongs(known, log, seq) && !forks.is_known(log))
        };
        let ours = |theirs: &Peer| {
            let mut heads = theirs.session.announced().filter(|(log, seq)| counts(log, **seq));
            heads.all(|(log, seq)| logs.held(log) >= *seq)
        };
        // Its records may name another witness.
        let is_here = |record: Cid| members.has_placed(&record) || members.knows_record(&record);
        let whole = |theirs: &&Peer| {
            let has_records = theirs.control_end.is_some_and(is_here);
            theirs.greeted && has_records && theirs.order_at <= order.end().i && ours(theirs)
        };
        let heard = peers.iter().filter(|(_, peer)| whole(peer)).map(|(device, _)| *device);
        let heard: Vec<DeviceId> = heard.collect();
        if let Some(tail) = &mut self.missing_tail {
            tail.heard.extend(heard);
        }
        // Entries that this disk still has are about to be recovered.
        let goes_on = order.chain().end() != order.end();
        if self.tail_witnesses(members).is_empty() && !goes_on {
            tracing::info!("recovered all of this device's events from its peers");
            self.missing_tail = None;
            access.index.remove(vec![space::MISSING_TAIL]);
        }
    }

    /// How many incarnations to skip beyond the lowest one known to be free, if a log continues in
    /// a new one while the tail may be missing.
    pub(crate) fn incarnation_skip(&mut self, entropy: &[u8; 32], tag: LogTag) -> Option<u32> {
        if !self.missing_tail.as_mut()?.renewed.insert(tag) {
            return None;
        }
        Some(random_for(entropy, tag) % INCARNATIONS_SKIPPED_MAX)
    }
}
