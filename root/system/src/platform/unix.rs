//! Linux, macOS and other Unix systems.

use crate::LastChange;
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

pub(crate) use kernel::{has_battery, memory_total, memory_used, or_weaker_sync, write_back};

pub(crate) fn sync_folder(path: &Path) -> io::Result<()> {
    crate::sync_file(&File::open(path)?)
}

pub(crate) fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)
}

pub(crate) const fn plain_path(path: PathBuf) -> PathBuf {
    path
}

pub(crate) fn last_change(path: &Path) -> io::Result<LastChange> {
    let found = fs::symlink_metadata(path)?;
    let seconds = found.ctime().try_into().map_err(io::Error::other)?;
    let nanoseconds = found.ctime_nsec().try_into().map_err(io::Error::other)?;
    Ok(LastChange { file: found.ino(), at: UNIX_EPOCH + Duration::new(seconds, nanoseconds) })
}

pub(crate) fn is_open_to_others(path: &Path) -> io::Result<bool> {
    Ok(fs::metadata(path)?.mode() & 0o077 != 0)
}

pub(crate) fn create_private_file(options: &mut OpenOptions, path: &Path) -> io::Result<File> {
    options.mode(0o600).open(path)
}

pub(crate) fn create_private_folder(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

#[cfg(not(target_os = "macos"))]
mod kernel {
    use std::fs::{self, File};
    use std::io;

    pub(crate) const fn or_weaker_sync(_: &File, synced: io::Result<()>) -> io::Result<()> {
        synced
    }

    pub(crate) fn write_back(file: &File) -> io::Result<()> {
        file.sync_all()
    }

    pub(crate) fn has_battery() -> bool {
        let Ok(supplies) = fs::read_dir("/sys/class/power_supply") else {
            return !cfg!(target_os = "linux");
        };
        supplies.flatten().any(|one| one.file_name().to_string_lossy().starts_with("BAT"))
    }

    /// File-backed pages are left out, because the kernel can reclaim them.
    pub(crate) fn memory_used() -> Option<u64> {
        read_size("/proc/self/status", "RssAnon:")
    }

    pub(crate) fn memory_total() -> Option<u64> {
        read_size("/proc/meminfo", "MemTotal:")
    }

    fn read_size(path: &str, label: &str) -> Option<u64> {
        let text = fs::read_to_string(path).ok()?;
        let value = text.lines().find_map(|line| line.strip_prefix(label))?;
        Some(value.strip_suffix("kB")?.trim().parse::<u64>().ok()? << 10)
    }
}

#[cfg(target_os = "macos")]
mod kernel {
    use rustix::io::Errno;
    use std::fs::File;
    use std::io;
    use std::process::Command;

    /// Rust syncs with `F_FULLFSYNC`. A disk error must not be retried: `fsync` could hide it.
    pub(crate) fn or_weaker_sync(file: &File, synced: io::Result<()>) -> io::Result<()> {
        match synced.as_ref().err().and_then(Errno::from_io_error) {
            Some(Errno::NOTSUP | Errno::OPNOTSUPP | Errno::INVAL | Errno::NOTTY) => {
                write_back(file)
            }
            _ => synced,
        }
    }

    pub(crate) fn write_back(file: &File) -> io::Result<()> {
        Ok(rustix::io::retry_on_intr(|| rustix::fs::fsync(file))?)
    }

    pub(crate) fn has_battery() -> bool {
        output("/usr/bin/pmset", &["-g", "batt"]).is_none_or(|it| it.contains("InternalBattery"))
    }

    pub(crate) fn memory_used() -> Option<u64> {
        memory_stats::memory_stats()?.physical_mem.try_into().ok()
    }

    pub(crate) fn memory_total() -> Option<u64> {
        output("/usr/sbin/sysctl", &["-n", "hw.memsize"])?.trim().parse().ok()
    }

    fn output(program: &str, arguments: &[&str]) -> Option<String> {
        let output = Command::new(program).args(arguments).output().ok()?;
        output.status.success().then(|| String::from_utf8_lossy_owned(output.stdout))
    }
}
