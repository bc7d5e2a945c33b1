//! Finds the devices that wrote with a clock far ahead of this one.
//!
//! Effective clocks are inherited, so they only locate the event. Its own `hlc`, which peers can
//! advance by ten minutes at most, identifies the wrong clock.

use crate::logs::bring_back::read_payload;
use crate::{Access, Logs, ReplicaKeys, Result};
use rhizome_identity::DeviceId;
use rhizome_log::LogId;

/// A change that is timestamped in the future.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct ClockSkew {
    /// Its author.
    pub device: DeviceId,
    /// Its timestamp, in milliseconds since 1970.
    pub written_ms: u64,
    /// When the author next wrote to that log with a plausible clock, if it has.
    pub corrected_ms: Option<u64>,
}

impl Logs {
    pub(crate) fn skew_in(
        &self,
        keys: &ReplicaKeys,
        access: &Access,
        log: &LogId,
        limit_ms: u64,
    ) -> Result<Option<ClockSkew>> {
        let (row, device) = (&self.logs[log].row, log.author);
        let written =
            |seq| read_payload(keys, access, log, seq).map(|one| one.map(|one| one.hlc.ms()));
        let is_ahead = |ms: &u64| *ms > limit_ms;
        if let Some(written_ms) = written(row.opened)?.filter(is_ahead) {
            return Ok(Some(ClockSkew { device, written_ms, corrected_ms: None }));
        }
        let first = first_where(row.floor + 1, row.opened, |seq| {
            Ok(self.event_clock(access, log, seq)?.is_some_and(|clock| is_ahead(&clock.ms())))
        })?;
        let Some(written_ms) = written(first)?.filter(is_ahead) else { return Ok(None) };
        let corrected = first_where(first, row.opened, |seq| Ok(written(seq)? <= Some(limit_ms)))?;
        Ok(Some(ClockSkew { device, written_ms, corrected_ms: written(corrected)? }))
    }
}

/// Binary search for the first number in `low..high` that satisfies `holds`, or else `high`.
fn first_where(mut low: u64, mut high: u64, holds: impl Fn(u64) -> Result<bool>) -> Result<u64> {
    while low < high {
        let middle = low.midpoint(high);
        (low, high) = if holds(middle)? { (low, middle) } else { (middle + 1, high) };
    }
    Ok(high)
}
