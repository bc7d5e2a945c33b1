//! Copies an identity or a space from one cloud peer to another.
//!
//! Every step starts from what the hosts say they hold, so an interrupted copy resumes without any
//! stored state. See `docs/decision/hosting.md`.

mod bridge;
mod session;

use bridge::Bridge;
use rhizome_api::peer::PeerMoveEvent;
use rhizome_api::{ApiError, Problem};
use rhizome_block::Cid;
use rhizome_home::addresses_of;
use rhizome_identity::DeviceId;
use rhizome_node::file_cache::salvage_sets;
use rhizome_node::identity::facts::Facts;
use rhizome_node::identity::pins;
use rhizome_node::peers::addresses::tell_all;
use rhizome_node::timing::Timing;
use rhizome_node::{Identity, Node};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use tokio::task::block_in_place;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// More traffic than keep-alives cause within [`Timing::stall`].
const PROGRESS_BYTES: u64 = 128 << 10;

/// A dial that was already in progress can displace the bridge's connection.
const BRIDGE_ATTEMPTS: u32 = 3;

/// A copy between two enrolled cloud peers.
pub struct Transfer<'a> {
    /// The pod.
    pub node: &'a Node,
    /// The identity or space.
    pub identity: &'a Arc<Identity>,
    /// The source.
    pub old: DeviceId,
    /// The destination.
    pub new: DeviceId,
    /// The destination's addresses. They must not be saved earlier: a device that has pruned its
    /// history would start the empty host at a checkpoint.
    pub addresses: &'a [String],
    /// Receives progress. Events are dropped while it is full.
    pub progress: &'a mpsc::Sender<PeerMoveEvent>,
}

impl Transfer<'_> {
    /// Returns once the new host has acknowledged all logs and block sets of the old one, and has
    /// passed a spot check. The result is whether its history also reaches as far back. Files that
    /// are known to be corrupt on the old host are left out.
    ///
    /// # Errors
    ///
    /// Fails if a host is unreachable, full or stops making progress.
    pub async fn run(&self) -> Result<bool, ApiError> {
        let corrupt = Box::pin(salvage_sets(self.identity, self.old)).await?;
        // Uploading these from here saves their download.
        let local = block_in_place(|| pins::attachments(self.identity.handle.index()))?;
        self.bridge(Some(&local), &corrupt).await?;
        self.identity.home.change_meta(|meta| {
            meta.addresses.entry(self.new.to_string()).or_insert_with(|| self.addresses.to_vec());
        })?;
        self.identity.wake.notify_one();
        tell_all(self.node, self.identity);
        self.upload().await?;
        connected(self.identity, &[self.old]).await?;
        let has_history = self.bridge(None, &corrupt).await?;
        connected(self.identity, &[self.old, self.new]).await?;
        Ok(has_history)
    }

    /// Without sets to `defer`, this is the final pass, which also verifies the copy.
    async fn bridge(
        &self,
        defer: Option<&BTreeSet<Cid>>,
        corrupt: &BTreeSet<Cid>,
    ) -> Result<bool, ApiError> {
        let mut attempt = 1;
        loop {
            let pass = async {
                let mut bridge = Bridge::open(self).await?;
                let start = bridge.old.history_start().await?;
                // A pruned host cannot start an empty one. The upload does that.
                if defer.is_none() || start <= bridge.new.hello.order.i.saturating_add(1) {
                    bridge.copy(self, defer.unwrap_or(&BTreeSet::new()), corrupt).await?;
                }
                Ok(defer.is_none() && bridge.verify(start).await?)
            };
            let outcome: Result<bool, ApiError> = self.identity.handle.while_open(pass).await?;
            let was_cut = outcome.as_ref().is_err_and(|it| it.id == Problem::PEER_UNREACHABLE.id);
            if !was_cut || attempt == BRIDGE_ATTEMPTS {
                return outcome;
            }
            attempt += 1;
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits until ordinary sync has brought the new host this device's order, its attachments,
    /// and the checkpoint at which its history starts.
    async fn upload(&self) -> Result<(), ApiError> {
        let end = self.identity.handle.look(|replica, _| replica.applied().i).await?;
        let (mut progressed, mut last) = (Instant::now(), None);
        while progressed.elapsed() < Timing::get().stall {
            let mut facts = Facts::of(self.identity).await?;
            block_in_place(|| facts.count_attachments(self.identity.handle.index()))?;
            if self.identity.full_hosts().get(&self.new) == Some(&true) {
                return Err(full());
            }
            let peer = facts.status.ready_peer(&self.new);
            if let Some((peer, link)) = peer.zip(self.identity.link(&self.new)) {
                // It may be released meanwhile.
                let base = self.identity.handle.look(|replica, access| {
                    replica.standing(access).ok()??.manifest.filter(|set| !replica.is_released(set))
                });
                let base = base.await?;
                let held = pins::acknowledged(self.identity.handle.index(), &self.new)?;
                let left = end.saturating_sub(peer.order_at)
                    + facts.lacks_attachments(&self.new)
                    + u64::from(base.is_some_and(|set| !held.contains(&set)));
                if left == 0 {
                    return Ok(());
                }
                let _ = self.progress.try_send(PeerMoveEvent::Uploading { left });
                let now = (left, link.sent_bytes() / PROGRESS_BYTES);
                if last.replace(now) != Some(now) {
                    progressed = Instant::now();
                }
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Err(stalled())
    }

    fn old_addresses(&self) -> Result<Vec<String>, ApiError> {
        Ok(addresses_of(&self.identity.home.meta()?, &self.old))
    }
}

/// Waits until this device syncs with all of `hosts`.
///
/// # Errors
///
/// Fails if one stays unreachable.
pub async fn connected(identity: &Identity, hosts: &[DeviceId]) -> Result<(), ApiError> {
    let deadline = Instant::now() + Timing::get().stall / 2;
    for host in hosts {
        if identity.connections().ready(*host, deadline).await.is_err() {
            let facts = Facts::of(identity).await?;
            let why = facts.missed(host).map_or("no response", |missed| &missed.why);
            let message = format!("cannot reach {}: {why}", facts.name(host));
            return Err(ApiError::new(Problem::PEER_UNREACHABLE, message));
        }
    }
    Ok(())
}

fn full() -> ApiError {
    ApiError::new(Problem::QUOTA, "the data does not fit the quota on the new cloud peer")
        .hint("ask its operator for more space, then repeat the command")
}

fn stalled() -> ApiError {
    let message = "the copy stopped making progress";
    ApiError::new(Problem::MOVE_INCOMPLETE, message)
        .hint("repeat the command; if it stops again, ask both operators to run rhizome status")
}
