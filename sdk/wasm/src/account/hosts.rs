//! What a replica's hosts report: a full quota, their releases, and the addresses of a successor.

use crate::replica::Replica;
use rhizome_block::Cid;
use rhizome_channel::is_websocket;
use rhizome_identity::DeviceId;
use rhizome_replica::Message;
use rhizome_space::hosts::{self, RECORD_BYTES_MAX, RECORDS_MAX};

#[derive(Default)]
pub(super) struct Reports {
    pub(super) full: Vec<DeviceId>,
    /// The releases that a host announced last.
    releases: Vec<Cid>,
    /// Encrypted address records, oldest first. Their keys or their hosts may become known later.
    pub(super) records: Vec<Vec<u8>>,
}

impl Replica {
    /// Whether the current host refuses new data for lack of quota, as of its latest report.
    pub(crate) fn has_full_host(&self) -> bool {
        let (members, has_voter) = (self.members(), self.voting_host().is_some());
        let is_current = |host| members.voters().contains(host) || !has_voter;
        self.account.hosts.full.iter().any(|host| members.is_live(host) && is_current(host))
    }

    pub(crate) fn note_quota(&mut self, peer: DeviceId, is_full: bool) {
        let full = &mut self.account.hosts.full;
        full.retain(|host| *host != peer);
        full.extend(is_full.then_some(peer));
    }

    /// Sees each session message before the replica does.
    pub(crate) fn observe(&mut self, from: DeviceId, message: &Message) {
        if let Message::Releases { ids } = message
            && self.hosts().contains(&from)
        {
            self.account.hosts.releases.clone_from(ids);
        }
        if let Some(relay) = &mut self.account.relay {
            relay.observe(&mut self.links, from, message);
        }
    }

    /// Whether a host has stored all valid releases.
    pub(super) fn has_host_releases(&self) -> bool {
        let own = self.engine.replica().release_ids();
        own.iter().all(|id| self.account.hosts.releases.contains(id))
    }

    /// Takes an address record that another device has left with a host.
    pub(crate) fn receive_hosts(&mut self, record: &[u8]) {
        let records = &mut self.account.hosts.records;
        if record.len() <= RECORD_BYTES_MAX && !records.iter().any(|known| known == record) {
            records.push(record.to_vec());
            records.drain(..records.len().saturating_sub(RECORDS_MAX));
            self.dial_recorded_hosts();
        }
    }

    /// Has JavaScript dial the live hosts that the records name. Each must still prove its key.
    pub(crate) fn dial_recorded_hosts(&mut self) {
        let replica = self.engine.replica();
        let is_missed = |id| replica.control().state().is_live(&id) && !replica.is_peer_ready(&id);
        let named =
            self.account.hosts.records.iter().flat_map(|it| hosts::open(replica.keys(), it));
        for (host, addresses) in named.filter(|(host, _)| host.parse().is_ok_and(is_missed)) {
            for address in addresses.iter().filter(|at| is_websocket(at)) {
                self.links.add_address(&host, address);
            }
        }
    }
}
