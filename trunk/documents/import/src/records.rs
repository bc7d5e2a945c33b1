//! Files that hold many items. Each format splits its file into records, which are converted one
//! at a time, so that an invalid record does not affect the others.

use std::io::{BufRead, BufReader, Cursor, Read};

use encoding_rs::Encoding;
use encoding_rs_io::DecodeReaderBytesBuilder;

use crate::import::{Draft, Origin};
use crate::importer::Importer;
use crate::item::ItemError;
use crate::source::Source;
use crate::text::{Decoded, decode_owned, is_utf_16};
use crate::{bookmarks, calendar, contacts, evernote, json, mastodon, mbox, roam, twitter};

/// Size limit of a file that is held in memory. Mailboxes and ENEX files are streamed instead.
pub const FILE_BYTES_MAX: u64 = 256 << 20;

/// Size limit of one message or Evernote note, including its encoded attachments.
pub const RECORD_BYTES_MAX: usize = 128 << 20;

/// Bytes read at a time from a streamed file.
const CHUNK_BYTES: u64 = 64 << 10;

type Convert = Box<dyn FnOnce(&mut Origin<'_>) -> Result<Draft, ItemError>>;

/// The records of one file, in order.
pub(crate) type Records<'s> = Box<dyn Iterator<Item = Record> + 's>;

/// One item that has been located but not yet parsed.
pub(crate) struct Record {
    /// Its size in the file.
    pub(crate) bytes: u64,
    convert: Convert,
}

impl Record {
    pub(crate) fn new(
        bytes: usize,
        convert: impl FnOnce(&mut Origin<'_>) -> Result<Draft, ItemError> + 'static,
    ) -> Self {
        Self { bytes: bytes as u64, convert: Box::new(convert) }
    }

    pub(crate) fn failed(error: ItemError) -> Self {
        Self::new(0, |_| Err(error))
    }

    pub(crate) fn too_large(bytes_max: usize) -> Self {
        Self::failed(ItemError::invalid(format!(
            "larger than the limit of {} MiB",
            bytes_max >> 20
        )))
    }

    pub(crate) fn convert(self, origin: &mut Origin<'_>) -> Result<Draft, ItemError> {
        (self.convert)(origin)
    }
}

/// Calls `next` until it returns `None` or fails. A failure becomes the last record.
pub(crate) fn until_error<'s>(
    mut next: impl FnMut() -> Result<Option<Record>, ItemError> + 's,
) -> Records<'s> {
    let mut has_failed = false;
    Box::new(std::iter::from_fn(move || {
        if has_failed {
            return None;
        }
        next().unwrap_or_else(|error| {
            has_failed = true;
            Some(Record::failed(error))
        })
    }))
}

/// A file of a source.
pub(crate) struct Input<'s> {
    pub(crate) source: &'s dyn Source,
    pub(crate) path: String,
    pub(crate) encoding: Option<&'static Encoding>,
}

impl<'s> Input<'s> {
    /// The whole file as text.
    pub(crate) fn text(&self) -> Result<Decoded, ItemError> {
        decode_owned(self.source.read(&self.path, FILE_BYTES_MAX)?, self.encoding)
    }

    /// As [`Self::transcoded`], for a format that starts with ASCII text.
    pub(crate) fn stream(&self) -> Result<Box<dyn BufRead + 's>, ItemError> {
        let mut reader = self.transcoded()?;
        let is_binary = reader.fill_buf()?.iter().take(2).any(|byte| *byte == 0);
        if is_binary { Err(ItemError::Binary) } else { Ok(reader) }
    }

    /// The file as a stream without a byte order mark. Marked or stated UTF-16 becomes UTF-8; other
    /// bytes pass through, and are decoded record by record.
    pub(crate) fn transcoded(&self) -> Result<Box<dyn BufRead + 's>, ItemError> {
        let mut builder = DecodeReaderBytesBuilder::new();
        builder.encoding(self.encoding.filter(|it| is_utf_16(it))).bom_override(true);
        builder.utf8_passthru(true).strip_bom(true);
        let (mut decoded, mut head) = (builder.build(self.source.reader(&self.path)?), Vec::new());
        // The decoder's first read returns only three bytes, too few for callers that peek.
        decoded.by_ref().take(CHUNK_BYTES).read_to_end(&mut head)?;
        Ok(Box::new(Cursor::new(head).chain(BufReader::new(decoded))))
    }
}

/// Replaces `chunk` with the bytes up to and including `end`, or with a bounded part of them.
/// Returns false at the end of the stream.
pub(crate) fn read_chunk(
    reader: &mut dyn BufRead,
    end: u8,
    chunk: &mut Vec<u8>,
) -> Result<bool, ItemError> {
    chunk.clear();
    Ok(reader.take(CHUNK_BYTES).read_until(end, chunk)? > 0)
}

/// A position in the records of one file.
pub(crate) struct RecordCursor<'s> {
    path: String,
    next_row: u64,
    records: Records<'s>,
}

impl<'s> RecordCursor<'s> {
    pub(crate) fn open(format: Importer, file: &Input<'s>) -> Result<Self, ItemError> {
        let records = match format {
            Importer::Json => json::records(file),
            Importer::Contacts => contacts::records(file),
            Importer::Calendar => calendar::records(file),
            Importer::Bookmarks => bookmarks::records(file),
            Importer::Evernote => evernote::records(file),
            Importer::Roam => roam::records(file),
            Importer::Mbox => mbox::records(file),
            Importer::Mastodon => mastodon::records(file),
            Importer::Twitter => twitter::records(file),
            Importer::Markdown
            | Importer::Keep
            | Importer::Csv
            | Importer::Notion
            | Importer::Takeout => Err(ItemError::Changed),
        }?;
        Ok(Self { path: file.path.clone(), next_row: 0, records })
    }

    pub(crate) fn can_reach(&self, path: &str, row: u64) -> bool {
        self.path == path && self.next_row <= row
    }

    pub(crate) fn advance_to(&mut self, row: u64) -> Option<Record> {
        let skipped = usize::try_from(row - self.next_row).ok()?;
        self.next_row = row + 1;
        self.records.nth(skipped)
    }
}
