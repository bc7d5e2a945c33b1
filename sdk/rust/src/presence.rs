//! Presence: short-lived values, such as cursors, that members of a space see live.

use crate::{Code, Error, Rhizome};
use futures_util::stream::{BoxStream, StreamExt};
use rhizome_api::presence::{Present, SetRequest, WatchEvent, WatchRequest};
use rhizome_api::{PresenceSet, PresenceWatch as Watch};
use serde::Serialize;
use serde_json::Value;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::watch;

/// A third of a value's lifetime.
const REFRESH_INTERVAL: Duration = Duration::from_secs(10);

/// One session's value for one topic. The value stays until this is dropped.
pub struct Presence {
    rhizome: Rhizome,
    latest: watch::Sender<SetRequest>,
}

/// Follows the values of other sessions.
pub struct PresenceWatch {
    events: BoxStream<'static, Result<WatchEvent, Error>>,
    session: Option<String>,
}

impl Presence {
    pub(crate) fn new(rhizome: Rhizome, app: &str, path: &str) -> Self {
        static SESSIONS: AtomicU64 = AtomicU64::new(0);
        let session =
            format!("{}-{}", std::process::id(), SESSIONS.fetch_add(1, Ordering::Relaxed));
        let (app, path, session) = (Some(app.to_owned()), path.to_owned(), Some(session));
        let latest = watch::Sender::new(SetRequest { app, path, session, value: Value::Null });
        Self { rhizome, latest }
    }

    /// Publishes a value.
    ///
    /// # Errors
    ///
    /// `resource-exhausted` if its JSON exceeds 1 KiB, and `permission-denied` after removal.
    pub async fn set(&self, value: &impl Serialize) -> Result<(), Error> {
        let value = serde_json::to_value(value).map_err(|error| {
            Error::caused(Code::InvalidArgument, "the presence value has no JSON form", error)
        })?;
        let request = SetRequest { value, ..self.latest.borrow().clone() };
        self.rhizome.call::<PresenceSet>(&request).await?;
        self.latest.send_replace(request);
        if self.latest.is_closed() {
            tokio::spawn(refresh(self.rhizome.clone(), self.latest.subscribe()));
        }
        Ok(())
    }

    /// Starts following the topic.
    ///
    /// # Errors
    ///
    /// `unavailable` if the pod was closed.
    pub async fn watch(&self) -> Result<PresenceWatch, Error> {
        let SetRequest { app, path, session, .. } = self.latest.borrow().clone();
        let events = self.rhizome.events::<Watch>(&WatchRequest { app, path }).await?;
        Ok(PresenceWatch { events, session })
    }
}

impl PresenceWatch {
    /// The current values: at once the first time, then after each change.
    ///
    /// # Errors
    ///
    /// Fails once the space or the pod is closed.
    pub async fn next(&mut self) -> Result<Vec<Present>, Error> {
        let closed = || Error::new(Code::Unavailable, "the presence listener was closed");
        let WatchEvent::Presence { mut peers } = self.events.next().await.ok_or_else(closed)??;
        peers.retain(|peer| !peer.local || Some(&peer.session) != self.session.as_ref());
        Ok(peers)
    }
}

/// Repeats the value, and clears it when the session is dropped. A failure only lets it expire.
async fn refresh(rhizome: Rhizome, mut latest: watch::Receiver<SetRequest>) {
    loop {
        let waited = tokio::time::timeout(REFRESH_INTERVAL, latest.changed()).await;
        let request = latest.borrow().clone();
        match waited {
            Ok(Ok(())) => {}
            Err(_) => drop(rhizome.call::<PresenceSet>(&request).await),
            Ok(Err(_)) => {
                let cleared = SetRequest { value: Value::Null, ..request };
                return drop(rhizome.call::<PresenceSet>(&cleared).await);
            }
        }
    }
}
