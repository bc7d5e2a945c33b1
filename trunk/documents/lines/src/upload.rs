//! Turns a record that a DAV client uploaded whole into the smallest change of the stored one.

use std::collections::{BTreeMap, BTreeSet};

use rhizome_schema::{BLOB_KEY, Fields, Value};

use crate::convert::import_fields;
use crate::diff::{arranged, meaning};
use crate::edit::apply_edits;
use crate::kind::Kind;
use crate::line::{Groups, Line, find, parsed, split_nested, stored};
use crate::mapping::{self, Mapping, Shape};
use crate::revise::{as_set, items, lines_of, note_move, update_reminders};
use crate::scrub::{is_retained, sorted, without_old_value};
use crate::settle::settled;
use crate::{attached, field, group, original, single};

/// The record to store when a client replaces `old` with `new`.
pub fn uploaded(kind: Kind, old: &Fields, mut new: Fields) -> Fields {
    let name = kind.lines_field();
    if matches!((old.get(name), new.get(name)), (None | Some(Value::Text(_)), Some(Value::Text(_))))
    {
        let before = original::respelled(kind, old);
        let before = before.map_or_else(|| lines_of(kind, old), |text| parsed(&text));
        let mut lines = lines_of(kind, &new);
        keep_attachments((old, &before), &mut new, &mut lines);
        let ((own, nested), (old_own, old_nested)) = (split_nested(lines), split_nested(before));
        let own = reduced(kind, (&import_fields(old), &old_own), &import_fields(&new), own);
        let lines = [arranged(&old_own, &own), arranged(&old_nested, &nested)].concat();
        new.insert(name.to_owned(), Value::Text(stored(&lines)));
    }
    // Unlike a deleted field, an empty list merges with another device's new entry.
    for (name, _) in old.iter().filter(|it| matches!(it.1, Value::Array(_))) {
        if kind.merging(name).is_some() {
            new.entry(name.clone()).or_insert_with(|| Value::Array(Vec::new()));
        }
    }
    single::reconcile(kind, old, &mut new);
    if kind == Kind::Event {
        update_reminders(old, &mut new, false);
        note_move(old, &mut new);
    }
    new
}

/// Keeps the order of the stored attachments, and those that the client never received.
fn keep_attachments((old, before): (&Fields, &[Line]), new: &mut Fields, lines: &mut [Line]) {
    let (earlier, sent) = (items(old, "attachments"), items(new, "attachments").to_vec());
    let mut served = before.to_vec();
    attached::resolve(&mut served, &import_fields(old));
    let served = BTreeSet::from_iter(served.iter().filter_map(attached::position));
    let unseen = earlier.iter().enumerate().filter(|it| !served.contains(&it.0));
    let wanted = Vec::from_iter(sent.iter().chain(unseen.map(|it| it.1)).cloned());
    if wanted.is_empty() {
        return;
    }
    new.insert("attachments".to_owned(), Value::Array(as_set(earlier, &wanted)));
    let (all, fields) = (items(new, "attachments"), import_fields(new));
    let needs_tags = all != earlier || before.iter().any(attached::is_tagged);
    for line in lines {
        let entry = attached::position(line).and_then(|at| sent.get(at));
        if let Some(at) = all.iter().position(|it| Some(it) == entry) {
            attached::refer(line, at, attached::entries(&fields).get(at).filter(|_| needs_tags));
        }
    }
}

/// The uploaded lines without the changes that the fields express by themselves. A copy of such a
/// value would stay in the lines when another device removes it from the field.
fn reduced(
    kind: Kind,
    (old, before): (&field::Fields, &[Line]),
    new: &field::Fields,
    mut lines: Vec<Line>,
) -> Vec<Line> {
    let is_inline = |it: &Mapping| {
        [old, new].iter().all(|fields| fields.get(it.0).is_none_or(|it| it.get(BLOB_KEY).is_none()))
    };
    let mappings = Vec::from_iter(kind.mappings().iter().copied().filter(is_inline));
    let mut served = settled(before.to_vec(), old);
    apply_edits(&mappings, old, &mut served);
    group::apply_edits(old, &mut served);
    keep_groups(&served, &mut lines);
    lines = arranged(&served, &lines);
    let written = |lines: &[Line]| BTreeSet::from_iter(lines.iter().map(Line::written));
    let generated = &written(&served) - &written(before);
    let is_generated = |line: &Line| generated.contains(&line.written());
    for mapping in mappings {
        if let Some(candidate) = candidate(mapping, before, new, &lines, &is_generated)
            && output(mapping, new, &candidate) == output(mapping, new, &lines)
        {
            lines = candidate;
        }
    }
    lines.retain(|line| group::member(line).is_none() || !is_generated(line));
    lines
}

/// `lines` with the stored lines of one property, or `None` if the uploaded ones are needed.
fn candidate(
    mapping: Mapping,
    before: &[Line],
    fields: &field::Fields,
    lines: &[Line],
    is_generated: &dyn Fn(&Line) -> bool,
) -> Option<Vec<Line>> {
    let (name, property, shape) = mapping;
    let first = lines.iter().position(|line| line.name == property)?;
    let mut lines = lines.to_vec();
    if matches!(shape, Shape::Entries(_) | Shape::People) {
        let is_echo = |line: &Line| line.name == property && is_generated(line);
        let echoed = lines.iter().filter(|line| is_echo(line));
        let groups = BTreeSet::from_iter(echoed.filter_map(|line| line.group.clone()));
        let is_label = |line: &Line| line.group.as_ref().is_some_and(|it| groups.contains(it));
        lines.retain(|line| !(is_echo(line) || is_label(line) && is_generated(line)));
        return Some(lines);
    }
    let is_needed = match property {
        // Exceptions refer to the start and the rule together.
        "RRULE" => find(before, "DTSTART") != find(&lines, "DTSTART"),
        // Output drops the formatted copy if the line differs from the field.
        "DESCRIPTION" => find(&lines, "X-ALT-DESC").is_some(),
        _ => false,
    };
    let mut kept = Vec::from_iter(before.iter().filter(|line| line.name == property).cloned());
    let old = mapping::field(&kept, property, shape).filter(|_| property != "RRULE");
    if old.is_some_and(|old| !is_retained(&old, fields.get(name))) {
        kept = without_old_value(mapping, fields, &kept);
    }
    lines.retain(|line| line.name != property);
    lines.splice(first..first, kept);
    (!is_needed).then_some(lines)
}

fn output(mapping: Mapping, fields: &field::Fields, lines: &[Line]) -> Vec<String> {
    let mut lines = lines.to_vec();
    apply_edits(&[mapping], fields, &mut lines);
    sorted(&lines)
}

/// Undoes the renumbering of groups, which Apple's programs do whenever they save a card.
fn keep_groups(old: &[Line], lines: &mut [Line]) {
    let entry = |line: &Line| {
        let group = line.group.clone().filter(|_| !line.is_annotation())?;
        Some((meaning(&Line { group: None, ..line.clone() }), group))
    };
    let mut known = BTreeMap::from_iter(old.iter().filter_map(entry));
    let (mut names, mut taken) = (BTreeMap::new(), BTreeSet::new());
    for (entry, group) in lines.iter().filter_map(entry) {
        if !names.contains_key(&group)
            && let Some(name) = known.remove(&entry).filter(|name| taken.insert(name.clone()))
        {
            names.insert(group, name);
        }
    }
    let mut groups = Groups::of(&[old, lines].concat());
    for line in lines {
        let Some(group) = line.group.clone() else { continue };
        let free = || if taken.contains(&group) { groups.unused() } else { group.clone() };
        let name = names.entry(group.clone()).or_insert_with(free);
        if *name != group {
            line.regroup(name);
        }
    }
}
