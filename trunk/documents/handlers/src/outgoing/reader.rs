//! Reads an item's bytes, and removes what must not leave with them.

use super::{Contents, Include, Item};
use crate::Context;
use crate::files::content::Blocks;
use rhizome_api::files::PART_BYTES;
use rhizome_api::{ApiError, Problem};
use rhizome_block::Cid;
use rhizome_location::{LocationError, Patches, Source};
use rhizome_publish::text;
use std::fmt;

/// Markdown is cleaned in memory.
const MARKDOWN_BYTES_MAX: u64 = 64 << 20;

/// What turns a file's stored bytes into those that leave.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Cleaning {
    /// Overwriting these ranges, if any. The length stays.
    Patches(Patches),
    /// This text leaves instead.
    Text(Vec<u8>),
}

/// Why a file cannot be cleaned, and so must not leave.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Refusal {
    /// It may hold a location.
    Location(LocationError),
    /// It is Markdown that is too large, or in UTF-16.
    Text,
}

/// Reads ranges of one [`Contents`] after another, and keeps the last chunk that it fetched.
pub struct Reader<'a> {
    context: &'a dyn Context,
    /// The attachment, the chunk's offset in it, and its bytes.
    cached: Option<(Cid, u64, Vec<u8>)>,
}

/// Plans the cleaning of a file with this name and length, from any source of bytes.
///
/// # Errors
///
/// Fails if it cannot be cleaned, or with `Location(Unreadable)` if `source` fails.
pub async fn clean(
    name: &str,
    length: u64,
    source: &mut impl Source,
    include: &[Include],
) -> Result<Cleaning, Refusal> {
    let has_hidden_parts =
        ![Include::Comments, Include::Properties].iter().all(|it| include.contains(it));
    if text::is_markdown(name) && has_hidden_parts {
        if length > MARKDOWN_BYTES_MAX {
            return Err(Refusal::Text);
        }
        let stored = source.read(0, length as usize).await;
        let stored = stored.ok_or(Refusal::Location(LocationError::Unreadable))?;
        if stored.starts_with(b"\xff\xfe") || stored.starts_with(b"\xfe\xff") {
            return Err(Refusal::Text);
        }
        let visible = text::visible(&stored, include);
        if visible != stored {
            return Ok(Cleaning::Text(visible));
        }
    }
    if include.contains(&Include::Locations) {
        return Ok(Cleaning::Patches(Patches::default()));
    }
    let planned = rhizome_location::plan(name, length, source).await;
    planned.map(Cleaning::Patches).map_err(Refusal::Location)
}

impl Cleaning {
    /// The length of what leaves, given the stored length.
    #[must_use]
    pub fn bytes(&self, stored: u64) -> u64 {
        match self {
            Self::Patches(_) => stored,
            Self::Text(text) => text.len() as u64,
        }
    }

    /// Whether the stored bytes leave as they are.
    #[must_use]
    pub fn is_unchanged(&self) -> bool {
        *self == Self::Patches(Patches::default())
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Location(error) => error.fmt(formatter),
            Self::Text => formatter.write_str("its comments cannot be removed"),
        }
    }
}

impl<'a> Reader<'a> {
    /// A reader for the items of any of the context's replicas.
    #[must_use]
    pub const fn new(context: &'a dyn Context) -> Self {
        Self { context, cached: None }
    }

    /// Plans the cleaning of an item. The inner error is permanent.
    ///
    /// # Errors
    ///
    /// Fails if its contents are unavailable now.
    pub async fn clean(
        &mut self,
        item: &Item,
        include: &[Include],
    ) -> Result<Result<Cleaning, Refusal>, ApiError> {
        let mut source = ItemSource { reader: self, contents: &item.contents, failure: None };
        let planned = clean(&item.path, item.contents.bytes(), &mut source, include).await;
        source.failure.map_or(Ok(planned), Err)
    }

    /// A range of the bytes that leave. It must be within [`Cleaning::bytes`].
    ///
    /// # Errors
    ///
    /// Fails if the contents are unavailable or too short.
    pub async fn read_cleaned(
        &mut self,
        contents: &Contents,
        cleaning: &Cleaning,
        offset: u64,
        length: usize,
    ) -> Result<Vec<u8>, ApiError> {
        match cleaning {
            Cleaning::Text(text) => slice(text, offset, length),
            Cleaning::Patches(patches) => {
                let mut bytes = self.read(contents, offset, length).await?;
                patches.apply(offset, &mut bytes);
                Ok(bytes)
            }
        }
    }

    /// A range of the stored bytes, as for a thumbnail.
    ///
    /// # Errors
    ///
    /// Fails if the contents are unavailable or too short.
    pub async fn read(
        &mut self,
        contents: &Contents,
        offset: u64,
        length: usize,
    ) -> Result<Vec<u8>, ApiError> {
        let (replica, blob, mut at) = match contents {
            Contents::Inline(bytes) => return slice(bytes, offset, length),
            Contents::Stored { replica, blob, offset: first, .. } => {
                (replica, blob, first + offset)
            }
        };
        let mut bytes = Vec::with_capacity(length);
        while bytes.len() < length {
            let start = at - at % PART_BYTES as u64;
            let chunk = match self.cached.take() {
                Some((link, offset, chunk)) if (link, offset) == (blob.link, start) => chunk,
                _ => {
                    let blocks = Blocks::of(self.context, &**replica)?;
                    blocks.range("the file", Some(blob), blob.bytes, (start, None)).await?.0
                }
            };
            let rest = chunk.get((at - start) as usize..).filter(|rest| !rest.is_empty());
            let rest = rest.ok_or_else(too_short)?;
            let taken = rest.len().min(length - bytes.len());
            bytes.extend(&rest[..taken]);
            at += taken as u64;
            self.cached = Some((blob.link, start, chunk));
        }
        Ok(bytes)
    }
}

struct ItemSource<'a, 'b> {
    reader: &'a mut Reader<'b>,
    contents: &'a Contents,
    failure: Option<ApiError>,
}

impl Source for ItemSource<'_, '_> {
    async fn read(&mut self, offset: u64, length: usize) -> Option<Vec<u8>> {
        let read = self.reader.read(self.contents, offset, length).await;
        read.map_err(|error| self.failure = Some(error)).ok()
    }
}

fn slice(bytes: &[u8], offset: u64, length: usize) -> Result<Vec<u8>, ApiError> {
    let rest = usize::try_from(offset).ok().and_then(|offset| bytes.get(offset..));
    rest.and_then(|rest| rest.get(..length)).map(<[u8]>::to_vec).ok_or_else(too_short)
}

fn too_short() -> ApiError {
    ApiError::new(Problem::DAMAGED, "the file is too short")
}
