//! Reads ranges of the file that is being cleaned.

use crate::LocationError::{self, Damaged, Unreadable, Unsupported};

/// The most bytes that are read at once: a whole picture, or the index of a video.
const READ_BYTES_MAX: u64 = 256 << 20;

/// Shorter reads fetch this much, because the next header is often near.
const BUFFER_BYTES: u64 = 64 << 10;

/// The bytes of one file.
pub trait Source: Send {
    /// Returns exactly `length` bytes from `offset`, or `None` after a failure. The range is always
    /// inside the file.
    fn read(&mut self, offset: u64, length: usize) -> impl Future<Output = Option<Vec<u8>>> + Send;
}

/// A file in memory.
impl Source for &[u8] {
    async fn read(&mut self, offset: u64, length: usize) -> Option<Vec<u8>> {
        Some(self.get(usize::try_from(offset).ok()?..)?.get(..length)?.to_vec())
    }
}

/// A source with bounds and a buffer.
pub(crate) struct File<'a, S> {
    length: u64,
    source: &'a mut S,
    buffer_offset: u64,
    buffer: Vec<u8>,
}

impl<'a, S: Source> File<'a, S> {
    pub(crate) fn new(length: u64, source: &'a mut S) -> Self {
        Self { length, source, buffer_offset: 0, buffer: Vec::new() }
    }

    pub(crate) fn length(&self) -> u64 {
        self.length
    }

    pub(crate) async fn read(&mut self, offset: u64, bytes: u64) -> Result<Vec<u8>, LocationError> {
        let end = offset.checked_add(bytes).filter(|end| *end <= self.length).ok_or(Damaged)?;
        if bytes > READ_BYTES_MAX {
            return Err(Unsupported);
        }
        if bytes == 0 {
            return Ok(Vec::new());
        }
        if bytes > BUFFER_BYTES {
            return self.fetch(offset, bytes).await;
        }
        if offset < self.buffer_offset || end > self.buffer_offset + self.buffer.len() as u64 {
            self.buffer = self.fetch(offset, BUFFER_BYTES.min(self.length - offset)).await?;
            self.buffer_offset = offset;
        }
        Ok(self.buffer[(offset - self.buffer_offset) as usize..][..bytes as usize].to_vec())
    }

    /// Like [`Self::read`], but stops at the end of the file.
    pub(crate) async fn read_up_to(
        &mut self,
        offset: u64,
        bytes: u64,
    ) -> Result<Vec<u8>, LocationError> {
        self.read(offset, bytes.min(self.length.saturating_sub(offset))).await
    }

    async fn fetch(&mut self, offset: u64, bytes: u64) -> Result<Vec<u8>, LocationError> {
        let read = self.source.read(offset, bytes as usize).await;
        read.filter(|read| read.len() as u64 == bytes).ok_or(Unreadable)
    }
}
