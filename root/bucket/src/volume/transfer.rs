//! Copies volumes from and to a local disk.

use super::{Ownership, Tables, Volume, entries, pack_key};
use crate::envelope::corrupt;
use crate::manifest::{Extent, Manifest, Operation, is_block_pack};
use crate::{Bucket, PackCache, lock};
use rhizome_store::{Disk, PACK_BYTES_MAX};
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

const IMPORT_PACK_BYTES: usize = PACK_BYTES_MAX as usize;

/// Each further attempt at an export needs the owner to have packed meanwhile.
const EXPORT_ATTEMPTS_MAX: usize = 20;

impl Volume {
    /// Replaces the volume's files with those of `sources`, and compares them by reading back.
    ///
    /// # Errors
    ///
    /// Fails if a disk or the bucket fails, or the copy differs.
    pub fn import(self: &Arc<Self>, sources: &[&dyn Disk]) -> io::Result<()> {
        let (current, _) = self.replay(Tables::All)?;
        let earlier = current.head.files.0.keys().cloned();
        let mut operations: Vec<_> = earlier.map(Operation::Remove).collect();
        let mut buffer = vec![0; IMPORT_PACK_BYTES];
        for source in sources {
            for name in source.list()? {
                operations.push(Operation::Create(name.clone()));
                let mut offset = 0;
                while let len @ 1.. = source.read_at(&name, offset, &mut buffer)? {
                    let extent = self.upload_part(&name, &buffer[..len])?;
                    let mut copy = Vec::new();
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

    fn upload_part(&self, file: &str, bytes: &[u8]) -> io::Result<Extent> {
        if !is_block_pack(file) {
            return self.upload(bytes);
        }
        let name = self.new_pack_name();
        self.bucket.put_chunks(&self.pack_key(&name), bytes)?;
        Ok(Extent::Chunks(name, bytes.len() as u64))
    }

    /// Replaces the files of `target` with the volume's journal, and returns its block packs.
    /// `target` is empty after an error. If the journal does not fit, it is not downloaded, and
    /// later calls make no request until it does.
    pub(crate) fn download(&self, target: &dyn Disk, cache: &PackCache) -> io::Result<Manifest> {
        let _packing = lock(&self.packing);
        clear(target)?;
        if let bytes @ 1.. = self.refused_bytes.load(Ordering::Relaxed) {
            cache.make_room(bytes)?;
        }
        let (mut current, _) = self.replay(Tables::All)?;
        let block_packs = current.head.files.take_block_packs();
        self.refused_bytes.store(current.head.files.bytes(), Ordering::Relaxed);
        cache.make_room(current.head.files.bytes())?;
        if let Err(error) = current.write_files(target) {
            return clear(target).and(Err(error));
        }
        self.refused_bytes.store(0, Ordering::Relaxed);
        Ok(block_packs)
    }

    /// The committed extents of a file.
    pub(crate) fn extents(&self, file: &str) -> io::Result<Vec<Extent>> {
        let _packing = lock(&self.packing);
        let extents = self.replay(Tables::All)?.0.head.files.0.remove(file);
        extents.ok_or_else(|| corrupt(format!("{file} is missing")))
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
        clear(target)?;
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
            if let [Extent::Inline(bytes)] = run {
                visit(bytes)?;
                continue;
            }
            let names = run.iter().filter_map(Extent::pack);
            let keys: Vec<_> = names.map(|name| pack_key(&self.folder, name)).collect();
            self.bucket.fetch_each(&keys, &mut |at, stored| {
                let pack = match run[at] {
                    Extent::Chunks(..) => self.bucket.decrypt_chunks(&keys[at], &stored?)?,
                    _ => self.bucket.decrypt(&keys[at], &stored?)?,
                };
                let too_short = || corrupt(format!("{} is too short", keys[at]));
                visit(pack.get(..run[at].len() as usize).ok_or_else(too_short)?)
            })?;
        }
        Ok(())
    }
}

fn clear(disk: &dyn Disk) -> io::Result<()> {
    disk.list()?.iter().try_for_each(|name| disk.remove(name))
}
