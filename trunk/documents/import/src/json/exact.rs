//! Finds the values that parsing JSON would change: long numbers and repeated keys.

use std::collections::BTreeSet;

use super::lenient::structure;
use crate::item::LossKind;
use crate::names::cut;

/// A double holds every decimal number of this many digits.
const SAFE_DIGITS: usize = 15;

/// No double has more significant digits.
const DIGITS_MAX: usize = 800;

/// Valid JSON with quotes around the numbers that would be rounded, or `None` if it has none.
pub(super) fn quote_long_numbers(text: &str, losses: &mut Vec<LossKind>) -> Option<String> {
    let (mut out, mut copied, mut end) = (String::new(), 0, 0);
    for (start, token, _) in structure(text).chain([(text.len(), "", 0)]) {
        let mut at = end;
        for word in text[end..start].split([',', ':', ' ', '\t', '\r', '\n']) {
            if is_rounded(word) {
                if out.is_empty() {
                    let number = cut(word, 60);
                    let message =
                        format!("{number} is too long for a number, and was kept as text");
                    losses.push(LossKind::Assumed(message));
                }
                out.extend([&text[copied..at], "\"", word, "\""]);
                copied = at + word.len();
            }
            at += word.len() + 1;
        }
        end = start + token.len();
    }
    (!out.is_empty()).then(|| out + &text[copied..])
}

/// Reports the first key that an object repeats, because only its last value is kept.
pub(super) fn repeated_key(text: &str) -> Option<LossKind> {
    let mut open = Vec::<BTreeSet<&str>>::new();
    let (_, key, _) = structure(text).find(|(at, token, depth)| {
        open.resize_with(*depth, BTreeSet::new);
        let is_key =
            token.starts_with('"') && text[at + token.len()..].trim_start().starts_with(':');
        is_key && open.last_mut().is_some_and(|keys| !keys.insert(token))
    })?;
    Some(LossKind::Omitted(format!("the earlier values of the repeated key {}", cut(key, 60))))
}

fn is_rounded(word: &str) -> bool {
    let Ok(number) = word.parse::<f64>() else { return false };
    if !word.contains(['.', 'e', 'E']) {
        return word.parse::<i64>().is_err() && word.parse::<u64>().is_err();
    }
    let digits = |text: &str| {
        let mantissa = text.split(['e', 'E']).next().unwrap_or_default();
        mantissa.replace(['-', '.'], "").trim_matches('0').to_owned()
    };
    let written = digits(word);
    match written.len() {
        0 => false,
        _ if !number.is_normal() => true,
        1..=SAFE_DIGITS => false,
        DIGITS_MAX.. => true,
        // Programs print a double in its shortest form, or with a fixed number of digits.
        length => [format!("{number:e}"), format!("{number:.*e}", length - 1)]
            .iter()
            .all(|printed| digits(printed) != written),
    }
}
