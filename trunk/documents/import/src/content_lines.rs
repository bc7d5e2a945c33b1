//! Reads and writes the lines of vCard and iCalendar files.
//!
//! A document keeps all its lines, plus ordinary fields for the common properties. An export writes
//! the kept lines and regenerates only those whose field was edited, so nothing is lost either way.

mod old_card;
mod read;

use data_encoding::BASE64;
use rhizome_lines::attached::{self, PLACEHOLDER};
use rhizome_lines::{parsed, settled, standardized};

use crate::field::{Field, Fields};
use crate::import::Draft;
use crate::item::LossKind;
use crate::library::Embedded;
use crate::names::cut;
use crate::options::Options;
use crate::text::base64;

pub(crate) use read::Lines;
pub(crate) use rhizome_lines::{
    Line, add_labels, apply_edits, escape, find, mapped_fields, split_nested, stored,
};

/// A line has at most 75 bytes, including the space that marks a continuation.
const FOLD_BYTES: usize = 74;

/// The lines in the field `name`, with the content of attachment number N from `file(N)`. A line
/// whose attachment is unavailable is dropped.
pub(crate) fn restored(
    fields: &Fields,
    name: &str,
    file: &dyn Fn(usize) -> Option<Vec<u8>>,
) -> Vec<Line> {
    let restore = |mut line: Line| {
        if let Some((prefix, index)) = line.value.split_once(PLACEHOLDER)
            && let Ok(index) = index.parse()
        {
            line.value = format!("{prefix}{}", BASE64.encode(&file(index)?));
        }
        Some(line)
    };
    let mut lines = parsed(fields.get(name).and_then(Field::as_text).unwrap_or_default());
    attached::resolve(&mut lines, fields);
    settled(lines, fields).into_iter().filter_map(restore).collect()
}

/// Stores lines in the field `name`. Their spelling does not count as a change for a later import.
pub(crate) fn store(draft: &mut Draft, name: &str, lines: &[Line]) {
    let (text, standard) = (stored(lines), standardized(lines));
    if text != standard {
        draft.unhashed(name, Field::Text(text));
    }
    draft.text(name, standard);
}

/// A component as it appears in a file: folded, with CRLF line ends.
pub(crate) fn component_text(name: &str, lines: &[Line]) -> String {
    format!("BEGIN:{name}\r\n{}END:{name}\r\n", folded(lines))
}

pub(crate) fn folded(lines: &[Line]) -> String {
    let mut out = String::new();
    for line in lines.iter().map(Line::written) {
        let mut rest = line.as_str();
        while !rest.is_empty() {
            let part = cut(rest, FOLD_BYTES);
            rest = &rest[part.len()..];
            out.extend([part, if rest.is_empty() { "\r\n" } else { "\r\n " }]);
        }
    }
    out
}

/// Moves base64 values, such as photos, into attachments.
pub(crate) fn detach(lines: &mut [Line], options: &Options, draft: &mut Draft) {
    let mut index = 0;
    for line in lines {
        let uri = line
            .value
            .split_once(',')
            .filter(|(head, _)| head.starts_with("data:") && head.contains(";base64"));
        let (prefix, data, media_type) = match uri {
            Some((head, data)) => {
                (format!("{head},"), data, head.split([':', ';', '\\']).nth(1).map(str::to_owned))
            }
            None if matches!(line.parameter("ENCODING"), Some("B" | "BASE64")) => {
                let image = || {
                    format!(
                        "image/{}",
                        line.parameter("TYPE").unwrap_or("jpeg").trim_start_matches("IMAGE/")
                    )
                };
                let image = matches!(line.name.as_str(), "PHOTO" | "LOGO").then(image);
                (
                    String::new(),
                    line.value.as_str(),
                    line.parameter("FMTTYPE").map(str::to_owned).or(image),
                )
            }
            None => continue,
        };
        let Some(content) = base64(data) else {
            draft.losses.push(LossKind::AttachmentLeftOut {
                target: line.name.clone(),
                reason: "invalid base64".to_owned(),
            });
            continue;
        };
        let name = ["FILENAME", "X-FILENAME", "X-APPLE-FILENAME"]
            .into_iter()
            .find_map(|it| line.parameter(it));
        if draft
            .embed(
                options,
                Embedded { name, media_type: media_type.as_deref(), content, folder: None },
            )
            .is_some()
        {
            line.value = format!("{prefix}{PLACEHOLDER}{index}");
            index += 1;
        } else {
            line.value.clear();
        }
    }
}
