//! The id of a message. It hashes the message as the first mail importer read it, as far as the
//! parser allows. [`super::MailKey`] finds the stored messages whose ids differ.

use mail_parser::{Message, MessageRef};

use super::{headers, parse, parts};
use crate::field::{content_hash, short_base32, short_hash};
use crate::import::{Draft, Origin};
use crate::importer::Importer;
use crate::item::ItemError;
use crate::library::Embedded;
use crate::text::{decode, unix_lines, within_stream};
use crate::time;

/// The id, and the document that it is derived from. That has a body and attachments only if
/// `with_content` is set or the id needs them.
pub(super) fn identify(
    origin: &Origin<'_>,
    mail: MessageRef<'_>,
    with_content: bool,
) -> Result<(String, Draft), ItemError> {
    let body = mail.body_text(0);
    let is_garbled =
        mail.subject().into_iter().chain(body.as_deref()).any(|it| it.contains('\u{fffd}'));
    let transcodes = is_garbled && mail.parts().all(|it| parts::legacy_charset(it).is_none());
    let stated = within_stream(origin.encoding);
    let decoded = transcodes.then(|| decode(mail.source_bytes(), stated).ok()).flatten();
    let transcoded = decoded.as_ref().map(|it| parse(it.text.as_bytes())).transpose()?;
    let mail = transcoded.as_ref().map_or(mail, Message::root);

    let mut draft = Draft::record(Importer::Mbox, "", "");
    let date = mail.date().and_then(|date| time::parse(&date.to_rfc3339()));
    let written = || std::str::from_utf8(mail.headers().get("Date")?.raw_value()).ok();
    let date = date.or_else(|| draft.date(written()?.trim().split(" (").next()));
    draft.times(date, None);
    if with_content || mail.message_id().is_none() {
        add_content(origin, mail, &mut draft);
    }
    let time = draft.original_time_ms.unwrap_or(0).to_string();
    let id = match mail.message_id() {
        // Some senders reuse a Message-ID.
        Some(id) => short_hash([id, mail.subject().unwrap_or_default(), &time]),
        None => short_base32(&content_hash("", &draft.fields).0),
    };
    Ok((id, draft))
}

fn add_content(origin: &Origin<'_>, mail: MessageRef<'_>, draft: &mut Draft) {
    let lines = headers::unfolded(mail);
    headers::add_fields(mail, &lines, draft);
    for labels in headers::values(&lines, "x-gmail-labels").map(headers::decode_words) {
        draft.texts("tags", labels.split_terminator(',').map(|it| it.trim().to_owned()).collect());
    }
    let texts: Vec<_> = mail.text_bodies().collect();
    draft.text("body", unix_lines(texts.join("\n").trim_end()));
    let html = mail.html_body().filter(parts::is_html);
    let html: String = html.filter_map(|part| part.text()).collect();
    draft.optional("html", Some(&unix_lines(&html)));
    for part in mail.parts().filter(parts::is_file) {
        let media_type = parts::media_type(part);
        let file = Embedded {
            name: part.attachment_name(),
            media_type: media_type.as_deref(),
            content: part
                .text()
                .map_or_else(|| part.decoded().into_owned(), |it| it.as_bytes().to_vec()),
            folder: None,
        };
        draft.embed(origin.options, file);
    }
    draft.attachments.clear();
}
