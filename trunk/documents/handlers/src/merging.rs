//! The one edit path of contacts and events. It rewrites assignments as edits of single lines and
//! entries, which merge with another device's edits. The resulting documents stay the same.

mod edits;

use rhizome_api::ApiError;
use rhizome_doc::{Batch, Documents, FieldOp, Merge, Mutation, Op, Record};
use rhizome_lines::reminders::{self, REMINDERS};
use rhizome_lines::{Kind, Merging, TIME_FIELDS, original};
use rhizome_log::Index;
use rhizome_request::{DEFAULT_APP, api_error};
use rhizome_schema::{DocPath, FieldPath, Fields, Value};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Whether other operations with the same result may replace those of a batch.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(crate) enum Operations {
    Replaceable,
    /// The caller gets the version of its text or list edit, and continues from it.
    Fixed,
}

/// What a batch does to one contact or event.
pub(crate) struct Write {
    pub kind: Kind,
    pub path: DocPath,
    pub before: Record,
    pub mutations: Vec<Mutation>,
    /// The fields to end up with, or `None` after a deletion.
    pub target: Option<Arc<Fields>>,
    /// Whether assigning a field that has a conflict resolves it, as in any other document.
    pub resolves: bool,
}

/// The batch to write instead of `batch`, for a writer that supplies complete records, such as a
/// DAV client or an import.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn mergeable(index: &dyn Index, batch: Batch) -> Result<Batch, ApiError> {
    let writes = writes(index, &batch, &|before| before.value.is_some())?;
    Ok(rewritten(batch, &writes, Operations::Replaceable))
}

/// The writes to the records that `includes` selects. A refused one is left for saving to report.
pub(crate) fn writes(
    index: &dyn Index,
    batch: &Batch,
    includes: &dyn Fn(&Record) -> bool,
) -> Result<Vec<Write>, ApiError> {
    let (documents, mut writes) = (Documents::new(DEFAULT_APP), Vec::new());
    let mut by_path = BTreeMap::<&DocPath, Vec<&Mutation>>::new();
    batch.ops.iter().for_each(|it| by_path.entry(&it.path).or_default().push(it));
    for (path, mutations) in by_path {
        let Some(kind) = Kind::of(path) else { continue };
        let before = match batch.terms {
            Some(_) => documents.committed_record(index, path),
            None => documents.record(index, path),
        };
        let before = before.map_err(|error| api_error::documents(&error))?.unwrap_or_default();
        if !includes(&before) {
            continue;
        }
        let mutations = Vec::from_iter(mutations.into_iter().cloned());
        if let Some(Record { value: target, .. }) = applied(&before, path, mutations.clone()) {
            let path = path.clone();
            writes.push(Write { kind, path, before, mutations, target, resolves: false });
        }
    }
    Ok(writes)
}

/// `batch`, changed so that each write ends at its target.
pub(crate) fn rewritten(mut batch: Batch, writes: &[Write], operations: Operations) -> Batch {
    let (mut appended, mut stripped) = (Vec::new(), BTreeMap::new());
    for write in writes {
        let Some(target) = write.target.as_deref() else { continue };
        // A transaction is not concurrent with anything that it read.
        let is_edit = batch.terms.is_none()
            && operations == Operations::Replaceable
            && write.before.value.is_some()
            && write.mutations.iter().all(|it| it.op != Op::Delete);
        let mut mutations = write.mutations.clone();
        if is_edit {
            mutations.iter_mut().for_each(|it| write.strip(&mut it.op));
        }
        if let Some(rest) = applied(&write.before, &write.path, mutations.clone()) {
            appended.extend(write.remainder(&rest, target));
            stripped.insert(&write.path, mutations.into_iter());
        }
    }
    for mutation in &mut batch.ops {
        if let Some(new) = stripped.get_mut(&mutation.path).and_then(Iterator::next) {
            *mutation = new;
        }
    }
    batch.ops.extend(appended);
    batch
}

fn applied(before: &Record, path: &DocPath, mutations: Vec<Mutation>) -> Option<Record> {
    let mut records = BTreeMap::new();
    records.insert(path.clone(), before.clone());
    Documents::preview(&mut records, &Batch::new(mutations), 0).ok()?;
    records.remove(path)
}

impl Write {
    /// Takes out the operations that would overwrite or corrupt concurrent edits.
    fn strip(&self, op: &mut Op) {
        let resolved = || self.before.reported_conflicts(&self.path).filter(|_| self.resolves);
        let stays = |name: &String| {
            self.kind.merging(name).is_none() || resolved().any(|it| it.field.first() == Some(name))
        };
        let ops = match op {
            Op::Delete => return,
            Op::Update(ops) => ops,
            Op::Set { value, merge: merge @ Merge::None, ops } => {
                if ops.is_empty() && resolved().next().is_none() {
                    (*value, *merge) = (Arc::default(), Merge::All);
                }
                return;
            }
            Op::Set { value, merge, ops } => {
                Arc::make_mut(value).retain(|name, _| stays(name));
                if let Merge::Fields(mask) = merge {
                    mask.retain(|at| at.names().iter().take(1).all(stays));
                }
                ops
            }
        };
        ops.retain(|(at, _)| at.names().iter().take(1).all(stays));
    }

    /// The mutations that take `record` to `target`.
    fn remainder(&self, record: &Record, target: &Fields) -> Vec<Mutation> {
        let empty = Fields::new();
        let current = record.value.as_deref().unwrap_or(&empty);
        let is_moved = self.before.value.as_deref().is_some_and(|old| {
            self.kind == Kind::Event && TIME_FIELDS.iter().any(|it| old.get(*it) != target.get(*it))
        });
        let times = if is_moved { &TIME_FIELDS[..] } else { &[] };
        let changed = current.keys().filter(|it| !target.contains_key(*it)).chain(target.keys());
        let changed = changed.map(String::as_str).filter(|it| current.get(*it) != target.get(*it));
        let mut ops = Vec::new();
        for name in changed.filter(|it| !times.contains(it)).chain(times.iter().copied()) {
            let Ok(field) = FieldPath::new(vec![name.to_owned()]) else { continue };
            let edits = match target.get(name) {
                None => vec![FieldOp::DeleteField],
                Some(new) => self
                    .edits(record, (&field, name), current.get(name), new)
                    // A new field that is empty has no edit.
                    .filter(|edits| !edits.is_empty())
                    .unwrap_or_else(|| vec![FieldOp::Assign(new.clone())]),
            };
            ops.extend(edits.into_iter().map(|op| (field.clone(), op)));
        }
        // One mutation cannot name a field twice.
        let updates = ops.chunk_by(|one, next| one.0 != next.0);
        let updates = updates.flat_map(|ops| ops.chunks(rhizome_doc::FIELD_OPS_MAX));
        updates.map(|ops| Mutation::update(self.path.clone(), ops.to_vec())).collect()
    }

    /// `None` if the field takes an assignment. Migrating a released record is an edit of its own,
    /// which is the same on every device.
    fn edits(
        &self,
        record: &Record,
        (field, name): (&FieldPath, &str),
        old: Option<&Value>,
        new: &Value,
    ) -> Option<Vec<FieldOp>> {
        match (self.kind.merging(name)?, old, new) {
            (Merging::Lines, None | Some(Value::Text(_)), Value::Text(new)) => {
                let before = self.before.value.as_deref().filter(|it| it.get(name) == old);
                let migrated = before.and_then(|it| original::respelled(self.kind, it));
                let versions = Vec::from_iter(migrated.as_deref().into_iter().chain([&**new]));
                edits::of_lines(record.text(field).ok()?, &versions)
            }
            (Merging::List, None | Some(Value::Array(_)), Value::Array(new)) => {
                let before = self.before.value.as_deref();
                let migrated =
                    before.filter(|_| name == REMINDERS && old.is_none()).map(reminders::derived);
                let versions = Vec::from_iter(migrated.as_deref().into_iter().chain([&new[..]]));
                edits::of_list(record.list(field).ok()?, &versions)
            }
            (Merging::Set, None, Value::Array(new)) => edits::of_set(&[], new),
            (Merging::Set, Some(Value::Array(old)), Value::Array(new)) => edits::of_set(old, new),
            _ => None,
        }
    }
}

/// The mutations that restore the other times of the losing write `id`, if that is a time.
pub(crate) fn paired_times(path: &DocPath, record: &Record, id: &str) -> Vec<Mutation> {
    let times = record.conflicts.iter().filter(|it| {
        Kind::of(path) == Some(Kind::Event)
            && matches!(&it.field[..], [name] if TIME_FIELDS.contains(&name.as_str()))
    });
    let taken = times.clone().find(|it| rhizome_request::conflict_id(it) == id);
    let others = times.filter(|it| taken.is_some_and(|one| one.stamp == it.stamp && one != *it));
    others.filter_map(|it| it.taken(path)).collect()
}
