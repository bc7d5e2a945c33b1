//! What a vault knows about its folder. No IO.

use super::note;
use rhizome_files::{FileId, Folder, NoteScope};
use rhizome_schema::{DocPath, Value};
use std::path::{Path, PathBuf};

/// A vault is opened again when these change.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct VaultSettings {
    pub(super) folder: Folder,
    /// The canonical path of its directory.
    pub(super) dir: PathBuf,
    scope: NoteScope,
}

impl VaultSettings {
    /// `None` if the folder is no vault, and never was one.
    pub fn of(folder: &Folder, dir: &Path) -> Option<Self> {
        let (scope, folder) = (folder.note_scope()?, Folder { keep_days: None, ..folder.clone() });
        Some(Self { folder, dir: dir.to_owned(), scope })
    }

    /// Whether notes become files, instead of files becoming notes.
    pub(super) const fn is_off(&self) -> bool {
        self.folder.is_former_vault()
    }

    /// The value of `inVault` that names this vault.
    pub(super) fn id(&self) -> Value {
        self.folder.id().to_string().into()
    }

    /// The document that is named after a file.
    pub(super) fn document(&self, file: FileId) -> DocPath {
        note::document(self.scope.note_id(file))
    }
}
