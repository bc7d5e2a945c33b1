//! The line format that vCard and iCalendar share.
//!
//! A document keeps all its lines, plus ordinary fields for the common properties. An export writes
//! the kept lines and regenerates only those whose field was edited, so nothing is lost either way.

mod date;
mod edit;
mod mapping;
mod pairing;
mod read;

use std::collections::BTreeSet;

use data_encoding::BASE64;
use ical_vcard::Contentline;

use crate::field::{Field, Fields};
use crate::import::Draft;
use crate::item::LossKind;
use crate::library::Embedded;
use crate::names::cut;
use crate::options::Options;
use crate::text::base64;

pub(crate) use edit::apply_edits;
pub(crate) use mapping::{Mapping, Shape, mapped_fields};
pub(crate) use read::Lines;

/// Stands in a kept line for base64 data that became an attachment; the index follows.
const PLACEHOLDER: &str = "rhizome-attachment:";

/// Apple and Google put a custom label on a second line of the same group.
const LABEL: &str = "X-ABLABEL";

/// A line has at most 75 bytes, including the space that marks a continuation.
const FOLD_BYTES: usize = 74;

/// A property. Names are upper case, and the value is still escaped.
#[derive(Clone, Debug, Default)]
pub(crate) struct Line {
    pub(crate) group: Option<String>,
    pub(crate) name: String,
    pub(crate) parameters: Vec<(String, Vec<String>)>,
    pub(crate) value: String,
    /// A label in Android's notation, until [`add_labels`] gives it a line.
    pub(crate) label: Option<String>,
}

impl Line {
    pub(crate) fn new(name: &str, value: impl Into<String>) -> Self {
        Self { name: name.to_owned(), value: value.into(), ..Self::default() }
    }

    pub(crate) fn with(mut self, parameter: &str, value: &str) -> Self {
        self.parameters.push((parameter.to_owned(), vec![value.to_owned()]));
        self
    }

    /// Replaces a parameter in place, or removes it if there are no values.
    pub(crate) fn set_parameter<'a>(
        &mut self,
        name: &str,
        values: impl IntoIterator<Item = &'a str>,
    ) {
        let values: Vec<String> = values.into_iter().map(str::to_owned).collect();
        let at = self.parameters.iter().take_while(|it| it.0 != name).count();
        self.parameters.retain(|it| it.0 != name);
        if !values.is_empty() {
            self.parameters.insert(at, (name.to_owned(), values));
        }
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let line: Contentline = text.parse().ok()?;
        let parameters = line.params().iter().map(|it| {
            (
                it.name().to_uppercase(),
                it.values().iter().map(|value| value.as_str().to_owned()).collect(),
            )
        });
        Some(Self {
            group: line.group().map(str::to_uppercase),
            name: line.name().to_uppercase(),
            parameters: parameters.collect(),
            value: line.value().to_owned(),
            label: None,
        })
    }

    /// The unfolded line. Control characters are dropped, so that no value can start another line.
    /// The writer of `ical_vcard` is not used because it leaves commas in parameters unquoted.
    fn written(&self) -> String {
        let parameter = |value: &String| {
            // The escapes of RFC 6868.
            let value = value.replace('^', "^^").replace('\n', "^n").replace('"', "^'");
            if value.contains([',', ';', ':']) { format!("\"{value}\"") } else { value }
        };
        let mut head = self
            .group
            .as_ref()
            .map_or_else(|| self.name.clone(), |group| format!("{group}.{}", self.name));
        for (name, values) in &self.parameters {
            head +=
                &format!(";{name}={}", values.iter().map(parameter).collect::<Vec<_>>().join(","));
        }
        format!("{head}:{}", self.value).replace(|it: char| it.is_ascii_control() && it != '\t', "")
    }

    pub(crate) fn is(&self, name: &str, value: &str) -> bool {
        self.name == name && self.value == value
    }

    fn values<'a>(&'a self, parameter: &'a str) -> impl Iterator<Item = &'a str> {
        self.parameters
            .iter()
            .filter(move |(name, _)| name == parameter)
            .flat_map(|(_, values)| values)
            .map(String::as_str)
    }

    pub(crate) fn parameter<'a>(&'a self, name: &'a str) -> Option<&'a str> {
        self.values(name).next()
    }

    /// The unescaped value.
    pub(crate) fn text(&self) -> String {
        self.split(None).concat()
    }

    /// The unescaped parts between unescaped separators.
    fn split(&self, separator: Option<char>) -> Vec<String> {
        let (mut parts, mut part, mut letters) =
            (Vec::new(), String::new(), self.value.chars().peekable());
        while let Some(letter) = letters.next() {
            match letters.next_if(|next| letter == '\\' && "nN\\,;:\"".contains(*next)) {
                Some('n' | 'N') => part.push('\n'),
                Some(escaped) => part.push(escaped),
                None if Some(letter) == separator => parts.push(std::mem::take(&mut part)),
                None => part.push(letter),
            }
        }
        parts.push(part);
        parts
    }
}

/// Hands out unused group names.
struct Groups {
    used: BTreeSet<String>,
    last: usize,
}

impl Groups {
    fn of(lines: &[Line]) -> Self {
        Self { used: lines.iter().filter_map(|line| line.group.clone()).collect(), last: 0 }
    }

    /// The line that labels `line`, which gets a group if it has none.
    fn label(&mut self, line: &mut Line, label: &str) -> Line {
        while line.group.is_none() {
            self.last += 1;
            line.group = Some(format!("ITEM{}", self.last)).filter(|it| !self.used.contains(it));
        }
        Line { group: line.group.clone(), ..Line::new(LABEL, escape(label)) }
    }
}

/// Rewrites Android's custom labels in the notation that other address books read.
pub(crate) fn add_labels(lines: &mut Vec<Line>) {
    let mut groups = Groups::of(lines);
    for mut line in std::mem::take(lines) {
        let label = line.label.take().map(|label| groups.label(&mut line, &label));
        lines.extend([line].into_iter().chain(label));
    }
}

pub(crate) fn escape(text: &str) -> String {
    text.replace('\\', "\\\\").replace(';', "\\;").replace(',', "\\,").replace('\n', "\\n")
}

pub(crate) fn find<'a>(lines: &'a [Line], name: &str) -> Option<&'a Line> {
    lines.iter().find(|line| line.name == name)
}

/// Separates a component's own properties from the lines of its subcomponents.
pub(crate) fn split_nested(lines: Vec<Line>) -> (Vec<Line>, Vec<Line>) {
    let mut depth = 0_usize;
    lines.into_iter().partition(|line| {
        depth += usize::from(line.name == "BEGIN");
        let is_own = depth == 0;
        depth = depth.saturating_sub(usize::from(line.name == "END"));
        is_own
    })
}

/// Unfolded lines, as a document stores them.
pub(crate) fn stored(lines: &[Line]) -> String {
    lines.iter().map(|line| line.written() + "\n").collect()
}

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
    fields
        .get(name)
        .and_then(Field::as_text)
        .unwrap_or_default()
        .lines()
        .filter_map(Line::parse)
        .filter_map(restore)
        .collect()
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
