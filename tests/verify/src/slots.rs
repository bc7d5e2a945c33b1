//! A counting semaphore that serves its callers in order of arrival.

use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

/// A fixed number of slots.
pub struct Slots {
    total: usize,
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    used: usize,
    arrived: u64,
    served: u64,
}

/// Frees its slots when it is dropped.
pub struct Permit<'a> {
    slots: &'a Slots,
    count: usize,
}

impl Slots {
    /// Creates `total` free slots, and at least one.
    pub fn new(total: usize) -> Self {
        Self { total: total.max(1), state: Mutex::default(), changed: Condvar::new() }
    }

    /// Waits for `count` slots, or for all if there are fewer. Smaller requests do not overtake.
    pub fn acquire(&self, count: usize) -> Permit<'_> {
        let count = count.min(self.total);
        let mut state = self.state();
        let turn = state.arrived;
        state.arrived += 1;
        let waits = |state: &mut State| state.served != turn || state.used + count > self.total;
        state = self.changed.wait_while(state, waits).unwrap_or_else(PoisonError::into_inner);
        state.served += 1;
        state.used += count;
        self.changed.notify_all();
        Permit { slots: self, count }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        self.slots.state().used -= self.count;
        self.slots.changed.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_request_does_not_overtake_one_for_more_than_all_slots() {
        let (slots, order) = (&Slots::new(2), &Mutex::new(Vec::new()));
        std::thread::scope(|scope| {
            let _first = slots.acquire(1);
            for (count, arrived) in [(5, 2), (1, 3)] {
                scope.spawn(move || {
                    let _permit = slots.acquire(count);
                    order.lock().unwrap().push(count);
                });
                while slots.state().arrived < arrived {
                    std::thread::yield_now();
                }
            }
            assert!(order.lock().unwrap().is_empty());
        });
        assert_eq!(*order.lock().unwrap(), [5, 1]);
    }
}
