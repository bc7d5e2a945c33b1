//! Dead properties, stored by file id so that they follow edits and moves.
//! See `docs/format/dav.md`.

use crate::Session;
use crate::groupware::xml;
use dav_server::fs::DavProp;
use rhizome_api::files::Entry;
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{Batch, Documents, Mutation};
use rhizome_files::{APP, FOLDERS, FileId, FolderId};
use rhizome_handlers::Platform;
use rhizome_handlers::files::{Stored, Versions};
use rhizome_handlers::write;
use rhizome_request::api_error;
use rhizome_schema::{DocPath, Fields, Value};

const VERSION: Value = Value::Int(1);

/// Listings repeat the properties of every file.
const BYTES_MAX: usize = 64 << 10;

pub(super) fn read(
    session: &Session,
    folder: FolderId,
    entry: &Entry,
) -> Result<Vec<DavProp>, ApiError> {
    let replica: &dyn Platform = &**session.identity();
    let Some(path) = document(replica, folder, entry)? else { return Ok(Vec::new()) };
    Ok(decode(&load(replica, &path)?))
}

/// Sets (`true`) and removes properties, in order and atomically.
pub(super) async fn patch(
    session: &Session,
    folder: FolderId,
    entry: &Entry,
    changes: &[(bool, DavProp)],
) -> Result<(), ApiError> {
    session.context().check_write(APP, &folder.versions())?;
    let replica: &dyn Platform = &**session.identity();
    let path = document(replica, folder, entry)?;
    let path = path.ok_or_else(|| ApiError::new(Problem::ABORTED, "the file was removed"))?;
    let before = load(replica, &path)?;
    let mut fields = before.clone();
    for (is_set, property) in changes {
        match property.xml.as_deref().filter(|_| *is_set) {
            Some(xml) => fields.insert(key(property), (&*String::from_utf8_lossy(xml)).into()),
            None => fields.remove(&key(property)),
        };
    }
    if fields == before {
        return Ok(());
    }
    if Value::fields_size(&fields) > BYTES_MAX {
        return Err(ApiError::new(Problem::TOO_LARGE, "the file's properties exceed 64 KiB"));
    }
    if fields.insert("v".to_owned(), VERSION).is_some_and(|version| version != VERSION) {
        return Err(ApiError::new(Problem::FORMAT, "a newer version wrote these properties"));
    }
    write::save(replica, APP, &Batch::new(vec![Mutation::set(path, fields)])).await.map(drop)
}

/// Completes the responses to a PROPFIND that names no property, which must have a status too.
pub(super) fn with_status(multistatus: &str) -> String {
    let completed = "</D:href><D:propstat><D:prop></D:prop>\
                     <D:status>HTTP/1.1 200 OK</D:status></D:propstat></D:response>";
    multistatus.replace("</D:href></D:response>", completed)
}

/// `None` for a directory without a version.
fn document(
    replica: &dyn Platform,
    folder: FolderId,
    entry: &Entry,
) -> Result<Option<DocPath>, ApiError> {
    let stored = entry.version.parse().ok().map(|id| Versions::new(replica, folder).get(id));
    let file = match stored.transpose()? {
        Some(Stored::Version(version)) => version.file,
        _ if entry.path.is_empty() => FileId([0; 16]),
        _ => return Ok(None),
    };
    rhizome_request::document(&format!("{FOLDERS}/{folder}/properties/{file}")).map(Some)
}

fn load(replica: &dyn Platform, path: &DocPath) -> Result<Fields, ApiError> {
    let found = Documents::new(APP).get(replica.index(), path);
    let found = found.map_err(|error| api_error::documents(&error))?;
    Ok(found.map(|document| Fields::clone(&document.fields)).unwrap_or_default())
}

fn key(property: &DavProp) -> String {
    format!("{{{}}}{}", property.namespace.as_deref().unwrap_or_default(), property.name)
}

/// Any writer of a space can store these fields, so the XML is checked like a request's.
fn decode(fields: &Fields) -> Vec<DavProp> {
    let property = |key: &str, value: &Value| {
        let (namespace, name) = key.strip_prefix('{')?.rsplit_once('}')?;
        let Value::Text(text) = value else { return None };
        let namespace = (!namespace.is_empty()).then(|| namespace.to_owned());
        let xml = Some(text.as_bytes().to_vec());
        xml::is_valid(text.as_bytes()).then(|| DavProp {
            name: name.to_owned(),
            prefix: None,
            namespace,
            xml,
        })
    };
    let is_known = fields.get("v") == Some(&VERSION);
    fields.iter().filter(|_| is_known).filter_map(|(key, value)| property(key, value)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_1_reads_back() {
        let fixture = include_str!("../../fixtures/dav-properties-v1.json");
        let json: serde_json::Map<_, _> = serde_json::from_str(fixture).unwrap();
        let mut fields = Fields::new();
        for (key, value) in json {
            let number = value.as_i64().map(Value::Int);
            fields.insert(key, number.unwrap_or_else(|| value.as_str().unwrap().into()));
        }
        assert_eq!(Vec::from_iter(decode(&fields).iter().map(key)), ["{urn:example}colour"]);
    }
}
