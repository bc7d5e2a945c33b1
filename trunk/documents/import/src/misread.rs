//! The encodings in which an earlier import may have read a file, and when to correct it.
//!
//! Ids and content hashes depend on the decoded text. The survey also reads a legacy file in these
//! encodings, so that an item replaces its misread document. They never decide what is stored.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use encoding_rs::{Encoding, UTF_8, WINDOWS_1252};

use crate::item::{Known, LossKind};
use crate::text::{first_non_latin_word, guess, has_utf_8_line};

/// How much text releases before 0.3.0 gave to the detector.
const SAMPLE_BYTES: usize = 64 << 10;

/// How many lines are guessed singly, and how many of their guesses are tried.
const LINES_MAX: usize = 64;
const LINE_GUESSES_MAX: usize = 3;

/// How sure it is that an item's text was decoded correctly. Later variants are less sure.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Reading {
    Certain,
    /// The name of the guessed encoding.
    Guessed(&'static str),
    Uncertain,
}

impl Reading {
    /// What a warning says about text for which the user `stated` this encoding.
    pub(crate) fn of(loss: &LossKind, stated: Option<&'static Encoding>) -> Self {
        match loss {
            LossKind::Encoding { encoding } => Self::Guessed(encoding),
            // The user accepts replacements by stating their encoding.
            _ if loss.encoding().is_none_or(|it| stated.is_some_and(|own| own.name() == it)) => {
                Self::Certain
            }
            _ => Self::Uncertain,
        }
    }

    /// Whether text that was read like this may replace the `known` document.
    pub(crate) fn may_replace(self, known: &Known) -> bool {
        let stated = || Encoding::for_label(known.encoding.as_ref()?.as_bytes());
        match self {
            Self::Certain => true,
            Self::Guessed(guess) => stated().is_none_or(|it| it.name() == guess),
            Self::Uncertain => false,
        }
    }
}

/// The encodings to try, if the file was now read in the `used` ones.
pub(crate) fn encodings(
    bytes: &[u8],
    used: &BTreeSet<&str>,
    is_stated: bool,
) -> Vec<&'static Encoding> {
    // Releases before 0.3.0 read Latin text as Windows-1252, and kept lines that were UTF-8.
    let mut all = vec![WINDOWS_1252];
    if std::str::from_utf8(bytes).is_err() {
        all.extend(has_utf_8_line(bytes).then_some(UTF_8));
        all.extend(released_sample(bytes).map(guess));
        all.extend(line_guesses(bytes));
        // The user states an encoding to correct a wrong guess.
        all.extend(is_stated.then(|| guess(bytes)));
    }
    let mut seen = if used.len() == 1 { used.clone() } else { BTreeSet::new() };
    all.retain(|encoding| seen.insert(encoding.name()));
    all
}

/// The most frequent guesses for single lines. An earlier version of the file had other lines, and
/// so may have had another guess.
fn line_guesses(bytes: &[u8]) -> impl Iterator<Item = &'static Encoding> {
    let lines = bytes.split(|byte| matches!(byte, b'\r' | b'\n'));
    let legacy = lines.filter(|line| std::str::from_utf8(line).is_err());
    let step = legacy.clone().count().div_ceil(LINES_MAX).max(1);
    let mut guesses: Vec<_> = legacy.step_by(step).map(guess).collect();
    guesses.sort_by_key(|it| it.name());
    let mut counted = Vec::from_iter(guesses.chunk_by(PartialEq::eq).map(|it| (it[0], it.len())));
    counted.sort_by_key(|(_, count)| Reverse(*count));
    counted.into_iter().map(|(encoding, _)| encoding).take(LINE_GUESSES_MAX)
}

/// Releases before 0.3.0 guessed from the first word with four adjacent bytes outside ASCII.
fn released_sample(bytes: &[u8]) -> Option<&[u8]> {
    let word = first_non_latin_word(bytes)?;
    let rest = &bytes[bytes[..word].iter().rposition(u8::is_ascii_whitespace).unwrap_or(0)..];
    let Some(sample) = rest.get(..SAMPLE_BYTES) else { return Some(rest) };
    // A sample that ends inside a character would rule out its encoding.
    Some(&sample[..sample.iter().rposition(u8::is_ascii_whitespace).unwrap_or(SAMPLE_BYTES)])
}
