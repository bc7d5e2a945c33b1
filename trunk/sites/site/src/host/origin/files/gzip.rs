//! Sends a file as one gzip member, spliced from its separately compressed chunks.

use super::Download;
use crate::host::compression::{self, Key};
use crate::host::origin::chunks::{Chunk, Whole};
use axum::body::Bytes;
use crc32fast::Hasher;
use rhizome_api::ApiError;
use rhizome_home::blocking::on_pool;
use std::sync::Arc;

/// The unsent part of a compressed response.
pub(super) struct GzipDownload {
    /// What is left of the file after `compressed`.
    plain: Download,
    /// The chunk that is being sent, and the offset of its next piece.
    compressed: Option<(Arc<Chunk>, u64)>,
    /// The end of a chunk that is being sent uncompressed.
    stored_end: u64,
    checksum: Hasher,
    /// Empty once it is sent.
    header: &'static [u8],
    is_finished: bool,
}

impl GzipDownload {
    /// `plain` covers a whole file.
    pub(super) fn new(plain: Download) -> Self {
        let (checksum, header) = (Hasher::new(), compression::HEADER);
        Self { plain, compressed: None, stored_end: 0, checksum, header, is_finished: false }
    }

    pub(super) async fn next_piece(mut self) -> Result<Option<(Bytes, Self)>, ApiError> {
        if self.is_finished {
            return Ok(None);
        }
        let rest = &self.plain.rest;
        if self.compressed.is_none() && !rest.is_empty() && rest.start >= self.stored_end {
            self.begin_chunk().await?;
        }
        let piece = self.read().await?;
        let piece = Bytes::from([std::mem::take(&mut self.header), &piece[..]].concat());
        self.plain.count(&piece);
        Ok(Some((piece, self)))
    }

    async fn begin_chunk(&mut self) -> Result<(), ApiError> {
        let (cid, start) = (self.plain.cid, self.plain.rest.start);
        let chunk = self.plain.current_chunk().await?;
        let end = chunk.end();
        let read = move || chunk.read_all().map(Bytes::from);
        let Some(member) = compression::compress(Key::Chunk(cid, start), read).await else {
            self.stored_end = end;
            return Ok(());
        };
        self.checksum.combine(&member.checksum());
        (self.plain.rest.start, self.plain.chunk) = (end, None);
        // A copy within the budget of chunks: a slow download must not keep an evicted cache entry.
        let node = self.plain.files.node.clone();
        let copy = on_pool(move || {
            let (whole, blocks) = (Whole::Deflated(cid, start), member.blocks());
            Chunk::open(node.dir(), whole, &(0..blocks.len() as u64), || Ok(blocks.to_vec()))
        });
        self.compressed = Some((copy.await?, 0));
        Ok(())
    }

    async fn read(&mut self) -> Result<Bytes, ApiError> {
        if let Some((chunk, offset)) = self.compressed.take() {
            let piece = Arc::clone(&chunk).piece(offset).await?;
            let next = offset + piece.len() as u64;
            self.compressed = (next < chunk.end()).then_some((chunk, next));
            return Ok(piece);
        }
        if self.plain.rest.is_empty() {
            self.is_finished = true;
            let checksum = std::mem::take(&mut self.checksum).finalize();
            return Ok(compression::trailer(checksum, self.plain.rest.end).into());
        }
        let piece = self.plain.read().await?;
        self.checksum.update(&piece);
        Ok(compression::stored_block(&piece).into())
    }
}
