//! The state in memory that the requests and the background task of one membership share.

use futures_util::lock;
use rhizome_identity::DeviceKeys;
use std::future::poll_fn;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};

/// Held while a membership changes. Keeps the keys of an unfinished enrollment, so that retries do
/// not add a device each.
pub type Turn<'a> = lock::MutexGuard<'a, Option<DeviceKeys>>;

/// The lock and the progress of one membership.
#[derive(Default)]
pub struct Slot {
    turn: lock::Mutex<Option<DeviceKeys>>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    is_due: bool,
    is_installing: bool,
    attempts: u64,
    failure: Option<String>,
    /// In the order of arrival, so that waiting requests keep their order.
    waiters: Vec<Waker>,
}

impl Slot {
    /// Waits for the exclusive right to change the membership.
    pub async fn turn(&self) -> Turn<'_> {
        self.turn.lock().await
    }

    /// Has the background task reconcile the membership.
    pub fn wake(&self) {
        self.change(|state| state.is_due = true);
    }

    /// Whether a replica exists but has yet to receive its documents.
    pub fn is_installing(&self) -> bool {
        self.state().is_installing
    }

    /// Sets [`Self::is_installing`].
    pub fn set_installing(&self, is_installing: bool) {
        self.state().is_installing = is_installing;
    }

    /// Why the last reconciliation failed.
    pub fn failure(&self) -> Option<String> {
        self.state().failure.clone()
    }

    /// Records the outcome of a reconciliation, and returns the previous one.
    pub fn record(&self, mut failure: Option<String>) -> Option<String> {
        self.change(|state| {
            std::mem::swap(&mut state.failure, &mut failure);
            state.attempts += 1;
        });
        failure
    }

    /// Resolves when the first reconciliation after this call has ended.
    pub fn next_attempt(&self) -> impl Future<Output = ()> {
        let before = self.state().attempts;
        self.until(move |state| state.attempts != before)
    }

    /// Resolves once for any number of earlier calls of [`Self::wake`].
    pub(super) fn woken(&self) -> impl Future<Output = ()> {
        self.until(|state| std::mem::take(&mut state.is_due))
    }

    fn until(&self, is_done: impl Fn(&mut State) -> bool) -> impl Future<Output = ()> {
        poll_fn(move |context| {
            let mut state = self.state();
            if is_done(&mut state) {
                return Poll::Ready(());
            }
            if !state.waiters.iter().any(|waiter| waiter.will_wake(context.waker())) {
                state.waiters.push(context.waker().clone());
            }
            Poll::Pending
        })
    }

    fn change(&self, change: impl FnOnce(&mut State)) {
        let mut state = self.state();
        change(&mut state);
        let waiters = std::mem::take(&mut state.waiters);
        drop(state);
        waiters.into_iter().for_each(Waker::wake);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;

    #[test]
    fn wakes_are_kept_and_merged_but_only_later_attempts_count() {
        let slot = Slot::default();
        slot.wake();
        slot.wake();
        assert_eq!([(); 2].map(|()| slot.woken().now_or_never()), [Some(()), None]);

        let earlier = slot.next_attempt();
        assert_eq!(slot.record(Some("offline".into())), None);
        assert_eq!(earlier.now_or_never(), Some(()));
        assert_eq!(slot.next_attempt().now_or_never(), None);
        assert_eq!(slot.record(None).as_deref(), Some("offline"));
    }
}
