//! The checkpoints at which history will be deleted, and their ages.
//!
//! A device keeps four checkpoints per retention period. Their age is the number of distinct dates
//! on which it has run since, so neither a clock jump nor a long absence deletes history early.

use crate::prune_delay::{DAY_MS, EXTRA_DATES};
use serde::{Deserialize, Serialize};

const MILESTONES_PER_RETENTION: u64 = 4;

/// A shorter retention takes effect after this many days, so that a mistake can be corrected.
const SHORTENING_DAYS: u64 = 14;

/// A date that follows the previous observation by more than this is a clock jump.
const GAP_DAYS_MAX: u64 = 60;

/// A clock that alternates between this many dates counts each only once.
const DATES_MAX: usize = 64;

/// A checkpoint before which the history is deleted once it is older than the retention.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Milestone {
    checkpoint: String,
    index: u64,
    /// The day count and the time when it was added.
    day: u64,
    added_ms: u64,
}

impl Milestone {
    /// The CID of the checkpoint's manifest.
    #[must_use]
    pub fn checkpoint(&self) -> &str {
        &self.checkpoint
    }

    /// The checkpoint's order index.
    #[must_use]
    pub const fn index(&self) -> u64 {
        self.index
    }
}

/// One device's milestones for one identity or space.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Milestones {
    /// The number of dates that have counted.
    day: u64,
    /// The last dates that counted, and the last one observed, in days from 1970.
    dates: Vec<u64>,
    last_date: u64,
    /// The retention in force.
    retention_days: u64,
    /// The day count since which the setting has been shorter than that.
    shorter_since: Option<u64>,
    /// Oldest first.
    checkpoints: Vec<Milestone>,
}

impl Milestones {
    /// Records that the device is running with this setting. Returns whether the date has changed.
    pub fn observe(&mut self, now_ms: u64, retention_days: u32) -> bool {
        let date = now_ms / DAY_MS;
        let before = std::mem::replace(&mut self.last_date, date);
        if (before + 1..=before + GAP_DAYS_MAX).contains(&date) && !self.dates.contains(&date) {
            self.dates.drain(..self.dates.len().saturating_sub(DATES_MAX - 1));
            self.dates.push(date);
            self.day += 1;
        }
        let wanted = u64::from(retention_days);
        if wanted >= self.retention_days
            || self.day >= *self.shorter_since.get_or_insert(self.day) + SHORTENING_DAYS
        {
            (self.retention_days, self.shorter_since) = (wanted, None);
        }
        // While nothing can be deleted, the oldest and the newest expired ones suffice.
        let expired = Vec::from_iter(self.expired(now_ms).map(Milestone::index));
        if let [_, between @ .., _] = expired.as_slice() {
            self.checkpoints.retain(|one| !between.contains(&one.index));
        }
        date != before
    }

    /// Whether a checkpoint at order index `index` should be the next milestone.
    #[must_use]
    pub fn wants(&self, index: u64) -> bool {
        let interval = self.retention_days / MILESTONES_PER_RETENTION;
        let follows = |last: &Milestone| index > last.index && self.day >= last.day + interval;
        index > 0 && self.checkpoints.last().is_none_or(follows)
    }

    /// Adds a milestone, whose age starts now.
    pub fn add(&mut self, checkpoint: String, index: u64, now_ms: u64) {
        self.checkpoints.push(Milestone { checkpoint, index, day: self.day, added_ms: now_ms });
    }

    /// Gives the milestone at `index` another manifest.
    pub fn relist(&mut self, index: u64, checkpoint: String) {
        if let Some(one) = self.checkpoints.iter_mut().find(|one| one.index == index) {
            one.checkpoint = checkpoint;
        }
    }

    /// Removes the milestones up to order index `index`.
    pub fn remove_through(&mut self, index: u64) {
        self.checkpoints.retain(|one| one.index > index);
    }

    /// All milestones, oldest first.
    #[must_use]
    pub fn all(&self) -> &[Milestone] {
        &self.checkpoints
    }

    /// Those that are older than the retention, both in counted days and by the clock.
    pub fn expired(&self, now_ms: u64) -> impl Iterator<Item = &Milestone> {
        self.checkpoints.iter().filter(move |one| {
            self.day >= one.day + self.retention_days + EXTRA_DATES
                && now_ms.saturating_sub(one.added_ms) >= self.retention_days * DAY_MS
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: u64 = 20_000;

    /// Adds a milestone on the first day, and returns the day on which it expires. `clock` gives
    /// the dates that the device observes on a day, and `setting` its retention.
    fn expires_on(clock: impl Fn(u64) -> Vec<u64>, setting: impl Fn(u64) -> u32) -> Option<u64> {
        let mut milestones = Milestones::default();
        milestones.observe(START * DAY_MS, setting(0));
        milestones.add("first".into(), 1, START * DAY_MS);
        (1..2_000).find(|day| {
            clock(*day).into_iter().any(|date| {
                milestones.observe(date * DAY_MS, setting(*day));
                milestones.expired(date * DAY_MS).count() > 0
            })
        })
    }

    #[test]
    fn a_wrong_clock_does_not_shorten_the_retention() {
        let year = |clock: fn(u64) -> Vec<u64>| expires_on(clock, |_| 365);
        assert_eq!(year(|day| vec![START + day]), Some(368));
        assert_eq!(year(|day| vec![START + day + 3_650]), Some(369), "ten years ahead");
        assert_eq!(year(|day| vec![START + day, START + day + 1]), Some(367), "a day ahead");
        assert_eq!(year(|day| vec![START + day, START + 900, START + day]), Some(368));
        assert_eq!(year(|day| (0..9).map(|n| START + (day * 9 + n) * 400).collect()), None);
        assert_eq!(year(|day| vec![day]), None, "reset to 1970");
    }

    #[test]
    fn only_days_on_which_the_device_runs_count() {
        let weekly = |day| Vec::from_iter((day % 7 == 0).then_some(START + day));
        assert_eq!(expires_on(weekly, |_| 30), Some(33 * 7));
    }

    #[test]
    fn a_shorter_setting_waits_two_weeks_and_a_longer_one_does_not() {
        let with = |setting: fn(u64) -> u32| expires_on(|day| vec![START + day], setting);
        assert_eq!(with(|day| if day < 100 { 365 } else { 30 }), Some(114));
        assert_eq!(with(|day| if (100..113).contains(&day) { 30 } else { 365 }), Some(368));
        assert_eq!(with(|day| if day < 33 { 30 } else { 365 }), Some(368));
    }

    #[test]
    fn milestones_are_quarterly_and_stay_few_while_nothing_is_deleted() {
        let mut milestones = Milestones::default();
        for day in 1..=3_650 {
            milestones.observe((START + day) * DAY_MS, 365);
            if milestones.wants(day) {
                milestones.add(day.to_string(), day, (START + day) * DAY_MS);
            }
        }
        let indexes = Vec::from_iter(milestones.all().iter().map(Milestone::index));
        assert_eq!(indexes, [1, 3_277, 3_368, 3_459, 3_550, 3_641]);
    }
}
