//! The compressed rows of a page: in memory, or in the [`PageFile`].

use super::file::{Extent, PageFile, REFERENCE_BYTES};
use super::rows::put_part;
use rhizome_log::IndexError;
use std::borrow::Cow;
use std::sync::Arc;

/// In a saved index, this takes the place of the length of the rows, and references follow.
const IN_FILE: [u8; 4] = [0xff; 4];

/// An LZ4 block behind its length. Clones share it.
#[derive(Clone, Debug)]
pub enum Body {
    Memory(Arc<[u8]>),
    File(Arc<[Extent]>),
}

impl Body {
    /// It stays in memory if there is no file, or the file is full.
    pub fn new(compressed: &[u8], file: Option<&Arc<PageFile>>) -> Self {
        let stored = file.and_then(|file| file.store(compressed));
        stored.map_or_else(|| Self::Memory(compressed.into()), |it| Self::File(it.into()))
    }

    /// Reads what [`Self::put`] wrote. `None` if it is in a file that is not available.
    pub fn read(saved: &[u8], file: Option<&Arc<PageFile>>) -> Option<Self> {
        let Some(references) = saved.strip_prefix(&IN_FILE) else {
            return Some(Self::Memory(saved.into()));
        };
        let extents = references.chunks(REFERENCE_BYTES).map(|it| file?.claim(it));
        extents.collect::<Option<Vec<_>>>().map(|extents| Self::File(extents.into()))
    }

    /// Appends it to a chunk of a saved index.
    pub fn put(&self, chunk: &mut Vec<u8>) {
        match self {
            Self::Memory(bytes) => put_part(chunk, bytes),
            Self::File(extents) => {
                let mut references = IN_FILE.to_vec();
                extents.iter().for_each(|extent| extent.put_reference(&mut references));
                put_part(chunk, &references);
            }
        }
    }

    pub fn bytes(&self) -> Result<Cow<'_, [u8]>, IndexError> {
        match self {
            Self::Memory(bytes) => Ok(Cow::Borrowed(bytes)),
            Self::File(extents) => {
                let mut bytes = Vec::new();
                for extent in extents.iter() {
                    bytes.append(&mut extent.read()?);
                }
                Ok(Cow::Owned(bytes))
            }
        }
    }
}
