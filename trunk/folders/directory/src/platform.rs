//! System calls relative to an open directory, none of which follows a symbolic link.
//!
//! Unix uses descriptors, so that a component cannot be replaced by a link between two calls.
//! Windows uses paths and checks each component first.

#[cfg(windows)]
mod windows;

#[cfg(unix)]
use unix as system;
#[cfg(windows)]
use windows as system;

pub(crate) use system::{
    Dir, copy_permissions, file_status, is_illegal_sequence, is_in_use, make_private,
    set_executable,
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
    /// A local one with stable inode numbers. On Linux, `syncfs` makes everything on it durable.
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
    /// The creation time, or 0 if the call or the file system does not report it.
    pub birth_ns: i64,
    /// Permission bits.
    pub mode: u32,
    /// User and group.
    pub owner: (u32, u32),
    pub device: u64,
    /// Linux reports this for bind mounts too, which keep the device number.
    pub is_mount_point: bool,
    /// Whether a cloud service has the contents, and would download them for a read.
    pub is_placeholder: bool,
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
            rhizome_system::sync_file(&file)
        });
        if let Err(error) = written.and_then(|()| self.rename(&temporary, self, name)) {
            // The next call removes it otherwise.
            let _ = self.remove_file(&temporary);
            return Err(error);
        }
        self.sync()
    }

    /// Ends a batch of write-backs. Only on macOS do they leave data in the drive's cache.
    pub(crate) fn flush_drive(&self) -> io::Result<()> {
        if cfg!(target_os = "macos") { self.sync() } else { Ok(()) }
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
            let wanted = fs::StatxFlags::BASIC_STATS | fs::StatxFlags::BTIME;
            let found = fs::statx(&self.0, name, flags, wanted)?;
            let has_birth = found.stx_mask & fs::StatxFlags::BTIME.bits() != 0;
            let birth_ns = nanoseconds(found.stx_btime.tv_sec, found.stx_btime.tv_nsec);
            Ok(Status {
                kind: kind(FileType::from_raw_mode(found.stx_mode.into())),
                size: found.stx_size,
                inode: found.stx_ino,
                mtime_ns: nanoseconds(found.stx_mtime.tv_sec, found.stx_mtime.tv_nsec),
                ctime_ns: nanoseconds(found.stx_ctime.tv_sec, found.stx_ctime.tv_nsec),
                birth_ns: if has_birth { birth_ns } else { 0 },
                mode: u32::from(found.stx_mode) & 0o777,
                owner: (found.stx_uid, found.stx_gid),
                device: fs::makedev(found.stx_dev_major, found.stx_dev_minor),
                is_mount_point: found.stx_attributes.contains(fs::StatxAttributes::MOUNT_ROOT),
                is_placeholder: false,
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

        /// The leading dot hides `.rhizome` already.
        pub(crate) const fn hide(&self) {}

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

        /// Gives a staged file the extended attributes of the file that it will replace, such as
        /// its tags. One that cannot be copied must not keep the file from being updated.
        pub(crate) fn copy_extras(&self, name: &OsStr, from: &Self, old: &OsStr) -> io::Result<()> {
            if let Ok(old) = from.open_file(old) {
                copy_attributes(&old, &self.open_file(name)?);
            }
            Ok(())
        }

        /// A mode does not depend on the directory.
        pub(crate) const fn adopt(&self, _name: &OsStr, _staging: &Self) {}

        /// A write changes a file's times at once, so an open file needs no special care.
        pub(crate) const fn check_closed(&self, _name: &OsStr) -> io::Result<()> {
            Ok(())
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
            unless_unsupported(rhizome_system::sync_file(&self.0))
        }

        /// Like [`Self::sync`], for a batch that ends with a flush of the drive.
        pub(crate) fn write_back(&self) -> io::Result<()> {
            unless_unsupported(rhizome_system::write_back(&self.0))
        }

        /// Like [`Self::write_back`], for one file's contents.
        pub(crate) fn write_back_file(&self, name: &OsStr) -> io::Result<()> {
            rhizome_system::write_back(&self.open_file(name)?)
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

        #[cfg(target_os = "macos")]
        pub(crate) fn family(&self) -> Family {
            /// From `sys/mount.h`.
            const MNT_LOCAL: u32 = 0x1000;
            let is_remote = fs::fstatfs(&self.0).is_ok_and(|it| it.f_flags & MNT_LOCAL == 0);
            if is_remote { Family::Remote } else { Family::Other }
        }

        #[cfg(not(any(target_os = "linux", target_os = "macos")))]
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

    #[cfg(any(target_os = "linux", target_os = "macos"))]
    fn copy_attributes(old: &File, new: &File) {
        /// Linux's limit for a value, and for the list of names.
        const BYTES_MAX: usize = 64 << 10;
        // Linux's other namespaces belong to the system, and these two of macOS hold contents.
        let is_kept = |name: &&[u8]| match cfg!(target_os = "linux") {
            true => name.starts_with(b"user."),
            false => !matches!(*name, b"" | b"com.apple.decmpfs" | b"com.apple.ResourceFork"),
        };
        let mut names = vec![0_u8; BYTES_MAX];
        let length = fs::flistxattr(old, &mut names[..]).unwrap_or(0);
        for name in names[..length].split(|byte| *byte == 0).filter(is_kept) {
            let mut value = vec![0_u8; BYTES_MAX];
            if let Ok(length) = fs::fgetxattr(old, name, &mut value[..]) {
                let _ = fs::fsetxattr(new, name, &value[..length], fs::XattrFlags::empty());
            }
        }
    }

    #[cfg(not(any(target_os = "linux", target_os = "macos")))]
    const fn copy_attributes(_: &File, _: &File) {}

    /// Some network file systems cannot sync a directory, and need not.
    fn unless_unsupported(synced: io::Result<()>) -> io::Result<()> {
        match synced {
            Err(it) if matches!(it.kind(), ErrorKind::InvalidInput | ErrorKind::Unsupported) => {
                Ok(())
            }
            other => other,
        }
    }

    /// An open file blocks no operation.
    pub(crate) const fn is_in_use(_: &io::Error) -> bool {
        false
    }

    fn convert(found: &fs::Stat) -> Status {
        Status {
            kind: kind(FileType::from_raw_mode(found.st_mode)),
            size: wide(found.st_size) as u64,
            inode: wide(found.st_ino) as u64,
            mtime_ns: nanoseconds(found.st_mtime, found.st_mtime_nsec),
            ctime_ns: nanoseconds(found.st_ctime, found.st_ctime_nsec),
            #[cfg(target_os = "macos")]
            birth_ns: nanoseconds(found.st_birthtime, found.st_birthtime_nsec).max(0),
            #[cfg(not(target_os = "macos"))]
            birth_ns: 0,
            mode: wide(found.st_mode) as u32 & 0o777,
            owner: (found.st_uid, found.st_gid),
            device: wide(found.st_dev) as u64,
            is_mount_point: false,
            // `SF_DATALESS`, from `sys/stat.h`.
            #[cfg(target_os = "macos")]
            is_placeholder: found.st_flags & 0x4000_0000 != 0,
            #[cfg(not(target_os = "macos"))]
            is_placeholder: false,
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
