//! When a checkpoint pays, and when dropping the history below one does: pure functions of sizes.
//!
//! A checkpoint of a large state costs far more than the few changes since the last one, and pays
//! once replaying those would cost more (`docs/decision/history.md` has the curve). What may be
//! dropped at all is the replica's to say; whether it does is the pod's.

/// When history is worth a checkpoint, and when it is worth being dropped.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct HistoryPolicy {
    /// Events above the last checkpoint from which on the next one is cut, however small they are:
    /// a device that lost its index folds each of them. Too low, and checkpoints follow each other;
    /// too high, and a recovery waits.
    pub events_max: u64,
    /// Bytes above the last checkpoint that are too few for another.
    pub bytes_min: u64,
    /// How large they may become, in hundredths of the last checkpoint.
    pub share_percent_max: u64,
    /// Bytes that must come back for the segments to be written anew: everybody waits meanwhile.
    pub freed_bytes_min: u64,
}

impl Default for HistoryPolicy {
    fn default() -> Self {
        Self {
            events_max: 50_000,
            bytes_min: 4 << 20,
            share_percent_max: 40,
            freed_bytes_min: 64 << 20,
        }
    }
}

/// What lies on a disk.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct History {
    /// Events that took effect since the newest checkpoint.
    pub events: u64,
    /// Bytes of all segments.
    pub bytes: u64,
    /// Bytes of the newest checkpoint; 0 if there is none.
    pub checkpoint_bytes: u64,
    /// Bytes of all segments when the newest checkpoint was cut, itself included.
    pub bytes_then: u64,
    /// Bytes of attachments, which stay whatever is dropped.
    pub attached_bytes: u64,
}

impl History {
    /// The space that pruning at the newest checkpoint would free.
    pub(crate) const fn prunable_bytes(&self) -> u64 {
        self.bytes_then.saturating_sub(self.checkpoint_bytes + self.attached_bytes)
    }
}

impl HistoryPolicy {
    /// Whether the next checkpoint is due.
    #[must_use]
    pub fn wants_checkpoint(&self, history: &History) -> bool {
        let above = history.bytes.saturating_sub(history.bytes_then);
        let share = history.checkpoint_bytes / 100 * self.share_percent_max;
        history.events >= self.events_max
            || (history.events > 0 && above >= self.bytes_min.max(share))
    }

    /// Whether pruning at the newest checkpoint frees enough of the journal. Attachments do not
    /// count, because a prune neither copies nor frees them.
    #[must_use]
    pub fn wants_pruning(&self, history: &History) -> bool {
        let journal_bytes = history.bytes.saturating_sub(history.attached_bytes);
        history.prunable_bytes() >= self.freed_bytes_min.max(journal_bytes / 2)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    fn history(events: u64, bytes: u64, checkpoint_bytes: u64, bytes_then: u64) -> History {
        History { events, bytes, checkpoint_bytes, bytes_then, attached_bytes: 0 }
    }

    #[test]
    fn a_checkpoint_is_due_once_what_lies_above_the_last_is_a_good_part_of_it() {
        let policy = HistoryPolicy::default();
        assert!(!policy.wants_checkpoint(&history(0, 100 * MIB, 0, 0)), "nothing is new");
        assert!(!policy.wants_checkpoint(&history(9, 3 * MIB, 0, 0)), "a few notes");
        assert!(policy.wants_checkpoint(&history(9, 4 * MIB, 0, 0)));
        assert!(!policy.wants_checkpoint(&history(9_000, 130 * MIB, 100 * MIB, 100 * MIB)));
        assert!(policy.wants_checkpoint(&history(9_000, 140 * MIB, 100 * MIB, 100 * MIB)));
        assert!(policy.wants_checkpoint(&history(50_000, 101 * MIB, 100 * MIB, 100 * MIB)));
    }

    #[test]
    fn history_is_dropped_where_that_gives_back_half_of_a_disk_worth_mentioning() {
        let policy = HistoryPolicy::default();
        assert!(!policy.wants_pruning(&history(0, 60 * MIB, MIB, 60 * MIB)), "too little");
        assert!(policy.wants_pruning(&history(0, 80 * MIB, 10 * MIB, 80 * MIB)));
        assert!(!policy.wants_pruning(&history(0, 300 * MIB, 200 * MIB, 280 * MIB)));
        assert!(!policy.wants_pruning(&history(0, 300 * MIB, 10 * MIB, 100 * MIB)));
        let photos =
            History { attached_bytes: 60 * MIB, ..history(0, 80 * MIB, 10 * MIB, 80 * MIB) };
        assert!(!policy.wants_pruning(&photos), "only 10 MiB would be freed");
        let bytes = 2_000_080 * MIB;
        let library =
            History { attached_bytes: 2_000_000 * MIB, ..history(0, bytes, 10 * MIB, bytes) };
        assert!(policy.wants_pruning(&library), "photos do not outweigh the journal");
    }
}
