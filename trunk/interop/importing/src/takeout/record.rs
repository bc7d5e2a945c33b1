//! `imports/<batch>/files/<id>`: the file versions that a batch wrote. See `docs/format/import.md`.

use crate::ledger::{self, text};
use rhizome_api::{ApiError, Problem};
use rhizome_files::{Digest, FileId, FolderId, RelPath, Version, VersionId};
use rhizome_handlers::files::{Stored, Versions};
use rhizome_node::Identity;
use rhizome_schema::{CollectionPath, DocPath, Fields, Value};

/// The versions of one commit. The record is written first, so some may not exist.
pub struct Record {
    pub folder: FolderId,
    pub files: Vec<Written>,
}

/// One version.
pub struct Written {
    /// The file's path in the Takeout.
    pub source: String,
    pub version: VersionId,
    pub file: FileId,
    pub path: RelPath,
    pub sha256: Digest,
    /// The earlier path and modification time of a file that the batch moved.
    pub before: Option<(RelPath, i64)>,
}

impl Written {
    pub fn new(source: &str, version: &Version, parent: Option<&Version>) -> Self {
        Self {
            source: source.to_owned(),
            version: version.id,
            file: version.file,
            path: version.path.clone(),
            sha256: version.sha256,
            before: parent.map(|parent| (parent.path.clone(), parent.mtime_ms)),
        }
    }

    fn to_value(&self) -> Value {
        let texts = [
            ("source", self.source.clone()),
            ("version", self.version.to_string()),
            ("file", self.file.to_string()),
            ("path", self.path.to_string()),
            ("sha256", self.sha256.to_string()),
        ];
        let mut fields = Fields::from(texts.map(|(name, text)| (name.to_owned(), text.into())));
        if let Some((path, mtime_ms)) = &self.before {
            fields.insert("beforePath".to_owned(), path.as_str().into());
            fields.insert("beforeMtime".to_owned(), Value::Int(*mtime_ms));
        }
        Value::Map(fields)
    }

    fn from_value(value: &Value) -> Option<Self> {
        let Value::Map(fields) = value else { return None };
        let before = match fields.get("beforeMtime") {
            Some(Value::Int(ms)) => Some((text(fields, "beforePath")?.parse().ok()?, *ms)),
            _ => None,
        };
        Some(Self {
            source: text(fields, "source")?.to_owned(),
            version: text(fields, "version")?.parse().ok()?,
            file: text(fields, "file")?.parse().ok()?,
            path: text(fields, "path")?.parse().ok()?,
            sha256: text(fields, "sha256")?.parse().ok()?,
            before,
        })
    }
}

impl Record {
    pub fn to_fields(&self) -> Fields {
        Fields::from([
            ("v".to_owned(), Value::Int(1)),
            ("folder".to_owned(), self.folder.to_string().into()),
            ("files".to_owned(), Value::Array(self.files.iter().map(Written::to_value).collect())),
        ])
    }

    fn from_fields(fields: &Fields) -> Option<Self> {
        let (Value::Int(1), Value::Array(files)) = (fields.get("v")?, fields.get("files")?) else {
            return None;
        };
        let files = files.iter().map(Written::from_value).collect::<Option<_>>()?;
        Some(Self { folder: text(fields, "folder")?.parse().ok()?, files })
    }
}

pub fn collection(batch: &str) -> Result<CollectionPath, ApiError> {
    rhizome_request::collection(&format!("{}/files", ledger::batch_document(batch)?.as_str()))
}

/// The records of a batch, oldest first.
pub fn read(identity: &Identity, batch: &str) -> Result<Vec<(DocPath, Record)>, ApiError> {
    let mut records = Vec::new();
    for (path, fields) in crate::calendars::documents(identity, &collection(batch)?)? {
        let Some(record) = Record::from_fields(&fields) else {
            let message = format!("cannot read `{path}`: the import record has an unknown format");
            return Err(ApiError::new(Problem::FORMAT, message));
        };
        records.push((path, record));
    }
    Ok(records)
}

/// How many files a batch stored, and how many it moved.
pub fn counts(identity: &Identity, batch: &str) -> Result<(u64, u64), ApiError> {
    let (mut stored, mut moved) = (0, 0);
    for (_, record) in read(identity, batch)? {
        for file in record.files {
            if Versions::new(identity, record.folder).get(file.version)? != Stored::Absent {
                *if file.before.is_some() { &mut moved } else { &mut stored } += 1;
            }
        }
    }
    Ok((stored, moved))
}
