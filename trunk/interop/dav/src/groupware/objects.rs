//! GET, PUT, DELETE and MOVE of a card or calendar object.

use super::calendar::Calendar;
use super::failure::{Failure, Result};
use super::mapping::{Upload, mutations, placed};
use super::resource::{Document, HREF, PLACEMENT, Resource};
use super::store::{Locked, Store, Writer};
use super::target::{Kind, Location, Target};
use super::versions::Accepted;
use super::xml::tag;
use super::{conditions, digest, header};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use rhizome_doc::Mutation;
use rhizome_import::Component;
use rhizome_schema::{DOCUMENT_BYTES_MAX, Fields, Value};
use std::sync::Arc;

/// eM Client adds this to the UID of a card that it edits.
const UUID_SCHEME: &str = "urn:uuid:";

pub(super) fn get(store: &Store, at: &Location, headers: &HeaderMap) -> Result<Response> {
    let entry = store.lock()?.catalog().get(at).ok_or_else(Failure::not_found)?;
    let (text, version) = store.content(&entry)?.ok_or_else(Failure::not_found)?;
    if conditions::is_unmodified(headers, Some(&version.etag))? {
        return Ok((StatusCode::NOT_MODIFIED, etag(&version.etag)).into_response());
    }
    Ok(content(store.kind, &version.etag, Accepted::of(headers, None).apply(store.kind, text)))
}

/// The response to a GET. Every vCard version has the ETag that listings show.
pub(super) fn content(kind: Kind, version: &str, text: String) -> Response {
    let headers = [("content-type", kind.media_type()), ("vary", "Accept, User-Agent")];
    (etag(version), headers, text).into_response()
}

pub(super) fn put(
    store: &Store,
    at: &Location,
    headers: &HeaderMap,
    body: &[u8],
) -> Result<Response> {
    let (kind, upload) = (store.kind, Upload::parse(store.kind, body)?);
    let mut locked = store.lock_for_write()?;
    let calendar = destination(&locked, at, &upload.object)?;
    let old = checked(store, &locked, at, headers)?;
    let is_renamed = old.as_ref().is_some_and(|old| old.uid != upload.uid);
    if old.as_ref().is_some_and(|old| bare_uid(&old.uid) != bare_uid(&upload.uid)) {
        return Err(uid_conflict(store, at));
    }
    let bare = bare_uid(&upload.uid);
    let spellings = [upload.uid.clone(), bare.to_owned(), format!("{UUID_SCHEME}{bare}")];
    let mut holders = spellings.iter().filter_map(|it| locked.catalog().find(&at.collection, it));
    if let Some(holder) = holders.find(|it| it != at).filter(|_| old.is_none() || is_renamed) {
        return Err(uid_conflict(store, &holder));
    }
    let old = old.map(|it| it.documents).unwrap_or_default();
    let placement = old.first().map_or_else(|| calendar.placement(kind, &at.name), placement_of);
    let mut writer = Writer::new(store);
    let mut new = upload.documents(&old, &placement, &mut writer)?;
    // Without `href`, the resource's name would follow its UID.
    for document in new.iter_mut().filter(|_| is_renamed) {
        let texts = [("uid", &upload.uid), (HREF, &at.name)];
        let fields = texts.map(|(name, text)| (name.to_owned(), Value::Text(text.clone())));
        Arc::make_mut(&mut document.fields).extend(fields);
    }
    if new.iter().any(|it| Value::fields_size(&it.fields) > DOCUMENT_BYTES_MAX) {
        let message = "the properties exceed 1 MiB, not counting attachments and notes";
        return Err(Failure::plain(StatusCode::PAYLOAD_TOO_LARGE, message));
    }
    writer.pin()?;
    locked.write(mutations(&old, &new)?)?;
    let status = if old.is_empty() { StatusCode::CREATED } else { StatusCode::NO_CONTENT };
    // Without an ETag, the client fetches the resource with its added zones (RFC 4791, 5.3.4).
    let is_verbatim = Resource::completed(kind, &String::from_utf8_lossy(body)).is_none();
    Ok((status, is_verbatim.then(|| etag(&digest(body))), ()).into_response())
}

pub(super) fn delete(store: &Store, at: &Location, headers: &HeaderMap) -> Result<Response> {
    let mut locked = store.lock_for_write()?;
    locked.catalog().get(at).ok_or_else(Failure::not_found)?;
    let old = checked(store, &locked, at, headers)?.ok_or_else(Failure::not_found)?;
    remove(&mut locked, at, mutations(&old.documents, &[])?)?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// MOVE. The documents keep their ids and history. It never replaces another resource.
pub(super) fn relocate(store: &Store, from: &Location, headers: &HeaderMap) -> Result<Response> {
    let to = match header(headers, "destination").and_then(|it| Target::parse(it, &store.realm)) {
        Some(Target::Object(kind, to)) if kind == store.kind => to,
        _ => return Err(Failure::plain(StatusCode::FORBIDDEN, "invalid destination")),
    };
    let mut locked = store.lock_for_write()?;
    let old = checked(store, &locked, from, headers)?.ok_or_else(Failure::not_found)?;
    let object = old.outline().as_deref().and_then(Component::parse).unwrap_or_default();
    let placement = destination(&locked, &to, &object)?.placement(store.kind, &to.name);
    if locked.catalog().get(&to).is_some() {
        return Err(conditions::failed());
    }
    if let Some(holder) = locked.catalog().find(&to.collection, &old.uid).filter(|it| it != from) {
        return Err(uid_conflict(store, &holder));
    }
    remove(&mut locked, from, placed(&old.documents, &placement)?)?;
    Ok(StatusCode::CREATED.into_response())
}

/// The resource that a write replaces, if the request's conditions hold.
fn checked(
    store: &Store,
    locked: &Locked<'_>,
    at: &Location,
    headers: &HeaderMap,
) -> Result<Option<Resource>> {
    let found = locked.catalog().get(at).map(|entry| store.resource(&entry)).transpose()?.flatten();
    conditions::check(headers, found.as_ref().map(|(_, version)| &*version.etag))?;
    Ok(found.map(|(resource, _)| resource))
}

fn destination(locked: &Locked<'_>, at: &Location, object: &Component) -> Result<Calendar> {
    match locked.calendar(&at.collection)? {
        Some(calendar) if calendar.accepts(object) => Ok(calendar),
        Some(_) => Err(Failure::condition("C:supported-calendar-component")),
        None => Err(Failure::plain(StatusCode::CONFLICT, "the collection does not exist")),
    }
}

/// Writes mutations that take a resource out of its collection.
fn remove(locked: &mut Locked<'_>, at: &Location, mut mutations: Vec<Mutation>) -> Result<()> {
    if let Some(calendar) = locked.calendar(&at.collection)? {
        mutations.extend(calendar.preserve()?);
    }
    locked.write(mutations)
}

fn placement_of(document: &Document) -> Fields {
    let field = |name: &str| Some((name.to_owned(), document.fields.get(name)?.clone()));
    PLACEMENT.into_iter().filter_map(field).collect()
}

fn bare_uid(uid: &str) -> &str {
    match uid.split_at_checked(UUID_SCHEME.len()) {
        Some((scheme, rest)) if scheme.eq_ignore_ascii_case(UUID_SCHEME) => rest,
        _ => uid,
    }
}

fn uid_conflict(Store { kind, realm, .. }: &Store, holder: &Location) -> Failure {
    let name = kind.pick("CR:no-uid-conflict", "C:no-uid-conflict");
    Failure::Conflict(tag(name, &tag("D:href", &holder.href(*kind, realm))))
}

pub(super) fn etag(etag: &str) -> [(&'static str, String); 1] {
    [("etag", format!("\"{etag}\""))]
}
