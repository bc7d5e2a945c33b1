//! The temporary files to which the engine moves the pages that do not fit its caches.

use crate::error::about;
use rhizome_folder::{DiskError, Scratch};
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::PathBuf;

/// A file without a name, which the first write creates. Not even a crash leaves it behind.
#[derive(Debug)]
pub(crate) struct ScratchFile {
    /// The folder's state file. The system's temporary directory may be in memory.
    beside: PathBuf,
    file: Option<File>,
}

impl ScratchFile {
    pub(crate) const fn beside(state_file: PathBuf) -> Self {
        Self { beside: state_file, file: None }
    }

    fn at(&mut self, offset: u64) -> io::Result<&mut File> {
        let file = match self.file.take() {
            Some(file) => file,
            None => tempfile::tempfile_in(self.beside.parent().ok_or(io::ErrorKind::NotFound)?)?,
        };
        let file = self.file.insert(file);
        file.seek(SeekFrom::Start(offset))?;
        Ok(file)
    }
}

impl Scratch for ScratchFile {
    fn write(&mut self, offset: u64, bytes: &[u8]) -> Result<(), DiskError> {
        let written = self.at(offset).and_then(|file| file.write_all(bytes));
        written.map_err(|error| about("write the folder's temporary index", error))
    }

    fn read(&mut self, offset: u64, buffer: &mut [u8]) -> Result<(), DiskError> {
        let read = self.at(offset).and_then(|file| file.read_exact(buffer));
        read.map_err(|error| about("read the folder's temporary index", error))
    }

    fn clear(&mut self) {
        self.file = None;
    }
}
