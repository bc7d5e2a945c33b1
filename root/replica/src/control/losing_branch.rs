//! Control records that lost, where somebody still needs them.
//!
//! A record that does not count is no part of the control log, and nobody asks for it. But the
//! order may name it: a leader placed it before it heard of the one that won, behind that one in
//! the same log of the voters. Such a place changes nothing, and a replica may pass it only if it
//! knows that the record lost: one it has never seen may be the next that counts. Voters confirm
//! nothing that they do not hold. So a record that lost is kept, counts as held, and is passed on:
//! to everybody when it loses, to voters when they meet, and to whoever is sent a place that names
//! it.

use crate::peers::in_messages;
use crate::rows::space;
use crate::{Access, Effect, Membership, Order, Result};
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
    pub(super) durable: BTreeSet<Cid>,
    /// Some that lost are news to others.
    news: bool,
}

impl Membership {
    pub(crate) fn is_durable(&self, record: &Cid) -> bool {
        self.records.durable.contains(record)
    }

    pub(crate) fn note_durable(&mut self, record: Cid) {
        self.records.durable.insert(record);
    }

    /// Whether a control record is known, on any branch.
    pub(crate) fn knows_record(&self, record: &Cid) -> bool {
        self.control.record(record).is_some() || self.records.durable.contains(record)
    }

    /// Notes that records have lost which peers may need.
    pub(super) fn mark_losing_records_new(&mut self) {
        self.records.news = true;
    }

    /// Sends another voter the records that are currently losing. A leader may have sequenced one,
    /// and nothing is committed, or decided against it, until a majority has it.
    pub(crate) fn send_side_records(
        &self,
        order: &Order,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) {
        if !order.votes_with(self, &device) {
            return;
        }
        let outrun = self.control.side_records().into_iter();
        let records = outrun.map(|record| ByteBuf::from(record.to_bytes()));
        effects.extend(in_messages(records).map(|message| Effect::Send(device, message)));
    }

    /// Sends a peer the losing records that `entries` refer to, with their ancestors: a record
    /// without its parent cannot be verified and is not kept.
    pub(crate) fn send_lost(
        &self,
        access: &Access,
        device: DeviceId,
        entries: &[ByteBuf],
        effects: &mut Vec<Effect>,
    ) -> Result<()> {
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
        // They are sorted by height, so each is visited before its parent.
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

    /// Whether records have lost since the last call.
    pub(crate) fn take_losing_news(&mut self) -> bool {
        std::mem::take(&mut self.records.news)
    }
}
