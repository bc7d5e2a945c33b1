//! Reads and stores contents, one chunk per request.
//!
//! An upload keeps no state between requests. Each part is stored as an encrypted block, and its
//! token is that block's link. `files.put` reads the parts back, so the hash in a version is
//! always computed here, never taken from the caller.

use super::folders::{Use, open};
use super::invalid;
use crate::space::SpacePlatform;
use crate::{Context, Platform};
use data_encoding::{BASE64, HEXLOWER};
use rhizome_api::files::{PART_BYTES, ReadAnswer, ReadRequest, UploadAnswer, UploadRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_block::tree::{Builder, CHUNK_BYTES, FANOUT, TreeRef, Walk, node_links};
use rhizome_block::{BLOCK_BYTES_MAX, Block, Cid, Link};
use rhizome_files::{BlobRef, Digest};
use rhizome_replica::PinSet;
use rhizome_seal::{EpochSecret, open_block, seal_block_uncompressed};
use sha2::{Digest as _, Sha256};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

const _: () = assert!(PART_BYTES == CHUNK_BYTES, "a part must be one block");

/// How long to wait for a block from the connected devices.
pub(crate) const FETCH_TIMEOUT: Duration = Duration::from_secs(30);

/// The same while no device is connected. One may be about to connect.
const OFFLINE_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns the next bytes of a file, and an empty vector at its end. It may block.
pub type Chunks = Box<dyn FnMut() -> Result<Vec<u8>, ApiError> + Send>;

/// The blocks of one replica.
pub(crate) struct Blocks<'a> {
    platform: Arc<dyn SpacePlatform>,
    replica: &'a dyn Platform,
}

/// Encrypted contents that do not replicate until they are pinned.
pub(crate) struct Sealed {
    pub(crate) content: BlobRef,
    pub(crate) sha256: Digest,
    pub(crate) set: PinSet,
}

/// Contents that are encrypted as they arrive.
pub(crate) struct Sealing<'a> {
    store: &'a Blocks<'a>,
    secret: EpochSecret,
    builder: Builder,
    hash: Sha256,
    cids: BTreeSet<Cid>,
    /// Those that are not stored yet.
    blocks: Vec<Block>,
}

pub(crate) async fn read(
    context: &dyn Context,
    request: ReadRequest,
) -> Result<ReadAnswer, ApiError> {
    read_bytes(context, request).await.map(encode)
}

pub(super) fn encode((bytes, next): (Vec<u8>, Option<u64>)) -> ReadAnswer {
    ReadAnswer { data: BASE64.encode(&bytes), next }
}

/// Like `files.read`, without base64. Returns the bytes and the next offset.
///
/// # Errors
///
/// Fails outside the grant, or if the contents are unavailable.
pub async fn read_bytes(
    context: &dyn Context,
    request: ReadRequest,
) -> Result<(Vec<u8>, Option<u64>), ApiError> {
    let replica = &*context.replica()?;
    let versions = open(context, replica, &request.folder, Use::Read)?;
    let (name, size, content) = match versions.part(&request.version)? {
        Some(part) => (request.version, part.bytes, Some(part)),
        None => {
            let version = versions.named(&request.version)?;
            (version.path.to_string(), version.size, version.content)
        }
    };
    let range = (request.offset, request.length);
    Blocks::of(context, replica)?.range(&name, content.as_ref(), size, range).await
}

/// Decrypts the chunk with this number, which must exist. `fetch` supplies encrypted blocks.
///
/// # Errors
///
/// Fails if `fetch` does, or if the blocks do not match `content`.
pub async fn read_chunk<F: Future<Output = Result<Vec<u8>, ApiError>>>(
    content: &BlobRef,
    number: u64,
    fetch: impl Fn(Cid) -> F,
) -> Result<Vec<u8>, ApiError> {
    let corrupt = || ApiError::new(Problem::DAMAGED, "the contents do not match the version");
    let BlobRef { link, key, bytes, depth, .. } = *content;
    let mut link = Link { cid: link, key };
    // Checks that the depth matches the length.
    Walk::new(TreeRef { link, bytes, depth }, u64::MAX).map_err(|_| corrupt())?;
    for level in (0..=depth).rev() {
        let sealed = fetch(link.cid).await?;
        let plain = open_block(&link.cid, &link.key, &sealed, BLOCK_BYTES_MAX);
        let plain = plain.map_err(|_| corrupt())?;
        if level == 0 {
            let length = (bytes - number * CHUNK_BYTES as u64).min(CHUNK_BYTES as u64);
            return Some(plain).filter(|it| it.len() as u64 == length).ok_or_else(corrupt);
        }
        let child = number / (FANOUT as u64).pow(u32::from(level) - 1) % FANOUT as u64;
        let children = node_links(link.cid, &plain).map_err(|_| corrupt())?;
        link = *children.get(child as usize).ok_or_else(corrupt)?;
    }
    Err(corrupt())
}

pub(crate) async fn upload(
    context: &dyn Context,
    request: UploadRequest,
) -> Result<UploadAnswer, ApiError> {
    let replica = &*context.replica()?;
    open(context, replica, &request.folder, Use::Write)?;
    let data = decode(&request.data)?;
    if data.len() != PART_BYTES {
        let message = format!("a part must have {PART_BYTES} bytes; pass the rest to `files.put`");
        return Err(invalid(message));
    }
    let blocks = Blocks::of(context, replica)?;
    let secret = blocks.secret().await?;
    let sealed = replica.blocking(|| seal_block_uncompressed(&secret, &data));
    let Link { cid, key } = sealed.link();
    blocks.platform.keep(replica, vec![Block { cid, bytes: sealed.bytes }]).await?;
    Ok(UploadAnswer { part: HEXLOWER.encode(&cid.to_bytes()) + &HEXLOWER.encode(&key) })
}

impl<'a> Blocks<'a> {
    pub(crate) fn of(context: &dyn Context, replica: &'a dyn Platform) -> Result<Self, ApiError> {
        Ok(Self { platform: context.spaces()?, replica })
    }

    /// Reads from `offset`, to the end of its chunk at most. `name` is for errors.
    pub(crate) async fn range(
        &self,
        name: &str,
        content: Option<&BlobRef>,
        size: u64,
        (offset, length): (u64, Option<u64>),
    ) -> Result<(Vec<u8>, Option<u64>), ApiError> {
        if offset > size || length == Some(0) {
            return Err(invalid(format!("invalid range: `{name}` has {size} bytes")));
        }
        let Some(content) = content.filter(|_| offset < size) else {
            return Ok((Vec::new(), None));
        };
        let chunk = read_chunk(content, offset / CHUNK_BYTES as u64, |cid| self.fetch(cid)).await?;
        let rest = &chunk[(offset % CHUNK_BYTES as u64) as usize..];
        let length = length.unwrap_or(u64::MAX).min(rest.len() as u64);
        let next = Some(offset + length).filter(|&next| next < size);
        Ok((rest[..length as usize].to_vec(), next))
    }

    /// Encrypts uploaded parts, followed by `chunks` and base64 `data`, as one attachment.
    ///
    /// Encryption is deterministic, so a part is stored again only if the keys changed meanwhile.
    pub(super) async fn seal(
        &self,
        parts: &[String],
        mut chunks: Option<Chunks>,
        data: &str,
    ) -> Result<Sealed, ApiError> {
        let (tail, mut sealing) = (decode(data)?, self.sealing().await?);
        for token in parts {
            let (cid, part) = self.part(token).await?;
            sealing.push(&part).await?;
            sealing.blocks.retain(|block| block.cid != cid);
        }
        while let Some(next) = &mut chunks {
            let chunk = self.replica.blocking(next)?;
            if chunk.is_empty() {
                break;
            }
            sealing.push(&chunk).await?;
        }
        sealing.add(&tail);
        Ok(sealing.finish(PinSet::files))
    }

    /// Begins to encrypt new contents.
    pub(crate) async fn sealing(&self) -> Result<Sealing<'_>, ApiError> {
        let (secret, builder, hash) = (self.secret().await?, Builder::default(), Sha256::new());
        Ok(Sealing {
            store: self,
            secret,
            builder,
            hash,
            cids: BTreeSet::new(),
            blocks: Vec::new(),
        })
    }

    /// Stores the last blocks of sealed contents on this device only, so that they can be read.
    pub(crate) async fn keep(&self, set: PinSet) -> Result<(), ApiError> {
        self.platform.keep(self.replica, set.blocks).await
    }

    /// Makes sealed contents durable, and offers them to the other devices.
    pub(crate) async fn pin(&self, set: PinSet) -> Result<(), ApiError> {
        self.platform.pin(self.replica, set).await
    }

    async fn secret(&self) -> Result<EpochSecret, ApiError> {
        let secret = self.replica.look(|replica, _| replica.keys().newest_secret().cloned());
        secret.await?.ok_or_else(|| {
            ApiError::new(Problem::LOCKED, "cannot store the file: this device has no keys")
        })
    }

    /// The block and the bytes of an uploaded part.
    async fn part(&self, token: &str) -> Result<(Cid, Vec<u8>), ApiError> {
        let unknown = || invalid("a part is not stored on this device").hint("upload it again");
        let bytes = HEXLOWER.decode(token.as_bytes()).map_err(|_| unknown())?;
        let (cid, key) = bytes.split_last_chunk().ok_or_else(unknown)?;
        let cid = Cid::from_bytes(cid).map_err(|_| unknown())?;
        let sealed = self.platform.block(self.replica, cid).await?.ok_or_else(unknown)?;
        let plain = open_block(&cid, key, &sealed, BLOCK_BYTES_MAX).ok();
        Ok((cid, plain.filter(|plain| plain.len() == PART_BYTES).ok_or_else(unknown)?))
    }

    /// An encrypted block, from another device if it is not stored here.
    async fn fetch(&self, cid: Cid) -> Result<Vec<u8>, ApiError> {
        let Self { platform, replica } = self;
        if let Some(block) = platform.block(*replica, cid).await? {
            return Ok(block);
        }
        let is_offline = platform.connected(*replica).is_empty();
        let limit = if is_offline { OFFLINE_TIMEOUT } else { FETCH_TIMEOUT };
        replica.unblock_pipeline();
        replica.timeout(limit, platform.fetch(*replica, &[cid])).await.transpose()?;
        platform.block(*replica, cid).await?.ok_or_else(|| {
            let message = "cannot read the file: no connected device has its contents";
            ApiError::new(Problem::FILE_UNAVAILABLE, message).hint("rhizome status")
        })
    }
}

impl Sealing<'_> {
    /// Stores the blocks of the earlier bytes, and encrypts these.
    pub(crate) async fn push(&mut self, bytes: &[u8]) -> Result<(), ApiError> {
        let Blocks { platform, replica } = self.store;
        if !self.blocks.is_empty() {
            platform.keep(*replica, std::mem::take(&mut self.blocks)).await?;
        }
        replica.blocking(|| self.add(bytes));
        Ok(())
    }

    /// `new_set` is [`PinSet::files`] or [`PinSet::attachment`].
    pub(crate) fn finish(self, new_set: fn(Vec<Cid>, Vec<Block>) -> PinSet) -> Sealed {
        let Self { secret, builder, hash, mut cids, mut blocks, .. } = self;
        let TreeRef { link: Link { cid: link, key }, bytes, depth } =
            builder.finish(&mut |plain| seal_once(&secret, plain, &mut cids, &mut blocks));
        let media_type = "application/octet-stream".to_owned();
        Sealed {
            content: BlobRef { link, key, bytes, depth, media_type, name: None },
            sha256: Digest(hash.finalize().into()),
            set: new_set(cids.into_iter().collect(), blocks),
        }
    }

    fn add(&mut self, bytes: &[u8]) {
        let Self { secret, builder, hash, cids, blocks, .. } = self;
        hash.update(bytes);
        builder.push(bytes, &mut |plain| seal_once(secret, plain, cids, blocks));
    }
}

/// Encrypts a block, and adds it to `blocks` unless `cids` has it.
fn seal_once(
    secret: &EpochSecret,
    plain: &[u8],
    cids: &mut BTreeSet<Cid>,
    blocks: &mut Vec<Block>,
) -> Link {
    let sealed = seal_block_uncompressed(secret, plain);
    let link = sealed.link();
    if cids.insert(link.cid) {
        blocks.push(Block { cid: link.cid, bytes: sealed.bytes });
    }
    link
}

fn decode(data: &str) -> Result<Vec<u8>, ApiError> {
    if data.len() > BASE64.encode_len(PART_BYTES) {
        let message = format!("`data` has more than {PART_BYTES} bytes");
        let hint = "send the beginning in parts, with `files.upload`";
        return Err(ApiError::new(Problem::TOO_LARGE, message).hint(hint));
    }
    BASE64.decode(data.as_bytes()).map_err(|_| invalid("`data` is not valid base64"))
}
