//! How two devices meet: hello from both sides, once each knows that the other belongs.
//!
//! A device that is not known yet may show the control records that admit it, and nothing else. It
//! may just as well become known by what a third one shows. What it said before is kept, and heard
//! as soon as it belongs. A removed one is told so, and asked nothing. It may know better, because
//! the recovery kit spoke for it where nobody else heard: then it shows the records that say so.

use crate::access::{Access, ReplicaError};
use crate::input::{CloseReason, Effect};
use crate::peers::message::{Hello, Message};
use crate::peers::{Peer, is_full};
use crate::pins::offers::NAMES_MAX;
use crate::replica::Replica;
use crate::stage::Staged;
use rhizome_block::Gather;
use rhizome_identity::DeviceId;
use rhizome_log::{ChainPosition, LogId, Session, SessionInput};

impl Replica {
    pub(crate) fn peer_up(
        &mut self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        self.tell_removed(device, effects);
        // The link before it may have ended unnoticed; what was heard there holds until it greets.
        self.part_from(device);
        self.peers.insert(device, Peer::new(self.device()));
        self.fetch_from_others(device, effects);
        self.repair_without(access, device, effects)?;
        self.tell_reach(effects);
        self.greet_known(access, effects)
    }

    pub(crate) fn peer_down(
        &mut self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        self.part_from(device);
        self.tell_reach(effects);
        self.want_from_others(device, effects);
        self.fetch_from_others(device, effects);
        self.repair_without(access, device, effects)
    }

    /// Why a device is not heard that does not belong.
    fn refusal(&self, device: &DeviceId) -> CloseReason {
        match self.control.state().device(device) {
            Some(_) => CloseReason::Revoked,
            None => CloseReason::NotAdmitted,
        }
    }

    /// Says hello to every connected device that is known by now, whoever made it known, and hears
    /// what it said before.
    pub(crate) fn greet_known(
        &mut self,
        access: &mut Access<'_, '_>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let state = self.control.state();
        let waits = |(device, peer): &(&DeviceId, &Peer)| {
            (!peer.was_told || peer.hello.is_some()) && state.is_live(device)
        };
        let devices: Vec<DeviceId> =
            self.peers.iter().filter(waits).map(|(device, _)| *device).collect();
        for device in devices {
            let Some(peer) = self.peers.get_mut(&device) else { continue };
            let said = peer.hello.take();
            if !std::mem::replace(&mut peer.was_told, true) {
                self.say_hello(access, device, effects)?;
            }
            if let Some(hello) = said {
                self.greet(access, device, hello, effects)?;
            }
        }
        Ok(())
    }

    fn say_hello(
        &self,
        access: &Access<'_, '_>,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let hello = Hello {
            control: self.control_head(),
            order: self.order.end,
            // The others follow once it is greeted.
            heads: self.signed_heads().into_iter().take(NAMES_MAX).collect(),
            pins: self.pins_held(access)?.into_iter().take(NAMES_MAX).collect(),
        };
        effects.push(Effect::Send(device, Message::Hello(hello)));
        Ok(())
    }

    fn signed_heads(&self) -> Vec<(LogId, u64)> {
        let signed = |(log, state): (&LogId, &crate::replica::LogState)| (*log, state.row.signed);
        self.logs.iter().map(signed).filter(|(_, seq)| *seq > 0).collect()
    }

    /// Those that can be shipped now. What this batch staged is not in the index yet, and would be
    /// passed over; sessions hear of such a log when the batch is durable.
    fn durable_heads(&self) -> Vec<(LogId, u64)> {
        let mut heads = self.signed_heads();
        for staged in &self.staged {
            if let Staged::Signature(signature) = staged {
                heads.retain(|(log, _)| *log != signature.log);
            }
        }
        heads
    }

    /// Somebody who does not belong may say hello and show control records.
    pub(crate) fn stranger_said(
        &mut self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        message: Message,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        match message {
            Message::Hello(hello) => {
                let head = hello.control.record;
                let Some(peer) = self.peers.get_mut(&device) else { return Ok(()) };
                peer.hello = Some(hello);
                if self.control.state().device(&device).is_none() {
                    effects.push(Effect::Send(device, Message::Introduce));
                } else if self.has_placed(&head) || self.knows_record(&head) {
                    // It knows nothing that is not known here.
                    effects.push(Effect::Close(device, CloseReason::Revoked));
                }
            }
            Message::Control { records } => {
                let more = is_full(&records);
                self.take_control(access, device, records, effects)?;
                if !self.control.state().is_live(&device) && !more {
                    effects.push(Effect::Close(device, self.refusal(&device)));
                }
            }
            _ => effects.push(Effect::Close(device, self.refusal(&device))),
        }
        Ok(())
    }

    pub(crate) fn greet(
        &mut self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        Hello { control, order, heads, pins }: Hello,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let (me, ours) = (self.device(), self.durable_heads());
        let Some(peer) = self.peers.get_mut(&device) else { return Ok(()) };
        self.parted.remove(&device);
        self.parted_behind.remove(&device);
        if std::mem::replace(&mut peer.greeted, true) {
            // It can take now what it refused before: begin from what it holds.
            peer.session = Session::of(me);
            peer.shown_base = false;
        }
        (peer.control, peer.control_end) = (Some(control), Some(control.record));
        (peer.order_at, peer.order_end, peer.order_sent) = (order.i, order, order.i);
        peer.kept = pins.iter().copied().gather();
        self.learn_sets(access, device, &pins, effects)?;
        if self.height_of(&control.record).is_some() {
            self.compare_end(access, device, order, effects)?;
        }
        self.send_control(device, effects);
        self.send_support(device, effects);
        self.show_all_newer_records(device, effects);
        // Before the order, so that a peer that catches up can pause at the sealed positions.
        self.show_seals(device, effects);
        self.announce_releases(device, effects);
        self.ship_order(access, device, effects)?;
        self.heads_moved(access, device, heads, effects)?;
        // Again what the hello said: heads may have moved since, and acknowledge some of its own.
        self.session_step(access, device, SessionInput::OursMoved(ours), effects)?;
        self.want_again(device, effects);
        self.show_lost_epochs(device, effects);
        self.show_forks(device, effects);
        self.show_unplaced_heads(access, device, effects)?;
        self.seek_from(access, device, effects)?;
        self.show_outrun_records(device, effects);
        if self.votes_with(&device)
            || self.knows_newcomers(self.reforms.lost())
            || self.may_lose_carries()
            || !self.removals_overruled().is_empty()
        {
            self.show_losing_records(device, effects);
        }
        self.offer_all(access, device, effects)?;
        self.hand_out(access, device, effects)?;
        self.show_base_to_page(access, device, effects)?;
        self.tell_reach(effects);
        self.settle_missing_tail(access);
        Ok(())
    }

    /// The control log says more: whoever sent what could not be taken before is told to begin
    /// again from what is held here.
    pub(crate) fn greet_again(
        &mut self,
        access: &Access<'_, '_>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        for device in std::mem::take(&mut self.retry_after_control) {
            let belongs = self.control.state().is_live(&device);
            if belongs && self.peers.get(&device).is_some_and(|peer| peer.greeted) {
                self.say_hello(access, device, effects)?;
            }
        }
        Ok(())
    }

    /// Two ends of the order at one index must carry one hash. What a peer says of its end proves
    /// nothing yet.
    fn compare_end(
        &self,
        access: &Access<'_, '_>,
        device: DeviceId,
        theirs: ChainPosition,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if self.contradicts(access, &theirs)? {
            self.go_back(access, device, theirs.i / 2, effects)?;
        }
        Ok(())
    }
}
