//! The vCard version that a client needs (RFC 6352, 5.1.1).

use super::header;
use super::target::Kind;
use axum::http::HeaderMap;
use rhizome_import::{VcardVersion, convert_vcard};

/// Apple's programs state no version, and read only 3.0.
const APPLE_AGENTS: [&str; 6] =
    ["AddressBook", "dataaccessd", "macOS/", "iOS/", "Mac OS X/", "Mac+OS+X/"];

/// The versions that a client accepts. Without any, it gets cards as they are stored.
pub(super) struct Accepted(Vec<VcardVersion>);

impl Accepted {
    /// `stated` is the attribute `version` of a report's `address-data`.
    pub fn of(headers: &HeaderMap, stated: Option<&str>) -> Self {
        let values = headers.get_all("accept").into_iter().filter_map(|it| it.to_str().ok());
        let listed = values.flat_map(|it| it.split(',')).filter_map(version_of_range);
        let mut versions = match stated.and_then(version) {
            Some(stated) => vec![stated],
            None => listed.collect(),
        };
        let agent = header(headers, "user-agent").unwrap_or_default();
        if versions.is_empty() && APPLE_AGENTS.iter().any(|name| agent.contains(name)) {
            versions.push(VcardVersion::V3);
        }
        versions.sort_by_key(|it| *it == VcardVersion::V4);
        versions.dedup();
        Self(versions)
    }

    /// Converts a card only if the client does not accept its version.
    pub fn apply(&self, kind: Kind, text: String) -> String {
        match (kind, &self.0[..]) {
            (Kind::Contacts, [only]) => convert_vcard(&text, *only).unwrap_or(text),
            _ => text,
        }
    }
}

/// Reads one item of `Accept`, such as `text/vcard; version=3.0; q=0.5`.
fn version_of_range(range: &str) -> Option<VcardVersion> {
    let parameter = |wanted: &str| {
        let mut all = range.split(';').filter_map(|it| it.split_once('='));
        let (_, value) = all.find(|(name, _)| name.trim().eq_ignore_ascii_case(wanted))?;
        Some(value.trim().trim_matches('"'))
    };
    let is_refused = parameter("q").is_some_and(|it| it.parse() == Ok(0.0));
    version(parameter("version").filter(|_| !is_refused)?)
}

fn version(text: &str) -> Option<VcardVersion> {
    match text.trim() {
        "3.0" => Some(VcardVersion::V3),
        "4.0" => Some(VcardVersion::V4),
        _ => None,
    }
}
