//! The packet delays of `cargo verify stress`, which also delays each hello.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

/// One-way delays. Unequal ones let a message overtake another that takes a different path.
const DELAYS_MS: [u64; 6] = [0, 2, 5, 10, 20, 40];

/// The delay of the UDP proxy before a pod: zero, unless `RHIZOME_STRESS_SEED` is set.
pub fn packet_delay(pod: &str) -> Duration {
    let Some(seed) = std::env::var_os("RHIZOME_STRESS_SEED") else { return Duration::ZERO };
    let mut hasher = DefaultHasher::new();
    (seed, pod).hash(&mut hasher);
    let delay = Duration::from_millis(DELAYS_MS[hasher.finish() as usize % DELAYS_MS.len()]);
    let timing = std::env::var("RHIZOME_TIMING").unwrap_or_default();
    println!("{pod}: packets take {delay:?}, {timing}");
    delay
}
