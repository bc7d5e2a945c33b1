//! Events as they were written: read back from the journal and opened with the keys at hand, for
//! whoever asks what happened.

use rhizome_doc::{Batch, HistoryEntry, Said};
use rhizome_log::{BodyPart, Event, LogId, OpenEvent, Payload};
use rhizome_replica::{Access, Known, Replica};
use rhizome_seal::EventKey;
use std::sync::Arc;

/// An event and what it says.
#[derive(Clone, Debug)]
pub struct Opened {
    /// When its author wrote it, by the author's clock, in milliseconds since 1970.
    pub at_ms: u64,
    /// Whether it only fills a number of a log that was forked.
    pub is_padding: bool,
    /// Whether it is one part of a large batch.
    pub is_part: bool,
    /// What it does, if it is a batch of mutations.
    pub batch: Option<Batch>,
}

impl Opened {
    /// Reads an event from the journal. `None`: it is not here, or sealed under other keys.
    #[must_use]
    pub fn read(replica: &Replica, access: &Access<'_, '_>, log: &LogId, seq: u64) -> Option<Self> {
        replica.whole_payload(access, log, seq).ok()?.as_ref().map(Self::of_payload)
    }

    /// Opens one. `None`: it is sealed under other keys.
    #[must_use]
    pub fn of(replica: &Replica, event: &Event) -> Option<Self> {
        let secret = replica.keys().secret_of(&event.header.epoch)?;
        let key = EventKey::derive(secret, &event.header.log.tag.0);
        event.open(&key).ok().as_ref().map(Self::of_payload)
    }

    fn of_payload(payload: &Payload) -> Self {
        let is_part = BodyPart::read(&payload.body).is_some();
        let (at_ms, is_padding) = (payload.hlc.ms(), payload.body.is_empty());
        Self { at_ms, is_padding, is_part, batch: Batch::from_body(&payload.body).ok() }
    }
}

/// What an event says, unread. `None`: it is not here, or sealed under other keys.
#[must_use]
pub fn said(replica: &Replica, access: &Access<'_, '_>, log: &LogId, seq: u64) -> Option<Said> {
    let payload = replica.whole_payload(access, log, seq).ok()??;
    Some(Said { at_ms: payload.hlc.ms(), body: payload.body })
}

/// A change as the documents of `app` took it in, to be folded again by
/// [`rhizome_doc::Record::after`]. `None`: it cannot be read. `known` is kept from change to
/// change, oldest first, so that no log is read from its start for each.
#[must_use]
pub fn taken_in(
    replica: &Replica,
    access: &Access<'_, '_>,
    known: &mut Known,
    app: &str,
    change: &HistoryEntry,
) -> Option<OpenEvent> {
    let opened = Opened::read(replica, access, &change.log, change.seq)?;
    let knows = replica.knew_since(access, known, &change.log, change.seq);
    let knows = knows.cloned().unwrap_or_default();
    Some(OpenEvent {
        id: change.id,
        log: change.log,
        seq: change.seq,
        app: app.into(),
        hlc: change.hlc,
        clock: change.clock,
        knows: Arc::new(knows),
        schema: None,
        body: opened.batch?.to_body().ok()?,
    })
}
