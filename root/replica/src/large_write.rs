//! Writes that span several events ([`BodyPart`]), as the journal holds them.

use crate::access::{Access, ReplicaError};
use crate::damage::behind_gap::find_event;
use crate::removed::bring_back::QuarantinedRange;
use crate::replica::Replica;
use rhizome_log::{BodyPart, LogId, PART_BYTES_MAX, Payload};
use std::collections::BTreeSet;

/// The first fold version that joins parts.
const PARTS_SINCE: u32 = 2;

impl Replica {
    /// Like [`Replica::payload`], but the last part of a large write has the whole body.
    ///
    /// # Errors
    ///
    /// If the index or the journal cannot be read.
    pub fn whole_payload(
        &self,
        access: &Access<'_, '_>,
        log: &LogId,
        seq: u64,
    ) -> Result<Option<Payload>, ReplicaError> {
        let Some(mut payload) = self.payload(access, log, seq)? else { return Ok(None) };
        let read = |seq| self.payload(access, log, seq).map(|part| part.map(|part| part.body));
        if let Some(whole) = BodyPart::join(&payload.body, seq, read)? {
            payload.body = whole;
        }
        Ok(Some(payload))
    }

    /// The events in `range` that only lead up to a later one. Unreadable events are left out.
    #[must_use]
    pub fn leading_parts(
        &self,
        access: &Access<'_, '_>,
        range: &QuarantinedRange,
    ) -> BTreeSet<u64> {
        let is_leading = |seq| {
            let row = find_event(access, &range.log, seq).ok()??;
            let is_full = row.body.bytes as usize >= PART_BYTES_MAX;
            let payload = is_full.then(|| self.payload(access, &range.log, seq))?.ok()??;
            Some(BodyPart::is_leading(&payload.body))
        };
        (range.after + 1..=range.to).filter(|seq| is_leading(*seq) == Some(true)).collect()
    }

    /// The payloads of the events that carry `payload`.
    pub(crate) fn split(&self, mut payload: Payload) -> Vec<Payload> {
        if self.control.state().fold() < PARTS_SINCE {
            return vec![payload];
        }
        let parts = BodyPart::split(std::mem::take(&mut payload.body));
        let part = |body| {
            let (app, deps) = (payload.app.take(), std::mem::take(&mut payload.deps));
            Payload { app, deps, body, ..payload.clone() }
        };
        parts.into_iter().map(part).collect()
    }
}
