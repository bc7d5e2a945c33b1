//! Applies a large backlog in slices, so that local writes wait for one slice at most.
//!
//! A slice ends between two entries: transactions and the changes feed identify a document's
//! version by its position, so a reader must never see a part of an entry. The device that
//! sequences therefore also splits a long range into several entries.

use crate::batch::Staged;
use crate::rows::{self, EventRow};
use crate::{Access, Logs, Order, Result};
use rhizome_cluster::{EntryBody, Ready};
use rhizome_log::{Head, LogId, Position, RunSignature};
use std::ops::ControlFlow;

/// A long range is split at the first signature after this many events.
const RANGE_EVENTS: u64 = 1024;

/// Slices, ranges, batches and replay steps also end at this size, because one event can write
/// thousands of documents, which take about ten times their size in memory while they are folded.
pub const SLICE_BYTES: usize = 2 << 20;

/// The size limit grows by this much per event when the driver raises the event limit.
const BYTES_PER_EVENT: usize = 512;

/// The size limit of a slice or batch of `events_max` events.
#[must_use]
pub fn slice_bytes(events_max: usize) -> usize {
    SLICE_BYTES.max(events_max.saturating_mul(BYTES_PER_EVENT))
}

/// The limit of one slice, and whether the last one reached it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Slices {
    events_max: Option<usize>,
    has_backlog: bool,
    /// How many events of the current slice are counted in `bytes`.
    counted: usize,
    bytes: usize,
}

impl Order {
    /// Sets or removes the limit, and returns the previous one.
    pub(crate) const fn limit_slices(&mut self, events_max: Option<usize>) -> Option<usize> {
        std::mem::replace(&mut self.slices.events_max, events_max)
    }

    pub(crate) fn slice_bytes_max(&self) -> usize {
        self.slices.events_max.map_or(usize::MAX, slice_bytes)
    }

    pub(crate) const fn has_backlog(&self) -> bool {
        self.slices.has_backlog
    }

    pub(crate) fn begin_slice(&mut self, has_backlog: bool) {
        self.slices = Slices { has_backlog, counted: 0, bytes: 0, ..self.slices };
    }

    /// Whether the slice ends before the next entry, after the `ready` events took effect.
    ///
    /// Events that arrived in this batch do not count. They are folded now in any case, and would
    /// be folded twice if they stayed pending.
    pub(crate) fn ends_slice(
        &mut self,
        logs: &Logs,
        access: &Access,
        ready: &[(Ready, Position)],
    ) -> Result<bool> {
        let slices = &mut self.slices;
        let Some(events_max) = slices.events_max else { return Ok(false) };
        for (Ready { log, seq }, _) in &ready[slices.counted..] {
            slices.bytes += stored_bytes(access, log, *seq)?;
        }
        slices.counted = ready.len();
        let excess = slices.bytes.checked_sub(slice_bytes(events_max));
        slices.has_backlog = ready.len().saturating_sub(logs.undelivered()) >= events_max.max(1)
            || excess.is_some_and(|bytes| bytes >= logs.undelivered_bytes());
        Ok(slices.has_backlog)
    }
}

/// Adds the entries that sequence a log from `from` to `head`.
pub(crate) fn push_ranges(
    (access, staged): (&Access, &[Staged]),
    bodies: &mut Vec<EntryBody>,
    (log, mut from, head): (LogId, u64, Head),
) -> Result<()> {
    while let Some(full) = full_at((access, staged), &log, from, head.seq)?
        && let Some(end) = first_signed((access, staged), &log, full, head.seq)?
    {
        bodies.push(EntryBody::Range { log, from, head: end });
        from = end.seq + 1;
    }
    bodies.push(EntryBody::Range { log, from, head });
    Ok(())
}

/// The event in `from..to` that fills a range, if there is one.
fn full_at(
    (access, staged): (&Access, &[Staged]),
    log: &LogId,
    from: u64,
    to: u64,
) -> Result<Option<u64>> {
    let by_count = (to - from >= 2 * RANGE_EVENTS).then_some(from + RANGE_EVENTS - 1);
    let staged = staged.iter().filter_map(|one| match one {
        Staged::Body(event) if event.log == *log && event.seq >= from => Some(event),
        _ => None,
    });
    let (mut staged, mut bytes) = (staged.peekable(), 0);
    for seq in from..by_count.unwrap_or(to) {
        bytes += match staged.next_if(|event| event.seq == seq) {
            Some(event) => event.payload.as_ref().map_or(0, |payload| payload.body.len()),
            None => stored_bytes(access, log, seq)?,
        };
        // The next signature is up to one run away.
        if bytes >= SLICE_BYTES / 2 {
            return Ok(Some(seq));
        }
    }
    Ok(by_count)
}

fn stored_bytes(access: &Access, log: &LogId, seq: u64) -> Result<usize> {
    let row: Option<EventRow> = rows::get(access.index, &rows::event_key(log, seq))?;
    Ok(row.map_or(0, |row| row.body.bytes as usize))
}

/// The first signed head in `from..to`.
fn first_signed(
    (access, staged): (&Access, &[Staged]),
    log: &LogId,
    from: u64,
    to: u64,
) -> Result<Option<Head>> {
    let mut stored = None;
    let (start, end) = (rows::signature_key(log, from), rows::signature_key(log, to));
    access.index.scan(&start, Some(&end), &mut |_, value| {
        stored = Some(rows::parse::<RunSignature>(value));
        ControlFlow::Break(())
    })?;
    let is_wanted = |it: &RunSignature| it.log == *log && (from..to).contains(&it.head.seq);
    let staged = staged.iter().find_map(|one| match one {
        Staged::Signature(signature) if is_wanted(signature) => Some(signature.head),
        _ => None,
    });
    Ok(stored.transpose()?.map(|signature| signature.head).or(staged))
}
