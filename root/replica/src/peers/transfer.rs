//! Reading what a peer lacks from disk, and checking what a peer sent.

use crate::access::{Access, ReplicaError};
use crate::input::{CloseReason, Effect};
use crate::order::{ENTRIES_MAX, changes_voters};
use crate::peers::message::Message;
use crate::peers::verified_run::Contents;
use crate::replica::Replica;
use crate::rows::{self, EntryRow, EventRow, space};
use crate::stage::StagedEvent;
use crate::write::BATCH_EVENTS_MAX;
use rhizome_block::planted::{Bug, planted};
use rhizome_block::{Cid, decode_own};
use rhizome_cluster::{Certificate, EntryBody};
use rhizome_identity::DeviceId;
use rhizome_log::{
    BlockLocation, Event, Head, LogId, Payload, RUN_BYTES_MAX, RUN_EVENTS_MAX, ReadError, Run,
    RunSignature,
};
use serde_bytes::ByteBuf;
use std::ops::{ControlFlow, RangeInclusive};

/// A run ends at the first signature behind so many events, so that its receiver works on one while
/// the next is read.
const EVENTS_PACKED: u64 = 1024;

/// A run of a session ends at the first signature behind so many bytes, too, and a message of
/// blocks at the first block. None of it counts until all of it has come, and a line that breaks
/// every half minute is to get on.
pub(crate) const BYTES_SHIPPED: usize = 128 << 10;

/// What the disk has of a stretch of a log.
enum Stored {
    Whole(Vec<Event>),
    Damaged,
    Nowhere,
}

impl Replica {
    /// The run after `after` that ends at the last signed head within the bounds of a run.
    pub fn pack_run(
        &self,
        access: &Access<'_, '_>,
        log: &LogId,
        after: u64,
    ) -> Result<Option<Run>, ReplicaError> {
        self.pack_about(access, log, after, (RUN_BYTES_MAX, u64::MAX))
    }

    /// The next run of a session. Of a forked log it is a long one: which branch it is may only
    /// show at its end.
    pub(crate) fn pack_shipment(
        &self,
        access: &Access<'_, '_>,
        log: &LogId,
        after: u64,
    ) -> Result<Option<Run>, ReplicaError> {
        let enough = if self.forks.is_known(log) { RUN_BYTES_MAX } else { BYTES_SHIPPED };
        self.pack_about(access, log, after, (enough, u64::MAX))
    }

    /// A run that ends at the first signature after `enough` bytes or after the event `until`.
    pub(crate) fn pack_about(
        &self,
        access: &Access<'_, '_>,
        log: &LogId,
        after: u64,
        (enough, until): (usize, u64),
    ) -> Result<Option<Run>, ReplicaError> {
        let floor = self.logs.get(log).map_or(0, |state| state.row.floor);
        if after < floor {
            return Ok(None);
        }
        let signatures = signatures_after(access, log, after)?;
        let mut events = Vec::new();
        let mut bytes = 0;
        let mut packed = None;
        for signature in signatures {
            let next = after + events.len() as u64 + 1;
            let mut stretch = match self.stretch(access, log, next..=signature.head.seq)? {
                Stored::Whole(stretch) => stretch,
                Stored::Damaged => break,
                Stored::Nowhere => return Ok(None),
            };
            bytes += stretch.iter().map(|event| event.body.len()).sum::<usize>();
            let count = events.len() + stretch.len();
            if packed.is_some() && (bytes > RUN_BYTES_MAX || count > RUN_EVENTS_MAX) {
                break;
            }
            events.append(&mut stretch);
            let is_enough = bytes >= enough || signature.head.seq >= until;
            packed = Some(signature);
            if is_enough {
                break;
            }
        }
        Ok(finish(events, packed))
    }

    /// One event of a log. `None`: it is not whole on this disk.
    pub fn event(
        &self,
        access: &Access<'_, '_>,
        log: &LogId,
        seq: u64,
    ) -> Result<Option<Event>, ReplicaError> {
        if self.logs.get(log).is_some_and(|state| seq <= state.row.floor) {
            return Ok(None);
        }
        Ok(match self.stretch(access, log, seq..=seq)? {
            Stored::Whole(mut events) => events.pop(),
            Stored::Damaged | Stored::Nowhere => None,
        })
    }

    fn stretch(
        &self,
        access: &Access<'_, '_>,
        log: &LogId,
        seqs: RangeInclusive<u64>,
    ) -> Result<Stored, ReplicaError> {
        let recent = seqs.clone().map(|seq| self.recent.get(&(*log, seq)).cloned());
        if let Some(events) = recent.collect() {
            return Ok(Stored::Whole(events));
        }
        let (mut rows, mut has_gap) = (Vec::<EventRow>::new(), false);
        for seq in seqs {
            let Some(row) = rows::get(access.index, &rows::event_key(log, seq))? else {
                has_gap = true;
                break;
            };
            rows.push(row);
        }
        Ok(match read_events(access, &rows)? {
            None => Stored::Damaged,
            Some(_) if has_gap => Stored::Nowhere,
            Some(events) => Stored::Whole(events),
        })
    }

    /// Reads an event from disk; a damaged one is reported and not returned.
    pub(crate) fn read_event(
        &self,
        access: &Access<'_, '_>,
        row: &EventRow,
    ) -> Result<Option<Event>, ReplicaError> {
        Ok(read_events(access, std::slice::from_ref(row))?.and_then(|mut events| events.pop()))
    }

    /// Entries after `from` up to the last certificate within bounds and within one generation.
    pub fn pack_order(
        &self,
        access: &Access<'_, '_>,
        from: u64,
    ) -> Result<Option<(Vec<ByteBuf>, Certificate)>, ReplicaError> {
        self.pack_order_until(access, from, |_| false)
    }

    /// The same, up to the first certificate over a change of the voters. Whoever follows another
    /// branch of the control log knows nothing of the new ones until it has applied that.
    pub(crate) fn pack_order_of_one_set(
        &self,
        access: &Access<'_, '_>,
        from: u64,
    ) -> Result<Option<(Vec<ByteBuf>, Certificate)>, ReplicaError> {
        self.pack_order_until(access, from, |record| {
            self.control.record(record).is_some_and(changes_voters)
        })
    }

    fn pack_order_until(
        &self,
        access: &Access<'_, '_>,
        from: u64,
        is_last: impl Fn(&Cid) -> bool,
    ) -> Result<Option<(Vec<ByteBuf>, Certificate)>, ReplicaError> {
        let within = last_certificate(access, from, from + ENTRIES_MAX as u64)?;
        let Some(mut certificate) = within else { return Ok(None) };
        let (mut entries, mut i) = (Vec::new(), from);
        while i < certificate.seen.i {
            i += 1;
            let row: Option<EntryRow> = rows::get(access.index, &rows::entry_key(i))?;
            let Some(row) = row else { return Ok(None) };
            let Some(bytes) = read_or_report(access, row.location, &row.cid)? else {
                return Ok(None);
            };
            entries.push(ByteBuf::from(bytes));
            if matches!(&row.body, EntryBody::Control { record } if is_last(record)) {
                certificate = last_certificate(access, i - 1, i)?.unwrap_or(certificate);
            }
        }
        Ok(Some((entries, certificate)))
    }

    /// Takes events of a peer.
    pub(crate) fn take_run(
        &mut self,
        access: &mut Access<'_, '_>,
        from: DeviceId,
        (run, contents): (Run, Option<Contents>),
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let (log, first) = (run.log, run.first);
        let held = self.held(&log);
        if !self.may_keep(&log, run.signature.head.seq) || self.space_refuses(&from, &run) {
            self.retry_after_control.insert(from);
            effects.push(Effect::Send(from, Message::Refused { log, held }));
            return Ok(());
        }
        if first > held + 1 || first == 0 {
            effects.push(Effect::Send(from, Message::Refused { log, held }));
            return Ok(());
        }
        let unknown = run.stretches.iter().any(|stretch| !self.knows_epoch(&stretch.epoch));
        if unknown && !planted(Bug::UnknownEpochTaken) {
            self.retry_after_control.insert(from);
            effects.push(Effect::Send(from, Message::Refused { log, held }));
            return Ok(());
        }
        match contents.map_or_else(|| run.unpack().map(Contents::from), Ok) {
            Ok(contents) => self.take_events(access, from, contents, effects),
            Err(error) => {
                tracing::warn!(peer = %from.short(), %error, "refused a run");
                effects.push(Effect::Close(from, CloseReason::Misbehaved));
                Ok(())
            }
        }
    }

    pub(crate) fn take_events(
        &mut self,
        access: &mut Access<'_, '_>,
        from: DeviceId,
        Contents { events, signature, decrypted }: Contents,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let log = signature.log;
        let held = self.logs.get(&log).and_then(|state| state.row.held);
        let held_seq = held.map_or(0, |head| head.seq);
        if let Some(seq) = self.fork_in(access, &log, &events)? {
            return self.take_fork(access, from, seq, (events, signature), effects);
        }
        let is_old = signature.head.seq <= held_seq && !self.lacks_signature(&log, signature.head);
        if is_old || self.refuses_branch(access, &log, &events) {
            let heads = vec![(log, held_seq)];
            effects.push(Effect::Send(from, Message::Heads { heads }));
            return Ok(());
        }
        assert!(events.len() <= BATCH_EVENTS_MAX, "runs are bounded where they are read");
        self.note_log_source(from, log);
        let events = events.into_iter().zip(self.current_payloads(decrypted));
        for (event, payload) in events.filter(|(event, _)| event.header.seq > held_seq) {
            let payload = payload.or_else(|| self.open_event(&event));
            let (seq, id) = (event.header.seq, event.id);
            let staged = StagedEvent { log, seq, id, payload, lacks_secret: false, ticket: None };
            self.stage_event(event, staged, Some(from));
        }
        self.stage_signature(signature);
        Ok(())
    }

    /// Whether a log ends in `head` here, and damage has taken the signature for that.
    pub(crate) fn lacks_signature(&self, log: &LogId, head: Head) -> bool {
        let row = self.logs.get(log).map(|state| &state.row);
        row.is_some_and(|row| row.held == Some(head) && row.signed < head.seq)
            && !self.unsigned.contains_key(log)
    }

    /// Opens a received event; one that does not open takes effect as nothing, on every device
    /// alike, because every device with the epoch's secret sees the same.
    pub(crate) fn open_event(&mut self, event: &Event) -> Option<Payload> {
        let key = self.keys.event_key(&event.header.epoch, &event.header.log.tag)?;
        match event.open(&key) {
            Ok(payload) => Some(payload),
            Err(error) => {
                tracing::warn!(event = %event.id, %error, "cannot decrypt an event");
                None
            }
        }
    }

    pub(crate) fn knows_epoch(&self, epoch: &rhizome_identity::EpochId) -> bool {
        !self.keys.can_read() || self.keys.has_epoch(epoch)
    }
}

fn finish(mut events: Vec<Event>, signature: Option<RunSignature>) -> Option<Run> {
    let signature = signature?;
    events.retain(|event| event.header.seq <= signature.head.seq);
    (!events.is_empty()).then(|| Run::pack(events, signature))
}

/// The signatures at which the next run may end.
fn signatures_after(
    access: &Access<'_, '_>,
    log: &LogId,
    after: u64,
) -> Result<Vec<RunSignature>, ReplicaError> {
    let from = rows::signature_key(log, after + 1);
    let to = rows::signature_key(log, after + RUN_EVENTS_MAX as u64 + 1);
    let enough = after + EVENTS_PACKED;
    let mut found = Vec::new();
    let mut broken = None;
    access.index.scan(&from, Some(&to), &mut |_, value| match rows::parse(value) {
        Ok(signature @ RunSignature { head, .. }) => {
            found.push(signature);
            if head.seq >= enough { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        }
        Err(error) => {
            broken = Some(error);
            ControlFlow::Break(())
        }
    })?;
    broken.map_or(Ok(found), |error| Err(error.into()))
}

/// The last certificate of one generation after `from` and up to `to`, or else the first beyond.
fn last_certificate(
    access: &Access<'_, '_>,
    from: u64,
    to: u64,
) -> Result<Option<Certificate>, ReplicaError> {
    let mut last: Option<Certificate> = None;
    let mut broken = None;
    access.index.scan(
        &rows::certificate_key(from + 1),
        Some(&[space::CERTIFICATE + 1]),
        &mut |_, value| match rows::parse::<Certificate>(value) {
            Ok(certificate) => {
                let far = certificate.seen.i > to;
                let other = last.as_ref().is_some_and(|last| last.seen.g != certificate.seen.g);
                if last.is_some() && (far || other) {
                    return ControlFlow::Break(());
                }
                last = Some(certificate);
                ControlFlow::Continue(())
            }
            Err(error) => {
                broken = Some(error);
                ControlFlow::Break(())
            }
        },
    )?;
    broken.map_or(Ok(last), |error| Err(error.into()))
}

/// Reads the headers of events, then the bodies that those name. `None`: one of them is damaged.
fn read_events(
    access: &Access<'_, '_>,
    rows: &[EventRow],
) -> Result<Option<Vec<Event>>, ReplicaError> {
    let mut blocks: Vec<_> = rows.iter().map(|row| (row.header, row.id.0)).collect();
    let mut events = Vec::with_capacity(rows.len());
    for (row, read) in rows.iter().zip(access.blocks.read_each(&blocks)) {
        let Some(header_bytes) = reported(read)? else { return Ok(None) };
        // It has the name that it had when it was found to be canonical.
        let Ok(header) = decode_own(&header_bytes) else { return Ok(None) };
        events.push(Event { id: row.id, header, header_bytes, body: Vec::new() });
    }
    blocks.clear();
    blocks.extend(rows.iter().zip(&events).map(|(row, event)| (row.body, event.body_cid())));
    for (event, read) in events.iter_mut().zip(access.blocks.read_each(&blocks)) {
        let Some(body) = reported(read)? else { return Ok(None) };
        event.body = body;
    }
    Ok(Some(events))
}

/// Reads a block; a damaged one is logged, and `None` lets a peer's copy stand in.
pub(crate) fn read_or_report(
    access: &Access<'_, '_>,
    location: BlockLocation,
    cid: &Cid,
) -> Result<Option<Vec<u8>>, ReplicaError> {
    reported(access.blocks.read(location, cid))
}

fn reported(read: Result<Vec<u8>, ReadError>) -> Result<Option<Vec<u8>>, ReplicaError> {
    match read {
        Ok(bytes) => Ok(Some(bytes)),
        Err(ReadError::Damaged { cid }) => {
            tracing::error!(%cid, "a block on this disk is damaged");
            Ok(None)
        }
        Err(error) => Err(error.into()),
    }
}
