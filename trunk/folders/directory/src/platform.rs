//! System calls relative to an open directory, none of which follows a symbolic link.
//!
//! Unix uses descriptors, so that a component cannot be replaced by a link between two calls.
//! Other systems use paths and check each component first.

#[cfg(not(unix))]
pub(crate) use portable::{
    Dir, copy_permissions, file_status, is_illegal_sequence, make_private, set_executable,
};
#[cfg(unix)]
pub(crate) use unix::{
    Dir, copy_permissions, file_status, is_illegal_sequence, make_private, set_executable,
};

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

    /// Whether its group and others have no permission. The mode of a link means nothing.
    pub(crate) fn is_private(&self) -> bool {
        self.kind != Type::Symlink && self.mode.trailing_zeros() >= 6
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
        self.replace_file_with(name, [bytes])
    }

    /// Like [`Self::replace_file`], with the concatenated `parts`.
    pub(crate) fn replace_file_with(
        &self,
        name: &OsStr,
        parts: impl IntoIterator<Item = impl AsRef<[u8]>>,
    ) -> io::Result<()> {
        let mut temporary = name.to_owned();
        temporary.push(".new");
        self.discard_file(&temporary)?;
        let written = self.create_file(&temporary).and_then(|mut file| {
            parts.into_iter().try_for_each(|part| file.write_all(part.as_ref()))?;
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

/// The `*at` system calls of Unix.
#[cfg(unix)]
mod unix {
    use super::{Family, Status, Type};
    use rustix::fs::{self, AtFlags, FileType, Mode, OFlags};
    use std::ffi::{OsStr, OsString};
    use std::fs::{File, Permissions};
    use std::io::{self, ErrorKind};
    use std::os::unix::ffi::OsStrExt;
    use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
    use std::path::Path;

    const DIRECTORY: OFlags = OFlags::RDONLY.union(OFlags::DIRECTORY).union(OFlags::CLOEXEC);

    /// An open directory.
    #[derive(Debug)]
    pub(crate) struct Dir(File);

    impl Dir {
        /// Opens the top of a folder. The user chose this path, so links in it are followed.
        pub(crate) fn open(path: &Path) -> io::Result<Self> {
            Ok(Self(fs::open(path, DIRECTORY, Mode::empty())?.into()))
        }

        pub(crate) fn child(&self, name: &OsStr) -> io::Result<Self> {
            Ok(Self(fs::openat(&self.0, name, DIRECTORY | OFlags::NOFOLLOW, Mode::empty())?.into()))
        }

        pub(crate) fn try_clone(&self) -> io::Result<Self> {
            self.0.try_clone().map(Self)
        }

        pub(crate) fn own_status(&self) -> io::Result<Status> {
            file_status(&self.0)
        }

        pub(crate) fn status(&self, name: &OsStr) -> io::Result<Status> {
            #[cfg(target_os = "linux")]
            match self.extended_status(name) {
                Err(rustix::io::Errno::NOSYS) => {}
                other => return Ok(other?),
            }
            Ok(convert(&fs::statat(&self.0, name, AtFlags::SYMLINK_NOFOLLOW)?))
        }

        #[cfg(target_os = "linux")]
        fn extended_status(&self, name: &OsStr) -> rustix::io::Result<Status> {
            // FUSE would answer from its cache, where a removed name lives on in another case.
            let flags =
                AtFlags::SYMLINK_NOFOLLOW | AtFlags::NO_AUTOMOUNT | AtFlags::STATX_FORCE_SYNC;
            let found = fs::statx(&self.0, name, flags, fs::StatxFlags::BASIC_STATS)?;
            Ok(Status {
                kind: kind(FileType::from_raw_mode(found.stx_mode.into())),
                size: found.stx_size,
                inode: found.stx_ino,
                mtime_ns: nanoseconds(found.stx_mtime.tv_sec, found.stx_mtime.tv_nsec),
                ctime_ns: nanoseconds(found.stx_ctime.tv_sec, found.stx_ctime.tv_nsec),
                mode: u32::from(found.stx_mode) & 0o777,
                owner: (found.stx_uid, found.stx_gid),
                device: fs::makedev(found.stx_dev_major, found.stx_dev_minor),
                is_mount_point: found.stx_attributes.contains(fs::StatxAttributes::MOUNT_ROOT),
            })
        }

        /// All entries, or an error: a partial listing would look like deletions.
        pub(crate) fn names(&self) -> io::Result<Vec<OsString>> {
            let mut names = Vec::new();
            for entry in fs::Dir::read_from(&self.0)? {
                let entry = entry?;
                let name = entry.file_name().to_bytes();
                if name != b"." && name != b".." {
                    names.push(OsStr::from_bytes(name).to_owned());
                }
            }
            Ok(names)
        }

        /// Opens a file for reading, without blocking if a pipe has taken its place.
        pub(crate) fn open_file(&self, name: &OsStr) -> io::Result<File> {
            let flags = OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
            Ok(fs::openat(&self.0, name, OFlags::RDONLY | flags, Mode::empty())?.into())
        }

        /// Creates a new file with the permissions that the umask allows.
        pub(crate) fn create_file(&self, name: &OsStr) -> io::Result<File> {
            let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL | OFlags::CLOEXEC;
            Ok(fs::openat(&self.0, name, flags, Mode::from_raw_mode(0o666))?.into())
        }

        /// Opens a file for writing without truncating it, and creates it if necessary.
        pub(crate) fn update_file(&self, name: &OsStr) -> io::Result<File> {
            let flags = OFlags::CREATE | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
            Ok(fs::openat(&self.0, name, OFlags::WRONLY | flags, Mode::from_raw_mode(0o666))?
                .into())
        }

        pub(crate) fn create_dir(&self, name: &OsStr) -> io::Result<()> {
            Ok(fs::mkdirat(&self.0, name, Mode::from_raw_mode(0o777))?)
        }

        /// Creates a directory that only this user can enter.
        pub(crate) fn create_private_dir(&self, name: &OsStr) -> io::Result<()> {
            Ok(fs::mkdirat(&self.0, name, Mode::RWXU)?)
        }

        pub(crate) fn read_link(&self, name: &OsStr) -> io::Result<Vec<u8>> {
            Ok(fs::readlinkat(&self.0, name, Vec::new())?.into_bytes())
        }

        pub(crate) fn create_link(&self, name: &OsStr, target: &[u8]) -> io::Result<()> {
            match fs::symlinkat(target, &self.0, name) {
                // The kernel's FAT drivers report a missing operation this way.
                Err(rustix::io::Errno::PERM) => Err(ErrorKind::Unsupported.into()),
                other => Ok(other?),
            }
        }

        pub(crate) fn rename(&self, name: &OsStr, to: &Self, to_name: &OsStr) -> io::Result<()> {
            Ok(fs::renameat(&self.0, name, &to.0, to_name)?)
        }

        /// Swaps two entries atomically, or fails with `Unsupported`.
        pub(crate) fn exchange(&self, name: &OsStr, to: &Self, to_name: &OsStr) -> io::Result<()> {
            self.rename_with(name, to, to_name, true)
        }

        /// Renames atomically unless the target exists, or fails with `Unsupported`.
        pub(super) fn rename_exclusive(
            &self,
            name: &OsStr,
            to: &Self,
            new: &OsStr,
        ) -> io::Result<()> {
            self.rename_with(name, to, new, false)
        }

        #[cfg(any(target_os = "linux", target_vendor = "apple"))]
        fn rename_with(&self, name: &OsStr, to: &Self, new: &OsStr, swap: bool) -> io::Result<()> {
            use rustix::io::Errno;
            let flags = if swap { fs::RenameFlags::EXCHANGE } else { fs::RenameFlags::NOREPLACE };
            match fs::renameat_with(&self.0, name, &to.0, new, flags) {
                Err(Errno::INVAL | Errno::NOSYS | Errno::NOTSUP) => {
                    Err(ErrorKind::Unsupported.into())
                }
                other => Ok(other?),
            }
        }

        #[cfg(not(any(target_os = "linux", target_vendor = "apple")))]
        fn rename_with(&self, _: &OsStr, _: &Self, _: &OsStr, _: bool) -> io::Result<()> {
            Err(ErrorKind::Unsupported.into())
        }

        pub(crate) fn remove_file(&self, name: &OsStr) -> io::Result<()> {
            Ok(fs::unlinkat(&self.0, name, AtFlags::empty())?)
        }

        /// Removes a directory if it is empty.
        pub(crate) fn remove_dir(&self, name: &OsStr) -> io::Result<()> {
            Ok(fs::unlinkat(&self.0, name, AtFlags::REMOVEDIR)?)
        }

        /// Makes the directory's entries durable.
        pub(crate) fn sync(&self) -> io::Result<()> {
            match self.0.sync_all() {
                // Some network file systems cannot sync a directory, and need not.
                Err(it)
                    if matches!(it.kind(), ErrorKind::InvalidInput | ErrorKind::Unsupported) =>
                {
                    Ok(())
                }
                other => other,
            }
        }

        /// Makes one file's contents durable.
        pub(crate) fn sync_file(&self, name: &OsStr) -> io::Result<()> {
            self.open_file(name)?.sync_all()
        }

        /// Makes the whole file system durable in one call. Returns false if it cannot.
        pub(crate) fn sync_file_system(&self) -> io::Result<bool> {
            #[cfg(target_os = "linux")]
            if self.family() == Family::Native {
                fs::syncfs(&self.0)?;
                return Ok(true);
            }
            Ok(false)
        }

        /// Classifies the file system by its magic number, from `linux/magic.h`.
        #[cfg(target_os = "linux")]
        pub(crate) fn family(&self) -> Family {
            match fs::fstatfs(&self.0).map(|found| wide(found.f_type) as u32) {
                // ext4, XFS, Btrfs, F2FS, ZFS and tmpfs.
                Ok(
                    0xEF53 | 0x5846_5342 | 0x9123_683E | 0xF2F5_2010 | 0x2FC1_2FC1 | 0x0102_1994,
                ) => Family::Native,
                // FUSE, NFS, CIFS, SMB2, 9P and Ceph.
                Ok(
                    0x6573_5546 | 0x6969 | 0xFF53_4D42 | 0xFE53_4D42 | 0x0102_1997 | 0x00C3_6400,
                ) => Family::Remote,
                _ => Family::Other,
            }
        }

        #[cfg(not(target_os = "linux"))]
        pub(crate) fn family(&self) -> Family {
            Family::Other
        }

        /// The bytes that this user may still write and the total size, if they are reported.
        pub(crate) fn space(&self) -> Option<(u64, u64)> {
            let found = fs::fstatvfs(&self.0).ok().filter(|found| found.f_blocks > 0)?;
            let bytes = |blocks: u64| blocks.saturating_mul(found.f_frsize);
            Some((bytes(found.f_bavail), bytes(found.f_blocks)))
        }
    }

    pub(crate) fn file_status(file: &File) -> io::Result<Status> {
        Ok(convert(&fs::fstat(file)?))
    }

    /// Gives execute permission to each class that may read the file, or removes it from all.
    pub(crate) fn set_executable(file: &File, executable: bool) -> io::Result<()> {
        let mode = file.metadata()?.mode() & 0o777;
        let wanted = if executable { mode | 0o100 | (mode & 0o044) >> 2 } else { mode & !0o111 };
        if (mode & 0o100 != 0) == executable {
            return Ok(());
        }
        file.set_permissions(Permissions::from_mode(wanted))
    }

    /// Removes all permissions of the group and of others from a file or directory.
    pub(crate) fn make_private(file: &File) -> io::Result<()> {
        file.set_permissions(Permissions::from_mode(file.metadata()?.mode() & 0o7700))
    }

    /// Gives `file` the permissions of the file that it replaces, and its owner if possible.
    pub(crate) fn copy_permissions(file: &File, old: &Status) -> io::Result<()> {
        let (user, group) = old.owner;
        let is_same_group = file_status(file)?.owner == old.owner
            || fchown(file, Some(user), Some(group)).is_ok()
            || fchown(file, None, Some(group)).is_ok();
        // Another group must not gain the access that the old group had.
        let mode =
            if is_same_group { old.mode } else { old.mode & (!0o070 | (old.mode & 0o007) << 3) };
        file.set_permissions(Permissions::from_mode(mode))
    }

    fn convert(found: &fs::Stat) -> Status {
        Status {
            kind: kind(FileType::from_raw_mode(found.st_mode)),
            size: wide(found.st_size) as u64,
            inode: wide(found.st_ino) as u64,
            mtime_ns: nanoseconds(found.st_mtime, found.st_mtime_nsec),
            ctime_ns: nanoseconds(found.st_ctime, found.st_ctime_nsec),
            mode: wide(found.st_mode) as u32 & 0o777,
            owner: (found.st_uid, found.st_gid),
            device: wide(found.st_dev) as u64,
            is_mount_point: false,
        }
    }

    /// The integer types of `stat` differ between platforms.
    fn wide(number: impl Into<i128>) -> i128 {
        number.into()
    }

    fn nanoseconds(seconds: impl Into<i128>, fraction: impl Into<i128>) -> i64 {
        let total = wide(seconds) * 1_000_000_000 + wide(fraction);
        total.clamp(i64::MIN.into(), i64::MAX.into()) as i64
    }

    fn kind(file_type: FileType) -> Type {
        match file_type {
            FileType::RegularFile => Type::File,
            FileType::Directory => Type::Directory,
            FileType::Symlink => Type::Symlink,
            _ => Type::Special,
        }
    }

    /// Whether the file system refuses a name's encoding.
    pub(crate) fn is_illegal_sequence(error: &io::Error) -> bool {
        rustix::io::Errno::from_io_error(error) == Some(rustix::io::Errno::ILSEQ)
    }
}

/// The same operations on paths, for systems without the `*at` calls.
#[cfg(not(unix))]
mod portable {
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

    /// There are no modes.
    pub(crate) fn make_private(_: &File) -> io::Result<()> {
        Ok(())
    }

    /// A new file inherits the folder's access control list.
    pub(crate) fn copy_permissions(_: &File, _: &Status) -> io::Result<()> {
        Ok(())
    }

    /// Refuses separators, drive letters, streams, device names, and names that Windows trims.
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

    pub(crate) fn is_illegal_sequence(_: &io::Error) -> bool {
        false
    }
}
