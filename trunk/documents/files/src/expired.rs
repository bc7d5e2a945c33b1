//! What remains of an expired version, so that a join still recognizes a copy of its file.

use crate::decode::{DecodeError, Reader};
use crate::id::derive;
use crate::{Digest, FOLDERS, FORMAT_VERSION, FolderId, Kind, RelPath, Version, VersionId};
use data_encoding::HEXLOWER;
use rhizome_schema::{CollectionPath, DocPath, Fields, Value};

const FINGERPRINT_BYTES: usize = 8;

/// A fingerprint and a version id.
const RECORD_BYTES: usize = FINGERPRINT_BYTES + 16;

/// A short hash of a path, a kind and contents.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct Fingerprint([u8; FINGERPRINT_BYTES]);

/// One record of a document in `folders/ID/expired`.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct ExpiredVersion {
    /// The fingerprint of its file.
    pub fingerprint: Fingerprint,
    /// Its id, which names its tombstone.
    pub id: VersionId,
}

impl Fingerprint {
    /// The fingerprint of a file or a link. That of a directory ignores `sha256`.
    #[must_use]
    pub fn of(path: &RelPath, kind: Kind, sha256: Digest) -> Self {
        let contents: &[u8] = if kind == Kind::Directory { &[] } else { &sha256.0 };
        let parts = [path.as_str().as_bytes(), kind.as_str().as_bytes(), contents];
        let hash = derive("rhizome fingerprint v1", &parts);
        Self(std::array::from_fn(|at| hash[at]))
    }

    /// Its bytes.
    #[must_use]
    pub const fn as_bytes(&self) -> &[u8] {
        &self.0
    }
}

impl ExpiredVersion {
    /// The most records that a writer puts into one document.
    pub const PER_DOCUMENT_MAX: usize = 2048;

    /// The record that replaces `version`.
    #[must_use]
    pub fn of(version: &Version) -> Self {
        let fingerprint = Fingerprint::of(&version.path, version.kind, version.sha256);
        Self { fingerprint, id: version.id }
    }

    /// The collection of a folder's records.
    #[must_use]
    pub fn collection(folder: FolderId) -> CollectionPath {
        CollectionPath::parse(&format!("{FOLDERS}/{folder}/expired")).expect("hex is a valid id")
    }

    /// The document that holds `records`. Its id derives from their ids, so racing devices that
    /// write one document also write the same value, and its tombstone reveals no fingerprint.
    #[must_use]
    pub fn to_document(folder: FolderId, records: &[Self]) -> (DocPath, Fields) {
        let bytes: Vec<u8> =
            records.iter().flat_map(|it| it.fingerprint.0.into_iter().chain(it.id.0)).collect();
        let ids: Vec<u8> = records.iter().flat_map(|it| it.id.0).collect();
        let id = HEXLOWER.encode(&derive("rhizome expired versions id v1", &[ids.as_slice()]));
        let path = DocPath::parse(&format!("{FOLDERS}/{folder}/expired/{id}"));
        let mut fields = Fields::new();
        fields.insert("v".to_owned(), Value::Int(FORMAT_VERSION));
        fields.insert("versions".to_owned(), Value::Bytes(bytes));
        (path.expect("hex is a valid id"), fields)
    }

    /// Reads the records of a document.
    ///
    /// # Errors
    ///
    /// Fails if the format is unknown, or `versions` is not a whole number of records.
    pub fn from_fields(fields: &Fields) -> Result<Vec<Self>, DecodeError> {
        Reader::new(fields)?;
        let record = |bytes: &[u8]| Self {
            fingerprint: Fingerprint(std::array::from_fn(|at| bytes[at])),
            id: VersionId(std::array::from_fn(|at| bytes[FINGERPRINT_BYTES + at])),
        };
        match fields.get("versions") {
            Some(Value::Bytes(bytes)) if bytes.len().is_multiple_of(RECORD_BYTES) => {
                Ok(bytes.chunks(RECORD_BYTES).map(record).collect())
            }
            _ => Err(DecodeError::Field("versions")),
        }
    }
}
