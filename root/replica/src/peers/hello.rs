//! How two devices meet: hello from both sides, once each knows that the other belongs.
//!
//! A device that is not known yet may show the control records that admit it, and nothing else. It
//! may just as well become known by what a third one shows. What it said before is kept, and heard
//! as soon as it belongs. A removed one is told so, and asked nothing. It may know better, because
//! the recovery kit spoke for it where nobody else heard: then it shows the records that say so.

use crate::equivocation::forked_order::request_order_from;
use crate::peers::Peer;
use crate::peers::offers::NAMES_MAX;
use crate::pins::pins_held;
use crate::{Hello, Io, Logs, Membership, Message, Order, Peers, Result};
use rhizome_block::{Cid, Gather};
use rhizome_identity::DeviceId;
use rhizome_log::{ChainPosition, Session};

impl Peers {
    /// After the control log has changed, sends a new hello to the peers whose data was refused, so
    /// that they resend it.
    pub(crate) fn retry_deferred(
        &mut self,
        members: &Membership,
        logs: &Logs,
        order: &Order,
        io: &mut Io,
    ) -> Result<()> {
        for device in std::mem::take(&mut self.retry_after_control) {
            let belongs = members.state().is_live(&device);
            if belongs && self.peers.get(&device).is_some_and(|peer| peer.greeted) {
                send_hello(members, logs, order, io, device)?;
            }
        }
        Ok(())
    }

    /// Two orders must have the same hash at the same index. A peer's announced end is not yet
    /// proof.
    pub(crate) fn compare_end(
        &self,
        members: &Membership,
        order: &Order,
        io: &mut Io,
        device: DeviceId,
        theirs: ChainPosition,
    ) -> Result<()> {
        if order.contradicts(members, io.access, &theirs)? {
            request_order_from(members, order, self, io, device, theirs.i / 2)?;
        }
        Ok(())
    }

    /// Starts a conversation with the device, in place of any earlier one.
    pub(crate) fn connect(&mut self, members: &Membership, logs: &Logs, device: DeviceId) {
        self.disconnect(members, logs, device);
        self.peers.insert(device, Peer::new(self.device()));
    }

    /// Records what the peer announced, and `more` sets that it holds. Returns `false` if it is no
    /// longer connected.
    pub(crate) fn accept_hello(&mut self, device: DeviceId, hello: &Hello, more: &[Cid]) -> bool {
        let Hello { control, order, ref pins, .. } = *hello;
        let Some(peer) = self.peers.get_mut(&device) else { return false };
        self.last_heads.remove(&device);
        self.left_behind.remove(&device);
        if std::mem::replace(&mut peer.greeted, true) {
            // The peer can now accept what it refused before: restart from what it has.
            peer.session = Session::of(self.device);
            peer.base_sent = false;
        }
        (peer.control, peer.control_end) = (Some(control), Some(control.record));
        (peer.order_at, peer.order_end, peer.order_sent) = (order.i, order, order.i);
        peer.kept = pins.iter().chain(more).copied().gather();
        true
    }

    /// Returns whether our hello is still to be sent, and the peer's hello if it was held back.
    pub(crate) fn start_greeting(&mut self, device: DeviceId) -> Option<(bool, Option<Hello>)> {
        let peer = self.peers.get_mut(&device)?;
        Some((!std::mem::replace(&mut peer.hello_sent, true), peer.hello.take()))
    }

    /// Holds back a non-member's hello until the control log admits the device.
    pub(crate) fn hold_hello(&mut self, device: DeviceId, hello: Hello) {
        if let Some(peer) = self.peers.get_mut(&device) {
            peer.hello = Some(hello);
        }
    }
}

pub(crate) fn send_hello(
    members: &Membership,
    logs: &Logs,
    order: &Order,
    io: &mut Io,
    device: DeviceId,
) -> Result<()> {
    let pins = pins_held(io.access)?.into_iter().take(NAMES_MAX).collect();
    io.send(device, Message::Hello(Hello { pins, ..hello_without_sets(members, logs, order) }));
    Ok(())
}

pub(crate) fn hello_without_sets(members: &Membership, logs: &Logs, order: &Order) -> Hello {
    Hello {
        control: members.control_head(),
        order: order.end(),
        // The other messages follow once it is greeted.
        heads: logs.signed_heads().into_iter().take(NAMES_MAX).collect(),
        pins: Vec::new(),
    }
}
