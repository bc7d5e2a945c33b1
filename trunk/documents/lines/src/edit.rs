//! Applies edited fields to the stored lines. Everything that no field represents stays: other
//! entries, unknown parameters, groups and the order of lines.

use std::collections::BTreeSet;

use crate::field::{Field, Fields};
use crate::line::{Groups, LABEL, Line, escape};
use crate::mapping::{Mapping, PERSON, Shape, entry, field, has_value, list_items, person, text};
use crate::pairing::pair;

/// Updates the lines of each field that no longer matches them.
pub fn apply_edits(mappings: &[Mapping], fields: &Fields, lines: &mut Vec<Line>) {
    for &(name, property, shape) in mappings {
        let value = fields.get(name);
        if value == field(lines, property, shape).as_ref() {
            continue;
        }
        let items = value.into_iter().flat_map(Field::items);
        let items: Vec<&Field> = items.filter(|item| item.as_text() != Some("")).collect();
        let mut slots: Vec<usize> =
            (0..lines.len()).filter(|at| has_value(&lines[*at], property)).collect();
        let edited = match shape {
            Shape::List(separator) => list(lines, &slots, &items, property, separator),
            Shape::Entries(_) | Shape::People => entries(lines, &slots, &items, property, shape),
            Shape::Text | Shape::Verbatim | Shape::Date | Shape::Parts(_) => {
                // The field represents only the first line. A blank line is reused.
                slots.extend(lines.iter().position(|line| line.name == property));
                slots.truncate(1);
                let old =
                    slots.first().map_or_else(|| Line::new(property, ""), |at| lines[*at].clone());
                items.iter().filter_map(|item| single(old.clone(), item, shape)).collect()
            }
        };
        replace(lines, &slots, edited);
        if matches!(shape, Shape::Date) {
            crate::date::fit_version(lines, property);
        }
    }
}

/// Puts `edited` in place of the lines at `slots`, and removes the labels of removed entries.
fn replace(lines: &mut Vec<Line>, slots: &[usize], edited: Vec<Line>) {
    let mut orphans: BTreeSet<String> =
        slots.iter().filter_map(|at| lines[*at].group.clone()).collect();
    let mut edited = edited.into_iter();
    for (at, line) in std::mem::take(lines).into_iter().enumerate() {
        match slots.binary_search(&at) {
            Ok(slot) if slot + 1 == slots.len() => lines.extend(edited.by_ref()),
            Ok(_) => lines.extend(edited.next()),
            Err(_) => lines.push(line),
        }
    }
    lines.extend(edited);
    for line in lines.iter().filter(|line| !line.is_annotation()) {
        orphans.remove(line.group.as_deref().unwrap_or_default());
    }
    lines.retain(|line| line.group.as_ref().is_none_or(|group| !orphans.contains(group)));
}

fn single(mut line: Line, item: &Field, shape: Shape) -> Option<Line> {
    match shape {
        Shape::Parts(names) => set_parts(&mut line, names, item),
        Shape::Date => crate::date::set(&mut line, item.as_text()?),
        Shape::Verbatim => line.value = item.as_text()?.to_owned(),
        _ => line.value = escape(item.as_text()?),
    }
    // Thunderbird would show this formatted copy of the old text.
    if line.parameter("ALTREP").is_some_and(|uri| uri.starts_with("data:")) {
        line.set_parameter("ALTREP", None);
    }
    Some(line)
}

/// Each item stays on its line. A new one joins the line of the item before it.
fn list(
    lines: &[Line],
    slots: &[usize],
    items: &[&Field],
    property: &str,
    separator: char,
) -> Vec<Line> {
    let mut own: Vec<Line> = slots.iter().map(|at| lines[*at].clone()).collect();
    if own.is_empty() {
        own.push(Line::new(property, ""));
    }
    let (owners, old): (Vec<usize>, Vec<Field>) = (0..own.len())
        .flat_map(|at| list_items(&own[at], separator).map(move |item| (at, item)))
        .unzip();
    let (mut lists, mut owner) = (vec![Vec::new(); own.len()], 0);
    for (item, paired) in items.iter().zip(pair(&old, items)) {
        owner = paired.map_or(owner, |at| owners[at]);
        lists[owner].extend(item.as_text());
    }
    let write = |(mut line, texts): (Line, Vec<&str>)| {
        if list_items(&line, separator).ne(texts.iter().copied().map(Field::text)) {
            let escaped: Vec<String> = texts.into_iter().map(escape).collect();
            line.value = escaped.join(&separator.to_string());
        }
        line
    };
    own.into_iter().zip(lists).filter(|(_, texts)| !texts.is_empty()).map(write).collect()
}

/// The line of each item. Their labels are changed in `lines`, or appended to it.
fn entries(
    lines: &mut Vec<Line>,
    slots: &[usize],
    items: &[&Field],
    property: &str,
    shape: Shape,
) -> Vec<Line> {
    let read = |at: &usize| match shape {
        Shape::Entries(names) => entry(&lines[*at], names, lines),
        _ => person(&lines[*at]),
    };
    let old: Vec<Field> = slots.iter().map(read).collect();
    let (mut edited, mut groups) = (Vec::new(), Groups::of(lines));
    for (item, paired) in items.iter().zip(pair(&old, items)) {
        let before = paired.map_or(&Field::Null, |at| &old[at]);
        let mut line =
            paired.map_or_else(|| Line::new(property, ""), |at| lines[slots[at]].clone());
        // An entry that is plain text states only its value.
        let differs = |name: &str| item.as_text().is_none() && item.get(name) != before.get(name);
        if let Shape::Entries(names) = shape {
            set_parts(&mut line, names, item);
            if differs("types") {
                let types = item.get("types").into_iter().flat_map(Field::items);
                line.set_parameter("TYPE", types.filter_map(Field::as_text));
            }
            if differs("label") {
                set_label(&mut line, text(item, "label"), lines, &mut groups);
            }
        } else {
            let address = item.as_text().or(text(item, "address")).unwrap_or_default();
            if Some(address) != text(before, "address") {
                let scheme = if address.contains(':') { "" } else { "mailto:" };
                line.value = format!("{scheme}{address}");
            }
            for (name, parameter) in PERSON.into_iter().filter(|(name, _)| differs(name)) {
                line.set_parameter(parameter, text(item, name));
            }
        }
        edited.push(line);
    }
    edited
}

/// Rewrites the components that changed. The others can be lists, or have no field.
fn set_parts(line: &mut Line, names: &[&str], item: &Field) {
    let mut is_escaped = false;
    let is_separator = |letter| {
        let separates = letter == ';' && !is_escaped && names.len() > 1;
        is_escaped = letter == '\\' && !is_escaped;
        separates
    };
    let mut parts: Vec<String> = line.value.split(is_separator).map(str::to_owned).collect();
    parts.resize(parts.len().max(names.len()), String::new());
    let main = if names.contains(&"street") { "street" } else { names[0] };
    let mut has_changed = false;
    for (name, part) in names.iter().zip(&mut parts) {
        let whole = item.as_text().or(text(item, "value")).filter(|_| *name == main);
        let new = text(item, name).or(whole).unwrap_or_default();
        if Line::new("", part.as_str()).text().trim() == new {
            continue;
        }
        if line.parameter("VALUE") == Some("URI") && !new.contains(':') {
            line.set_parameter("VALUE", None);
        }
        let is_uri = line.name == "URL" || line.parameter("VALUE") == Some("URI");
        *part = if is_uri && !new.contains(['\\', '\n']) { new.to_owned() } else { escape(new) };
        has_changed = true;
    }
    if has_changed {
        line.value = parts.join(";");
    }
}

fn set_label(line: &mut Line, label: Option<&str>, lines: &mut Vec<Line>, groups: &mut Groups) {
    let candidates = 0..if line.group.is_some() { lines.len() } else { 0 };
    let members: Vec<usize> = candidates.filter(|at| lines[*at].group == line.group).collect();
    let is_own = members.iter().filter(|at| !lines[**at].is_annotation()).count() == 1;
    let old = members.into_iter().find(|at| is_own && lines[*at].name == LABEL);
    match (label.filter(|label| !label.is_empty()), old) {
        (None, _) => line.group = None,
        (Some(label), Some(at)) => lines[at].value = escape(label),
        (Some(label), None) => {
            line.group = line.group.take().filter(|_| is_own);
            lines.push(groups.label(line, label));
        }
    }
}
