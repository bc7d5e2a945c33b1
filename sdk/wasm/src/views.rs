//! Translation of requests that name a schema, and listeners.

use crate::dispatch::parsed;
use crate::durability::Here;
use crate::replica::{Clock, Replica};
use crate::watches::WatchId;
use rhizome_api::data::{WatchEvent, WatchRequest};
use rhizome_api::events::StreamName;
use rhizome_api::{ApiError, DataWatch, Method, Problem};
use rhizome_doc::{Documents, Target};
use rhizome_lens::registry::Registry;
use rhizome_lens::{Call, Named};
use rhizome_reduce::stream::{Heads, Stream};
use rhizome_request::{api_error, target_of};
use rhizome_schema::DocPath;
use std::sync::Arc;

/// Compiled schemas, and the listeners that use a schema or follow a stream.
#[derive(Default)]
pub(crate) struct Views {
    pub schemas: Arc<Registry>,
    translated: Vec<(WatchId, Call)>,
    streams: Vec<(WatchId, Stream, Option<Heads>)>,
}

impl Replica {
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
        let call = self.translate(DataWatch::NAME, request, &[])?;
        let translated = call.as_ref().map(|call| call.request.to_string());
        let request: WatchRequest = parsed(translated.as_deref().unwrap_or(request))?;
        let documents = self.indexing.documents(&rhizome_request::app(request.app.clone())?);
        if let Target::Query(query) = target_of(&request.path, &request.selection)? {
            let planned = self.plan(&documents, &query, clock().now_ms);
            planned.map_err(|error| api_error::query(&error))?;
        }
        let here = Here { index: &self.index, replica: self.engine.replica() };
        let id = self.watches.begin(here, documents, &request)?;
        self.views.translated.extend(call.map(|call| (id, call)));
        Ok(id)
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

    /// Fails if the translation depends on a document that a `waiting` request may write.
    pub(crate) fn translate(
        &self,
        method: &str,
        request: &str,
        waiting: &[(String, String)],
    ) -> Result<Option<Call>, ApiError> {
        let Some(Named { app, schema }) = Named::of(method, request) else { return Ok(None) };
        let view = self.views.schemas.view(&self.index, &rhizome_request::app(app)?, &schema)?;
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
}
