//! A token bucket that returns delays instead of refusals. Waiting callers are served in order.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

const NANOS_PER_S: u64 = 1_000_000_000;

/// Starts full. Times are durations since any fixed instant.
pub(super) struct Rate {
    per_s: u64,
    burst_ns: u64,
    full_at_ns: AtomicU64,
}

impl Rate {
    /// A rate of zero is unlimited.
    pub(super) const fn new(per_s: u64, burst_s: u64) -> Self {
        Self { per_s, burst_ns: burst_s.saturating_mul(NANOS_PER_S), full_at_ns: AtomicU64::new(0) }
    }

    /// Takes `amount` tokens, and returns how long the caller must wait for them.
    pub(super) fn reserve(&self, now: Duration, amount: usize) -> Duration {
        let Some(cost) = (amount as u64).saturating_mul(NANOS_PER_S).checked_div(self.per_s) else {
            return Duration::ZERO;
        };
        let now = now.as_nanos() as u64;
        let after = |before: u64| before.max(now).saturating_add(cost);
        let (Ok(before) | Err(before)) =
            self.full_at_ns
                .fetch_update(Ordering::Relaxed, Ordering::Relaxed, |at| Some(after(at)));
        Duration::from_nanos((after(before) - now).saturating_sub(self.burst_ns))
    }

    pub(super) fn is_full(&self, now: Duration) -> bool {
        Duration::from_nanos(self.full_at_ns.load(Ordering::Relaxed)) <= now
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_burst_is_free_and_further_callers_queue() {
        let rate = Rate::new(100, 2);
        let delay = |now_s, amount| rate.reserve(Duration::from_secs(now_s), amount).as_millis();
        assert_eq!([delay(0, 200), delay(0, 50), delay(0, 50), delay(1, 1)], [0, 500, 1000, 10]);
        assert!(!rate.is_full(Duration::from_secs(3)) && rate.is_full(Duration::from_secs(4)));
        assert_eq!(delay(1000, 300), 1000, "idle time saves no more than the burst");
    }

    #[test]
    fn extreme_settings_are_unlimited() {
        for rate in [Rate::new(0, 0), Rate::new(1, u64::MAX)] {
            assert_eq!(rate.reserve(Duration::from_secs(1), usize::MAX), Duration::ZERO);
        }
    }
}
