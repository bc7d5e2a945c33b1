//! GET of a whole calendar or address book, as one file.

use super::failure::{Failure, Result};
use super::multistatus::RESPONSE_BYTES_MAX;
use super::store::Store;
use super::target::Kind;
use super::versions::Accepted;
use super::{conditions, objects};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use rhizome_import::{CalendarWriter, read_icalendar};

pub(super) fn collection(store: &Store, id: &str, headers: &HeaderMap) -> Result<Response> {
    let locked = store.lock()?;
    let name = locked.calendar(id)?.ok_or_else(Failure::not_found)?.name;
    let (token, entries) = (locked.log().token(id), Vec::from_iter(locked.catalog().list(id)));
    drop(locked);
    if conditions::is_unmodified(headers, Some(&token))? {
        return Ok((StatusCode::NOT_MODIFIED, objects::etag(&token)).into_response());
    }
    let accepted = Accepted::of(headers, None);
    let (mut cards, mut calendar, mut bytes) = (String::new(), CalendarWriter::default(), 0);
    for (_, entry) in entries {
        let Some((text, _)) = store.content(&entry)? else { continue };
        bytes += text.len();
        if bytes > RESPONSE_BYTES_MAX {
            let message = "the collection is too large for one file; use `rhizome export`";
            return Err(Failure::plain(StatusCode::INSUFFICIENT_STORAGE, message));
        }
        match store.kind {
            Kind::Contacts => cards.extend([accepted.apply(store.kind, text).trim(), "\r\n"]),
            Kind::Events => add(&mut calendar, &entry.uid, &text)?,
        }
    }
    let text = store.kind.pick(cards, calendar.finish(name.as_deref()));
    Ok(objects::content(store.kind, &token, text))
}

/// The writer keeps apart the zones that two events define differently under one name.
fn add(calendar: &mut CalendarWriter, uid: &str, text: &str) -> Result<()> {
    let resource = read_icalendar(text.as_bytes(), "").map_err(|error| {
        Failure::plain(StatusCode::INTERNAL_SERVER_ERROR, format!("cannot read {uid}: {error}"))
    })?;
    for item in resource.items {
        let file = |index: usize| Some(item.attachments.get(index)?.embedded.as_deref()?.to_vec());
        calendar.add(uid, &item.fields, &file);
    }
    Ok(())
}
