//! The `*at` system calls of Unix.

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
        let flags = AtFlags::SYMLINK_NOFOLLOW | AtFlags::NO_AUTOMOUNT;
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

    /// Opens a file for reading. It does not block if a pipe has taken the file's place.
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
        Ok(fs::openat(&self.0, name, OFlags::WRONLY | flags, Mode::from_raw_mode(0o666))?.into())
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
    pub(super) fn rename_exclusive(&self, name: &OsStr, to: &Self, new: &OsStr) -> io::Result<()> {
        self.rename_with(name, to, new, false)
    }

    #[cfg(any(target_os = "linux", target_vendor = "apple"))]
    fn rename_with(&self, name: &OsStr, to: &Self, new: &OsStr, swap: bool) -> io::Result<()> {
        use rustix::io::Errno;
        let flags = if swap { fs::RenameFlags::EXCHANGE } else { fs::RenameFlags::NOREPLACE };
        match fs::renameat_with(&self.0, name, &to.0, new, flags) {
            Err(Errno::INVAL | Errno::NOSYS | Errno::NOTSUP) => Err(ErrorKind::Unsupported.into()),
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
            // Some network file systems cannot sync a directory; their renames are synchronous.
            Err(it) if matches!(it.kind(), ErrorKind::InvalidInput | ErrorKind::Unsupported) => {
                Ok(())
            }
            other => other,
        }
    }

    /// Makes one file's contents durable.
    pub(crate) fn sync_file(&self, name: &OsStr) -> io::Result<()> {
        self.open_file(name)?.sync_all()
    }

    /// Makes the whole file system durable in one call. Returns false where that is not possible.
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
            Ok(0xEF53 | 0x5846_5342 | 0x9123_683E | 0xF2F5_2010 | 0x2FC1_2FC1 | 0x0102_1994) => {
                Family::Native
            }
            // FUSE, NFS, CIFS, SMB2, 9P and Ceph.
            Ok(0x6573_5546 | 0x6969 | 0xFF53_4D42 | 0xFE53_4D42 | 0x0102_1997 | 0x00C3_6400) => {
                Family::Remote
            }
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

/// Gives `file` the permissions of the file that it replaces, and its owner if that is allowed.
pub(crate) fn copy_permissions(file: &File, old: &Status) -> io::Result<()> {
    let (user, group) = old.owner;
    let is_same_group = file_status(file)?.owner == old.owner
        || fchown(file, Some(user), Some(group)).is_ok()
        || fchown(file, None, Some(group)).is_ok();
    // Another group must not gain the access that the old group had.
    let mode = if is_same_group { old.mode } else { old.mode & (!0o070 | (old.mode & 0o007) << 3) };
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
