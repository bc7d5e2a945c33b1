//! A replica that futures share, with the executor that polls them.
//!
//! Nothing runs by itself. A waker asks JavaScript to call [`Browser::poll`] soon, and a future
//! that needs a timer or a socket sends JavaScript a request.

use crate::index::SavedIndex;
use crate::indexing::Indexing;
use crate::replica::{Clock, Replica};
use rhizome_api::{ApiError, Problem};
use rhizome_handlers::BoxFuture;
use rhizome_identity::{DeviceId, IdentityId};
use rhizome_lens::registry::Registry;
use rhizome_replica::Tick;
use serde_json::{Value as Json, json};
use std::future::poll_fn;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{self, Poll, Wake, Waker};

/// The services of JavaScript, other than the disk.
pub trait Environment: Send + Sync {
    /// The time, and fresh randomness.
    fn tick(&self) -> Tick;

    /// Schedules a call of [`Browser::poll`], and delivery of the replica's messages and events.
    /// It must not call the replica before it returns.
    fn wake(&self);
}

/// One open replica. It implements [`rhizome_handlers::Platform`].
pub struct Browser {
    replica: Mutex<Replica>,
    /// Shares its rows with the replica's, so handlers read it without the lock.
    pub(crate) index: SavedIndex,
    pub(crate) indexing: Indexing,
    pub(crate) schemas: Arc<Registry>,
    pub(crate) id: IdentityId,
    pub(crate) device: DeviceId,
    pub(crate) is_space: bool,
    /// The Automerge actor of this run.
    pub(crate) edit_lock: futures_util::lock::Mutex<[u8; 16]>,
    signal: Arc<Signal>,
    executor: Mutex<Executor>,
}

/// The waker of all tasks of one replica.
struct Signal {
    environment: Box<dyn Environment>,
    is_set: AtomicBool,
}

impl Wake for Signal {
    fn wake(self: Arc<Self>) {
        self.is_set.store(true, Ordering::Relaxed);
        self.environment.wake();
    }
}

#[derive(Default)]
struct Executor {
    /// The last id given to a task or a request.
    last_id: u32,
    /// A task with an id ends with the response to a request of the local API.
    tasks: Vec<(Option<u32>, BoxFuture<'static, String>)>,
    /// The futures that wait for this replica or its requests. They may be another replica's.
    waiters: Vec<Waker>,
    /// Requests and cancellations that JavaScript has not fetched.
    outbox: Vec<Json>,
    /// The requests in flight, with their results once JavaScript has responded.
    requests: Vec<(u32, Response)>,
    is_closed: bool,
}

impl Browser {
    pub(crate) fn new(replica: Replica, environment: Box<dyn Environment>) -> Self {
        let entropy = environment.tick().entropy;
        Self {
            index: replica.index.clone(),
            indexing: replica.indexing.clone(),
            schemas: Arc::clone(&replica.views.schemas),
            id: replica.identity(),
            device: replica.device(),
            is_space: replica.engine.replica().control().state().is_space(),
            edit_lock: futures_util::lock::Mutex::new(std::array::from_fn(|at| entropy[at])),
            replica: Mutex::new(replica),
            signal: Arc::new(Signal { environment, is_set: AtomicBool::new(false) }),
            executor: Mutex::default(),
        }
    }

    /// The replica, for calls that apply no batch. The lock is not reentrant.
    pub fn lock(&self) -> MutexGuard<'_, Replica> {
        self.replica.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs `call` on the replica, and wakes the futures that wait for it if it applied a batch.
    ///
    /// # Errors
    ///
    /// Fails if the replica is closed.
    pub fn with<T>(
        &self,
        call: impl FnOnce(&mut Replica, &mut Clock<'_>) -> T,
    ) -> Result<T, ApiError> {
        let mut replica = self.lock_open()?;
        let batches = replica.batches;
        let result = call(&mut replica, &mut || self.clock());
        if replica.batches != batches {
            self.notify();
        }
        Ok(result)
    }

    pub(crate) fn clock(&self) -> Tick {
        self.signal.environment.tick()
    }

    /// Resolves with the first value of `check`, which runs after each batch and each response
    /// from JavaScript.
    pub(crate) async fn wait_for<T>(
        &self,
        mut check: impl FnMut() -> Option<T>,
    ) -> Result<T, ApiError> {
        poll_fn(|task| match check() {
            Some(value) => Poll::Ready(Ok(value)),
            None => self.add_waiter(task.waker()).map(Err),
        })
        .await
    }

    /// Has JavaScript perform the operation `request["op"]`. Dropping the future aborts it.
    ///
    /// # Errors
    ///
    /// Fails if the operation does, or the replica closes.
    pub async fn request(&self, request: Json) -> Result<Json, ApiError> {
        let id = self.next_id();
        self.executor().requests.push((id, None));
        self.send(json!({ "id": id, "request": request }));
        let in_flight = InFlight(self, id);
        self.wait_for(|| in_flight.take(Option::is_some)?).await?
    }

    /// Takes JavaScript's result for a request.
    pub fn respond(&self, id: u32, result: Result<Json, ApiError>) {
        if let Some(request) = self.executor().requests.iter_mut().find(|it| it.0 == id) {
            request.1 = Some(result);
        }
        self.notify();
    }

    /// Runs a background task until it ends or the replica closes.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let task = Box::pin(async move {
            task.await;
            String::new()
        });
        if !self.executor().is_closed {
            self.executor().tasks.push((None, task));
            self.signal.wake_by_ref();
        }
    }

    /// Polls a future once, as one of this replica's tasks.
    pub(crate) fn poll_once(&self, future: &mut BoxFuture<'static, String>) -> Poll<String> {
        let waker = Waker::from(Arc::clone(&self.signal));
        future.as_mut().poll(&mut task::Context::from_waker(&waker))
    }

    /// Keeps a future that [`Self::poll_once`] found pending. Returns the id of its response.
    pub(crate) fn defer(&self, response: BoxFuture<'static, String>) -> u32 {
        let id = self.next_id();
        self.executor().tasks.push((Some(id), response));
        id
    }

    /// Drops a deferred response. What its request has written may still take effect.
    pub fn cancel(&self, id: u32) {
        let cancelled: Vec<_> =
            self.executor().tasks.extract_if(.., |it| it.0 == Some(id)).collect();
        drop(cancelled);
    }

    /// Polls the tasks if one was woken. Returns the messages for JavaScript:
    ///
    /// - `{id, response, wrote}`: a deferred response, and whether its last step wrote.
    /// - `{id, request}`: an operation to perform.
    /// - `{id}`: an operation to abort.
    pub fn poll(&self) -> Vec<Json> {
        while self.signal.is_set.swap(false, Ordering::Relaxed) {
            // Tasks use the executor, so it stays unlocked while they run.
            let mut tasks = std::mem::take(&mut self.executor().tasks);
            tasks.retain_mut(|(id, task)| {
                let batches = self.lock().batches;
                let Poll::Ready(response) = self.poll_once(task) else { return true };
                let wrote = self.lock().batches != batches;
                let message = |id| json!({ "id": id, "response": response, "wrote": wrote });
                self.executor().outbox.extend(id.map(message));
                false
            });
            self.executor().tasks.splice(..0, tasks);
        }
        std::mem::take(&mut self.executor().outbox)
    }

    /// Drops the tasks, which refer to this replica. Other replicas' tasks get errors from it.
    pub(crate) fn close(&self) {
        self.executor().is_closed = true;
        let tasks = std::mem::take(&mut self.executor().tasks);
        drop(tasks);
        let spaces = self.lock().spaces.detach();
        drop(spaces);
        self.notify();
    }

    fn lock_open(&self) -> Result<MutexGuard<'_, Replica>, ApiError> {
        if self.executor().is_closed { Err(closed()) } else { Ok(self.lock()) }
    }

    /// Registers a waker, unless the replica is closed.
    fn add_waiter(&self, waker: &Waker) -> Poll<ApiError> {
        let mut executor = self.executor();
        if executor.is_closed {
            return Poll::Ready(closed());
        }
        if !executor.waiters.iter().any(|known| known.will_wake(waker)) {
            executor.waiters.push(waker.clone());
        }
        Poll::Pending
    }

    fn notify(&self) {
        let waiters = std::mem::take(&mut self.executor().waiters);
        waiters.into_iter().for_each(Waker::wake);
        self.signal.environment.wake();
    }

    fn send(&self, message: Json) {
        self.executor().outbox.push(message);
        self.signal.environment.wake();
    }

    fn next_id(&self) -> u32 {
        let mut executor = self.executor();
        executor.last_id = executor.last_id.wrapping_add(1);
        executor.last_id
    }

    fn executor(&self) -> MutexGuard<'_, Executor> {
        self.executor.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A request to JavaScript. Dropping it before the response aborts the operation.
struct InFlight<'a>(&'a Browser, u32);

type Response = Option<Result<Json, ApiError>>;

impl InFlight<'_> {
    /// Removes the request if its response satisfies `when`.
    fn take(&self, when: fn(&Response) -> bool) -> Option<Response> {
        let requests = &mut self.0.executor().requests;
        let at = requests.iter().position(|(id, response)| *id == self.1 && when(response))?;
        Some(requests.swap_remove(at).1)
    }
}

impl Drop for InFlight<'_> {
    fn drop(&mut self) {
        if let Some(None) = self.take(|_| true) {
            self.0.send(json!({ "id": self.1 }));
        }
    }
}

fn closed() -> ApiError {
    ApiError::new(Problem::PRECONDITION, "cannot run the request: the pod was closed")
}
