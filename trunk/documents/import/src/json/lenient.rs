//! Reads JSON that is damaged or truncated.

use serde_json::Value;

use crate::item::LossKind;

/// Parses `text`. Unpaired surrogates, left by programs that cut UTF-16 text, become U+FFFD.
pub(crate) fn parse(text: &str, losses: &mut Vec<LossKind>) -> serde_json::Result<Value> {
    serde_json::from_str(text).or_else(|_| {
        let value = serde_json::from_str(&replace_surrogates(text))?;
        let message = "half of a character, such as a cut emoji, was replaced with U+FFFD";
        losses.push(LossKind::Assumed(message.to_owned()));
        Ok(value)
    })
}

fn replace_surrogates(mut rest: &str) -> String {
    let mut out = String::with_capacity(rest.len());
    while let Some(start) = rest.find('\\') {
        out += &rest[..start];
        rest = &rest[start..];
        let unit = |at| u16::from_str_radix(rest.get(at..at + 6)?.strip_prefix("\\u")?, 16).ok();
        let escape = match (unit(0), unit(6)) {
            (Some(0xd800..0xdc00), Some(0xdc00..0xe000)) => &rest[..12],
            (Some(0xd800..0xe000), _) => "\\ufffd",
            _ => rest.get(..2).unwrap_or("\\"),
        };
        out += escape;
        rest = &rest[escape.len()..];
    }
    out + rest
}

/// The offset of each string and bracket, with its text and the nesting depth after it.
pub(super) fn structure(text: &str) -> impl Iterator<Item = (usize, &str, usize)> {
    let (mut bytes, mut depth) = (text.bytes().enumerate(), 0_usize);
    std::iter::from_fn(move || {
        let (start, byte) = bytes.find(|(_, byte)| b"\"[]{}".contains(byte))?;
        let mut end = start;
        match byte {
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth = depth.saturating_sub(1),
            _ => loop {
                let (at, byte) = bytes.find(|(_, byte)| b"\"\\".contains(byte))?;
                if byte == b'"' {
                    end = at;
                    break;
                }
                bytes.next();
            },
        }
        Some((start, &text[start..=end], depth))
    })
}

/// The length of the value at the start of `text`, by its brackets and quotes alone.
pub(super) fn balanced_length(text: &str) -> Option<usize> {
    if !text.starts_with(['"', '[', '{']) {
        return text.find([',', ']', '}']).filter(|length| *length > 0);
    }
    structure(text).find(|(.., depth)| *depth == 0).map(|(at, token, _)| at + token.len())
}

/// Each object key with its nesting depth, which is 1 in a top-level object.
pub(crate) fn keys(text: &str) -> impl Iterator<Item = (&str, usize)> {
    structure(text).filter_map(|(at, token, depth)| {
        let key = token.strip_prefix('"')?.strip_suffix('"')?;
        text[at + token.len()..].trim_start().starts_with(':').then_some((key, depth))
    })
}

/// The offset of the array element after the invalid one at `start`, or of the array's end.
pub(super) fn next_element(text: &str, start: usize) -> Option<usize> {
    let (before, rest) = text.split_at(start);
    let opener = rest.get(..1).filter(|it| ["{", "["].contains(it)).unwrap_or_default();
    let margin = before.trim_end_matches([' ', '\t']);
    // Indentation still shows the next element if a quote or a bracket is missing.
    let aligned = (margin.ends_with('\n') && !opener.is_empty())
        .then(|| rest.find(&format!("\n{}{opener}", &before[margin.len()..])))
        .flatten();
    let is_end = |length: &usize| {
        let after = rest[*length..].trim_start();
        after.starts_with(']') && aligned.is_none()
            || after.strip_prefix(',').is_some_and(|it| it.trim_start().starts_with(opener))
    };
    let balanced = balanced_length(&rest[..aligned.unwrap_or(rest.len())]).filter(is_end);
    balanced.or(aligned).map(|length| start + length)
}

/// The length of the invalid top-level value at the start of `text`: one line, or all lines up to
/// the next unindented object or array.
pub(super) fn invalid_length(text: &str, is_lines: bool) -> usize {
    let mut lines = text.split_inclusive(['\n', '\r']);
    let first = lines.next().unwrap_or_default();
    let is_one_line = is_lines && !matches!(first.trim(), "{" | "[");
    let others = lines.take_while(|line| !is_one_line && !line.starts_with(['{', '[']));
    first.len() + others.map(str::len).sum::<usize>()
}
