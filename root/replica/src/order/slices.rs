//! Applies a large backlog in slices, so that local writes wait for one slice at most.
//!
//! A slice ends between two entries: transactions and the changes feed identify a document's
//! version by its position, so a reader must never see a part of an entry. The device that
//! sequences therefore also splits a long range into several entries.

use crate::batch::Staged;
use crate::{Access, Order, Result, rows};
use rhizome_cluster::EntryBody;
use rhizome_log::{Head, LogId, RunSignature};
use std::ops::ControlFlow;

/// A long range is split at the first signature after this many events.
const RANGE_EVENTS: u64 = 1024;

/// The limit of one slice, and whether the last one reached it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Slices {
    events_max: Option<usize>,
    has_backlog: bool,
}

impl Order {
    pub(crate) const fn apply_in_slices(&mut self, events_max: usize) {
        self.slices.events_max = Some(events_max);
    }

    pub(crate) const fn has_backlog(&self) -> bool {
        self.slices.has_backlog
    }

    pub(crate) fn begin_slice(&mut self) {
        self.slices.has_backlog = false;
    }

    /// Whether the slice ends before the next entry, after this many events took effect.
    ///
    /// Events that `arrived` in this batch do not count. They are folded now in any case, and would
    /// be folded twice if they stayed pending.
    pub(crate) fn ends_slice(&mut self, events: usize, arrived: usize) -> bool {
        let (events, slices) = (events.saturating_sub(arrived), &mut self.slices);
        slices.has_backlog = slices.events_max.is_some_and(|max| events >= max.max(1));
        slices.has_backlog
    }
}

/// Adds the entries that sequence a log from `from` to `head`.
pub(crate) fn push_ranges(
    (access, staged): (&Access, &[Staged]),
    bodies: &mut Vec<EntryBody>,
    (log, mut from, head): (LogId, u64, Head),
) -> Result<()> {
    while head.seq - from >= 2 * RANGE_EVENTS
        && let Some(end) = first_signed((access, staged), &log, from + RANGE_EVENTS - 1, head.seq)?
    {
        bodies.push(EntryBody::Range { log, from, head: end });
        from = end.seq + 1;
    }
    bodies.push(EntryBody::Range { log, from, head });
    Ok(())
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
