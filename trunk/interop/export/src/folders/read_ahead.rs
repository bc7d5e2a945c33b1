//! Reads consecutive small files at the same time, because each read mostly waits.

use super::{Contents, Sink, Source};
use futures_util::future::join_all;
use rhizome_api::ApiError;
use rhizome_api::files::{Entry, Kind};
use std::collections::BTreeMap;

/// The most files that are read at once.
const FILES_MAX: usize = 16;

/// A larger file is streamed when its turn comes.
const FILE_BYTES_MAX: u64 = 256 << 10;

/// [`Contents`], and the files that were read from it but not yet written.
pub(super) struct ReadAhead<'a, C> {
    contents: &'a C,
    /// By version.
    ready: BTreeMap<String, Result<Vec<u8>, ApiError>>,
}

impl<'a, C: Contents> ReadAhead<'a, C> {
    pub const fn new(contents: &'a C) -> Self {
        Self { contents, ready: BTreeMap::new() }
    }

    /// Reads the small files at the start of `upcoming`, unless its first is ready. No read stays
    /// open afterwards, because a server could close it while a large file is written.
    pub async fn prepare(&mut self, upcoming: &[Source]) {
        let is_due = |it: &Source| is_small(it) && !self.ready.contains_key(&it.entry.version);
        if !upcoming.first().is_some_and(is_due) {
            return;
        }
        let (mut versions, mut reads) = (Vec::new(), Vec::new());
        for source in upcoming.iter().take(FILES_MAX).filter(|it| is_small(it)) {
            versions.push(source.entry.version.clone());
            reads.push(read_whole(self.contents, &source.entry));
        }
        self.ready = versions.into_iter().zip(join_all(reads).await).collect();
    }

    /// As [`Contents::read`].
    pub async fn read(&mut self, entry: &Entry, sink: &mut Sink<'_>) -> Result<(), ApiError> {
        match self.ready.remove(&entry.version) {
            Some(bytes) => sink(&bytes?),
            None => self.contents.read(entry, sink).await,
        }
    }
}

fn is_small(Source { entry, text, .. }: &Source) -> bool {
    text.is_none() && entry.kind != Kind::Directory && entry.bytes <= FILE_BYTES_MAX
}

async fn read_whole(contents: &impl Contents, entry: &Entry) -> Result<Vec<u8>, ApiError> {
    let mut whole = Vec::new();
    let mut sink = |bytes: &[u8]| {
        whole.extend_from_slice(bytes);
        Ok(())
    };
    contents.read(entry, &mut sink).await?;
    Ok(whole)
}
