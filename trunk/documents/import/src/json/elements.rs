//! Splits JSON text into array elements or top-level values.

use serde::de::IgnoredAny;
use serde_json::Value;

use super::{ELEMENT_BYTES_MAX, exact, lenient, value_length};
use crate::import::{Draft, Origin};
use crate::item::{ItemError, LossKind};
use crate::records::{Record, Records};

/// How many times the text may be read in failed attempts. Keeps error recovery linear.
const RESCANS_MAX: usize = 8;

/// Iterates over the source text of each element of a JSON array, or of each value in a sequence
/// such as JSON Lines. Ends after the first syntax error.
pub struct JsonElements {
    text: String,
    at: usize,
    is_array: bool,
    is_nested: bool,
    is_lines: bool,
    /// Whether long numbers become text, and repeated keys are reported.
    is_exact: bool,
    /// Bytes that invalid elements may still consume. At zero, an error ends the iteration.
    recovery_bytes: usize,
    /// The offset of the last invalid element, and the number of lines before it.
    counted: (usize, usize),
}

impl JsonElements {
    /// Reads `text`, which is an array if it starts with `[`.
    #[must_use]
    pub fn new(text: String) -> Self {
        Self { recovery_bytes: 0, ..Self::recovering(text) }
    }

    /// As [`JsonElements::new`], but continues after an invalid element, as the following do.
    pub(crate) fn recovering(text: String) -> Self {
        Self { is_nested: false, ..Self::starting_at(text, 0) }
    }

    /// Reads the array at offset `at` and ignores what follows it.
    pub(crate) fn starting_at(text: String, at: usize) -> Self {
        let mut elements = Self { at, is_nested: true, is_lines: false, ..Self::lines(text) };
        elements.is_array = elements.skip_sign('[');
        elements
    }

    /// Reads JSON Lines, in which an array is one value.
    pub(super) fn lines(text: String) -> Self {
        Self {
            recovery_bytes: text.len().saturating_mul(RESCANS_MAX),
            text,
            at: 0,
            is_array: false,
            is_nested: false,
            is_lines: true,
            is_exact: false,
            counted: (0, 0),
        }
    }

    /// For sources of which every value is stored.
    pub(super) fn exact(self) -> Self {
        Self { is_exact: true, ..self }
    }

    /// Converts each element with `convert`. The first one also reports `losses`.
    pub(crate) fn records(
        self,
        mut losses: Vec<LossKind>,
        convert: impl Fn(&mut Origin<'_>, &Value) -> Result<Draft, ItemError> + 'static,
    ) -> Records<'static> {
        let (convert, is_exact) = (std::rc::Rc::new(convert), self.is_exact);
        Box::new(self.map(move |element| match element {
            Err(error) => Record::failed(error),
            Ok(text) if text.len() > ELEMENT_BYTES_MAX => Record::too_large(ELEMENT_BYTES_MAX),
            Ok(text) => {
                let (convert, mut losses) = (convert.clone(), std::mem::take(&mut losses));
                Record::new(text.len(), move |origin| {
                    let quoted = is_exact.then(|| {
                        losses.extend(exact::repeated_key(&text));
                        exact::quote_long_numbers(&text, &mut losses)
                    });
                    let quoted = quoted.flatten();
                    let value = lenient::parse(quoted.as_ref().unwrap_or(&text), &mut losses)?;
                    let mut draft = convert(origin, &value)?;
                    // Earlier releases rounded these numbers.
                    let rounded = quoted.and_then(|_| lenient::parse(&text, &mut Vec::new()).ok());
                    if let Some(old) = rounded.and_then(|value| convert(origin, &value).ok()) {
                        draft.corrects(&old);
                        draft.replaces = old.replaces;
                    }
                    draft.losses.extend(losses);
                    Ok(draft)
                })
            }
        }))
    }

    fn skip_sign(&mut self, sign: char) -> bool {
        // Concatenated files have byte order marks inside.
        let is_space = |it: char| it.is_whitespace() || it == '\u{feff}';
        let rest = self.text[self.at..].trim_start_matches(is_space);
        let after = rest.strip_prefix(sign);
        self.at = self.text.len() - after.map_or(rest, str::trim_start).len();
        after.is_some()
    }

    /// Moves past the invalid element at the current position, and describes it.
    fn skip_invalid(&mut self) -> ItemError {
        let (start, rest) = (self.at, &self.text[self.at..]);
        let error = serde_json::from_str::<IgnoredAny>(rest).err();
        let (line, column) = error.as_ref().map_or((1, 0), |it| (it.line().max(1), it.column()));
        let scanned: usize = rest.split_inclusive('\n').take(line - 1).map(str::len).sum();
        self.recovery_bytes = self.recovery_bytes.saturating_sub(scanned + column);
        let next = match (self.recovery_bytes, self.is_array) {
            (0, _) => None,
            (_, true) => lenient::next_element(&self.text, start),
            (_, false) => Some(start + lenient::invalid_length(rest, self.is_lines)),
        };
        self.at = next.unwrap_or(self.text.len());
        self.is_array &= next.is_some();

        let before = self.counted.1 + self.text[self.counted.0..start].matches('\n').count();
        self.counted = (start, before);
        // The parser notices a truncated line only on a later one.
        let line = before + line.min(self.text[start..self.at].lines().count().max(1));
        let cause = error.map(|error| error.to_string()).unwrap_or_default();
        let cause = cause.split(" at line ").next().unwrap_or_default();
        let end = if next.is_some() { "" } else { "; the rest was not read" };
        // A comment or a code fence can precede the array.
        if !self.is_array && !self.is_lines && super::holds_objects(&self.text[self.at..]) {
            self.is_array = self.skip_sign('[');
        }
        ItemError::Invalid(format!("invalid JSON on line {line} ({cause}){end}"))
    }
}

impl Iterator for JsonElements {
    type Item = Result<String, ItemError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.skip_sign(',');
        while self.is_array && self.skip_sign(']') {
            if self.is_nested {
                self.at = self.text.len();
            }
            self.is_array = self.skip_sign('[');
        }
        let rest = &self.text[self.at..];
        if rest.is_empty() && !self.is_array {
            return None;
        }
        // A line such as `12 apples` or `"a":1}` only starts like a value.
        let is_whole = |length: &usize| {
            let next = rest[*length..].trim_start_matches([' ', '\t']).chars().next();
            rest.starts_with(['{', '['])
                || next.is_none_or(|next| "\r\n,]\"".contains(next) || next.is_ascii_digit())
        };
        let Some(length) = value_length(rest).filter(is_whole) else {
            return Some(Err(self.skip_invalid()));
        };
        self.at += length;
        Some(Ok(rest[..length].to_owned()))
    }
}
