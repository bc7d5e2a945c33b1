//! One version of a file, and its document `folders/ID/versions/ID`.
//!
//! Only `from` and `until` change after a version is written, and they only decrease, so writes
//! from different devices commute.

use crate::decode::{DecodeError, Reader};
use crate::{Digest, FORMAT_VERSION, FileId, RelPath, VersionId, conflict_path};
use rhizome_schema::{BlobRef, Fields, Value};
use serde::{Deserialize, Serialize};

/// The `until` of a current version: the largest integer that JavaScript represents exactly.
pub const UNTIL_MAX: u64 = (1 << 53) - 1;

/// The most parents of a version. It bounds the work that a hostile document can cause.
pub const PARENTS_MAX: usize = 64;

/// The longest device name that is read from a version.
const DEVICE_BYTES_MAX: usize = 255;

/// What a version puts at its path.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// A regular file.
    File,
    /// A directory. It has no contents. A directory that contains a file exists without a version.
    Directory,
    /// A symbolic link. Its contents are the target.
    Symlink,
}

/// One state of a file. Times are Unix milliseconds.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Version {
    /// The document id.
    pub id: VersionId,
    /// The file, which stays the same across renames.
    pub file: FileId,
    /// The versions that its author saw and replaced.
    pub parents: Vec<VersionId>,
    /// Where the file is.
    pub path: RelPath,
    /// What it is.
    pub kind: Kind,
    /// The contents, as an attachment. It may be `None` only if `size` is 0.
    pub content: Option<BlobRef>,
    /// The length of the contents, in bytes.
    pub size: u64,
    /// The hash of the contents, as claimed by the author. Verify it when reading them.
    pub sha256: Digest,
    /// The file's modification time.
    pub mtime_ms: i64,
    /// Whether the file is executable.
    pub executable: bool,
    /// Whether only its owner may access the file or directory.
    pub private: bool,
    /// The name that the author's device had then. Conflict names use it.
    pub device: String,
    /// When it became current, by its author's clock.
    pub from_ms: u64,
    /// When it was replaced or deleted, or [`UNTIL_MAX`] while it is current.
    pub until_ms: u64,
}

impl Kind {
    /// The value of the field `kind`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::File => "file",
            Self::Directory => "directory",
            Self::Symlink => "symlink",
        }
    }
}

impl Version {
    /// Whether it has not been replaced or deleted.
    #[must_use]
    pub fn is_current(&self) -> bool {
        self.until_ms >= UNTIL_MAX
    }

    /// Whether it was current at a time. Wrong clocks can mislead this.
    #[must_use]
    pub fn was_current_at(&self, at_ms: u64) -> bool {
        self.from_ms <= at_ms && (at_ms < self.until_ms || self.is_current())
    }

    /// Whether both have the same kind and contents.
    #[must_use]
    pub fn has_same_contents(&self, other: &Self) -> bool {
        self.kind == other.kind && self.sha256 == other.sha256
    }

    /// The path of this version's conflict copy.
    #[must_use]
    pub fn conflict_path(&self) -> RelPath {
        conflict_path(&self.path, &self.device, self.id)
    }

    /// The fields that never change: all but `from` and `until`, which writers lower with
    /// `FieldOp::Minimum`.
    #[must_use]
    pub fn to_fields(&self) -> Fields {
        let parents = self.parents.iter().map(|parent| parent.to_string().into()).collect();
        let mut fields = Fields::new();
        let mut put = |name: &str, value: Value| fields.insert(name.to_owned(), value);
        put("v", Value::Int(FORMAT_VERSION));
        put("file", self.file.to_string().into());
        put("parents", Value::Array(parents));
        put("path", self.path.as_str().into());
        put("kind", self.kind.as_str().into());
        put("content", self.content.as_ref().map_or(Value::Null, BlobRef::to_value));
        put("size", Value::Int(i64::try_from(self.size).unwrap_or(i64::MAX)));
        put("sha256", self.sha256.to_string().into());
        put("mtime", Value::Int(self.mtime_ms));
        put("executable", self.executable.into());
        if self.private {
            put("private", true.into());
        }
        put("device", self.device.as_str().into());
        fields
    }

    /// Reads the document with the id `id`. Unknown fields are ignored, and invalid `mtime`,
    /// `executable`, `private`, `device` and `from` fields fall back to zero values.
    ///
    /// # Errors
    ///
    /// Fails if the format is unknown, the path is unsafe, or any other field is invalid.
    pub fn from_fields(id: &str, fields: &Fields) -> Result<Self, DecodeError> {
        let reader = Reader::new(fields)?;
        let written = reader.text("path")?;
        let path = RelPath::parse(written).map_err(DecodeError::Path)?;
        // Lookups compare stored bytes, so they would miss a path that is not in NFC.
        if path.as_str() != written {
            return Err(DecodeError::Field("path"));
        }
        let kind = reader.text("kind")?;
        let kinds = [Kind::File, Kind::Directory, Kind::Symlink];
        let kind = kinds.into_iter().find(|known| known.as_str() == kind);
        let kind = kind.ok_or(DecodeError::Field("kind"))?;
        let size = reader.unsigned("size")?;
        let content = fields.get("content").and_then(|value| BlobRef::from_value(value).ok());
        let has_size = content.as_ref().map_or(0, |content| content.bytes) == size;
        if !has_size || (kind == Kind::Directory && size > 0) {
            return Err(DecodeError::Field("content"));
        }
        let device = reader.text("device").unwrap_or_default();
        Ok(Self {
            id: id.parse().map_err(|_| DecodeError::Field("id"))?,
            file: reader.text("file")?.parse().map_err(|_| DecodeError::Field("file"))?,
            parents: parents(fields).ok_or(DecodeError::Field("parents"))?,
            path,
            kind,
            content,
            size,
            sha256: reader.text("sha256")?.parse().map_err(|_| DecodeError::Field("sha256"))?,
            mtime_ms: reader.int("mtime").unwrap_or_default(),
            executable: kind == Kind::File && reader.flag("executable"),
            private: kind != Kind::Symlink && reader.flag("private"),
            device: device[..device.floor_char_boundary(DEVICE_BYTES_MAX)].to_owned(),
            from_ms: reader.unsigned("from").unwrap_or_default().min(UNTIL_MAX),
            until_ms: reader.unsigned("until")?.min(UNTIL_MAX),
        })
    }
}

fn parents(fields: &Fields) -> Option<Vec<VersionId>> {
    let id = |value: &Value| match value {
        Value::Text(text) => text.parse().ok(),
        _ => None,
    };
    match fields.get("parents")? {
        Value::Array(items) if items.len() <= PARENTS_MAX => items.iter().map(id).collect(),
        _ => None,
    }
}
