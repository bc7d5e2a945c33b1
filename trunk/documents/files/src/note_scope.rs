//! Assigns each document of `notes` to a vault. See `docs/format/vault.md`.
//!
//! The vault is part of the document id, so it is also known for a deleted note, and an app that
//! replaces a note's fields cannot change it.

use crate::{FileId, FolderId};

const PREFIX: &str = "vault-";

/// The notes that one vault holds.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum NoteScope {
    /// The notes whose ids name no folder.
    Main,
    /// The notes whose ids start with `vault-FOLDER-`.
    Separate(FolderId),
}

impl NoteScope {
    /// The scope of the note with this document id.
    #[must_use]
    pub fn of(id: &str) -> Self {
        Self::split(id).0
    }

    /// The document id of the note that is made from `file`.
    #[must_use]
    pub fn note_id(self, file: FileId) -> String {
        match self {
            Self::Main => file.to_string(),
            Self::Separate(folder) => format!("{PREFIX}{folder}-{file}"),
        }
    }

    /// Splits a document id into its scope and the rest.
    pub(crate) fn split(id: &str) -> (Self, &str) {
        let parts = id.strip_prefix(PREFIX).and_then(|rest| rest.split_once('-'));
        parts
            .and_then(|(folder, rest)| Some((Self::Separate(folder.parse().ok()?), rest)))
            .unwrap_or((Self::Main, id))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Folder, FolderName};

    #[test]
    fn an_id_names_its_vault_and_its_file() {
        let (folder, file) = (FolderId([0xab; 16]), FileId([1; 16]));
        let id = format!("vault-{}-{}", "ab".repeat(16), "01".repeat(16));
        assert_eq!(NoteScope::Separate(folder).note_id(file), id);
        assert_eq!((NoteScope::of(&id), FileId::of_note(&id)), (NoteScope::Separate(folder), file));
        for id in ["soup", "vault-door-code", &format!("vault-{folder}"), &file.to_string()] {
            assert_eq!(NoteScope::of(id), NoteScope::Main, "{id}");
        }
    }

    #[test]
    fn a_folder_document_keeps_its_scope() {
        let main = Folder { notes: true, ..Folder::new(FolderName::parse("Work").unwrap()) };
        assert!(!main.to_fields().contains_key("separate_notes"));
        let fields = Folder { separate_notes: true, ..main.clone() }.to_fields();
        let read = Folder::from_fields(&main.id().to_string(), &fields).unwrap();
        assert_eq!(main.note_scope(), Some(NoteScope::Main));
        assert_eq!(read.note_scope(), Some(NoteScope::Separate(main.id())));
    }
}
