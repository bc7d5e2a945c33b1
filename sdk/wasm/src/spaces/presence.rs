//! Presence over the session connections. JavaScript times the sending and the expiry.

use super::{Outcome, Spaces, invalid, text};
use crate::dispatch::parsed;
use crate::replica::{Clock, Replica};
use rhizome_api::ApiError;
use rhizome_api::presence::{SetRequest, WatchRequest};
use rhizome_identity::DeviceId;
use serde_json::{Value as Json, json};

impl Spaces {
    /// Makes JavaScript send and show the current values.
    pub(crate) const fn invalidate_presence(&mut self) {
        self.presence_revision = self.presence_revision.wrapping_add(1);
    }
}

impl Replica {
    pub(crate) fn receive_presence(&mut self, now_ms: u64, from: DeviceId, frame: &[u8]) {
        let state = self.engine.replica().control().state();
        if self.spaces.presence.receive(state, from, frame, now_ms) {
            self.spaces.invalidate_presence();
        }
    }

    pub(super) fn set_presence(
        &mut self,
        clock: &mut Clock<'_>,
        request: SetRequest,
    ) -> Result<(), ApiError> {
        self.spaces.presence.set(self.engine.replica(), clock(), request)?;
        self.spaces.invalidate_presence();
        Ok(())
    }

    pub(super) fn presence_step(
        &mut self,
        clock: &mut Clock<'_>,
        name: &str,
        arguments: &Json,
    ) -> Outcome {
        let (replica, presence, tick) = (self.engine.replica(), &mut self.spaces.presence, clock());
        match name {
            "presence.peers" => {
                let WatchRequest { app, path } = parsed(text(&arguments["request"])?)?;
                Ok(json!(presence.peers(replica, &rhizome_request::app(app)?, &path, tick.now_ms)))
            }
            "presence.expiresInMs" => {
                Ok(presence.deadline(tick.now_ms).map(|at| at - tick.now_ms).into())
            }
            "presence.send" => {
                self.links.send_presence(presence, replica.control().state(), tick.now_ms);
                Ok(Json::Null)
            }
            _ => Err(invalid()),
        }
    }
}
