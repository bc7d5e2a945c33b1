//! Transfers the chunks of one volume's block packs, through the node's cache.

use crate::envelope::{CHUNK_BYTES, OVERHEAD_BYTES, STORED_CHUNK_BYTES, chunk_key};
use crate::manifest::{Extent, Manifest};
use crate::{PackCache, Volume, lock};
use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

/// An object counts as lost only if this many responses in a row say so.
const LOSS_CONFIRMATIONS: usize = 2;

pub(crate) struct Chunks {
    volume: Arc<Volume>,
    cache: Arc<PackCache>,
    folder: PathBuf,
    current: Mutex<Option<PartlyRead>>,
}

/// The download in which an uncached read ended. It serves only the read that continues there, so
/// it cannot hide a loss from a later check.
struct PartlyRead {
    name: String,
    next_offset: usize,
    plain: Option<Vec<u8>>,
}

impl Chunks {
    /// Drops the cached chunks of objects that `files` no longer has.
    pub(crate) fn open(
        volume: Arc<Volume>,
        cache: Arc<PackCache>,
        folder: PathBuf,
        files: &Manifest,
    ) -> Self {
        let live: BTreeSet<&str> = files.packs().map(String::as_str).collect();
        cache.retain(&folder, &|file| file.split_once('.').is_some_and(|it| live.contains(it.0)));
        Self { volume, cache, folder, current: Mutex::default() }
    }

    /// Uploads a chunked object. It is cached too, because other devices soon ask for it.
    pub(crate) fn upload(&self, name: &str, plain: &[u8]) -> io::Result<()> {
        let stored = self.volume.bucket().put_chunks(&self.volume.pack_key(name), plain)?;
        for (index, chunk) in stored.chunks(STORED_CHUNK_BYTES).enumerate() {
            self.cache.write(&self.path(name, index), chunk);
        }
        Ok(())
    }

    pub(crate) fn forget(&self, extent: &Extent) {
        let Some(name) = extent.pack() else { return };
        for index in 0..(extent.len() as usize).div_ceil(CHUNK_BYTES) {
            self.cache.remove(&self.path(name, index));
        }
    }

    /// Fills `buffer` from `offset` of an extent, which must have that many bytes.
    pub(crate) fn read(&self, extent: &Extent, offset: usize, buffer: &mut [u8]) -> io::Result<()> {
        let mut done = 0;
        while done < buffer.len() {
            let (index, skip) = ((offset + done) / CHUNK_BYTES, (offset + done) % CHUNK_BYTES);
            let count = (buffer.len() - done).min(CHUNK_BYTES - skip);
            let chunk = self.chunk(extent, index)?;
            let plain = chunk.as_deref().map(Vec::as_slice);
            copy_part(extent, plain, skip, &mut buffer[done..done + count])?;
            done += count;
        }
        Ok(())
    }

    /// Like [`Self::read`], but neither reads nor fills the cache.
    pub(crate) fn read_stored(
        &self,
        extent: &Extent,
        offset: usize,
        buffer: &mut [u8],
    ) -> io::Result<()> {
        let (name, len) = (extent.pack().expect("inline extents are in memory"), extent.len());
        let unit = if matches!(extent, Extent::Chunks(..)) { CHUNK_BYTES } else { len as usize };
        let current = lock(&self.current).take();
        let mut current = current.filter(|it| it.name == *name && it.next_offset == offset);
        let mut done = 0;
        while done < buffer.len() {
            let (index, skip) = ((offset + done) / unit, (offset + done) % unit);
            let count = (buffer.len() - done).min(unit - skip);
            let plain = match current.take() {
                Some(current) => current.plain,
                None => self.download(extent, index, false)?,
            };
            copy_part(extent, plain.as_deref(), skip, &mut buffer[done..done + count])?;
            done += count;
            let next_offset = offset + done;
            if skip + count < unit && next_offset < len as usize {
                *lock(&self.current) = Some(PartlyRead { name: name.clone(), next_offset, plain });
            }
        }
        Ok(())
    }

    /// `None` if the bucket has lost or corrupted it. Any other failure is an error, and never of
    /// the kind `NotFound`, which the store would take for a missing pack.
    fn chunk(&self, extent: &Extent, index: usize) -> io::Result<Option<Arc<Vec<u8>>>> {
        let name = extent.pack().expect("inline extents are in memory");
        let (path, key) = (self.path(name, index), self.volume.pack_key(name));
        if let Some(plain) = self.cache.recent(&path) {
            return Ok(Some(plain));
        }
        if let Some(stored) = self.cache.read(&path) {
            match self.volume.bucket().decrypt(&chunk_key(&key, index), &stored) {
                Ok(plain) => return Ok(Some(self.cache.remember(path, plain))),
                Err(_) => self.cache.remove(&path),
            }
        }
        let Some(mut plain) = self.download(extent, index, true)? else { return Ok(None) };
        if !matches!(extent, Extent::Chunks(..)) {
            plain = plain.chunks(CHUNK_BYTES).nth(index).ok_or_else(|| too_short(extent))?.to_vec();
        }
        Ok(Some(self.cache.remember(path, plain)))
    }

    /// Downloads a chunk, or the whole of an object of version 1. `None` as for [`Self::chunk`].
    fn download(&self, extent: &Extent, index: usize, caches: bool) -> io::Result<Option<Vec<u8>>> {
        let name = extent.pack().expect("inline extents are in memory");
        for _ in 0..LOSS_CONFIRMATIONS {
            let found = match extent {
                Extent::Chunks(..) => self.download_chunk(extent, name, index, caches)?,
                _ => self.download_whole(extent, name, caches)?,
            };
            if found.is_some() {
                return Ok(found);
            }
        }
        let key = self.volume.pack_key(name);
        // A later owner deletes the objects that it no longer needs.
        self.volume.confirm_claim()?;
        tracing::error!(key, index, "an object in the bucket is missing or corrupt");
        Ok(None)
    }

    fn download_chunk(
        &self,
        extent: &Extent,
        name: &str,
        index: usize,
        caches: bool,
    ) -> io::Result<Option<Vec<u8>>> {
        let (bucket, key) = (self.volume.bucket(), self.volume.pack_key(name));
        let start = (index * STORED_CHUNK_BYTES) as u64;
        let range = Some(start..start + STORED_CHUNK_BYTES as u64);
        let Some(stored) = bucket.read_stored(&key, range, CHUNK_BYTES)? else { return Ok(None) };
        let needed = (extent.len() as usize - index * CHUNK_BYTES).min(CHUNK_BYTES);
        if stored.len() < needed + OVERHEAD_BYTES {
            return Err(too_short(extent));
        }
        let plain = bucket.decrypt(&chunk_key(&key, index), &stored).ok();
        if caches && plain.is_some() {
            self.cache.write(&self.path(name, index), &stored);
        }
        Ok(plain)
    }

    /// An object of version 1 is authenticated as a whole, so all its chunks are cached at once.
    fn download_whole(
        &self,
        extent: &Extent,
        name: &str,
        caches: bool,
    ) -> io::Result<Option<Vec<u8>>> {
        let (bucket, key) = (self.volume.bucket(), self.volume.pack_key(name));
        let len = extent.len() as usize;
        let Some(stored) = bucket.read_stored(&key, None, len)? else { return Ok(None) };
        if stored.len() < len + OVERHEAD_BYTES {
            return Err(too_short(extent));
        }
        let Ok(plain) = bucket.decrypt(&key, &stored) else { return Ok(None) };
        for (at, chunk) in plain.chunks(CHUNK_BYTES).enumerate().filter(|_| caches) {
            self.cache.write(&self.path(name, at), &bucket.encrypt(&chunk_key(&key, at), chunk));
        }
        Ok(Some(plain))
    }

    fn path(&self, name: &str, index: usize) -> PathBuf {
        self.folder.join(format!("{name}.{index}"))
    }
}

fn copy_part(extent: &Extent, plain: Option<&[u8]>, skip: usize, to: &mut [u8]) -> io::Result<()> {
    let range = skip..skip + to.len();
    match plain {
        Some(plain) => to.copy_from_slice(plain.get(range).ok_or_else(|| too_short(extent))?),
        // The store finds the blocks corrupt, and gets them from the tenant's devices.
        None => to.fill(0),
    }
    Ok(())
}

fn too_short(extent: &Extent) -> io::Error {
    let name = extent.pack().map_or("", String::as_str);
    io::Error::other(format!("the bucket sent too few bytes of the object {name}"))
}
