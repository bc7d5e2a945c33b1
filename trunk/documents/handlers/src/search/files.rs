//! Makes the current files of folders searchable by name and directory.

use crate::Platform;
use crate::files::stored_folder;
use rhizome_api::search::FileLocation;
use rhizome_doc::search::Content;
use rhizome_files::{APP, Kind, UNTIL_MAX};
use rhizome_schema::{CollectionPath, DocPath, Fields, Value};

/// The folder and path of a result, if it is a file version.
pub(super) fn location(app: &str, document: &DocPath, fields: &Fields) -> Option<FileLocation> {
    let path = current_path(fields).filter(|_| app == APP)?.to_owned();
    Some(FileLocation { folder: document.segments().nth(1)?.to_owned(), path })
}

/// Whether a collection belongs to a deleted folder.
pub(super) fn is_deleted(replica: &dyn Platform, app: &str, path: &CollectionPath) -> bool {
    let id = path.as_str().split('/').nth(1).filter(|_| app == APP).and_then(|id| id.parse().ok());
    id.is_some_and(|id| matches!(stored_folder(replica, id), Ok(Some(it)) if it.is_deleted()))
}

pub(super) fn file_content(fields: &Fields) -> Option<Content<'_>> {
    let path = current_path(fields)?;
    Some(Content { title: path.rsplit('/').next()?, texts: vec![path], tags: Vec::new() })
}

fn current_path(fields: &Fields) -> Option<&str> {
    match (fields.get("path")?, fields.get("kind")?, fields.get("until")?) {
        (Value::Text(path), Value::Text(kind), Value::Int(until)) => {
            let is_current = u64::try_from(*until) == Ok(UNTIL_MAX);
            (is_current && kind != Kind::Directory.as_str()).then_some(path)
        }
        _ => None,
    }
}
