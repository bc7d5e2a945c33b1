//! Reads UnixFS content from a [`Source`], within the default [`Limits`].

use super::Link;
use super::entity::{Entity, SIZE_MISMATCH, insert_entry};
use crate::error::at_most;
use crate::{Cid, Error, Limits, Path, Scope, Selection, Source, Walk};
use std::collections::BTreeMap;
use std::ops::Range;

/// The type of a UnixFS node.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Kind {
    /// A file.
    File {
        /// Its declared size, which [`read`] checks against the chunks that it reads.
        bytes: u64,
    },
    /// A plain or sharded directory.
    Directory,
    /// A symbolic link. Path resolution never follows one.
    Symlink {
        /// Its target, which is not validated.
        target: String,
    },
}

/// Returns the CID at `path`, without reading that block.
///
/// # Errors
/// If the path does not exist, or a directory on it is missing or malformed.
pub fn resolve(source: &(impl Source + ?Sized), root: Cid, path: &Path) -> Result<Cid, Error> {
    let selection = Selection { path: path.clone(), scope: Scope::Block, ..Selection::default() };
    let mut walk = Walk::new(root, selection, Limits::default());
    loop {
        if let Some(target) = walk.target() {
            return Ok(target);
        }
        let cid = walk.wanted().expect("an unresolved path has a next block");
        walk.feed(&source.block(&cid)?)?;
    }
}

/// Returns the type of a node.
///
/// # Errors
/// If its block is missing or is not UnixFS.
pub fn stat(source: &(impl Source + ?Sized), cid: Cid) -> Result<Kind, Error> {
    match Entity::decode(&cid, &source.block(&cid)?)? {
        Entity::File(file) => Ok(Kind::File { bytes: file.size }),
        Entity::Directory(_) | Entity::Shard(_) => Ok(Kind::Directory),
        Entity::Symlink(target) => Ok(Kind::Symlink { target }),
        Entity::Other => Err(Error::NotFile),
    }
}

/// Returns the entries of a directory. Each name is a single Unix path segment.
///
/// # Errors
/// If the node is not a directory, or is incomplete, malformed or too large.
pub fn list(source: &(impl Source + ?Sized), cid: Cid) -> Result<BTreeMap<String, Link>, Error> {
    let limits = Limits::default();
    let mut walk = Walk::new(cid, Selection { scope: Scope::Entity, ..Default::default() }, limits);
    let mut entries = BTreeMap::new();
    while let Some(cid) = walk.wanted() {
        let bytes = source.block(&cid)?;
        walk.feed(&bytes)?;
        let shard = match Entity::decode(&cid, &bytes)? {
            Entity::Directory(entries) => return Ok(entries),
            Entity::Shard(shard) => shard,
            _ => return Err(Error::NotDirectory),
        };
        for (name, link) in shard.slots.into_values().filter(|(name, _)| !name.is_empty()) {
            insert_entry(&mut entries, name, link)?;
        }
        at_most("number of directory entries", entries.len() as u64, limits.links)?;
    }
    Ok(entries)
}

/// Returns the part of a file that lies in `range`. The caller bounds memory with the range.
///
/// # Errors
/// If the node is not a file, or is incomplete, malformed or too deep.
pub fn read(
    source: &(impl Source + ?Sized),
    cid: Cid,
    range: Range<u64>,
) -> Result<Vec<u8>, Error> {
    let limits = Limits::default();
    let (mut content, mut links, mut loaded) = (Vec::new(), 0, 0);
    let mut pending = vec![(cid, None, range, 0)];
    while let Some((cid, declared_size, range, depth)) = pending.pop() {
        at_most("DAG depth", depth, limits.depth)?;
        let bytes = source.block(&cid)?;
        let Entity::File(file) = Entity::decode(&cid, &bytes)? else { return Err(Error::NotFile) };
        if declared_size.is_some_and(|size| size != file.size) {
            return Err(SIZE_MISMATCH);
        }
        let clamp = |at: u64| at.min(range.end).min(file.inline.len() as u64) as usize;
        content.extend_from_slice(&file.inline[clamp(range.start)..clamp(range.end)]);
        loaded += bytes.len() as u64;
        at_most("file node overhead", loaded - content.len() as u64, limits.repeated_bytes)?;
        let parts = file.parts(&range);
        links += parts.len() as u64;
        at_most("number of links", links, limits.links)?;
        let parts = parts.into_iter().rev();
        pending.extend(parts.map(|part| (part.cid, Some(part.size), part.range, depth + 1)));
    }
    Ok(content)
}
