//! Recognizes a stored message whose id was computed by another version of the parser or decoder.

use crate::field::short_hash;

/// Hashes of those fields of a mail document that keep the message's own spelling, one for each
/// matching rule, strictest first.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct MailKey(pub(crate) [Option<String>; RULES]);

pub(crate) const RULES: usize = 6;

impl MailKey {
    /// The key of the document whose text fields `field` returns.
    pub fn of<'a>(field: impl Fn(&str) -> Option<&'a str>) -> Option<Self> {
        let headers = field("headers")?;
        // The `body` of an HTML message depends on the converter.
        let text = field("html").or(field("body")).unwrap_or_default();
        // Some senders reuse a Message-ID.
        let is_named = |line: &&str| line.starts_with("subject:") || line.starts_with("date:");
        let named = || headers.lines().filter(is_named);
        let by_id = |is_kept| Some(hash([field("messageId")?].into_iter().chain(named()), is_kept));
        let by_content = |is_kept| Some(hash([headers, text].into_iter(), is_kept));
        let any = |_: &str| true;
        // Parsers split malformed parts differently, but a date and a boundary are nearly unique.
        let is_dated = named().any(|line| line.starts_with("date:"));
        let lower = headers.to_ascii_lowercase();
        let by_headers =
            |word| (is_dated && lower.contains(word)).then(|| hash([headers].into_iter(), any));
        let ascii = str::is_ascii;
        Some(Self([
            by_content(any),
            by_id(any),
            by_headers("boundary="),
            by_content(ascii),
            by_id(ascii),
            by_headers("content-transfer-encoding:"),
        ]))
    }

    /// Drops the rules that ignore words outside ASCII unless the message `is_legacy` text, and
    /// the one that ignores its body unless that `is_malformed`.
    pub(super) fn narrowed(mut self, is_legacy: bool, is_malformed: bool) -> Self {
        let [.., content, id, headers] = &mut self.0;
        if !is_legacy {
            (*content, *id) = (None, None);
        }
        headers.take_if(|_| !is_malformed);
        self
    }
}

fn hash<'a>(texts: impl Iterator<Item = &'a str>, is_kept: fn(&str) -> bool) -> String {
    // Header names are stored in lower case, unless a parser took the line for part of a value.
    let texts: Vec<_> = texts.map(str::to_ascii_lowercase).collect();
    let words = texts.iter().flat_map(|text| text.split_ascii_whitespace().chain([""]));
    short_hash(words.filter(|word| is_kept(word)))
}
