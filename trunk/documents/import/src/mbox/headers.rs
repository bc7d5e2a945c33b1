//! Mail headers: addresses, labels, flags and the date.

use mail_parser::{AddressList, Header, HeaderForm, Mailbox, MessageRef, TextList};

use crate::field::Field;
use crate::import::Draft;
use crate::item::LossKind;
use crate::names::cut;
use crate::options::DateOrder;
use crate::time::{self, parse_informal, zone_offset};

/// A header's name in lower case, and its value on one line.
pub(super) type Line = (String, String);

/// Thunderbird's flags `Expunged` and `IMAPDeleted`.
const DELETED_FLAGS: [(&str, u32); 2] = [("x-mozilla-status", 8), ("x-mozilla-status2", 0x20_0000)];

/// Address fields and their headers.
const ADDRESSES: [(&str, &str); 5] =
    [("from", "from"), ("to", "to"), ("cc", "cc"), ("bcc", "bcc"), ("replyTo", "reply-to")];

pub(super) fn unfolded(mail: MessageRef<'_>) -> Vec<Line> {
    let line = |header: Header<'_>| {
        let value = String::from_utf8_lossy(header.raw_value());
        (header.raw_name().to_lowercase(), value.split_whitespace().collect::<Vec<_>>().join(" "))
    };
    mail.headers().iter().map(line).collect()
}

pub(super) fn values<'a>(lines: &'a [Line], name: &'a str) -> impl Iterator<Item = &'a str> {
    lines.iter().filter(move |line| line.0 == name).map(|line| line.1.as_str())
}

/// Sets the subject, message ids, addresses and `headers`. Message ids depend on these fields.
pub(super) fn add_fields(mail: MessageRef<'_>, lines: &[Line], draft: &mut Draft) {
    draft.text("subject", mail.subject().unwrap_or_default());
    draft.optional("messageId", mail.message_id());
    let ids = |list: Option<TextList<'_>>| {
        list.into_iter().flat_map(|list| list.iter()).map(str::to_owned).collect()
    };
    draft.texts("inReplyTo", ids(mail.in_reply_to()));
    draft.texts("references", ids(mail.references()));
    for (name, list) in [
        ("from", mail.from()),
        ("to", mail.to()),
        ("cc", mail.cc()),
        ("bcc", mail.bcc()),
        ("replyTo", mail.reply_to()),
    ] {
        for one in list.into_iter().flat_map(|list| list.mailboxes()) {
            draft.push(name, address(one));
        }
    }
    let all: String = lines.iter().flat_map(|(name, value)| [name, ": ", value, "\n"]).collect();
    draft.text("headers", all);
}

/// Whether an address header occurs twice. [`add_fields`] reads only the last.
pub(super) fn repeats_addresses(mail: MessageRef<'_>) -> bool {
    ADDRESSES.iter().any(|(_, header)| address_lists(mail, header).len() > 1)
}

/// Sets the fields of repeated headers to all of their distinct addresses.
pub(super) fn add_repeated_addresses(mail: MessageRef<'_>, draft: &mut Draft) {
    for (name, header) in ADDRESSES {
        let (lists, mut seen) = (address_lists(mail, header), std::collections::BTreeSet::new());
        if lists.len() > 1 {
            let all = lists.into_iter().flat_map(|list| list.mailboxes());
            let distinct = all.filter(|one| seen.insert((one.name(), one.address())));
            draft.set(name, Field::List(distinct.map(address).collect()));
        }
    }
}

fn address_lists<'a>(mail: MessageRef<'a>, name: &str) -> Vec<AddressList<'a>> {
    mail.headers().all(name).filter_map(|header| header.value().as_address()).collect()
}

fn address(one: Mailbox<'_>) -> Field {
    let parts = [("name", one.name()), ("address", one.address())];
    Field::map(parts.into_iter().filter_map(|(key, it)| Some((key, Field::text(it?)))))
}

/// Decodes the encoded words of RFC 2047.
pub(super) fn decode_words(value: &str) -> String {
    HeaderForm::Text.parse(value.as_bytes()).value().as_text().unwrap_or_default().to_owned()
}

pub(super) fn labels(lines: &[Line]) -> Vec<String> {
    let split = |(name, value): &Line| match name.as_str() {
        "x-keywords" if !value.contains(',') => split_quoted(&decode_words(value), ' '),
        "x-gmail-labels" | "keywords" | "x-keywords" | "x-label" => {
            split_quoted(&decode_words(value), ',')
        }
        "x-mozilla-keys" => split_quoted(value, ' '),
        _ => Vec::new(),
    };
    lines.iter().flat_map(split).collect()
}

/// Splits a list whose entries may be quoted. Inside quotes, `""` and `\"` are a quote.
fn split_quoted(list: &str, separator: char) -> Vec<String> {
    let (mut entries, mut entry, mut is_quoted) = (Vec::new(), String::new(), false);
    let mut characters = list.chars().peekable();
    while let Some(character) = characters.next() {
        match character {
            '"' | '\\' if is_quoted && characters.next_if_eq(&'"').is_some() => entry.push('"'),
            '"' if is_quoted || entry.trim().is_empty() => is_quoted = !is_quoted,
            _ if character == separator && !is_quoted => entries.push(std::mem::take(&mut entry)),
            _ => entry.push(character),
        }
    }
    entries.push(entry);
    entries.iter().map(|it| it.trim().to_owned()).filter(|it| !it.is_empty()).collect()
}

/// Whether the message was deleted or moved, and remains only until its mailbox is compacted.
pub(super) fn is_deleted(lines: &[Line]) -> bool {
    let has_flag = |(name, flag): (&str, u32)| {
        let flags = values(lines, name).next().and_then(|it| u32::from_str_radix(it, 16).ok());
        flags.is_some_and(|flags| flags & flag != 0)
    };
    let is_flags = |value: &&str| value.chars().all(|flag| "ADFT".contains(flag));
    DELETED_FLAGS.into_iter().any(has_flag)
        || values(lines, "x-status").filter(is_flags).any(|flags| flags.contains('D'))
}

/// The time of the `Date` header, else of the mbox envelope, else of delivery.
pub(super) fn date(
    mail: MessageRef<'_>,
    lines: &[Line],
    envelope: &str,
    order: Option<DateOrder>,
    losses: &mut Vec<LossKind>,
) -> Option<i64> {
    let written = values(lines, "date").last().filter(|it| !it.is_empty());
    if let Some(date) = written.and_then(|it| parse_date(it, order)) {
        return Some(date);
    }
    // The library accepts more, but ignores AM, PM and zones that it does not know.
    let mut words = written.unwrap_or_default().split(|it: char| !it.is_alphabetic());
    let is_24_hours = !words.any(|word| matches!(word, "AM" | "PM" | "am" | "pm"));
    let lenient = mail.date().filter(|_| is_24_hours).and_then(|it| time::parse(&it.to_rfc3339()));
    let received = |value: &str| parse_date(value.rsplit_once(';')?.1, order);
    let date = lenient
        .or_else(|| parse_date(envelope.splitn(3, ' ').nth(2)?, order))
        .or_else(|| values(lines, "received").find_map(received));
    losses.extend(written.map(|it| cut(it, 60)).map(|written| match date.map(time::written) {
        Some(date) => LossKind::Assumed(format!("unclear date {written:?}: assumed {date}")),
        None => LossKind::Omitted(format!("{written:?}, which is not a recognized date")),
    }));
    date
}

/// Parses a date whose zone may be anywhere. A numeric offset takes precedence over a name.
fn parse_date(text: &str, order: Option<DateOrder>) -> Option<i64> {
    let (text, comment) = text.split_once('(').unwrap_or((text, ""));
    let (zones, words): (Vec<_>, Vec<_>) =
        text.split_whitespace().partition(|word| zone_offset(word).is_some());
    let zone = zones.iter().find(|zone| zone.contains(['+', '-'])).or(zones.first());
    let (date, zone) = (words.join(" "), zone.unwrap_or(&comment));
    let with_zone = parse_informal(&format!("{date} ({zone})"), order);
    with_zone.or_else(|_| parse_informal(text, order)).ok()
}
