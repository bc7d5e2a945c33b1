//! Turns the body of a PUT into mutations. Only what differs from the served text is written, so
//! that concurrent edits of other properties survive.

use super::digest;
use super::failure::{Failure, Result};
use super::resource::{Document, LAYOUT, LONG_TEXTS, ORIGINAL, PLACEMENT, Resource, recurrence_id};
use super::target::Kind;
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{FieldOp, Mutation};
use rhizome_import::{
    Component, ImportedItem, LossKind, ResourceError, read_icalendar, read_vcard, stored_value,
};
use rhizome_lines::{TIME_FIELDS, uploaded};
use rhizome_schema::{BlobRef, DocPath, FieldPath, Fields, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A larger layout is an attachment: lists load whole documents.
const LAYOUT_BYTES_MAX: usize = 8 << 10;

/// A longer text is an attachment, as in an import.
const TEXT_BYTES_MAX: usize = 96 << 10;

/// The fields that follow the upload even if it has them as they were served.
const ALWAYS_WRITTEN: [&str; 6] = ["vcard", "icalendar", "attachments", "reminders", "uid", "type"];

/// The attachments of an upload, with their contents.
type Contents = Vec<(BlobRef, Vec<u8>)>;

/// What mapping needs from the replica.
pub(super) trait Storage {
    fn exists(&self, path: &DocPath) -> Result<bool>;
    fn attach(&mut self, bytes: &[u8], media_type: &str, name: Option<&str>) -> Result<BlobRef>;
}

/// A valid body.
pub(super) struct Upload<'a> {
    pub uid: String,
    pub object: Component,
    kind: Kind,
    text: &'a str,
    items: Vec<ImportedItem>,
}

impl<'a> Upload<'a> {
    pub fn parse(kind: Kind, body: &'a [u8]) -> Result<Self> {
        let invalid = |calendar_condition, cause: &str| {
            Failure::explained(kind.pick("CR:valid-address-data", calendar_condition), cause)
        };
        let (data, resource) = ("C:valid-calendar-data", "C:valid-calendar-object-resource");
        let text = std::str::from_utf8(body).map_err(|_| invalid(data, "the text is not UTF-8"))?;
        let read = read(kind, body).map_err(|error| {
            let condition = match error {
                ResourceError::SeveralObjects => resource,
                ResourceError::UnsupportedComponent => "C:supported-calendar-component",
                _ => data,
            };
            invalid(condition, &error.to_string())
        })?;
        // Any other line that cannot be interpreted is kept, and served as it is.
        for loss in read.items.iter().flat_map(|item| &item.losses) {
            if let LossKind::Omitted(part) = &loss.what
                && ["an invalid start time", "an invalid recurrenceId time"].contains(&&**part)
            {
                return Err(invalid(data, part));
            }
        }
        let object = Component::parse(text).filter(|it| it.name == kind.pick("VCARD", "VCALENDAR"));
        let object = object.ok_or_else(|| invalid(data, "BEGIN and END lines do not match"))?;
        let uid = read.uid.ok_or_else(|| invalid(resource, "the UID is missing"))?;
        Ok(Self { uid, object, kind, text, items: read.items })
    }

    /// The documents that replace `old`. New ones get the fields of `placement`.
    pub fn documents(
        &self,
        old: &[Document],
        placement: &Fields,
        storage: &mut dyn Storage,
    ) -> Result<Vec<Document>> {
        let (mut all, mut contents) = (BTreeMap::new(), Contents::new());
        for item in &self.items {
            let fields = stored_fields(item, storage, &mut contents)?;
            if all.insert(recurrence_id(&fields), (item, fields)).is_some() {
                let cause = "two components describe the same occurrence";
                return Err(Failure::explained("C:valid-calendar-object-resource", cause));
            }
        }
        let (old, mut documents) = (predecessors(old, &all), Vec::new());
        for (occurrence, (item, mut fields)) in all {
            documents.push(match old.get(&occurrence) {
                Some(old) => self.edited(old, item, fields),
                None => {
                    fields.extend(placement.clone());
                    self.created(item, fields, storage)?
                }
            });
        }
        let mut resource = Resource::new(self.kind, &self.uid, documents);
        if let Some(first) = resource.documents.first_mut().filter(|_| self.kind == Kind::Events) {
            super::calendar_lines::store(&self.object, Arc::make_mut(&mut first.fields));
        }
        // No line refers to an attachment that the upload lacks.
        let load = |blob: &BlobRef| {
            let found = contents.iter().find(|it| it.0.link == blob.link);
            Ok(found.map(|it| it.1.clone()).unwrap_or_default())
        };
        let store = |delta: Vec<u8>| match delta.len() <= LAYOUT_BYTES_MAX {
            true => Ok(Value::Bytes(delta)),
            false => Ok(storage.attach(&delta, "application/cbor", None)?.to_value()),
        };
        let layout = resource.layout_field(self.text, &load, store)?;
        if let Some(first) = resource.documents.first_mut() {
            Arc::make_mut(&mut first.fields).insert(LAYOUT.to_owned(), layout);
        }
        Ok(resource.documents)
    }

    /// A new document has the importer's id, unless that is in use, such as in another calendar.
    fn created(&self, item: &ImportedItem, fields: Fields, to: &dyn Storage) -> Result<Document> {
        let path = |id: &str| rhizome_request::document(&format!("{}/{id}", self.kind.documents()));
        let mut document = Document { path: path(item.id.as_str())?, fields: Arc::new(fields) };
        while to.exists(&document.path)? {
            let scoped = format!("{}/{}", document.collection(self.kind, &[]), document.path.id());
            document.path = path(&digest(scoped))?;
        }
        Ok(document)
    }

    /// Keeps each field that the client returned as it was served, or never received.
    fn edited(&self, old: &Document, item: &ImportedItem, mut fields: Fields) -> Document {
        let served = Resource::new(self.kind, &self.uid, vec![old.clone()]).outline();
        let served = read(self.kind, served.unwrap_or_default().as_bytes()).ok();
        let served = served.as_ref().and_then(|it| it.items.first());
        let is_same =
            |name: &str| served.is_some_and(|it| it.fields.get(name) == item.fields.get(name));
        let is_moved = self.kind == Kind::Events && !TIME_FIELDS.into_iter().all(is_same);
        let is_kept = |name: &str| {
            let is_written = ALWAYS_WRITTEN.contains(&name) && fields.contains_key(name)
                || is_moved && TIME_FIELDS.contains(&name);
            PLACEMENT.contains(&name) || is_same(name) && !is_written
        };
        let names = old.fields.keys().chain(fields.keys());
        let names = names.filter(|name| *name != ORIGINAL && *name != LAYOUT && is_kept(name));
        for name in BTreeSet::from_iter(names.cloned()) {
            match old.fields.get(&name) {
                Some(value) => fields.insert(name, value.clone()),
                None => fields.remove(&name),
            };
        }
        let kind = self.kind.pick(rhizome_lines::Kind::Contact, rhizome_lines::Kind::Event);
        Document { path: old.path.clone(), fields: Arc::new(uploaded(kind, &old.fields, fields)) }
    }
}

/// The stored document that each uploaded occurrence continues. A client that moves a series gives
/// its exceptions new recurrence ids, in the same order.
fn predecessors<'a>(
    old: &'a [Document],
    new: &BTreeMap<Option<i64>, (&ImportedItem, Fields)>,
) -> BTreeMap<Option<i64>, &'a Document> {
    let old = BTreeMap::from_iter(old.iter().map(|it| (recurrence_id(&it.fields), it)));
    let series = old.get(&None).zip(new.get(&None));
    let is_moved = series.is_some_and(|(old, new)| old.fields.get("start") != new.1.get("start"));
    match is_moved && old.len() == new.len() && !old.keys().eq(new.keys()) {
        true => new.keys().copied().zip(old.into_values()).collect(),
        false => old,
    }
}

/// The mutations that turn the documents `old` into `new`.
pub(super) fn mutations(old: &[Document], new: &[Document]) -> Result<Vec<Mutation>> {
    let mut old = BTreeMap::from_iter(old.iter().map(|it| (it.path.id(), it)));
    let mut mutations = Vec::new();
    for Document { path, fields } in new {
        let Some(before) = old.remove(path.id()) else {
            mutations.push(Mutation::set(path.clone(), Fields::clone(fields)));
            continue;
        };
        let mut ops = Vec::new();
        for name in BTreeSet::from_iter(before.fields.keys().chain(fields.keys())) {
            if before.fields.get(name) != fields.get(name) {
                let op = fields.get(name).cloned().map_or(FieldOp::DeleteField, FieldOp::Assign);
                ops.push((field_path(vec![name.clone()])?, op));
            }
        }
        mutations.extend((!ops.is_empty()).then(|| Mutation::update(path.clone(), ops)));
    }
    mutations.extend(old.values().map(|it| Mutation::delete(it.path.clone())));
    Ok(mutations)
}

/// The mutations that give `documents` another placement.
pub(super) fn placed(documents: &[Document], placement: &Fields) -> Result<Vec<Mutation>> {
    let mut placed = documents.to_vec();
    for document in &mut placed {
        let fields = Arc::make_mut(&mut document.fields);
        fields.retain(|name, _| !PLACEMENT.contains(&name.as_str()));
        fields.extend(placement.clone());
    }
    mutations(documents, &placed)
}

pub(super) fn field_path(names: Vec<String>) -> Result<FieldPath> {
    FieldPath::new(names).map_err(|error| Failure::bad_request(error.to_string()))
}

fn read(kind: Kind, body: &[u8]) -> std::result::Result<rhizome_import::Resource, ResourceError> {
    match kind {
        Kind::Contacts => read_vcard(body, ""),
        Kind::Events => read_icalendar(body, ""),
    }
}

fn stored_fields(
    item: &ImportedItem,
    storage: &mut dyn Storage,
    contents: &mut Contents,
) -> Result<Fields> {
    let (mut blobs, mut fields) = (BTreeMap::new(), Fields::new());
    let mut attach = |bytes: &[u8], media_type: &str, name: Option<&str>| -> Result<BlobRef> {
        let blob = storage.attach(bytes, media_type, name)?;
        contents.push((blob.clone(), bytes.to_vec()));
        Ok(blob)
    };
    for file in &item.attachments {
        let Some(bytes) = &file.embedded else { continue };
        blobs.insert(file.id.clone(), attach(bytes, &file.media_type, Some(&file.name))?);
    }
    for (name, field) in &item.fields {
        let stored = match field.as_text().filter(|_| LONG_TEXTS.contains(&name.as_str())) {
            Some(text) if text.len() > TEXT_BYTES_MAX => {
                attach(text.as_bytes(), "text/plain; charset=utf-8", None)?.to_value()
            }
            _ => stored_value(field, &blobs)
                .map_err(|it| ApiError::from_error(Problem::INTERNAL, &it))?,
        };
        fields.insert(name.clone(), stored);
    }
    Ok(fields)
}
