//! Joins encoded words (RFC 2047) that split a character. The library decodes each by itself.

use data_encoding::BASE64;
use encoding_rs::Encoding;
use quoted_printable::ParseMode;

use crate::text::base64;

/// Words have up to 75 characters, but some programs write a whole line as one.
const WORD_BYTES_MAX: usize = 1_000;

struct Word<'a> {
    charset: &'a str,
    bytes: Vec<u8>,
    /// The text after it.
    rest: &'a str,
}

/// `headers` with such words joined, or `None` if it has none.
pub(super) fn joined(headers: &str) -> Option<String> {
    let (mut out, mut copied, mut at) = (String::new(), 0, 0);
    while let Some(start) = headers[at..].find("=?").map(|found| at + found) {
        at = start + 2;
        let Some(mut word) = Word::parse(&headers[start..]) else { continue };
        let (is_cut, length) = (word.is_cut(), word.bytes.len());
        while let Some(next) = word.next().filter(|_| is_cut) {
            word.bytes.extend(next.bytes);
            word.rest = next.rest;
        }
        at = headers.len() - word.rest.len();
        if word.bytes.len() > length {
            let encoded = BASE64.encode(&word.bytes);
            out.extend([&headers[copied..start], "=?", word.charset, "?B?", &encoded, "?="]);
            copied = at;
        }
    }
    (copied > 0).then(|| out + &headers[copied..])
}

impl<'a> Word<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let head = crate::names::cut(text, WORD_BYTES_MAX);
        let mut parts = head.strip_prefix("=?")?.splitn(4, '?');
        let (charset, encoding, data) = (parts.next()?, parts.next()?, parts.next()?);
        let after = parts.next()?.strip_prefix('=')?;
        let bytes = match encoding {
            "B" | "b" => base64(data)?,
            "Q" | "q" => {
                quoted_printable::decode(data.replace('_', "=20"), ParseMode::Robust).ok()?
            }
            _ => return None,
        };
        Some(Self { charset, bytes, rest: &text[head.len() - after.len()..] })
    }

    fn is_cut(&self) -> bool {
        let encoding = Encoding::for_label(self.charset.as_bytes());
        encoding.is_some_and(|it| it.decode_without_bom_handling(&self.bytes).1)
    }

    fn next(&self) -> Option<Self> {
        let next = Self::parse(self.rest.trim_ascii_start());
        next.filter(|next| next.charset.eq_ignore_ascii_case(self.charset))
    }
}
