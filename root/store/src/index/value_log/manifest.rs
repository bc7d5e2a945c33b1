//! Which files the value log has, how long they are, and how much of each is still pointed to.
//!
//! The manifest lies in sled and changes in one batch with the pointers, so after a crash it says
//! what the pages need. It decides which file is written and which is collected; it touches none.

use crate::index::value::Pointer;
use rhizome_block::{decode_own, encode};
use rhizome_log::IndexError;
use std::collections::BTreeMap;

/// A file is full at a quarter of all live bytes, within these bounds: a small index keeps little
/// garbage, and a large one has few files, each of which is collected in memory.
const FILE_BYTES_MIN: u64 = 2 << 20;
const FILE_BYTES_MAX: u64 = 32 << 20;

/// The files of a value log by their numbers. The highest one is written.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(in crate::index) struct Manifest(BTreeMap<u64, Usage>);

#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
struct Usage {
    bytes: u64,
    live_bytes: u64,
}

impl Manifest {
    /// Reads what [`Manifest::to_bytes`] wrote.
    pub(in crate::index) fn read(bytes: &[u8]) -> Result<Self, IndexError> {
        let files: Vec<[u64; 3]> = decode_own(bytes)
            .map_err(|error| IndexError { what: format!("value log manifest: {error}") })?;
        let file = |[number, bytes, live_bytes]: [u64; 3]| (number, Usage { bytes, live_bytes });
        Ok(Self(files.into_iter().map(file).collect()))
    }

    /// As DAG-CBOR: number, bytes and live bytes of each file.
    pub(in crate::index) fn to_bytes(&self) -> Vec<u8> {
        let files = self.0.iter().map(|(number, usage)| [*number, usage.bytes, usage.live_bytes]);
        encode(&files.collect::<Vec<_>>()).expect("numbers have a DAG-CBOR form")
    }

    /// Each file with its length.
    pub(super) fn files(&self) -> impl Iterator<Item = (u64, u64)> {
        self.0.iter().map(|(number, usage)| (*number, usage.bytes))
    }

    /// The file and offset of the next record.
    pub(super) fn head(&self) -> (u64, u64) {
        let live_bytes: u64 = self.0.values().map(|usage| usage.live_bytes).sum();
        let full = (live_bytes / 4).clamp(FILE_BYTES_MIN, FILE_BYTES_MAX);
        match self.0.last_key_value() {
            Some((number, usage)) if usage.bytes < full => (*number, usage.bytes),
            last => (last.map_or(1, |(number, _)| number + 1), 0),
        }
    }

    /// Counts records that were appended to a file.
    pub(super) fn add(&mut self, file: u64, bytes: u64, live_bytes: u64) {
        let usage = self.0.entry(file).or_default();
        usage.bytes += bytes;
        usage.live_bytes += live_bytes;
    }

    /// Counts a row as garbage.
    pub(in crate::index) fn release(&mut self, pointer: Pointer) {
        if let Some(usage) = self.0.get_mut(&pointer.file) {
            usage.live_bytes = usage.live_bytes.saturating_sub(pointer.share);
        }
    }

    /// Forgets the files to which nothing points, and returns them.
    pub(in crate::index) fn take_empty(&mut self) -> Vec<u64> {
        let empty = self.closed().filter(|(_, usage)| usage.live_bytes == 0);
        let empty: Vec<u64> = empty.map(|(number, _)| *number).collect();
        self.0.retain(|number, _| !empty.contains(number));
        empty
    }

    /// A file that is more than half garbage, with its length. So files take twice the live bytes
    /// at most, and collecting writes less than was written before.
    pub(in crate::index) fn wasteful(&self) -> Option<(u64, u64)> {
        let (number, usage) =
            self.closed().find(|(_, usage)| usage.live_bytes < usage.bytes / 2)?;
        Some((*number, usage.bytes))
    }

    /// All but the last, which stays so that no number is given twice.
    fn closed(&self) -> impl Iterator<Item = (&u64, &Usage)> {
        self.0.iter().take(self.0.len().saturating_sub(1))
    }
}
