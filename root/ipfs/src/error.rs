//! Errors of parsing and traversal.

use crate::Cid;

/// Why IPFS content could not be built or read.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum Error {
    /// The source does not have a block.
    #[error("block {cid} not found")]
    Missing {
        /// The absent block.
        cid: Cid,
    },
    /// A directory has no such entry.
    #[error("no file or directory named {name:?}")]
    NotFound {
        /// The path segment.
        name: String,
    },
    /// A directory was expected.
    #[error("not a directory")]
    NotDirectory,
    /// A file was expected.
    #[error("not a file")]
    NotFile,
    /// The input violates its format.
    #[error("invalid {what}: {reason}")]
    Malformed {
        /// The format.
        what: &'static str,
        /// The violation.
        reason: &'static str,
    },
    /// The input is too large or too deep.
    #[error("{what} exceeds the limit of {max}")]
    Limit {
        /// The measured quantity.
        what: &'static str,
        /// Its limit.
        max: u64,
    },
    /// The source failed.
    #[error("cannot read block: {0}")]
    Source(String),
}

pub(crate) const fn malformed(what: &'static str, reason: &'static str) -> Error {
    Error::Malformed { what, reason }
}

pub(crate) fn at_most(what: &'static str, value: u64, max: u64) -> Result<(), Error> {
    if value > max { Err(Error::Limit { what, max }) } else { Ok(()) }
}
