//! Continues a restored space whose voter the user has declared permanently lost.

use crate::access::lookup;
use crate::health::overlap;
use crate::hosting::remove_host;
use crate::membership::{Membership, soon};
use crate::takeover::take_vote;
use rhizome_api::ApiError;
use rhizome_api::space::Role;
use rhizome_home::addresses_of;
use rhizome_identity::{ControlLog, DeviceId};
use rhizome_node::identity::facts::Facts;
use rhizome_node::{Identity, Node};
use rhizome_replica::Replica;
use std::collections::BTreeSet;
use std::sync::Arc;

/// What the loss of some of an identity's devices and cloud peers means for one of its spaces.
pub struct SpaceLoss {
    membership: Membership,
    /// The lost devices, by their keys in the space.
    devices: Vec<DeviceId>,
    /// The space's hosts at the address of a lost cloud peer.
    hosts: Vec<DeviceId>,
    /// The current and former voters that the keyring names, other than this device.
    voters: Vec<DeviceId>,
}

/// A space that this device has taken over.
pub struct Takeover {
    /// The command that tells the other members where the space is now, if it has any.
    pub invite: Option<String>,
}

impl SpaceLoss {
    /// Maps `lost`, which are devices and cloud peers of the identity, to those of `space`.
    ///
    /// # Errors
    ///
    /// Fails if the identity is not a member.
    pub async fn of(
        node: &Node,
        identity: &Arc<Identity>,
        space: &str,
        lost: &BTreeSet<DeviceId>,
    ) -> Result<Self, ApiError> {
        let membership = lookup(node, identity, space)?;
        let (entry, meta) = (membership.entry()?, identity.home.meta()?);
        let facts = Facts::of(identity).await?;
        let is_peer = |id: &&DeviceId| facts.members.get(*id).is_some_and(|it| !it.trusted);
        let addresses = lost.iter().filter(is_peer).flat_map(|id| addresses_of(&meta, id));
        let (addresses, voters) = (Vec::from_iter(addresses), entry.voters());
        let hosts = voters.iter().filter(|(_, at)| overlap(at, &addresses));
        let own = entry.devices_of(&BTreeSet::from([facts.me]));
        Ok(Self {
            membership,
            devices: entry.devices_of(lost),
            hosts: hosts.map(|(id, _)| *id).collect(),
            voters: voters.into_keys().filter(|id| !own.contains(id)).collect(),
        })
    }

    /// The lost devices and hosts, by their keys in the space.
    #[must_use]
    pub fn keys(&self) -> Vec<DeviceId> {
        [self.devices.as_slice(), &self.hosts].concat()
    }

    /// Whether an enrollment would only wait for lost devices. `backup` is the control log of the
    /// space's backup, if there is one.
    #[must_use]
    pub fn includes_voter(&self, backup: Option<&ControlLog>) -> bool {
        let is_lost = |id: &DeviceId| self.devices.contains(id) || self.hosts.contains(id);
        let Some(state) = backup.map(ControlLog::state) else {
            return !self.voters.is_empty() && self.voters.iter().all(is_lost);
        };
        // A voter that only the keyring knows has replaced the backup's.
        state.voters().iter().all(is_lost)
            && self.voters.iter().all(|id| state.device(id).is_some() || is_lost(id))
    }

    /// Makes this device the voter of its copy, and removes the lost hosts. Returns `None`, and
    /// changes nothing, unless the member is an owner and the lost voter was its own.
    ///
    /// # Errors
    ///
    /// Fails if this device has no copy, or the disk is full. It can be repeated.
    pub async fn take_over(&self) -> Result<Option<Takeover>, ApiError> {
        let membership = &self.membership;
        let _turn = membership.slot().turn().await;
        let (space, info) = (membership.ready()?, membership.describe().await?);
        let voters = space.handle.look(|it, _| it.control().state().voters().to_vec()).await?;
        // A provider that has lost this account may still serve that of another owner.
        let is_sponsor = membership.entry()?.sponsor;
        let is_own =
            |id: &DeviceId| self.devices.contains(id) || is_sponsor && self.hosts.contains(id);
        let has_vote = voters == [space.handle.device()];
        if info.role != Some(Role::Owner) || !has_vote && !voters.iter().all(is_own) {
            return Ok(None);
        }
        membership.enroll_as_owner().await?;
        if !has_vote {
            take_vote(&space).await?;
        }
        // The backup's unconfirmed changes must be confirmed before a rekey cuts off their author.
        soon(&space, Replica::all_committed).await;
        let facts = Facts::of(&space).await?;
        let hosts = facts.others().filter(|it| !it.trusted && self.hosts.contains(&it.id));
        for host in Vec::from_iter(hosts.map(|it| it.id)) {
            remove_host(&space, host).await?;
        }
        let invite = format!("rhizome space invite {}", membership.argument()?);
        Ok(Some(Takeover { invite: (info.members.len() > 1).then_some(invite) }))
    }
}
