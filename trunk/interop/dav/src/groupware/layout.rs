//! The field `davLayout`: how to turn the generated text into the bytes that a client uploaded.
//!
//! It refers to the generated lines instead of repeating them, so it holds no value of a field.

use super::digest;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::ops::Range;

/// No upload is larger, so no valid layout produces more.
const TEXT_BYTES_MAX: usize = 16 << 20;

/// A changed line is compared with this many generated lines of its property.
const CANDIDATES_MAX: usize = 64;

/// The difference between two texts. Offsets count the bytes of a text without its line breaks.
#[derive(Debug, Default, Deserialize, Serialize)]
pub(super) struct Delta {
    /// A literal text, then the offset and the length of a copy from the generated text.
    parts: Vec<(String, usize, usize)>,
    /// A number of bytes, the line break or fold after them, and how often both repeat.
    breaks: Vec<(usize, String, usize)>,
}

/// A text without its line breaks.
#[derive(Default)]
struct Flat {
    text: String,
    /// The unfolded lines.
    lines: Vec<Range<usize>>,
    breaks: Vec<(usize, String, usize)>,
}

impl Delta {
    pub fn between(generated: &str, uploaded: &str) -> Self {
        let (base, upload) = (Flat::of(generated), Flat::of(uploaded));
        let mut similar = HashMap::<String, Vec<Range<usize>>>::new();
        for range in &base.lines {
            for key in keys(&base.text[range.clone()]) {
                similar.entry(key).or_default().push(range.clone());
            }
        }
        let mut delta = Self { parts: Vec::new(), breaks: upload.breaks };
        for line in upload.lines.into_iter().map(|range| &upload.text[range]) {
            let candidates = keys(line).into_iter().filter_map(|key| similar.get(&key));
            let scored = candidates.flat_map(|it| it.iter().take(CANDIDATES_MAX)).map(|range| {
                (shared_ends(line, &base.text[range.clone()]), range.start, range.end)
            });
            let best = scored.min_by_key(|((prefix, suffix), ..)| line.len() - prefix - suffix);
            let ((prefix, suffix), start, end) = best.unwrap_or_default();
            delta.push("", start, prefix);
            delta.push(&line[prefix..line.len() - suffix], end - suffix, suffix);
        }
        delta
    }

    /// The uploaded text, or `None` if the result does not have the digest `etag`.
    pub fn apply(&self, generated: &str, etag: &str) -> Option<String> {
        let (base, mut flat, mut text) = (Flat::of(generated).text, String::new(), String::new());
        for (literal, from, length) in &self.parts {
            flat.extend([literal.as_str(), base.get(*from..)?.get(..*length)?]);
            (flat.len() <= TEXT_BYTES_MAX).then_some(())?;
        }
        let mut rest = flat.as_str();
        for (length, gap, count) in self.breaks.iter().filter(|it| !it.1.is_empty()) {
            for _ in 0..*count {
                let (line, after) = rest.split_at_checked(*length)?;
                text.extend([line, gap]);
                rest = after;
                (text.len() <= TEXT_BYTES_MAX).then_some(())?;
            }
        }
        Some(text + rest).filter(|text| digest(text) == etag)
    }

    fn push(&mut self, literal: &str, from: usize, length: usize) {
        match self.parts.last_mut() {
            _ if literal.is_empty() && length == 0 => {}
            Some(last) if last.2 == 0 => {
                *last = (std::mem::take(&mut last.0) + literal, from, length);
            }
            Some(last) if literal.is_empty() && last.1 + last.2 == from => last.2 += length,
            _ => self.parts.push((literal.to_owned(), from, length)),
        }
    }
}

impl Flat {
    fn of(mut rest: &str) -> Self {
        let (mut flat, mut start, mut is_base64) = (Self::default(), 0, false);
        while !rest.is_empty() {
            let (content, after) = rest.split_at(rest.find(['\r', '\n']).unwrap_or(rest.len()));
            if start == flat.text.len() {
                let head = content.to_ascii_uppercase();
                is_base64 = head.contains("BASE64") || head.contains("ENCODING=B");
            }
            flat.text += content;
            let next = after.trim_start_matches(['\r', '\n']);
            // Some programs indent base64 by more than the one space of a fold.
            rest = match is_base64 {
                true => next.trim_start_matches([' ', '\t']),
                false => next.strip_prefix([' ', '\t']).unwrap_or(next),
            };
            if rest.len() == next.len() || rest.is_empty() {
                flat.lines.push(start..flat.text.len());
                start = flat.text.len();
            }
            let gap = &after[..after.len() - rest.len()];
            match flat.breaks.last_mut() {
                Some(last) if (last.0, &*last.1) == (content.len(), gap) => last.2 += 1,
                _ => flat.breaks.push((content.len(), gap.to_owned(), 1)),
            }
        }
        flat
    }
}

/// The whole line, its value, and its property name without the group.
fn keys(line: &str) -> [String; 3] {
    let name = line.split([':', ';']).next().and_then(|it| it.rsplit('.').next());
    let value = line.split_once(':').map_or("", |it| it.1);
    [format!("={line}"), format!(":{value}"), name.unwrap_or_default().to_ascii_uppercase()]
}

/// The lengths of the common prefix and of the common suffix of what follows it.
fn shared_ends(one: &str, other: &str) -> (usize, usize) {
    if one == other {
        return (one.len(), 0);
    }
    let length = |(one, other): (char, char)| (one == other).then(|| one.len_utf8());
    let prefix: usize = one.chars().zip(other.chars()).map_while(length).sum();
    let ends = one[prefix..].chars().rev().zip(other[prefix..].chars().rev());
    (prefix, ends.map_while(length).sum())
}
