//! Writes that span several events ([`BodyPart`]), as the journal holds them.

use rhizome_log::{BodyPart, Payload};

/// The payloads of the events that carry `payload`.
pub(crate) fn split_payload(mut payload: Payload) -> Vec<Payload> {
    let parts = BodyPart::split(std::mem::take(&mut payload.body));
    let part = |body| {
        let (app, deps) = (payload.app.take(), std::mem::take(&mut payload.deps));
        Payload { app, deps, body, ..payload.clone() }
    };
    parts.into_iter().map(part).collect()
}
