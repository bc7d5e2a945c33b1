//! The ways in which clients state the modification time of a file. WebDAV has no standard one.

use super::location::Location;
use super::request::text;
use super::storage;
use crate::Session;
use crate::groupware::xml::{Element, escape};
use axum::http::HeaderMap;
use dav_server::davpath::DavPath;
use jiff::fmt::rfc2822::DateTimeParser;
use jiff::{SignedDuration, Timestamp};
use rhizome_api::{ApiError, Problem};

/// Sent with a PUT by rclone and by the clients of ownCloud and Nextcloud.
pub(super) const HEADER: &str = "x-oc-mtime";

/// The library accepts and discards the four properties of Windows that start like this.
const WINDOWS: &str = "{urn:schemas-microsoft-com:}Win32";

/// A PROPPATCH that sets the modification time.
pub(super) struct TimePatch {
    mtime_ms: i64,
    /// Its properties as empty elements, if they are all about times.
    only_times: Option<String>,
}

pub(super) fn of_upload(headers: &HeaderMap) -> Result<Option<i64>, ApiError> {
    text(headers, HEADER).map(parse_ms).transpose()
}

impl TimePatch {
    pub fn of(update: &Element) -> Result<Option<Self>, ApiError> {
        let lists = update.all("D:set").flat_map(|it| it.all("D:prop"));
        let properties = Vec::from_iter(lists.flat_map(|it| &it.children));
        let Some(time) = properties.iter().rfind(|it| is_time(it)) else { return Ok(None) };
        let is_only = update.child("D:remove").is_none()
            && properties.iter().all(|it| is_time(it) || it.name.starts_with(WINDOWS));
        let names = properties.iter().map(|it| Element::named(&it.name).to_xml());
        Ok(Some(Self {
            mtime_ms: parse_ms(&time.text)?,
            only_times: is_only.then(|| names.collect()),
        }))
    }

    /// Sets the time, and returns the response. `multistatus` is the library's, which has checked
    /// the conditions and locks, and refuses every time property but that of Windows.
    pub async fn apply(
        self,
        session: &Session,
        path: &DavPath,
        multistatus: String,
    ) -> Result<String, ApiError> {
        if self.only_times.is_none() && multistatus.contains("<D:status>HTTP/1.1 4") {
            return Ok(multistatus);
        }
        let at = Location::in_folder(session, path)?;
        // A synced folder itself has no time.
        if at.path.is_some() {
            let entry = match storage::stat(session, &at).await? {
                Some(entry) if entry.version.is_empty() => {
                    storage::create_directory(session, &at).await?
                }
                Some(entry) => entry,
                None => return Err(ApiError::new(Problem::ABORTED, "the file was removed")),
            };
            storage::set_modified(session, &at, &entry, self.mtime_ms).await?;
        }
        let href = escape(&path.with_prefix().as_url_string());
        Ok(self.only_times.map_or(multistatus, |names| {
            format!(
                "<?xml version=\"1.0\" encoding=\"utf-8\"?><D:multistatus xmlns:D=\"DAV:\">\
                 <D:response><D:href>{href}</D:href><D:propstat><D:prop>{names}</D:prop>\
                 <D:status>HTTP/1.1 200 OK</D:status></D:propstat></D:response></D:multistatus>"
            )
        }))
    }
}

fn is_time(property: &Element) -> bool {
    matches!(&*property.name, "D:lastmodified" | "D:getlastmodified")
        || property.name.strip_prefix(WINDOWS) == Some("LastModifiedTime")
}

/// Reads an HTTP date, or seconds since 1970 with an optional fraction.
fn parse_ms(text: &str) -> Result<i64, ApiError> {
    let text = text.trim();
    let seconds = text.parse().ok().and_then(|it| SignedDuration::try_from_secs_f64(it).ok());
    let time = match seconds {
        Some(seconds) => Timestamp::from_duration(seconds).ok(),
        None => DateTimeParser::new().relaxed_weekday(true).parse_timestamp(text).ok(),
    };
    time.map(Timestamp::as_millisecond).ok_or_else(|| {
        let message = "invalid modification time: use an HTTP date, or seconds since 1970";
        ApiError::new(Problem::INVALID, message)
    })
}
