//! MIME parts. The text of a message is decoded; attachments keep the bytes that were sent.

use std::collections::BTreeSet;

use encoding_rs::Encoding;
use mail_parser::decoders::charsets::map::charset_decoder;
use mail_parser::parsers::MessageStream;
use mail_parser::{Message, MessageParser, MessagePart, MimeHeaders};

use crate::html;
use crate::import::{Draft, Origin};
use crate::item::LossKind;
use crate::library::Embedded;
use crate::text::{base64, decode, guess_non_latin, is_mostly_utf8, unix_lines};

/// Reads the parts of one message.
pub(super) struct Parts<'a> {
    origin: &'a Origin<'a>,
    mail: &'a Message<'a>,
    /// The message without the blank line that separates it from the next one.
    raw: &'a [u8],
    /// The charset of the message's text, which 8-bit headers use too.
    declared: Option<&'static Encoding>,
    guessed: std::cell::OnceCell<Option<&'static Encoding>>,
    /// Whether to repair headers, which earlier releases did not.
    repairs: bool,
    has_joined_words: std::cell::Cell<bool>,
}

/// The part's charset, unless it is one of the defaults that programs declare for any text.
pub(super) fn legacy_charset(part: &MessagePart<'_>) -> Option<String> {
    let charset = part.content_type()?.attribute("charset")?.to_lowercase();
    (charset != "utf-8" && charset != "us-ascii").then_some(charset)
}

pub(super) fn media_type(part: &MessagePart<'_>) -> Option<String> {
    part.content_type().map(|it| format!("{}/{}", it.ctype(), it.subtype().unwrap_or_default()))
}

impl<'a> Parts<'a> {
    pub(super) fn new(
        origin: &'a Origin<'a>,
        mail: &'a Message<'a>,
        is_mbox: bool,
        repairs: bool,
    ) -> Self {
        let mut charsets = mail.text_bodies().chain(&mail.parts).filter_map(legacy_charset);
        let declared = charsets.find_map(|label| {
            Encoding::for_label(label.as_bytes()).filter(|it| it.is_ascii_compatible())
        });
        let raw = &*mail.raw_message;
        let trimmed = raw.strip_suffix(b"\r\n").or(raw.strip_suffix(b"\n"));
        let raw = trimmed.filter(|it| is_mbox && it.ends_with(b"\n")).unwrap_or(raw);
        Self {
            origin,
            mail,
            raw,
            declared,
            guessed: std::cell::OnceCell::new(),
            repairs,
            has_joined_words: false.into(),
        }
    }

    pub(super) const fn repairs(&self) -> bool {
        self.repairs
    }

    /// Whether [`Self::joined_headers`] has changed a header.
    pub(super) fn has_joined_words(&self) -> bool {
        self.has_joined_words.get()
    }

    /// The part's headers with their encoded words joined, if any of them split a character.
    pub(super) fn joined_headers(
        &self,
        part: &MessagePart<'_>,
        transcoded: Option<&str>,
    ) -> Option<String> {
        let raw = || std::str::from_utf8(self.slice(part.offset_header, part.offset_body)).ok();
        let joined = super::words::joined(transcoded.or_else(raw).filter(|_| self.repairs)?)?;
        self.has_joined_words.set(true);
        Some(joined + "\n\n")
    }

    /// The part's headers as UTF-8, if they are in another encoding.
    pub(super) fn transcoded_headers(
        &self,
        part: &MessagePart<'_>,
        draft: &mut Draft,
    ) -> Option<String> {
        let raw = self.slice(part.offset_header, part.offset_body);
        std::str::from_utf8(raw).err()?;
        let lines = raw.split_inclusive(|byte| *byte == b'\n');
        Some(lines.map(|line| self.decode(line, draft)).collect::<String>() + "\n\n")
    }

    /// Sets `body`, `html` and `attachments`.
    pub(super) fn add_fields(&self, draft: &mut Draft) {
        let mut texts = Vec::new();
        for part in self.mail.text_bodies().filter(|part| part.is_text()) {
            let text = self.text(part, draft);
            texts.push(if part.is_text_html() { html::mail_text(&text) } else { text });
        }
        draft.text("body", unix_lines(texts.join("\n").trim_end()));
        let html = self.mail.html_bodies().filter(|part| part.is_text_html());
        let html: String = html.map(|part| self.text(part, draft)).collect();
        draft.optional("html", Some(&unix_lines(&html)));
        if self.mail.parts.iter().any(|part| part.is_encoding_problem) {
            let message = "a MIME part is malformed, and may be incomplete or undecoded";
            draft.losses.push(LossKind::Assumed(message.to_owned()));
        }
        let attached: BTreeSet<_> = self.mail.attachments.iter().collect();
        for (part, index) in self.mail.parts.iter().zip(0_u32..) {
            if attached.contains(&index) || part.is_text() && part.attachment_name().is_some() {
                self.attach(part, draft);
            }
        }
    }

    fn attach(&self, part: &MessagePart<'_>, draft: &mut Draft) {
        let transcoded = self.transcoded_headers(part, draft);
        let transcoded = self.joined_headers(part, transcoded.as_deref()).or(transcoded);
        let transcoded = transcoded.as_ref().and_then(|it| MessageParser::new().parse_headers(it));
        let headers = transcoded.as_ref().and_then(|it| it.parts.first()).unwrap_or(part);
        let (index, media_type) = (draft.attachment_count(), media_type(part));
        let file = Embedded {
            name: headers.attachment_name(),
            media_type: media_type.as_deref(),
            content: self.bytes(part),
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

    /// The content without its transfer encoding. The library's copy of text is transcoded.
    fn bytes(&self, part: &MessagePart<'_>) -> Vec<u8> {
        let raw = self.slice(part.offset_body, part.offset_end);
        let encoding = part.content_transfer_encoding().unwrap_or_default().to_lowercase();
        let (end, decoded) = match encoding.trim() {
            "base64" => {
                let symbols = raw.iter().filter(|byte| !byte.is_ascii_whitespace()).count();
                // The library drops a last group that lacks its padding.
                if !symbols.is_multiple_of(4)
                    && let Some(decoded) = std::str::from_utf8(raw).ok().and_then(base64)
                {
                    return decoded;
                }
                if part.is_binary() {
                    return part.contents().to_vec();
                }
                MessageStream::new(raw).decode_base64_mime(b"")
            }
            "quoted-printable" => MessageStream::new(raw).decode_quoted_printable_mime(b""),
            _ => return raw.to_vec(),
        };
        if end == usize::MAX { raw.to_vec() } else { decoded.into_owned() }
    }

    fn text(&self, part: &MessagePart<'_>, draft: &mut Draft) -> String {
        let bytes = self.bytes(part);
        let Some(decoder) = legacy_charset(part).and_then(|it| charset_decoder(it.as_bytes()))
        else {
            return self.decode(&bytes, draft);
        };
        let text = decoder(&bytes);
        if text.contains('\u{fffd}') {
            draft.losses.push(LossKind::Replaced { encoding: "in the declared charset" });
        }
        text
    }

    /// Decodes text that has no charset of its own.
    fn decode(&self, bytes: &[u8], draft: &mut Draft) -> String {
        if let Ok(text) = std::str::from_utf8(bytes) {
            return text.to_owned();
        }
        let encoding = self.declared.or(self.origin.encoding).or_else(|| {
            // One header is too short for a guess, but a UTF-8 body says nothing about it.
            let guess = || guess_non_latin(self.raw).filter(|_| !is_mostly_utf8(self.raw));
            let guessed = (*self.guessed.get_or_init(guess))?;
            draft.losses.push(LossKind::Encoding { encoding: guessed.name() });
            Some(guessed)
        });
        let Ok(decoded) = decode(bytes, encoding) else {
            draft.losses.push(LossKind::Replaced { encoding: "UTF-8" });
            return String::from_utf8_lossy(bytes).into_owned();
        };
        draft.losses.extend(decoded.loss);
        decoded.text
    }

    fn slice(&self, start: u32, end: u32) -> &'a [u8] {
        self.raw.get(start as usize..self.raw.len().min(end as usize)).unwrap_or_default()
    }
}
