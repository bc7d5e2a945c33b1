//! Serializes opening, replacing and deleting the folder of a space.

use rhizome_node::Identity;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

/// How long a reader waits for the replica to close. Closing waits for every reference to the
/// replica, and the reader may hold one.
const CLOSING_WAIT: Duration = Duration::from_secs(2);

/// The lock of one folder, and its open replica.
#[derive(Default)]
pub(crate) struct FolderLock {
    state: Mutex<State>,
    released: Condvar,
}

#[derive(Default)]
struct State {
    is_locked: bool,
    is_closing: bool,
    replica: Weak<Identity>,
}

/// Holds a [`FolderLock`] until it is dropped.
pub(crate) struct FolderGuard<'a>(&'a FolderLock);

impl FolderLock {
    /// The replica that was opened last, unless the folder is locked. It may have closed since.
    pub(crate) fn replica(&self) -> Option<Arc<Identity>> {
        let state = self.state();
        if state.is_locked { None } else { state.replica.upgrade() }
    }

    /// Blocks until the lock is free.
    pub(crate) fn lock(&self) -> FolderGuard<'_> {
        let state = self.released.wait_while(self.state(), |state| state.is_locked);
        self.take(state.unwrap_or_else(PoisonError::into_inner))
    }

    /// Like [`Self::lock`], but gives up if the holder is waiting for the replica to close.
    pub(crate) fn lock_unless_closing(&self) -> Option<FolderGuard<'_>> {
        let mut state = self.state();
        loop {
            let waited = self.released.wait_timeout_while(state, CLOSING_WAIT, |it| it.is_locked);
            state = waited.unwrap_or_else(PoisonError::into_inner).0;
            if !state.is_locked {
                return Some(self.take(state));
            }
            if state.is_closing {
                return None;
            }
        }
    }

    fn take(&self, mut state: MutexGuard<'_, State>) -> FolderGuard<'_> {
        state.is_locked = true;
        FolderGuard(self)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl FolderGuard<'_> {
    pub(crate) fn set_replica(&self, replica: &Arc<Identity>) {
        self.0.state().replica = Arc::downgrade(replica);
    }

    /// Runs `close`, which waits for the replica's users.
    pub(crate) fn closing<T>(&self, close: impl FnOnce() -> T) -> T {
        self.0.state().is_closing = true;
        let result = close();
        self.0.state().is_closing = false;
        result
    }
}

impl Drop for FolderGuard<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state();
        (state.is_locked, state.is_closing) = (false, false);
        self.0.released.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reader_gives_up_while_the_replica_closes() {
        let folder = FolderLock::default();
        let guard = folder.lock();
        assert!(guard.closing(|| folder.lock_unless_closing().is_none()));
        drop(guard);
        assert!(folder.lock_unless_closing().is_some());
    }
}
