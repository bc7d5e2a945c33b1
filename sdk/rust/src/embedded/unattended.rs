//! Calls that others wait for, and that must go on while their caller does not poll them.
//!
//! An app may keep a future and await something else, as a buffered stream or a `select!` in a loop
//! does. If that future has the turn at a lock, or is next in line, a later call waits for ever.

use crate::error::Error;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use rhizome_schema::Code;
use std::future::poll_fn;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::Poll;
use tokio::runtime::Handle;
use tokio::task::JoinHandle;

/// Does `call`, in a task of its own once it has to wait. It begins in the caller's, so that calls
/// keep their order, and it does nothing more once this future is dropped.
pub(super) async fn unattended<T: Send + 'static>(
    call: impl Future<Output = Result<T, Error>> + Send + 'static,
) -> Result<T, Error> {
    let mut call = call.boxed();
    let Ok(runtime) = Handle::try_current() else { return call.await };
    if let Some(done) = (&mut call).now_or_never() {
        return done;
    }
    let mut running = Running::spawn(&runtime, call);
    (&mut running.task).await.unwrap_or_else(|ended| match ended.try_into_panic() {
        Ok(panic) => std::panic::resume_unwind(panic),
        Err(_) => Err(Error::new(Code::Unavailable, "the runtime that began this call is gone")),
    })
}

/// A call, and the task that polls it.
struct Running<T> {
    call: Arc<Mutex<Option<BoxFuture<'static, T>>>>,
    task: JoinHandle<T>,
}

impl<T: Send + 'static> Running<T> {
    fn spawn(runtime: &Handle, call: BoxFuture<'static, T>) -> Self {
        let call = Arc::new(Mutex::new(Some(call)));
        let polled = Arc::clone(&call);
        let task = runtime.spawn(poll_fn(move |context| {
            let mut call = polled.lock().unwrap_or_else(PoisonError::into_inner);
            call.as_mut().map_or(Poll::Pending, |call| call.poll_unpin(context))
        }));
        Self { call, task }
    }
}

impl<T> Drop for Running<T> {
    fn drop(&mut self) {
        // A task that is merely aborted ends its poll, and might write behind the caller's next.
        *self.call.lock().unwrap_or_else(PoisonError::into_inner) = None;
        self.task.abort();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_call_begins_at_once_and_is_over_as_soon_as_it_is_dropped() {
        let lock = Arc::new(tokio::sync::Mutex::new(()));
        let turn = Arc::clone(&lock).lock_owned();
        let mut call = Box::pin(unattended::<()>(async {
            let _turn = turn.await;
            std::future::pending().await
        }));
        assert!((&mut call).now_or_never().is_none());
        assert!(lock.try_lock().is_err());
        drop(call);
        assert!(lock.try_lock().is_ok());
    }
}
