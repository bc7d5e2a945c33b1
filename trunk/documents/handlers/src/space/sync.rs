//! Synchronization that works on any executor.

use crate::BoxFuture;
use std::future::poll_fn;
use std::ops::{Deref, DerefMut};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};

/// State whose changes tasks can await.
#[derive(Default)]
pub(super) struct Monitor<S>(Mutex<(S, Vec<Waker>)>);

impl<S> Monitor<S> {
    /// Reads the state.
    pub(super) fn read<T>(&self, read: impl FnOnce(&S) -> T) -> T {
        read(&self.lock().0)
    }

    /// Changes the state, and wakes the waiting tasks in the order of their arrival.
    pub(super) fn change(&self, change: impl FnOnce(&mut S)) {
        let mut guard = self.lock();
        change(&mut guard.0);
        let waiters = std::mem::take(&mut guard.1);
        drop(guard);
        waiters.into_iter().for_each(Waker::wake);
    }

    /// Resolves with the first value of `check`, which runs after each change.
    pub(super) fn until<T>(&self, check: impl Fn(&mut S) -> Option<T>) -> impl Future<Output = T> {
        poll_fn(move |task| {
            let (state, waiters) = &mut *self.lock();
            let value = check(state);
            if value.is_none() && !waiters.iter().any(|waiter| waiter.will_wake(task.waker())) {
                waiters.push(task.waker().clone());
            }
            value.map_or(Poll::Pending, Poll::Ready)
        })
    }

    fn lock(&self) -> MutexGuard<'_, (S, Vec<Waker>)> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A mutex that can be held across an `await`.
#[derive(Default)]
pub struct Lock<T>(Monitor<(bool, T)>);

/// Owns the value of a [`Lock`] until it is dropped.
pub struct Guard<'a, T: Default>(&'a Lock<T>, T);

impl<T: Default> Lock<T> {
    /// Waits until no other guard exists.
    pub async fn lock(&self) -> Guard<'_, T> {
        let take = |(is_locked, value): &mut (bool, T)| {
            (!std::mem::replace(is_locked, true)).then(|| std::mem::take(value))
        };
        Guard(self, self.0.until(take).await)
    }
}

impl<T: Default> Deref for Guard<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.1
    }
}

impl<T: Default> DerefMut for Guard<'_, T> {
    fn deref_mut(&mut self) -> &mut T {
        &mut self.1
    }
}

impl<T: Default> Drop for Guard<'_, T> {
    fn drop(&mut self) {
        self.0.0.change(|state| *state = (false, std::mem::take(&mut self.1)));
    }
}

/// The output of `first`, unless `second` resolves before it. The other future is cancelled.
pub(crate) async fn race<T>(
    mut first: BoxFuture<'_, T>,
    mut second: BoxFuture<'_, ()>,
) -> Option<T> {
    poll_fn(|task| match first.as_mut().poll(task) {
        Poll::Ready(output) => Poll::Ready(Some(output)),
        Poll::Pending => second.as_mut().poll(task).map(|()| None),
    })
    .await
}

/// Runs futures concurrently, and returns their outputs in order.
pub(crate) async fn join_all<F: Future>(futures: Vec<F>) -> Vec<F::Output> {
    let mut all = Vec::from_iter(futures.into_iter().map(|future| (Box::pin(future), None)));
    poll_fn(|task| {
        for (future, output) in all.iter_mut().filter(|(_, output)| output.is_none()) {
            if let Poll::Ready(value) = future.as_mut().poll(task) {
                *output = Some(value);
            }
        }
        if all.iter().all(|(_, output)| output.is_some()) { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
    all.into_iter().filter_map(|(_, output)| output).collect()
}
