//! UnixFS files and directories, written in the profile `unixfs-v1-2025`.

mod build;
pub(crate) mod entity;
pub(crate) mod hamt;
mod read;

pub use build::{FileBuilder, directory, file, symlink};
pub use read::{Kind, list, read, resolve, stat};

use crate::Cid;

/// Size of each chunk of a file but the last.
pub const CHUNK_BYTES: usize = 1 << 20;

/// A reference to a file, directory or symbolic link.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Link {
    /// Its root block.
    pub cid: Cid,
    /// The total size of its blocks (`Tsize`). In untrusted content this is only a claim.
    pub dag_bytes: u64,
}

#[cfg(test)]
pub(crate) mod tests;
