//! The temporary files to which the engine moves the pages that do not fit its caches.

use crate::error::about;
use crate::platform::Dir;
use rhizome_folder::{DiskError, Scratch};
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

/// The disk space that is left to the journal and the index. Further pages stay in memory.
const RESERVE_BYTES: u64 = 64 << 20;

/// The free space is checked once for this much growth.
const GROWTH_BYTES: u64 = 1 << 20;

/// A file without a name, which the first write creates. Not even a crash leaves it behind.
#[derive(Debug)]
pub(crate) struct ScratchFile {
    /// The folder's state file. The system's temporary directory may be in memory.
    beside: PathBuf,
    file: Option<File>,
    /// The length to which the file may grow without another check of the free space.
    allowed_bytes: u64,
}

impl ScratchFile {
    pub(crate) const fn beside(state_file: PathBuf) -> Self {
        Self { beside: state_file, file: None, allowed_bytes: 0 }
    }

    fn parent(&self) -> io::Result<&Path> {
        Ok(self.beside.parent().ok_or(io::ErrorKind::NotFound)?)
    }

    /// Writes unless the file would grow on a disk with less than `reserve_bytes` free.
    fn write_within(&mut self, offset: u64, bytes: &[u8], reserve_bytes: u64) -> io::Result<()> {
        let end = offset + bytes.len() as u64;
        if end > self.allowed_bytes {
            if Dir::open(self.parent()?)?.space().is_some_and(|(free, _)| free < reserve_bytes) {
                return Err(io::ErrorKind::StorageFull.into());
            }
            self.allowed_bytes = end + GROWTH_BYTES;
        }
        self.at(offset)?.write_all(bytes)
    }

    fn at(&mut self, offset: u64) -> io::Result<&mut File> {
        let file = match self.file.take() {
            Some(file) => file,
            None => tempfile::tempfile_in(self.parent()?)?,
        };
        let file = self.file.insert(file);
        file.seek(SeekFrom::Start(offset))?;
        Ok(file)
    }
}

impl Scratch for ScratchFile {
    fn write(&mut self, offset: u64, bytes: &[u8]) -> Result<(), DiskError> {
        let written = self.write_within(offset, bytes, RESERVE_BYTES);
        written.map_err(|error| about("write the folder's temporary index", error))
    }

    fn read(&mut self, offset: u64, buffer: &mut [u8]) -> Result<(), DiskError> {
        let read = self.at(offset).and_then(|file| file.read_exact(buffer));
        read.map_err(|error| about("read the folder's temporary index", error))
    }

    fn clear(&mut self) {
        (self.file, self.allowed_bytes) = (None, 0);
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn the_file_does_not_grow_into_the_reserve_but_reuses_its_space() {
        let folder = tempfile::tempdir().unwrap();
        let mut file = ScratchFile::beside(folder.path().join("state"));
        file.write_within(0, b"old", 0).unwrap();
        let refused = file.write_within(2 * GROWTH_BYTES, b"far", u64::MAX).unwrap_err();
        assert_eq!(refused.kind(), io::ErrorKind::StorageFull);
        file.write_within(0, b"new", u64::MAX).unwrap();
        let mut read = [0; 3];
        file.read(0, &mut read).unwrap();
        assert_eq!(&read, b"new");
    }
}
