//! The calls of one program to a pod elsewhere: how many at once, and in which order writes arrive.
//!
//! Each call has a connection of its own, so the pod knows of no order among them. A program that
//! waits for a write before the next needs none. One that gives a write up does: that may still be
//! on its way, and must not land on top of what is written after it.

use crate::error::Error;
use rhizome_api::{ApiError, Problem};
use rhizome_schema::Code;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Most reads and writes under way: each takes a descriptor here and one in the pod.
const AT_ONCE_MAX: u32 = 128;

/// How much longer than it was asked to wait a pod may take to say that it did.
const GRACE: Duration = Duration::from_secs(1);

/// What is under way.
pub(crate) struct Calls {
    room: Arc<Semaphore>,
    /// Whether a write may be under way that nobody waits for.
    has_abandoned: AtomicBool,
}

impl Default for Calls {
    fn default() -> Self {
        let room = Arc::new(Semaphore::new(AT_ONCE_MAX as usize));
        Self { room, has_abandoned: AtomicBool::new(false) }
    }
}

impl Calls {
    /// Makes a call that changes nothing and waits for nobody, once there is room for it.
    pub(super) async fn read<T>(&self, call: impl Future<Output = T>) -> T {
        let _room = self.room(1).await;
        call.await
    }

    /// Makes a call that writes, behind all that were given up. Once begun it goes on to its end.
    pub(super) async fn write<T: Send + 'static>(
        &self,
        call: impl Future<Output = Result<T, ApiError>> + Send + 'static,
    ) -> Result<T, ApiError> {
        self.behind_abandoned().await;
        let room = self.room(1).await;
        let awaited = Awaited(Some(self));
        let answer = tokio::spawn(async move { (call.await, room).0 }).await;
        awaited.answered();
        answer.map_err(|error| ApiError::from_error(Problem::POD_UNREACHABLE, &error))?
    }

    /// Waits until no write is under way that was given up.
    pub(super) async fn behind_abandoned(&self) {
        if self.has_abandoned.load(Ordering::SeqCst) {
            let _all = self.room(AT_ONCE_MAX).await;
            self.has_abandoned.store(false, Ordering::SeqCst);
        }
    }

    async fn room(&self, calls: u32) -> OwnedSemaphorePermit {
        Arc::clone(&self.room).acquire_many_owned(calls).await.expect("nobody closes it")
    }
}

/// Notes that a write was given up, if it is dropped before the answer.
struct Awaited<'a>(Option<&'a Calls>);

impl Awaited<'_> {
    fn answered(mut self) {
        self.0 = None;
    }
}

impl Drop for Awaited<'_> {
    fn drop(&mut self) {
        if let Some(calls) = self.0 {
            calls.has_abandoned.store(true, Ordering::SeqCst);
        }
    }
}

/// The answer of a pod that was asked to wait for `timeout` at most: one that hangs does not count.
pub(super) async fn within<T>(
    timeout: Duration,
    call: impl Future<Output = Result<T, ApiError>>,
) -> Result<T, Error> {
    match tokio::time::timeout(timeout.saturating_add(GRACE), call).await {
        Ok(answer) => Ok(answer?),
        Err(_) => Err(Error::new(Code::DeadlineExceeded, "the pod did not answer in time")),
    }
}
