//! The document that names a folder and holds its shared settings.

use crate::decode::{DecodeError, Reader};
use crate::path::nfc;
use crate::{FORMAT_VERSION, FolderId, NAME_BYTES_MAX, NoteScope};
use rhizome_schema::{Fields, Value};
use std::fmt;

/// The retention of ended versions, unless the user sets another.
pub const KEEP_DAYS_DEFAULT: u32 = 30;

/// The longest retention: a hundred years.
pub const KEEP_DAYS_MAX: u32 = 36_500;

/// A folder's name, in NFC. It is also a valid directory name, for exports.
#[derive(Clone, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct FolderName(String);

/// The text is not a folder name.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[error(
    "a folder name must have 1 to {NAME_BYTES_MAX} bytes, no slashes and no control characters, \
     and cannot be `.` or `..`"
)]
pub struct FolderNameError;

/// The document `folders/ID`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Folder {
    /// The field `name`, from which the id is derived. It never changes.
    pub origin: FolderName,
    /// The name that users see: the field `label`, or else the origin.
    pub name: FolderName,
    /// Whether its Markdown files are the documents of `notes`.
    pub notes: bool,
    /// Whether it holds only the notes that name it. The first vault of 0.2.0 and earlier does not.
    pub separate_notes: bool,
    /// How often `notes` was turned off or on again. It only grows, and is odd while it is off.
    pub notes_toggles: u32,
    /// The retention that the user chose, if any. See [`KEEP_DAYS_DEFAULT`].
    pub keep_days: Option<u32>,
    /// How often it was deleted or undeleted. It only grows, and is odd while it is deleted.
    pub deletions: u32,
    /// Whether it is deleted permanently. That overrides `deletions`.
    pub purged: bool,
}

impl FolderName {
    /// Validates a name and normalizes it to NFC.
    ///
    /// # Errors
    ///
    /// See [`FolderNameError`].
    pub fn parse(text: &str) -> Result<Self, FolderNameError> {
        let name = nfc(text);
        let is_invalid = matches!(name.as_str(), "" | "." | "..")
            || name.len() > NAME_BYTES_MAX
            || name.contains(|it: char| it.is_control() || it == '/' || it == '\\');
        if is_invalid { Err(FolderNameError) } else { Ok(Self(name)) }
    }

    /// The name as text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// `NAME (SUFFIX)`. A name that leaves no space for a short suffix is replaced by its id.
    #[must_use]
    pub fn with_suffix(&self, suffix: &str) -> Self {
        Self::parse(&format!("{self} ({suffix})"))
            .unwrap_or_else(|_| Self(format!("{} ({suffix})", FolderId::of(self))))
    }
}

impl fmt::Display for FolderName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Folder {
    /// A folder with default settings.
    #[must_use]
    pub fn new(name: FolderName) -> Self {
        Self {
            origin: name.clone(),
            name,
            notes: false,
            separate_notes: false,
            notes_toggles: 0,
            keep_days: None,
            deletions: 0,
            purged: false,
        }
    }

    /// Its id.
    #[must_use]
    pub fn id(&self) -> FolderId {
        FolderId::of(&self.origin)
    }

    /// How it names the notes that it makes from files, if it is a vault or was one.
    #[must_use]
    pub fn note_scope(&self) -> Option<NoteScope> {
        (self.notes || self.is_former_vault()).then(|| match self.separate_notes {
            true => NoteScope::Separate(self.id()),
            false => NoteScope::Main,
        })
    }

    /// Whether the document of `notes` with this id and these fields was put into this folder. A
    /// former vault holds a note until a pod has turned it into a file.
    #[must_use]
    pub fn holds_note(&self, id: &str, fields: &Fields) -> bool {
        self.note_scope().is_some_and(|own| match NoteScope::of_note(id, fields) {
            Some(NoteScope::Separate(folder)) => folder == self.id(),
            Some(NoteScope::Main) => own == NoteScope::Main,
            None => false,
        })
    }

    /// Whether it was a vault until the user turned that off.
    #[must_use]
    pub const fn is_former_vault(&self) -> bool {
        self.notes_toggles % 2 == 1
    }

    /// Whether it is deleted, permanently or not.
    #[must_use]
    pub const fn is_deleted(&self) -> bool {
        self.purged || self.deletions % 2 == 1
    }

    /// The fields of a new document.
    #[must_use]
    pub fn to_fields(&self) -> Fields {
        let mut fields = self.settings();
        if self.name != self.origin {
            fields.insert("label".to_owned(), self.name.as_str().into());
        }
        if self.notes_toggles > 0 {
            fields.insert("notes_toggles".to_owned(), Value::Int(self.notes_toggles.into()));
        }
        fields
    }

    /// The fields for a merging `set`. Defaults are left out, so that a device which adds the
    /// folder offline does not reset another device's settings.
    #[must_use]
    pub fn settings(&self) -> Fields {
        let mut fields = Fields::new();
        fields.insert("v".to_owned(), Value::Int(FORMAT_VERSION));
        fields.insert("name".to_owned(), self.origin.as_str().into());
        if self.note_scope().is_some() {
            fields.insert("notes".to_owned(), Value::Bool(true));
        }
        if self.separate_notes {
            fields.insert("separate_notes".to_owned(), Value::Bool(true));
        }
        if let Some(days) = self.keep_days {
            fields.insert("keep_days".to_owned(), Value::Int(days.into()));
        }
        fields
    }

    /// Reads the document with the id `id`. An invalid setting falls back to its default.
    ///
    /// # Errors
    ///
    /// Fails if the format is unknown, or the name is invalid or does not match the id.
    pub fn from_fields(id: &str, fields: &Fields) -> Result<Self, DecodeError> {
        let reader = Reader::new(fields)?;
        let name = FolderName::parse(reader.text("name")?).ok();
        let name = name.filter(|name| id.parse() == Ok(FolderId::of(name)));
        let origin = name.ok_or(DecodeError::Field("name"))?;
        let label = reader.text("label").ok().and_then(|label| FolderName::parse(label).ok());
        let count = |field| reader.int(field).and_then(|count| u32::try_from(count).ok());
        let notes_toggles = count("notes_toggles").unwrap_or(0);
        Ok(Self {
            name: label.unwrap_or_else(|| origin.clone()),
            origin,
            notes: reader.flag("notes") && notes_toggles.is_multiple_of(2),
            notes_toggles,
            separate_notes: reader.flag("separate_notes"),
            keep_days: count("keep_days").filter(|days| (1..=KEEP_DAYS_MAX).contains(days)),
            deletions: count("deletions").unwrap_or(0),
            purged: reader.flag("purged"),
        })
    }
}

/// Makes the names of existing folders unique, which concurrent renames can break. The folder that
/// was created with a name keeps it, or else the first. The others get a part of their id.
pub fn distinguish(folders: &mut [Folder]) {
    for at in 0..folders.len() {
        let one = &folders[at];
        let wins = |(position, other): (usize, &Folder)| {
            other.name == one.name
                && !other.is_deleted()
                && (other.name == other.origin || position < at)
        };
        if !one.is_deleted() && one.name != one.origin && folders.iter().enumerate().any(wins) {
            folders[at].name = one.name.with_suffix(&one.id().to_string()[..8]);
        }
    }
}
