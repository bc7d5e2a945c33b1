//! [`Peers`]: the sessions with the identity's other devices.
//!
//! A peer proved its key when it connected; here it must also be a live device of the identity. A
//! device we do not know yet may show the control records that admit it, and nothing else.
//!
//! In this folder:
//!
//! - `message`: the messages between two replicas
//! - `hello`: the handshake
//! - `log_sources`: which peer sends which log, so that each event arrives once
//! - `backlogs`: one source for a long backlog
//! - `checkpoint_positions`: where order messages to a host end
//! - `offers`: which pin sets a peer is offered, and when
//! - `reach`: which devices are reachable through which peer
//! - `set_digests`: comparing the sets of two devices without listing them
//! - `verified_run`: runs that the driver verified on another thread

pub(crate) mod backlogs;
mod checkpoint_positions;
pub(crate) mod hello;
pub(crate) mod log_sources;
pub(crate) mod message;
pub(crate) mod offers;
pub(crate) mod reach;
pub(crate) mod set_digests;
pub(crate) mod verified_run;

use crate::checkpoints::bootstrap::send_base;
use crate::equivocation::forked_order::request_order_from;
use crate::logs::read::pack_order_of_one_set;
use crate::order::{ENTRIES_MAX, Role};
use crate::peers::backlogs::{Backlog, Standby};
use crate::peers::checkpoint_positions::CheckpointPositions;
use crate::peers::offers::Offers;
use crate::peers::set_digests::{COMPARED_SETS_MIN, SetExchange};
use crate::pins::fetch::Pace;
use crate::{
    CloseReason, ControlHead, Effect, Hello, Io, Logs, Membership, Message, Order, Queue,
    ReplicaKeys, Result, WANT_MAX,
};
use rhizome_block::planted::{Bug, planted};
use rhizome_block::{Cid, Gather};
use rhizome_cluster::Certificate;
use rhizome_identity::DeviceId;
use rhizome_log::{
    ChainPosition, EVENTS_UNDER_WAY_MAX, LogId, Session, SessionEffect, SessionInput,
};
use serde_bytes::ByteBuf;
use std::collections::{BTreeMap, BTreeSet};

/// Most control records of one message; an identity that needs more sends several.
pub(crate) const CONTROL_RECORDS_MAX: usize = 512;

/// Bytes of control records with which a message is full: a frame carries 4 MiB, and a record may
/// have one.
const CONTROL_BYTES: usize = 2 << 20;

/// Whether a message holds as many control records as fit: more may follow.
pub(crate) fn is_full(records: &[ByteBuf]) -> bool {
    let bytes = || records.iter().map(|record| record.len()).sum::<usize>();
    records.len() >= CONTROL_RECORDS_MAX || bytes() >= CONTROL_BYTES
}

/// Messages that show control records, in their order.
pub(crate) fn in_messages(
    records: impl IntoIterator<Item = ByteBuf>,
) -> impl Iterator<Item = Message> {
    let mut messages: Vec<Vec<ByteBuf>> = Vec::new();
    for record in records {
        match messages.last_mut().filter(|records| !is_full(records)) {
            Some(records) => records.push(record),
            None => messages.push(vec![record]),
        }
    }
    messages.into_iter().map(|records| Message::Control { records })
}

/// Most unacknowledged entries in flight to a peer.
pub(crate) const ENTRIES_UNDER_WAY_MAX: u64 = 8 * ENTRIES_MAX as u64;

/// How far a voter may lag before another voter sends it the order. Raft normally replicates it, so
/// sessions step in only if that fails or takes too long ([`Peers::bridge_order`]).
const FELLOW_LAG_MAX: u64 = 64;

/// One connected device. Other modules get only shared references to it.
#[derive(Clone, Debug)]
pub(crate) struct Peer {
    /// It said hello and belongs to the identity.
    pub greeted: bool,
    /// Its connection has stalled, and it has said nothing since.
    pub is_stalled: bool,
    /// We have sent it a hello, or begun the comparison of sets that ends with one.
    pub hello_sent: bool,
    /// What to ship it.
    pub session: Session,
    /// How far it holds the order.
    pub order_at: u64,
    /// How far it said that it holds the order when it said hello.
    pub order_end: ChainPosition,
    /// How far entries were sent.
    pub order_sent: u64,
    /// Its control head.
    pub control: Option<ControlHead>,
    /// The newest record that it had when it said hello.
    pub control_end: Option<Cid>,
    /// Sets of blocks it holds.
    pub kept: BTreeSet<Cid>,
    /// The comparison of sets, until its hello.
    pub sets: SetExchange,
    /// Those that it is offered.
    pub offers: Offers,
    /// How far the order was when it was last told.
    pub order_announced: u64,
    /// Logs it was told to send no more of.
    pub enough: BTreeSet<LogId>,
    /// Heads of those that it told and that are not here yet.
    pub promised: BTreeMap<LogId, u64>,
    /// The backlogs that it is the source of.
    pub backlogs: Vec<Backlog>,
    /// The backlogs that it holds and another peer is the source of.
    pub standby: Vec<Standby>,
    /// It was shown control records that lost.
    pub losing_records_sent: bool,
    /// It was shown where the journal begins here.
    pub base_sent: bool,
    /// How blocks of sets come from it.
    pub pace: Pace,
    /// Blocks it was asked for, to see whether it has them.
    pub audited: BTreeSet<Cid>,
    /// Whom it said that it reaches.
    pub reaches: BTreeSet<DeviceId>,
    /// How far it said that the order goes there.
    pub reached_order: u64,
    /// Whom it was told that we reach.
    pub reach_sent: Vec<DeviceId>,
    /// How far it was told that the order goes there.
    pub reached_order_sent: u64,
    /// Its hello, until it is known.
    pub hello: Option<Hello>,
}

impl Peer {
    pub(crate) fn new(me: DeviceId) -> Self {
        Self {
            greeted: false,
            is_stalled: false,
            hello_sent: false,
            session: Session::of(me),
            order_at: 0,
            order_end: ChainPosition::default(),
            order_sent: 0,
            order_announced: 0,
            enough: BTreeSet::new(),
            promised: BTreeMap::new(),
            backlogs: Vec::new(),
            standby: Vec::new(),
            control: None,
            control_end: None,
            kept: BTreeSet::new(),
            sets: SetExchange::default(),
            offers: Offers::default(),
            losing_records_sent: false,
            base_sent: false,
            pace: Pace::FIRST,
            audited: BTreeSet::new(),
            reaches: BTreeSet::new(),
            reached_order: 0,
            reach_sent: Vec::new(),
            reached_order_sent: 0,
            hello: None,
        }
    }

    fn holds_order(&mut self, i: u64) {
        self.order_at = self.order_at.max(i);
        self.order_sent = self.order_sent.max(i);
    }
}

/// The connected devices, and what is known of those that have disconnected.
#[cfg_attr(feature = "fuzz", derive(Clone))]
pub(crate) struct Peers {
    device: DeviceId,
    peers: BTreeMap<DeviceId, Peer>,
    checkpoint_positions: CheckpointPositions,
    /// The peer that last sent new events of each log.
    log_sources: BTreeMap<LogId, DeviceId>,
    /// The heads that disconnected devices last announced.
    last_heads: BTreeMap<DeviceId, BTreeMap<LogId, u64>>,
    /// The positions of devices that disconnected while on a voided part of the order.
    left_behind: BTreeMap<DeviceId, ChainPosition>,
    /// Peers whose data was refused until the control log changes. They get a new hello then.
    retry_after_control: BTreeSet<DeviceId>,
    /// The disk is full, so the driver refuses events from peers.
    is_disk_full: bool,
    /// The driver has stepped [`crate::Input::TimerStarted`].
    has_timer: bool,
    /// With this many sets, a handshake compares digests.
    compared_sets_min: usize,
}

impl Peers {
    pub(crate) fn new(device: DeviceId) -> Self {
        Self {
            device,
            peers: BTreeMap::new(),
            checkpoint_positions: CheckpointPositions::default(),
            log_sources: BTreeMap::new(),
            last_heads: BTreeMap::new(),
            left_behind: BTreeMap::new(),
            retry_after_control: BTreeSet::new(),
            is_disk_full: false,
            has_timer: false,
            compared_sets_min: COMPARED_SETS_MIN,
        }
    }

    pub(crate) fn device(&self) -> DeviceId {
        self.device
    }

    pub(crate) fn get(&self, device: &DeviceId) -> Option<&Peer> {
        self.peers.get(device)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&DeviceId, &Peer)> {
        self.peers.iter()
    }

    pub(crate) fn devices(&self) -> impl Iterator<Item = &DeviceId> {
        self.peers.keys()
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &Peer> {
        self.peers.values()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.peers.is_empty()
    }

    pub(crate) fn is_connected(&self, device: &DeviceId) -> bool {
        self.peers.contains_key(device)
    }

    /// Asks the peer for its data again once the control log has changed.
    pub(crate) fn retry_later(&mut self, device: DeviceId) {
        self.retry_after_control.insert(device);
    }

    pub(crate) fn receive_order_position(
        &mut self,
        keys: &ReplicaKeys,
        members: &Membership,
        order: &Order,
        io: &mut Io,
        device: DeviceId,
        seen: ChainPosition,
    ) -> Result<()> {
        if order.contradicts(members, io.access, &seen)? {
            return request_order_from(members, order, self, io, device, seen.i / 2);
        }
        let Some(peer) = self.peers.get_mut(&device) else { return Ok(()) };
        if seen.i < peer.order_at {
            // The peer is searching for the last common position.
            (peer.order_at, peer.order_sent) = (seen.i, seen.i);
            return self.ship_order(keys, members, order, io, device);
        }
        peer.holds_order(seen.i);
        self.ship_order_if_due(keys, members, order, io, device)
    }

    /// The devices that have sent a hello.
    pub(crate) fn greeted(&self) -> Vec<DeviceId> {
        let greeted = |(device, peer): (&DeviceId, &Peer)| peer.greeted.then_some(*device);
        self.peers.iter().filter_map(greeted).collect()
    }

    /// Sends a peer the entries that it lacks, unless Raft will.
    pub(crate) fn ship_order_if_due(
        &mut self,
        keys: &ReplicaKeys,
        members: &Membership,
        order: &Order,
        io: &mut Io,
        device: DeviceId,
    ) -> Result<()> {
        let Some(peer) = self.peers.get(&device) else { return Ok(()) };
        let lag = order.end().i.saturating_sub(peer.order_at);
        let brought = peer.order_at >= order.control_at() && order.votes_with(members, &device);
        let is_bridge = order.role() == Role::Voter { leading: false };
        if lag < FELLOW_LAG_MAX && brought && !(is_bridge && peer.order_sent < order.spread_to()) {
            Ok(())
        } else {
            self.ship_order(keys, members, order, io, device)
        }
    }

    /// Sends other voters the entries that they have not acknowledged. They usually have them, but
    /// two devices behind NAT may reach only the cloud peer, and one of them may lead. The leader
    /// sends only its position.
    pub(crate) fn bridge_order(
        &mut self,
        keys: &ReplicaKeys,
        members: &Membership,
        order: &mut Order,
        io: &mut Io,
    ) -> Result<()> {
        if order.is_rewinding() {
            return Ok(());
        }
        // Staged entries follow once they are durable.
        order.note_spread();
        self.sync_order(keys, members, order, io)
    }

    /// Sends each peer the entries that it lacks and will not receive through Raft.
    pub(crate) fn sync_order(
        &mut self,
        keys: &ReplicaKeys,
        members: &Membership,
        order: &Order,
        io: &mut Io,
    ) -> Result<()> {
        for device in self.greeted() {
            self.ship_order_if_due(keys, members, order, io, device)?;
            self.send_order_position(members, order, device, io.effects);
        }
        Ok(())
    }

    /// Sends a peer the local end of the order, unless entries just did. Another voter gets it only
    /// occasionally.
    pub(crate) fn send_order_position(
        &mut self,
        members: &Membership,
        order: &Order,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) {
        let (seen, fellow) = (order.end(), order.votes_with(members, &device));
        let Some(peer) = self.peers.get_mut(&device) else { return };
        let now_and_then =
            fellow && peer.order_announced >= order.control_at().max(order.spread_to());
        let due = peer.order_announced + if now_and_then { FELLOW_LAG_MAX / 4 } else { 1 };
        if order.role() == Role::Sequencer || seen.i < due {
            return;
        }
        peer.order_announced = seen.i;
        effects.push(Effect::Send(device, Message::OrderAt { seen }));
    }

    /// Sends the entries that the peer lacks: one generation per message, and a bounded number in
    /// flight.
    pub(crate) fn ship_order(
        &mut self,
        keys: &ReplicaKeys,
        members: &Membership,
        order: &Order,
        io: &mut Io,
        device: DeviceId,
    ) -> Result<()> {
        loop {
            let Some(peer) = self.peers.get(&device) else { return Ok(()) };
            let (from, under_way) = (peer.order_sent, peer.order_sent - peer.order_at);
            if from >= order.end().i || under_way >= ENTRIES_UNDER_WAY_MAX {
                return Ok(());
            }
            let checkpoint = match members.is_keyless(&device) {
                true => self.checkpoint_positions.first_after(io.access, from)?,
                false => None,
            };
            let packed = pack_order_of_one_set(members, io.access, from, checkpoint)?;
            let Some((entries, certificate)) = packed else {
                return send_base(keys, members, order, self, io, device);
            };
            let to = certificate.seen.i;
            // Each voter change ends a message, and thousands would overflow the send queue.
            let is_short = entries.len() < 4 && to < order.end().i;
            if is_short && under_way >= ENTRIES_UNDER_WAY_MAX / 4 {
                return Ok(());
            }
            if let Some(peer) = self.peers.get_mut(&device) {
                (peer.order_sent, peer.order_announced) = (to, to);
            }
            members.send_lost(io.access, device, &entries, io.effects)?;
            io.send(device, Message::Order { entries, certificate });
        }
    }

    /// Notes the manifest of a set that was stored.
    pub(crate) fn note_set(&mut self, manifest: &[u8]) {
        self.checkpoint_positions.note(manifest);
    }

    /// Sends a peer the records it lacks.
    pub(crate) fn send_control(
        &mut self,
        members: &Membership,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) {
        let ours = members.control_head();
        let Some(peer) = self.peers.get_mut(&device) else { return };
        let theirs = peer.control.unwrap_or(ControlHead { height: 0, record: ours.record });
        if theirs == ours {
            return;
        }
        peer.control = Some(ours);
        let on_our_chain =
            theirs.height == 0 || members.control().cid_at(theirs.height) == Some(theirs.record);
        let from = if on_our_chain { theirs.height + 1 } else { 1 };
        members.send_records(device, from, effects);
    }

    pub(crate) fn close_removed(&mut self, members: &Membership, effects: &mut Vec<Effect>) {
        if planted(Bug::RemovedStaysConnected) {
            return;
        }
        let state = members.state();
        let removed = |device: &DeviceId| state.device(device).is_some_and(|one| !one.is_live());
        // A peer that has not been greeted may still send the records that enroll it.
        let greeted = self.peers.iter().filter(|(_, peer)| peer.hello_sent || peer.greeted);
        let gone: Vec<DeviceId> =
            greeted.map(|(device, _)| *device).filter(|device| removed(device)).collect();
        for device in gone {
            self.peers.remove(&device);
            members.send_removal(device, effects);
            effects.push(Effect::Close(device, CloseReason::Revoked));
        }
    }

    /// Sends the losing records to every peer, if there are new ones.
    pub(crate) fn forward_losing_records(
        &mut self,
        members: &mut Membership,
        effects: &mut Vec<Effect>,
    ) {
        if !members.take_losing_news() {
            return;
        }
        let peers: Vec<DeviceId> = self.peers.keys().copied().collect();
        for device in peers {
            // Our hello may have named one of them as the head, and the peer may be waiting for it.
            let is_met = |peer: &&mut Peer| peer.greeted || peer.hello_sent;
            if let Some(peer) = self.peers.get_mut(&device).filter(is_met) {
                peer.losing_records_sent = false;
                self.send_losing_records(members, device, effects);
            }
        }
    }

    /// Whether no connected member has announced its order.
    ///
    /// `Order::peer_announced_more` holds only while the connection lasts. A restored host can
    /// lose it before the order arrives, and always does when it starts from a checkpoint. Waiting
    /// delays no commit, because no device could receive the entries. A space's host is exempt: it
    /// must commit a join before the new member connects.
    pub(crate) fn is_isolated(&self, members: &Membership) -> bool {
        let has_announced = |(device, peer): (&DeviceId, &Peer)| {
            peer.greeted || peer.hello.is_some() && members.state().is_live(device)
        };
        !members.state().is_space() && !self.peers.iter().any(has_announced)
    }

    /// Resends the control log to a peer that follows an outdated generation.
    pub(crate) fn resend_control(
        &mut self,
        members: &Membership,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) {
        tracing::info!(peer = %device.short(), "peer is on an outdated generation");
        if let Some(peer) = self.peers.get_mut(&device) {
            peer.control = None;
        }
        self.send_control(members, device, effects);
    }

    pub(crate) fn is_left_behind(&self, members: &Membership, device: &DeviceId) -> bool {
        let connected = self.peers.get(device).filter(|peer| peer.greeted);
        let end = connected.map(|peer| &peer.order_end).or(self.left_behind.get(device));
        end.is_some_and(|end| members.is_fenced(end))
    }

    /// Sends the losing records once: a peer may refuse a run because its epoch is on a losing
    /// branch.
    pub(crate) fn send_losing_records(
        &mut self,
        members: &Membership,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) {
        let Some(peer) = self.peers.get_mut(&device) else { return };
        if !members.has_losing_records() || std::mem::replace(&mut peer.losing_records_sent, true) {
            return;
        }
        members.send_all_losing_records(device, effects);
    }

    /// Sends new attestations to every peer.
    pub(crate) fn broadcast_seals(&self, news: &[Vec<u8>], effects: &mut Vec<Effect>) {
        if news.is_empty() {
            return;
        }
        let seals: Vec<ByteBuf> = news.iter().cloned().map(ByteBuf::from).collect();
        for (device, _) in self.peers.iter().filter(|(_, peer)| peer.greeted) {
            effects.push(Effect::Send(*device, Message::Seals { seals: seals.clone() }));
        }
    }

    /// Requests blocks from a peer to check that it has them. It sends no response for missing
    /// ones.
    pub(crate) fn audit(&mut self, device: DeviceId, cids: Vec<Cid>, effects: &mut Vec<Effect>) {
        let Some(peer) = self.peers.get_mut(&device).filter(|peer| peer.greeted) else { return };
        peer.audited = cids.iter().copied().take(WANT_MAX).gather();
        effects.push(Effect::Send(device, Message::WantBlocks { cids }));
    }

    /// The unacknowledged data in flight to each peer. The last message may exceed the limit.
    pub(crate) fn in_flight_queues(&self) -> impl Iterator<Item = Queue> {
        self.peers.values().flat_map(|peer| {
            let entries = peer.order_sent.saturating_sub(peer.order_at);
            let max = ENTRIES_UNDER_WAY_MAX + ENTRIES_MAX as u64;
            let events = peer.session.under_way();
            let events_max = EVENTS_UNDER_WAY_MAX + rhizome_log::RUN_EVENTS_MAX as u64;
            [
                Queue { name: "entries under way to a peer", held: entries, max },
                Queue { name: "events under way to a peer", held: events, max: events_max },
            ]
        })
    }

    /// Forgets a connection, and notes what the device had announced.
    pub(crate) fn disconnect(&mut self, members: &Membership, logs: &Logs, device: DeviceId) {
        let Some(peer) = self.peers.remove(&device).filter(|peer| peer.greeted) else { return };
        if members.is_fenced(&peer.order_end) {
            self.left_behind.insert(device, peer.order_end);
            return;
        }
        let held = logs.ids().map(|log| (*log, peer.session.theirs(log)));
        self.last_heads.insert(device, held.gather());
    }

    pub(crate) fn events_shared_with(&self, logs: &Logs, device: &DeviceId) -> u64 {
        let theirs = |log: &LogId| match self.last_heads.get(device) {
            Some(heads) => heads.get(log).copied(),
            None => self.peers.get(device).map(|peer| peer.session.theirs(log)),
        };
        let shared = logs.ids().filter_map(|log| Some(theirs(log)?.min(logs.held(log))));
        shared.fold(0, u64::saturating_add)
    }

    /// The announced heads of disconnected members.
    pub(crate) fn disconnected(
        &self,
        members: &Membership,
    ) -> impl Iterator<Item = (&DeviceId, &BTreeMap<LogId, u64>)> {
        let state = members.state();
        self.last_heads.iter().filter(|(device, _)| state.is_live(device))
    }

    /// Notes that a message arrived from the peer, which is therefore not stalled.
    pub(crate) fn note_received(&mut self, device: DeviceId, now_ms: u64) {
        if let Some(peer) = self.peers.get_mut(&device) {
            peer.session.heard_at(now_ms);
            peer.is_stalled = false;
        }
    }

    /// Notes that the peer holds the order up to `certificate`, unless a reform voided it.
    pub(crate) fn note_order(
        &mut self,
        members: &Membership,
        device: DeviceId,
        certificate: &Certificate,
    ) {
        let counts = !members.is_fenced(&certificate.seen);
        if let Some(peer) = self.peers.get_mut(&device).filter(|_| counts) {
            peer.holds_order(certificate.seen.i);
        }
    }

    /// Steps the sync session with the peer, if it is connected.
    pub(crate) fn step_session(
        &mut self,
        device: DeviceId,
        input: SessionInput,
    ) -> Vec<SessionEffect> {
        self.peers.get_mut(&device).map(|peer| peer.session.step(input)).unwrap_or_default()
    }

    pub(crate) fn mark_base_sent(&mut self, device: DeviceId) {
        self.peers.entry(device).and_modify(|peer| peer.base_sent = true);
    }

    /// Each peer's block transfer window.
    pub(crate) fn paces_mut(&mut self) -> impl Iterator<Item = (&DeviceId, &mut Pace)> {
        self.peers.iter_mut().map(|(device, peer)| (device, &mut peer.pace))
    }

    /// Whether the peer was being audited for this block, which it has now sent.
    pub(crate) fn pass_audit(&mut self, device: DeviceId, cid: &Cid) -> bool {
        self.peers.get_mut(&device).is_some_and(|peer| peer.audited.remove(cid))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_records_of_a_mebibyte_go_into_messages_that_a_frame_carries() {
        let records = || (0..7).map(|n| ByteBuf::from(vec![n; (1 << 20) - 1]));
        let mut shown = Vec::new();
        for message in in_messages(records()) {
            assert!(message.to_bytes().unwrap().len() < 4 << 20);
            let Message::Control { records } = message else { panic!("no control records") };
            shown.extend(records);
        }
        assert_eq!(shown, records().collect::<Vec<_>>());
        assert_eq!(in_messages((0..1025).map(|_| ByteBuf::from(vec![0]))).count(), 3);
        assert_eq!(in_messages([]).count(), 0);
    }
}
