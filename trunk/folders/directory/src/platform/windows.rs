//! The operations of a directory on Windows, which takes paths instead of descriptors.

use super::{Family, Status, Type};
use rhizome_system::windows::{self, Volume};
use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::windows::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

pub(crate) use windows::is_in_use;

/// `FILE_ATTRIBUTE_OFFLINE` and `FILE_ATTRIBUTE_RECALL_ON_DATA_ACCESS`.
const PLACEHOLDER: u32 = 0x1000 | 0x40_0000;

/// `FILE_SHARE_READ` and `FILE_SHARE_DELETE`: the open fails while another program may write.
const NO_WRITERS: u32 = 1 | 4;

/// A directory, none of whose components below the folder was a link when it was opened. The path
/// has the `\\?\` prefix, so it may be long.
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
        match fits_windows(&name.to_string_lossy()) {
            true => Ok(self.0.join(name)),
            false => Err(ErrorKind::InvalidFilename.into()),
        }
    }

    pub(crate) fn try_clone(&self) -> io::Result<Self> {
        Ok(Self(self.0.clone()))
    }

    pub(crate) fn own_status(&self) -> io::Result<Status> {
        file_status(&windows::open_entry(&self.0)?)
    }

    pub(crate) fn status(&self, name: &OsStr) -> io::Result<Status> {
        file_status(&windows::open_entry(&self.path(name)?)?)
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

    /// It inherits its access list: one that names this user would be useless on a disk that moves
    /// to another computer.
    pub(crate) fn create_private_dir(&self, name: &OsStr) -> io::Result<()> {
        self.create_dir(name)
    }

    /// Hides this directory in Explorer, if the file system can.
    pub(crate) fn hide(&self) {
        let _ = windows::set_attributes(&self.0, true);
    }

    pub(crate) fn read_link(&self, name: &OsStr) -> io::Result<Vec<u8>> {
        Ok(fs::read_link(self.path(name)?)?.into_os_string().into_encoded_bytes())
    }

    /// Windows needs a privilege to create links, and the type of their target.
    pub(crate) fn create_link(&self, _: &OsStr, _: &[u8]) -> io::Result<()> {
        Err(ErrorKind::Unsupported.into())
    }

    pub(crate) fn rename(&self, name: &OsStr, to: &Self, to_name: &OsStr) -> io::Result<()> {
        rhizome_system::rename(self.path(name)?, to.path(to_name)?)
    }

    pub(crate) fn exchange(&self, _: &OsStr, _: &Self, _: &OsStr) -> io::Result<()> {
        Err(ErrorKind::Unsupported.into())
    }

    pub(super) fn rename_exclusive(&self, name: &OsStr, to: &Self, new: &OsStr) -> io::Result<()> {
        windows::rename_new(&self.path(name)?, &to.path(new)?)
    }

    /// Gives a staged file the access list and the streams of the file that it will replace.
    pub(crate) fn copy_extras(&self, name: &OsStr, from: &Self, old: &OsStr) -> io::Result<()> {
        let (new, old) = (self.path(name)?, from.path(old)?);
        // FAT has neither, and a missing stream must not keep the file from being updated.
        let _ = copy_streams(&old, &new);
        let Ok(list) = windows::access_list(&old) else { return Ok(()) };
        if windows::access_list(&new).is_ok_and(|own| own == list) {
            return Ok(());
        }
        match windows::set_access_list(&new, &list) {
            // A share may allow writes but not this. Its directory's list then applies.
            Err(_) if self.family() != Family::Native => Ok(()),
            other => other,
        }
    }

    /// Makes a file that moved here from `staging` inherit from this directory. A move keeps the
    /// entries that it inherited there.
    pub(crate) fn adopt(&self, name: &OsStr, staging: &Self) {
        let adopt = || {
            let (here, path) = (windows::access_list(&self.0)?, self.path(name)?);
            // Without an entry for files to inherit (`OI`), nobody could read it.
            if here.contains(";OI") && here != windows::access_list(&staging.0)? {
                windows::set_access_list(&path, &windows::access_list(&path)?)?;
            }
            io::Result::Ok(())
        };
        // It keeps the list of the folder's top otherwise.
        let _ = adopt();
    }

    /// Fails if a program has the file open for writing. Its times may then be outdated.
    pub(crate) fn check_closed(&self, name: &OsStr) -> io::Result<()> {
        match File::options().read(true).share_mode(NO_WRITERS).open(self.path(name)?) {
            Err(error) if is_in_use(&error) => Err(error),
            _ => Ok(()),
        }
    }

    pub(crate) fn remove_file(&self, name: &OsStr) -> io::Result<()> {
        let path = self.path(name)?;
        fs::remove_file(&path).or_else(|error| match error.kind() {
            // It may have the read-only attribute.
            ErrorKind::PermissionDenied => {
                windows::set_attributes(&path, false).and_then(|()| fs::remove_file(&path))
            }
            _ => Err(error),
        })
    }

    pub(crate) fn remove_dir(&self, name: &OsStr) -> io::Result<()> {
        // This call would also remove a junction.
        fs::remove_dir(self.child(name)?.0)
    }

    pub(crate) fn sync(&self) -> io::Result<()> {
        rhizome_system::sync_folder(&self.0)
    }

    pub(crate) fn write_back(&self) -> io::Result<()> {
        self.sync()
    }

    pub(crate) fn write_back_file(&self, name: &OsStr) -> io::Result<()> {
        rhizome_system::write_back(&File::options().write(true).open(self.path(name)?)?)
    }

    pub(crate) fn sync_file_system(&self) -> io::Result<bool> {
        Ok(false)
    }

    pub(crate) fn family(&self) -> Family {
        match windows::volume(&self.0) {
            Volume::Native => Family::Native,
            Volume::Remote => Family::Remote,
            Volume::Other => Family::Other,
        }
    }

    pub(crate) fn space(&self) -> Option<(u64, u64)> {
        let found = fs4::statvfs(rhizome_system::plain_path(self.0.clone())).ok()?;
        Some((found.available_space(), found.total_space())).filter(|(_, total)| *total > 0)
    }
}

pub(crate) fn file_status(file: &File) -> io::Result<Status> {
    let (found, details) = (file.metadata()?, windows::details(file)?);
    let kind = match found.file_type() {
        it if it.is_symlink() => Type::Symlink,
        it if it.is_dir() => Type::Directory,
        it if it.is_file() => Type::File,
        _ => Type::Special,
    };
    let nanoseconds = |span: std::time::Duration| span.as_nanos().try_into().unwrap_or(i64::MAX);
    let mtime_ns = match found.modified()?.duration_since(std::time::UNIX_EPOCH) {
        Ok(after) => nanoseconds(after),
        Err(before) => -nanoseconds(before.duration()),
    };
    let birth = found.created().ok().and_then(|at| at.duration_since(std::time::UNIX_EPOCH).ok());
    Ok(Status {
        kind,
        size: found.len(),
        inode: details.id,
        mtime_ns,
        ctime_ns: details.changed_ns.unwrap_or(mtime_ns),
        birth_ns: birth.map_or(0, nanoseconds),
        mode: 0o666,
        owner: (0, 0),
        device: details.volume,
        is_mount_point: false,
        is_placeholder: found.file_attributes() & PLACEHOLDER != 0,
    })
}

/// There is no executable bit.
pub(crate) fn set_executable(_: &File, _: bool) -> io::Result<()> {
    Ok(())
}

/// There are no modes.
pub(crate) fn make_private(_: &File) -> io::Result<()> {
    Ok(())
}

/// See [`Dir::copy_extras`].
pub(crate) fn copy_permissions(_: &File, _: &Status) -> io::Result<()> {
    Ok(())
}

pub(crate) fn is_illegal_sequence(_: &io::Error) -> bool {
    false
}

fn copy_streams(old: &Path, new: &Path) -> io::Result<()> {
    let stream = |file: &Path, name: &str| OsString::from_iter([file.as_os_str(), name.as_ref()]);
    for name in windows::streams(&windows::open_entry(old)?)? {
        // A write to a stream changes the time of its file.
        let modified = new.metadata()?.modified()?;
        let mut copy = File::create(stream(new, &name))?;
        let copied = io::copy(&mut File::open(stream(old, &name))?, &mut copy);
        copy.set_modified(modified).and(copied)?;
    }
    Ok(())
}

/// Refuses separators, drive letters, streams, device names, and names that Windows trims.
fn fits_windows(name: &str) -> bool {
    let stem = name.split('.').next().unwrap_or(name).trim_end().to_ascii_uppercase();
    let number = stem.strip_prefix("COM").or_else(|| stem.strip_prefix("LPT"));
    let is_device = ["CON", "PRN", "AUX", "NUL", "CONIN$", "CONOUT$"].contains(&stem.as_str())
        || number.is_some_and(|it| it.chars().count() == 1 && it.chars().all(char::is_numeric));
    let is_forbidden = |character: char| character < ' ' || r#"<>:"/\|?*"#.contains(character);
    !is_device && !name.ends_with(['.', ' ']) && !name.contains(is_forbidden)
}
