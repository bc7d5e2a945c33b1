//! The file `scrub.json`: which pack the scrub reads next, and how much it has yet to read.
//!
//! Without the file it starts at a random pack, so a tenant that often moves between nodes is still
//! covered.

use rhizome_home::IdentityHome;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const FILE_NAME: &str = "scrub.json";
const VERSION: u8 = 1;

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// Every pack is read once in this many days.
const CYCLE_DAYS: u64 = 90;

/// A small store is read sooner.
const DAILY_BYTES_MIN: u64 = 4 << 20;

/// A device that was off catches up on at most this many days.
const BACKLOG_DAYS_MAX: u64 = 7;

/// The live bytes of each pack.
pub(super) type PackSizes = BTreeMap<u32, u64>;

#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Cursor {
    version: u8,
    /// The days before this time are included in `due_bytes`.
    counted_ms: u64,
    due_bytes: u64,
    next_pack: Option<u32>,
}

impl Cursor {
    pub(super) const fn new(counted_ms: u64) -> Self {
        Self { version: VERSION, counted_ms, due_bytes: 0, next_pack: None }
    }

    pub(super) fn load(home: &IdentityHome) -> Option<Self> {
        Self::read(&home.note(FILE_NAME)?)
    }

    /// A failure only repeats some reads.
    pub(super) fn save(&self, home: &IdentityHome) {
        let json = serde_json::to_vec(self).expect("a cursor has a JSON form");
        if let Err(error) = home.write_note(FILE_NAME, &json) {
            tracing::warn!(%error, "cannot save the position of the integrity check");
        }
    }

    pub(super) const fn is_due(&self, now_ms: u64) -> bool {
        self.due_bytes > 0 || now_ms.abs_diff(self.counted_ms) >= DAY_MS
    }

    /// Adds the days that have passed. Returns whether there were any.
    pub(super) fn count_days(&mut self, packs: &PackSizes, now_ms: u64) -> bool {
        let (elapsed_ms, total) = (now_ms.abs_diff(self.counted_ms), packs.values().sum::<u64>());
        let days = (elapsed_ms / DAY_MS).min(BACKLOG_DAYS_MAX);
        let daily = total.div_ceil(CYCLE_DAYS).max(DAILY_BYTES_MIN);
        let due = self.due_bytes.saturating_add(days * daily);
        self.due_bytes = due.min(BACKLOG_DAYS_MAX * daily).min(total);
        if days > 0 {
            self.counted_ms = now_ms.saturating_sub(elapsed_ms % DAY_MS);
        }
        days > 0
    }

    /// The packs that are due, in order, with their sizes.
    pub(super) fn due_packs(&self, packs: &PackSizes, random: usize) -> Vec<(u32, u64)> {
        let any = || packs.keys().nth(random % packs.len().max(1)).copied();
        let first = self.next_pack.or_else(any).unwrap_or(0);
        let (mut due, mut left) = (Vec::new(), self.due_bytes);
        for (&pack, &bytes) in packs.range(first..).chain(packs.range(..first)) {
            if left == 0 {
                break;
            }
            left = left.saturating_sub(bytes);
            due.push((pack, bytes));
        }
        due
    }

    pub(super) const fn advance(&mut self, pack: u32, bytes: u64) {
        self.next_pack = Some(pack.wrapping_add(1));
        self.due_bytes = self.due_bytes.saturating_sub(bytes);
    }

    fn read(json: &[u8]) -> Option<Self> {
        serde_json::from_slice::<Self>(json).ok().filter(|it| it.version == VERSION)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn packs(count: u32) -> PackSizes {
        (0..count).map(|pack| (pack, 16 << 20)).collect()
    }

    /// Reads at most `limit` of the packs that are due on a day.
    fn run(cursor: &mut Cursor, packs: &PackSizes, day: u64, limit: usize) -> Vec<u32> {
        cursor.count_days(packs, day * DAY_MS);
        let due = cursor.due_packs(packs, 450).into_iter().take(limit);
        due.inspect(|(pack, bytes)| cursor.advance(*pack, *bytes)).map(|it| it.0).collect()
    }

    #[test]
    fn every_pack_is_read_once_in_ninety_days() {
        let (mut cursor, packs) = (Cursor::new(0), packs(900));
        let days = Vec::from_iter((1..=90).map(|day| run(&mut cursor, &packs, day, usize::MAX)));
        assert!(days.iter().all(|read| read.len() == 10) && !cursor.is_due(90 * DAY_MS));
        assert_eq!(days.concat(), Vec::from_iter((450..900).chain(0..450)));
    }

    #[test]
    fn an_interrupted_day_is_resumed_and_a_long_absence_or_a_wrong_clock_costs_a_week() {
        let (mut cursor, packs) = (Cursor::new(0), packs(900));
        assert_eq!(run(&mut cursor, &packs, 1, 4), [450, 451, 452, 453]);
        assert!(cursor.is_due(DAY_MS));
        assert_eq!(run(&mut cursor, &packs, 1, usize::MAX), Vec::from_iter(454..460));
        for day in [4_000, 2] {
            assert_eq!(run(&mut cursor, &packs, day, usize::MAX).len(), 70);
            assert!(!cursor.is_due(day * DAY_MS));
        }
    }

    #[test]
    fn version_1_is_read() {
        let stored = Cursor::read(include_bytes!("../../../fixtures/scrub-v1.json"));
        let next_pack = Some(1_000_000_007);
        assert_eq!(stored, Some(Cursor { due_bytes: 4_096, next_pack, ..Cursor::new(86_400_000) }));
    }
}
