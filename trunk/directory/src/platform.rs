//! System calls relative to an open directory, none of which follows a symbolic link.
//!
//! Unix uses descriptors, so that a component cannot be replaced by a link between two calls.
//! Other systems use paths and check each component first.

#[cfg(not(unix))]
mod portable;
#[cfg(unix)]
mod unix;

#[cfg(not(unix))]
pub(crate) use portable::{Dir, copy_permissions, file_status, set_executable};
#[cfg(unix)]
pub(crate) use unix::{Dir, copy_permissions, file_status, set_executable};

use std::ffi::OsStr;
use std::io::{self, ErrorKind, Read, Write};

/// The type of a directory entry.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Type {
    File,
    Directory,
    Symlink,
    /// A device, socket or pipe.
    Special,
}

/// What is known about a file system from its type.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Family {
    /// A local one on which `syncfs` makes everything durable.
    Native,
    /// FUSE or a network: files may change without events, and inode numbers may change.
    Remote,
    Other,
}

/// The metadata of a directory entry.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct Status {
    pub kind: Type,
    pub size: u64,
    pub inode: u64,
    pub mtime_ns: i64,
    pub ctime_ns: i64,
    /// Permission bits.
    pub mode: u32,
    /// User and group.
    pub owner: (u32, u32),
    pub device: u64,
    /// Linux reports this for bind mounts too, which keep the device number.
    pub is_mount_point: bool,
}

impl Status {
    pub(crate) fn is_executable(&self) -> bool {
        self.mode & 0o100 != 0
    }

    /// Whether the entry belongs to another file system than `device`.
    pub(crate) fn is_foreign(&self, device: u64) -> bool {
        // On overlayfs, files report the device of their layer.
        self.is_mount_point || (self.kind == Type::Directory && self.device != device)
    }
}

impl Dir {
    /// The entry's metadata, or `None` if there is no such entry.
    pub(crate) fn find(&self, name: &OsStr) -> io::Result<Option<Status>> {
        match self.status(name) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            other => other.map(Some),
        }
    }

    /// Renames an entry, or fails with `AlreadyExists` if the target exists.
    pub(crate) fn rename_new(&self, name: &OsStr, to: &Self, to_name: &OsStr) -> io::Result<()> {
        match self.rename_exclusive(name, to, to_name) {
            // Such file systems have no hard links either, so a check is all that remains.
            Err(error) if error.kind() == ErrorKind::Unsupported => match to.find(to_name)? {
                Some(_) => Err(ErrorKind::AlreadyExists.into()),
                None => self.rename(name, to, to_name),
            },
            other => other,
        }
    }

    /// Reads a regular file of at most `bytes_max`, or returns `None` if there is no such entry.
    pub(crate) fn read_file(&self, name: &OsStr, bytes_max: u64) -> io::Result<Option<Vec<u8>>> {
        let Some(status) = self.find(name)? else { return Ok(None) };
        if status.kind != Type::File {
            return Err(io::Error::other("not a regular file"));
        }
        if status.size > bytes_max {
            return Err(io::Error::other(format!("larger than {bytes_max} bytes")));
        }
        let mut bytes = Vec::new();
        self.open_file(name)?.take(bytes_max).read_to_end(&mut bytes)?;
        Ok(Some(bytes))
    }

    /// Replaces or creates a file, atomically and durably.
    pub(crate) fn replace_file(&self, name: &OsStr, bytes: &[u8]) -> io::Result<()> {
        let mut temporary = name.to_owned();
        temporary.push(".new");
        self.discard_file(&temporary)?;
        let written = self.create_file(&temporary).and_then(|mut file| {
            file.write_all(bytes)?;
            file.sync_all()
        });
        if let Err(error) = written.and_then(|()| self.rename(&temporary, self, name)) {
            // The next call removes it otherwise.
            let _ = self.remove_file(&temporary);
            return Err(error);
        }
        self.sync()
    }

    /// Removes a file or link if it exists.
    pub(crate) fn discard_file(&self, name: &OsStr) -> io::Result<()> {
        match self.remove_file(name) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            other => other,
        }
    }
}
