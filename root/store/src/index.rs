//! Indexes on disk: pages of rows in sled, a log of large values, a buffer, many indexes in one.
//!
//! All of them pass one suite with `rhizome_log::MemoryIndex`. What the keys mean is left to the
//! crates above; building an index again from the segments, to the replica.

mod buffered;
mod earlier_version;
mod intent;
mod page;
mod pages;
mod point_in_time;
mod prefix;
mod rewrite;
mod sled;
mod value;
mod value_log;

pub use self::sled::{SledConfig, SledIndex};
pub use buffered::{BufferedIndex, PENDING_BYTES_MAX};
pub use earlier_version::Carry;
pub use point_in_time::{Moment, PointInTime, Readers, UNDO_BYTES_MAX};
pub use prefix::PrefixIndex;

use rhizome_log::{Index, IndexError, MemoryIndex, WriteBatch};
use std::ops::Bound;

/// A key and its new value; `None` removes it.
type Change<'a> = (&'a [u8], Option<&'a [u8]>);

/// The lowest and the highest key of a scan.
type Range<'a> = (Bound<&'a [u8]>, Bound<&'a [u8]>);

/// An [`Index`] that can be told to write down what it has taken so far.
pub trait FlushIndex: Index {
    /// Writes down everything taken so far. That makes opening quicker after a crash, and promises
    /// nothing: the index may still lose its tail.
    fn flush(&self) -> Result<(), IndexError>;

    /// Applies ascending changes, one a key: all or none, after a crash too, like [`Index::write`].
    /// But readers may see it half done, because the caller hides these keys from them meanwhile.
    fn write_hidden(&self, changes: &[Change<'_>]) -> Result<(), IndexError> {
        let owned = |(key, value): &Change<'_>| (key.to_vec(), value.map(<[u8]>::to_vec));
        self.write(WriteBatch { changes: changes.iter().map(owned).collect() })
    }
}

/// It is gone with the process, whatever is done.
impl FlushIndex for MemoryIndex {
    fn flush(&self) -> Result<(), IndexError> {
        Ok(())
    }
}

#[cfg(test)]
mod suite;
#[cfg(test)]
mod tests;
