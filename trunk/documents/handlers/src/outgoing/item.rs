//! One file of a list.

use crate::Platform;
use rhizome_files::{BlobRef, Digest, FolderId, Version};
use rhizome_publish::text::is_markdown;
use std::sync::Arc;

/// A file that leaves.
#[derive(Clone)]
pub struct Item {
    /// Its path, as recipients see it.
    pub path: String,
    /// Stays the same through edits and renames: `file ID`, `note PATH` or `attachment CID`.
    pub identity: String,
    /// Its bytes as they are stored. They must leave through [`super::Reader::clean`].
    pub contents: Contents,
    /// Its version, if it is a file of a folder.
    pub origin: Option<Origin>,
    /// A photo's caption.
    pub caption: Option<String>,
    /// A photo's corrected date.
    pub taken: Option<String>,
    /// What the note's text calls this attachment.
    pub target: Option<String>,
    /// A small picture without metadata, if the catalog reads previews.
    pub thumbnail: Option<Contents>,
    /// A larger one.
    pub preview: Option<Contents>,
}

/// The version of a folder's file that an item stands for.
#[derive(Clone, Debug)]
pub struct Origin {
    /// The folder.
    pub folder: FolderId,
    /// The version.
    pub version: Box<Version>,
}

/// Immutable bytes.
#[derive(Clone)]
pub enum Contents {
    /// A range of an attachment, or of a version's contents.
    Stored {
        /// The replica that holds it.
        replica: Arc<dyn Platform>,
        /// The attachment.
        blob: BlobRef,
        /// The start of the range.
        offset: u64,
        /// Its length.
        bytes: u64,
    },
    /// Bytes in memory.
    Inline(Arc<Vec<u8>>),
}

impl Item {
    /// An item without the optional parts.
    #[must_use]
    pub const fn new(path: String, identity: String, contents: Contents) -> Self {
        Self {
            path,
            identity,
            contents,
            origin: None,
            caption: None,
            taken: None,
            target: None,
            thumbnail: None,
            preview: None,
        }
    }

    /// Its text, if it is Markdown in memory.
    pub(super) fn markdown(&self) -> Option<&[u8]> {
        let Contents::Inline(text) = &self.contents else { return None };
        is_markdown(&self.path).then_some(&text[..])
    }
}

impl Contents {
    /// A whole attachment. A version without one is empty.
    #[must_use]
    pub fn stored(replica: &Arc<dyn Platform>, blob: Option<BlobRef>) -> Self {
        let Some(blob) = blob else { return Self::Inline(Arc::default()) };
        Self::Stored { replica: Arc::clone(replica), offset: 0, bytes: blob.bytes, blob }
    }

    /// The length.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        match self {
            Self::Stored { bytes, .. } => *bytes,
            Self::Inline(bytes) => bytes.len() as u64,
        }
    }

    /// Equal only for equal bytes. It is no hash that a member of a space could merely claim.
    #[must_use]
    pub fn id(&self) -> String {
        match self {
            Self::Stored { blob, offset, bytes, .. } => format!("{} {offset} {bytes}", blob.link),
            Self::Inline(bytes) => Digest::of(bytes).to_string(),
        }
    }
}
