//! The owner of an identity's connection state, and of all waits for a peer.
//!
//! A device is connected before its hello arrives. Until then the replica sends it no request and
//! knows nothing about its data, so its silence does not mean that it has nothing.

mod state;
#[cfg(test)]
mod tests;
mod tracker;

pub use state::PeerState;
pub use tracker::Changes;
pub(crate) use tracker::Tracker;

use crate::Identity;
use crate::peers::connection::Connection;
use crate::peers::{is_live, session};
use crate::timing::Timing;
use futures_util::future::join_all;
use rhizome_identity::DeviceId;
use rhizome_net::Link;
use rhizome_replica::CloseReason;
use state::Transport;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;
use tokio::time::timeout_at;

/// Connection ids increase, so that late events of a replaced connection are recognized.
static NEXT_ID: AtomicU64 = AtomicU64::new(1);

/// The connections of one identity. Every wait also ends when the identity closes.
#[derive(Clone, Copy)]
pub struct Connections<'a> {
    identity: &'a Identity,
}

/// A connection whose hello the replica has applied.
#[derive(Clone)]
pub struct ReadyPeer {
    device: DeviceId,
    id: u64,
    connection: Connection,
}

/// Why a peer gave no response. This implies nothing about its data.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
pub enum Unreachable {
    /// It has no connection.
    #[error("not connected")]
    Offline,
    /// It is connected, but sent no hello or no response.
    #[error("connected, but not responding")]
    Silent,
}

impl ReadyPeer {
    /// The peer's device.
    #[must_use]
    pub const fn device(&self) -> DeviceId {
        self.device
    }

    /// The QUIC connection. A browser has none.
    #[must_use]
    pub fn link(&self) -> Option<&Link> {
        self.connection.link()
    }
}

impl Identity {
    /// The state of the connections to other devices.
    #[must_use]
    pub const fn connections(&self) -> Connections<'_> {
        Connections { identity: self }
    }

    /// The QUIC connection to a device, with or without its hello.
    #[must_use]
    pub fn link(&self, device: &DeviceId) -> Option<Link> {
        self.links().get(device).and_then(|(_, connection)| connection.link().cloned())
    }

    /// All QUIC connections, with or without their hellos.
    #[must_use]
    pub fn pod_links(&self) -> Vec<Link> {
        self.links().values().filter_map(|(_, connection)| connection.link().cloned()).collect()
    }

    /// Has each browser's session send the addresses and the quota state, if they have changed.
    pub(crate) fn refresh_browsers(&self) {
        self.links().values().for_each(|(_, connection)| connection.refresh());
    }
}

/// Readiness, for callers that send requests or draw conclusions from responses.
impl Connections<'_> {
    /// The current state of a peer.
    #[must_use]
    pub fn state(self, device: &DeviceId) -> PeerState {
        self.inspect(device).0
    }

    /// Subscribes to changes. Call it before reading the state, so that none is missed.
    #[must_use]
    pub fn watch(self) -> Changes {
        self.identity.handle.tracker.watch()
    }

    /// The devices whose hello was applied.
    #[must_use]
    pub fn ready_devices(self) -> BTreeSet<DeviceId> {
        self.devices().into_iter().filter(|device| self.peer(device).is_ok()).collect()
    }

    /// The ids of the open connections, or `None` while one of them lacks its hello.
    #[must_use]
    pub fn ids_if_all_ready(self) -> Option<Vec<u64>> {
        self.devices().iter().map(|device| Some(self.peer(device).ok()?.id)).collect()
    }

    /// The devices that are not [`PeerState::Offline`].
    #[must_use]
    pub fn expected(self) -> Vec<DeviceId> {
        let mut devices = self.identity.handle.tracker.devices();
        devices.retain(|device| self.state(device) != PeerState::Offline);
        devices
    }

    /// Waits for a device's hello, and has the device dialled if necessary.
    ///
    /// # Errors
    ///
    /// Fails if the device is not ready by `deadline`.
    pub async fn ready(
        self,
        device: DeviceId,
        deadline: Instant,
    ) -> Result<ReadyPeer, Unreachable> {
        self.dial(&device);
        self.until(deadline, || self.peer(&device).is_ok()).await;
        self.peer(&device)
    }

    /// Like [`Self::ready`], for a request on its own stream, which gets an explicit response.
    /// Also returns a connection whose hello is overdue: during a move, hosts have no sync session.
    ///
    /// # Errors
    ///
    /// Fails if the device has no QUIC connection by `deadline`.
    pub async fn link(self, device: DeviceId, deadline: Instant) -> Result<Link, Unreachable> {
        self.dial(&device);
        let is_up = || !matches!(self.state(&device), PeerState::Offline | PeerState::Connecting);
        self.until(deadline, is_up).await;
        let link = self.identity.link(&device).filter(|link| link.ended().is_none());
        link.ok_or(Unreachable::Offline)
    }

    /// Waits until any peer is ready, or until `deadline`.
    pub async fn any_ready(self, deadline: Instant) {
        self.until(deadline, || !self.ready_devices().is_empty()).await;
    }

    /// Waits until each member that is connecting now is ready, offline or silent.
    pub async fn settled(self) {
        let deadline = Instant::now() + Timing::get().hello;
        for device in self.expected() {
            if self.state(&device) == PeerState::Connecting && is_live(self.identity, device).await
            {
                self.until_settled(device, deadline).await;
            }
        }
    }

    /// Runs `request` for all `devices` at once, and returns their outcomes in order. `request`
    /// yields `None` if the peer did not respond. Until `deadline`, a connecting peer is awaited,
    /// and a request is repeated if its connection is replaced. Offline peers are not awaited.
    pub async fn ask_each<T, F: Future<Output = Option<T>>>(
        self,
        devices: &[DeviceId],
        deadline: Instant,
        request: impl Fn(ReadyPeer) -> F,
    ) -> Vec<Result<T, Unreachable>> {
        let requests = Vec::from_iter(devices.iter().map(|it| self.ask(*it, deadline, &request)));
        join_all(requests).await
    }

    async fn ask<T, F: Future<Output = Option<T>>>(
        self,
        device: DeviceId,
        deadline: Instant,
        request: &impl Fn(ReadyPeer) -> F,
    ) -> Result<T, Unreachable> {
        loop {
            self.until_settled(device, deadline).await;
            let peer = self.peer(&device)?;
            let id = peer.id;
            tokio::select! {
                biased;
                () = self.wait_for(|| !self.peer(&device).is_ok_and(|now| now.id == id)) => {}
                response = request(peer) => return response.ok_or(Unreachable::Silent),
            }
            if Instant::now() >= deadline || self.identity.is_closed() {
                return Err(Unreachable::Offline);
            }
        }
    }

    async fn until_settled(self, device: DeviceId, deadline: Instant) {
        self.until(deadline, || self.state(&device) != PeerState::Connecting).await;
    }

    async fn until(self, deadline: Instant, holds: impl Fn() -> bool) {
        let _ = timeout_at(deadline.into(), self.wait_for(holds)).await;
    }

    async fn wait_for(self, holds: impl Fn() -> bool) {
        let mut changes = self.watch();
        while !holds() && self.identity.handle.while_open(changes.changed()).await.is_ok() {}
    }

    fn dial(self, device: &DeviceId) {
        if self.state(device) != PeerState::Ready {
            self.identity.wake.notify_one();
        }
    }

    fn peer(self, device: &DeviceId) -> Result<ReadyPeer, Unreachable> {
        match self.inspect(device) {
            (PeerState::Ready | PeerState::Stalled, Some((id, connection))) => {
                Ok(ReadyPeer { device: *device, id, connection })
            }
            (PeerState::Offline, _) | (_, None) => Err(Unreachable::Offline),
            _ => Err(Unreachable::Silent),
        }
    }

    /// Reads both under one lock, so that the state is that of the returned connection.
    fn inspect(self, device: &DeviceId) -> (PeerState, Option<(u64, Connection)>) {
        let links = self.identity.links();
        let transport = match links.get(device).map(|(_, connection)| connection.link()) {
            None => Transport::Ended,
            Some(Some(link)) if link.ended().is_some() => Transport::Ended,
            Some(Some(link)) if link.is_stalled() => Transport::Stalled,
            Some(_) => Transport::Up,
        };
        (self.identity.handle.tracker.state(device, transport), links.get(device).cloned())
    }
}

/// Open connections, with or without a hello, including those of non-members.
impl Connections<'_> {
    /// The number of open connections.
    #[must_use]
    pub fn count(self) -> usize {
        self.identity.links().len()
    }

    /// Whether no connection is open.
    #[must_use]
    pub fn is_empty(self) -> bool {
        self.count() == 0
    }

    /// The devices with an open connection.
    #[must_use]
    pub fn devices(self) -> BTreeSet<DeviceId> {
        self.identity.links().keys().copied().collect()
    }

    /// The id of a device's connection, which changes when the device reconnects.
    #[must_use]
    pub fn id(self, device: &DeviceId) -> Option<u64> {
        self.identity.links().get(device).map(|(id, _)| *id)
    }

    /// A device's connection, for diagnostics.
    #[must_use]
    pub fn transport(self, device: &DeviceId) -> Option<Connection> {
        self.identity.links().get(device).map(|(_, connection)| connection.clone())
    }

    /// All connections, for diagnostics.
    #[must_use]
    pub fn transports(self) -> Vec<(DeviceId, Connection)> {
        self.identity.links().iter().map(|(device, (_, it))| (*device, it.clone())).collect()
    }

    /// Closes a device's connection, so that a new session starts with a new hello.
    pub(crate) fn restart(self, device: &DeviceId) {
        if let Some(id) = self.id(device) {
            session::close(self.identity, device, id, CloseReason::Anew);
        }
    }

    pub(crate) fn restart_all(self) {
        self.devices().iter().for_each(|device| self.restart(device));
    }

    pub(crate) fn close_all(self, reason: &'static str) {
        let links = std::mem::take(&mut *self.identity.links());
        for (device, (id, connection)) in links {
            self.identity.handle.tracker.close(&device, id);
            connection.close(0, reason);
        }
    }

    /// Makes this the device's current connection, and returns its id.
    pub(super) fn insert(self, device: DeviceId, connection: Connection) -> u64 {
        // Numbered under the lock, so that the greater id is always the current one.
        let mut links = self.identity.links();
        let id = NEXT_ID.fetch_add(1, Ordering::Relaxed);
        self.identity.handle.tracker.open(device, id);
        let replaced = links.insert(device, (id, connection));
        drop(links);
        if let Some((_, old)) = replaced {
            old.close(0, "replaced by a newer connection");
        }
        id
    }

    /// Removes a connection without closing it. Returns `None` if it is not the current one.
    pub(super) fn remove(self, device: &DeviceId, id: u64) -> Option<Connection> {
        let mut links = self.identity.links();
        links.get(device).filter(|(current, _)| *current == id)?;
        self.identity.handle.tracker.close(device, id);
        // A host reports on each connection whether it is full.
        self.identity.full_hosts().remove(device);
        links.remove(device).map(|(_, connection)| connection)
    }
}
