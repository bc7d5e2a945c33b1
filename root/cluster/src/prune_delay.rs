//! The delay before an automatic prune, during which deletions and overwrites can be undone.
//!
//! It counts the distinct dates on which the device runs. A clock jump of any size, or a long
//! absence, therefore adds one day.

use crate::History;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Automatic pruning keeps at least this many days of history.
pub const UNDO_DAYS: u64 = 30;

/// The first and last dates are partial days, and one more may come from a wrong clock.
pub(crate) const EXTRA_DATES: u64 = 3;

const DATES_MIN: u64 = UNDO_DAYS + EXTRA_DATES;

pub(crate) const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// Disk space for the index and for writes above the average.
const HEADROOM_BYTES: u64 = 256 << 20;

/// The progress of one delay.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct PruneDelay {
    /// Counted in days from 1970.
    dates: BTreeSet<u64>,
    /// The size of the journal when the delay started.
    journal_bytes: u64,
    prunable_bytes: u64,
    /// The part of `journal_bytes` that a prune does not copy.
    #[serde(default)]
    attached_bytes: u64,
}

impl PruneDelay {
    /// Starts the delay for the newest checkpoint of `history`.
    #[must_use]
    pub fn start(history: &History, now_ms: u64) -> Self {
        Self {
            dates: BTreeSet::from([now_ms / DAY_MS]),
            journal_bytes: history.bytes,
            prunable_bytes: history.prunable_bytes(),
            attached_bytes: history.attached_bytes,
        }
    }

    /// Records that the device is running. Returns whether that counted as another day.
    pub fn observe(&mut self, now_ms: u64) -> bool {
        self.days_left() > 0 && self.dates.insert(now_ms / DAY_MS)
    }

    /// Whether restarting the delay at a newer checkpoint would lose no time.
    #[must_use]
    pub fn is_first_day(&self) -> bool {
        self.dates.len() <= 1
    }

    /// The days on which the device must still run before it prunes.
    #[must_use]
    pub fn days_left(&self) -> u64 {
        DATES_MIN.saturating_sub(self.dates.len() as u64)
    }

    /// The space that the prune is expected to free.
    #[must_use]
    pub const fn prunable_bytes(&self) -> u64 {
        self.prunable_bytes
    }

    /// The free disk space that waiting needs: for the journal to keep growing at its average rate,
    /// and then for the prune's copy of the retained data.
    #[must_use]
    pub fn required_bytes(&self, journal_bytes: u64) -> u64 {
        let grown = journal_bytes.saturating_sub(self.journal_bytes);
        let growth = grown / self.dates.len().max(1) as u64 * self.days_left();
        let copy = journal_bytes.saturating_sub(self.prunable_bytes + self.attached_bytes) + growth;
        growth + copy + HEADROOM_BYTES
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn thirty_whole_days_pass_although_the_clock_keeps_jumping_a_year_ahead() {
        let start_ms = 100 * DAY_MS - 1;
        let (mut delay, mut now_ms) = (PruneDelay::start(&History::default(), start_ms), start_ms);
        while delay.days_left() > 0 {
            now_ms += DAY_MS / 24;
            delay.observe(now_ms);
            delay.observe(start_ms + 365 * DAY_MS);
        }
        assert_eq!((now_ms - start_ms) / DAY_MS, UNDO_DAYS);
    }

    #[test]
    fn waiting_needs_space_for_the_growth_and_for_a_copy() {
        let history = History {
            bytes: 1_000,
            bytes_then: 1_000,
            checkpoint_bytes: 100,
            ..History::default()
        };
        let mut delay = PruneDelay::start(&history, 0);
        assert_eq!(delay.required_bytes(1_000) - HEADROOM_BYTES, 100);
        assert!(delay.observe(DAY_MS) && !delay.observe(DAY_MS + 1));
        assert_eq!(delay.required_bytes(1_020) - HEADROOM_BYTES, 120 + 2 * 310);
        let photos = History { bytes: 9_000, bytes_then: 9_000, attached_bytes: 8_000, ..history };
        assert_eq!(PruneDelay::start(&photos, 0).required_bytes(9_000) - HEADROOM_BYTES, 100);
    }
}
