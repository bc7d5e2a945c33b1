//! The reports that search for users (RFC 3744, 9.4 and 9.5), which Apple's programs send when they
//! add an account. An account sees only itself.

use super::failure::Result;
use super::multistatus::Multistatus;
use super::properties;
use super::request::Selection;
use super::target::Target;
use super::xml::{Element, document, tag};
use crate::Session;
use axum::http::StatusCode;
use axum::response::Response;

pub(super) fn searchable_properties() -> Response {
    let property = "<D:prop><D:displayname/></D:prop>\
                    <D:description xml:lang=\"en\">User name</D:description>";
    let content = tag("D:principal-search-property", property);
    document(StatusCode::OK, "D:principal-search-property-set", content)
}

pub(super) fn search(session: &Session, request: &Element) -> Result<Response> {
    let name = session.username().to_lowercase();
    let matches = |search: &Element| {
        let text = search.child("D:match").map_or("", |it| it.text.trim());
        search.child("D:prop").is_some_and(|it| it.child("D:displayname").is_some())
            && name.contains(&text.to_lowercase())
    };
    let mut searches = request.all("D:property-search");
    let is_found = match request.attribute("test") {
        Some("anyof") => searches.any(matches),
        _ => searches.all(matches),
    };
    if !is_found {
        return Ok(Multistatus::default().finish());
    }
    Ok(properties::list(session, None, &Target::Principal, false, &Selection::of(request)?)?
        .finish())
}
