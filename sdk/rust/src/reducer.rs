//! Reducers written in Rust. They run in the app, and their states are cached in the pod.

mod backend;

use crate::app::Verb;
use crate::convert::{deserialize, value_of};
use crate::{Code, Error, Rhizome, Stream, Timestamp};
use backend::{Signals, Sources};
use futures_util::StreamExt;
use rhizome_api::events::StreamEvent;
use rhizome_api::reducer::{ReducerVerified, SkippedEvent};
use rhizome_reduce::{Machine, Run, Spec, Step};
use rhizome_schema::json;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// A deterministic function from events to one state for each event key.
pub trait Reducer: Send + Sync + 'static {
    /// The state. Its default is the state before the first event.
    type State: Default + Serialize + DeserializeOwned;

    /// Identifies the reducer's cache and compacted states.
    const NAME: &'static str;

    /// Increase it whenever the behavior changes, so that cached states are replayed.
    const VERSION: u32;

    /// Returns the next state. It must depend only on its arguments. A panic stops the reducer.
    ///
    /// # Errors
    ///
    /// An error rejects the event, which is then skipped and listed.
    fn step(&self, state: Self::State, event: Event<'_>) -> Result<Self::State, Error>;

    /// Converts a state that another version compacted. By default, it cannot.
    fn migrate(&self, _state: serde_json::Value, _version: u32) -> Option<Self::State> {
        None
    }
}

/// An event as a reducer sees it.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Event<'a> {
    /// The app that emitted it.
    pub app: &'a str,
    /// The stream name.
    pub stream: &'a str,
    /// Unique within the stream.
    pub id: &'a str,
    /// The event type.
    pub kind: &'a str,
    /// The key of the state.
    pub key: &'a str,
    /// The member id in a space, otherwise the device id.
    pub author: &'a str,
    /// The author's clock.
    pub time: Timestamp,
    data: &'a serde_json::Value,
}

impl Event<'_> {
    /// Deserializes the payload.
    ///
    /// # Errors
    ///
    /// Fails if it does not have the form of `T`. Returning the error rejects the event.
    pub fn data<T: DeserializeOwned>(&self) -> Result<T, Error> {
        deserialize("the event", &json::from_tree(self.data)?)
    }

    /// An error that rejects this event.
    #[must_use]
    pub fn reject(&self, reason: &str) -> Error {
        Error::new(Code::FailedPrecondition, format!("{}: {reason}", self.kind))
    }
}

/// The live states of a reducer.
pub struct Reduction<S> {
    run: Run,
    from: Vec<Stream>,
    states: BTreeMap<String, S>,
    initial: S,
    signals: Option<Signals>,
    /// A signal was taken, but no refresh has completed since.
    is_signalled: bool,
}

impl Rhizome {
    /// Folds streams of any apps and spaces, continuing from the cached states.
    /// `docs/guide/reducers.md` has an example.
    ///
    /// # Errors
    ///
    /// `failed-precondition` if the reducer panics, exceeds a size limit, or cannot use a
    /// compacted stream.
    pub async fn reduce<R: Reducer>(
        &self,
        reducer: R,
        from: &[&Stream],
    ) -> Result<Reduction<R::State>, Error> {
        let from: Vec<Stream> = from.iter().copied().cloned().collect();
        let spec = Spec {
            app: from.first().map(|first| first.name.app.clone()).unwrap_or_default(),
            name: R::NAME.to_owned(),
            version: R::VERSION.to_string(),
            from: from.iter().map(|stream| stream.name.clone()).collect(),
            cbor: false,
        };
        let run =
            Run::open(spec, Box::new(Native(reducer)), Box::new(Sources(from.clone()))).await?;
        let (states, initial) = Default::default();
        let mut reduction =
            Reduction { run, from, states, initial, signals: None, is_signalled: false };
        reduction.refresh().await?;
        Ok(reduction)
    }
}

impl<S: DeserializeOwned> Reduction<S> {
    /// The state of events without a key, as of the last refresh.
    pub fn state(&self) -> &S {
        self.states.get("").unwrap_or(&self.initial)
    }

    /// The states by key, as of the last refresh.
    pub const fn states(&self) -> &BTreeMap<String, S> {
        &self.states
    }

    /// Number of events in the states that are not committed yet, and can still be reordered.
    pub const fn pending(&self) -> u64 {
        self.run.pending()
    }

    /// Number of committed events folded since opening. The rest came from the cache.
    pub const fn applied(&self) -> u64 {
        self.run.applied()
    }

    /// The latest rejected events.
    pub fn skipped(&self) -> Vec<SkippedEvent> {
        self.run.skipped()
    }

    /// Folds the events that this device has now, and returns the keys that may have changed.
    ///
    /// # Errors
    ///
    /// As for [`Rhizome::reduce`]. A later call tries again.
    pub async fn refresh(&mut self) -> Result<Vec<String>, Error> {
        let changed = self.run.refresh().await?;
        for key in &changed {
            match self.run.state(key) {
                Some(state) => self.states.insert(key.clone(), decode(state)?),
                None => self.states.remove(key),
            };
        }
        Ok(Vec::from_iter(changed))
    }

    /// Waits until a state or the number of pending events changes, and refreshes. Cancel-safe.
    ///
    /// # Errors
    ///
    /// As for [`Reduction::refresh`], or if the pod or identity was closed.
    pub async fn changed(&mut self) -> Result<Vec<String>, Error> {
        let pending = self.pending();
        loop {
            let signals = match &mut self.signals {
                Some(signals) => signals,
                none => none.insert(backend::signals(&self.from).await?),
            };
            if !self.is_signalled {
                let closed = || Err(Error::new(Code::Unavailable, "the pod was closed"));
                signals.next().await.unwrap_or_else(closed).inspect_err(|_| self.signals = None)?;
            }
            self.is_signalled = true;
            let changed = self.refresh().await;
            self.is_signalled = false;
            if !changed.as_ref().is_ok_and(Vec::is_empty) || pending != self.pending() {
                return changed;
            }
        }
    }

    /// Replays all committed events and compares the result with the incremental states.
    ///
    /// # Errors
    ///
    /// As for [`Reduction::refresh`], and `aborted` if events keep arriving.
    pub async fn verify(&mut self) -> Result<ReducerVerified, Error> {
        let verified = self.run.verify().await?;
        self.refresh().await.map(|_| verified)
    }

    /// Replaces the committed events with their states on all devices, and returns their number.
    /// Other reducers can no longer read these streams.
    ///
    /// # Errors
    ///
    /// `failed-precondition` if the streams span apps or spaces, `unavailable` without a quorum,
    /// and `aborted` after a concurrent compaction.
    pub async fn compact(&mut self) -> Result<u64, Error> {
        let events = rhizome_request::collection(rhizome_doc::EVENTS)?;
        self.from.iter().try_for_each(|stream| stream.db.check(&events, Verb::Write))?;
        Ok(self.run.compact().await?)
    }
}

struct Native<R>(R);

impl<R: Reducer> Machine for Native<R> {
    fn step(&self, state: Option<&str>, event: &StreamEvent) -> Result<Step, String> {
        let StreamEvent { app, stream, id, kind, key, author, data, time, .. } = event;
        let event =
            Event { app, stream, id, kind, key, author, data, time: Timestamp::at_ms(*time) };
        contained(|| {
            Ok(match self.0.step(state.map(decode).transpose()?.unwrap_or_default(), event) {
                Ok(state) => Step::State(encode(&state)?),
                Err(reason) => Step::Reject(reason.to_string()),
            })
        })
    }

    fn migrate(&self, state: &str, version: &str) -> Result<Option<String>, String> {
        let (Ok(state), Ok(version)) = (serde_json::from_str(state), version.parse()) else {
            return Ok(None);
        };
        contained(|| self.0.migrate(state, version).as_ref().map(encode).transpose())
    }
}

fn contained<T>(run: impl FnOnce() -> Result<T, Error>) -> Result<T, String> {
    let result = catch_unwind(AssertUnwindSafe(run)).map_err(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        format!("it panicked: {}", text.or(panic.downcast_ref().copied()).unwrap_or("no message"))
    });
    result?.map_err(|error| error.to_string())
}

fn encode(state: &impl Serialize) -> Result<String, Error> {
    Ok(json::to_json(&value_of(state)?))
}

fn decode<S: DeserializeOwned>(state: &str) -> Result<S, Error> {
    deserialize("the state (increase VERSION if its type changed)", &json::from_json(state)?)
}
