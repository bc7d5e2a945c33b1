//! Control records that lost, where somebody still needs them.
//!
//! A record that does not count is no part of the control log, and nobody asks for it. But the
//! order may name it: a leader placed it before it heard of the one that won, behind that one in
//! the same log of the voters. Such a place changes nothing, and a replica may pass it only if it
//! knows that the record lost: one it has never seen may be the next that counts. Voters confirm
//! nothing that they do not hold. So a record that lost is kept, counts as held, and is passed on:
//! to everybody when it loses, to voters when they meet, and to whoever is sent a place that names
//! it.

use crate::access::{Access, ReplicaError};
use crate::input::Effect;
use crate::peers::{Peer, in_messages};
use crate::replica::Replica;
use crate::rows::space;
use rhizome_block::{Cid, Gather};
use rhizome_cluster::{Entry, EntryBody};
use rhizome_identity::{ControlRecord, DeviceId};
use serde_bytes::ByteBuf;
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// Which control records are here.
#[derive(Clone, Debug, Default)]
pub(crate) struct Records {
    /// All that are durable here, whether they count or not.
    pub durable: BTreeSet<Cid>,
    /// Some that lost are news to others.
    news: bool,
}

impl Replica {
    /// Whether a control record is here, one that lost among them.
    pub(crate) fn knows_record(&self, record: &Cid) -> bool {
        self.control.record(record).is_some() || self.records.durable.contains(record)
    }

    /// Records have lost that others may need.
    pub(crate) fn tell_of_lost(&mut self) {
        self.records.news = true;
    }

    /// Shows every peer the records that lost, once there are new ones.
    pub(crate) fn pass_on_lost(&mut self, effects: &mut Vec<Effect>) {
        if !std::mem::take(&mut self.records.news) {
            return;
        }
        let peers: Vec<DeviceId> = self.peers.keys().copied().collect();
        for device in peers {
            // The hello that it was told may end in one of them, and it may wait for that.
            let is_met = |peer: &&mut Peer| peer.greeted || peer.was_told;
            if let Some(peer) = self.peers.get_mut(&device).filter(is_met) {
                peer.shown_losing_records = false;
                self.show_losing_records(device, effects);
            }
        }
    }

    /// Shows a fellow voter the records that are behind so far. A leader may have placed one, and
    /// until a majority holds it nothing is committed, so it does not lose either.
    pub(crate) fn show_outrun_records(&self, device: DeviceId, effects: &mut Vec<Effect>) {
        if !self.votes_with(&device) {
            return;
        }
        let outrun = self.control.side_records().into_iter();
        let records = outrun.map(|record| ByteBuf::from(record.to_bytes()));
        effects.extend(in_messages(records).map(|message| Effect::Send(device, message)));
    }

    /// Sends a peer those records that lost and that entries it is about to get name, with those
    /// that they follow: without its parent a record proves nothing, and is not kept.
    pub(crate) fn send_lost(
        &self,
        access: &Access<'_, '_>,
        device: DeviceId,
        entries: &[ByteBuf],
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if self.records.durable.len() as u64 <= self.control.state().height() {
            return Ok(());
        }
        let named = |bytes: &ByteBuf| match Entry::read(bytes).ok()?.body {
            EntryBody::Control { record } => self.height_of(&record).is_none().then_some(record),
            EntryBody::Range { .. } => None,
        };
        let mut named: BTreeSet<Cid> = entries.iter().filter_map(named).gather();
        if named.is_empty() {
            return Ok(());
        }
        let mut all = Vec::new();
        access.index.scan_prefix(&[space::CONTROL], &mut |_, bytes| {
            all.extend(ControlRecord::from_bytes(bytes).ok());
            ControlFlow::Continue(())
        })?;
        // They lie by their height, so each comes here before its parent.
        let mut records = Vec::new();
        for record in all.iter().rev() {
            if named.contains(&record.cid()) {
                named.extend(Some(record.prev()).filter(|prev| self.height_of(prev).is_none()));
                records.push(ByteBuf::from(record.to_bytes()));
            }
        }
        records.reverse();
        effects.extend(in_messages(records).map(|message| Effect::Send(device, message)));
        Ok(())
    }
}
