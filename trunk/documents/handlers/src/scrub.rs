//! Completes a write to contacts or events: a removed value also leaves the stored lines, and the
//! properties that depend on an edited one follow it.

use crate::merging::{self, Operations, Write};
use rhizome_api::ApiError;
use rhizome_doc::{Batch, Documents, FieldOp, Merge, Mutation, Op};
use rhizome_lines::original::{CALENDAR_ID, ORIGINAL, upload};
use rhizome_lines::reminders::REMINDERS;
use rhizome_lines::{Kind, edited, removes_value, scrub, scrubbed_lines};
use rhizome_log::{Index, Overlay};
use rhizome_request::walk::Walk;
use rhizome_request::{DEFAULT_APP, api_error};
use rhizome_schema::{FieldPath, Fields, Timestamp};
use std::sync::Arc;

/// Whether the mutations touch a contact or an event, and so must go through the handlers.
#[must_use]
pub fn applies(app: &str, ops: &[Mutation]) -> bool {
    app == DEFAULT_APP && ops.iter().any(|it| Kind::of(&it.path).is_some())
}

/// The batch to write instead of `batch`.
pub(crate) fn plan(
    index: &dyn Index,
    batch: &Batch,
    operations: Operations,
    is_space: bool,
    now_ms: u64,
) -> Result<Batch, ApiError> {
    let (documents, mut batch) = (Documents::new(DEFAULT_APP), batch.clone());
    let check = |batch: &Batch| documents.check(&Overlay::new(index), batch);
    check(&batch).map_err(|error| api_error::write(&error))?;
    for mutation in &mut batch.ops {
        // A new private document stays as it is, so that importing an export restores it exactly.
        if is_space || matches!(documents.get(index, &mutation.path), Ok(Some(_))) {
            scrub_whole(mutation);
        }
    }
    let (mut writes, mut series) = (merging::writes(index, &batch, &|_| true)?, Vec::new());
    for write in &mut writes {
        let old = write.before.value.clone().unwrap_or_default();
        let removes = write.target.as_deref().is_none_or(|new| removes_value(&old, new));
        let (now, sets) = (Timestamp::at_ms(now_ms), sets_reminders(write, &old));
        let completed = |new: Arc<Fields>| Arc::new(edited(write.kind, &old, &new, sets, now));
        write.target = write.target.take().map(completed);
        write.resolves = true;
        let repeats = old.contains_key("recurrenceId") || old.contains_key("recurrence");
        series.extend((removes && repeats).then_some(old));
    }
    let mut batch = merging::rewritten(batch, &writes, operations);
    let own = batch.ops.len();
    batch.ops.extend(outdated_uploads(index, &series, &writes)?);
    // Write rules may protect another member's part of the series.
    if batch.ops.len() > own && check(&batch).is_err() {
        batch.ops.truncate(own);
    }
    Ok(batch)
}

/// Scrubs a whole document before it is written, because members can read a space's history.
fn scrub_whole(mutation: &mut Mutation) {
    if let Some(kind) = Kind::of(&mutation.path)
        && let Op::Set { value, merge: Merge::None, .. } = &mut mutation.op
        && scrubbed_lines(kind, None, value).is_some()
    {
        scrub(kind, Arc::make_mut(value));
    }
}

/// A program that replaces a whole event may not know the field, and must not remove its alarms.
fn sets_reminders(write: &Write, old: &Fields) -> bool {
    let is_named = |field: &FieldPath| field.names().first().is_some_and(|it| it == REMINDERS);
    write.mutations.iter().any(|mutation| match &mutation.op {
        Op::Delete => false,
        Op::Update(ops) => ops.iter().any(|it| is_named(&it.0)),
        Op::Set { value, merge, ops } => {
            value.get(REMINDERS).is_some_and(|new| old.get(REMINDERS) != Some(new))
                || matches!(merge, Merge::Fields(mask) if mask.iter().any(is_named))
                || ops.iter().any(|it| is_named(&it.0))
        }
    })
}

/// A released upload holds a series with all its exceptions, so an edit of any of them outdates it.
fn outdated_uploads(
    index: &dyn Index,
    edited: &[Arc<Fields>],
    writes: &[Write],
) -> Result<Vec<Mutation>, ApiError> {
    let mut ops = Vec::new();
    if edited.is_empty() {
        return Ok(ops);
    }
    let events = rhizome_request::collection("events")?;
    Walk::new(index, DEFAULT_APP, Some(&events), None).each(|path, stored| {
        let written = writes.binary_search_by(|it| it.path.cmp(&path));
        if let Some(fields) = written.map_or(&stored.value, |at| &writes[at].target).as_deref()
            && upload(fields).is_some()
            && upload(fields) == stored.value.as_deref().and_then(upload)
            && edited.iter().any(|it| is_same_series(it, fields))
        {
            ops.push(Mutation::update(path, vec![(field(ORIGINAL), FieldOp::DeleteField)]));
        }
        true
    })?;
    Ok(ops)
}

fn is_same_series(one: &Fields, other: &Fields) -> bool {
    let calendars = one.get(CALENDAR_ID).zip(other.get(CALENDAR_ID));
    one.get("uid") == other.get("uid") && calendars.is_none_or(|(one, other)| one == other)
}

fn field(name: &str) -> FieldPath {
    FieldPath::parse(name).expect("a plain field name")
}
