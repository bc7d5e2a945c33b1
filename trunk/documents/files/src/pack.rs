//! Packs of derived results: thumbnails, previews, capture dates and text, by content hash.
//!
//! Any writer of a space can write a pack, so decoding drops every entry that is malformed or
//! points outside its part. See `docs/format/derived.md`.

mod builder;
#[cfg(test)]
mod tests;

pub use crate::id::PackId;
pub use builder::{Builder, Draft, Output, Part};

use crate::decode::{DecodeError, Reader};
use crate::{BlobRef, Digest, FOLDERS, FORMAT_VERSION, FolderId, RelPath, VersionId};
use rhizome_schema::{CollectionPath, DocPath, Fields, Value};
use serde::{Deserialize, Serialize};

/// The most entries of a pack.
pub const ENTRIES_MAX: usize = 256;

/// The longest part: one block.
pub const PART_BYTES_MAX: u64 = 1_032_128;

/// The longest thumbnail, preview or text. It fits one part.
pub const RESULT_BYTES_MAX: usize = 1_000_000;

/// The programs that an entry can name. Status prints the name, so no other is accepted.
pub const PROGRAMS: [&str; 3] = ["ffmpeg", "heif-convert", "pdftotext"];

const MEDIA_EXTENSIONS: [&str; 26] = [
    "jpg", "jpeg", "jpe", "jfif", "png", "webp", "heic", "heif", "hif", "avif", "gif", "bmp",
    "tif", "tiff", "mp4", "m4v", "mov", "3gp", "mkv", "webm", "avi", "mts", "m2ts", "mpg", "mpeg",
    "wmv",
];
const TEXT_EXTENSIONS: [&str; 7] = ["pdf", "docx", "xlsx", "pptx", "odt", "ods", "odp"];

/// What is derived from a file.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum PackKind {
    /// The date, thumbnail and preview of a picture or a video.
    Media,
    /// The text of a PDF or office file.
    Text,
}

/// How deriving ended. Readers prefer the least.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    /// The results are complete.
    Ok,
    /// The decoder refused the file.
    Damaged,
    /// The file exceeds a limit of size, memory or time.
    TooLarge,
    /// The pod lacked a program. A pod that has it tries again.
    MissingProgram,
}

/// The source of a capture date.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Dated {
    /// EXIF or the video's container.
    Metadata,
    /// The file's name.
    Name,
    /// Its modification time.
    Mtime,
}

/// A range of one part: its number, an offset and a length.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Slice(pub u32, pub u32, pub u32);

/// The results for one content hash.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Entry {
    /// The hash of the original.
    pub sha256: Digest,
    /// The version that was read. It may have ended or expired since.
    pub version: VersionId,
    /// How deriving ended.
    pub state: State,
    /// With [`State::MissingProgram`], one of [`PROGRAMS`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<String>,
    /// The local capture time, as `2019-03-04T10:15:00` with an optional `+01:00` or `Z`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taken: Option<String>,
    /// The source of `taken`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dated: Option<Dated>,
    /// Whether the original is a video.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub video: bool,
    /// The width of the upright original.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub width: Option<u32>,
    /// Its height.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub height: Option<u32>,
    /// The length of a video.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub duration_ms: Option<u64>,
    /// A square JPEG.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thumbnail: Option<Slice>,
    /// A JPEG of the whole picture, or a video's poster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub preview: Option<Slice>,
    /// UTF-8, with a form feed between pages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<Slice>,
    /// Whether the file has more text.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub truncated: bool,
}

/// The documents `folders/ID/derived/PACK` and `folders/ID/packs/PACK`. They never change.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Pack {
    /// Its id.
    pub id: PackId,
    /// The kind of all its entries.
    pub kind: PackKind,
    /// The month of all its entries, as `2019-03`. Empty for text.
    pub month: String,
    /// The results, newest first.
    pub entries: Vec<Entry>,
    /// The blocks that the entries point into.
    pub parts: Vec<BlobRef>,
}

impl PackKind {
    /// The kind for a file's extension, if anything is derived from such files.
    #[must_use]
    pub fn of(path: &RelPath) -> Option<Self> {
        let (_, extension) = path.as_str().rsplit_once('.')?;
        let is_among = |all: &[&str]| all.iter().any(|it| it.eq_ignore_ascii_case(extension));
        if is_among(&MEDIA_EXTENSIONS) {
            return Some(Self::Media);
        }
        is_among(&TEXT_EXTENSIONS).then_some(Self::Text)
    }

    const fn as_str(self) -> &'static str {
        match self {
            Self::Media => "media",
            Self::Text => "text",
        }
    }
}

impl Slice {
    /// Its bytes, given those of its part.
    #[must_use]
    pub fn of(self, part: &[u8]) -> Option<&[u8]> {
        part.get(self.1 as usize..)?.get(..self.2 as usize)
    }
}

impl Entry {
    /// An entry without results.
    #[must_use]
    pub const fn new(sha256: Digest, version: VersionId, state: State) -> Self {
        Self {
            sha256,
            version,
            state,
            program: None,
            taken: None,
            dated: None,
            video: false,
            width: None,
            height: None,
            duration_ms: None,
            thumbnail: None,
            preview: None,
            text: None,
            truncated: false,
        }
    }

    /// The month of its capture date, or an empty text.
    #[must_use]
    pub fn month(&self) -> &str {
        self.taken.as_deref().and_then(|taken| taken.get(..7)).unwrap_or_default()
    }

    /// Its thumbnail, preview and text, as far as it has them.
    pub fn slices(&self) -> impl Iterator<Item = Slice> {
        [self.thumbnail, self.preview, self.text].into_iter().flatten()
    }

    /// Whether its date and program are acceptable in a pack of this kind.
    #[must_use]
    pub fn suits(&self, kind: PackKind) -> bool {
        let has_program = self.program.as_deref().map(|name| PROGRAMS.contains(&name));
        has_program == (self.state == State::MissingProgram).then_some(true)
            && self.taken.as_deref().map(is_time) == (kind == PackKind::Media).then_some(true)
    }
}

impl Pack {
    /// The collection of a folder's packs.
    #[must_use]
    pub fn collection(folder: FolderId) -> CollectionPath {
        CollectionPath::parse(&format!("{FOLDERS}/{folder}/derived")).expect("hex is a valid id")
    }

    /// The paths of a pack's document and of its summary.
    #[must_use]
    pub fn paths(folder: FolderId, id: PackId) -> [DocPath; 2] {
        ["derived", "packs"].map(|collection| {
            DocPath::parse(&format!("{FOLDERS}/{folder}/{collection}/{id}"))
                .expect("hex is a valid id")
        })
    }

    /// Whether a document of the files app is a pack.
    #[must_use]
    pub fn is_path(path: &DocPath) -> bool {
        matches!(Vec::from_iter(path.segments())[..], [FOLDERS, _, "derived", _])
    }

    /// The element of `hashes` that stands for a content hash.
    #[must_use]
    pub fn key(sha256: Digest) -> String {
        sha256.to_string()[..16].to_owned()
    }

    /// The fields of its document and of its summary.
    #[must_use]
    pub fn to_fields(&self) -> [Fields; 2] {
        let header = Fields::from([
            ("v".to_owned(), Value::Int(FORMAT_VERSION)),
            ("kind".to_owned(), self.kind.as_str().into()),
            ("month".to_owned(), self.month.as_str().into()),
        ]);
        let (mut fields, mut summary) = (header.clone(), header);
        let hashes = self.entries.iter().map(|entry| Value::Text(Self::key(entry.sha256)));
        let entries = serde_json::to_string(&self.entries).expect("entries have only text keys");
        fields.extend([
            ("hashes".to_owned(), Value::Array(hashes.collect())),
            ("entries".to_owned(), Value::Text(entries)),
            ("parts".to_owned(), Value::Array(self.parts.iter().map(BlobRef::to_value).collect())),
        ]);
        summary.insert("count".to_owned(), Value::Int(self.entries.len() as i64));
        [fields, summary]
    }

    /// Reads the document with the id `id`, without its invalid entries.
    ///
    /// # Errors
    ///
    /// Fails if the format is unknown, or a required field is invalid.
    pub fn from_fields(id: &str, fields: &Fields) -> Result<Self, DecodeError> {
        let reader = Reader::new(fields)?;
        let id = id.parse().map_err(|_| DecodeError::Field("id"))?;
        let (name, month) = (reader.text("kind")?, reader.text("month")?);
        let kind = [PackKind::Media, PackKind::Text].into_iter().find(|it| it.as_str() == name);
        let kind = kind.ok_or(DecodeError::Field("kind"))?;
        let parts = Self::parts_of(fields).ok_or(DecodeError::Field("parts"))?;
        let values = serde_json::from_str::<Vec<serde_json::Value>>(reader.text("entries")?).ok();
        let values = values.filter(|values| values.len() <= ENTRIES_MAX);
        let is_inside = |Slice(part, offset, length): Slice| {
            let end = u64::from(offset) + u64::from(length);
            length > 0 && parts.get(part as usize).is_some_and(|part| end <= part.bytes)
        };
        let entries = (values.ok_or(DecodeError::Field("entries"))?.into_iter())
            .filter_map(|value| Entry::deserialize(value).ok())
            .filter(|it| it.suits(kind) && it.month() == month && it.slices().all(is_inside))
            .collect();
        Ok(Self { id, kind, month: month.to_owned(), entries, parts })
    }

    /// One part of a pack's document, without decoding its entries.
    #[must_use]
    pub fn part(fields: &Fields, number: usize) -> Option<BlobRef> {
        let Value::Array(parts) = fields.get("parts")? else { return None };
        decode_part(parts.get(number)?)
    }

    fn parts_of(fields: &Fields) -> Option<Vec<BlobRef>> {
        let Value::Array(parts) = fields.get("parts")? else { return None };
        parts.iter().map(decode_part).collect()
    }
}

fn decode_part(value: &Value) -> Option<BlobRef> {
    BlobRef::from_value(value).ok().filter(|it| it.depth == 0 && it.bytes <= PART_BYTES_MAX)
}

/// Checks only the shape, which is enough to sort and to print the text.
fn is_time(text: &str) -> bool {
    let shape =
        String::from_iter(text.chars().map(|it| if it.is_ascii_digit() { '0' } else { it }));
    let zone = shape.strip_prefix("0000-00-00T00:00:00");
    matches!(zone, Some("" | "Z" | "+00:00" | "-00:00"))
}
