//! Decides when a leader hands a new certificate to each voter, itself included.
//!
//! A certificate costs its receiver signature checks and a synced append. A voter whose own writes
//! it commits gets it at once. Under a stream of another voter's writes, the newest certificate
//! covers all earlier ones, so one per [`INTERVAL_MS`] is enough.

use rhizome_cluster::{Entry, EntryBody};
use rhizome_identity::DeviceId;
use std::collections::{BTreeMap, BTreeSet};

/// The longest delay of a certificate. It spans several commits and is too short to notice.
pub(crate) const INTERVAL_MS: u64 = 10;

/// With this many new entries, a certificate is due whatever they contain.
pub(crate) const ENTRIES_MAX: usize = 64;

/// When each voter was last handed a certificate.
#[derive(Debug, Default)]
pub(crate) struct Pacing {
    last_ms: BTreeMap<DeviceId, u64>,
    /// Whether a timer will retry the certificates that were held back.
    has_timer: bool,
    needs_timer: bool,
}

impl Pacing {
    /// Whether `voter` gets the certificate for its `new` entries now, which this then records.
    pub(crate) fn admits(
        &mut self,
        now_ms: u64,
        (voter, voters): (DeviceId, &BTreeSet<DeviceId>),
        new: &[Entry],
    ) -> bool {
        let may_wait = |entry: &Entry| match &entry.body {
            // A device without a vote may learn of its commit only through this voter.
            EntryBody::Range { log, .. } => log.author != voter && voters.contains(&log.author),
            EntryBody::Control { .. } => false,
        };
        let is_recent = self.last_ms.get(&voter).is_some_and(|last| now_ms < last + INTERVAL_MS);
        let waits = is_recent && new.len() < ENTRIES_MAX && new.iter().all(may_wait);
        if waits {
            self.needs_timer = true;
        } else {
            self.last_ms.insert(voter, now_ms);
        }
        !waits
    }

    /// Whether the caller must start the timer, and call [`Self::timer_fired`] after the interval.
    pub(crate) fn starts_timer(&mut self) -> bool {
        std::mem::take(&mut self.needs_timer) && !std::mem::replace(&mut self.has_timer, true)
    }

    pub(crate) const fn timer_fired(&mut self) {
        self.has_timer = false;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::device;
    use rhizome_block::{Cid, Codec};
    use rhizome_log::{EventId, Head, LogId, LogTag, Position};

    fn entry(body: EntryBody) -> Entry {
        Entry::new(Position { g: 1, i: 1 }, body)
    }

    fn write_by(author: u8) -> Entry {
        let log = LogId { author: device(author), tag: LogTag([0; 16]), incarnation: 0 };
        let head = Head { seq: 1, id: EventId(Cid::of(Codec::DagCbor, b"event")) };
        entry(EntryBody::Range { log, from: 1, head })
    }

    /// Whether voter 1 of 1 to 3 gets a certificate at `now_ms`, after one at 100 ms.
    fn admits(now_ms: u64, new: &[Entry]) -> bool {
        let (mut pacing, voters) = (Pacing::default(), [1, 2, 3].map(device).into());
        assert!(pacing.admits(100, (device(1), &voters), &[write_by(2)]), "the first never waits");
        let admits = pacing.admits(now_ms, (device(1), &voters), new);
        assert_eq!((pacing.starts_timer(), pacing.starts_timer()), (!admits, false));
        admits
    }

    #[test]
    fn only_a_few_writes_of_other_voters_wait_and_only_for_the_interval() {
        let control = entry(EntryBody::Control { record: Cid::of(Codec::DagCbor, b"record") });
        assert!(!admits(109, &[write_by(2), write_by(3)]));
        assert!(admits(110, &[write_by(2)]));
        assert!(admits(100, &[write_by(2), write_by(1)]));
        assert!(admits(100, &[write_by(9)]));
        assert!(admits(100, &[control]));
        assert!(admits(100, &vec![write_by(2); ENTRIES_MAX]));
    }
}
