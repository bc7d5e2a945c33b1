//! What lies whole behind damage when an index is built anew.
//!
//! Logs and the order are chains: if one link cannot be read, those behind it follow on nothing.
//! They may be nowhere else, so they are not dropped: rows say where they lie. Once others have
//! brought what is missing, they are taken from here as if a peer had sent them, and appended again
//! behind it. A link that nobody has leaves them where they are, until a person has them written
//! again ([`crate::Replica::stranded`]).

use crate::logs::read::{read_event, read_or_report};
use crate::logs::write::BATCH_EVENTS_MAX;
use crate::order::ENTRIES_MAX;
use crate::rows::{self, EntryRow, EventRow, space};
use crate::{Access, Damage, Logs, Membership, Order, ReplicaKeys, Result};
use rhizome_block::Cid;
use rhizome_cluster::{Certificate, Entry};
use rhizome_log::{BlockLocation, Clock, Event, EventId, LogId, RunSignature};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// Which chains have links that nothing leads to.
#[derive(Clone, Debug, Default)]
pub(crate) struct BehindGap {
    logs: BTreeSet<LogId>,
    order: bool,
}

/// An event that nothing here leads to.
#[derive(Debug, Serialize, Deserialize)]
struct EventBehindGap {
    id: EventId,
    header: BlockLocation,
    body: BlockLocation,
    /// The signature over it and those before it, if that follows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    signature: Option<RunSignature>,
}

/// A place of the order that nothing here leads to.
#[derive(Debug, Serialize, Deserialize)]
struct EntryBehindGap {
    cid: Cid,
    #[serde(rename = "place")]
    location: BlockLocation,
    /// The proof for it and those before it, if that follows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    certificate: Option<Certificate>,
}

impl BehindGap {
    /// Loads which logs and entries lie after a gap.
    pub(crate) fn open(access: &Access) -> Result<Self> {
        let mut found = Self::default();
        access.index.scan_prefix(&[space::BEHIND_GAP], &mut |key, _| {
            match key[1..].first_chunk::<{ LogId::BYTES }>() {
                Some(log) => drop(found.logs.insert(LogId::from_bytes(log))),
                None => found.order = true,
            }
            ControlFlow::Continue(())
        })?;
        Ok(found)
    }
}

impl Damage {
    pub(crate) fn has_entries_behind_gap(&self) -> bool {
        self.behind_gap.order
    }

    pub(crate) fn logs_behind_gap(&self) -> &BTreeSet<LogId> {
        &self.behind_gap.logs
    }

    /// Notes the locations of a run's events that follow a gap.
    pub(crate) fn note_events_behind_gap(
        &mut self,
        access: &mut Access,
        events: Vec<(Event, BlockLocation, BlockLocation)>,
        signature: &RunSignature,
    ) {
        let log = signature.log;
        for (event, header, body) in events {
            let id = event.id;
            let signature = (id == signature.head.id).then(|| signature.clone());
            let key = rows::event_behind_gap_key(&log, event.header.seq);
            rows::put(access, key, &EventBehindGap { id, header, body, signature });
            self.behind_gap.logs.insert(log);
        }
    }

    /// Notes the location of an entry that follows a gap.
    pub(crate) fn note_entry_behind_gap(
        &mut self,
        access: &mut Access,
        entry: &Entry,
        location: BlockLocation,
    ) {
        let (cid, certificate) = (entry.block().cid, None);
        let key = rows::entry_behind_gap_key(entry.i);
        rows::put(access, key, &EntryBehindGap { cid, location, certificate });
        self.behind_gap.order = true;
    }

    /// Forgets the events and entries that have since been stored from another source.
    pub(crate) fn forget_passed(
        &mut self,
        logs: &Logs,
        order: &Order,
        access: &mut Access,
    ) -> Result<()> {
        let event = |log: &LogId, seq| rows::event_behind_gap_key(log, seq);
        let blocked = self.behind_gap.logs.iter();
        let mut ranges: Vec<_> =
            blocked.map(|log| (event(log, 0), event(log, logs.held(log) + 1))).collect();
        if self.behind_gap.order {
            let place = rows::entry_behind_gap_key;
            ranges.push((place(0), place(order.end().i + 1)));
        }
        let mut passed = Vec::new();
        for (from, to) in ranges {
            access.index.scan(&from, Some(&to), &mut |key, _| {
                // Keys of logs may have the same prefix as keys of entries.
                passed.extend((key.len() == from.len()).then(|| key.to_vec()));
                ControlFlow::Continue(())
            })?;
        }
        passed.into_iter().for_each(|key| access.index.remove(key));
        if self.behind_gap.order {
            let (from, to) = (rows::entry_behind_gap_key(0), rows::entry_behind_gap_key(u64::MAX));
            self.behind_gap.order = false;
            access.index.scan(&from, Some(&to), &mut |key, _| {
                self.behind_gap.order |= key.len() == from.len();
                if self.behind_gap.order {
                    ControlFlow::Break(())
                } else {
                    ControlFlow::Continue(())
                }
            })?;
        }
        Ok(())
    }

    /// Removes and returns the signed events that now continue `log`.
    pub(crate) fn unblocked_events(
        &self,
        keys: &ReplicaKeys,
        members: &Membership,
        logs: &Logs,
        access: &mut Access,
        log: LogId,
    ) -> Result<Option<(Vec<Event>, RunSignature)>> {
        let (mut events, mut signed) = (Vec::new(), None);
        for seq in logs.held(&log) + 1.. {
            let key = rows::event_behind_gap_key(&log, seq);
            let row: Option<EventBehindGap> = rows::get(access.index, &key)?;
            let Some(row) = row.filter(|_| events.len() < BATCH_EVENTS_MAX) else { break };
            let Some(event) = read_event(access, &row.at())? else { break };
            if !keys.knows_epoch(&event.header.epoch) {
                break;
            }
            events.push(event);
            signed = row.signature.map(|signature| (events.len(), signature)).or(signed);
        }
        let Some((count, signature)) = signed else { return Ok(None) };
        events.truncate(count);
        let held = logs.get(&log).and_then(|state| state.row.held);
        if events[0].header.prev != held.map(|head| head.id)
            || !members.may_keep(&log, signature.head.seq)
        {
            return Ok(None);
        }
        tracing::info!(?log, count, "resumed events that were blocked by damage");
        for event in &events {
            access.index.remove(rows::event_behind_gap_key(&log, event.header.seq));
        }
        Ok(Some((events, signature)))
    }

    /// Removes and returns the certified entries that now continue the order.
    pub(crate) fn unblocked_entries(
        &self,
        members: &Membership,
        logs: &Logs,
        order: &Order,
        access: &mut Access,
    ) -> Result<Option<(Vec<Entry>, Certificate)>> {
        let (mut chain, mut entries, mut proven) = (order.chain(), Vec::new(), None);
        let mut lacks = false;
        for i in chain.end().i + 1.. {
            let row: Option<EntryBehindGap> =
                rows::get(access.index, &rows::entry_behind_gap_key(i))?;
            let Some(row) = row.filter(|_| entries.len() < ENTRIES_MAX) else { break };
            let Some(bytes) = read_or_report(access, row.location, &row.cid)? else { break };
            let Ok(entry) = Entry::read(&bytes) else { break };
            let extended = chain.extend(entry.clone());
            let seen = chain.end();
            if extended.is_err() || order.reforms().is_void(&seen, row.location) {
                break;
            }
            lacks |= !logs.has_named(members, &entry.body);
            entries.push(entry);
            let proof = row.certificate.filter(|certificate| certificate.seen == seen);
            // A peer may supply it. If none has it, its batch was never acknowledged: the power
            // failed when only the entries had reached the disk.
            if lacks && proof.as_ref().is_some_and(|proof| members.certified_alone(proof)) {
                break;
            }
            proven = proof.map(|proof| (entries.len(), proof)).or(proven);
        }
        // The record that names the voters may be in the damaged range.
        let proven = proven.filter(|(_, proof)| order.verify_certificate(members, proof).is_ok());
        let Some((count, certificate)) = proven else { return Ok(None) };
        tracing::info!(count, "resumed order entries that were blocked by damage");
        for entry in &entries[..count] {
            access.index.remove(rows::entry_behind_gap_key(entry.i));
        }
        entries.truncate(count);
        Ok(Some((entries, certificate)))
    }
}

/// Keeps the certificate of entries that follow a gap.
pub(crate) fn note_certificate_behind_gap(
    access: &mut Access,
    certificate: Certificate,
) -> Result<()> {
    let key = rows::entry_behind_gap_key(certificate.seen.i);
    let row: Option<EntryBehindGap> = rows::get(access.index, &key)?;
    if let Some(row) = row {
        rows::put(access, key, &EntryBehindGap { certificate: Some(certificate), ..row });
    }
    Ok(())
}

/// The row of an event, whether it is in its log or after a gap.
pub(crate) fn find_event(access: &Access, log: &LogId, seq: u64) -> Result<Option<EventRow>> {
    if let Some(row) = rows::get(access.index, &rows::event_key(log, seq))? {
        return Ok(Some(row));
    }
    let row: Option<EventBehindGap> =
        rows::get(access.index, &rows::event_behind_gap_key(log, seq))?;
    Ok(row.map(|row| row.at()))
}

/// The location and CID of an entry, whether it is in the order or after a gap.
pub(crate) fn find_entry(access: &Access, i: u64) -> Result<Option<(BlockLocation, Cid)>> {
    if let Some(EntryRow { location, cid, .. }) = rows::get(access.index, &rows::entry_key(i))? {
        return Ok(Some((location, cid)));
    }
    let row: Option<EntryBehindGap> = rows::get(access.index, &rows::entry_behind_gap_key(i))?;
    Ok(row.map(|row| (row.location, row.cid)))
}

impl EventBehindGap {
    /// An index row with this event's locations.
    fn at(&self) -> EventRow {
        let (id, header, body) = (self.id, self.header, self.body);
        let (deps, clock) = (Vec::new(), Clock::default());
        EventRow { id, header, body, deps, clock, lacks_secret: false, upto: None }
    }
}
