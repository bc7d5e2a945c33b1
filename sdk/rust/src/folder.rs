//! The pod of a folder: found where another program has it open, and opened here where none has, at
//! first and again whenever that one is gone.

use crate::error::Error;
use crate::remote::Calls;
use rhizome_api::{ApiError, Empty, PodPing, Problem};
use rhizome_runtime::{Client, Pod, PodError, PodOptions, PodServer};
use rhizome_schema::Code;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::{Mutex, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};

/// How long a pod is looked for that has the folder open and does not answer: it ends, mostly.
const LOOKING_LIMIT: Duration = Duration::from_secs(5);

/// How long a pod may take to say that it is there: it may be building a large index anew.
const ANSWER_LIMIT: Duration = Duration::from_secs(60);

/// How long between two looks.
const LOOK_PAUSE: Duration = Duration::from_millis(5);

/// What serves a pod of this process to others.
pub(crate) type Serving = JoinHandle<Result<(), PodError>>;

/// Where the pod of a folder runs.
pub(crate) enum Found {
    /// Nowhere so far: it is open in this process now, and waits to be served.
    Embedded(Box<PodServer>),
    /// In another process, or served by this one already.
    Remote,
}

/// Finds the pod of a folder, or opens it.
pub(crate) async fn find(options: &PodOptions) -> Result<Found, Error> {
    let client = Client::new(&options.dir);
    if Handle::current().runtime_flavor() == RuntimeFlavor::CurrentThread {
        let message = "cannot open the folder: no pod is running, and an embedded pod needs \
                       tokio's multi-threaded runtime";
        let alone = |error| Error::caused(Code::FailedPrecondition, message, error);
        return ping(&client).await.map(|()| Found::Remote).map_err(alone);
    }
    let deadline = Instant::now() + LOOKING_LIMIT;
    loop {
        match PodServer::start(options.clone()).await {
            Err(PodError::Claim(error)) if error.kind() == ErrorKind::AddrInUse => {}
            started => return Ok(Found::Embedded(Box::new(started?))),
        }
        match ping(&client).await {
            Err(error) if error.id == Problem::POD_UNREACHABLE.id && Instant::now() < deadline => {
                tokio::time::sleep(LOOK_PAUSE).await;
            }
            answered => return Ok(answered.map(|()| Found::Remote)?),
        }
    }
}

/// Whether a pod answers. One that is stopped by a signal takes the connection and says nothing.
async fn ping(client: &Client) -> Result<(), ApiError> {
    let Ok(answer) = timeout(ANSWER_LIMIT, client.call::<PodPing>(&Empty {})).await else {
        let message = "cannot open the folder: the pod that is using it is not responding";
        return Err(ApiError::new(Problem::POD_UNREACHABLE, message).hint("rhizome status"));
    };
    answer.map(drop)
}

/// Opens a folder again whose pod another program ran, for as long as this one uses it.
pub(crate) struct Successor {
    options: PodOptions,
    state: Mutex<State>,
    /// Whether the folder is not used any more, for those who wait for news.
    closed: watch::Sender<bool>,
    /// What this program has asked of whoever runs it, and is not answered yet.
    pub(crate) calls: Calls,
}

enum State {
    /// Another program has the folder open, as far as is known.
    Asking,
    /// This one opened it, and serves it to others and to itself.
    Serving(Pod, Serving),
    /// Nobody, any more.
    Closed,
}

impl Successor {
    /// Asks the pod that has a folder open, and whoever comes after it.
    pub(crate) fn client(options: PodOptions) -> (Client, Arc<Self>) {
        let client = Client::new(&options.dir);
        let state = Mutex::new(State::Asking);
        let closed = watch::Sender::new(false);
        let successor = Arc::new(Self { options, state, closed, calls: Calls::default() });
        let opener = Arc::clone(&successor);
        let open = move || {
            let opener = Arc::clone(&opener);
            Box::pin(async move { opener.open().await }) as _
        };
        (client.reopening(Arc::new(open)), successor)
    }

    async fn open(&self) -> Result<(), ApiError> {
        let failed = |error: Error| ApiError::from_error(Problem::POD_UNREACHABLE, &error);
        let mut state = self.state.lock().await;
        if matches!(*state, State::Closed) {
            return Err(closed());
        }
        if let State::Serving(pod, serving) = &*state
            && serving.is_finished()
        {
            // The runtime that served it may be gone, and it holds the folder all the same.
            pod.stop().await;
            *state = State::Asking;
        }
        if let Found::Embedded(server) = find(&self.options).await.map_err(failed)? {
            let pod = server.pod().clone();
            *state = State::Serving(pod, tokio::spawn(server.serve()));
            // Once it is found, it answers.
            find(&self.options).await.map_err(failed)?;
        }
        Ok(())
    }

    /// Asks the pod to end that was opened here, if one was.
    fn ask_to_stop(&mut self) {
        if let State::Serving(pod, _) = self.state.get_mut() {
            pod.ask_to_stop();
        }
    }

    /// An error once the folder was closed.
    pub(crate) fn check(&self) -> Result<(), ApiError> {
        if *self.closed.borrow() { Err(closed()) } else { Ok(()) }
    }

    /// Waits until the folder is closed, and says so.
    pub(crate) async fn closed(&self) -> ApiError {
        // Whoever waits here keeps the sender.
        let _ = self.closed.subscribe().wait_for(|closed| *closed).await;
        closed()
    }

    /// Asks no more, and ends the pod if it runs here, once what is being written is.
    pub(crate) async fn close(&self) {
        self.closed.send_replace(true);
        self.calls.written().await;
        let before = std::mem::replace(&mut *self.state.lock().await, State::Closed);
        if let State::Serving(pod, serving) = before {
            pod.ask_to_stop();
            // What it says of its socket does not matter any more.
            if serving.await.is_err() {
                pod.stop().await;
            }
        }
    }
}

impl Drop for Successor {
    fn drop(&mut self) {
        // Whoever forgot to close it wants the folder free all the same.
        self.ask_to_stop();
    }
}

fn closed() -> ApiError {
    ApiError::new(Problem::POD_UNREACHABLE, "the folder was closed")
}
