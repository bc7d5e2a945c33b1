//! Assigns documents of `notes` to vaults. See `docs/format/vault.md`.
//!
//! A note that is created in a vault names it in its id, which outlives a deletion and an app that
//! replaces the note's fields. A note that is moved keeps its id, and names its vault in a field.

use crate::{FileId, FolderId};
use rhizome_schema::{Fields, Value};

/// The field of a note that was moved: the id of its vault's folder, or `false` for none.
pub const IN_VAULT: &str = "inVault";

/// The field that a vault writes once a note has a file.
pub const VAULT_MARK: &str = "vault";

const PREFIX: &str = "vault-";

/// The vault that a note names.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum NoteScope {
    /// The first vault of 0.2.0 and earlier, whose notes name no folder.
    Main,
    /// The vault of this folder.
    Separate(FolderId),
}

impl NoteScope {
    /// The vault that a note was put into, if any. See [`crate::Folder::holds_note`].
    #[must_use]
    pub fn of_note(id: &str, fields: &Fields) -> Option<Self> {
        match (fields.get(IN_VAULT), Self::of(id)) {
            (Some(Value::Text(folder)), _) => folder.parse().ok().map(Self::Separate),
            (Some(_), _) => None,
            (None, Self::Main) => fields.contains_key(VAULT_MARK).then_some(Self::Main),
            (None, named) => Some(named),
        }
    }

    /// The scope that a document id names. It does not decide which vault holds the note.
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
    fn a_vault_holds_only_the_notes_that_were_put_there() {
        let vault = |name, separate_notes| Folder {
            notes: true,
            separate_notes,
            ..Folder::new(FolderName::parse(name).unwrap())
        };
        let (old, new) = (vault("Old", false), vault("New", true));
        let holders = |id: &str, fields: &[(&str, Value)]| {
            let fields = fields.iter().map(|(name, it)| ((*name).to_owned(), it.clone())).collect();
            [&old, &new].map(|folder| folder.holds_note(id, &fields))
        };
        let [in_old, in_new] = [&old, &new].map(|folder| format!("vault-{}-a", folder.id()));
        let (mark, moved) = ((VAULT_MARK, Value::Bool(true)), new.id().to_string());
        assert_eq!(holders("diary", &[("path", "Diary.md".into())]), [false, false]);
        assert_eq!(holders("diary", std::slice::from_ref(&mark)), [true, false]);
        assert_eq!(holders(&in_old, &[]), [true, false]);
        assert_eq!(holders(&in_new, std::slice::from_ref(&mark)), [false, true]);
        for id in ["diary", &in_old, &in_new] {
            assert_eq!(
                holders(id, &[mark.clone(), (IN_VAULT, moved.as_str().into())]),
                [false, true]
            );
            assert_eq!(
                holders(id, &[mark.clone(), (IN_VAULT, Value::Bool(false))]),
                [false, false]
            );
        }
        assert!(!Folder { notes: false, ..new.clone() }.holds_note(&in_new, &Fields::new()));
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
