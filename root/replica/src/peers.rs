//! Conversations with the identity's other devices.
//!
//! A peer proved its key when it connected; here it must also be a live device of the identity. A
//! device we do not know yet may show the control records that admit it, and nothing else.
//!
//! In this folder:
//!
//! - `message`: what two replicas say to each other
//! - `hello`: how they meet
//! - `transfer`: events and entries, read for a peer and taken from one
//! - `log_sources`: which peer brings which log, so that news is sent once
//! - `reach`: which devices are reached through which peer
//! - `support`: which optional formats each device can read
//! - `verified_run`: runs that the driver verified on another thread

pub(crate) mod hello;
pub(crate) mod log_sources;
pub(crate) mod message;
pub(crate) mod reach;
pub(crate) mod support;
pub(crate) mod transfer;
pub(crate) mod verified_run;

use crate::access::{Access, ReplicaError};
use crate::checkpoints::older_peers::Probe;
use crate::input::{CloseReason, Effect, Tick};
use crate::order::ENTRIES_MAX;
use crate::peers::message::{ControlHead, Hello, Message};
use crate::peers::verified_run::Contents;
use crate::pins::fetch::Pace;
use crate::pins::offers::{NAMES_MAX, Offers};
use crate::replica::{Replica, Role};
use rhizome_block::Cid;
use rhizome_block::planted::{Bug, planted};
use rhizome_cluster::{Certificate, Entry};
use rhizome_identity::DeviceId;
use rhizome_log::{ChainPosition, LogId, Run, RunSignature, Session, SessionEffect, SessionInput};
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

/// Most entries under way to a peer that has not said it stored them.
pub(crate) const ENTRIES_UNDER_WAY_MAX: u64 = 8 * ENTRIES_MAX as u64;

/// How far a voter may lag behind before a fellow voter sends it the order. The group itself brings
/// it, so the links are left alone until that does not work, or a moment has passed
/// ([`Replica::bridge_order`]).
const FELLOW_LAG_MAX: u64 = 64;

/// By how much an incarnation of our own that others tell of may be greater than the newest here:
/// some that were chosen in doubt ([`crate::damage::missing_tail`]).
const FORGOTTEN_INCARNATIONS_MAX: u32 = 16 << 20;

/// With so many logs of one app this device begins no other on somebody's mere word.
const UNPROVEN_LOGS_MAX: usize = 16;

/// Most apps of which a log of our own may be forgotten.
const FORGOTTEN_LOGS_MAX: usize = 4096;

/// One connected device.
#[derive(Clone, Debug)]
pub(crate) struct Peer {
    /// It said hello and belongs to the identity.
    pub greeted: bool,
    /// Its connection has stalled, and it has said nothing since.
    pub is_stalled: bool,
    /// We said hello to it.
    pub was_told: bool,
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
    /// Those that it is offered.
    pub offers: Offers,
    /// How far the order was when it was last told.
    pub order_told: u64,
    /// Logs it was told to send no more of.
    pub enough: BTreeSet<LogId>,
    /// Heads of those that it told and that are not here yet.
    pub promised: BTreeMap<LogId, u64>,
    /// It was shown control records that lost.
    pub shown_losing_records: bool,
    /// It was shown where the journal begins here.
    pub shown_base: bool,
    /// How blocks of sets come from it.
    pub pace: Pace,
    /// Whether it needs a flat manifest to start from a checkpoint.
    pub probe: Probe,
    /// Blocks it was asked for, to see whether it has them.
    pub audited: BTreeSet<Cid>,
    /// Whom it said that it reaches.
    pub reaches: BTreeSet<DeviceId>,
    /// How far it said that the order goes there.
    pub reached_order: u64,
    /// Whom it was told that we reach.
    pub reach_told: Vec<DeviceId>,
    /// How far it was told that the order goes there.
    pub reached_order_told: u64,
    /// Its hello, until it is known.
    pub hello: Option<Hello>,
}

impl Peer {
    pub(crate) fn new(me: DeviceId) -> Self {
        Self {
            greeted: false,
            is_stalled: false,
            was_told: false,
            session: Session::of(me),
            order_at: 0,
            order_end: ChainPosition::default(),
            order_sent: 0,
            order_told: 0,
            enough: BTreeSet::new(),
            promised: BTreeMap::new(),
            control: None,
            control_end: None,
            kept: BTreeSet::new(),
            offers: Offers::default(),
            shown_losing_records: false,
            shown_base: false,
            pace: Pace::FIRST,
            probe: Probe::Unused,
            audited: BTreeSet::new(),
            reaches: BTreeSet::new(),
            reached_order: 0,
            reach_told: Vec::new(),
            reached_order_told: 0,
            hello: None,
        }
    }

    fn holds_order(&mut self, i: u64) {
        self.order_at = self.order_at.max(i);
        self.order_sent = self.order_sent.max(i);
    }
}

impl Replica {
    pub(crate) fn control_head(&self) -> ControlHead {
        let state = self.control.state();
        ControlHead { height: state.height(), record: state.record() }
    }

    /// Handles a message. A run may come with its verified contents.
    pub(crate) fn receive(
        &mut self,
        tick: Tick,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        received: (Message, Option<Contents>),
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if let Some(peer) = self.peers.get_mut(&device) {
            peer.session.heard_at(tick.now_ms);
        }
        self.peer_said(access, device, received, effects)?;
        self.save_branch(tick, access)?;
        self.mend_restored_backup(tick, access, effects)
    }

    fn peer_said(
        &mut self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        (message, contents): (Message, Option<Contents>),
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let Some(peer) = self.peers.get_mut(&device) else { return Ok(()) };
        peer.is_stalled = false;
        if !self.control.state().is_live(&device) {
            return self.stranger_said(access, device, message, effects);
        }
        match message {
            Message::Hello(hello) => self.greet(access, device, hello, effects),
            Message::Introduce => {
                self.send_records(device, 1, effects);
                Ok(())
            }
            Message::Control { records } => self.take_control(access, device, records, effects),
            Message::Order { entries, certificate } => {
                self.order_said(access, device, &entries, certificate, effects)
            }
            Message::OrderAt { seen } => self.order_at(access, device, seen, effects),
            Message::Heads { heads } => self.heads_moved(access, device, heads, effects),
            Message::Run { run } => self.run_said(access, device, (run, contents), effects),
            Message::Enough { log } => {
                self.session_step(access, device, SessionInput::Enough(log), effects)
            }
            Message::Want { log, after } => {
                self.session_step(access, device, SessionInput::Wanted { log, after }, effects)
            }
            Message::Refused { log, held } => {
                tracing::debug!(peer = %device.short(), ?log, held, "peer refused a run");
                self.show_losing_records(device, effects);
                self.session_step(access, device, SessionInput::Refused(log), effects)
            }
            Message::Offer { manifest } => self.offered(access, device, &manifest, effects),
            Message::WantBlocks { cids } => self.send_blocks(access, device, &cids, effects),
            Message::Blocks { blocks } => self.take_blocks(access, device, blocks, effects),
            Message::Damaged { parts } => self.send_copies(access, device, &parts, effects),
            Message::Copies { blocks } if blocks.is_empty() && self.ends_probe(&device) => {
                self.show_base(access, device, effects)
            }
            Message::Copies { blocks } => self.take_copies(access, device, blocks, effects),
            Message::Seals { seals } => {
                let seals = self.take_support(access, device, seals, effects)?;
                self.take_seals(device, &seals, effects);
                Ok(())
            }
            Message::Begin { base, manifest, certificate } => {
                self.begin_said(access, device, &base, &manifest, certificate, effects)
            }
            Message::Checkpoint { manifest, certificate, required } => {
                self.take_checkpoint(access, device, (&manifest, certificate), required, effects)
            }
            Message::Releases { ids } => self.request_releases(access, device, &ids, effects),
            Message::WantReleases { ids } => self.send_releases(access, device, &ids, effects),
            Message::Release { block } => {
                self.take_release(device, &block, effects);
                Ok(())
            }
            Message::Kept { pins } => self.peer_kept(access, device, pins, effects),
            Message::Reach { devices, order } => {
                self.reach_said(device, devices, order, effects);
                Ok(())
            }
        }
    }

    fn order_said(
        &mut self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        entries: &[ByteBuf],
        certificate: Certificate,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        // One certificate may cover more than `ENTRIES_MAX`, where a voter passes places that it
        // signed for a reform that lost. The frame bounds them.
        let read: Result<Vec<Entry>, _> = entries.iter().map(|bytes| Entry::read(bytes)).collect();
        match read {
            Ok(entries) => {
                let counts = !self.is_fenced(&certificate.seen);
                if let Some(peer) = self.peers.get_mut(&device).filter(|_| counts) {
                    peer.holds_order(certificate.seen.i);
                }
                self.take_entries(access, device, &entries, certificate, effects)
            }
            Err(error) => {
                tracing::warn!(peer = %device.short(), %error, "refused entries");
                effects.push(Effect::Close(device, CloseReason::Misbehaved));
                Ok(())
            }
        }
    }

    fn order_at(
        &mut self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        seen: ChainPosition,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if self.contradicts(access, &seen)? {
            return self.go_back(access, device, seen.i / 2, effects);
        }
        let Some(peer) = self.peers.get_mut(&device) else { return Ok(()) };
        if seen.i < peer.order_at {
            // It looks for the last place that both hold.
            (peer.order_at, peer.order_sent) = (seen.i, seen.i);
            return self.ship_order(access, device, effects);
        }
        peer.holds_order(seen.i);
        self.keep_in_step(access, device, effects)
    }

    pub(crate) fn heads_moved(
        &mut self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        heads: Vec<(LogId, u64)>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if !self.is_untrusted_member(&device) {
            self.note_forgotten(&heads, None);
        }
        self.want_if_nobody_brings(device, &heads, effects);
        self.session_step(access, device, SessionInput::TheirsMoved(heads), effects)
    }

    /// A run says of its sender what heads would, unless it is of another branch of a forked log:
    /// then it may be shown as a proof, by somebody who does not hold it either.
    fn run_said(
        &mut self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        (run, contents): (Run, Option<Contents>),
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let (log, head) = (run.log, run.signature.head);
        let heads = vec![(log, head.seq)];
        // An unproven claim by another member could use up this member's log quota.
        let is_forged = log.author == self.device()
            && self.is_untrusted_member(&device)
            && (run.signature.log != log || run.signature.verify().is_err());
        if !self.forks.is_known(&log) && !is_forged {
            self.note_forgotten(&heads, Some(&run.signature));
        }
        if !self.has_already(access, device, log, head, effects)? {
            self.take_run(access, device, (run, contents), effects)?;
        }
        if self.forks.is_known(&log) && self.event_id(access, &log, head.seq)? != Some(head.id) {
            return Ok(());
        }
        self.session_step(access, device, SessionInput::TheirsMoved(heads), effects)
    }

    /// Looks for what this device wrote and does not hold. The signature of a run may prove it.
    fn note_forgotten(&mut self, heads: &[(LogId, u64)], proof: Option<&RunSignature>) {
        let me = self.device();
        for (log, seq) in heads.iter().filter(|(log, _)| log.author == me) {
            // A peer holds more of our own log than we do: this disk was restored or cut. What was
            // signed is never signed again. What nobody proves may neither use up all
            // incarnations, nor fill the table, nor begin one log after the other.
            let newest = self.newest_own(log.tag).map_or(0, |newest| newest.incarnation);
            let of_app = self.tags.get(&log.tag).into_iter().flatten();
            let has_few = of_app.filter(|one| one.author == me).count() < UNPROVEN_LOGS_MAX;
            let proves = |proof: &RunSignature| proof.log == *log && proof.verify().is_ok();
            let is_proven = || log.incarnation >= newest && proof.is_some_and(proves);
            let is_near = log.incarnation <= newest.saturating_add(FORGOTTEN_INCARNATIONS_MAX);
            let has_room = self.next_incarnations.len() < FORGOTTEN_LOGS_MAX
                || self.next_incarnations.contains_key(&log.tag);
            if *seq > self.held(log) && (is_near && has_room && has_few || is_proven()) {
                let next = self.next_incarnations.entry(log.tag).or_default();
                *next = (*next).max(log.incarnation.saturating_add(1));
            }
        }
    }

    /// The devices that said hello.
    pub(crate) fn greeted(&self) -> Vec<DeviceId> {
        let greeted = |(device, peer): (&DeviceId, &Peer)| peer.greeted.then_some(*device);
        self.peers.iter().filter_map(greeted).collect()
    }

    /// Tells every peer what a durable batch changed.
    pub(crate) fn tell_peers(
        &mut self,
        access: &mut Access<'_, '_>,
        moved: &BTreeMap<LogId, u64>,
        before: ChainPosition,
        control: bool,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let devices = self.greeted();
        let heads: Vec<(LogId, u64)> = moved.iter().map(|(log, seq)| (*log, *seq)).collect();
        for device in devices {
            if control {
                self.send_control(device, effects);
                self.show_outrun_records(device, effects);
            }
            if self.order.end.i > before.i {
                self.keep_in_step(access, device, effects)?;
                self.tell_order(device, effects);
            }
            if !heads.is_empty() {
                let input = SessionInput::OursMoved(heads.clone());
                self.session_step(access, device, input, effects)?;
            }
        }
        if control || self.has_caught_up(before) {
            self.tell_reach(effects);
        }
        Ok(())
    }

    /// Steps the sync session with a peer and performs what it asks for.
    pub(crate) fn session_step(
        &mut self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        input: SessionInput,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let Some(peer) = self.peers.get_mut(&device) else { return Ok(()) };
        let mut todo = peer.session.step(input);
        while let Some(effect) = todo.pop() {
            match effect {
                SessionEffect::Announce(heads) => {
                    let parts = heads.chunks(NAMES_MAX).map(<[_]>::to_vec);
                    effects
                        .extend(parts.map(|heads| Effect::Send(device, Message::Heads { heads })));
                }
                SessionEffect::Ship { log, after } => {
                    let (to, bytes) = match self.pack_shipment(access, &log, after)? {
                        Some(run) => {
                            let shipped = (run.signature.head.seq, run.bytes());
                            if !planted(Bug::OutboxDrops) || effects.len() < 4 {
                                effects.push(Effect::Send(device, Message::Run { run }));
                            }
                            shipped
                        }
                        // Nothing of it is on this disk: a checkpoint stands for it.
                        None => {
                            self.show_base(access, device, effects)?;
                            (self.held(&log), 0)
                        }
                    };
                    let Some(peer) = self.peers.get_mut(&device) else { return Ok(()) };
                    todo.extend(peer.session.step(SessionInput::Shipped { log, to, bytes }));
                }
            }
        }
        Ok(())
    }

    /// Sends a peer what it lacks of the order, unless its group brings it.
    fn keep_in_step(
        &mut self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let Some(peer) = self.peers.get(&device) else { return Ok(()) };
        let lag = self.order.end.i.saturating_sub(peer.order_at);
        let brought = peer.order_at >= self.order.control_at && self.votes_with(&device);
        let is_bridge = self.order.role == Role::Voter { leading: false };
        if lag < FELLOW_LAG_MAX && brought && !(is_bridge && peer.order_sent < self.order.spread_to)
        {
            Ok(())
        } else {
            self.ship_order(access, device, effects)
        }
    }

    /// Sends fellow voters what they have not said to hold. Mostly they do hold it; but two
    /// computers behind routers reach the cloud peer and not each other, and one of them may lead.
    /// The leader only says how far it is.
    pub(crate) fn bridge_order(
        &mut self,
        access: &mut Access<'_, '_>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if self.is_rewinding() {
            return Ok(());
        }
        // What is not durable yet follows when it is.
        self.order.spread_to = self.order.chain.end().i;
        self.sync_order(access, effects)
    }

    /// Sends each peer the entries that it lacks and will not receive through Raft.
    pub(crate) fn sync_order(
        &mut self,
        access: &mut Access<'_, '_>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        for device in self.greeted() {
            self.keep_in_step(access, device, effects)?;
            self.tell_order(device, effects);
        }
        Ok(())
    }

    /// Tells a peer how far the order is here, unless entries just did: a fellow voter now and
    /// then, so that it knows us in step.
    fn tell_order(&mut self, device: DeviceId, effects: &mut Vec<Effect>) {
        let (seen, fellow) = (self.order.end, self.votes_with(&device));
        let Some(peer) = self.peers.get_mut(&device) else { return };
        let now_and_then =
            fellow && peer.order_told >= self.order.control_at.max(self.order.spread_to);
        let due = peer.order_told + if now_and_then { FELLOW_LAG_MAX / 4 } else { 1 };
        if self.order.role == Role::Sequencer || seen.i < due {
            return;
        }
        peer.order_told = seen.i;
        effects.push(Effect::Send(device, Message::OrderAt { seen }));
    }

    /// Whether this device and the peer are voters of one group.
    pub(crate) fn votes_with(&self, device: &DeviceId) -> bool {
        let sets = self.order.voters.get(&self.order.generation);
        matches!(self.order.role, Role::Voter { .. })
            && sets.and_then(|sets| sets.last()).is_some_and(|voters| voters.contains(device))
    }

    /// Sends entries the peer lacks, one generation a message, with a bounded number under way.
    pub(crate) fn ship_order(
        &mut self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        loop {
            let Some(peer) = self.peers.get(&device) else { return Ok(()) };
            let from = peer.order_sent;
            if from >= self.order.end.i || from - peer.order_at >= ENTRIES_UNDER_WAY_MAX {
                return Ok(());
            }
            let Some((entries, certificate)) = self.pack_order_of_one_set(access, from)? else {
                return self.show_base(access, device, effects);
            };
            let to = certificate.seen.i;
            // Each voter change ends a message, and thousands would overflow the send queue.
            let is_short = entries.len() < 4 && to < self.order.end.i;
            if is_short && from - peer.order_at >= ENTRIES_UNDER_WAY_MAX / 4 {
                return Ok(());
            }
            if let Some(peer) = self.peers.get_mut(&device) {
                (peer.order_sent, peer.order_told) = (to, to);
            }
            self.send_lost(access, device, &entries, effects)?;
            effects.push(Effect::Send(device, Message::Order { entries, certificate }));
        }
    }

    /// Acknowledges sets of blocks to every device of the identity that is connected; a stranger
    /// who waits to be known is not told what is kept.
    pub(crate) fn tell_kept(
        &mut self,
        access: &mut Access<'_, '_>,
        kept: &[Cid],
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if kept.is_empty() {
            return Ok(());
        }
        let state = self.control.state();
        let live = self.peers.keys().copied().filter(|device| state.is_live(device));
        for device in live.collect::<Vec<DeviceId>>() {
            effects.push(Effect::Send(device, Message::Kept { pins: kept.to_vec() }));
            self.offer(access, device, kept, effects)?;
            if self.is_stranded(&device) {
                self.hand_out(access, device, effects)?;
            }
        }
        Ok(())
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
