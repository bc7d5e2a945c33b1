//! The notes whose files were deleted lately. An editor that saves slowly deletes a file and writes
//! it again, and the note must keep its id, which its links and shares follow.

use super::edit::is_similar;
use super::note::Note;
use rhizome_files::RelPath;
use rhizome_schema::DocPath;
use std::collections::BTreeMap;

/// Any file that takes the path this soon continues the note.
const SAVE_MS_MAX: u64 = 60_000;

/// A file with a similar text does so for this long.
const SIMILAR_MS_MAX: u64 = 60 * 60_000;

/// Bounds the memory. Editors save few files at once.
const NOTES_MAX: usize = 64;

/// Each note with its last text and the time of its deletion, by path.
#[derive(Default)]
pub(super) struct Departed(BTreeMap<RelPath, (DocPath, Note, u64)>);

impl Departed {
    pub fn insert(&mut self, document: DocPath, note: Note, now_ms: u64) {
        self.0.retain(|_, (.., at_ms)| now_ms.abs_diff(*at_ms) <= SIMILAR_MS_MAX);
        if self.0.len() >= NOTES_MAX {
            self.0.pop_first();
        }
        self.0.insert(note.path.clone(), (document, note, now_ms));
    }

    /// Takes the deleted note that a new file continues.
    pub fn take(&mut self, new: &Note, now_ms: u64) -> Option<DocPath> {
        let (document, old, at_ms) = self.0.remove(&new.path)?;
        let limit_ms = if is_similar(&old, new) { SIMILAR_MS_MAX } else { SAVE_MS_MAX };
        (now_ms.abs_diff(at_ms) <= limit_ms).then_some(document)
    }
}
