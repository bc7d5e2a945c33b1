//! Decodes bytes into text: chardetng guesses the encoding, and encoding_rs decodes.
//!
//! Callers report a guess to the user, and decide what to do with binary data.

use std::borrow::Cow;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
pub use encoding_rs::Encoding;

/// Text, and how it was decoded.
#[derive(Debug)]
pub struct Decoded<'a> {
    /// The text, without a byte order mark.
    pub text: Cow<'a, str>,
    /// The encoding that was used.
    pub encoding: &'static Encoding,
    /// Whether invalid bytes were replaced with U+FFFD.
    pub has_replacements: bool,
}

/// Whether the bytes to decode reach the end of their text.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Extent {
    /// They do.
    Whole,
    /// They were cut off, possibly inside a character.
    Prefix,
}

/// Decodes by the byte order mark, else in the `declared` encoding, else in the likeliest one.
pub fn decode<'a>(
    bytes: &'a [u8],
    declared: Option<&'static Encoding>,
    extent: Extent,
) -> Decoded<'a> {
    let encoding = declared.unwrap_or_else(|| {
        let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
        detector.feed(bytes, extent == Extent::Whole);
        detector.guess(None, Utf8Detection::Allow)
    });
    let (text, encoding, has_replacements) = encoding.decode(bytes);
    Decoded { text, encoding, has_replacements }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(bytes: &[u8]) -> String {
        decode(bytes, None, Extent::Whole).text.into_owned()
    }

    #[test]
    fn legacy_encodings_are_detected() {
        for (label, sample) in [
            ("utf-8", "Zoë 山田太郎"),
            ("windows-1250", "Łukasz Wiśniewski;Łódź"),
            ("windows-1250", "Jiří Dvořák;České Budějovice"),
            ("windows-1251", "Иван Петров;Москва"),
            ("windows-1252", "Jürgen Müller;Köln"),
            ("windows-1254", "Ayşe Yılmaz;Eskişehir"),
            ("shift_jis", "山田太郎;東京都の会社"),
            ("gbk", "张伟;北京市朝阳区"),
        ] {
            let encoding = Encoding::for_label(label.as_bytes()).unwrap();
            assert_eq!(text(&encoding.encode(sample).0), sample, "{label}");
        }
    }

    #[test]
    fn a_byte_order_mark_overrides_a_declaration_which_overrides_detection() {
        let declared = Some(encoding_rs::WINDOWS_1251);
        for bytes in [&b"\xef\xbb\xbfa\xc3\xa9"[..], b"\xff\xfea\0\xe9\0", b"\xfe\xff\0a\0\xe9"] {
            assert_eq!(text(bytes), "aé");
            assert_eq!(decode(bytes, declared, Extent::Whole).text, "aé");
        }
        assert_eq!(decode(b"caf\xe9", declared, Extent::Whole).text, "cafй");
    }

    #[test]
    fn only_a_prefix_may_end_inside_a_character() {
        assert_eq!(decode(b"\xc3\xa9 \xc3", None, Extent::Prefix).text, "é \u{fffd}");
        assert_eq!(text(b"caf\xe9"), "café");
    }
}
