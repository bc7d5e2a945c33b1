//! A token bucket for rate limits. Callers supply the time and do the waiting.

use std::time::Duration;

/// Tokens are counted in billionths, so that every nanosecond refills a whole number of them.
const UNITS_PER_TOKEN: u128 = 1_000_000_000;

/// Starts full. Times are durations since any fixed instant; a clock that goes backwards refills
/// nothing.
#[derive(Clone, Debug)]
pub struct TokenBucket {
    per_s: u128,
    capacity: u128,
    /// The units missing at `updated`. Exceeds `capacity` while reservations are waiting.
    spent: u128,
    updated: Duration,
}

impl TokenBucket {
    /// A bucket that holds `burst` tokens and gains `per_s` every second.
    #[must_use]
    pub const fn new(per_s: u64, burst: u64) -> Self {
        Self { per_s: per_s as u128, capacity: units(burst), spent: 0, updated: Duration::ZERO }
    }

    /// Whether the bucket holds at least `tokens`.
    #[must_use]
    pub fn has(&self, now: Duration, tokens: u64) -> bool {
        self.spent_at(now).saturating_add(units(tokens)) <= self.capacity
    }

    /// Whether the bucket is as good as new, so that its owner can drop it.
    #[must_use]
    pub fn is_full(&self, now: Duration) -> bool {
        self.spent_at(now) == 0
    }

    /// Takes `tokens`, or nothing if the bucket holds fewer. Returns whether it took them.
    pub fn take(&mut self, now: Duration, tokens: u64) -> bool {
        let has = self.has(now, tokens);
        self.spend(now, if has { tokens } else { 0 });
        has
    }

    /// Takes `tokens`, or empties the bucket if it holds fewer.
    pub fn drain(&mut self, now: Duration, tokens: u64) {
        self.spend(now, tokens);
        self.spent = self.spent.min(self.capacity);
    }

    /// Takes `tokens` on credit, and returns how long the caller must wait for them. Callers are
    /// served in order. A rate of zero turns reservations off: none waits.
    pub fn reserve(&mut self, now: Duration, tokens: u64) -> Duration {
        if self.per_s > 0 {
            self.spend(now, tokens);
        }
        self.backlog(now)
    }

    /// The time until all reservations are served.
    #[must_use]
    pub fn backlog(&self, now: Duration) -> Duration {
        let debt = self.spent_at(now).saturating_sub(self.capacity);
        let nanos = debt.checked_div(self.per_s).unwrap_or(0);
        Duration::from_nanos(nanos.try_into().unwrap_or(u64::MAX))
    }

    fn spend(&mut self, now: Duration, tokens: u64) {
        self.spent = self.spent_at(now).saturating_add(units(tokens));
        self.updated = self.updated.max(now);
    }

    fn spent_at(&self, now: Duration) -> u128 {
        let refill = now.saturating_sub(self.updated).as_nanos().saturating_mul(self.per_s);
        self.spent.saturating_sub(refill)
    }
}

const fn units(tokens: u64) -> u128 {
    tokens as u128 * UNITS_PER_TOKEN
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    #[test]
    fn a_burst_empties_the_bucket_and_time_refills_it() {
        let mut bucket = TokenBucket::new(10, 10);
        assert!((0..10).all(|_| bucket.take(ms(0), 1)));
        assert!(!bucket.take(ms(99), 1));
        assert!(bucket.take(ms(100), 1));
        assert!(!bucket.take(ms(100), 1));
        assert!(bucket.take(ms(10_000), 10));
        assert!(!bucket.take(ms(10_000), 1), "it holds no more than the burst");
    }

    #[test]
    fn neither_a_clock_that_jumps_nor_a_huge_count_overflows() {
        let mut bucket = TokenBucket::new(u64::MAX, u64::MAX);
        assert!(bucket.take(Duration::MAX, 1));
        assert!(bucket.take(ms(0), 1));
        assert!(!TokenBucket::new(10, 10).take(ms(0), u64::MAX));
    }

    #[test]
    fn a_clock_that_goes_back_and_returns_refills_nothing() {
        let mut bucket = TokenBucket::new(1, 1);
        assert_eq!([5000, 0, 5000].map(|at| bucket.take(ms(at), 1)), [true, false, false]);
    }

    #[test]
    fn draining_leaves_no_debt() {
        let mut bucket = TokenBucket::new(1, 2);
        bucket.drain(ms(0), 100);
        assert!(!bucket.has(ms(999), 1) && bucket.has(ms(1000), 1));
    }

    #[test]
    fn the_burst_is_free_and_further_callers_queue() {
        let mut bucket = TokenBucket::new(100, 200);
        let requests = [(0, 200), (0, 50), (0, 50), (1000, 1)];
        let delays = requests.map(|(at, tokens)| bucket.reserve(ms(at), tokens));
        assert_eq!(delays, [0, 500, 1000, 10].map(ms));
        assert!(!bucket.is_full(ms(3000)) && bucket.is_full(ms(4000)));
        let delay = bucket.reserve(ms(1_000_000), 300);
        assert_eq!(delay, ms(1000), "idle time saves no more than the burst");
    }

    #[test]
    fn extreme_settings_delay_no_reservation() {
        for mut bucket in [TokenBucket::new(0, 0), TokenBucket::new(1, u64::MAX)] {
            assert_eq!(bucket.reserve(ms(1000), u64::MAX), Duration::ZERO);
        }
    }
}
