//! Copies whole volumes from and to a local disk.

use super::Volume;
use crate::envelope::corrupt;
use crate::lock;
use crate::manifest::{Extent, Operation};
use rhizome_store::Disk;
use std::io;
use std::sync::Arc;

const IMPORT_PACK_BYTES: usize = 4 << 20;

impl Volume {
    /// Replaces the volume's files with those of `sources`, and compares them by reading back.
    ///
    /// # Errors
    ///
    /// Fails if a disk or the bucket fails, or the copy differs.
    pub fn import(self: &Arc<Self>, sources: &[&dyn Disk]) -> io::Result<()> {
        let earlier = self.replay()?.0.head.files.0;
        let mut operations: Vec<_> = earlier.into_keys().map(Operation::Remove).collect();
        let mut buffer = vec![0; IMPORT_PACK_BYTES];
        for source in sources {
            for name in source.list()? {
                operations.push(Operation::Create(name.clone()));
                let mut offset = 0;
                while let len @ 1.. = source.read_at(&name, offset, &mut buffer)? {
                    let (extent, mut copy) = (self.upload(&buffer[..len])?, Vec::new());
                    self.read(std::slice::from_ref(&extent), &mut |bytes| {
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
        let files = self.replay()?.0.head.files.0;
        target.list()?.iter().try_for_each(|name| target.remove(name))?;
        for (name, extents) in &files {
            target.create(name)?;
            self.read(extents, &mut |bytes| target.append(name, bytes))?;
        }
        Ok(())
    }

    fn read(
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
                        keys.push(self.pack_key(name));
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
