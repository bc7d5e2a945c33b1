//! Public IPFS formats: UnixFS, bounded DAG traversal, CAR streams and IPNS records.
//!
//! Published content needs the `dag-pb` codec, which replication must never accept. This crate
//! therefore has its own [`Cid`]. See `docs/format/ipfs.md`.

pub mod car;
mod cid;
mod error;
pub mod ipns;
mod node;
mod path;
mod selection;
pub mod unixfs;
mod walk;

pub use cid::{Cid, Codec};
pub use error::Error;
pub use node::links;
pub use path::Path;
pub use selection::{ByteRange, Scope, Selection};
pub use walk::{Limits, Walk};

use std::collections::BTreeMap;

/// The largest block that is accepted, as in other IPFS implementations.
pub const BLOCK_BYTES_MAX: usize = rhizome_block::BLOCK_BYTES_READ_MAX;

/// Bytes with their CID.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Block {
    /// The CID of the bytes.
    pub cid: Cid,
    /// The content.
    pub bytes: Vec<u8>,
}

impl Block {
    /// Hashes `bytes`.
    #[must_use]
    pub fn new(codec: Codec, bytes: Vec<u8>) -> Self {
        Self { cid: Cid::of(codec, &bytes), bytes }
    }
}

/// Supplies blocks. Readers do not hash them again, so a source verifies untrusted bytes itself.
pub trait Source {
    /// Returns the content of a block.
    ///
    /// # Errors
    /// [`Error::Missing`] if the block is absent, [`Error::Source`] if it cannot be read.
    fn block(&self, cid: &Cid) -> Result<Vec<u8>, Error>;
}

impl Source for BTreeMap<Cid, Vec<u8>> {
    fn block(&self, cid: &Cid) -> Result<Vec<u8>, Error> {
        self.get(cid).cloned().ok_or(Error::Missing { cid: *cid })
    }
}

impl<F: Fn(&Cid) -> Result<Vec<u8>, Error>> Source for F {
    fn block(&self, cid: &Cid) -> Result<Vec<u8>, Error> {
        self(cid)
    }
}
