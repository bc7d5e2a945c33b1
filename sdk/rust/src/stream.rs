//! Event streams: an app's own event types, in an order that all devices share.

use crate::{Batch, Code, Database, DocumentRef, Error, Value, Written};
use rhizome_api::events::StreamName;
use rhizome_reduce::stream::{self, EventIds};
use serde::Serialize;
use std::sync::LazyLock;

static IDS: LazyLock<EventIds> = LazyLock::new(EventIds::default);

/// A stream of an app. A [`crate::Reducer`] folds its events into states.
#[derive(Clone)]
pub struct Stream {
    pub(crate) db: Database,
    pub(crate) name: StreamName,
    items: String,
    key: String,
}

impl Database {
    /// The stream with this name. Its events are the collection `rhizome.events/NAME/items`.
    ///
    /// # Errors
    ///
    /// `invalid-argument` unless the name is a valid document id, and `permission-denied` if the
    /// app did not request that collection.
    pub fn stream(&self, name: &str) -> Result<Stream, Error> {
        let name = StreamName { app: self.app().to_owned(), stream: name.to_owned() };
        let items = stream::Stream::new(&name)?.items.to_string();
        self.collection::<Value>(&items)?;
        Ok(Stream { db: self.clone(), name, items, key: String::new() })
    }
}

impl Stream {
    /// The same stream, emitting events that change the state with this key. The default is `""`.
    #[must_use]
    pub fn with_key(&self, key: &str) -> Self {
        Self { key: key.to_owned(), ..self.clone() }
    }

    /// Appends an event. It is durable on this device when the future resolves.
    ///
    /// # Errors
    ///
    /// `invalid-argument` if the data cannot be stored or does not match the database's schema.
    pub async fn emit(&self, kind: &str, data: &impl Serialize) -> Result<Written, Error> {
        self.db.batch().emit(self, kind, data).commit().await
    }

    fn new_event<T>(&self, kind: &str) -> Result<DocumentRef<T>, Error> {
        if kind.is_empty() {
            return Err(Error::new(Code::InvalidArgument, "an event needs a type"));
        }
        let mut random = [0; 8];
        getrandom::fill(&mut random).expect("the operating system provides randomness");
        self.db.collection(&self.items)?.doc(&IDS.next(rhizome_runtime::now_ms(), random))
    }
}

#[derive(Serialize)]
struct Fields<'a, T> {
    #[serde(rename = "type")]
    kind: &'a str,
    key: &'a str,
    data: &'a T,
}

impl Batch {
    /// Appends an event to a stream, atomically with the other writes.
    pub fn emit(self, stream: &Stream, kind: &str, data: &impl Serialize) -> Self {
        match stream.new_event(kind) {
            Ok(event) => self.set(&event, &Fields { kind, key: &stream.key, data }),
            Err(error) => self.failed(error),
        }
    }
}
