//! How a mutation changes a record: the rules of concurrent edits, and nothing else.
//!
//! - **The later edit wins**: an assignment carries its event's [`Stamp`]; whatever stamp is
//!   greater holds the field, in whichever order the two arrive.
//! - Set and delete assign every path below them; later children stay. Where later children need a
//!   map, an earlier scalar or removal at their parent yields.
//! - A value that loses to one its writer did not know, or that is overwritten by a writer who did
//!   not know it, becomes a [`Conflict`], unless both are the same. A writer who knew a conflict
//!   and assigns the field again has settled it.
//! - Increments, bounds and array operations **always apply** to the value that is there when they
//!   are folded, and leave the greater of the two stamps. So they count on top of any value folded
//!   before them; a later assignment folded after them replaces the sum. If something else than a
//!   number or a list is there, they are an assignment of their operand and follow the rule above.
//!   Whoever replaces a value without knowing all that went into it makes a conflict of it.
//! - Edits of a text or a list merge. One that was made to a text which is not there any more
//!   becomes a conflict: what it inserted. It changes nothing else, and revives nothing.
//! - An update of a document that its writer knew to be deleted is refused. An update or merge
//!   that is concurrent with a delete becomes a conflict; under [`Rules::V1`], only if it is
//!   earlier, and a later one revives the document.
//!
//! Folding is a pure function of the record, the mutation and what its writer knew.

mod ahead;
mod edits;
mod merged;

use crate::mutation::{Batch, FieldOp, Merge, Mutation, Op};
use crate::record::{CONFLICTS_BYTES_MAX, CONFLICTS_MAX, Conflict, Record, Why};
use crate::rules::Rules;
use crate::shared::inserted_by;
use crate::stamp::{Stamp, StampTree, Writer};
use crate::write_rules::gate::{DENIED, Permissions};
pub(crate) use ahead::{Ahead, GAP_MAX, Horizons};
pub(crate) use edits::{LoneEdit, apply_edits, bytes_of, fitting};
use merged::{Merging, empties, is_adrift};
use rhizome_block::SharedSort;
use rhizome_block::planted::{Bug, planted};
use rhizome_schema::{
    BLOB_KEY, Code, DEPTH_MAX, DOCUMENT_BYTES_MAX, DocPath, FieldPath, Fields, Number, Value,
    compare, union_key,
};
use std::borrow::Cow;
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Why a batch changes nothing.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum Refusal {
    /// The document does not exist.
    #[error("cannot update {path}: the document does not exist; create it with set")]
    Missing {
        /// The document.
        path: DocPath,
    },
    /// The document exists.
    #[error("document {path} exists already")]
    Exists {
        /// The document.
        path: DocPath,
    },
    /// A document that a transaction had read is another one now.
    #[error("document {path} changed since it was read")]
    Changed {
        /// The document.
        path: DocPath,
    },
    /// A transaction was placed too late.
    #[error("the transaction expired before it was committed")]
    Late,
    /// The document would become too large.
    #[error("document {path} would have {bytes} bytes; the limit is {max}")]
    Large {
        /// The document.
        path: DocPath,
        /// How large it would become.
        bytes: usize,
        /// How large it may.
        max: usize,
    },
    /// A list would hold too much.
    #[error("a list in document {path} would have {items} elements; the limit is {max}")]
    Long {
        /// The document.
        path: DocPath,
        /// How many elements it would have.
        items: usize,
        /// How many it may.
        max: usize,
    },
    /// Maps and arrays would nest too deep.
    #[error("document {path} would be nested {levels} levels deep; the limit is {max}")]
    Deep {
        /// The document.
        path: DocPath,
        /// How many levels it would have.
        levels: usize,
        /// How many it may.
        max: usize,
    },
    /// The space's write rules do not allow it.
    #[error("{DENIED} the write to {path}: {reason}")]
    Denied {
        /// The document.
        path: DocPath,
        /// The requirement that is not met.
        reason: String,
    },
}

impl Refusal {
    /// The code an application is told.
    #[must_use]
    pub fn code(&self) -> Code {
        match self {
            Self::Missing { .. } => Code::NotFound,
            Self::Exists { .. } => Code::AlreadyExists,
            Self::Changed { .. } | Self::Late => Code::Aborted,
            Self::Denied { .. } => Code::PermissionDenied,
            Self::Large { .. } => Code::ResourceExhausted,
            Self::Long { .. } | Self::Deep { .. } => Code::InvalidArgument,
        }
    }
}

/// Most bytes of a document that several devices changed while they were apart. Each was told that
/// its change is saved, so together they may exceed what a device may make of a document by itself
/// (`DOCUMENT_BYTES_MAX`), and only a device that means harm gets this far.
pub const MERGED_BYTES_MAX: usize = 8 * DOCUMENT_BYTES_MAX;

/// Most levels of a document after an edit of a list: one more than a writer may make of it by
/// itself, for appending to a list could always make as many.
const MERGED_LEVELS_MAX: usize = DEPTH_MAX + 1;

/// Most stamps beside that of a value: each is of another log that wrote at the same time.
const BESIDE_MAX: usize = 8;

/// Records by document path.
pub(crate) type Records = BTreeMap<DocPath, Record>;

/// Applies `batch` to `records`, which hold every document it names: whole or not at all.
pub(crate) fn apply_batch<'a>(
    records: &mut Records,
    batch: &'a Batch,
    writer: Writer<'_>,
    mut permissions: Permissions<'a>,
) -> Result<(), Refusal> {
    // Boxed, or a map of one would take the room of eleven.
    let mut backup: BTreeMap<&DocPath, Box<Record>> = BTreeMap::new();
    for mutation in &batch.ops {
        let record = records.get_mut(&mutation.path).expect("callers load what a batch names");
        backup.entry(&mutation.path).or_insert_with(|| Box::new(record.clone()));
        let apply = if batch.terms.is_some() { apply_in_transaction } else { apply };
        let apply = |record: &mut Record| apply(record, mutation, writer);
        if let Err(refusal) = permissions.enforce(record, mutation, &apply) {
            for (path, before) in backup {
                records.insert(path.clone(), *before);
            }
            return Err(refusal);
        }
    }
    Ok(())
}

/// A transaction follows everything that was committed before it, so no delete is concurrent.
fn apply_in_transaction(
    record: &mut Record,
    mutation: &Mutation,
    writer: Writer<'_>,
) -> Result<(), Refusal> {
    if writer.rules > Rules::V1 && record.value.is_none() && matches!(mutation.op, Op::Update(_)) {
        return Err(Refusal::Missing { path: mutation.path.clone() });
    }
    apply(record, mutation, Writer { rules: Rules::V1, ..writer })
}

/// Applies one mutation. After a refusal the record may be half changed.
fn apply(record: &mut Record, mutation: &Mutation, writer: Writer<'_>) -> Result<(), Refusal> {
    let path = || mutation.path.clone();
    let existed = record.value.is_some();
    match mutation.exists {
        Some(true) if !existed => return Err(Refusal::Missing { path: path() }),
        Some(false) if existed => return Err(Refusal::Exists { path: path() }),
        _ => {}
    }
    if matches!(mutation.op, Op::Update(_)) && !existed && !is_deleted_unseen(record, &writer) {
        return Err(Refusal::Missing { path: path() });
    }
    // An edit alone must do the same as where it is merged with others at once.
    if writer.rules > Rules::V1
        || !matches!(&mutation.op, Op::Update(ops) if matches!(ops[..], [(_, FieldOp::Edit(_))]))
    {
        record.stamps.set_back(&writer);
    }
    let merging = Merging::taken_from(record);
    let deletes = writer.rules > Rules::V1 && matches!(mutation.op, Op::Delete);
    let mut fold = Fold { merging, deletes, ..Fold::new(writer) };
    match &mutation.op {
        Op::Delete => fold.root(record, None),
        Op::Update(ops) => fold.update(record, ops),
        Op::Set { value, merge: Merge::None, ops } => {
            fold.root(record, Some(value));
            // Without operations, this would only copy the document.
            if !ops.is_empty() || record.value.is_none() {
                fold.fields(record, ops.iter().map(|(at, op)| (at.names(), op.into())));
            }
        }
        Op::Set { value, merge: Merge::All, ops } => {
            let mut leaves = Vec::new();
            each_leaf(value, &mut Vec::new(), &mut leaves);
            // One path at a time: all of them together may be thousands of times the document.
            let owned = |at: Vec<&String>| at.into_iter().cloned().collect::<Cow<'_, [String]>>();
            let leaves = leaves.into_iter().map(|(at, value)| (owned(at), Leaf::Lay(Some(value))));
            let ops = ops.iter().map(|(at, op)| (at.names().into(), op.into()));
            fold.fields(record, leaves.chain(ops));
        }
        Op::Set { value, merge: Merge::Fields(mask), ops } => {
            let masked = mask.iter().map(|at| (at.names(), Leaf::Lay(find(value, at.names()))));
            let ops = ops.iter().map(|(at, op)| (at.names(), op.into()));
            fold.fields(record, masked.chain(ops));
        }
    }
    if let Some(levels) = fold.deep {
        return Err(Refusal::Deep { path: path(), levels, max: MERGED_LEVELS_MAX });
    }
    keep_conflicts(record, fold.lost);
    fold.merging.put_back(record);
    record.updated_ms = writer.hlc.ms();
    if !existed && record.value.is_some() {
        record.created_ms = record.updated_ms;
    }
    let (bytes, max) = (bytes_of(record), MERGED_BYTES_MAX);
    if bytes > max { Err(Refusal::Large { path: path(), bytes, max }) } else { Ok(()) }
}

/// Whether the document was deleted concurrently with the write.
fn is_deleted_unseen(record: &Record, writer: &Writer<'_>) -> bool {
    record.value.is_none() && record.stamps.own.is_some_and(|stamp| !writer.knows(&stamp))
}

/// Stamps below the root count like fields, so that a document whose fields come and go stays
/// bounded; setting it whole clears them.
fn stamps_size(tree: &StampTree) -> usize {
    tree.below.iter().map(|(name, child)| name.len() + 8 + stamps_size(child)).sum()
}

fn keep_conflicts(record: &mut Record, lost: Vec<Conflict>) {
    if lost.is_empty() {
        return;
    }
    for conflict in lost {
        let same =
            |other: &&mut Conflict| other.stamp == conflict.stamp && other.field == conflict.field;
        match record.conflicts.iter_mut().find(same) {
            Some(other) => *other = conflict,
            None => record.conflicts.push(conflict),
        }
    }
    record.conflicts.shared_sort_by(|a, b| (a.stamp, &a.field).cmp(&(b.stamp, &b.field)));
    thin_out(&mut record.conflicts);
    let mut room = CONFLICTS_BYTES_MAX;
    let fits = |conflict: &&Conflict| {
        let left = room.checked_sub(conflict.lost.as_ref().map_or(0, Value::size));
        room = left.unwrap_or(0);
        left.is_some()
    };
    let kept = record.conflicts.iter().rev().take(CONFLICTS_MAX).take_while(fits).count();
    let surplus = record.conflicts.len() - kept;
    record.conflicts.drain(..surplus);
}

/// Where there are too many, those go first that their log followed with another in the same field:
/// each letter that is typed into a text which is gone is one, and the last brings back all.
fn thin_out(conflicts: &mut Vec<Conflict>) {
    // Only the newest stay in any case.
    conflicts.drain(..conflicts.len().saturating_sub(2 * CONFLICTS_MAX));
    let mut at = 0;
    while conflicts.len() > CONFLICTS_MAX
        && let [one, later @ ..] = &conflicts[at..]
    {
        if later.iter().any(|other| other.stamp.log == one.stamp.log && other.field == one.field) {
            conflicts.remove(at);
        } else {
            at += 1;
        }
    }
}

/// The paths a merging set assigns: all that are not maps with something in them.
fn each_leaf<'v>(
    fields: &'v Fields,
    at: &mut Vec<&'v String>,
    leaves: &mut Vec<(Vec<&'v String>, &'v Value)>,
) {
    for (name, value) in fields {
        at.push(name);
        match value {
            Value::Map(below) if !below.is_empty() && has_fields(below) => {
                each_leaf(below, at, leaves);
            }
            value => leaves.push((at.clone(), value)),
        }
        at.pop();
    }
}

/// The value at a path.
#[must_use]
pub fn find<'v>(fields: &'v Fields, names: &[String]) -> Option<&'v Value> {
    let (first, rest) = names.split_first()?;
    match (fields.get(first)?, rest) {
        (value, []) => Some(value),
        (Value::Map(below), rest) => find(below, rest),
        _ => None,
    }
}

/// What happens at the end of a path.
#[derive(Clone, Copy)]
enum Leaf<'v> {
    /// A value, or nothing, is assigned.
    Lay(Option<&'v Value>),
    /// An operation is applied.
    Apply(&'v FieldOp),
    /// An operation was applied already, and leaves its stamp.
    Touch,
}

impl<'v> From<&'v FieldOp> for Leaf<'v> {
    fn from(op: &'v FieldOp) -> Self {
        match op {
            FieldOp::Assign(value) => Self::Lay(Some(value)),
            FieldOp::DeleteField => Self::Lay(None),
            op => Self::Apply(op),
        }
    }
}

/// One mutation under way: where it stands in the document, and what lost so far.
struct Fold<'a> {
    writer: Writer<'a>,
    at: Vec<String>,
    lost: Vec<Conflict>,
    merging: Merging,
    /// How many levels the document has after an edit that made it too deep.
    deep: Option<usize>,
    /// Whether it is a delete that also removes fields with later stamps.
    deletes: bool,
}

impl<'a> Fold<'a> {
    fn new(writer: Writer<'a>) -> Self {
        let merging = Merging::default();
        Self { writer, at: Vec::new(), lost: Vec::new(), merging, deep: None, deletes: false }
    }

    /// Set without merge, or delete.
    fn root(&mut self, record: &mut Record, new: Option<&Arc<Fields>>) {
        self.settle(record, &[]);
        let tree = &mut record.stamps;
        let plain = tree.below.is_empty()
            && tree.own.is_none_or(|own| own <= self.writer.stamp && self.writer.knows(&own));
        if plain {
            let forgets = new.is_none() && planted(Bug::TombstoneForgotten);
            tree.own = (!forgets).then_some(self.writer.stamp);
            record.value = new.cloned();
            return;
        }
        let current = take_value(record);
        let new = new.map(|fields| Value::Map(Fields::clone(fields)));
        let result = self.lay(&mut record.stamps, None, current, new, true);
        put_value(record, result);
    }

    /// An update. An edit whose text is gone loses before any way is made to it: it would revive
    /// an empty document, or put an empty map in the place of a value.
    fn update(&mut self, record: &mut Record, ops: &[(FieldPath, FieldOp)]) {
        let mut left = Vec::new();
        for (at, op) in ops {
            match op {
                FieldOp::Edit(edit) if is_adrift(record, at.names(), edit) => {
                    let (field, lost) = (at.names().to_vec(), Some(inserted_by(edit)));
                    let (stamp, why) = (self.writer.stamp, Why::Adrift);
                    self.lost.push(Conflict { field, lost, stamp, why });
                }
                op => left.push((at.names(), op.into())),
            }
        }
        if !left.is_empty() || ops.is_empty() {
            self.fields(record, left.into_iter());
        }
    }

    /// Everything that assigns single fields.
    fn fields<'v>(
        &mut self,
        record: &mut Record,
        leaves: impl Iterator<Item = (impl AsRef<[String]>, Leaf<'v>)>,
    ) {
        if self.writer.rules > Rules::V1 && is_deleted_unseen(record, &self.writer) {
            let (stamp, why) = (self.writer.stamp, Why::Yielded);
            for (path, leaf) in leaves {
                if let Leaf::Lay(_) = leaf {
                    self.settle(record, path.as_ref());
                }
                if let lost @ Some(_) = operand(leaf, &self.writer) {
                    self.lost.push(Conflict { field: path.as_ref().to_vec(), lost, stamp, why });
                }
            }
            return;
        }
        let mut current = take_value(record);
        if current.is_none() && record.stamps.own.is_none_or(|own| own <= self.writer.stamp) {
            let born = Value::Map(Fields::new());
            if let Some(own) = record.stamps.own.filter(|own| !self.writer.knows(own)) {
                self.lose(None, Some(&born), own, Why::Overwritten, true);
            }
            current = Some(born);
        }
        for (path, leaf) in leaves {
            if let Leaf::Lay(_) = leaf {
                self.settle(record, path.as_ref());
            }
            current = self.assign(&mut record.stamps, None, current, path.as_ref(), leaf);
        }
        put_value(record, current);
    }

    /// Forgets the conflicts at `path` and below that the writer had seen.
    fn settle(&self, record: &mut Record, path: &[String]) {
        record.conflicts.retain(|conflict| {
            let seen = conflict.stamp != self.writer.stamp && self.writer.knows(&conflict.stamp);
            !(seen && conflict.field.starts_with(path))
        });
    }

    /// The latest of what made a value that the writer did not know. The value is being replaced,
    /// so nothing stands beside its stamp from then on.
    fn unknown(&self, node: &mut StampTree, covered: Option<Stamp>) -> Option<Stamp> {
        let stamps = std::mem::take(&mut node.beside).into_iter().chain(covered);
        stamps.filter(|stamp| !self.writer.knows(stamp)).max()
    }

    /// Walks down to the end of `path` and does `leaf` there. `current` is the value at this node,
    /// `cover` the stamp that holds it unless the node has its own. Returns the new value.
    fn assign(
        &mut self,
        node: &mut StampTree,
        cover: Option<Stamp>,
        current: Option<Value>,
        path: &[String],
        leaf: Leaf<'_>,
    ) -> Option<Value> {
        let Some((name, rest)) = path.split_first() else {
            return match leaf {
                Leaf::Lay(new) => self.lay(node, cover, current, new.cloned(), true),
                Leaf::Apply(op) => self.transform(node, cover, current, op),
                Leaf::Touch => {
                    self.touch(node, cover);
                    current
                }
            };
        };
        let covered = node.own.or(cover);
        let below = self.at.len();
        let mut map = match current {
            Some(Value::Map(map)) if has_fields(&map) => map,
            // The way down is no map: a later one stays, an earlier one gives way to a map, and
            // removing a field below it removes nothing.
            other => {
                let later = covered.is_some_and(|covered| covered > self.writer.stamp);
                let removes = matches!(leaf, Leaf::Lay(None));
                if later || removes {
                    if later && !removes {
                        self.at.extend_from_slice(path);
                        self.lose(
                            operand(leaf, &self.writer).as_ref(),
                            None,
                            self.writer.stamp,
                            Why::Yielded,
                            true,
                        );
                        self.at.truncate(below);
                    }
                    return other;
                }
                if let Some(stamp) = self.unknown(node, covered) {
                    let map = Value::Map(Fields::new());
                    self.lose(other.as_ref(), Some(&map), stamp, Why::Overwritten, false);
                }
                Fields::new()
            }
        };
        let child = node.below.entry(name.clone()).or_default();
        self.at.push(name.clone());
        let result = self.assign(child, covered, map.remove(name), rest, leaf);
        self.at.truncate(below);
        if child.own == covered {
            child.own = None;
        }
        if child.is_empty() {
            node.below.remove(name);
        }
        if let Some(value) = result {
            map.insert(name.clone(), value);
        }
        Some(Value::Map(map))
    }

    /// Assigns `new` to the whole subtree; later children stay. `explicit` says that `None` is a
    /// removal somebody asked for, and not merely absent from a value assigned further up.
    fn lay(
        &mut self,
        node: &mut StampTree,
        cover: Option<Stamp>,
        current: Option<Value>,
        new: Option<Value>,
        explicit: bool,
    ) -> Option<Value> {
        let mine = self.writer.stamp;
        let covered = node.own.or(cover);
        let may_yield = !self.deletes || self.at.is_empty();
        if may_yield && covered.is_some_and(|covered| covered > mine) {
            self.lose(new.as_ref(), current.as_ref(), mine, Why::Yielded, explicit);
            return current;
        }
        let removal = node.own.is_some();
        let children = std::mem::take(&mut node.below);
        let unknown = self.unknown(node, covered);
        node.own = Some(mine);
        if children.is_empty() {
            if let Some(stamp) = unknown {
                self.lose(current.as_ref(), new.as_ref(), stamp, Why::Overwritten, removal);
            }
            return new;
        }
        let (mut old_map, old_scalar) = split(current);
        let (mut new_map, new_scalar) = split(new);
        let mut stay = Fields::new();
        for (name, mut child) in children {
            let (old, new) = (
                old_map.as_mut().and_then(|map| map.remove(&name)),
                new_map.as_mut().and_then(|map| map.remove(&name)),
            );
            self.at.push(name.clone());
            let result = self.lay(&mut child, covered, old, new, false);
            self.at.pop();
            if child.own == Some(mine) {
                child.own = None;
            }
            if let Some(value) = result {
                stay.insert(name.clone(), value);
            }
            if !child.is_empty() {
                node.below.insert(name, child);
            }
        }
        let old = old_map.map(Value::Map).or(old_scalar);
        let new = new_map.map(Value::Map).or(new_scalar);
        if let Some(stamp) = unknown {
            self.lose(old.as_ref(), new.as_ref(), stamp, Why::Overwritten, removal);
        }
        match new {
            Some(Value::Map(mut map)) if has_fields(&map) => {
                map.extend(stay);
                Some(Value::Map(map))
            }
            new if stay.is_empty() => new,
            new => {
                let stay = Value::Map(stay);
                self.lose(new.as_ref(), Some(&stay), mine, Why::Yielded, explicit);
                Some(stay)
            }
        }
    }

    fn transform(
        &mut self,
        node: &mut StampTree,
        cover: Option<Stamp>,
        current: Option<Value>,
        op: &FieldOp,
    ) -> Option<Value> {
        if let FieldOp::Edit(edit) = op {
            return self.edit(node, cover, current, edit);
        }
        let fits = match (op, &current) {
            (FieldOp::ServerTime, _) => false,
            (_, None) => true,
            (FieldOp::ArrayUnion(_) | FieldOp::ArrayRemove(_), value) => {
                matches!(value, Some(Value::Array(_)))
            }
            (_, value) => matches!(value, Some(Value::Int(_) | Value::Double(_))),
        };
        if !fits {
            let new = operand(Leaf::Apply(op), &self.writer);
            return self.lay(node, cover, current, new, true);
        }
        self.touch(node, cover);
        evaluate(op, current, &self.writer)
    }

    /// Merges an edit into the text or list that is there.
    fn edit(
        &mut self,
        node: &mut StampTree,
        cover: Option<Stamp>,
        current: Option<Value>,
        edit: &[u8],
    ) -> Option<Value> {
        let empty = empties();
        let edited = current.as_ref().map_or(empty.as_slice(), std::slice::from_ref);
        let merge = |value| self.merging.edit(&self.at, value, edit).ok();
        if let Some(merged) = edited.iter().find_map(merge) {
            self.touch(node, cover);
            let (before, after) = (current.as_ref().map_or(0, Value::levels), merged.levels());
            let levels = self.at.len() + after;
            self.deep =
                self.deep.or((levels > MERGED_LEVELS_MAX && after > before).then_some(levels));
            return Some(merged);
        }
        let lost = inserted_by(edit);
        self.lose(Some(&lost), current.as_ref(), self.writer.stamp, Why::Adrift, true);
        current
    }

    /// Leaves the greatest stamp after something that applies to whatever is there, and beside it
    /// those that no writer has known so far.
    fn touch(&self, node: &mut StampTree, cover: Option<Stamp>) {
        let (mine, covered) = (self.writer.stamp, node.own.or(cover));
        let lesser = match covered {
            Some(covered) if covered >= mine => Some(mine).filter(|mine| *mine != covered),
            _ => {
                node.own = Some(mine);
                prune(node, mine);
                covered.filter(|covered| !self.writer.knows(covered))
            }
        };
        node.beside.retain(|stamp| !self.writer.knows(stamp));
        if let Some(lesser) = lesser {
            node.beside.insert(node.beside.partition_point(|stamp| *stamp < lesser), lesser);
            node.beside.drain(..node.beside.len().saturating_sub(BESIDE_MAX));
        }
    }

    /// Notes that `loser`, written under `stamp`, is not what the document holds here, as far as
    /// the two differ.
    fn lose(
        &mut self,
        loser: Option<&Value>,
        winner: Option<&Value>,
        stamp: Stamp,
        why: Why,
        explicit: bool,
    ) {
        match (loser, winner) {
            (None, Some(_)) if explicit => {}
            (None, _) => return,
            (Some(a), Some(b)) if a == b => return,
            (Some(Value::Map(a)), Some(Value::Map(b))) if has_fields(a) && has_fields(b) => {
                for (name, value) in a {
                    self.at.push(name.clone());
                    self.lose(Some(value), b.get(name), stamp, why, false);
                    self.at.pop();
                }
                return;
            }
            _ => {}
        }
        self.lost.push(Conflict { field: self.at.clone(), lost: loser.cloned(), stamp, why });
    }
}

/// Whether a map is one of fields: the reference to an attachment is one value, written as a map.
pub(crate) fn has_fields(map: &Fields) -> bool {
    !map.contains_key(BLOB_KEY)
}

fn take_value(record: &mut Record) -> Option<Value> {
    record.value.take().map(|fields| Value::Map(Arc::unwrap_or_clone(fields)))
}

fn put_value(record: &mut Record, value: Option<Value>) {
    record.value = match value {
        Some(Value::Map(fields)) => Some(Arc::new(fields)),
        Some(_) => unreachable!("the root is assigned maps only"),
        None => None,
    };
}

fn split(value: Option<Value>) -> (Option<Fields>, Option<Value>) {
    match value {
        Some(Value::Map(map)) if has_fields(&map) => (Some(map), None),
        other => (None, other),
    }
}

/// Drops stamps that are not later than `stamp`.
fn prune(node: &mut StampTree, stamp: Stamp) {
    node.below.retain(|_, child| {
        child.own = child.own.filter(|own| *own > stamp);
        child.beside.retain(|beside| *beside > stamp);
        prune(child, stamp);
        !child.is_empty()
    });
}

/// What a leaf makes where nothing is.
fn operand(leaf: Leaf<'_>, writer: &Writer<'_>) -> Option<Value> {
    match leaf {
        Leaf::Lay(value) => value.cloned(),
        Leaf::Apply(op) => evaluate(op, None, writer),
        Leaf::Touch => None,
    }
}

/// What an operation makes of a value it fits.
fn evaluate(op: &FieldOp, current: Option<Value>, writer: &Writer<'_>) -> Option<Value> {
    Some(match op {
        FieldOp::Assign(value) => value.clone(),
        FieldOp::DeleteField => return None,
        FieldOp::ServerTime => Value::Timestamp(writer.server_time()),
        FieldOp::Increment(by) => {
            let number = current.and_then(|value| Number::try_from(value).ok());
            number.unwrap_or(Number::Int(0)).plus(*by).into()
        }
        FieldOp::Minimum(bound) => bounded(current, *bound, Ordering::is_le),
        FieldOp::Maximum(bound) => bounded(current, *bound, Ordering::is_ge),
        FieldOp::ArrayUnion(elements) => {
            let mut items = array(current);
            let mut held = union_keys(&items);
            items.extend(elements.iter().filter(|one| held.insert(union_key(one))).cloned());
            Value::Array(items)
        }
        FieldOp::ArrayRemove(elements) => {
            let mut items = array(current);
            let gone = union_keys(elements);
            items.retain(|item| !gone.contains(&union_key(item)));
            Value::Array(items)
        }
        FieldOp::Edit(edit) => inserted_by(edit),
    })
}

fn union_keys(values: &[Value]) -> BTreeSet<Vec<u8>> {
    let mut keys = BTreeSet::new();
    keys.extend(values.iter().map(union_key));
    keys
}

fn array(current: Option<Value>) -> Vec<Value> {
    match current {
        Some(Value::Array(items)) => items,
        _ => Vec::new(),
    }
}

/// The current number if `keeps` says so of its order to the bound; with NaN, NaN.
fn bounded(current: Option<Value>, bound: Number, keeps: fn(Ordering) -> bool) -> Value {
    let bound = Value::from(bound);
    let nan = |value: &Value| matches!(value, Value::Double(double) if double.is_nan());
    match current {
        Some(value) if nan(&value) => value,
        Some(value) if !nan(&bound) && keeps(compare(&value, &bound)) => value,
        _ => bound,
    }
}

#[cfg(test)]
mod tests;
