//! Rebuilds the blocks of a version from its file.
//!
//! Encryption is deterministic, so the file and the epoch secret of its time give the same blocks.
//! A block is returned only if it has the requested CID.

use crate::store::recovery::children;
use rhizome_block::tree::{Builder, CHUNK_BYTES};
use rhizome_block::{Cid, Link};
use rhizome_directory::Directory;
use rhizome_files::{BlobRef, Digest, Kind, Version};
use rhizome_folder::{Disk, Source, Stamp};
use rhizome_log::Overlay;
use rhizome_node::Identity;
use rhizome_replica::{Access, read_block};
use rhizome_seal::{EpochSecret, SealBlock, seal_block, seal_block_eager, seal_block_uncompressed};
use sha2::{Digest as _, Sha256};
use std::collections::BTreeMap;
use std::ffi::OsString;

/// Folders compress their files, `files.put` does not, and earlier releases did for any saving.
const METHODS: [SealBlock; 3] = [seal_block, seal_block_uncompressed, seal_block_eager];

/// The coarsest resolution of modification times: that of FAT.
const MTIME_TOLERANCE_MS: u64 = 2000;

/// One way to encrypt a block.
pub(super) type Cipher = (SealBlock, EpochSecret);

/// The secrets to try, and the cipher that last matched.
type Ciphers<'a> = (&'a [EpochSecret], &'a mut Option<Cipher>);

/// A file in the directory that may have the contents of its version.
pub(super) struct SourceFile<'a> {
    replica: &'a Identity,
    directory: &'a mut Directory,
    version: &'a Version,
    content: &'a BlobRef,
    place: Place,
}

enum Place {
    Path(Stamp),
    Displaced(OsString),
}

/// The blocks of a file of several blocks.
#[derive(Default)]
pub(super) struct Layout {
    /// The offset of each chunk.
    chunks: BTreeMap<Cid, u64>,
    /// The encrypted nodes of its tree.
    nodes: BTreeMap<Cid, Vec<u8>>,
}

impl Layout {
    pub fn contains(&self, cid: &Cid) -> bool {
        self.chunks.contains_key(cid) || self.nodes.contains_key(cid)
    }
}

impl<'a> SourceFile<'a> {
    /// The version's `displaced` file, or else the file at its path if that has its kind and size.
    pub fn open(
        replica: &'a Identity,
        directory: &'a mut Directory,
        version: &'a Version,
        displaced: Option<OsString>,
    ) -> Option<Self> {
        let content = version.content.as_ref()?;
        let place = match displaced.filter(|_| !version.is_current()) {
            Some(name) => Place::Displaced(name),
            None => {
                let found = directory.stat(&version.path).ok()??;
                let age_ms = (found.stamp.mtime_ns / 1_000_000).abs_diff(version.mtime_ms);
                let is_same = (found.kind, found.stamp.size) == (version.kind, version.size)
                    && (version.is_current() || age_ms <= MTIME_TOLERANCE_MS);
                is_same.then_some(Place::Path(found.stamp))?
            }
        };
        Some(Self { replica, directory, version, content, place })
    }

    pub const fn is_small(&self) -> bool {
        self.version.size <= CHUNK_BYTES as u64
    }

    pub fn is_current(&self) -> bool {
        self.version.is_current()
    }

    /// Changes when the version or the file does.
    pub fn key(&self) -> (Cid, Stamp) {
        match self.place {
            Place::Path(stamp) => (self.content.link, stamp),
            Place::Displaced(_) => (self.content.link, Stamp::default()),
        }
    }

    /// Rebuilds the block of a small file.
    pub fn only_block(&mut self, ciphers: Ciphers<'_>, cid: Cid) -> Option<Vec<u8>> {
        encrypt_as(cid, ciphers, &self.chunk_at(0)?)
    }

    /// Rebuilds one block of a large file.
    pub fn block(&mut self, layout: &Layout, ciphers: Ciphers<'_>, cid: Cid) -> Option<Vec<u8>> {
        let Some(&offset) = layout.chunks.get(&cid) else { return layout.nodes.get(&cid).cloned() };
        encrypt_as(cid, ciphers, &self.chunk_at(offset)?)
    }

    /// Reads the stored tree nodes. Without them, it must read the whole file at least twice.
    pub fn layout(&mut self, secrets: &[EpochSecret], likely: Option<&Cipher>) -> Option<Layout> {
        if let Some(layout) = self.stored_layout() {
            return Some(layout);
        }
        let mut hash = Sha256::new();
        self.read(&mut |chunk| hash.update(chunk))?;
        if Digest(hash.finalize().into()) != self.version.sha256 {
            return None;
        }
        candidates(secrets, likely).find_map(|cipher| self.encrypt(&cipher))
    }

    fn stored_layout(&self) -> Option<Layout> {
        let handle = &self.replica.handle;
        let access = Access { index: &mut Overlay::new(handle.index()), blocks: handle.store() };
        let count = self.version.size.div_ceil(CHUNK_BYTES as u64);
        let mut level = vec![Link { cid: self.content.link, key: self.content.key }];
        let mut nodes = BTreeMap::new();
        for _ in 0..self.content.depth {
            for link in std::mem::take(&mut level) {
                let node = read_block(&access, &link.cid).ok()??;
                level.extend(children(&link, &node)?);
                nodes.insert(link.cid, node);
                // A hostile tree can repeat one node.
                if level.len() as u64 > count {
                    return None;
                }
            }
        }
        let offsets = (0..).step_by(CHUNK_BYTES);
        let chunks = level.iter().map(|link| link.cid).zip(offsets).collect();
        Some(Layout { chunks, nodes })
    }

    /// The layout that this cipher gives, if it is that of the version.
    fn encrypt(&mut self, (method, secret): &Cipher) -> Option<Layout> {
        let mut layout = Layout::default();
        let (mut builder, size, mut offset) = (Builder::default(), self.version.size, 0_u64);
        let seal = &mut |plain: &[u8]| {
            let sealed = method(secret, plain);
            let link = sealed.link();
            if plain.len() == chunk_length(size, offset) {
                layout.chunks.insert(sealed.cid, offset);
                offset += plain.len() as u64;
            } else {
                layout.nodes.insert(sealed.cid, sealed.bytes);
            }
            link
        };
        self.read(&mut |chunk| builder.push(chunk, seal))?;
        (builder.finish(seal).link.cid == self.content.link).then_some(layout)
    }

    /// Passes on all chunks, unless one is unreadable or the replica closes.
    fn read(&mut self, take: &mut dyn FnMut(&[u8])) -> Option<()> {
        for offset in (0..self.version.size).step_by(CHUNK_BYTES) {
            take(&self.chunk_at(offset).filter(|_| !self.replica.is_closed())?);
        }
        Some(())
    }

    fn chunk_at(&mut self, offset: u64) -> Option<Vec<u8>> {
        let Self { directory, version, place, .. } = self;
        let mut plain = vec![0; chunk_length(version.size, offset)];
        let read = match place {
            Place::Displaced(name) => directory.read_displaced_at(name, offset, &mut plain),
            Place::Path(stamp) if version.kind == Kind::Symlink => {
                // A short read fails the comparison of the CID.
                let read = &mut |target: &mut dyn std::io::Read| _ = target.read_exact(&mut plain);
                directory.read(Source::Path(&version.path), *stamp, read)
            }
            Place::Path(_) => directory.read_at(&version.path, offset, &mut plain),
        };
        read.ok().map(|()| plain)
    }
}

/// The length of the chunk that starts at `offset` in a file of `size` bytes.
fn chunk_length(size: u64, offset: u64) -> usize {
    size.saturating_sub(offset).min(CHUNK_BYTES as u64) as usize
}

fn candidates(secrets: &[EpochSecret], likely: Option<&Cipher>) -> impl Iterator<Item = Cipher> {
    let all = METHODS.into_iter().flat_map(|it| secrets.iter().map(move |key| (it, key.clone())));
    likely.cloned().into_iter().chain(all)
}

fn encrypt_as(cid: Cid, (secrets, last): Ciphers<'_>, plain: &[u8]) -> Option<Vec<u8>> {
    let (cipher, bytes) = candidates(secrets, last.as_ref()).find_map(|cipher| {
        let sealed = cipher.0(&cipher.1, plain);
        (sealed.cid == cid).then_some((cipher, sealed.bytes))
    })?;
    *last = Some(cipher);
    Some(bytes)
}
