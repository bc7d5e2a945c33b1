//! The value log: large values lie in files that only grow, and pages point to them.
//!
//! sled writes, reads and caches some sixteen values at once, so it is given keys and little else
//! (key-value separation: Lu et al., *WiscKey*, FAST 2016; `docs/decision/storage.md`). Records
//! are durable before anything points to them, and each is checked when it is read. Which files
//! count is the [`Manifest`]'s to say; moving live records out of a file is left to `sled`.

mod cache;
mod frame;
mod manifest;

pub(super) use manifest::Manifest;

use super::page::{Parts, Row, put_part};
use super::value::{Pointer, Position};
use crate::Disk;
use cache::Cache;
use frame::{FRAME_KEY, Frame};
use rhizome_log::IndexError;
use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

/// Bytes of the CRC-32 that ends a record.
const CHECKSUM_BYTES: usize = 4;

/// The files of large values.
pub(super) struct ValueLog {
    disk: Arc<dyn Disk>,
    cache: Cache,
}

impl ValueLog {
    /// Makes the files of `disk` those of `manifest`: what a crash left behind it is cut. It is an
    /// error if anything is missing that pages may point to.
    pub(super) fn open(disk: Arc<dyn Disk>, manifest: &Manifest) -> Result<Self, IndexError> {
        let mut others: BTreeSet<String> = disk.list().map_err(refused)?.into_iter().collect();
        for (file, bytes) in manifest.files() {
            let name = name_of(file);
            let found = if others.remove(&name) { disk.len(&name).map_err(refused)? } else { 0 };
            if found < bytes {
                return Err(IndexError { what: format!("{name} has {found} of {bytes} bytes") });
            }
            if found > bytes {
                disk.truncate(&name, bytes).map_err(refused)?;
            }
        }
        others.iter().try_for_each(|name| disk.remove(name)).map_err(refused)?;
        Ok(Self { disk, cache: Cache::default() })
    }

    /// Appends rows with distinct keys, durably, and counts them in `manifest`.
    pub(super) fn append(
        &self,
        manifest: &mut Manifest,
        rows: &[Row<'_>],
    ) -> Result<Vec<Pointer>, IndexError> {
        if rows.is_empty() {
            return Ok(Vec::new());
        }
        let (file, start) = manifest.head();
        let (mut records, mut pointers) = (Vec::new(), Vec::with_capacity(rows.len()));
        for group in frame::groups(rows) {
            let offset = start + records.len() as u64;
            let bytes = put_record(&mut records, (FRAME_KEY, &Frame::of(group).compress()));
            let sizes = group.iter().map(|row| frame::row_bytes(row) as u64);
            let total: u64 = sizes.clone().sum();
            // Rounded up: a file whose shares add up to zero is deleted.
            let shares = sizes.map(|size| (bytes * size).div_ceil(total));
            pointers.extend(shares.map(|share| Pointer { file, offset, bytes, share }));
        }
        self.write(&name_of(file), start, &records).map_err(refused)?;
        manifest.add(file, records.len() as u64, pointers.iter().map(|at| at.share).sum());
        Ok(pointers)
    }

    fn write(&self, name: &str, start: u64, records: &[u8]) -> io::Result<()> {
        match self.disk.len(name) {
            Ok(bytes) if bytes == start => {}
            // What a write left that failed.
            Ok(_) => self.disk.truncate(name, start)?,
            Err(error) if error.kind() == io::ErrorKind::NotFound && start == 0 => {
                self.disk.create(name)?;
            }
            Err(error) => return Err(error),
        }
        self.disk.append(name, records)?;
        self.disk.sync(name)?;
        if start == 0 { self.disk.sync_dir() } else { Ok(()) }
    }

    /// The value of `key` that `pointer` names. It is an error, too, if the file was collected
    /// since the pointer was read.
    pub(super) fn read(&self, key: &[u8], pointer: Pointer) -> Result<Vec<u8>, IndexError> {
        let frame = self.frame(pointer)?;
        let row = frame.rows().find(|(found, _)| *found == key);
        row.map(|(_, value)| value.to_vec()).ok_or_else(|| damaged(pointer.file))
    }

    fn frame(&self, pointer: Pointer) -> Result<Arc<Frame>, IndexError> {
        if let Some(frame) = self.cache.get(pointer) {
            return Ok(frame);
        }
        let frame = match take_record(&self.bytes_at(pointer.position(), pointer.bytes)?) {
            Some((record, [])) => Arc::new(Frame::from_record(record, pointer.file)?),
            _ => return Err(damaged(pointer.file)),
        };
        self.cache.put(pointer, &frame);
        Ok(frame)
    }

    /// Visits every frame of a file with the given length.
    pub(super) fn scan(
        &self,
        (file, bytes): (u64, u64),
        visit: &mut dyn FnMut(Position, &Frame) -> Result<(), IndexError>,
    ) -> Result<(), IndexError> {
        let buffer = self.bytes_at((file, 0), bytes)?;
        let mut rest = buffer.as_slice();
        while !rest.is_empty() {
            let (record, behind) = take_record(rest).ok_or_else(|| damaged(file))?;
            visit((file, bytes - rest.len() as u64), &Frame::from_record(record, file)?)?;
            rest = behind;
        }
        Ok(())
    }

    /// Removes a file to which nothing points.
    pub(super) fn remove(&self, file: u64) -> Result<(), IndexError> {
        self.disk.remove(&name_of(file)).map_err(refused)
    }

    fn bytes_at(&self, (file, offset): Position, len: u64) -> Result<Vec<u8>, IndexError> {
        let mut bytes = vec![0; u32::try_from(len).map_err(|_| damaged(file))? as usize];
        let read = self.disk.read_at(&name_of(file), offset, &mut bytes).map_err(refused)?;
        if read == bytes.len() { Ok(bytes) } else { Err(damaged(file)) }
    }
}

/// Adds a record, and returns its length.
fn put_record(records: &mut Vec<u8>, (key, value): Row<'_>) -> u64 {
    let start = records.len();
    put_part(records, key);
    put_part(records, value);
    let checksum = crc32fast::hash(&records[start..]);
    records.extend_from_slice(&checksum.to_be_bytes());
    (records.len() - start) as u64
}

/// The record with which `bytes` begin, if it is whole, and what follows it.
fn take_record(bytes: &[u8]) -> Option<(Row<'_>, &[u8])> {
    let mut parts = Parts(bytes);
    let row = (parts.next()?, parts.next()?);
    let (checksum, rest) = parts.0.split_first_chunk::<CHECKSUM_BYTES>()?;
    let checked = &bytes[..bytes.len() - parts.0.len()];
    (crc32fast::hash(checked) == u32::from_be_bytes(*checksum)).then_some((row, rest))
}

fn name_of(file: u64) -> String {
    format!("{file}.values")
}

fn damaged(file: u64) -> IndexError {
    IndexError { what: format!("{} is damaged", name_of(file)) }
}

#[expect(clippy::needless_pass_by_value, reason = "made for `map_err`")]
pub(super) fn refused(error: io::Error) -> IndexError {
    IndexError { what: format!("value log: {error}") }
}

#[cfg(test)]
mod tests;
