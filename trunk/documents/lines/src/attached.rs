//! Lines whose content is an attachment, such as a photo.
//!
//! Such a line refers to a position in the field `attachments`. Concurrent edits of that list shift
//! positions, so each edit also tags the lines with a digest of their attachment's name and size.

use std::collections::BTreeSet;

use crate::field::{Field, Fields};
use crate::line::Line;
use crate::original::digest;

/// Stands in a line for base64 data that became an attachment; the position follows.
pub const PLACEHOLDER: &str = "rhizome-attachment:";

const TAG: &str = "X-RHIZOME-FILE";

/// The position that a line states.
pub fn position(line: &Line) -> Option<usize> {
    line.value.split_once(PLACEHOLDER)?.1.parse().ok()
}

/// Replaces tags by current positions, and drops the lines whose attachment was removed.
pub fn resolve(lines: &mut Vec<Line>, fields: &Fields) {
    if !lines.iter().any(is_tagged) {
        return;
    }
    let tags = Vec::from_iter(entries(fields).iter().map(tag));
    let found = |line: &Line| match (position(line)?, line.parameter(TAG)) {
        (at, Some(own)) if tags.get(at).is_none_or(|it| it != own) => {
            tags.iter().position(|it| it == own)
        }
        (at, _) => Some(at),
    };
    let mut claimed = BTreeSet::new();
    claimed.extend(lines.iter().filter_map(found));
    lines.retain_mut(|line| {
        let Some(stated) = position(line) else { return true };
        // An earlier release keeps the tag when a client replaces the content.
        let at = found(line).or(Some(stated).filter(|at| !claimed.contains(at)));
        at.map(|at| refer(line, at, None)).is_some()
    });
}

pub(crate) fn is_tagged(line: &Line) -> bool {
    line.parameter(TAG).is_some()
}

pub(crate) fn entries(fields: &Fields) -> &[Field] {
    fields.get("attachments").map_or(&[], Field::items)
}

/// Points a line at a position, with the tag of `entry` if one is given.
pub(crate) fn refer(line: &mut Line, at: usize, entry: Option<&Field>) {
    let own = line.parameter(TAG).map(|own| format!(";{TAG}={own}"));
    let head = own.map_or_else(|| line.head(), |own| line.head().replace(&own, ""));
    let tag = entry.map(|entry| format!(";{TAG}={}", tag(entry))).unwrap_or_default();
    let prefix = line.value.split_once(PLACEHOLDER).map_or("", |it| it.0);
    *line = Line::read(&format!("{head}{tag}:{prefix}{PLACEHOLDER}{at}"));
}

/// Independent of the encryption, which sharing and exports change.
fn tag(entry: &Field) -> String {
    let part = |name| entry.get(name).unwrap_or(&Field::Null).to_json();
    digest(format!("{}{}", part("name"), part("bytes")))[..8].to_owned()
}
