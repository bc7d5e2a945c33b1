//! Mail: an mbox file is streamed one message at a time, and an `.eml` or Maildir file is one.

mod headers;
mod id;
mod key;
mod parts;

use std::io::BufRead;

use mail_parser::{Message, MessageParser, MessageRef};

use crate::field::{Field, content_hash};
use crate::import::{Draft, Former, Origin};
use crate::importer::Importer;
use crate::item::ItemError;
use crate::maildir;
use crate::path::extension;
use crate::records::{Input, RECORD_BYTES_MAX, Record, Records, read_chunk, until_error};
use crate::revision::Revision;
pub use key::MailKey;
pub(crate) use key::RULES;
use parts::Parts;

pub(crate) fn records<'s>(file: &Input<'s>) -> Result<Records<'s>, ItemError> {
    let (mut reader, path) = (file.stream()?, file.path.clone());
    let head = reader.fill_buf()?;
    let end = if head.contains(&b'\r') && !head.contains(&b'\n') { b'\r' } else { b'\n' };
    let has_envelope = head.trim_ascii_start().starts_with(b"From ");
    let is_mbox = has_envelope || extension(&path) != "eml" && !maildir::is_message(&path);
    let mut splitter = Splitter { reader, end, is_mbox, envelope: Vec::new() };
    Ok(until_error(move || {
        let path = path.clone();
        Ok(splitter.next_message()?.map(|(envelope, raw)| match raw.len() > RECORD_BYTES_MAX {
            true => Record::too_large(RECORD_BYTES_MAX),
            false => Record::new(raw.len(), move |origin| {
                let read = |raw: &[u8]| message(origin, &path, &envelope, raw);
                read(&raw).or_else(|error| match has_envelope {
                    // Text below an envelope is a message, even without headers.
                    true => read(&[&b"Subject:\n\n"[..], &raw].concat()),
                    false => Err(error),
                })
            }),
        }))
    }))
}

/// Splits a mailbox. The splitter of `mail-parser` has no size limit and cuts a message at any
/// unquoted `From ` line.
struct Splitter<'s> {
    reader: Box<dyn BufRead + 's>,
    end: u8,
    is_mbox: bool,
    /// The `From ` line of the next message.
    envelope: Vec<u8>,
}

impl Splitter<'_> {
    /// The next envelope line and its message.
    fn next_message(&mut self) -> Result<Option<(String, Vec<u8>)>, ItemError> {
        let mut envelope = std::mem::take(&mut self.envelope);
        let (mut raw, mut line, mut starts_line) = (Vec::new(), Vec::new(), true);
        while read_chunk(&mut self.reader, self.end, &mut line)? {
            let ends_line = line.pop_if(|last| *last == self.end).is_some();
            let is_markup = std::mem::replace(&mut starts_line, ends_line) && self.is_mbox;
            let quotes = line.iter().take_while(|byte| **byte == b'>').count();
            let is_from = is_markup && line[quotes..].starts_with(b"From ");
            if is_from && quotes == 0 {
                if raw.is_empty() {
                    envelope.clone_from(&line);
                    continue;
                }
                if is_separator(&line) {
                    self.envelope = line;
                    break;
                }
            }
            if raw.len() <= RECORD_BYTES_MAX && !(raw.is_empty() && line.trim_ascii().is_empty()) {
                raw.extend_from_slice(&line[usize::from(is_from && quotes > 0)..]);
                raw.extend(ends_line.then_some(b'\n'));
            }
        }
        Ok((!raw.is_empty()).then(|| (String::from_utf8_lossy_owned(envelope), raw)))
    }
}

/// Whether a `From ` line has an envelope's form. Many programs do not quote such lines in bodies.
fn is_separator(line: &[u8]) -> bool {
    let line = String::from_utf8_lossy(line);
    let words: Vec<&str> = line.split_whitespace().skip(1).collect();
    let has_time = words
        .iter()
        .any(|word| matches!(word.as_bytes(), [.., b'0'..=b'9', b':', b'0'..=b'9', b'0'..=b'9']));
    let is_day = |word: &&str| {
        ["mon", "tue", "wed", "thu", "fri", "sat", "sun"]
            .iter()
            .any(|day| word.trim_end_matches(',').eq_ignore_ascii_case(day))
    };
    match words[..] {
        [] | ["-" | "MAILER-DAEMON", ..] => true,
        [sender] => sender.contains('@'),
        [sender, ..] => {
            has_time && (sender.contains('@') || words.len() >= 5 && words.iter().any(is_day))
        }
    }
}

fn parse(raw: &[u8]) -> Result<Message<'_>, ItemError> {
    MessageParser::default()
        .parse(raw)
        .filter(|mail| mail.headers().has_known())
        .ok_or_else(|| ItemError::invalid("not a mail message: no headers"))
}

fn message(
    origin: &Origin<'_>,
    path: &str,
    envelope: &str,
    raw: &[u8],
) -> Result<Draft, ItemError> {
    let parsed = parse(raw)?;
    let mail = parsed.root();
    let is_deleted = headers::is_deleted(&headers::unfolded(mail)) || maildir::is_trashed(path);
    let (id, released) = id::identify(origin, mail, is_deleted)?;
    let read = |all_addresses| document(origin, (path, &id), envelope, mail, all_addresses);
    let mut draft = read(true);
    let key = MailKey::of(|name| draft.fields.get(name)?.as_text());
    let is_doubtful = draft.losses.iter().any(|loss| loss.encoding().is_some());
    let is_legacy = is_doubtful || origin.encoding.is_some() || std::str::from_utf8(raw).is_err();
    let key = key.map(|key| key.narrowed(is_legacy, draft.losses.contains(&parts::malformed())));
    draft.revision = Some(Box::new(Revision { mail: key, ..Revision::default() }));
    draft.is_deleted = is_deleted;
    if is_deleted {
        let hash = content_hash(&released.collection, &released.fields);
        draft.former = Some(Box::new(Former { name: None, hash }));
        draft.set("deleted", Field::Bool(true));
    } else if headers::repeats_addresses(mail) {
        draft.corrects(&read(false));
    }
    Ok(draft)
}

fn document(
    origin: &Origin<'_>,
    (path, id): (&str, &str),
    envelope: &str,
    mail: MessageRef<'_>,
    all_addresses: bool,
) -> Draft {
    let mut draft = Draft::record(Importer::Mbox, path, id);
    let parts = Parts::new(origin, mail, !envelope.is_empty());
    let transcoded = parts.transcoded_headers(mail.root_part(), &mut draft);
    let transcoded = transcoded.as_ref().and_then(|it| MessageParser::new().parse_headers(it));
    let written = transcoded.as_ref().map_or(mail, Message::root);
    let lines = headers::unfolded(written);
    headers::add_fields(written, &lines, &mut draft);
    if all_addresses {
        headers::add_repeated_addresses(written, &mut draft);
    }
    draft.texts("tags", headers::labels(&lines));
    let date = headers::date(mail, &lines, envelope, origin.options.date_order, &mut draft.losses);
    draft.times(date, None);
    parts.add_fields(&mut draft);
    draft.losses.dedup();

    // Gmail has labels instead of folders, and exports all mail as one file.
    if extension(path) != "mbox" || headers::values(&lines, "x-gmail-labels").next().is_none() {
        draft.optional("folder", Some(&maildir::mail_folder(path).unwrap_or_else(|| folder(path))));
    }
    draft
}

/// The mail folder of a file: `A/B` for Thunderbird's `A.sbd/B`, Apple's `A.mbox/B.mbox/mbox`,
/// `A/B/1.eml` and the maildir `A/B/cur/1.eml`.
fn folder(path: &str) -> String {
    let mut names: Vec<&str> = path.split('/').collect();
    if let ["Takeout", _product, _, ..] = names[..] {
        names.drain(..2);
    }
    if names.pop_if(|name| extension(name) == "eml" || *name == "mbox").is_some() {
        names.pop_if(|name| *name == "cur");
    }
    for name in &mut names {
        if matches!(extension(name).as_str(), "sbd" | "mbox" | "mbx") {
            *name = crate::path::stem(name);
        }
    }
    names.join("/")
}
