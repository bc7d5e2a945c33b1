//! CardDAV (RFC 6352) and CalDAV (RFC 4791) over the collections `contacts` and `events`.
//!
//! - Syntax: `target` (URLs), `xml`, `request`, `conditions`, `multistatus`, `failure`, `versions`
//! - Queries: `filter`, `occurrences`, `reminders`
//! - Documents as resources: `resource`, `mapping`, `calendar`, `settings`, `catalog`, `change_log`
//! - Methods: `objects`, `collections`, `download`, `properties`, `reports`, `expansion`,
//!   `principals`; they do their I/O through `store`
//!
//! `docs/format/contacts-calendars.md` specifies what is stored.

mod calendar;
mod calendar_lines;
mod catalog;
mod change_log;
mod collections;
mod conditions;
mod download;
mod expansion;
mod failure;
mod filter;
mod layout;
mod mapping;
mod multistatus;
mod objects;
mod occurrences;
mod principals;
mod properties;
pub(crate) mod reminders;
mod reports;
mod request;
mod resource;
mod settings;
mod store;
mod target;
#[cfg(test)]
mod tests;
mod versions;
pub(crate) mod xml;

pub use occurrences::agenda::{AgendaEntry, agenda};
pub use request::fuzz_request;
pub(crate) use store::State;

use crate::Session;
use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use failure::{Failure, Result};
use http_body_util::{BodyExt, LengthLimitError, Limited};
use rhizome_lines::original::digest;
use store::Store;
use target::{DEFAULT, Kind, Realm, Target};

const RESOURCE_BYTES_MAX: usize = 10 << 20;
const XML_BYTES_MAX: usize = 1 << 20;

const COMPLIANCE: &str = "1, 3, extended-mkcol, addressbook, calendar-access";
const ALLOW: &str =
    "OPTIONS, GET, HEAD, PUT, DELETE, MOVE, PROPFIND, PROPPATCH, REPORT, MKCOL, MKCALENDAR";

/// The paths of the address book and the default calendar of an identity or space.
pub(crate) fn default_paths(replica: &rhizome_node::Identity) -> [String; 2] {
    let realm = Realm::of(replica);
    [Kind::Contacts, Kind::Events].map(|it| Target::Collection(it, DEFAULT.to_owned()).href(&realm))
}

/// Answers an authenticated request.
pub(crate) async fn handle(state: &State, session: &Session, request: Request) -> Response {
    let (head, body) = request.into_parts();
    let response = async {
        let realm = Realm::of(session.identity());
        let target = Target::parse(head.uri.path(), &realm).ok_or_else(Failure::not_found)?;
        // PROPPATCH refuses each property instead: macOS stops syncing after a 403.
        let reads = ["OPTIONS", "GET", "HEAD", "PROPFIND", "REPORT", "PROPPATCH"];
        let is_write = !reads.contains(&head.method.as_str());
        if target.kind().is_some_and(|kind| !kind.is_granted(session, is_write)) {
            return Err(Failure::condition("D:need-privileges"));
        }
        let limit = if head.method == "PUT" { RESOURCE_BYTES_MAX } else { XML_BYTES_MAX };
        let body = read_body(body, limit).await?;
        session.check_current()?;
        // Without an await, a client that disconnects cannot release the lock during a write.
        tokio::task::block_in_place(|| {
            let store = target.kind().map(|kind| Store::open(state, session, kind)).transpose()?;
            if is_write && store.as_ref().is_some_and(|store| !store.is_writable) {
                return Err(Failure::condition("D:need-privileges"));
            }
            dispatch(session, store.as_ref(), &target, &head, &body)
        })
    };
    let response = response.await.unwrap_or_else(IntoResponse::into_response);
    ([("dav", COMPLIANCE), ("ms-author-via", "DAV"), ("allow", ALLOW)], response).into_response()
}

fn dispatch(
    session: &Session,
    store: Option<&Store>,
    target: &Target,
    Parts { method, headers, .. }: &Parts,
    body: &[u8],
) -> Result<Response> {
    match (method.as_str(), store, target) {
        ("OPTIONS", ..) => Ok(StatusCode::OK.into_response()),
        ("PROPFIND", ..) => properties::find(session, store, target, headers, body),
        ("PROPPATCH", ..) => collections::patch(session, store, target, body),
        ("REPORT", ..) => reports::run(session, store, target, headers, body),
        ("MKCALENDAR" | "MKCOL", ..) => collections::create(store, target, method == "MKCOL", body),
        ("GET" | "HEAD", Some(store), Target::Object(_, at)) => objects::get(store, at, headers),
        ("PUT", Some(store), Target::Object(_, at)) => objects::put(store, at, headers, body),
        ("DELETE", Some(store), Target::Object(_, at)) => objects::delete(store, at, headers),
        ("MOVE", Some(store), Target::Object(_, at)) => objects::relocate(store, at, headers),
        ("DELETE", Some(store), Target::Collection(_, id)) => {
            collections::delete(store, id, headers)
        }
        ("GET" | "HEAD", Some(store), Target::Collection(_, id)) => {
            download::collection(store, id, headers)
        }
        ("GET" | "HEAD", ..) => {
            Ok("Enter this address in a contacts or calendar program.\n".into_response())
        }
        _ => Err(Failure::plain(StatusCode::METHOD_NOT_ALLOWED, "method not allowed at this URL")),
    }
}

async fn read_body(body: Body, limit: usize) -> Result<Bytes> {
    match Limited::new(body, limit).collect().await {
        Ok(body) => Ok(body.to_bytes()),
        Err(error) if error.is::<LengthLimitError>() => Err(Failure::plain(
            StatusCode::PAYLOAD_TOO_LARGE,
            format!("request body exceeds {} MiB", limit >> 20),
        )),
        Err(error) => Err(Failure::bad_request(format!("cannot read the request body: {error}"))),
    }
}

fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}
