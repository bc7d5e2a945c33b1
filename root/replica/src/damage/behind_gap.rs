//! What lies whole behind damage when an index is built anew.
//!
//! Logs and the order are chains: if one link cannot be read, those behind it follow on nothing.
//! They may be nowhere else, so they are not dropped: rows say where they lie. Once others have
//! brought what is missing, they are taken from here as if a peer had sent them, and appended again
//! behind it. A link that nobody has leaves them where they are, until a person has them written
//! again ([`Replica::stranded`]).

use crate::access::{Access, ReplicaError};
use crate::input::Effect;
use crate::order::ENTRIES_MAX;
use crate::peers::transfer::read_or_report;
use crate::removed::bring_back::QuarantinedRange;
use crate::replica::Replica;
use crate::rows::{self, EntryRow, EventRow, space};
use crate::write::BATCH_EVENTS_MAX;
use rhizome_block::{Cid, Gather};
use rhizome_cluster::{Certificate, Entry, EntryBody};
use rhizome_log::{BlockLocation, Clock, Event, EventId, Knowledge, LogId, RunSignature};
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
    /// Whether places of the order are among them.
    pub(crate) fn has_entries(&self) -> bool {
        self.order
    }

    /// What an earlier run left.
    pub(crate) fn open(access: &Access<'_, '_>) -> Result<Self, ReplicaError> {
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

impl Replica {
    /// The events that would count and cannot be opened, by log: those behind a gap, and those that
    /// were built on what is not held. They can be brought back as if they were set aside.
    pub fn stranded(&self, access: &Access<'_, '_>) -> Result<Vec<QuarantinedRange>, ReplicaError> {
        let (mut found, placed) = (Vec::new(), self.placed_in_vain(access)?);
        let logs: BTreeSet<LogId> =
            self.behind_gap.logs.iter().chain(self.logs.keys()).copied().gather();
        for log in &logs {
            let (after, mut to) = (self.opened_to(log), self.held(log));
            let [from, end] = [to + 1, u64::MAX].map(|seq| rows::event_behind_gap_key(log, seq));
            access.index.scan(&from, Some(&end), &mut |key, _| {
                to = key.last_chunk().copied().map_or(to, u64::from_be_bytes);
                ControlFlow::Continue(())
            })?;
            // A removal that was decided with the gap in sight ends there; what had a place counts.
            let counting =
                self.visible(log).map(|to| to.max(placed.get(log).copied().unwrap_or(0)));
            let to = counting.map_or(to, |counting| counting.min(to));
            let mut of_app = self.tags.get(&log.tag).into_iter().flatten();
            let app = of_app.find_map(|other| self.logs.get(other)?.row.app.clone());
            if after < to {
                found.push(QuarantinedRange { log: *log, app, after, to });
            }
        }
        Ok(found)
    }

    /// How far each log has or had places that were not applied here.
    fn placed_in_vain(&self, access: &Access<'_, '_>) -> Result<Knowledge, ReplicaError> {
        let mut bodies: Vec<EntryBody> = self.reforms.void_bodies().cloned().collect();
        for i in self.order.applied.i + 1..=self.order.end.i {
            let row: Option<EntryRow> = rows::get(access.index, &rows::entry_key(i))?;
            bodies.extend(row.map(|row| row.body));
        }
        let mut placed = Knowledge::new();
        for body in bodies {
            if let EntryBody::Range { log, head, .. } = body {
                let to = placed.entry(log).or_default();
                *to = head.seq.max(*to);
            }
        }
        Ok(placed)
    }

    /// Notes where events of a run lie that nothing leads to.
    pub(crate) fn note_events_behind_gap(
        &mut self,
        access: &mut Access<'_, '_>,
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

    /// Notes where an entry lies that nothing leads to.
    pub(crate) fn note_entry_behind_gap(
        &mut self,
        access: &mut Access<'_, '_>,
        entry: &Entry,
        location: BlockLocation,
    ) {
        let (cid, certificate) = (entry.block().cid, None);
        let key = rows::entry_behind_gap_key(entry.i);
        rows::put(access, key, &EntryBehindGap { cid, location, certificate });
        self.behind_gap.order = true;
    }

    /// Keeps the proof of entries that nothing leads to.
    pub(crate) fn note_certificate_behind_gap(
        &self,
        access: &mut Access<'_, '_>,
        certificate: Certificate,
    ) -> Result<(), ReplicaError> {
        let key = rows::entry_behind_gap_key(certificate.seen.i);
        let row: Option<EntryBehindGap> = rows::get(access.index, &key)?;
        if let Some(row) = row {
            rows::put(access, key, &EntryBehindGap { certificate: Some(certificate), ..row });
        }
        Ok(())
    }

    /// Takes what follows on what is held now.
    pub(crate) fn take_behind_gap(
        &mut self,
        access: &mut Access<'_, '_>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        if self.behind_gap.logs.is_empty() && !self.behind_gap.order {
            return Ok(());
        }
        // Whoever is told what to make of it is this device.
        let (me, mut said) = (self.device(), Vec::new());
        self.forget_passed(access)?;
        for log in self.behind_gap.logs.clone() {
            self.take_events_behind_gap(access, log, &mut said)?;
        }
        if self.behind_gap.order {
            self.take_entries_behind_gap(access, &mut said)?;
        }
        effects.extend(said.into_iter().filter(|effect| match effect {
            Effect::Send(to, _) | Effect::Close(to, _) => *to != me,
            _ => true,
        }));
        Ok(())
    }

    /// Forgets what came from elsewhere, or lies further behind as well.
    pub(crate) fn forget_passed(
        &mut self,
        access: &mut Access<'_, '_>,
    ) -> Result<(), ReplicaError> {
        let event = |log: &LogId, seq| rows::event_behind_gap_key(log, seq);
        let logs = self.behind_gap.logs.iter();
        let mut ranges: Vec<_> =
            logs.map(|log| (event(log, 0), event(log, self.held(log) + 1))).collect();
        if self.behind_gap.order {
            let place = rows::entry_behind_gap_key;
            ranges.push((place(0), place(self.order.end.i + 1)));
        }
        let mut passed = Vec::new();
        for (from, to) in ranges {
            access.index.scan(&from, Some(&to), &mut |key, _| {
                // Keys of logs may begin like those of places.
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

    fn take_events_behind_gap(
        &mut self,
        access: &mut Access<'_, '_>,
        log: LogId,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let (mut events, mut signed) = (Vec::new(), None);
        for seq in self.held(&log) + 1.. {
            let key = rows::event_behind_gap_key(&log, seq);
            let row: Option<EventBehindGap> = rows::get(access.index, &key)?;
            let Some(row) = row.filter(|_| events.len() < BATCH_EVENTS_MAX) else { break };
            let Some(event) = self.read_event(access, &row.at())? else { break };
            if !self.knows_epoch(&event.header.epoch) {
                break;
            }
            events.push(event);
            signed = row.signature.map(|signature| (events.len(), signature)).or(signed);
        }
        let Some((count, signature)) = signed else { return Ok(()) };
        events.truncate(count);
        let held = self.logs.get(&log).and_then(|state| state.row.held);
        if events[0].header.prev != held.map(|head| head.id)
            || !self.may_keep(&log, signature.head.seq)
        {
            return Ok(());
        }
        tracing::info!(?log, count, "resumed events that were blocked by damage");
        for event in &events {
            access.index.remove(rows::event_behind_gap_key(&log, event.header.seq));
        }
        self.take_events(access, self.device(), (events, signature).into(), effects)
    }

    fn take_entries_behind_gap(
        &mut self,
        access: &mut Access<'_, '_>,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let (mut chain, mut entries, mut proven) = (self.order.chain, Vec::new(), None);
        let mut lacks = false;
        for i in chain.end().i + 1.. {
            let row: Option<EntryBehindGap> =
                rows::get(access.index, &rows::entry_behind_gap_key(i))?;
            let Some(row) = row.filter(|_| entries.len() < ENTRIES_MAX) else { break };
            let Some(bytes) = read_or_report(access, row.location, &row.cid)? else { break };
            let Ok(entry) = Entry::read(&bytes) else { break };
            let extended = chain.extend(entry.clone());
            let seen = chain.end();
            if extended.is_err() || self.reforms.is_void(&seen, row.location) {
                break;
            }
            lacks |= !self.has_named(&entry.body);
            entries.push(entry);
            let proof = row.certificate.filter(|certificate| certificate.seen == seen);
            // It may come from others. If nobody has it, its batch was never acknowledged: power
            // failed when no more of that was on the disk than the places.
            if lacks && proof.as_ref().is_some_and(|proof| self.certified_alone(proof)) {
                break;
            }
            proven = proof.map(|proof| (entries.len(), proof)).or(proven);
        }
        // Who voted may be what lies in the damage.
        let proven = proven.filter(|(_, proof)| self.verify_certificate(proof).is_ok());
        let Some((count, certificate)) = proven else { return Ok(()) };
        tracing::info!(count, "resumed order entries that were blocked by damage");
        for entry in &entries[..count] {
            access.index.remove(rows::entry_behind_gap_key(entry.i));
        }
        self.take_entries(access, self.device(), &entries[..count], certificate, effects)
    }
}

/// Where an event lies, be it held or behind a gap.
pub(crate) fn find_event(
    access: &Access<'_, '_>,
    log: &LogId,
    seq: u64,
) -> Result<Option<EventRow>, ReplicaError> {
    if let Some(row) = rows::get(access.index, &rows::event_key(log, seq))? {
        return Ok(Some(row));
    }
    let row: Option<EventBehindGap> =
        rows::get(access.index, &rows::event_behind_gap_key(log, seq))?;
    Ok(row.map(|row| row.at()))
}

/// Where an entry lies and what it is called, be it held or behind a gap.
pub(crate) fn find_entry(
    access: &Access<'_, '_>,
    i: u64,
) -> Result<Option<(BlockLocation, Cid)>, ReplicaError> {
    if let Some(EntryRow { location, cid, .. }) = rows::get(access.index, &rows::entry_key(i))? {
        return Ok(Some((location, cid)));
    }
    let row: Option<EntryBehindGap> = rows::get(access.index, &rows::entry_behind_gap_key(i))?;
    Ok(row.map(|row| (row.location, row.cid)))
}

impl EventBehindGap {
    /// As what is read by its place.
    fn at(&self) -> EventRow {
        let (id, header, body) = (self.id, self.header, self.body);
        let (deps, clock) = (Vec::new(), Clock::default());
        EventRow { id, header, body, deps, clock, lacks_secret: false, upto: None }
    }
}
