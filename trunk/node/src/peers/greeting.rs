//! Waits for the hello of devices that have just connected.
//!
//! A device counts as connected before its hello arrives, but the replica sends it no request until
//! then. A caller that concludes something from the peers' responses must wait for it.

use crate::{AskError, Identity};
use rhizome_home::blocking::lock;
use rhizome_replica::Replica;
use std::sync::Mutex;
use std::time::{Duration, Instant};
use tokio::sync::Notify;

/// Counted from the connection, not from each call: a new device sends no hello while it downloads
/// a checkpoint, which may take minutes.
const TIMEOUT: Duration = Duration::from_secs(20);

/// Tracks the registration of an identity's connections.
#[derive(Default)]
pub(crate) struct NewConnections {
    registered: Notify,
    /// Until when a hello is expected from the newest one.
    deadline: Mutex<Option<Instant>>,
}

impl NewConnections {
    pub(super) fn note(&self) {
        *lock(&self.deadline) = Some(Instant::now() + TIMEOUT);
        self.registered.notify_one();
    }

    /// Resolves after a registration. Only the dialler waits for this.
    pub(super) async fn registered(&self) {
        self.registered.notified().await;
    }

    fn remaining(&self) -> Option<Duration> {
        lock(&self.deadline).and_then(|deadline| deadline.checked_duration_since(Instant::now()))
    }
}

/// Resolves once each member that is connected now has sent its hello or disconnected, or at the
/// deadline.
pub(crate) async fn until_greeted(identity: &Identity) -> Result<(), AskError> {
    let Some(remaining) = identity.new_connections.remaining() else { return Ok(()) };
    let links = Vec::from_iter(identity.links().iter().map(|(id, (_, it))| (*id, it.clone())));
    let all_greeted = async {
        for (device, connection) in links {
            let is_greeted = move |replica: &Replica| {
                !replica.control().state().is_live(&device)
                    || replica.status().peers.iter().any(|it| it.device == device && it.greeted)
            };
            tokio::select! {
                result = identity.handle.until(is_greeted) => result?,
                () = connection.closed() => {}
            }
        }
        Ok(())
    };
    tokio::time::timeout(remaining, all_greeted).await.unwrap_or(Ok(()))
}
