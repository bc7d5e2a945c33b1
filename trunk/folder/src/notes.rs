//! Which files of a vault are notes. The store keeps those as documents instead of versions.

use rhizome_files::RelPath;

/// Larger Markdown files are ordinary files: their edit history would not fit a document.
pub const NOTE_BYTES_MAX: u64 = 512 << 10;

/// Whether a file is a note if its contents are UTF-8.
#[must_use]
pub fn may_be_note(path: &RelPath, size: u64) -> bool {
    size <= NOTE_BYTES_MAX && is_note_path(path)
}

/// Apps can set a note's path, so it must not name a script, or a hidden file such as a plugin.
#[must_use]
pub fn is_note_path(path: &RelPath) -> bool {
    let extension = path.name().rsplit_once('.').map(|(_, extension)| extension);
    extension.is_some_and(|it| it.eq_ignore_ascii_case("md")) && !path.is_hidden()
}
