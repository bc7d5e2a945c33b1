//! Damage for which no row vouches: whether anything is missing by it.
//!
//! An index that was built after the damage knows nothing of what lay there. It may have been the
//! hole that a power cut left in a write nobody was promised, or a block that is not needed any
//! more; or it was the only copy of an event. What is whole around it tells: a signature over
//! events that are not held, a place of the order that names an unknown record, a set that lacks a
//! block. Damage by which something is missing is never taken for mended.

use crate::pins::stored_manifests;
use crate::rows::{self, EntryRow, EventRow};
use crate::{Access, LOST_MAX, Logs, Lost, Manifest, Membership, Order, Part, Result};
use rhizome_block::{Cid, Codec, peek_kind};
use rhizome_cluster::{Entry, EntryBody};
use rhizome_log::{BlockLocation, Gap, LogId, RUN_BYTES_MAX, RunSignature, Spot, read_header};
use std::collections::BTreeMap;

/// What the whole blocks of the segments say about each log.
#[derive(Clone, Debug, Default)]
pub struct Traces {
    logs: BTreeMap<LogId, Trace>,
    /// The event whose header was the last block.
    header: Option<(LogId, u64)>,
}

/// Each pair is the number of an event, and where that was said.
#[derive(Clone, Debug, Default)]
struct Trace {
    /// The newest that is signed.
    signed: (u64, Spot),
    /// The newest that has a place in the order.
    placed: (u64, Spot),
    /// The last that lies whole, and where it ends.
    written: (u64, Spot),
    /// Whether its batch ended with that signature.
    has_ended: bool,
    /// The newest whose batch was followed by another, as signatures and places show. After a
    /// power cut no log goes on.
    acknowledged: u64,
}

impl Traces {
    /// A block is whole there.
    pub fn found(&mut self, location: BlockLocation, cid: &Cid, bytes: &[u8]) {
        let (header, spot) = (self.header.take(), Spot::from(location));
        if cid.codec() == Codec::Raw {
            if let Some((log, seq)) = header {
                let end = Spot { offset: spot.offset + u64::from(location.bytes), ..spot };
                self.logs.entry(log).or_default().written = (seq, end);
            }
            return;
        }
        match peek_kind(bytes) {
            Some("event") => self.header = read_header(bytes).ok().map(|one| (one.log, one.seq)),
            Some("run") => {
                if let Ok(RunSignature { log, head, .. }) = RunSignature::read(bytes) {
                    self.logs.entry(log).or_default().sign(head.seq, spot);
                }
            }
            Some("entry") => {
                let body = Entry::read(bytes).map(|entry| entry.body);
                if let Ok(EntryBody::Range { log, from, head }) = body {
                    let trace = self.logs.entry(log).or_default();
                    trace.placed = trace.placed.max((head.seq, spot));
                    trace.acknowledged = trace.acknowledged.max(from.saturating_sub(1));
                }
            }
            _ => {}
        }
    }
}

impl Trace {
    fn sign(&mut self, seq: u64, spot: Spot) {
        let (last, before) = self.signed;
        if seq <= last {
            return;
        }
        if self.has_ended {
            self.acknowledged = self.acknowledged.max(last);
        }
        // Within a batch a log is signed only once it has grown by half a run.
        self.has_ended = spot.segment == before.segment
            && spot.offset - before.offset < RUN_BYTES_MAX as u64 / 2;
        self.signed = (seq, spot);
    }

    /// The newest event that must have been here, and where that shows. Events of others may have a
    /// place before they arrive; an event without a signature counts only if that lay in a gap.
    fn newest(&self, is_own: bool, gaps: &[Gap]) -> (u64, Spot) {
        let placed = is_own.then_some(self.placed);
        let written = gaps.iter().any(|gap| gap.at == self.written.1).then_some(self.written);
        self.signed.max(placed.max(written).unwrap_or_default())
    }
}

/// What is missing by damage for which no row vouches.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Missing {
    /// The damage in which events or control records may have lain. Others send those as they send
    /// anything that a device lacks.
    pub gaps: Vec<Gap>,
    /// Blocks of sets, which are asked for.
    pub blocks: Vec<Lost>,
}

pub(crate) fn missing(
    members: &Membership,
    logs: &Logs,
    order: &Order,
    access: &Access,
    traces: &Traces,
    gaps: &[Gap],
    holes: &[Gap],
) -> Result<Missing> {
    let mut shows_at = awaited_entry(members, logs, order, access)?;
    for (log, trace) in &traces.logs {
        let held = logs.held(log);
        let (seq, spot) = trace.newest(log.author == members.device(), gaps);
        if seq <= held {
            continue;
        }
        let last: Option<EventRow> = rows::get(access.index, &rows::event_key(log, held))?;
        let since = last.map_or_else(Spot::default, |row| row.body.into());
        let is_cut = holes.iter().any(|hole| (since..=spot).contains(&hole.at));
        if trace.acknowledged > held || !is_cut {
            shows_at = shows_at.max(Some(spot));
        }
    }
    let blocks = match gaps.iter().find(|gap| !holes.contains(gap)) {
        Some(gap) => lacking_in_sets(access, gap.at)?,
        None => Vec::new(),
    };
    let gaps = gaps.iter().filter(|gap| Some(gap.at) <= shows_at).copied().collect();
    Ok(Missing { gaps, blocks })
}

/// Where the entry lies at which the order stands still, if that names an unknown record, or
/// events of this device: all that it writes later waits behind those, in whichever log.
fn awaited_entry(
    members: &Membership,
    logs: &Logs,
    order: &Order,
    access: &Access,
) -> Result<Option<Spot>> {
    let next = rows::entry_key(order.applied().i + 1);
    let next: Option<EntryRow> = rows::get(access.index, &next)?;
    let is_unknown = |row: &EntryRow| match &row.body {
        EntryBody::Control { .. } => !logs.has_named(members, &row.body),
        EntryBody::Range { log, head, .. } => {
            log.author == members.device() && logs.held(log) < head.seq
        }
    };
    Ok(next.filter(is_unknown).map(|row| row.location.into()))
}

/// The list of a set is stored once all its blocks are.
fn lacking_in_sets(access: &Access, spot: Spot) -> Result<Vec<Lost>> {
    let mut lost = Vec::new();
    for (_, list) in stored_manifests(access)? {
        let Some(list) = Manifest::of_row(&list) else { continue };
        for cid in list.all_blocks(access)?.blocks {
            if lost.len() < LOST_MAX && access.index.get(&rows::block_key(&cid))?.is_none() {
                lost.push(Lost::Part { part: Part::Block { cid }, spot });
            }
        }
    }
    Ok(lost)
}
