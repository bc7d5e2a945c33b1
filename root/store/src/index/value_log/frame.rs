//! A frame: neighbouring rows, compressed together and stored as one record of the value log.
//!
//! Rows repeat most of their keys, field names and stamps, so a row alone hardly compresses.

use super::damaged;
use crate::index::page::{Parts, Row, put_part};
use rhizome_log::IndexError;

/// Uncompressed size limit of a frame with several rows. Each uncached read decompresses a whole
/// frame, and doubling the limit saves only about a tenth of the disk space.
pub(super) const FRAME_BYTES_MAX: usize = 2 << 10;

/// The record key that marks a frame. In version 6 a record is one row, whose key is never empty.
pub(super) const FRAME_KEY: &[u8] = b"";

/// The uncompressed rows of a record.
pub(in crate::index) struct Frame(Vec<u8>);

impl Frame {
    /// Packs rows.
    pub(super) fn of(rows: &[Row<'_>]) -> Self {
        let mut bytes = Vec::with_capacity(rows.iter().map(row_bytes).sum());
        for (key, value) in rows {
            put_part(&mut bytes, key);
            put_part(&mut bytes, value);
        }
        Self(bytes)
    }

    /// Unpacks a record of `file`, of either version, whose checksum was verified.
    pub(super) fn from_record(record: Row<'_>, file: u64) -> Result<Self, IndexError> {
        match record {
            (FRAME_KEY, block) => lz4_flex::block::decompress_size_prepended(block)
                .map(Self)
                .map_err(|_| damaged(file)),
            row => Ok(Self::of(&[row])),
        }
    }

    /// The value of the frame's record.
    pub(super) fn compress(&self) -> Vec<u8> {
        lz4_flex::block::compress_prepend_size(&self.0)
    }

    /// The uncompressed size.
    pub(super) fn bytes(&self) -> usize {
        self.0.len()
    }

    /// The rows, in the order in which they were packed.
    pub(in crate::index) fn rows(&self) -> impl Iterator<Item = Row<'_>> {
        let mut parts = Parts(&self.0);
        std::iter::from_fn(move || parts.next().zip(parts.next()))
    }
}

/// Splits rows into the groups that share a frame.
pub(super) fn groups<'a, 'b>(mut rows: &'a [Row<'b>]) -> impl Iterator<Item = &'a [Row<'b>]> {
    std::iter::from_fn(move || {
        let mut bytes = 0;
        let fitting = rows.iter().take_while(|row| {
            bytes += row_bytes(row);
            bytes <= FRAME_BYTES_MAX
        });
        let count = fitting.count().max(1);
        rows.split_off(..count)
    })
}

/// A row's size in a frame, allowing two bytes for each length.
pub(super) fn row_bytes((key, value): &Row<'_>) -> usize {
    key.len() + value.len() + 4
}
