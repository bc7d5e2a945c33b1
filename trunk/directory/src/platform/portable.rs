//! The same operations on paths, for systems without the `*at` calls.

use super::{Family, Status, Type};
use std::ffi::{OsStr, OsString};
use std::fs::{self, File, Metadata};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

/// A directory, none of whose components below the folder was a link when it was opened.
#[derive(Debug)]
pub(crate) struct Dir(PathBuf);

impl Dir {
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        Self::checked(fs::canonicalize(path)?)
    }

    pub(crate) fn child(&self, name: &OsStr) -> io::Result<Self> {
        Self::checked(self.path(name)?)
    }

    /// Junctions and mounted volumes count as links.
    fn checked(path: PathBuf) -> io::Result<Self> {
        let is_directory = fs::symlink_metadata(&path)?.is_dir();
        if is_directory { Ok(Self(path)) } else { Err(ErrorKind::NotADirectory.into()) }
    }

    fn path(&self, name: &OsStr) -> io::Result<PathBuf> {
        match name.to_str() {
            Some(text) if !fits_windows(text) => Err(ErrorKind::InvalidFilename.into()),
            _ => Ok(self.0.join(name)),
        }
    }

    pub(crate) fn try_clone(&self) -> io::Result<Self> {
        Ok(Self(self.0.clone()))
    }

    pub(crate) fn own_status(&self) -> io::Result<Status> {
        fs::metadata(&self.0).map(|found| convert(&found))
    }

    pub(crate) fn status(&self, name: &OsStr) -> io::Result<Status> {
        fs::symlink_metadata(self.path(name)?).map(|found| convert(&found))
    }

    pub(crate) fn names(&self) -> io::Result<Vec<OsString>> {
        fs::read_dir(&self.0)?.map(|entry| Ok(entry?.file_name())).collect()
    }

    pub(crate) fn open_file(&self, name: &OsStr) -> io::Result<File> {
        if self.status(name)?.kind != Type::File {
            return Err(ErrorKind::InvalidData.into());
        }
        File::open(self.path(name)?)
    }

    pub(crate) fn create_file(&self, name: &OsStr) -> io::Result<File> {
        File::create_new(self.path(name)?)
    }

    pub(crate) fn update_file(&self, name: &OsStr) -> io::Result<File> {
        File::options().write(true).create(true).truncate(false).open(self.path(name)?)
    }

    pub(crate) fn create_dir(&self, name: &OsStr) -> io::Result<()> {
        fs::create_dir(self.path(name)?)
    }

    pub(crate) fn create_private_dir(&self, name: &OsStr) -> io::Result<()> {
        self.create_dir(name)
    }

    pub(crate) fn read_link(&self, name: &OsStr) -> io::Result<Vec<u8>> {
        Ok(fs::read_link(self.path(name)?)?.into_os_string().into_encoded_bytes())
    }

    /// Windows needs a privilege to create links, and the type of their target.
    pub(crate) fn create_link(&self, _: &OsStr, _: &[u8]) -> io::Result<()> {
        Err(ErrorKind::Unsupported.into())
    }

    pub(crate) fn rename(&self, name: &OsStr, to: &Self, to_name: &OsStr) -> io::Result<()> {
        fs::rename(self.path(name)?, to.path(to_name)?)
    }

    pub(crate) fn exchange(&self, _: &OsStr, _: &Self, _: &OsStr) -> io::Result<()> {
        Err(ErrorKind::Unsupported.into())
    }

    pub(super) fn rename_exclusive(&self, _: &OsStr, _: &Self, _: &OsStr) -> io::Result<()> {
        Err(ErrorKind::Unsupported.into())
    }

    pub(crate) fn remove_file(&self, name: &OsStr) -> io::Result<()> {
        fs::remove_file(self.path(name)?)
    }

    pub(crate) fn remove_dir(&self, name: &OsStr) -> io::Result<()> {
        fs::remove_dir(self.path(name)?)
    }

    /// Windows cannot sync a directory; NTFS journals its entries.
    pub(crate) fn sync(&self) -> io::Result<()> {
        Ok(())
    }

    pub(crate) fn sync_file(&self, name: &OsStr) -> io::Result<()> {
        File::options().write(true).open(self.path(name)?)?.sync_all()
    }

    pub(crate) fn sync_file_system(&self) -> io::Result<bool> {
        Ok(false)
    }

    pub(crate) fn family(&self) -> Family {
        Family::Other
    }

    pub(crate) fn space(&self) -> Option<(u64, u64)> {
        None
    }
}

pub(crate) fn file_status(file: &File) -> io::Result<Status> {
    file.metadata().map(|found| convert(&found))
}

/// There is no executable bit.
pub(crate) fn set_executable(_: &File, _: bool) -> io::Result<()> {
    Ok(())
}

/// A new file inherits the folder's access control list.
pub(crate) fn copy_permissions(_: &File, _: &Status) -> io::Result<()> {
    Ok(())
}

/// Refuses separators, drive letters, streams and device names, and names that Windows would trim.
fn fits_windows(name: &str) -> bool {
    let stem = name.split('.').next().unwrap_or(name).trim_end().to_ascii_uppercase();
    let number = stem.strip_prefix("COM").or_else(|| stem.strip_prefix("LPT"));
    let is_device = ["CON", "PRN", "AUX", "NUL"].contains(&stem.as_str())
        || number.is_some_and(|it| it.chars().count() == 1 && it.chars().all(char::is_numeric));
    let is_forbidden = |character: char| character < ' ' || r#"<>:"/\|?*"#.contains(character);
    !is_device && !name.ends_with(['.', ' ']) && !name.contains(is_forbidden)
}

fn convert(found: &Metadata) -> Status {
    let kind = match found.file_type() {
        it if it.is_symlink() => Type::Symlink,
        it if it.is_dir() => Type::Directory,
        it if it.is_file() => Type::File,
        _ => Type::Special,
    };
    let mtime_ns = found.modified().map_or(0, nanoseconds);
    Status {
        kind,
        size: found.len(),
        inode: 0,
        mtime_ns,
        ctime_ns: mtime_ns,
        mode: 0o666,
        owner: (0, 0),
        device: 0,
        is_mount_point: false,
    }
}

fn nanoseconds(time: SystemTime) -> i64 {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    since.as_nanos().try_into().unwrap_or(i64::MAX)
}
