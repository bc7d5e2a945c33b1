//! Paths inside a UnixFS tree.

use crate::error::{Error, at_most, malformed};
use std::fmt;
use std::str::FromStr;

const SEGMENTS_MAX: u64 = 64;
/// Fits 255 characters, the limit of common file systems, in UTF-8.
const NAME_BYTES_MAX: u64 = 1024;

/// A validated relative path. The default is the root.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Path(Vec<String>);

impl Path {
    /// The entry names, from the root down.
    #[must_use]
    pub fn segments(&self) -> &[String] {
        &self.0
    }
}

/// Parses text that is already percent-decoded. Empty segments are ignored.
impl FromStr for Path {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let mut segments = Vec::new();
        for name in text.split('/').filter(|name| !name.is_empty()) {
            check_name(name)?;
            segments.push(name.to_owned());
            at_most("path depth", segments.len() as u64, SEGMENTS_MAX)?;
        }
        Ok(Self(segments))
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.join("/"))
    }
}

/// Rejects entry names that are not a single path segment.
pub(crate) fn check_name(name: &str) -> Result<(), Error> {
    if matches!(name, "" | "." | "..") || name.contains(['/', '\0']) {
        return Err(malformed("file name", "it is empty, `.` or `..`, or contains `/` or NUL"));
    }
    at_most("file name length", name.len() as u64, NAME_BYTES_MAX)
}
