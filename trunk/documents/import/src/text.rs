//! The text of an item: decoding with its warnings, line ends and base64.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};
use rhizome_text::Extent;

use crate::item::{ItemError, LossKind};

/// Text and what was lost on the way.
#[derive(Debug, Eq, PartialEq)]
pub(crate) struct Decoded<T = String> {
    /// The text, without its byte order mark.
    pub(crate) text: T,
    /// What was lost, if anything.
    pub(crate) loss: Option<LossKind>,
}

/// Decodes `bytes`, and reports a guess. Text with NUL characters is refused.
pub(crate) fn decode<'a>(
    bytes: &'a [u8],
    stated: Option<&'static Encoding>,
) -> Result<Decoded<Cow<'a, str>>, ItemError> {
    // A stated encoding is for those files of a source that are not UTF-8.
    let stated =
        stated.filter(|it| !it.is_ascii_compatible() || std::str::from_utf8(bytes).is_err());
    let decoded = rhizome_text::decode(bytes, stated, Extent::Whole);
    if decoded.text.contains('\0') {
        return Err(ItemError::Binary);
    }
    let encoding = decoded.encoding.name();
    let loss = match stated.is_none() && decoded.encoding.output_encoding() != UTF_8 {
        true => Some(guess_warning(bytes, decoded.encoding)),
        false => decoded.has_replacements.then_some(LossKind::Replaced { encoding }),
    };
    Ok(Decoded { text: decoded.text, loss })
}

/// As [`decode`], without a copy if the bytes are the text.
pub(crate) fn decode_owned(
    bytes: Vec<u8>,
    stated: Option<&'static Encoding>,
) -> Result<Decoded, ItemError> {
    let Decoded { text, loss } = decode(&bytes, stated)?;
    let text = match text {
        Cow::Borrowed(text) if text.len() == bytes.len() => String::from_utf8_lossy_owned(bytes),
        text => text.into_owned(),
    };
    Ok(Decoded { text, loss })
}

/// The legacy encoding that `attribute` of the first such `tag` names, near the start of a file.
pub(crate) fn declared(bytes: &[u8], tag: &str, attribute: &str) -> Option<&'static Encoding> {
    let head = String::from_utf8_lossy(bytes.get(..1024).unwrap_or(bytes)).to_ascii_lowercase();
    let value = head.split_once(tag)?.1.split_once('>')?.0.split_once(attribute)?.1;
    let label = value.split(['"', '\'', ' ', ';', '/']).find(|it| !it.is_empty())?;
    Encoding::for_label(label.as_bytes()).filter(|it| it.output_encoding() != UTF_8)
}

/// The encoding of `sample`, for pieces of it that are too short for a guess of their own.
pub(crate) fn guess(sample: &[u8]) -> &'static Encoding {
    rhizome_text::decode(sample, None, Extent::Whole).encoding
}

/// The warning that `guessed` is a guess from `sample`.
pub(crate) fn guess_warning(sample: &[u8], guessed: &'static Encoding) -> LossKind {
    let encoding = guessed.name();
    let chunks = || sample.utf8_chunks();
    let invalid = || chunks().flat_map(|chunk| chunk.invalid());
    let valid: usize = chunks().map(|it| it.valid().matches(|c: char| !c.is_ascii()).count()).sum();
    // Legacy text has valid sequences by chance: few if its characters have one byte each.
    let is_mixed = valid >= invalid().count() || guessed == WINDOWS_1252 && has_utf_8_line(sample);
    let reason = if is_mixed {
        "part of it is UTF-8"
    } else if guessed != WINDOWS_1252 && valid == 0 && invalid().min() == invalid().max() {
        "it has only one kind of special character"
    } else if sample.windows(3).any(|three| is_lost_sign(three, guessed)) {
        "a letter next to a number may be a sign such as £"
    } else {
        return LossKind::Encoding { encoding };
    };
    LossKind::UncertainEncoding { encoding, reason }
}

/// Whether the middle byte is next to a number, and a Windows-1252 sign that `guessed` changes.
fn is_lost_sign(three: &[u8], guessed: &'static Encoding) -> bool {
    let &[before, sign @ 0xa1..=0xbf, after] = three else { return false };
    [before, after].is_ascii()
        && (before.is_ascii_digit() || after.is_ascii_digit())
        && guessed.decode(&[sign]).0 != WINDOWS_1252.decode(&[sign]).0
}

/// Whether a line is UTF-8 and not ASCII.
pub(crate) fn has_utf_8_line(bytes: &[u8]) -> bool {
    let mut lines = bytes.split(|byte| matches!(byte, b'\r' | b'\n'));
    lines.any(|line| !line.is_ascii() && std::str::from_utf8(line).is_ok())
}

/// The offset of the first four adjacent bytes outside ASCII.
pub(crate) fn first_non_latin_word(bytes: &[u8]) -> Option<usize> {
    bytes.windows(4).position(|run| run.iter().all(|byte| !byte.is_ascii()))
}

pub(crate) fn is_utf_16(encoding: &Encoding) -> bool {
    encoding == UTF_16LE || encoding == UTF_16BE
}

/// The stated encoding for the pieces of a stream, which has already transcoded UTF-16.
pub(crate) fn within_stream(stated: Option<&'static Encoding>) -> Option<&'static Encoding> {
    stated.filter(|encoding| !is_utf_16(encoding))
}

/// Converts all line ends to `\n`.
pub(crate) fn unix_lines(text: &str) -> String {
    text.replace("\r\n", "\n").replace('\r', "\n")
}

/// Decodes base64, ignoring white space and missing padding.
pub(crate) fn base64(text: &str) -> Option<Vec<u8>> {
    let mut symbols: Vec<u8> =
        text.bytes().filter(|byte| !byte.is_ascii_whitespace() && *byte != b'=').collect();
    symbols.resize(symbols.len().next_multiple_of(4), b'=');
    data_encoding::BASE64_MIME_PERMISSIVE.decode(&symbols).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn only_guesses_and_replacements_are_reported() {
        let shift_jis = Encoding::for_label(b"shift_jis");
        let guessed = Some(LossKind::Encoding { encoding: "windows-1252" });
        let replaced = Some(LossKind::Replaced { encoding: "UTF-8" });
        for (bytes, stated, text, loss) in [
            ("\u{feff}café".as_bytes(), None, "café", None),
            (b"\xff\xfea\0\xe9\0", shift_jis, "aé", None),
            (b"caf\xe9 \x80 5", None, "café € 5", guessed),
            (b"\x93\xfa\x96\x7b", shift_jis, "日本", None),
            ("日本".as_bytes(), shift_jis, "日本", None),
            (b"\xc3\xa9 \xe9", Some(UTF_8), "é \u{fffd}", replaced),
        ] {
            let expected = Decoded { text: text.to_owned(), loss };
            assert_eq!(decode_owned(bytes.to_vec(), stated).unwrap(), expected);
        }
    }

    #[test]
    fn junk_is_refused() {
        for junk in [
            &b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR"[..],
            b"a\0b",
            b"\0\x01\0\x02\x03\x04",
            b"\xff\xd8\xff\xe0\0\x10JFIF",
        ] {
            assert!(matches!(decode(junk, None), Err(ItemError::Binary)), "{junk:?}");
        }
    }

    proptest! {
        #[test]
        fn valid_text_comes_through_untouched(text in "[^\0\u{feff}]{0,80}") {
            prop_assert_eq!(decode_owned(text.clone().into(), None).unwrap().text, text);
        }
    }
}
