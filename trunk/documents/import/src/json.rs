//! JSON arrays and JSON Lines: one element, one document.

mod elements;
mod exact;
pub(crate) mod lenient;

use std::cell::Cell;
use std::collections::BTreeMap;

use serde::de::IgnoredAny;
use serde_json::{Deserializer, Value};

use crate::csv_table::{self, ID_COLUMNS};
use crate::field::{FIELD_DEPTH_MAX, Field, short_hash};
use crate::google_keep::to_field;
use crate::import::{Draft, Origin};
use crate::item::{ItemError, LossKind};
use crate::names::{cut, field_name};
use crate::path::extension;
use crate::plan::ITEMS_MAX;
use crate::records::{Input, Records};

pub use elements::JsonElements;

/// Size limit of one element. Parsed JSON takes many times the size of its text.
pub(crate) const ELEMENT_BYTES_MAX: usize = 8 << 20;

/// The length of the valid JSON value at the start of `text`.
pub(crate) fn value_length(text: &str) -> Option<usize> {
    let mut values = Deserializer::from_str(text).into_iter::<IgnoredAny>();
    values.next()?.ok().map(|_| values.byte_offset())
}

/// The offset of each member's value, if `text` is exactly one object.
pub(crate) fn members(text: &str) -> Option<BTreeMap<String, usize>> {
    let (mut rest, mut members) = (text.trim_start().strip_prefix('{')?, BTreeMap::new());
    loop {
        let (name, after) = rest.split_at(value_length(rest)?);
        let value = after.trim_start().strip_prefix(':')?.trim_start();
        members.insert(serde_json::from_str(name).ok()?, text.len() - value.len());
        rest =
            value[value_length(value).or_else(|| lenient::balanced_length(value))?..].trim_start();
        match rest.strip_prefix(',') {
            Some(next) => rest = next,
            None => return (rest.trim_end() == "}").then_some(members),
        }
    }
}

/// The elements of an array; empty for any other value.
pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

pub(crate) fn records<'s>(file: &Input<'s>) -> Result<Records<'s>, ItemError> {
    let (decoded, path) = (file.text()?, file.path.clone());
    let mut losses: Vec<_> = decoded.loss.into_iter().collect();
    let is_lines = matches!(extension(&path).as_str(), "jsonl" | "ndjson");
    let wrapped = if is_lines { None } else { wrapped_array(&decoded.text, &mut losses) };
    let has_lines = has_lines(&decoded.text, is_lines);
    // An earlier release made a document of each element of such lines, up to its item limit.
    let was_flattened = has_lines && decoded.text.trim_start().starts_with('[');
    let flattened = Cell::new(if was_flattened { ITEMS_MAX } else { 0 });
    let elements = match wrapped {
        Some(at) => JsonElements::starting_at(decoded.text, at),
        None if has_lines => JsonElements::lines(decoded.text),
        None => JsonElements::recovering(decoded.text),
    };
    Ok(elements.exact().records(losses, move |origin, value| {
        let mut draft = row(origin, &path, value)?;
        let elements = list(value).iter().take(flattened.get());
        let former = elements.filter_map(|element| row(origin, &path, element).ok());
        draft.replaces = former.map(|former| former.original_id).collect();
        flattened.set(flattened.get().saturating_sub(list(value).len()));
        Ok(draft)
    }))
}

/// Whether each line is an item. Programs also write one array into a `.jsonl` file, and rows or
/// pages of results into a `.json` file.
fn has_lines(text: &str, has_lines_name: bool) -> bool {
    let text = text.trim();
    if !text.starts_with('[') {
        return has_lines_name;
    }
    let is_value = |text: &str| value_length(text) == Some(text.len());
    let mut lines = text.split(['\n', '\r']).map(str::trim_end).filter(|line| !line.is_empty());
    let first = lines.next().unwrap_or_default();
    match (lines.next(), has_lines_name) {
        (None, _) => has_lines_name && !holds_objects(text),
        (Some(second), true) => is_value(first) || is_value(second) && !is_value(text),
        (Some(_), false) => is_value(first) && first != "[]" && !holds_objects(text),
    }
}

fn holds_objects(array: &str) -> bool {
    array.strip_prefix('[').is_some_and(|it| it.trim_start().starts_with('{'))
}

/// The offset of the only array of objects in a wrapper such as `{"count": 2, "items": [{}, {}]}`.
fn wrapped_array(text: &str, losses: &mut Vec<LossKind>) -> Option<usize> {
    let members = members(text).filter(|members| !members.contains_key("id"))?;
    let (arrays, others): (Vec<_>, Vec<_>) =
        members.into_iter().partition(|(_, at)| holds_objects(&text[*at..]));
    let [(array, at)] = &arrays[..] else { return None };
    let omit = |(name, _): &(String, _)| {
        LossKind::Omitted(format!("{:?}, which is outside the array {array:?}", cut(name, 60)))
    };
    losses.extend(others.iter().map(omit));
    Some(*at)
}

fn row(origin: &Origin<'_>, path: &str, value: &Value) -> Result<Draft, ItemError> {
    let members: Vec<(&str, &Value)> = match value {
        Value::Object(members) => {
            members.iter().map(|(name, value)| (name.as_str(), value)).collect()
        }
        other => vec![("value", other)],
    };
    let id_in = |wanted: &str| match members
        .iter()
        .find(|(name, _)| name.eq_ignore_ascii_case(wanted))?
        .1
    {
        Value::String(id) if (1..=1_000).contains(&id.len()) => Some(id.clone()),
        Value::Number(id) => Some(id.to_string()),
        _ => None,
    };
    let id = match &origin.options.id_column {
        Some(name) => Some(
            id_in(name).ok_or_else(|| ItemError::invalid(format!("no id in field {name:?}")))?,
        ),
        None => ID_COLUMNS.into_iter().find_map(id_in),
    };
    let by_content = format!("{path}#row={}", short_hash([value.to_string().as_str()]));
    let name = id.map_or_else(|| by_content.clone(), |id| format!("{path}#id={id}"));
    let mut draft = Draft::new(csv_table::collection(path), name);
    draft.twin = Some(by_content);
    for (written, value) in members {
        let name = csv_table::unused(&field_name(written), |name| draft.fields.contains_key(name));
        if name != written {
            draft
                .losses
                .push(LossKind::Renamed { from: cut(written, 200).to_owned(), to: name.clone() });
        }
        let field =
            to_field(value, FIELD_DEPTH_MAX).filter(|field| field.depth() < FIELD_DEPTH_MAX);
        draft.losses.extend(field.is_none().then(|| LossKind::Nested { name: name.clone() }));
        draft.set(&name, field.unwrap_or_else(|| Field::Text(value.to_string())));
    }
    Ok(draft)
}
