//! Windows. The public items have no counterpart on other systems.

mod ffi;

pub use ffi::{access_list, on_session_end};

use crate::{LastChange, access_list as lists};
use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind};
use std::os::windows::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};
use windows_sys::Win32::Foundation::{
    ERROR_ACCESS_DENIED, ERROR_INVALID_FUNCTION, ERROR_INVALID_HANDLE, ERROR_INVALID_PARAMETER,
    ERROR_LOCK_VIOLATION, ERROR_NOT_SUPPORTED, ERROR_SHARING_VIOLATION,
};
use windows_sys::Win32::Storage::FileSystem::{
    FILE_FLAG_BACKUP_SEMANTICS, FILE_FLAG_OPEN_REPARSE_POINT, FILE_READ_ATTRIBUTES, FileBasicInfo,
    FileStreamInfo,
};
use winsafe::{HPROCESS, TokenInfo, co};

/// The errors for a file that another program has open.
const IN_USE: [u32; 2] = [ERROR_SHARING_VIOLATION, ERROR_LOCK_VIOLATION];

/// The pauses between attempts double from 1 ms, so this many take about a second.
const RETRIES_MAX: u32 = 10;

/// The Unix epoch in Windows' ticks of 100 ns since 1601.
const EPOCH_TICKS: i64 = 116_444_736_000_000_000;

/// The metadata that the standard library leaves out.
#[derive(Clone, Copy, Debug)]
pub struct Details {
    /// The volume's serial number.
    pub volume: u64,
    /// The file id.
    pub id: u64,
    /// `ChangeTime` in Unix nanoseconds. FAT has none.
    pub changed_ns: Option<i64>,
}

/// The kind of a file system.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Volume {
    /// NTFS or ReFS: files keep their ids, and have access lists and streams.
    Native,
    /// A network share.
    Remote,
    /// FAT, a virtual drive, or unknown.
    Other,
}

/// Opens a file, directory or link for its metadata. That blocks no other program, and does not
/// download a cloud placeholder.
///
/// # Errors
///
/// Fails if it is missing or inaccessible.
pub fn open_entry(path: &Path) -> io::Result<File> {
    let flags = FILE_FLAG_BACKUP_SEMANTICS | FILE_FLAG_OPEN_REPARSE_POINT;
    File::options().access_mode(FILE_READ_ATTRIBUTES).custom_flags(flags).open(path)
}

/// The id and change time of an open file.
///
/// # Errors
///
/// Fails if the disk reports an error.
pub fn details(file: &File) -> io::Result<Details> {
    let found = winapi_util::file::information(file)?;
    // `ChangeTime` is the fourth field of `FILE_BASIC_INFO`.
    let mut basic = [0; 5];
    ffi::file_information(file, FileBasicInfo, &mut basic)?;
    let changed_ns = (basic[3] > 0).then(|| (basic[3] - EPOCH_TICKS).saturating_mul(100));
    Ok(Details { volume: found.volume_serial_number(), id: found.file_index(), changed_ns })
}

/// The names of a file's alternate data streams, such as `:Zone.Identifier:$DATA`.
///
/// # Errors
///
/// Fails if the file system has no streams, or their list exceeds 64 KiB.
pub fn streams(file: &File) -> io::Result<Vec<String>> {
    let mut buffer = vec![0; 8192];
    ffi::file_information(file, FileStreamInfo, &mut buffer)?;
    // `FILE_STREAM_INFO`: the offset of the next one, the name's length, two sizes and the name.
    let (mut rest, mut names) = (buffer.as_slice(), Vec::new());
    while let [header, _, _, name @ ..] = rest {
        let (next, length) = (*header as u32 as usize, (*header >> 32) as usize);
        let units = name.iter().flat_map(|word| [0, 16, 32, 48].map(|at| (word >> at) as u16));
        names.push(String::from_utf16_lossy(&units.take(length / 2).collect::<Vec<_>>()));
        rest = rest.get(next / 8..).filter(|_| next >= 8).unwrap_or_default();
    }
    names.retain(|name| !name.is_empty() && name != "::$DATA");
    Ok(names)
}

/// The kind of file system that holds `path`.
#[must_use]
pub fn volume(path: &Path) -> Volume {
    let Ok(path) = crate::real_path(path) else { return Volume::Other };
    let text = path.to_string_lossy();
    // The real path of a mapped drive is that of its share.
    if text.starts_with(r"\\") && !text.starts_with(r"\\?\") {
        return Volume::Remote;
    }
    let Ok(root) = winsafe::GetVolumePathName(&text) else { return Volume::Other };
    if winsafe::GetDriveType(Some(&root)) == co::DRIVE::REMOTE {
        return Volume::Remote;
    }
    let mut name = String::new();
    let found = winsafe::GetVolumeInformation(Some(&root), None, None, None, None, Some(&mut name));
    if found.is_ok() && ["NTFS", "ReFS"].contains(&&*name) { Volume::Native } else { Volume::Other }
}

/// Renames atomically. A long path needs the `\\?\` prefix.
///
/// # Errors
///
/// Fails with `AlreadyExists` if the target exists, or after a second if the file stays in use.
pub fn rename_new(from: &Path, to: &Path) -> io::Result<()> {
    let (from, to) = (text(from)?, text(to)?);
    retry(is_in_use, || winsafe::MoveFileEx(from, Some(to), co::MOVEFILE::default()).map_err(os))
}

/// Whether an operation failed because another program has the file open.
#[must_use]
pub fn is_in_use(error: &io::Error) -> bool {
    is_among(error, &IN_USE)
}

/// Sets the attributes of a file or directory that Explorer shows, such as `hidden`.
///
/// # Errors
///
/// Fails if it is missing or inaccessible.
pub fn set_attributes(path: &Path, is_hidden: bool) -> io::Result<()> {
    let attributes =
        if is_hidden { co::FILE_ATTRIBUTE::HIDDEN } else { co::FILE_ATTRIBUTE::NORMAL };
    winsafe::SetFileAttributes(text(path)?, attributes).map_err(os)
}

/// Replaces the access list of a file or folder. Unless `list` is protected (`D:P`), the entries
/// that it inherits are taken from its current folder. A protected list does not reach a folder's
/// existing entries.
///
/// # Errors
///
/// Fails if `list` is not SDDL, or this user may not change it.
pub fn set_access_list(path: &Path, list: &str) -> io::Result<()> {
    ffi::set_access_list(path, list, list.starts_with("D:P"))
}

/// The security identifier (SID) of the user who runs a process.
///
/// # Errors
///
/// Fails if the process has ended or is inaccessible.
pub fn user_of(process_id: u32) -> io::Result<String> {
    let lookup = || {
        let access = co::PROCESS::QUERY_LIMITED_INFORMATION;
        let process = HPROCESS::OpenProcess(access, false, process_id)?;
        let token = process.OpenProcessToken(co::TOKEN::QUERY)?;
        match token.GetTokenInformation(co::TOKEN_INFORMATION_CLASS::User)? {
            TokenInfo::User(found) => {
                winsafe::ConvertSidToStringSid(found.User.Sid().ok_or(co::ERROR::INVALID_SID)?)
            }
            _ => Err(co::ERROR::INVALID_SID),
        }
    };
    lookup().map_err(os)
}

pub(crate) const fn or_weaker_sync(_: &File, synced: io::Result<()>) -> io::Result<()> {
    synced
}

pub(crate) fn write_back(file: &File) -> io::Result<()> {
    file.sync_all()
}

pub(crate) fn sync_folder(path: &Path) -> io::Result<()> {
    /// A read-only folder has nothing to flush, and some file systems cannot flush a directory.
    const REFUSALS: [u32; 5] = [
        ERROR_ACCESS_DENIED,
        ERROR_INVALID_FUNCTION,
        ERROR_INVALID_HANDLE,
        ERROR_INVALID_PARAMETER,
        ERROR_NOT_SUPPORTED,
    ];
    let open = || File::options().write(true).custom_flags(FILE_FLAG_BACKUP_SEMANTICS).open(path);
    match retry(is_in_use, open).and_then(|folder| folder.sync_all()) {
        Err(error) if is_among(&error, &REFUSALS) => Ok(()),
        other => other,
    }
}

/// An open target, or an open file inside a renamed folder, is reported as denied access.
pub(crate) fn rename(from: &Path, to: &Path) -> io::Result<()> {
    let is_transient = |it: &io::Error| is_in_use(it) || is_among(it, &[ERROR_ACCESS_DENIED]);
    retry(is_transient, || fs::rename(from, to))
}

pub(crate) fn plain_path(path: PathBuf) -> PathBuf {
    let Some(rest) = path.to_str().and_then(|text| text.strip_prefix(r"\\?\")) else { return path };
    let plain = rest.strip_prefix(r"UNC\").map_or_else(|| rest.to_owned(), |it| format!(r"\\{it}"));
    // Without the prefix, Windows trims trailing dots and spaces, and maps names to devices.
    let is_same = std::path::absolute(&plain).is_ok_and(|it| it.as_os_str() == plain.as_str());
    if is_same { plain.into() } else { path }
}

pub(crate) fn last_change(path: &Path) -> io::Result<LastChange> {
    let file = open_entry(path)?;
    let (found, details) = (file.metadata()?, details(&file)?);
    let changed = details.changed_ns.and_then(|ns| ns.try_into().ok());
    let changed = changed.map(|ns| UNIX_EPOCH + Duration::from_nanos(ns));
    // A copy may get the original's change time, but is created later.
    let at = changed.max(found.created().ok()).unwrap_or(UNIX_EPOCH).max(found.modified()?);
    Ok(LastChange { file: details.id, at })
}

pub(crate) fn is_open_to_others(path: &Path) -> io::Result<bool> {
    Ok(lists::admits_others(&access_list(path)?, &user_of(std::process::id())?))
}

pub(crate) fn create_private_file(options: &mut OpenOptions, path: &Path) -> io::Result<File> {
    let file = options.open(path)?;
    restrict(path, false);
    Ok(file)
}

pub(crate) fn create_private_folder(path: &Path) -> io::Result<()> {
    let is_missing = |folder: &&Path| !folder.as_os_str().is_empty() && !folder.is_dir();
    let missing: Vec<_> = path.ancestors().take_while(is_missing).collect();
    for folder in missing.into_iter().rev() {
        match fs::create_dir(folder) {
            Ok(()) => restrict(folder, true),
            Err(_) if folder.is_dir() => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Closes a new entry to other users, unless its folder does. A server may not know this user's
/// SID, so a share keeps its own list. `rhizome doctor` reports keys that stay open.
fn restrict(path: &Path, is_folder: bool) {
    if is_open_to_others(path).unwrap_or(false) && volume(path) == Volume::Native {
        let user = user_of(std::process::id());
        let _ = user.and_then(|user| set_access_list(path, &lists::private(&user, is_folder)));
    }
}

pub(crate) fn has_battery() -> bool {
    /// The `BatteryFlag` of `SYSTEM_POWER_STATUS` for "no system battery".
    const NONE: u8 = 128;
    ffi::battery_flag() != Some(NONE)
}

pub(crate) fn memory_used() -> Option<u64> {
    HPROCESS::GetCurrentProcess().GetProcessMemoryInfo().ok()?.WorkingSetSize.try_into().ok()
}

pub(crate) fn memory_total() -> Option<u64> {
    Some(winsafe::GlobalMemoryStatusEx().ok()?.ullTotalPhys)
}

pub(crate) fn retry<T>(
    is_transient: impl Fn(&io::Error) -> bool,
    operation: impl Fn() -> io::Result<T>,
) -> io::Result<T> {
    for attempt in 0..RETRIES_MAX {
        match operation() {
            Err(it) if is_transient(&it) => std::thread::sleep(Duration::from_millis(1 << attempt)),
            other => return other,
        }
    }
    operation()
}

fn is_among(error: &io::Error, codes: &[u32]) -> bool {
    error.raw_os_error().is_some_and(|code| codes.contains(&code.cast_unsigned()))
}

fn text(path: &Path) -> io::Result<&str> {
    Ok(path.to_str().ok_or(ErrorKind::InvalidFilename)?)
}

fn os(error: co::ERROR) -> io::Error {
    io::Error::from_raw_os_error(error.raw().cast_signed())
}
