//! The open top directory of a folder, and the abilities of its file system.

use crate::marker::MARKER_FILE;
use crate::platform::{self, Dir, Family, Status, Type};
use rhizome_files::{Kind, STATE_DIRECTORY};
use rhizome_folder::{Found, Identity, Stamp};
use std::io::{self, ErrorKind};
use std::path::Path;

/// The directory for staged files, in `.rhizome`.
pub(crate) const STAGING: &str = "tmp";

/// The directory for displaced files, in `.rhizome`.
pub(crate) const DISPLACED: &str = "displaced";

/// The coarsest resolution of file times: that of FAT.
const TICK_NS_MAX: i64 = 2_000_000_000;

/// The top directory, open for one operation. An idle folder must not keep its disk busy.
#[derive(Debug)]
pub(crate) struct Root {
    pub dir: Dir,
    pub volume: Volume,
}

/// The file system that holds a folder.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Volume {
    pub device: u64,
    /// Whether it stores permission bits.
    pub has_modes: bool,
    /// Whether a file keeps its inode number for life.
    pub has_inodes: bool,
    /// Whether every change causes an event.
    pub has_events: bool,
    /// See [`Identity::volume`]. `None` if directories cannot be told apart.
    numbering: Option<u64>,
}

/// Whether `path` is on FUSE or a network file system. Files are replaced there in two renames, so
/// a write that another program makes in between can be lost.
#[must_use]
pub fn may_lose_writes(path: &Path) -> bool {
    Dir::open(path).is_ok_and(|dir| dir.family() == Family::Remote)
}

impl Volume {
    /// Examines the file system. Without a marker it writes nothing, and assumes few abilities.
    pub(crate) fn probe(dir: &Dir, device: u64, is_marked: bool) -> Self {
        let family = dir.family();
        let is_native = family == Family::Native;
        let has_modes =
            cfg!(unix) && (is_native || (is_marked && stores_modes(dir).unwrap_or(false)));
        let has_events = family != Family::Remote;
        let has_inodes = is_native || (has_modes && has_events);
        // Whatever changes the inodes or birth times of all directories also changes this one's.
        // FAT stores none for its top directory, which only a read-only source has to use.
        let witness = || dir.status(STATE_DIRECTORY.as_ref()).or_else(|_| dir.status(".".as_ref()));
        let numbering = has_events.then(witness).and_then(Result::ok).map(|status| {
            let inode = if has_inodes { status.inode } else { 0 };
            inode.rotate_left(32) ^ status.birth_ns.cast_unsigned()
        });
        Self { device, has_modes, has_inodes, has_events, numbering }
    }

    pub(crate) fn stamp(self, status: &Status) -> Stamp {
        // A truncated time would make a file that is being written look quiet.
        let is_truncated = status.ctime_ns % 1_000_000_000 == 0;
        Stamp {
            size: status.size,
            inode: if self.has_inodes { status.inode } else { 0 },
            mtime_ns: status.mtime_ns,
            ctime_ns: status.ctime_ns.saturating_add(if is_truncated { TICK_NS_MAX } else { 0 }),
        }
    }

    /// Describes an entry, unless it is a special file.
    pub(crate) fn found(self, status: &Status) -> Option<Found> {
        let kind = match status.kind {
            Type::File => Kind::File,
            Type::Directory => Kind::Directory,
            Type::Symlink => Kind::Symlink,
            Type::Special => return None,
        };
        let executable = self.has_modes.then_some(kind == Kind::File && status.is_executable());
        let private = self.has_modes.then_some(status.is_private());
        let stamp = self.stamp(status);
        let identity = match self.numbering.filter(|_| kind == Kind::Directory) {
            Some(volume) => Identity { volume, inode: stamp.inode, birth_ns: status.birth_ns },
            None => Identity::UNKNOWN,
        };
        Some(Found { kind, stamp, identity, executable, private })
    }

    /// Whether the entry is a file or link with this stamp.
    pub(crate) fn matches(self, status: &Status, stamp: Stamp) -> bool {
        matches!(status.kind, Type::File | Type::Symlink) && self.stamp(status) == stamp
    }
}

impl Root {
    /// Opens a directory in `.rhizome`, and creates it if necessary.
    pub(crate) fn area(&self, name: &str) -> io::Result<Dir> {
        if let Some(area) = self.existing_area(name)? {
            return Ok(area);
        }
        let state = self.dir.child(STATE_DIRECTORY.as_ref())?;
        state.create_private_dir(name.as_ref())?;
        state.sync()?;
        state.child(name.as_ref())
    }

    pub(crate) fn existing_area(&self, name: &str) -> io::Result<Option<Dir>> {
        match self.dir.child(STATE_DIRECTORY.as_ref())?.child(name.as_ref()) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            other => other.map(Some),
        }
    }
}

/// Sets and clears the marker's executable bit. That needs no free space, unlike a new file.
fn stores_modes(dir: &Dir) -> io::Result<bool> {
    let file = dir.child(STATE_DIRECTORY.as_ref())?.open_file(MARKER_FILE.as_ref())?;
    for executable in [true, false] {
        platform::set_executable(&file, executable)?;
        if platform::file_status(&file)?.is_executable() != executable {
            return Ok(false);
        }
    }
    Ok(true)
}
