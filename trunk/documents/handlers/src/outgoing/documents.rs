//! Reads the documents of the default app that name files: notes, albums and photo details.

use crate::Platform;
use rhizome_api::ApiError;
use rhizome_request::walk::Walk;
use rhizome_request::{DEFAULT_APP, api_error};
use rhizome_schema::{DocPath, Fields, Value};

pub(super) const ALBUMS: &str = "photo-albums";
/// The collection whose documents mark photos as archived.
pub const DETAILS: &str = "photo-details";

pub(super) fn text<'a>(fields: &'a Fields, name: &str) -> Option<&'a str> {
    let Value::Text(text) = fields.get(name)? else { return None };
    Some(text.as_str()).filter(|text| !text.is_empty())
}

pub(super) fn flag(fields: &Fields, name: &str) -> bool {
    fields.get(name) == Some(&Value::Bool(true))
}

pub(super) const fn map(value: &Value) -> Option<&Fields> {
    if let Value::Map(fields) = value { Some(fields) } else { None }
}

pub(super) fn list<'a>(fields: &'a Fields, name: &str) -> &'a [Value] {
    if let Some(Value::Array(items)) = fields.get(name) { items } else { &[] }
}

pub(super) fn get(replica: &dyn Platform, path: &str) -> Result<Option<Fields>, ApiError> {
    let path = rhizome_request::document(path)?;
    let found = replica.blocking(|| replica.documents(DEFAULT_APP).get(replica.index(), &path));
    Ok(found.map_err(|error| api_error::documents(&error))?.map(|it| Fields::clone(&it.fields)))
}

pub(super) fn each(
    replica: &dyn Platform,
    collection: &str,
    visit: &mut dyn FnMut(&DocPath, &Fields),
) -> Result<(), ApiError> {
    let collection = rhizome_request::collection(collection)?;
    replica.blocking(|| {
        Walk::new(replica.index(), DEFAULT_APP, Some(&collection), None).each(|path, record| {
            record.value.iter().for_each(|fields| visit(&path, fields));
            true
        })
    })
}
