//! One-way directories: where a mode is allowed, and what it means for a preview.

use crate::list::Entry;
use rhizome_api::folder::{Mode, Preview};
use rhizome_api::{ApiError, Problem};
use rhizome_files::Folder;

pub(crate) const fn for_engine(mode: Mode) -> rhizome_folder::Mode {
    match mode {
        Mode::TwoWay => rhizome_folder::Mode::TwoWay,
        Mode::SendOnly => rhizome_folder::Mode::SendOnly,
        Mode::ReceiveOnly => rhizome_folder::Mode::ReceiveOnly,
        Mode::UploadOnly => rhizome_folder::Mode::UploadOnly,
    }
}

/// Refuses a one-way vault. Merging a note relies on writing the result to its file.
pub(crate) fn check_folder(entry: &Entry, folder: &Folder) -> Result<(), ApiError> {
    if !folder.notes || entry.mode.is_two_way() {
        return Ok(());
    }
    let (name, mode) = (entry.shown(), entry.mode.name());
    let message = format!("cannot sync the folder {name} {mode}: it holds the notes");
    Err(ApiError::new(Problem::PRECONDITION, message).hint(entry.mode_command(Mode::TwoWay)))
}

/// Reduces the preview of a two-way sync to what `mode` would do.
pub(crate) fn restrict(all: Preview, mode: Mode) -> Preview {
    match mode {
        Mode::TwoWay => all,
        Mode::SendOnly | Mode::UploadOnly => {
            let unsynced = Some(all.stale + all.deleted);
            Preview { download: 0, download_bytes: 0, stale: 0, deleted: 0, unsynced, ..all }
        }
        Mode::ReceiveOnly => {
            let unsynced = Some(all.upload + all.conflicts);
            Preview { upload: 0, upload_bytes: 0, conflicts: 0, unsynced, ..all }
        }
    }
}
