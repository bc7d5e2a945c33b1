//! Schemas, lenses and event streams, in front of the replica's ordinary methods.

use crate::answers::{envelope, parsed, refusal};
use crate::replica::{Clock, Replica};
use crate::watches::WatchId;
use rhizome_api::cache::{CacheReadRequest, CacheWriteRequest, CacheWritten};
use rhizome_api::data::WatchEvent;
use rhizome_api::events::{StreamName, StreamPage, StreamReadRequest};
use rhizome_api::reducer::DecodeRequest;
use rhizome_api::{self as api, ApiError, Method, Problem};
use rhizome_doc::Documents;
use rhizome_engine::Work;
use rhizome_identity::DeviceId;
use rhizome_lens::registry::Registry;
use rhizome_lens::{Call, Named};
use rhizome_log::Overlay;
use rhizome_reduce::cache::Cache;
use rhizome_reduce::stream::{self, Group, Heads, Stream};
use rhizome_request::api_error;
use rhizome_schema::DocPath;
use std::sync::{Arc, OnceLock};

/// Compiled schemas, and the listeners that use a schema or follow a stream.
#[derive(Default)]
pub(crate) struct Views {
    registry: Registry,
    translated: Vec<(WatchId, Call)>,
    streams: Vec<(WatchId, Stream, Option<Heads>)>,
}

impl Replica {
    /// Answers pairs of a method and its request in order. Consecutive writes share one append.
    pub fn ask_all(&mut self, clock: &mut Clock<'_>, requests: &[(String, String)]) -> Vec<String> {
        if requests.iter().all(|(method, request)| Named::of(method, request).is_none()) {
            return self.ask_grouped(clock, requests);
        }
        let (mut answers, mut waiting) = (Vec::new(), Waiting::default());
        for (method, request) in requests {
            let mut call = self.translate(method, request, &waiting.requests);
            if call.is_err() {
                waiting.flush(self, clock, &mut answers);
                call = self.translate(method, request, &[]);
            }
            match call {
                Ok(Some(call)) if call.plan().is_some() => {
                    waiting.flush(self, clock, &mut answers);
                    let asked = parsed(&call.request.to_string());
                    let found = asked.and_then(|asked| self.query(clock, &asked, call.plan()));
                    answers.push(envelope::<api::DataQuery>(found));
                }
                Ok(call) => waiting.push(method, request, call),
                Err(error) => answers.push(refusal(method, error)),
            }
        }
        waiting.flush(self, clock, &mut answers);
        answers
    }

    /// Starts a listener with the request of `data.watch`. [`Replica::news`] returns its events.
    ///
    /// # Errors
    ///
    /// Fails if the request is invalid.
    pub fn watch(&mut self, clock: &mut Clock<'_>, request: &str) -> Result<WatchId, ApiError> {
        if let Some((app, stream)) = Stream::watched(request) {
            let stream = Stream::new(&StreamName { app: rhizome_request::app(app)?, stream })?;
            let id = self.watches.next_id()?;
            self.views.streams.push((id, stream, None));
            return Ok(id);
        }
        let Some(call) = self.translate(api::DataWatch::NAME, request, &[])? else {
            return self.watch_stored(clock, request);
        };
        let id = self.watch_stored(clock, &call.request.to_string())?;
        self.views.translated.push((id, call));
        Ok(id)
    }

    /// Lets this space use the schema that a request names, which is installed in `identity`. If it
    /// is not, the request itself reports that.
    pub fn share_schema(&self, identity: &Self, method: &str, request: &str) {
        if let Some(Named { app, schema }) = Named::of(method, request)
            && let Ok(app) = rhizome_request::app(app)
        {
            drop(self.views.registry.view(&identity.index, &app, &schema));
        }
    }

    /// Stops a listener.
    pub fn unwatch(&mut self, id: WatchId) {
        self.watches.end(id);
        self.views.translated.retain(|watch| watch.0 != id);
        self.views.streams.retain(|watch| watch.0 != id);
    }

    /// The events that listeners have not received yet, oldest first.
    pub fn news(&mut self) -> Vec<(WatchId, WatchEvent)> {
        let mut news = Vec::new();
        for (id, event) in self.watches.take_news() {
            let event = match self.views.translated.iter_mut().find(|watch| watch.0 == id) {
                Some((_, call)) => call.event(event).ok().flatten(),
                None => Some(event),
            };
            news.extend(event.map(|event| (id, event)));
        }
        for (id, stream, seen) in &mut self.views.streams {
            // The reader reports a corrupt index when it reacts to the signal.
            let heads = stream.heads(&self.index).unwrap_or_default();
            if seen.replace(heads) != Some(heads) {
                news.push((
                    *id,
                    WatchEvent::Snapshot { changes: Vec::new(), pending: false, from_cache: false },
                ));
            }
        }
        news
    }

    /// Answers the methods for schemas, streams and caches, and passes on all others.
    pub(crate) fn answer_views(
        &mut self,
        clock: &mut Clock<'_>,
        method: &str,
        request: &str,
    ) -> Result<String, ApiError> {
        Ok(match method {
            api::SchemaAdd::NAME => {
                let (added, write) = self.views.registry.add(&self.index, &parsed(request)?)?;
                // A reader in a space, or a device with a full disk, uses the schema from memory.
                drop(write.map(|write| self.write_one(clock, &added.app, write)));
                envelope::<api::SchemaAdd>(Ok(added))
            }
            api::StreamRead::NAME => {
                envelope::<api::StreamRead>(self.read_stream(clock, &parsed(request)?))
            }
            api::CacheRead::NAME => {
                let CacheReadRequest { app, name } = parsed(request)?;
                envelope::<api::CacheRead>(Cache::new("", app, &name)?.read(&self.index))
            }
            api::CacheWrite::NAME => {
                envelope::<api::CacheWrite>(self.write_cache(clock, parsed(request)?))
            }
            api::ReducerDecode::NAME => {
                let DecodeRequest { states, .. } = parsed(request)?;
                envelope::<api::ReducerDecode>(rhizome_reduce::decode_all(&states))
            }
            _ => self.change(clock, method, request)?,
        })
    }

    /// Fails if the translation depends on a document that a `waiting` request may write.
    pub(crate) fn translate(
        &self,
        method: &str,
        request: &str,
        waiting: &[(String, String)],
    ) -> Result<Option<Call>, ApiError> {
        let Some(Named { app, schema }) = Named::of(method, request) else { return Ok(None) };
        let view = self.views.registry.view(&self.index, &rhizome_request::app(app)?, &schema)?;
        let is_stale = std::cell::Cell::new(false);
        let exists = |app: &str, path: &DocPath| {
            let quoted = serde_json::Value::from(path.as_str()).to_string();
            is_stale.set(
                is_stale.get()
                    || waiting.len() >= 256
                    || waiting.iter().any(|other| other.1.contains(&quoted)),
            );
            matches!(Documents::new(app).get(&self.index, path), Ok(Some(_)))
        };
        let call = Call::new(view, method, request, &exists)?;
        match is_stale.get() {
            true => Err(ApiError::new(Problem::ABORTED, "an earlier write is not applied yet")),
            false => Ok(Some(call)),
        }
    }

    fn read_stream(
        &mut self,
        clock: &mut Clock<'_>,
        request: &StreamReadRequest,
    ) -> Result<StreamPage, ApiError> {
        for stream in Stream::all(&request.streams)? {
            if stream.needs_build(&self.index) {
                self.edit_index(clock, move |overlay| {
                    stream.build(overlay).map_err(|error| api_error::documents(&error))
                })?;
            }
        }
        let state = self.engine.replica().control().state();
        let author =
            |id: &DeviceId| state.member_of(id).map_or_else(|| id.to_string(), |it| it.to_string());
        stream::read(
            &self.index,
            &Group { id: self.identity().to_string(), author: &author },
            request,
        )
    }

    fn write_cache(
        &mut self,
        clock: &mut Clock<'_>,
        request: CacheWriteRequest,
    ) -> Result<CacheWritten, ApiError> {
        let cache = Cache::new("", request.app.clone(), &request.name)?;
        // Later progress is saved with the index as the log grows, and is cheap to redo.
        self.saved.lacks_fields |= request.base.is_none() || self.saved.end == self.store.end();
        self.edit_index(clock, move |overlay| cache.write(overlay, &request))
    }

    fn edit_index<T: Clone + Send + Sync + 'static>(
        &mut self,
        clock: &mut Clock<'_>,
        edit: impl FnOnce(&mut Overlay<'_>) -> Result<T, ApiError> + Send + 'static,
    ) -> Result<T, ApiError> {
        let result = Arc::new(OnceLock::new());
        let slot = Arc::clone(&result);
        let work = Work::Edit(Box::new(move |overlay: &mut Overlay<'_>| {
            let edited = edit(overlay);
            Box::new(move || drop(slot.set(edited)))
        }));
        self.work(clock, work)?;
        result
            .get()
            .cloned()
            .unwrap_or_else(|| Err(ApiError::new(Problem::INTERNAL, "an index edit did not run")))
    }
}

/// Translated requests that will share a group commit.
#[derive(Default)]
struct Waiting<'a> {
    requests: Vec<(String, String)>,
    calls: Vec<(&'a str, Option<Call>)>,
}

impl<'a> Waiting<'a> {
    fn push(&mut self, method: &'a str, request: &str, call: Option<Call>) {
        self.requests.push(match &call {
            Some(call) => (call.method.clone(), call.request.to_string()),
            None => (method.to_owned(), request.to_owned()),
        });
        self.calls.push((method, call));
    }

    fn flush(&mut self, replica: &mut Replica, clock: &mut Clock<'_>, answers: &mut Vec<String>) {
        let Self { requests, calls } = std::mem::take(self);
        for (answer, (method, call)) in replica.ask_grouped(clock, &requests).into_iter().zip(calls)
        {
            answers.push(match call {
                Some(call) => {
                    call.envelope(method, &answer).unwrap_or_else(|error| refusal(method, error))
                }
                None => answer,
            });
        }
    }
}
