//! Fingerprints of the last events of each log in a checkpoint.
//!
//! A rolled-back device compares them with its own events to find where its log forked, after its
//! peers have pruned that history ([`crate::equivocation::fork_point`]). A tail is stored after the
//! bitmap in [`BaseLog::knows_whole`]: older versions reject new fields, but ignore and preserve
//! those bytes. See `docs/format/base.md`.

use crate::checkpoints::prune::stored_base;
use crate::logs::bring_back::read_payload;
use crate::logs::write::CLOCK_AHEAD_MS_MAX;
use crate::{Access, Base, BaseLog, Logs, ReplicaKeys, Result};
use rhizome_block::{SharedSort, Version, decode, encode, kind};
use rhizome_log::{Clock, EventId, LogId};
use serde::{Deserialize, Serialize};

/// Maximum number of fingerprints per log: 4 KiB.
pub(crate) const TAIL_EVENTS_MAX: u64 = 1024;

/// Maximum number of fingerprints per base, which must fit in one block: 32 KiB.
const BASE_EVENTS_MAX: u64 = 8 * TAIL_EVENTS_MAX;

/// Only this many of the most recently written logs get a tail; each costs one journal read.
const LOGS_MAX: usize = 64;

/// Both branches have the same honest author, so only accidental collisions matter.
const FINGERPRINT_BYTES: usize = 4;

/// How far counter overflows move a clock past the one that advanced it, in a million writes.
const OVERFLOW_MS_MAX: u64 = 1000;

kind! {
    /// Kind of a log tail.
    pub LogTailKind = "log-tail"
}

/// The end of one log in a checkpoint.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub(crate) struct LogTail {
    pub k: LogTailKind,
    pub v: Version<1>,
    /// Sequence number of the log's head.
    pub seq: u64,
    /// Anything that the author writes after the head has a greater `hlc`, even after a rollback.
    /// `None` if the head was unreadable.
    pub horizon: Option<Clock>,
    /// Prefixes of event digests, from the head backwards.
    #[serde(with = "serde_bytes")]
    pub fingerprints: Vec<u8>,
}

impl LogTail {
    /// The fingerprint of event `seq`, if the tail covers it.
    pub(crate) fn get(&self, seq: u64) -> Option<&[u8]> {
        let distance = usize::try_from(self.seq.checked_sub(seq)?).ok()?;
        Some(self.fingerprints.as_chunks::<FINGERPRINT_BYTES>().0.get(distance)?)
    }
}

/// The part of an event id that a tail stores.
pub(crate) fn fingerprint(id: &EventId) -> &[u8] {
    &id.0.digest()[..FINGERPRINT_BYTES]
}

impl BaseLog {
    /// The tail of this log in a base of `log_count` logs, unless absent or of an unknown version.
    pub(crate) fn tail(&self, log_count: usize) -> Option<LogTail> {
        let bytes = self.knows_whole.get(log_count.div_ceil(8)..)?;
        decode(bytes).ok()
    }

    /// Stores the tail of this log in a base of `log_count` logs.
    pub(crate) fn set_tail(&mut self, log_count: usize, tail: &LogTail) {
        self.knows_whole.resize(log_count.div_ceil(8), 0);
        self.knows_whole.extend(encode(tail).expect("a log tail has a DAG-CBOR form"));
    }
}

impl Base {
    fn tail_of(&self, log: &LogId) -> Option<LogTail> {
        self.logs.iter().find(|one| one.log == *log)?.tail(self.logs.len())
    }
}

/// Adds tails to the logs of a new base.
pub(super) fn add_tails(
    keys: &ReplicaKeys,
    logs: &Logs,
    access: &Access,
    base: &mut [BaseLog],
) -> Result<()> {
    let (previous, log_count) = (stored_base(access)?, base.len());
    // The head alone identifies a log of one event.
    let mut chosen: Vec<_> = base.iter_mut().filter(|one| one.end().1 > 1).collect();
    chosen.shared_sort_by_key(|one| u64::MAX - one.clock.0);
    chosen.truncate(LOGS_MAX);
    // Short logs go first and leave the rest of their share to long ones.
    chosen.shared_sort_by_key(|one| one.end().1);
    let mut budget = BASE_EVENTS_MAX;
    for (remaining, one) in (1..=chosen.len() as u64).rev().zip(chosen) {
        let (log, seq) = one.end();
        let length = seq.min(TAIL_EVENTS_MAX).min(budget / remaining);
        budget -= length;
        let pruned = previous.as_ref().and_then(|base| base.tail_of(&log));
        one.set_tail(log_count, &log_tail(keys, logs, access, &log, seq, length, pruned.as_ref())?);
    }
    Ok(())
}

/// A tail of up to `length` events ending at `seq`. `pruned` covers events no longer stored.
fn log_tail(
    keys: &ReplicaKeys,
    logs: &Logs,
    access: &Access,
    log: &LogId,
    seq: u64,
    length: u64,
    pruned: Option<&LogTail>,
) -> Result<LogTail> {
    let mut fingerprints = Vec::new();
    for at in (seq - length + 1..=seq).rev() {
        let id = logs.event_id(access, log, at)?;
        let Some(bytes) = id.as_ref().map(fingerprint).or_else(|| pruned?.get(at)) else {
            break;
        };
        fingerprints.extend_from_slice(bytes);
    }
    let horizon = match pruned.filter(|tail| tail.seq == seq) {
        Some(tail) => tail.horizon,
        None => {
            read_payload(keys, access, log, seq)?.map(|head| rollback_horizon(logs, log, head.hlc))
        }
    };
    Ok(LogTail { k: LogTailKind, v: Version, seq, horizon, fingerprints })
}

/// A lower bound on the author's wall clock when it wrote an event with `hlc`. Another device's
/// clock may have advanced the `hlc`, but only by a bounded amount.
fn rollback_horizon(logs: &Logs, log: &LogId, hlc: Clock) -> Clock {
    let earliest_ms = hlc.ms().saturating_sub(CLOCK_AHEAD_MS_MAX);
    let near_ms = hlc.ms().saturating_sub(OVERFLOW_MS_MAX);
    let mut others = logs.iter().filter(|(other, _)| other.author != log.author);
    match others.any(|(_, state)| state.row.clock.ms() >= near_ms) {
        true => Clock::at_ms(earliest_ms),
        false => hlc,
    }
}
