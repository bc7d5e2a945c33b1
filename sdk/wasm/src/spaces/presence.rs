//! Presence over the session connections. JavaScript times the sending and the expiry.

use super::arguments::Arguments;
use super::{Outcome, Spaces, invalid};
use crate::replica::{Clock, Replica};
use rhizome_api::presence::WatchRequest;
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

    pub(super) fn presence_step(
        &mut self,
        clock: &mut Clock<'_>,
        verb: &str,
        arguments: &Arguments,
    ) -> Outcome {
        let (replica, presence, tick) = (self.engine.replica(), &mut self.spaces.presence, clock());
        match verb {
            "set" => {
                presence.set(replica, tick, arguments.request()?)?;
                self.spaces.invalidate_presence();
                Ok(json!({}))
            }
            "peers" => {
                let WatchRequest { app, path } = arguments.request()?;
                Ok(json!(presence.peers(replica, &rhizome_request::app(app)?, &path, tick.now_ms)))
            }
            "expiresInMs" => Ok(presence.deadline(tick.now_ms).map(|at| at - tick.now_ms).into()),
            "send" => {
                self.links.send_presence(presence, replica.control().state(), tick.now_ms);
                Ok(Json::Null)
            }
            _ => Err(invalid(verb)),
        }
    }
}
