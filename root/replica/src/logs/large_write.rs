//! Writes that span several events ([`BodyPart`]), as the journal holds them.

use crate::Membership;
use rhizome_log::{BodyPart, Payload};

/// The first fold version that joins parts.
const PARTS_SINCE: u32 = 2;

/// The payloads of the events that carry `payload`.
pub(crate) fn split_payload(members: &Membership, mut payload: Payload) -> Vec<Payload> {
    if members.state().fold() < PARTS_SINCE {
        return vec![payload];
    }
    let parts = BodyPart::split(std::mem::take(&mut payload.body));
    let part = |body| {
        let (app, deps) = (payload.app.take(), std::mem::take(&mut payload.deps));
        Payload { app, deps, body, ..payload.clone() }
    };
    parts.into_iter().map(part).collect()
}
