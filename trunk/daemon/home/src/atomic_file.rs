//! Files for people that are there whole or not at all.
//!
//! Whoever interrupts the writing finds neither half of a file, nor one in the way of the next try.

use rhizome_store::sync_folder;
use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::path::{Path, PathBuf};
use tempfile::{NamedTempFile, TempPath};

/// How a file is called while it is written.
const PREFIX: &str = ".rhizome-unfinished-";

/// A file without its name yet. It goes when this is dropped.
pub struct Draft {
    file: File,
    path: TempPath,
}

impl Draft {
    /// Begins one in the folder where it is to be.
    pub fn begin(folder: &Path) -> io::Result<Self> {
        // As any file that is written for a person; a temporary one would be its owner's alone.
        let made =
            tempfile::Builder::new().prefix(PREFIX).make_in(folder, |at| File::create_new(at));
        let (file, path) = made.map(NamedTempFile::into_parts)?;
        Ok(Self { file, path })
    }

    /// Its temporary path, for reading it back before it is kept.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Whether the file at `other` holds what was written so far. One that cannot be read does not.
    pub fn equals(&self, other: &Path) -> bool {
        let (Ok(ours), Ok(theirs)) = (self.file.metadata(), other.symlink_metadata()) else {
            return false;
        };
        theirs.is_file() && theirs.len() == ours.len() && begins_with(other, &self.path).is_ok()
    }

    /// Gives it the first of these names that is free, once all of it is on the disk. Returns that,
    /// or says that all are taken.
    pub fn keep(self, names: impl IntoIterator<Item = PathBuf>) -> io::Result<PathBuf> {
        let Self { file, mut path } = self;
        rhizome_store::sync_file(&file)?;
        for name in names {
            match name_it(path, &name) {
                Ok(()) => {
                    // Some shared folders refuse that. The file is there all the same.
                    if let Err(error) = name.parent().map_or(Ok(()), sync_folder) {
                        tracing::warn!(%error, "cannot fsync a folder");
                    }
                    return Ok(name);
                }
                Err((error, _)) if error.kind() != ErrorKind::AlreadyExists => return Err(error),
                Err((_, kept)) => path = kept,
            }
        }
        Err(ErrorKind::AlreadyExists.into())
    }
}

impl io::Write for Draft {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

/// Fails unless the file at `path` begins with all that the one at `start` holds.
fn begins_with(path: &Path, start: &Path) -> io::Result<()> {
    let (mut file, mut start) = (File::open(path)?, BufReader::new(File::open(start)?));
    let mut found = Vec::new();
    while let expected @ [_, ..] = start.fill_buf()? {
        found.resize(expected.len(), 0);
        file.read_exact(&mut found)?;
        if found != expected {
            return Err(ErrorKind::InvalidData.into());
        }
        start.consume(found.len());
    }
    Ok(())
}

fn name_it(path: TempPath, name: &Path) -> Result<(), (io::Error, TempPath)> {
    let refused = match path.persist_noclobber(name) {
        Ok(()) => return Ok(()),
        Err(refused) => refused,
    };
    let is_taken = refused.error.kind() == ErrorKind::AlreadyExists || name.exists();
    if is_taken {
        return Err((ErrorKind::AlreadyExists.into(), refused.path));
    }
    // Some disks, such as many a stick, cannot say so and rename in one.
    refused.path.persist(name).map_err(|refused| (refused.error, refused.path))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;

    fn names(folder: &Path) -> Vec<String> {
        let found = std::fs::read_dir(folder).unwrap().map(Result::unwrap);
        let mut names: Vec<_> =
            found.map(|one| one.file_name().to_string_lossy().into_owned()).collect();
        names.sort();
        names
    }

    #[test]
    fn a_file_is_there_once_it_is_whole_and_takes_nobodys_place() {
        let folder = tempfile::tempdir().unwrap();
        let place = |name: &str| folder.path().join(name);
        std::fs::write(place("a"), b"before").unwrap();
        let mut draft = Draft::begin(folder.path()).unwrap();
        draft.write_all(b"after").unwrap();
        assert!(!place("b").exists());
        assert_eq!(draft.keep(["a", "b"].map(place)).unwrap(), place("b"));
        assert_eq!(std::fs::read(place("a")).unwrap(), b"before");
        assert_eq!(std::fs::read(place("b")).unwrap(), b"after");
        let refused = Draft::begin(folder.path()).unwrap().keep([place("a")]).unwrap_err();
        assert_eq!(refused.kind(), ErrorKind::AlreadyExists);
        drop(Draft::begin(folder.path()).unwrap());
        assert_eq!(names(folder.path()), ["a", "b"], "nothing is left of what was given up");
    }
}
