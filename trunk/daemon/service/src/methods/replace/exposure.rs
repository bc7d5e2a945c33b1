//! What depends on a device or cloud peer that is being replaced, in the identity and its spaces.

use crate::methods::peer::stays_on;
use crate::methods::status::counted;
use rhizome_api::holding::SPACE;
use rhizome_api::{ApiError, DeviceKind};
use rhizome_identity::{DeviceId, IdentityId, Role};
use rhizome_node::file_cache::{
    count_missing, count_missing_current, count_only_in_directories, last_copies,
};
use rhizome_node::holdings::{Copies, Holding};
use rhizome_node::identity::facts::{Facts, Member};
use rhizome_node::timing::Timing;
use rhizome_node::{Identity, Node, checkpoint_sync};
use rhizome_sharing::SpaceLoss;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::block_in_place;

/// How often arriving data is counted.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The data and the spaces that depend on the old device.
#[derive(Default)]
pub(super) struct Exposure {
    risks: Vec<String>,
    losses: Vec<String>,
    cautions: Vec<String>,
    spaces: Vec<Space>,
    /// The losses that concern only old versions, in replicas where the old device is in sync.
    old_versions: Vec<String>,
    /// How many of the losses the old device is sending.
    arriving: u64,
    /// The replicas in which the old device is connected.
    connected: BTreeSet<IdentityId>,
}

/// A space whose changes the old device confirms.
pub(super) struct Space {
    pub(super) id: String,
    pub(super) name: String,
    pub(super) loss: SpaceLoss,
}

impl Exposure {
    pub(super) async fn of(
        node: &Node,
        identity: &Arc<Identity>,
        old: &Member,
    ) -> Result<Self, ApiError> {
        let (mut all, name) = (Self::default(), &old.name);
        let is_connected = all.examine(identity, "your private data", name, &[old.id]).await?;
        if !is_connected {
            all.risks.push(match old.trusted {
                true => format!(
                    "{name} is not connected to this device. Changes and files that it has not \
                     sent stay only there, and its changes are quarantined if it reconnects"
                ),
                false => format!(
                    "{name} cannot be reached. The new cloud peer gets only what your devices \
                     store, without pruned history"
                ),
            });
        }
        for holding in node.holdings(identity).await {
            if holding.kind() == SPACE {
                Box::pin(all.examine_space(node, identity, &holding, (old, is_connected))).await?;
            } else if !old.trusted {
                all.cautions.extend(stays_on(&holding, old));
            }
        }
        Ok(all)
    }

    /// Like [`Self::of`], but first waits for the data that the old device is sending. If it
    /// disconnects meanwhile and does not return, the losses known until then still count.
    pub(super) async fn after_sync(
        node: &Node,
        identity: &Arc<Identity>,
        old: &Member,
    ) -> Result<Self, ApiError> {
        let (mut kept, mut progressed) = (Self::default(), Instant::now());
        loop {
            let mut now = Self::of(node, identity, old).await?;
            let is_interrupted = !kept.connected.is_subset(&now.connected);
            if !is_interrupted && now.arriving != kept.arriving {
                progressed = Instant::now();
            }
            let has_stalled = identity.inflow.silence(progressed) > Timing::get().stall;
            if !is_interrupted {
                if now.arriving == 0 || has_stalled {
                    now.excuse_old_versions();
                    return Ok(now);
                }
                kept = now;
            } else if has_stalled {
                kept.losses.retain(|loss| !now.losses.contains(loss));
                now.losses.append(&mut kept.losses);
                return Ok(now);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// What may be left out, because the old device cannot be asked.
    pub(super) fn risks(&self) -> &[String] {
        &self.risks
    }

    /// What this device lacks, and the old one may be the last to store.
    pub(super) fn losses(&self) -> &[String] {
        &self.losses
    }

    /// What else the user should know.
    pub(super) fn cautions(&self) -> &[String] {
        &self.cautions
    }

    /// The spaces that need a new voter.
    pub(super) fn spaces(&self) -> &[Space] {
        &self.spaces
    }

    /// Old versions that the old device has not offered, although it is in sync, are lost already.
    fn excuse_old_versions(&mut self) {
        self.losses.retain(|loss| !self.old_versions.contains(loss));
        let caution = |loss| format!("{loss}: only old versions, which no known device stores");
        self.cautions.extend(self.old_versions.drain(..).map(caution));
    }

    async fn examine_space(
        &mut self,
        node: &Node,
        identity: &Arc<Identity>,
        holding: &Holding,
        (old, is_connected): (&Member, bool),
    ) -> Result<(), ApiError> {
        let (label, name) = (holding.to_string(), &old.name);
        let unseen = format!(
            "this device cannot see whether {name} has sent all its changes to {label}; check that \
             its status is green"
        );
        let Some(replica) = holding.replica() else {
            // Otherwise the user has left it.
            if matches!(holding.copies(), Copies::Unknown(_)) {
                self.losses.push(format!("this device has no copy of {label}"));
                self.arriving += u64::from(is_connected || !identity.pod_links().is_empty());
                // The copy may arrive through a cloud peer, after the user has seen the plan.
                let has_host = Facts::of(identity).await?.others().any(|it| !it.trusted);
                self.risks.extend((is_connected && has_host).then_some(unseen));
            }
            return Ok(());
        };
        let loss = SpaceLoss::of(node, identity, holding.id(), &[old.id].into()).await?;
        let (facts, mut keys) = (Facts::of(replica).await?, loss.keys());
        // A cloud peer at the same address has another key, and is connected.
        keys.retain(|key| facts.others().any(|it| it.id == *key));
        keys.retain(|key| old.trusted || !facts.is_connected(key));
        if keys.is_empty() || facts.removed.is_some() {
            return Ok(());
        }
        if !self.examine(replica, &label, name, &keys).await? && is_connected {
            self.risks.push(unseen);
            // Its files arrive through the space's cloud peer.
            if !replica.pod_links().is_empty() {
                self.arriving += block_in_place(|| count_missing(replica, &facts))?;
            }
        }
        if !facts.voters.iter().any(|voter| keys.contains(voter)) {
            return Ok(());
        }
        let role = replica.handle.look(|it, _| it.control().state().role_of(&it.device()));
        if role.await? == Some(Role::Owner) {
            let (id, name) = (holding.id().to_owned(), holding.name().to_owned());
            self.spaces.push(Space { id, name, loss });
        } else {
            self.cautions.push(format!("{label} depends on {name}, until an owner moves it"));
        }
        Ok(())
    }

    /// Adds the losses of one replica, in which the old device has `keys`. Returns whether it is
    /// connected there.
    async fn examine(
        &mut self,
        replica: &Identity,
        label: &str,
        name: &str,
        keys: &[DeviceId],
    ) -> Result<bool, ApiError> {
        let facts = Facts::of(replica).await?;
        let is_connected = keys.iter().any(|key| facts.is_greeted(key));
        let peers = facts.status.ready_peers().filter(|peer| keys.contains(&peer.device));
        let changes = peers.map(|peer| peer.ahead).fold(0, u64::saturating_add);
        let files = block_in_place(|| count_missing(replica, &facts))?;
        let lacks = |count, noun| format!("this device lacks {} of {label}", counted(count, noun));
        for (count, noun) in [(changes, "change"), (files, "file")] {
            self.losses.extend((count > 0).then(|| lacks(count, noun)));
        }
        let history = self.examine_history(replica, &facts, label, keys);
        let is_ready = keys.iter().any(|key| facts.status.ready_peer(key).is_some());
        if is_ready
            && (changes, history) == (0, 0)
            && files > 0
            && block_in_place(|| count_missing_current(replica, &facts))? == 0
        {
            self.old_versions.push(lacks(files, "file"));
        }
        if is_connected {
            self.connected.insert(replica.id());
            self.arriving =
                [changes, files, history].into_iter().fold(self.arriving, u64::saturating_add);
        }
        if let count @ 1.. = block_in_place(|| count_only_in_directories(replica, &facts, keys))? {
            self.losses.push(format!(
                "only a directory on {name} is known to have {} of {label}; join that folder here",
                counted(count, "file")
            ));
        }
        for key in keys {
            let only = last_copies(replica, *key).await?;
            self.losses.extend(only.map(|it| format!("only {name} is known to store {it}")));
        }
        Ok(is_connected)
    }

    /// Notes a pending history download. Returns how many changes only the old device can send.
    fn examine_history(
        &mut self,
        replica: &Identity,
        facts: &Facts,
        label: &str,
        keys: &[DeviceId],
    ) -> u64 {
        let Some((done, total)) = checkpoint_sync::progress(replica) else { return 0 };
        let pending = format!("this device is still downloading older versions of {label}");
        if facts.others().any(|it| it.kind != DeviceKind::Browser && !keys.contains(&it.id)) {
            self.cautions.push(pending);
            return 0;
        }
        self.losses.push(pending);
        total.saturating_sub(done).max(1)
    }
}
