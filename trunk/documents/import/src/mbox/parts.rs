//! MIME parts. The text of a message is decoded; attachments keep the bytes that were sent.

use std::borrow::Cow;
use std::cell::OnceCell;

use encoding_rs::{Encoding, UTF_8};
use mail_parser::{Charset, MessageParser, MessagePart, MessageRef, PartFlags, PartKind};

use crate::html;
use crate::import::{Draft, Origin};
use crate::item::LossKind;
use crate::library::Embedded;
use crate::text::{decode, guess, guess_warning, unix_lines, within_stream};

/// Reads the parts of one message.
pub(super) struct Parts<'a> {
    origin: &'a Origin<'a>,
    mail: MessageRef<'a>,
    /// The message without the blank line that separates it from the next one.
    raw: &'a [u8],
    /// The charset of the message's text, which 8-bit headers use too, or else the stated one.
    declared: Option<&'static Encoding>,
    guessed: OnceCell<(&'static Encoding, LossKind)>,
}

/// The part's charset, unless it is one of the defaults that programs declare for any text.
pub(super) fn legacy_charset(part: MessagePart<'_>) -> Option<String> {
    let charset = part.content_type()?.attribute("charset")?.to_lowercase();
    (charset != "utf-8" && charset != "us-ascii").then_some(charset)
}

pub(super) fn media_type(part: MessagePart<'_>) -> Option<String> {
    part.content_type().map(|it| format!("{}/{}", it.ctype(), it.subtype().unwrap_or_default()))
}

pub(super) fn is_html(part: &MessagePart<'_>) -> bool {
    matches!(part.kind(), PartKind::Html)
}

/// Whether the part is content other than body text. The library's attachments lack the pictures
/// between texts, and some texts of an alternative.
pub(super) fn is_file(part: &MessagePart<'_>) -> bool {
    let is_body = part.is_text() && (part.in_text_body() || part.in_html_body());
    part.is_attachment() || !is_body && !part.is_multipart()
}

impl<'a> Parts<'a> {
    pub(super) fn new(origin: &'a Origin<'a>, mail: MessageRef<'a>, is_mbox: bool) -> Self {
        let mut charsets = mail.text_body().chain(mail.parts()).filter_map(legacy_charset);
        let declared = charsets.find_map(|label| {
            Encoding::for_label(label.as_bytes()).filter(|it| it.is_ascii_compatible())
        });
        let declared = declared.or(within_stream(origin.encoding));
        let raw = mail.source_bytes();
        let trimmed = raw.strip_suffix(b"\r\n").or(raw.strip_suffix(b"\n"));
        let raw = trimmed.filter(|it| is_mbox && it.ends_with(b"\n")).unwrap_or(raw);
        Self { origin, mail, raw, declared, guessed: OnceCell::new() }
    }

    /// The part's headers as UTF-8, if they are in another encoding.
    pub(super) fn transcoded_headers(
        &self,
        part: MessagePart<'_>,
        draft: &mut Draft,
    ) -> Option<String> {
        std::str::from_utf8(part.raw_headers()).err()?;
        let lines = part.raw_headers().split_inclusive(|byte| *byte == b'\n');
        Some(lines.map(|line| self.decode(line, None, draft)).collect::<String>() + "\n\n")
    }

    /// Sets `body`, `html` and `attachments`.
    pub(super) fn add_fields(&self, draft: &mut Draft) {
        let mut texts = Vec::new();
        for part in self.mail.text_body().filter(MessagePart::is_text) {
            let text = self.text(part, draft);
            texts.push(if is_html(&part) { html::mail_text(&text) } else { text });
        }
        draft.text("body", unix_lines(texts.join("\n").trim_end()));
        let html = self.mail.html_body().filter(is_html);
        let html: String = html.map(|part| self.text(part, draft)).collect();
        draft.optional("html", Some(&unix_lines(&html)));
        // A message without a body may lack the blank line too.
        let is_damaged = |part: MessagePart<'_>| {
            part.has_problems() && (part.id() != 0 || part.flags() != PartFlags::NO_BLANK_LINE)
        };
        if self.mail.parts().any(is_damaged) {
            report_malformed(draft);
        }
        for part in self.mail.parts() {
            if is_file(&part) || part.is_text() && part.attachment_name().is_some() {
                self.attach(part, draft);
            }
        }
    }

    fn attach(&self, part: MessagePart<'_>, draft: &mut Draft) {
        let transcoded = self.transcoded_headers(part, draft);
        let transcoded = transcoded.as_ref().and_then(|it| MessageParser::new().parse_headers(it));
        let headers = transcoded.as_ref().map_or(part, |it| it.root().root_part());
        let (index, media_type) = (draft.attachment_count(), media_type(part));
        let file = Embedded {
            name: headers.attachment_name(),
            media_type: media_type.as_deref(),
            content: self.bytes(part, draft).into_owned(),
            folder: None,
        };
        draft.embed(self.origin.options, file);
        for (name, value) in [
            ("contentId", headers.content_id()),
            ("contentLocation", headers.content_location()),
            ("description", headers.content_description()),
            ("charset", headers.content_type().and_then(|it| it.attribute("charset"))),
        ] {
            draft.annotate_attachment(index, name, value.unwrap_or_default());
        }
    }

    /// The content without its transfer encoding.
    fn bytes(&self, part: MessagePart<'_>, draft: &mut Draft) -> Cow<'a, [u8]> {
        let end = self.raw.len().min(part.offset_end() as usize);
        let raw = self.raw.get(part.offset_body() as usize..end).unwrap_or_default();
        let (bytes, is_malformed) = part.encoding().decode_checked(raw);
        if is_malformed {
            report_malformed(draft);
        }
        bytes
    }

    fn text(&self, part: MessagePart<'_>, draft: &mut Draft) -> String {
        let bytes = self.bytes(part, draft);
        // Programs declare US-ASCII for any text.
        let label = part.content_type().and_then(|it| it.attribute("charset"));
        let label = label.filter(|label| !label.eq_ignore_ascii_case("us-ascii"));
        let charset = label.and_then(|label| Charset::from_label(label.as_bytes()));
        let Some(charset) = charset.filter(|it| *it != Charset::Utf8) else {
            let own = charset.map(|_| within_stream(self.origin.encoding).unwrap_or(UTF_8));
            return self.decode(&bytes, own, draft);
        };
        let (text, has_replacements) = charset.decode_checked(&bytes);
        if has_replacements {
            draft.losses.push(LossKind::Replaced { encoding: "in the declared charset" });
        }
        text.into_owned()
    }

    /// Decodes text that has no legacy charset. `own` applies if it is not valid UTF-8.
    fn decode(&self, bytes: &[u8], own: Option<&'static Encoding>, draft: &mut Draft) -> String {
        if let Ok(text) = std::str::from_utf8(bytes) {
            return text.to_owned();
        }
        let encoding = own.or(self.declared).unwrap_or_else(|| {
            let (guessed, warning) = self.guessed.get_or_init(|| {
                let sample = self.legacy_text();
                let guessed = guess(&sample);
                (guessed, guess_warning(&sample, guessed))
            });
            draft.losses.push(warning.clone());
            guessed
        });
        let Ok(decoded) = decode(bytes, Some(encoding)) else {
            draft.losses.push(LossKind::Replaced { encoding: "UTF-8" });
            return String::from_utf8_lossy(bytes).into_owned();
        };
        draft.losses.extend(decoded.loss);
        decoded.text.into_owned()
    }

    /// All header lines and bodies that are not UTF-8. One header is too short for a guess.
    fn legacy_text(&self) -> Vec<u8> {
        let headers = self.mail.parts().flat_map(|it| it.raw_headers().split(|it| *it == b'\n'));
        let bodies = self.mail.text_body().chain(self.mail.html_body());
        let bodies = bodies.filter(MessagePart::is_text).map(|part| part.decoded());
        let all = headers.map(Cow::Borrowed).chain(bodies);
        all.filter(|bytes| std::str::from_utf8(bytes).is_err()).collect::<Vec<_>>().join(&b'\n')
    }
}

pub(super) fn malformed() -> LossKind {
    LossKind::Assumed("a MIME part is malformed, and may be incomplete or undecoded".to_owned())
}

fn report_malformed(draft: &mut Draft) {
    if !draft.losses.contains(&malformed()) {
        draft.losses.push(malformed());
    }
}
