//! Staged files: incoming contents in `.rhizome/tmp`, until they are durable and can be placed.

use crate::error::{about, failed, is_invalid_name};
use crate::platform::{self, Dir};
use crate::root::{Root, STAGING};
use rhizome_files::{Kind, PATH_BYTES_MAX};
use rhizome_folder::{Attributes, DiskError, StageId};
use std::ffi::{OsStr, OsString};
use std::fs::{File, FileTimes};
use std::io::{self, BufWriter, ErrorKind, Read, Write};
use std::time::{Duration, UNIX_EPOCH};

/// The size of the writes of a large file.
const BUFFER_BYTES_MAX: u64 = 1 << 20;

/// Incoming files leave 1 % of the disk free, but no more than this, so that the user's programs
/// and the pod can still save.
const RESERVE_BYTES_MAX: u64 = 256 << 20;

pub(crate) fn name(id: StageId) -> OsString {
    format!("{:016x}", id.0).into()
}

pub(crate) fn stage(
    root: &Root,
    id: StageId,
    attributes: Attributes,
    contents: &mut dyn Read,
) -> Result<(), DiskError> {
    let area = root.area(STAGING).map_err(|error| about("open `.rhizome/tmp`", error))?;
    if let Some((available, total)) = area.space()
        && available < attributes.size.saturating_add((total / 100).min(RESERVE_BYTES_MAX))
    {
        return Err(DiskError::Full);
    }
    let name = name(id);
    if attributes.kind == Kind::Symlink {
        return stage_link(&area, &name, contents);
    }
    let mut file = area.create_file(&name).map_err(failed)?;
    let written = copy(contents, &mut file, attributes.size).and_then(|()| {
        if root.volume.has_modes && attributes.private {
            platform::make_private(&file)?;
        }
        if root.volume.has_modes && attributes.executable {
            platform::set_executable(&file, true)?;
        }
        // A file system that cannot set times can still store the file.
        set_modified(&file, attributes.mtime_ms);
        Ok(())
    });
    drop(file);
    written.map_err(|error| {
        // Clearing the staged files removes it otherwise.
        let _ = area.remove_file(&name);
        failed(error)
    })
}

fn copy(contents: &mut dyn Read, file: &mut impl Write, size: u64) -> io::Result<()> {
    let mut writer = BufWriter::with_capacity(size.min(BUFFER_BYTES_MAX) as usize, file);
    io::copy(contents, &mut writer)?;
    writer.flush()
}

fn stage_link(area: &Dir, name: &OsStr, contents: &mut dyn Read) -> Result<(), DiskError> {
    let mut target = Vec::new();
    contents.take(PATH_BYTES_MAX as u64 + 1).read_to_end(&mut target).map_err(failed)?;
    let invalid = || DiskError::DoesNotFit("the link's target is not a valid path".to_owned());
    if target.is_empty() || target.len() > PATH_BYTES_MAX {
        return Err(invalid());
    }
    area.create_link(name, &target).map_err(|error| match error.kind() {
        ErrorKind::Unsupported => DiskError::DoesNotFit("it has no symbolic links".to_owned()),
        _ if is_invalid_name(&error) => invalid(),
        _ => failed(error),
    })
}

/// Whether a new file is private, because of the umask or a default access control list.
pub(crate) fn creates_private(root: &Root) -> io::Result<bool> {
    let (area, name) = (root.area(STAGING)?, OsStr::new("mode-probe"));
    area.discard_file(name)?;
    let status = platform::file_status(&area.create_file(name)?)?;
    area.remove_file(name)?;
    Ok(status.is_private())
}

pub(crate) fn contains(root: &Root, id: StageId) -> io::Result<bool> {
    let Some(area) = root.existing_area(STAGING)? else { return Ok(false) };
    Ok(area.find(&name(id))?.is_some())
}

pub(crate) fn clear(root: &Root) -> io::Result<()> {
    let Some(area) = root.existing_area(STAGING)? else { return Ok(()) };
    area.names()?.iter().try_for_each(|name| area.discard_file(name))
}

/// Returns whether it succeeded.
pub(crate) fn set_modified(file: &File, mtime_ms: i64) -> bool {
    let distance = Duration::from_millis(mtime_ms.unsigned_abs());
    let time = match mtime_ms {
        0.. => UNIX_EPOCH.checked_add(distance),
        _ => UNIX_EPOCH.checked_sub(distance),
    };
    // FUSE 2 sets both times or neither.
    let times = time.map(|time| FileTimes::new().set_accessed(time).set_modified(time));
    times.is_some_and(|times| file.set_times(times).is_ok())
}
