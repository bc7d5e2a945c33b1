//! Validates a request and receives its body, before anything changes.

use super::filesystem::Intent;
use super::location::{Location, PREFIX, forbidden};
use super::modified::{self, TimePatch};
use super::{locks, upload};
use crate::Session;
use crate::groupware::xml::{self, Element};
use crate::response::{from_error, plain};
use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use dav_server::davpath::DavPath;
use dav_server::{DavMethod, DavMethodSet};
use rhizome_api::ApiError;
use rhizome_files::RelPath;
use rhizome_handlers::files;

/// The limit of `dav-server`.
const XML_BYTES_MAX: usize = 64 << 10;

pub(super) struct Checked {
    /// The request for the library. The contents of a PUT are in `intent` instead.
    pub request: Request,
    pub path: DavPath,
    pub writes: bool,
    pub intent: Intent,
    pub times: Option<TimePatch>,
}

pub(super) struct Refusal(pub Box<Response>);

impl From<ApiError> for Refusal {
    fn from(error: ApiError) -> Self {
        Self(Box::new(from_error(&error)))
    }
}

/// The supported methods.
pub(super) fn methods() -> DavMethodSet {
    use DavMethod as M;
    let mut methods = DavMethodSet::WEBDAV_RO;
    for write in [M::Put, M::Delete, M::MkCol, M::Copy, M::Move, M::PropPatch, M::Lock, M::Unlock] {
        methods.add(write);
    }
    methods
}

pub(super) async fn check(session: &Session, request: Request) -> Result<Checked, Refusal> {
    let (mut parts, body) = request.into_parts();
    let method = DavMethod::try_from(&parts.method).ok().filter(|it| methods().contains(*it));
    let method = method.ok_or_else(|| refuse(StatusCode::METHOD_NOT_ALLOWED, "unknown method"))?;
    let (path, headers) = (parse(parts.uri.path())?, &mut parts.headers);
    let writes = !DavMethodSet::WEBDAV_RO.contains(method);
    if writes {
        let folder = Location::in_folder(session, &path)?.folder;
        session.context().check_write(rhizome_files::APP, &folder.versions())?;
    }
    check_etags(headers)?;
    let mut intent = Intent::default();
    match method {
        DavMethod::Put => {
            changeable(session, &path, None)?;
            intent.mtime_ms = modified::of_upload(headers)?;
        }
        DavMethod::Delete => {
            changeable(session, &path, None)?;
            intent.removes = (text(headers, "depth") != Some("0")).then(|| path.clone());
        }
        DavMethod::Copy | DavMethod::Move => {
            intent.removes = Some(destination(session, &path, headers)?);
        }
        DavMethod::PropFind => check_depth(headers)?,
        DavMethod::Lock => locks::limit_timeout(headers),
        _ => {}
    }
    // The library would refuse the fractions that rclone sends, and times before 1970.
    headers.remove(modified::HEADER);
    headers.remove("x-oc-ctime");
    let (body, root) = if method == DavMethod::Put {
        intent.contents = upload::receive(session, headers, body).await?.into();
        (Body::empty(), Element::default())
    } else {
        read_xml(method, body).await?
    };
    let times = if method == DavMethod::PropPatch { TimePatch::of(&root)? } else { None };
    Ok(Checked { request: Request::from_parts(parts, body), path, writes, intent, times })
}

fn parse(url_path: &str) -> Result<DavPath, Refusal> {
    let mut path = DavPath::new(url_path).map_err(|_| malformed("invalid path"))?;
    path.set_prefix(PREFIX).map_err(|_| forbidden("the path is outside the folders"))?;
    Ok(path)
}

/// A location that the account may replace or remove, with everything below it, and may put
/// at `to`.
fn changeable(
    session: &Session,
    path: &DavPath,
    to: Option<&RelPath>,
) -> Result<Location, ApiError> {
    let location = Location::in_folder(session, path)?;
    let (folder, path) = location.names();
    if path.is_empty() {
        return Err(forbidden("cannot copy, move, replace or delete a whole folder"));
    }
    files::check_movable(session.context(), &folder, &path, to).map(|()| location)
}

/// The library deletes the destination first, so the rest of a COPY or MOVE must be possible.
fn destination(
    session: &Session,
    source: &DavPath,
    headers: &mut HeaderMap,
) -> Result<DavPath, Refusal> {
    let url = text(headers, "destination").filter(|url| !url.contains('#'));
    let url = url.and_then(|url| url.parse::<Uri>().ok());
    let url = url.ok_or_else(|| malformed("missing or invalid Destination header"))?;
    if !matches!(text(headers, "overwrite"), None | Some("T" | "F")) {
        return Err(malformed("the Overwrite header must be T or F"));
    }
    let host = text(headers, "host").and_then(|host| host.parse::<Uri>().ok());
    if url.host().is_some() && url.host() != host.as_ref().and_then(Uri::host) {
        return Err(refuse(StatusCode::BAD_GATEWAY, "cannot copy or move to another server"));
    }
    let path = parse(url.path())?;
    let to = changeable(session, &path, None)?;
    let from = changeable(session, source, to.path.as_ref())?;
    if from.folder != to.folder {
        return Err(refuse(StatusCode::BAD_GATEWAY, "cannot copy or move to another folder"));
    }
    if from.path.zip(to.path).is_some_and(|(a, b)| a.starts_with(&b) || b.starts_with(&a)) {
        return Err(forbidden("the source and the destination overlap").into());
    }
    // The library has another URL parser, and must use the path that was checked.
    let checked = HeaderValue::try_from(url.path()).map_err(|_| malformed("invalid path"))?;
    headers.insert("destination", checked);
    Ok(path)
}

/// The library ignores some conditions that it cannot parse, and would overwrite the file.
fn check_etags(headers: &HeaderMap) -> Result<(), Refusal> {
    let is_etag =
        |tag: &str| matches!(tag.trim().split('"').collect::<Vec<_>>()[..], ["" | "W/", _, ""]);
    let is_valid = |list: &str| list == "*" || list.split(',').all(is_etag);
    match headers.get_all(header::IF_MATCH).iter().all(|list| list.to_str().is_ok_and(is_valid)) {
        true => Ok(()),
        false => Err(refuse(StatusCode::PRECONDITION_FAILED, "If-Match needs quoted ETags")),
    }
}

/// Refuses to list a whole tree (RFC 4918, section 9.1).
fn check_depth(headers: &mut HeaderMap) -> Result<(), Refusal> {
    let depth = headers.entry("depth").or_insert(HeaderValue::from_static("1"));
    if matches!(depth.as_bytes(), b"0" | b"1") {
        return Ok(());
    }
    let body = r#"<error xmlns="DAV:"><propfind-finite-depth/></error>"#;
    let response = (StatusCode::FORBIDDEN, [(header::CONTENT_TYPE, "application/xml")], body);
    Err(Refusal(Box::new(response.into_response())))
}

/// The library's parser expands entities.
async fn read_xml(method: DavMethod, body: Body) -> Result<(Body, Element), Refusal> {
    let bytes = rhizome_http::wire::read(body, XML_BYTES_MAX).await;
    let bytes = bytes.ok_or_else(|| refuse(StatusCode::PAYLOAD_TOO_LARGE, "XML exceeds 64 KiB"))?;
    let takes_xml = matches!(method, DavMethod::PropFind | DavMethod::PropPatch | DavMethod::Lock);
    if !takes_xml || bytes.is_empty() {
        return Ok((bytes.into(), Element::default()));
    }
    let invalid = || malformed("the XML is malformed, nested too deeply, or has a DTD");
    let text = xml::decode(&bytes).ok_or_else(invalid)?.into_owned();
    let root = Element::parse(text.as_bytes()).map_err(|_| invalid())?;
    Ok((text.into(), root))
}

pub(super) fn text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).map(|value| value.to_str().unwrap_or_default())
}

fn malformed(message: &str) -> Refusal {
    refuse(StatusCode::BAD_REQUEST, message)
}

fn refuse(status: StatusCode, message: &str) -> Refusal {
    Refusal(Box::new(plain(status, message)))
}
