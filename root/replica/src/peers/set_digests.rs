//! Replaces the lists of sets in a handshake with digests, so that traffic follows the difference.
//!
//! A device with many sets sends [`Message::Compare`] instead of its hello. If that is also the
//! peer's first message, the two compare digests. Any other first message gets a hello with the
//! whole list. Either way each side learns the exact sets that the other has at its hello, so a
//! host that was restored from a backup is detected. See `docs/format/session.md`.
//!
//! - `ranges`: the lists and their digests
//! - `comparison`: the rounds

mod comparison;
mod ranges;

pub(crate) use comparison::ReportedSets;
pub use comparison::SetMessage;
pub use ranges::SetRange;

use crate::peers::Peer;
use crate::peers::hello::{hello_without_sets, send_hello};
use crate::pins::cache::HAS_CACHE;
use crate::rows::space;
use crate::{Access, CloseReason, Io, Logs, Membership, Message, Order, Peers, Releases, Result};
use comparison::{Comparison, Next, Violation};
use ranges::SetLists;
use rhizome_block::Cid;
use rhizome_identity::DeviceId;
use std::ops::ControlFlow;

/// A list of fewer sets takes under 3 kB, which is not worth the additional round trips.
pub(crate) const COMPARED_SETS_MIN: usize = 64;

/// How far the comparison on one connection is.
#[derive(Clone, Debug, Default)]
pub(crate) struct SetExchange(Option<State>);

#[derive(Clone, Debug)]
enum State {
    /// Our proposal was sent, and the peer's first message decides.
    Proposed,
    Comparing(Box<Comparison>),
}

/// The parts of the replica that a hello describes.
#[derive(Clone, Copy)]
pub(crate) struct Local<'a> {
    pub members: &'a Membership,
    pub logs: &'a Logs,
    pub order: &'a Order,
    pub releases: &'a Releases,
    pub is_on_demand: bool,
}

impl Local<'_> {
    fn lists(&self, access: &Access) -> Result<[SetLists; 2]> {
        let valid = self.releases.release_ids(self.members);
        SetLists::read(access, &|set| self.releases.any_names(&valid, set))
    }

    fn send_hello(&self, io: &mut Io, device: DeviceId) -> Result<()> {
        send_hello(self.members, self.logs, self.order, io, device)
    }
}

impl Peers {
    /// Sends a proposal instead of the first hello, if that pays. Returns whether it did.
    pub(crate) fn propose_comparison(
        &mut self,
        members: &Membership,
        io: &mut Io,
        device: DeviceId,
    ) -> Result<bool> {
        let may_compare = HAS_CACHE && !members.is_browser(&device);
        if !may_compare || !has_sets(io.access, self.compared_sets_min)? {
            return Ok(false);
        }
        io.send(device, Message::Compare);
        self.set_exchange(&device, State::Proposed);
        Ok(true)
    }

    /// Starts or abandons a proposed comparison, depending on the peer's first message.
    pub(crate) fn settle_proposal(
        &mut self,
        local: Local<'_>,
        io: &mut Io,
        device: DeviceId,
        message: &Message,
    ) -> Result<()> {
        let exchange = self.peers.get_mut(&device).filter(|_| HAS_CACHE).map(|it| &mut it.sets.0);
        if exchange.and_then(|it| it.take_if(|it| matches!(it, State::Proposed))).is_none() {
            return Ok(());
        }
        if !matches!(message, Message::Compare) {
            return local.send_hello(io, device);
        }
        let [ours, _] = local.lists(io.access)?;
        let expected = ours.expected_of(io.access, &device)?;
        let is_host = local.members.is_keyless(&self.device());
        let (comparison, first) = Comparison::start(ours, expected, is_host, local.is_on_demand);
        io.send(device, Message::Sets(first));
        self.set_exchange(&device, State::Comparing(Box::new(comparison)));
        Ok(())
    }

    /// Takes one step of the comparison, and sends the hello after the last.
    pub(crate) fn receive_sets(
        &mut self,
        local: Local<'_>,
        io: &mut Io,
        device: DeviceId,
        message: SetMessage,
    ) -> Result<()> {
        let peer = self.peers.get_mut(&device).filter(|_| HAS_CACHE);
        let Some(State::Comparing(comparison)) = peer.and_then(|it| it.sets.0.as_mut()) else {
            return Ok(());
        };
        match comparison.step(message) {
            Err(Violation) => io.close(device, CloseReason::Misbehaved),
            Ok(Next::Wait) => {}
            Ok(Next::Send(message)) => io.send(device, Message::Sets(message)),
            Ok(Next::Finish) => {
                let lists = local.lists(io.access)?;
                let declined = first_declined(&lists).filter(|_| local.is_on_demand);
                for message in comparison.differences(lists, local.is_on_demand) {
                    io.send(device, Message::Sets(message));
                }
                let hello = hello_without_sets(local.members, local.logs, local.order);
                io.send(device, Message::Hello(hello));
                // From this a host learns that the device has a file cache.
                if let Some(set) = declined.filter(|_| local.members.is_keyless(&device)) {
                    io.send(device, Message::Declined { pins: vec![set] });
                }
            }
        }
        Ok(())
    }

    /// Ends the comparison at the peer's hello. Returns its sets, unless the hello lists them.
    pub(crate) fn end_comparison(
        &mut self,
        local: Local<'_>,
        io: &mut Io,
        device: DeviceId,
    ) -> Result<Option<ReportedSets>> {
        let peer = self.peers.get_mut(&device).filter(|_| HAS_CACHE);
        match peer.and_then(|peer| peer.sets.0.take()) {
            Some(State::Comparing(it)) if it.has_finished() => Ok(it.into_report()),
            Some(_) => local.send_hello(io, device).map(|()| None),
            None => Ok(None),
        }
    }

    /// The peers that know which sets this device declines, or are about to be told.
    pub(crate) fn informed(&self) -> Vec<DeviceId> {
        let is_informed = |peer: &Peer| {
            peer.greeted || matches!(&peer.sets.0, Some(State::Comparing(it)) if it.has_finished())
        };
        self.iter().filter(|(_, peer)| is_informed(peer)).map(|(device, _)| *device).collect()
    }

    pub(crate) const fn set_compared_sets_min(&mut self, count: usize) {
        self.compared_sets_min = count;
    }

    fn set_exchange(&mut self, device: &DeviceId, state: State) {
        if let Some(peer) = self.peers.get_mut(device) {
            peer.sets = SetExchange(Some(state));
        }
    }
}

fn first_declined([common, others]: &[SetLists; 2]) -> Option<Cid> {
    let is_listed = |set: &&Cid| common.held.binary_search(set).is_err();
    common.known.iter().find(is_listed).or(others.known.first()).copied()
}

/// Whether this device holds or lists at least `count` sets.
fn has_sets(access: &Access, mut count: usize) -> Result<bool> {
    for space in [space::PIN, space::LISTED] {
        access.index.scan_prefix(&[space], &mut |_, _| {
            count = count.saturating_sub(1);
            if count == 0 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;
    }
    Ok(count == 0)
}
