//! Copies whole volumes from and to a local disk.

use super::{Ownership, Volume, entries, pack_key};
use crate::envelope::corrupt;
use crate::manifest::{Extent, Operation};
use crate::{Bucket, lock};
use rhizome_store::Disk;
use std::io;
use std::sync::Arc;

const IMPORT_PACK_BYTES: usize = 4 << 20;

/// Each further attempt at an export needs the owner to have packed meanwhile.
const EXPORT_ATTEMPTS_MAX: usize = 20;

impl Volume {
    /// Replaces the volume's files with those of `sources`, and compares them by reading back.
    ///
    /// # Errors
    ///
    /// Fails if a disk or the bucket fails, or the copy differs.
    pub fn import(self: &Arc<Self>, sources: &[&dyn Disk]) -> io::Result<()> {
        let (current, _) = self.replay()?;
        let earlier = current.head.files.0.keys().cloned();
        let mut operations: Vec<_> = earlier.map(Operation::Remove).collect();
        let mut buffer = vec![0; IMPORT_PACK_BYTES];
        for source in sources {
            for name in source.list()? {
                operations.push(Operation::Create(name.clone()));
                let mut offset = 0;
                while let len @ 1.. = source.read_at(&name, offset, &mut buffer)? {
                    let (extent, mut copy) = (self.upload(&buffer[..len])?, Vec::new());
                    current.read_extents(std::slice::from_ref(&extent), &mut |bytes| {
                        copy.extend_from_slice(bytes);
                        Ok(())
                    })?;
                    if copy != buffer[..len] {
                        return Err(corrupt(format!("the uploaded copy of {name} differs")));
                    }
                    operations.push(Operation::Append(name.clone(), extent));
                    offset += len as u64;
                }
            }
        }
        self.commit(&operations)
    }

    /// Replaces the files of `target` with the volume's.
    pub(crate) fn download(&self, target: &dyn Disk) -> io::Result<()> {
        let _packing = lock(&self.packing);
        self.replay()?.0.write_files(target)
    }

    /// Replaces the files of `target` with one state of the volume in `folder`, which includes all
    /// commits before this call. Writes nothing to the bucket, so the owner can keep working.
    ///
    /// # Errors
    ///
    /// Fails if the disk or the bucket fails, or the volume is corrupt.
    pub fn export(bucket: &Bucket, folder: &str, target: &dyn Disk) -> io::Result<()> {
        Self::with_state(bucket, folder, &|state, _| state.write_files(target))
    }

    /// Visits one state of a volume, with the base of its stored head. Starts again if the owner
    /// has packed meanwhile.
    pub(super) fn with_state<T>(
        bucket: &Bucket,
        folder: &str,
        visit: &dyn Fn(Ownership, u64) -> io::Result<T>,
    ) -> io::Result<T> {
        for _ in 0..EXPORT_ATTEMPTS_MAX {
            let mut state = Ownership::read(bucket, folder)?;
            let base = state.head.base;
            let was_packed = || Ownership::read(bucket, folder).map(|now| now.head.base != base);
            let last = entries(bucket, folder)?.into_keys().next_back();
            let replayed = state.replay(last.map_or(base, |last| base.max(last + 1)));
            // Even after a success: the listing may have missed entries that packing deleted.
            if was_packed()? {
                continue;
            }
            let written = replayed.and_then(|_| visit(state, base));
            if written.is_ok() || !was_packed()? {
                return written;
            }
        }
        Err(io::Error::other(format!("{folder} changed during every attempt to copy it")))
    }
}

impl Ownership {
    fn write_files(&self, target: &dyn Disk) -> io::Result<()> {
        target.list()?.iter().try_for_each(|name| target.remove(name))?;
        for (name, extents) in &self.head.files.0 {
            target.create(name)?;
            self.read_extents(extents, &mut |bytes| target.append(name, bytes))?;
        }
        Ok(())
    }

    pub(super) fn read_extents(
        &self,
        extents: &[Extent],
        visit: &mut dyn FnMut(&[u8]) -> io::Result<()>,
    ) -> io::Result<()> {
        for run in extents.chunk_by(|a, b| a.pack().is_some() && b.pack().is_some()) {
            let (mut keys, mut lengths) = (Vec::new(), Vec::new());
            for extent in run {
                match extent {
                    Extent::Inline(bytes) => visit(bytes)?,
                    Extent::Pack(name, len) => {
                        keys.push(pack_key(&self.folder, name));
                        lengths.push(*len as usize);
                    }
                }
            }
            self.bucket.get_each(&keys, &mut |at, pack| {
                let too_short = || corrupt(format!("{} is too short", keys[at]));
                visit(pack?.get(..lengths[at]).ok_or_else(too_short)?)
            })?;
        }
        Ok(())
    }
}
