//! What is set aside, and what people decided about it.
//!
//! The replica tells what removed devices wrote that counts nowhere. What is decided about it
//! stands in documents: so every device shows the same, whoever was offline, and nothing else has
//! to travel, to be rebuilt or to be restored.
//!
//! - `quarantine/ID` of the pod's own app says up to which place a log is hidden for good.
//! - `quarantine/ID/changes/PLACE` of the change's own app says that this one was brought back. It
//!   is written by the same event, and only if it is not there: if two devices bring back the same,
//!   the second one changes nothing.
//!
//! Drawn in `docs/format/quarantine.md`.

mod lost_branch;
pub mod review;

use crate::api_error;
use crate::identity::Identity;
use crate::identity::facts::{self, Removed};
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{Batch, FieldOp, Merge, Mutation, Op};
use rhizome_identity::DeviceId;
use rhizome_log::{LogId, Payload};
use rhizome_replica::{Access, QuarantinedRange, Replica};
use rhizome_request::DEFAULT_APP;
use rhizome_request::quarantine::{DECISIONS, WRITTEN_BY, decision_fields, id_of, is_note};
use rhizome_request::walk::Walk;
use rhizome_schema::{DocPath, FieldPath, Number, Value};
use std::collections::BTreeMap;
use tokio::task::block_in_place;

/// The field that says up to which place everything is hidden.
const HIDDEN_TO: &str = "hiddenTo";

/// Events that are opened at once: the actor does nothing else meanwhile.
pub const OPENED_MAX: usize = 32;

/// Where a change stands: its log, and its place there.
pub type Written = (LogId, u64);

/// What is set aside of one log, with what was decided about it.
#[derive(Clone, Debug)]
pub struct Entry {
    /// What people call it.
    pub id: String,
    /// The events.
    pub range: QuarantinedRange,
    /// How their author was removed.
    pub removed: Option<Removed>,
    /// The places of those that were brought back, and where they stand now.
    pub accepted: BTreeMap<u64, Written>,
    /// Everything up to here is hidden.
    pub hidden_to: u64,
    /// The events in `range` that are changes, ascending. A large batch counts once.
    pub changes: Vec<u64>,
    /// Whether they are from the losing branch of a forked log.
    pub is_lost_branch: bool,
}

impl Entry {
    /// The places of those that wait for a decision.
    #[must_use]
    pub fn waiting(&self) -> Vec<u64> {
        let waits = |seq: &u64| *seq > self.hidden_to && !self.accepted.contains_key(seq);
        self.changes.iter().copied().filter(waits).collect()
    }

    /// How many were brought back, and how many are hidden.
    #[must_use]
    pub fn decided(&self) -> (u64, u64) {
        let accepted =
            self.changes.iter().filter(|seq| self.accepted.contains_key(seq)).count() as u64;
        let all = self.changes.len() as u64;
        (accepted, all - accepted - self.waiting().len() as u64)
    }
}

/// Everything that is set aside here.
pub async fn entries(identity: &Identity) -> Result<Vec<Entry>, ApiError> {
    let look = identity.handle.look(|replica, access| {
        let describe = |range: QuarantinedRange| {
            let parts = replica.leading_parts(access, &range);
            let changes = (range.after + 1..=range.to).filter(|seq| !parts.contains(seq)).collect();
            (facts::removed(replica.control(), &range.log.author), changes, range)
        };
        let ranges: Vec<_> = replica.quarantined().into_iter().map(describe).collect();
        (ranges, replica.lost_branches(access))
    });
    let (ranges, branches) = look.await?;
    let branches = branches.map_err(|error| ApiError::from_error(Problem::DISK, &error))?;
    block_in_place(|| {
        let removed =
            |(removed, changes, range)| Ok(Entry { removed, changes, ..entry(identity, range)? });
        let lost = branches.iter().filter_map(|one| lost_branch::entry(identity, one).transpose());
        ranges.into_iter().map(removed).chain(lost).collect()
    })
}

/// An entry with the decisions about `range`, and no changes yet.
fn entry(identity: &Identity, range: QuarantinedRange) -> Result<Entry, ApiError> {
    let id = id_of(&range.log);
    let accepted = accepted(identity, &id, range.app.as_deref())?;
    let (hidden_to, changes) = (hidden_to(identity, &id)?, Vec::new());
    Ok(Entry { id, range, removed: None, accepted, hidden_to, changes, is_lost_branch: false })
}

fn hidden_to(identity: &Identity, id: &str) -> Result<u64, ApiError> {
    let documents = identity.handle.documents(DEFAULT_APP);
    let found = documents.get(identity.handle.index(), &decision(id)?);
    let found = found.map_err(|error| api_error::documents(&error))?;
    Ok(match found.as_ref().and_then(|doc| doc.fields.get(HIDDEN_TO)) {
        Some(Value::Int(seq)) => u64::try_from(*seq).unwrap_or(0),
        _ => 0,
    })
}

fn accepted(
    identity: &Identity,
    id: &str,
    app: Option<&str>,
) -> Result<BTreeMap<u64, Written>, ApiError> {
    let mut places = BTreeMap::new();
    let Some(app) = app else { return Ok(places) };
    let notes = rhizome_request::collection(&format!("{DECISIONS}/{id}/changes"))?;
    Walk::new(identity.handle.index(), app, Some(&notes), None).each(|path, record| {
        let written = record.stamps.own.map(|stamp| (stamp.log, stamp.seq));
        places.extend(path.id().parse::<u64>().ok().zip(written));
        true
    })?;
    Ok(places)
}

fn decision(id: &str) -> Result<DocPath, ApiError> {
    rhizome_request::document(&format!("{DECISIONS}/{id}"))
}

/// Reads events that are set aside, as far as they open with the keys at hand.
pub async fn open(
    identity: &Identity,
    log: LogId,
    places: Vec<u64>,
) -> Result<Vec<(u64, Option<Payload>)>, ApiError> {
    let look = move |replica: &Replica, access: &Access<'_, '_>| {
        let branch = replica.lost_branch(access, &log)?;
        let one = |seq: u64| match &branch {
            Some(branch) => Ok((seq, branch.whole_payload(seq))),
            None => Ok((seq, replica.whole_payload(access, &log, seq)?)),
        };
        places.into_iter().map(one).collect::<Result<Vec<_>, rhizome_replica::ReplicaError>>()
    };
    let read = identity.handle.look(look).await?;
    read.map_err(|error| ApiError::from_error(Problem::DISK, &error).hint("rhizome doctor"))
}

/// The device that wrote first what a batch brings back, if it does.
#[must_use]
pub fn first_by(batch: &Batch) -> Option<DeviceId> {
    let last = batch.ops.last().filter(|last| is_note(last))?;
    let Op::Set { value, .. } = &last.op else { return None };
    match value.get(WRITTEN_BY) {
        Some(Value::Text(device)) => device.parse().ok(),
        _ => None,
    }
}

/// The batch that hides a log up to a place. Of two that hide, the one that hides more counts.
pub fn hidden(id: &str, up_to: u64) -> Result<Batch, ApiError> {
    let up_to = Number::Int(i64::try_from(up_to).unwrap_or(i64::MAX));
    let field: FieldPath = rhizome_request::field(HIDDEN_TO)?;
    let ops = vec![(field, FieldOp::Maximum(up_to))];
    let op = Op::Set { value: decision_fields(None).into(), merge: Merge::All, ops };
    Ok(Batch::new(vec![Mutation::new(decision(id)?, op)]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::stored;
    use rhizome_log::LogTag;
    use rhizome_request::quarantine::brought_back;

    fn entry() -> Entry {
        let log = LogId { author: DeviceId([7; 32]), tag: LogTag([8; 16]), incarnation: 1 };
        let range = QuarantinedRange { log, app: None, after: 3, to: 9 };
        let accepted = BTreeMap::from([(2, (log, 1)), (6, (log, 2))]);
        let (id, changes) = (id_of(&log), (4..=9).collect());
        Entry { id, range, removed: None, accepted, hidden_to: 4, changes, is_lost_branch: false }
    }

    #[test]
    fn decisions_of_version_1_are_written_and_read_as_they_were() {
        let entry = entry();
        assert_eq!(entry.id, "dftkv27k");
        let batch = Batch::new(vec![Mutation::delete("notes/1".parse().unwrap())]);
        let back = brought_back(&entry.range.log, 5, batch).unwrap();
        let bytes = stored("quarantine-back-v1.cbor", &back.to_body().unwrap());
        let read = Batch::from_body(&bytes).unwrap();
        assert_eq!(first_by(&read), Some(entry.range.log.author));
        assert_eq!(read.ops.iter().filter(|op| is_note(op)).count(), 1);
        let hidden = hidden(&entry.id, 9).unwrap();
        stored("quarantine-hidden-v1.cbor", &hidden.to_body().unwrap());
        assert!(first_by(&hidden).is_none() && !is_note(&hidden.ops[0]));
    }

    #[test]
    fn a_transaction_comes_back_without_its_terms() {
        let terms = rhizome_doc::Terms::new(Vec::new(), rhizome_log::Position::default());
        let ops = vec![Mutation::delete("notes/1".parse().unwrap())];
        let back = brought_back(&entry().range.log, 5, Batch::transaction(terms, ops)).unwrap();
        assert_eq!(back.terms, None);
    }

    #[test]
    fn what_was_not_decided_waits() {
        let entry = entry();
        assert_eq!(entry.waiting(), [5, 7, 8, 9]);
        assert_eq!(entry.decided(), (1, 1), "what counts by now is not looked at");
    }
}
