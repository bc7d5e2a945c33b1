//! Reads the contents of one version for its decoder, and stores no block in the pod.

use crate::folders::Folders;
use crate::list::Entry;
use rhizome_api::{ApiError, Problem};
use rhizome_block::Cid;
use rhizome_block::tree::CHUNK_BYTES;
use rhizome_files::media::{Format, HEAD_BYTES};
use rhizome_files::{Digest, FolderId, Version};
use rhizome_handlers::files::read_chunk;
use rhizome_home::blocking::block_in_place;
use rhizome_node::file_cache::{local_block, read_blocks};
use rhizome_node::{Identity, Node};
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

/// The largest picture or document. Its decoder holds it in memory.
const FILE_BYTES_MAX: u64 = 256 << 20;

/// The chunks that are read at each end of a video. Its index and its first frame are there.
const VIDEO_END_CHUNKS: u64 = 32;

/// A larger file is not hashed in one piece, and so is read from its blocks.
const DIRECT_BYTES_MAX: u64 = 32 << 20;

pub(super) struct Original<'a> {
    replica: &'a Identity,
    version: &'a Version,
    /// Its place in a synced directory, which may hold other contents.
    path: Option<PathBuf>,
    may_download: bool,
}

impl<'a> Original<'a> {
    pub fn new(
        node: &Node,
        replica: &'a Identity,
        folder: FolderId,
        version: &'a Version,
        may_download: bool,
    ) -> Self {
        let (list, id) = (Folders::of(node).list(), replica.id().to_string());
        let is_same = |it: &&Entry| {
            !it.paused && *it.space.as_ref().unwrap_or(&it.identity) == id && it.id() == folder
        };
        let path = list.folders.iter().find(is_same).map(|it| it.dir.join(version.path.as_str()));
        Self { replica, version, path, may_download }
    }

    pub const fn version(&self) -> &Version {
        self.version
    }

    /// Enough of the beginning to tell the format. Unless it is read from blocks, it is unverified.
    pub async fn head(&self) -> Result<Vec<u8>, ApiError> {
        match block_in_place(|| self.read_directory(HEAD_BYTES as u64)) {
            Some(head) => Ok(head),
            None => self.chunk(0).await,
        }
    }

    /// Writes what the decoder needs to `to`. Returns false if the file is too large, and `to` has
    /// only its beginning. The middle of a long video is left as a hole.
    pub async fn stage(&self, format: Format, to: &Path) -> Result<bool, ApiError> {
        let size = self.version.size;
        let mut file = block_in_place(|| File::create(to)).map_err(|it| unwritten(&it))?;
        // Any member of a space can name a path, so only the hash shows that this is its file.
        let direct =
            || self.read_directory(size).filter(|it| Digest::of(it) == self.version.sha256);
        if let Some(bytes) = block_in_place(|| (size <= DIRECT_BYTES_MAX).then(direct).flatten()) {
            return block_in_place(|| file.write_all(&bytes))
                .map(|()| true)
                .map_err(|it| unwritten(&it));
        }
        let (chunks, is_video) =
            (size.div_ceil(CHUNK_BYTES as u64), matches!(format, Format::Video(_)));
        let is_whole = is_video || size <= FILE_BYTES_MAX;
        let skipped = match (is_video, is_whole) {
            (true, _) if chunks > 2 * VIDEO_END_CHUNKS => {
                VIDEO_END_CHUNKS..chunks - VIDEO_END_CHUNKS
            }
            (_, true) => 0..0,
            (_, false) => 1..chunks,
        };
        for number in (0..skipped.start).chain(skipped.end..chunks) {
            let (chunk, offset) = (self.chunk(number).await?, number * CHUNK_BYTES as u64);
            let write = || file.seek(SeekFrom::Start(offset)).and_then(|_| file.write_all(&chunk));
            block_in_place(write).map_err(|it| unwritten(&it))?;
        }
        Ok(is_whole)
    }

    /// `None` unless a regular file of the version's size is at its path.
    fn read_directory(&self, bytes_max: u64) -> Option<Vec<u8>> {
        let (path, mut bytes) = (self.path.as_ref()?, Vec::new());
        path.symlink_metadata().ok().filter(|it| it.is_file() && it.len() == self.version.size)?;
        File::open(path).ok()?.take(bytes_max).read_to_end(&mut bytes).ok().map(|_| bytes)
    }

    async fn chunk(&self, number: u64) -> Result<Vec<u8>, ApiError> {
        let Some(content) = &self.version.content else { return Ok(Vec::new()) };
        read_chunk(content, number, |cid| block(self.replica, cid, self.may_download)).await
    }
}

/// An encrypted block. It fails with `FILE_UNAVAILABLE` if no permitted source has it.
pub(super) async fn block(
    replica: &Identity,
    cid: Cid,
    may_download: bool,
) -> Result<Vec<u8>, ApiError> {
    let found = match may_download {
        true => Box::pin(read_blocks(replica, &[cid])).await?.pop().flatten(),
        false => local_block(replica, cid).await?,
    };
    found.ok_or_else(|| ApiError::new(Problem::FILE_UNAVAILABLE, "a block is not available"))
}

pub(super) fn unwritten(error: &io::Error) -> ApiError {
    ApiError::new(Problem::DISK, "cannot use the decoder's directory").caused_by(error)
}
