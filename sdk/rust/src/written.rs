//! What a write resolves to: durable here, and a way to wait for more.

use crate::embedded::Embedded;
use crate::error::Error;
use crate::remote::Remote;
use rhizome_api::Durability;
use rhizome_log::EventId;
use rhizome_runtime::WriteDone;
use rhizome_schema::Code;
use std::sync::Arc;
use std::time::Duration;

/// A write that is durable on this device.
#[derive(Clone)]
pub struct Written {
    event: EventId,
    place: Place,
}

/// Where it was written, and what it is called there.
#[derive(Clone)]
enum Place {
    Embedded(Arc<Embedded>, WriteDone),
    Remote(Arc<Remote>, String),
}

impl Written {
    pub(crate) fn embedded(embedded: Arc<Embedded>, done: WriteDone) -> Self {
        Self { event: done.id, place: Place::Embedded(embedded, done) }
    }

    pub(crate) fn remote(remote: Arc<Remote>, event: &str, receipt: String) -> Result<Self, Error> {
        let wrong =
            |error| Error::caused(Code::Internal, "the pod returned an invalid event id", error);
        let event = EventId(event.parse().map_err(wrong)?);
        Ok(Self { event, place: Place::Remote(remote, receipt) })
    }

    /// The event: a name that is the same on every device.
    #[must_use]
    pub fn event(&self) -> EventId {
        self.event
    }

    /// Waits until the write has its place in the order that all devices share, and took effect
    /// there. `deadline-exceeded` takes nothing back: the write is saved and goes on travelling.
    pub async fn committed(&self, timeout: Duration) -> Result<(), Error> {
        self.reached(Durability::Committed, timeout).await
    }

    /// The same for any level. `deadline-exceeded` comes at once where nobody could do it: `Copied`
    /// needs another device, `Pinned` a host. It may come after an hour, whatever `timeout` says.
    pub async fn reached(&self, level: Durability, timeout: Duration) -> Result<(), Error> {
        match &self.place {
            Place::Embedded(embedded, done) => embedded.reached(done, level, timeout).await,
            Place::Remote(remote, receipt) => remote.reached(receipt, level, timeout).await,
        }
    }
}
