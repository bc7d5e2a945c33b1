//! Whose turn it is among the transactions of one program.
//!
//! All run at once, which is right as long as they read different documents. One that lost tries
//! again with no other loser beside it, and one that lost twice with nobody beside it at all: so
//! any number of transactions about one document succeed.

use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::{Mutex, MutexGuard, RwLock, RwLockReadGuard, RwLockWriteGuard};
use tokio::time::{sleep, timeout};

/// How long a turn is waited for. The transaction whose turn it is may itself wait for this one.
const WAIT_MAX: Duration = Duration::from_secs(10);

/// How long one that lost twice waits to be alone, doubled after each further loss: meanwhile all
/// others wait, too, and one that is slow may be about other documents.
const ALONE_WAIT: Duration = Duration::from_millis(250);

/// The longest pause before the third try, doubled before each later one: other programs and
/// devices that lost as well should not try again in the same moment.
const PAUSE_MS: u32 = 4;

/// The longest pause before any try.
const PAUSE_MS_MAX: u32 = 250;

/// Shared by all that one opened folder is asked through.
#[derive(Default)]
pub(crate) struct Turns {
    again: Mutex<()>,
    /// How many have had their turn of those that try again.
    tried_again: AtomicU64,
    all: RwLock<()>,
}

/// Held while a transaction tries.
pub(crate) struct Turn<'a> {
    _again: Option<MutexGuard<'a, ()>>,
    _beside_others: Option<RwLockReadGuard<'a, ()>>,
    _alone: Option<RwLockWriteGuard<'a, ()>>,
}

impl Turns {
    /// Waits until a transaction may try that lost so many times.
    pub(crate) async fn after(&self, lost: u32) -> Turn<'_> {
        if lost > 1 {
            sleep(pause(lost)).await;
        }
        let _again = if lost > 0 { self.again().await } else { None };
        let (mut _beside_others, mut _alone) = (None, None);
        if lost > 1 {
            let patience = ALONE_WAIT.saturating_mul(1 << (lost - 2).min(16)).min(WAIT_MAX);
            _alone = timeout(patience, self.all.write()).await.ok();
        } else {
            _beside_others = timeout(WAIT_MAX, self.all.read()).await.ok();
        }
        Turn { _again, _beside_others, _alone }
    }

    /// Waits among those that lost, for as long as their queue moves.
    async fn again(&self) -> Option<MutexGuard<'_, ()>> {
        let mut lock = pin!(self.again.lock());
        loop {
            let before = self.tried_again.load(Ordering::Relaxed);
            if let Ok(turn) = timeout(WAIT_MAX, &mut lock).await {
                self.tried_again.fetch_add(1, Ordering::Relaxed);
                return Some(turn);
            }
            if self.tried_again.load(Ordering::Relaxed) == before {
                return None;
            }
        }
    }
}

/// A random part of a time that grows with every loss.
fn pause(lost: u32) -> Duration {
    let longest = PAUSE_MS.saturating_mul(1 << lost.min(16)).min(PAUSE_MS_MAX);
    let random = getrandom::u32().expect("the operating system gives randomness");
    Duration::from_millis(u64::from(random % (longest + 1)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::future::join_all;

    #[tokio::test(start_paused = true)]
    async fn one_that_is_slow_holds_up_nobody_for_long() {
        let turns = Turns::default();
        let _slow = turns.after(0).await;
        timeout(WAIT_MAX / 10, turns.after(2)).await.unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn a_long_queue_of_losers_is_worked_off_one_by_one() {
        let turns = Turns::default();
        let try_again = async |_| {
            let turn = turns.after(1).await;
            sleep(WAIT_MAX / 2).await;
            turn._again.is_some()
        };
        assert_eq!(join_all((0..5).map(try_again)).await, [true; 5]);
    }
}
