//! Time and randomness of this machine, as the pure crates want them.

use rhizome_replica::Tick;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// By so much two clocks may differ that are both about right.
pub const SKEW_MS_MAX: u64 = 10 * 60 * 1_000;

static OFFSET_MS: AtomicU64 = AtomicU64::new(0);

/// Puts the clock of this process ahead of the system's, for tests.
#[doc(hidden)]
pub fn set_offset_ms(offset_ms: u64) {
    OFFSET_MS.store(offset_ms, Ordering::Relaxed);
}

/// Milliseconds since 1970.
pub fn now_ms() -> u64 {
    millis(SystemTime::now())
}

fn millis(time: SystemTime) -> u64 {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    let system_ms = u64::try_from(since.as_millis()).unwrap_or(u64::MAX);
    system_ms.saturating_add(OFFSET_MS.load(Ordering::Relaxed))
}

/// A moment by both clocks: the steady one stands still while the computer sleeps.
#[derive(Clone, Copy)]
pub struct Moment {
    steady: Instant,
    wall: SystemTime,
}

impl Moment {
    /// This one.
    pub fn now() -> Self {
        Self { steady: Instant::now(), wall: SystemTime::now() }
    }

    /// Milliseconds since 1970, had nobody set the clock since and the computer not slept.
    pub fn steady_ms(&self) -> u64 {
        millis(self.wall + self.steady.elapsed())
    }

    /// For how long the computer has slept since, or by how much its clock was put forward.
    pub fn slept(&self) -> Duration {
        self.wall.elapsed().unwrap_or_default().saturating_sub(self.steady.elapsed())
    }
}

/// Fresh random bytes of the operating system.
pub fn random<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).expect("the operating system gives randomness");
    bytes
}

/// For how many steps randomness is fetched at once.
const STEPS: usize = 8;

/// Time and randomness of the steps of a batch: asking the system costs more than the bytes.
#[derive(Default)]
pub struct Ticks {
    entropy: Vec<[u8; 32]>,
}

impl Ticks {
    /// Those of the next step.
    pub fn tick(&mut self) -> Tick {
        if self.entropy.is_empty() {
            let fresh: [u8; 32 * STEPS] = random();
            self.entropy.extend_from_slice(fresh.as_chunks().0);
        }
        let entropy = self.entropy.pop().expect("there are some now");
        Tick { now_ms: now_ms(), entropy }
    }
}

/// One step's time and randomness.
pub fn tick() -> Tick {
    Tick { now_ms: now_ms(), entropy: random() }
}

#[cfg(test)]
mod tests {
    use super::{Moment, Ticks};
    use std::collections::BTreeSet;
    use std::time::Duration;

    #[test]
    fn time_that_only_the_wall_clock_saw_was_slept() {
        let (now, hour) = (Moment::now(), Duration::from_secs(3_600));
        assert!(now.slept() < hour / 2);
        assert!(Moment { wall: now.wall - hour, ..now }.slept() > hour / 2);
        assert_eq!(Moment { wall: now.wall + hour, ..now }.slept(), Duration::ZERO);
    }

    #[test]
    fn no_two_steps_get_the_same_randomness() {
        let mut ticks = Ticks::default();
        let entropy: BTreeSet<_> = (0..100).map(|_| ticks.tick().entropy).collect();
        assert_eq!(entropy.len(), 100);
    }
}
