//! The gzip content coding of public blocks and files, for origins, gateways and mirrors.
//!
//! Content is compressed a block at a time, so the cost of a step does not depend on a file's size.
//! One thread compresses for the whole process, behind a cache and a bounded queue. Content that
//! does not get a place in the queue is sent as it is.

use super::block_cache::BlockCache;
use axum::body::Bytes;
use axum::http::{HeaderMap, header};
use crc32fast::Hasher;
use flate2::{Compress, Compression, FlushCompress};
use rhizome_api::ApiError;
use rhizome_home::blocking::on_pool;
use rhizome_ipfs::Cid;
use std::sync::{Arc, LazyLock};
use tokio::sync::Semaphore;

/// Smaller content fits one packet anyway.
pub(super) const BYTES_MIN: usize = 1024;

/// Holds some fifteen apps with the SDK's WebAssembly module.
const CACHE_BYTES_MAX: usize = 32 << 20;

/// Content of this size is sampled first, so that a video costs a thirty-second of the CPU time.
const SAMPLED_BYTES_MIN: usize = 128 << 10;
const SAMPLE_BYTES: usize = 512;
const SAMPLE_STRIDE_BYTES: usize = 16 << 10;

/// A gzip header without a name or a time (RFC 1952, 2.3).
pub(super) const HEADER: &[u8] = &[0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff];

/// An empty final deflate block, the CRC-32 and the length.
const TRAILER_BYTES: usize = 13;

/// An empty entry marks content that does not compress.
static CACHE: LazyLock<BlockCache<Key>> = LazyLock::new(|| BlockCache::new(CACHE_BYTES_MAX));

static COMPRESSOR: Semaphore = Semaphore::const_new(1);

/// A mebibyte takes some 40 ms, so a request waits for a few seconds at most.
static QUEUE: Semaphore = Semaphore::const_new(64);

/// Names immutable content.
#[derive(Clone, Copy, Eq, Hash, PartialEq)]
pub(super) enum Key {
    Block(Cid),
    /// A file's bytes from this offset to the next block boundary.
    Chunk(Cid, u64),
}

/// A complete gzip member. Its deflate blocks can also be spliced into a longer one.
pub(super) struct Member(Arc<[u8]>);

/// The gzip encoding of a verified public block, if the client accepts it and it is smaller.
pub async fn gzip_block(request: &HeaderMap, cid: Cid, block: &Bytes) -> Option<Bytes> {
    if block.len() < BYTES_MIN || !accepts_gzip(request) {
        return None;
    }
    let block = block.clone();
    let member = compress(Key::Block(cid), move || Ok(block)).await?;
    Some(Bytes::from_owner(member.0))
}

/// Reads `Accept-Encoding` (RFC 9110, 12.5.3). A client without that header gets no coding.
pub(super) fn accepts_gzip(request: &HeaderMap) -> bool {
    let is_accepted = |coding: &str| {
        let lines = request.get_all(header::ACCEPT_ENCODING).iter();
        let mut entries = lines.filter_map(|it| it.to_str().ok()).flat_map(|it| it.split(','));
        entries.find_map(|entry| {
            let (name, weight) = entry.split_once(';').unwrap_or((entry, "q=1"));
            let weight = weight.split_once('=').and_then(|(_, it)| it.trim().parse::<f32>().ok());
            name.trim().eq_ignore_ascii_case(coding).then(|| weight.is_some_and(|it| it > 0.0))
        })
    };
    is_accepted("gzip").or_else(|| is_accepted("*")).unwrap_or(false)
}

/// Whether files of a media type usually shrink. Other files keep their `Content-Length`.
pub(super) fn is_compressible(media_type: &str) -> bool {
    const OTHERS: &str = "application/javascript application/wasm application/font-sfnt \
        application/vnd.ms-fontobject font/ttf font/otf image/bmp image/x-icon model/gltf-binary";
    media_type.starts_with("text/")
        || matches!(media_type.rsplit(['/', '+']).next(), Some("json" | "xml"))
        || OTHERS.split(' ').any(|other| other == media_type)
}

/// `None` if the content does not shrink, cannot be read, or the queue is full. `read` may block.
pub(super) async fn compress(
    key: Key,
    read: impl FnOnce() -> Result<Bytes, ApiError> + Send + 'static,
) -> Option<Member> {
    let member = match CACHE.get(&key) {
        Some(member) => member,
        None => {
            let _place = QUEUE.try_acquire().ok()?;
            let permit = COMPRESSOR.acquire().await;
            let work = on_pool(move || {
                // Held until the work ends, even if the client disconnects.
                let _permit = permit;
                if let Some(member) = CACHE.get(&key) {
                    return Ok(member);
                }
                let member = Arc::<[u8]>::from(encode(&read()?).unwrap_or_default());
                CACHE.insert(key, Arc::clone(&member));
                Ok(member)
            });
            work.await.ok()?
        }
    };
    (!member.is_empty()).then_some(Member(member))
}

impl Member {
    /// Deflate blocks that end on a byte boundary. None is final or refers to earlier data.
    pub(super) fn blocks(&self) -> &[u8] {
        &self.0[HEADER.len()..self.0.len() - TRAILER_BYTES]
    }

    /// The CRC-32 of the content.
    pub(super) fn checksum(&self) -> Hasher {
        let field = |from_end: usize| {
            u32::from_le_bytes(std::array::from_fn(|at| self.0[self.0.len() - from_end + at]))
        };
        Hasher::new_with_initial_len(field(8), field(4).into())
    }
}

/// An uncompressed deflate block that is not final (RFC 1951, 3.2.4).
pub(super) fn stored_block(content: &[u8]) -> Vec<u8> {
    let length = u16::try_from(content.len()).expect("a piece is smaller than 64 KiB");
    [&[0u8][..], &length.to_le_bytes(), &(!length).to_le_bytes(), content].concat()
}

/// Ends a member. The format stores the length modulo 2^32.
pub(super) fn trailer(checksum: u32, length: u64) -> Vec<u8> {
    [&[1u8, 0, 0, 0xff, 0xff][..], &checksum.to_le_bytes(), &(length as u32).to_le_bytes()].concat()
}

fn encode(content: &[u8]) -> Option<Vec<u8>> {
    if content.len() >= SAMPLED_BYTES_MIN {
        let starts =
            content.as_chunks::<SAMPLE_STRIDE_BYTES>().0.iter().map(|it| &it[..SAMPLE_BYTES]);
        deflate(&starts.collect::<Vec<_>>().concat())?;
    }
    let blocks = deflate(content)?;
    Some([HEADER, &blocks, &trailer(crc32fast::hash(content), content.len() as u64)].concat())
}

/// `None` unless the content shrinks by a sixteenth.
fn deflate(content: &[u8]) -> Option<Vec<u8>> {
    let mut blocks = Vec::with_capacity(content.len() - content.len() / 16);
    let mut compressor = Compress::new(Compression::default(), false);
    compressor.compress_vec(content, &mut blocks, FlushCompress::Sync).ok()?;
    // Only a flush that leaves space in the buffer is complete.
    let is_complete = blocks.len() < blocks.capacity();
    (is_complete && compressor.total_in() == content.len() as u64).then_some(blocks)
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_ipfs::Codec;
    use std::io::Read;
    use std::sync::atomic::{AtomicUsize, Ordering};

    #[test]
    fn gzip_needs_a_positive_weight() {
        let accepts = |value: &&str| {
            accepts_gzip(&HeaderMap::from_iter([(header::ACCEPT_ENCODING, value.parse().unwrap())]))
        };
        assert!(["gzip", "br, GZIP", "gzip ; q=0.1", "*", "*;q=0, gzip"].iter().all(accepts));
        let refusals = ["", "br", "identity", "gzip;q=0", "*, gzip;q=0.000", "gzip;q=x", "gzipped"];
        assert!(!refusals.iter().any(accepts) && !accepts_gzip(&HeaderMap::new()));
    }

    #[test]
    fn compressed_and_stored_parts_form_one_member() {
        let text = "one, two, three. ".repeat(20_000);
        let member = Member(encode(text.as_bytes()).unwrap().into());
        let mut checksum = member.checksum();
        checksum.update(b"stored");
        checksum.combine(&member.checksum());
        let expected = format!("{text}stored{text}");
        let end = trailer(checksum.finalize(), expected.len() as u64);
        let whole = [HEADER, member.blocks(), &stored_block(b"stored"), member.blocks(), &end];
        let mut decoded = String::new();
        flate2::read::GzDecoder::new(&whole.concat()[..]).read_to_string(&mut decoded).unwrap();
        assert!(decoded == expected);
    }

    #[tokio::test]
    async fn a_crowd_compresses_content_once_and_the_excess_does_not_wait() {
        static READS: AtomicUsize = AtomicUsize::new(0);
        let request = || {
            Box::pin(compress(Key::Block(Cid::of(Codec::Raw, b"crowd")), || {
                READS.fetch_add(1, Ordering::Relaxed);
                Ok(Bytes::from(vec![0; BYTES_MIN]))
            }))
        };
        let busy = COMPRESSOR.acquire().await;
        let mut queued: Vec<_> = (0..QUEUE.available_permits()).map(|_| request()).collect();
        for waiting in &mut queued {
            assert!(futures_util::FutureExt::now_or_never(waiting).is_none());
        }
        assert!(request().await.is_none());
        drop(busy);
        for waiting in queued {
            assert!(waiting.await.is_some());
        }
        assert_eq!(READS.load(Ordering::Relaxed), 1);
    }
}
