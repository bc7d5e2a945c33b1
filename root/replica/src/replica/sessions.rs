//! Sessions with peers: the handshake, message dispatch, and sending and receiving runs.

use crate::batch::StagedEvent;
use crate::checkpoints::bootstrap::send_base;
use crate::checkpoints::hand_out::is_stranded;
use crate::collection::exchange::{request_releases, send_releases};
use crate::damage::repair::send_copies;
use crate::equivocation::forked_log::{fork_in, send_unsequenced_heads};
use crate::logs::read::pack_order;
use crate::logs::write::BATCH_EVENTS_MAX;
use crate::peers::backlogs::is_full_run;
use crate::peers::hello::send_hello;
use crate::peers::offers::NAMES_MAX;
use crate::peers::set_digests::Local;
use crate::peers::verified_run::{Contents, current_payloads};
use crate::peers::{Peer, Peers, is_full};
use crate::pins::cache::HAS_CACHE;
use crate::pins::remote::{forget_unnamed, learn_sets};
use crate::pins::send_blocks;
use crate::{
    Access, CloseReason, Effect, Hello, Io, Message, Replica, Result, RunKey, SetMessage, Tick,
};
use rhizome_block::Cid;
use rhizome_block::planted::{Bug, planted};
use rhizome_cluster::{Certificate, Entry};
use rhizome_identity::{DeviceId, EpochId};
use rhizome_log::{ChainPosition, Event, LogId, LogTag, Run, SessionEffect, SessionInput};
use serde_bytes::ByteBuf;
use std::collections::BTreeMap;

impl Replica {
    /// Handles a message. A run may come with its verified contents.
    pub(super) fn receive(
        &mut self,
        io: &mut Io,
        tick: Tick,
        device: DeviceId,
        received: (Message, Option<Contents>),
    ) -> Result<()> {
        self.peers.note_received(device, tick.now_ms);
        match self.members.state().is_live(&device) {
            _ if !self.peers.is_connected(&device) => {}
            true => {
                let (peers, local) = self.handshake_parts();
                peers.settle_proposal(local, io, device, &received.0)?;
                self.dispatch_message(io, device, received)?;
            }
            false => self.receive_from_non_member(io, device, received.0)?,
        }
        self.reissue_forked_events(tick, io.access)?;
        self.reform_after_restore(io, tick)
    }

    fn handshake_parts(&mut self) -> (&mut Peers, Local<'_>) {
        let Self { members, logs, order, peers, releases, transfers, .. } = self;
        (peers, Local { members, logs, order, releases, is_on_demand: transfers.is_on_demand() })
    }

    fn dispatch_message(
        &mut self,
        io: &mut Io,
        device: DeviceId,
        (message, contents): (Message, Option<Contents>),
    ) -> Result<()> {
        let Self { keys, members, order, peers, damage, releases, transfers, batch, .. } = self;
        match message {
            Message::Hello(hello) => self.greet(io, device, hello)?,
            // `settle_proposal` has handled it.
            Message::Compare => {}
            Message::Sets(message) => self.receive_sets(io, device, message)?,
            Message::Introduce => members.send_records(device, 1, io.effects),
            Message::Control { records } => self.take_control(io, device, records)?,
            Message::Order { entries, certificate } => {
                self.receive_order(io, device, &entries, certificate)?;
            }
            Message::OrderAt { seen } => {
                peers.receive_order_position(keys, members, order, io, device, seen)?;
            }
            Message::Heads { heads } => self.heads_moved(io, device, heads)?,
            Message::Run { run } => self.receive_run(io, device, (run, contents))?,
            Message::Enough { log } => self.session_step(io, device, SessionInput::Enough(log))?,
            Message::Want { log, after } => {
                self.session_step(io, device, SessionInput::Wanted { log, after })?;
            }
            Message::Refused { log, held } => {
                tracing::debug!(peer = %device.short(), ?log, held, "peer refused a run");
                peers.send_losing_records(members, device, io.effects);
                self.session_step(io, device, SessionInput::Refused(log))?;
            }
            Message::Offer { manifest } => self.receive_offer(io, device, &manifest)?,
            Message::WantBlocks { cids } => {
                send_blocks(members, peers, releases, io, device, &cids)?;
            }
            Message::Blocks { blocks } => {
                transfers.take_blocks(members, peers, batch, io, device, blocks)?;
            }
            Message::Damaged { parts } => send_copies(io, device, &parts)?,
            Message::Copies { blocks } => {
                damage.take_copies(members, peers, batch, io, device, blocks)?;
            }
            Message::Seals { seals } => self.take_seals(device, &seals, io.effects),
            Message::Begin { base, manifest, certificate } => {
                self.receive_base(io, device, &base, &manifest, certificate)?;
            }
            Message::Checkpoint { manifest, certificate, required } => {
                self.take_checkpoint(io, device, (&manifest, certificate), required)?;
            }
            Message::Releases { ids } => {
                releases.check_survivors();
                request_releases(io, device, &ids)?;
            }
            Message::WantReleases { ids } => send_releases(io, device, &ids)?,
            Message::Release { block } => {
                releases.take_release(members, peers, batch, device, &block, io.effects);
            }
            Message::Kept { pins } => peers.peer_kept(keys, members, releases, io, device, pins)?,
            Message::Declined { pins } => self.receive_declined(io, device, &pins)?,
            Message::Lacks { cids } if HAS_CACHE => {
                transfers.requests().note_lacking(members, peers, device, cids, io.effects);
            }
            Message::Lacks { .. } => {}
            Message::Reach { devices, order: position } => {
                peers.receive_reach(members, order, device, devices, position, io.effects);
            }
        }
        Ok(())
    }

    fn receive_sets(&mut self, io: &mut Io, device: DeviceId, message: SetMessage) -> Result<()> {
        let (peers, local) = self.handshake_parts();
        peers.receive_sets(local, io, device, message)
    }

    fn receive_order(
        &mut self,
        io: &mut Io,
        device: DeviceId,
        entries: &[ByteBuf],
        certificate: Certificate,
    ) -> Result<()> {
        // One certificate may cover more than `ENTRIES_MAX`, if a voter skips positions that it
        // signed for a losing reform. The frame size bounds them.
        let read: Result<Vec<Entry>, _> = entries.iter().map(|bytes| Entry::read(bytes)).collect();
        match read {
            Ok(entries) => {
                self.peers.note_order(&self.members, device, &certificate);
                self.take_entries(io, device, &entries, certificate)
            }
            Err(error) => {
                tracing::warn!(peer = %device.short(), %error, "refused entries");
                io.close(device, CloseReason::Misbehaved);
                Ok(())
            }
        }
    }

    fn heads_moved(
        &mut self,
        io: &mut Io,
        device: DeviceId,
        heads: Vec<(LogId, u64)>,
    ) -> Result<()> {
        if !self.members.is_untrusted_member(&device) {
            self.logs.note_forgotten(&heads, None);
        }
        self.peers.request_unsourced(&self.logs, device, &heads, io.effects);
        for (log, after) in heads.iter().copied() {
            // The session skipped this log, and the peer got its pruned events from another device.
            let floor = self.logs.floor(&log);
            let was_behind =
                self.peers.get(&device).is_some_and(|it| it.session.theirs(&log) < floor);
            if was_behind && after >= floor {
                self.session_step(io, device, SessionInput::Wanted { log, after })?;
            }
        }
        self.session_step(io, device, SessionInput::TheirsMoved(heads))
    }

    /// A run also announces its sender's head, unless it is on another branch of a forked log: the
    /// sender may then be forwarding it as evidence, without storing it.
    fn receive_run(
        &mut self,
        io: &mut Io,
        device: DeviceId,
        (run, contents): (Run, Option<Contents>),
    ) -> Result<()> {
        let (log, head) = (run.log, run.signature.head);
        let heads = vec![(log, head.seq)];
        // An unproven claim by another member could use up this member's log quota.
        let is_forged = log.author == self.device()
            && self.members.is_untrusted_member(&device)
            && (run.signature.log != log || run.signature.verify().is_err());
        if !self.forks.is_known(&log) && !is_forged {
            self.logs.note_forgotten(&heads, Some(&run.signature));
        }
        let held = self.logs.held(&log);
        let is_full = is_full_run(&run, held);
        if !self.peers.has_already(&self.logs, io, device, log, head)? {
            self.take_run(io, device, (run, contents))?;
        }
        self.peers.note_run(device, log, is_full && self.logs.held(&log) > held);
        self.peers.review_backlogs(&self.logs, &self.forks, io)?;
        if self.forks.is_known(&log)
            && self.logs.event_id(io.access, &log, head.seq)? != Some(head.id)
        {
            return Ok(());
        }
        self.session_step(io, device, SessionInput::TheirsMoved(heads))
    }

    /// Sends every peer the changes of a durable batch.
    pub(super) fn notify_peers(
        &mut self,
        io: &mut Io,
        moved: &BTreeMap<LogId, u64>,
        before: ChainPosition,
        control: bool,
    ) -> Result<()> {
        let devices = self.peers.greeted();
        let heads: Vec<(LogId, u64)> = moved.iter().map(|(log, seq)| (*log, *seq)).collect();
        for device in devices {
            if control {
                self.peers.send_control(&self.members, device, io.effects);
                self.members.send_side_records(&self.order, device, io.effects);
            }
            if self.order.end().i > before.i {
                self.peers.ship_order_if_due(&self.keys, &self.members, &self.order, io, device)?;
                self.peers.send_order_position(&self.members, &self.order, device, io.effects);
            }
            if !heads.is_empty() {
                let input = SessionInput::OursMoved(heads.clone());
                self.session_step(io, device, input)?;
            }
        }
        if control || self.peers.has_caught_up(&self.order, before) {
            self.peers.send_reach(&self.members, &self.order, io.effects);
        }
        Ok(())
    }

    /// Steps the sync session with a peer and performs its effects.
    pub(super) fn session_step(
        &mut self,
        io: &mut Io,
        device: DeviceId,
        input: SessionInput,
    ) -> Result<()> {
        let Self { keys, members, logs, order, peers, forks, .. } = self;
        let mut todo = peers.step_session(device, input);
        while let Some(effect) = todo.pop() {
            match effect {
                SessionEffect::Announce(heads) => {
                    let parts = heads.chunks(NAMES_MAX).map(<[_]>::to_vec);
                    io.effects
                        .extend(parts.map(|heads| Effect::Send(device, Message::Heads { heads })));
                }
                SessionEffect::Ship { log, after } => {
                    let (to, bytes) = match logs.pack_shipment(forks, io.access, &log, after)? {
                        Some(run) => {
                            let shipped = (run.signature.head.seq, run.bytes());
                            if !planted(Bug::OutboxDrops) || io.effects.len() < 4 {
                                io.send(device, Message::Run { run });
                            }
                            shipped
                        }
                        // The events are pruned, so the peer needs the checkpoint.
                        None => {
                            send_base(keys, members, order, peers, io, device)?;
                            (logs.held(&log), 0)
                        }
                    };
                    todo.extend(
                        peers.step_session(device, SessionInput::Shipped { log, to, bytes }),
                    );
                }
            }
        }
        Ok(())
    }

    /// Acknowledges pin sets to all connected members. Non-members do not learn what is stored.
    pub(super) fn announce_pins(&mut self, io: &mut Io, kept: &[Cid]) -> Result<()> {
        if kept.is_empty() {
            return Ok(());
        }
        let state = self.members.state();
        let live = self.peers.devices().copied().filter(|device| state.is_live(device));
        for device in live.collect::<Vec<DeviceId>>() {
            io.send(device, Message::Kept { pins: kept.to_vec() });
            self.peers.offer(&self.members, &self.releases, io, device, kept)?;
            if is_stranded(&self.logs, &self.order, &self.peers, &device) {
                self.offer_checkpoint(io, device)?;
            }
        }
        Ok(())
    }

    pub(super) fn peer_up(&mut self, io: &mut Io, device: DeviceId) -> Result<()> {
        self.members.send_removal(device, io.effects);
        // An earlier connection may have ended unnoticed. Its heads count until the new hello.
        self.peers.connect(&self.members, &self.logs, device);
        self.transfers.fetch_from_others(&self.peers, device, io.effects);
        self.transfers.requests().note_gone(&self.members, &self.peers, device, io.effects);
        self.damage.repair_without(&self.members, &self.peers, &mut self.batch, io, device)?;
        self.peers.send_reach(&self.members, &self.order, io.effects);
        self.greet_known(io)
    }

    pub(super) fn peer_down(&mut self, io: &mut Io, device: DeviceId) -> Result<()> {
        self.peers.disconnect(&self.members, &self.logs, device);
        self.peers.send_reach(&self.members, &self.order, io.effects);
        self.peers.want_from_others(&self.logs, device, io.effects);
        self.transfers.fetch_from_others(&self.peers, device, io.effects);
        self.transfers.requests().note_gone(&self.members, &self.peers, device, io.effects);
        self.damage.repair_without(&self.members, &self.peers, &mut self.batch, io, device)
    }

    /// Sends a hello to each connected device that has become a member, and handles the hello that
    /// it sent before.
    pub(super) fn greet_known(&mut self, io: &mut Io) -> Result<()> {
        let state = self.members.state();
        let waits = |(device, peer): &(&DeviceId, &Peer)| {
            (!peer.hello_sent || peer.hello.is_some()) && state.is_live(device)
        };
        let devices: Vec<DeviceId> =
            self.peers.iter().filter(waits).map(|(device, _)| *device).collect();
        for device in devices {
            let Some((is_first, hello)) = self.peers.start_greeting(device) else { continue };
            let Self { members, peers, .. } = self;
            if is_first && (hello.is_some() || !peers.propose_comparison(members, io, device)?) {
                send_hello(&self.members, &self.logs, &self.order, io, device)?;
            }
            if let Some(hello) = hello {
                self.greet(io, device, hello)?;
            }
        }
        Ok(())
    }

    /// A non-member may send only a hello, a proposal to compare sets, and control records.
    fn receive_from_non_member(
        &mut self,
        io: &mut Io,
        device: DeviceId,
        message: Message,
    ) -> Result<()> {
        match message {
            Message::Hello(hello) => {
                let head = hello.control.record;
                self.peers.hold_hello(device, hello);
                if self.members.state().device(&device).is_none() {
                    io.send(device, Message::Introduce);
                } else if self.members.has_placed(&head) || self.members.knows_record(&head) {
                    // The peer has no records that are unknown here.
                    io.close(device, CloseReason::Revoked);
                }
            }
            Message::Control { records } => {
                let more = is_full(&records);
                self.take_control(io, device, records)?;
                if !self.members.state().is_live(&device) && !more {
                    io.close(device, self.members.refusal(&device));
                }
            }
            // Any response makes it send its hello. A removed device already has one.
            Message::Compare => {
                if self.members.state().device(&device).is_none() {
                    io.send(device, Message::Introduce);
                }
            }
            _ => io.close(device, self.members.refusal(&device)),
        }
        Ok(())
    }

    fn greet(&mut self, io: &mut Io, device: DeviceId, mut hello: Hello) -> Result<()> {
        let ours = self.logs.durable_heads(&self.batch);
        let (peers, local) = self.handshake_parts();
        let (mut confirmed, mut declined) = (Vec::new(), None);
        if let Some(sets) = peers.end_comparison(local, io, device)? {
            (hello.pins, confirmed, declined) = (sets.named, sets.confirmed, Some(sets.declined));
        }
        if !self.peers.accept_hello(device, &hello, &confirmed) {
            return Ok(());
        }
        let Hello { control, order: end, heads, pins } = hello;
        forget_unnamed(&self.peers, io.access, device, declined.is_some())?;
        if declined.is_none() {
            self.transfers.decline_listed(io, device)?;
        }
        learn_sets(&self.keys, &self.members, &self.releases, io, device, &pins)?;
        if self.members.height_of(&control.record).is_some() {
            self.peers.compare_end(&self.members, &self.order, io, device, end)?;
        }
        self.peers.send_control(&self.members, device, io.effects);
        self.members.send_all_newer_records(device, io.effects);
        // Before the order, so that a peer that catches up can pause at the attested positions.
        self.seals.send_seals(device, io.effects);
        self.releases.announce_releases(&self.members, device, io.effects);
        self.peers.ship_order(&self.keys, &self.members, &self.order, io, device)?;
        self.heads_moved(io, device, heads)?;
        self.peers.review_backlogs(&self.logs, &self.forks, io)?;
        // Repeat our heads: they may have moved since our hello, and acknowledge the peer's events.
        self.session_step(io, device, SessionInput::OursMoved(ours))?;
        self.transfers.want_again(device, io.effects);
        self.members.send_lost_epochs(&self.keys, &mut self.peers, device, io.effects);
        self.forks.send_fork_proofs(device, io.effects);
        send_unsequenced_heads(&self.logs, &self.peers, io, device)?;
        self.forks.seek_from(&self.logs, &self.peers, io, device)?;
        self.members.send_side_records(&self.order, device, io.effects);
        if self.order.votes_with(&self.members, &device)
            || self.members.knows_newcomers(self.members.lost())
            || self.members.may_lose_carries()
            || !self.members.removals_overruled().is_empty()
        {
            self.peers.send_losing_records(&self.members, device, io.effects);
        }
        self.peers.offer_all(&self.members, &self.releases, io, device, declined)?;
        self.offer_checkpoint(io, device)?;
        self.send_base_to_browser(io, device)?;
        self.peers.send_reach(&self.members, &self.order, io.effects);
        let Self { members, logs, order, peers, forks, damage, .. } = self;
        damage.settle_missing_tail(members, logs, order, peers, forks, io.access);
        Ok(())
    }

    /// Whether a download waits for [`crate::Input::TimerFired`].
    #[must_use]
    pub fn needs_timer(&self) -> bool {
        self.peers.has_timer()
            && (self.peers.needs_timer() || self.transfers.needs_timer(&self.peers))
    }

    /// How many events this replica and `device` both hold, as of their latest session.
    #[must_use]
    pub fn events_shared_with(&self, device: &DeviceId) -> u64 {
        self.peers.events_shared_with(&self.logs, device)
    }

    /// The run after `after` that ends at the last signed head within the bounds of a run.
    pub fn pack_run(&self, access: &Access, log: &LogId, after: u64) -> Result<Option<Run>> {
        self.logs.pack_run(access, log, after)
    }

    /// One event of a log, or `None` if it is missing or damaged.
    pub fn event(&self, access: &Access, log: &LogId, seq: u64) -> Result<Option<Event>> {
        self.logs.event(access, log, seq)
    }

    /// Entries after `from` up to the last certificate within bounds and within one generation.
    pub fn pack_order(
        &self,
        access: &Access,
        from: u64,
    ) -> Result<Option<(Vec<ByteBuf>, Certificate)>> {
        pack_order(access, from)
    }

    /// Verifies and stages a peer's events.
    pub(super) fn take_run(
        &mut self,
        io: &mut Io,
        from: DeviceId,
        (run, contents): (Run, Option<Contents>),
    ) -> Result<()> {
        let (log, first) = (run.log, run.first);
        let held = self.logs.held(&log);
        if !self.members.may_keep(&log, run.signature.head.seq)
            || self.members.space_refuses(&self.logs, &self.order, &from, &run)
        {
            self.peers.retry_later(from);
            io.send(from, Message::Refused { log, held });
            return Ok(());
        }
        if first > held + 1 || first == 0 {
            io.send(from, Message::Refused { log, held });
            return Ok(());
        }
        let unknown = run.stretches.iter().any(|stretch| !self.keys.knows_epoch(&stretch.epoch));
        if unknown && !planted(Bug::UnknownEpochTaken) {
            self.peers.retry_later(from);
            io.send(from, Message::Refused { log, held });
            return Ok(());
        }
        match contents.map_or_else(|| run.unpack().map(Contents::from), Ok) {
            Ok(contents) => self.take_events(io, from, contents),
            Err(error) => {
                tracing::warn!(peer = %from.short(), %error, "refused a run");
                io.close(from, CloseReason::Misbehaved);
                Ok(())
            }
        }
    }

    pub(super) fn take_events(
        &mut self,
        io: &mut Io,
        from: DeviceId,
        Contents { events, signature, decrypted }: Contents,
    ) -> Result<()> {
        let log = signature.log;
        let held = self.logs.get(&log).and_then(|state| state.row.held);
        let held_seq = held.map_or(0, |head| head.seq);
        if let Some(seq) = fork_in(&self.logs, io.access, &log, &events)? {
            return self.take_fork(io, from, seq, (events, signature));
        }
        let is_old =
            signature.head.seq <= held_seq && !self.logs.lacks_signature(&log, signature.head);
        if is_old || self.forks.refuses_branch(&self.logs, io.access, &log, &events) {
            let heads = vec![(log, held_seq)];
            io.send(from, Message::Heads { heads });
            return Ok(());
        }
        assert!(events.len() <= BATCH_EVENTS_MAX, "runs are bounded where they are read");
        self.peers.note_log_source(from, log);
        let events = events.into_iter().zip(current_payloads(&mut self.keys, decrypted));
        for (event, payload) in events.filter(|(event, _)| event.header.seq > held_seq) {
            let payload = payload.or_else(|| self.keys.open_event(&event));
            let (seq, id) = (event.header.seq, event.id);
            let staged = StagedEvent { log, seq, id, payload, lacks_secret: false, ticket: None };
            self.logs.stage_event(&self.peers, &mut self.batch, event, staged, Some(from));
        }
        self.logs.stage_signature(&mut self.batch, signature);
        Ok(())
    }

    /// The key for [`crate::VerifiedRun::new`], if this device has it.
    #[must_use]
    pub fn run_key(&self, (epoch, tag): (EpochId, LogTag)) -> Option<RunKey> {
        RunKey::derive(&self.keys, epoch, tag)
    }
}
