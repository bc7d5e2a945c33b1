//! Ids of folders, files and versions, and content hashes. All are written as lowercase hex, so
//! their text sorts like their bytes.

use crate::{FOLDERS, FolderName, RelPath};
use data_encoding::HEXLOWER;
use rhizome_schema::{CollectionPath, DocPath};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use sha2::{Digest as _, Sha256};
use std::fmt;
use std::str::FromStr;

/// The text is not an id or a hash.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[error("expected {digits} lowercase hex digits")]
pub struct IdError {
    digits: usize,
}

macro_rules! hex_bytes {
    ($(#[$meta:meta])* $name:ident, $bytes:literal) => {
        $(#[$meta])*
        #[derive(Clone, Copy, Eq, Hash, Ord, PartialEq, PartialOrd)]
        pub struct $name(pub [u8; $bytes]);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&HEXLOWER.encode(&self.0))
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(self, f)
            }
        }

        impl FromStr for $name {
            type Err = IdError;

            fn from_str(text: &str) -> Result<Self, IdError> {
                let mut bytes = [0; $bytes];
                decode(text, &mut bytes).map(|()| Self(bytes))
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(&self.to_string())
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
            }
        }
    };
}

hex_bytes!(
    /// A folder within one identity or space. See [`FolderId::of`].
    FolderId,
    16
);
hex_bytes!(
    /// A file, across its edits and renames. Random, or else [`FileId::split_from`].
    FileId,
    16
);
hex_bytes!(
    /// One version of a file. Random, or else [`VersionId::derived`].
    VersionId,
    16
);
hex_bytes!(
    /// A pack of derived results. Random.
    PackId,
    16
);
hex_bytes!(
    /// The SHA-256 of a file's contents.
    Digest,
    32
);

impl FolderId {
    /// The id of the folder with this name. Devices that add one name offline share the folder.
    #[must_use]
    pub fn of(name: &FolderName) -> Self {
        Self(derive("rhizome folder id v1", &[name.as_str().as_bytes()]))
    }

    /// The path of the folder's document.
    #[must_use]
    pub fn document(self) -> DocPath {
        DocPath::parse(&format!("{FOLDERS}/{self}")).expect("hex is a valid id")
    }

    /// The collection of the folder's versions.
    #[must_use]
    pub fn versions(self) -> CollectionPath {
        CollectionPath::parse(&format!("{FOLDERS}/{self}/versions")).expect("hex is a valid id")
    }

    /// The path of a version's document.
    #[must_use]
    pub fn version(self, id: VersionId) -> DocPath {
        DocPath::parse(&format!("{FOLDERS}/{self}/versions/{id}")).expect("hex is a valid id")
    }
}

impl FileId {
    /// The file of the note with this document id. A note that was made from a file has the file's
    /// id as its own.
    #[must_use]
    pub fn of_note(id: &str) -> Self {
        let derived = |_| Self(derive("rhizome note file id v1", &[id.as_bytes()]));
        crate::NoteScope::split(id).1.parse().unwrap_or_else(derived)
    }

    /// The id of the conflict copy that is made from `version`. It is the same on every device.
    #[must_use]
    pub fn split_from(version: VersionId) -> Self {
        Self(derive("rhizome conflict file id v1", &[&version.0]))
    }
}

impl VersionId {
    /// The id of a resolution, so that racing devices write one document. The order of `parents`
    /// does not matter.
    #[must_use]
    pub fn derived(file: FileId, parents: &[Self], path: &RelPath, sha256: Digest) -> Self {
        let mut parents: Vec<_> = parents.iter().map(|parent| parent.0).collect();
        parents.sort_unstable();
        let parts = [&file.0, parents.as_flattened(), path.as_str().as_bytes(), &sha256.0];
        Self(derive("rhizome resolution id v1", &parts))
    }

    /// The first eight digits, for conflict names and listings.
    #[must_use]
    pub fn short(self) -> String {
        HEXLOWER.encode(&self.0[..4])
    }
}

impl Digest {
    /// The hash of `contents`.
    #[must_use]
    pub fn of(contents: &[u8]) -> Self {
        Self(Sha256::digest(contents).into())
    }
}

/// The first 16 bytes of the SHA-256 of a label and parts, each preceded by its length.
#[must_use]
pub fn derive(label: &str, parts: &[&[u8]]) -> [u8; 16] {
    let mut hasher = Sha256::new();
    for part in [label.as_bytes()].iter().chain(parts) {
        hasher.update((part.len() as u64).to_be_bytes());
        hasher.update(part);
    }
    let hash = hasher.finalize();
    std::array::from_fn(|at| hash[at])
}

fn decode(text: &str, bytes: &mut [u8]) -> Result<(), IdError> {
    let error = IdError { digits: 2 * bytes.len() };
    if text.len() != error.digits {
        return Err(error);
    }
    HEXLOWER.decode_mut(text.as_bytes(), bytes).map(drop).map_err(|_| error)
}
