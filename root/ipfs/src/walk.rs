//! Bounded depth-first traversal of a [`Selection`]. The caller loads the blocks.

use crate::error::at_most;
use crate::node::check_size;
use crate::unixfs::entity::{Entity, File, invalid};
use crate::unixfs::hamt::Lookup;
use crate::{Cid, Codec, Error, Scope, Selection, links};
use std::collections::BTreeMap;
use std::ops::Range;

/// Bounds on one traversal. A few blocks with repeated links can describe an enormous tree.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Limits {
    /// Maximum number of links between the root and a block.
    pub depth: u64,
    /// Maximum number of links followed, including repeated ones. Bounds memory.
    pub links: u64,
    /// Maximum total size of the visited blocks.
    pub bytes: u64,
    /// Maximum total size of repeat visits to blocks with links. Bounds decoding time.
    pub repeated_bytes: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Self { depth: 128, links: 250_000, bytes: 64 << 30, repeated_bytes: 64 << 20 }
    }
}

/// A traversal in progress: answer each [`wanted`](Self::wanted) block with [`feed`](Self::feed)
/// or [`skip`](Self::skip).
#[derive(Clone, Debug)]
pub struct Walk {
    selection: Selection,
    limits: Limits,
    pending: Vec<Step>,
    /// Each visited block, and whether a repeat visit would find nothing new.
    visited: BTreeMap<Cid, bool>,
    roots: Vec<Cid>,
    links: u64,
    bytes: u64,
    repeated_bytes: u64,
}

#[derive(Clone, Debug)]
struct Step {
    cid: Cid,
    depth: u64,
    goal: Goal,
}

/// The reason for visiting a block, which decides the links to follow.
#[derive(Clone, Debug)]
enum Goal {
    /// Resolve the next path segment, or apply the scope if none is left.
    Path,
    /// Continue a lookup in a subshard.
    Lookup { used_bits: u32 },
    /// List a subshard.
    Subshards,
    /// Read part of a file node.
    Bytes(Range<u64>),
    /// Follow every link.
    All,
}

impl Walk {
    /// Starts at `root`.
    #[must_use]
    pub fn new(root: Cid, selection: Selection, limits: Limits) -> Self {
        Self {
            selection,
            limits,
            pending: vec![Step { cid: root, depth: 0, goal: Goal::Path }],
            visited: BTreeMap::new(),
            roots: vec![root],
            links: 0,
            bytes: 0,
            repeated_bytes: 0,
        }
    }

    /// The next block, or `None` at the end.
    #[must_use]
    pub fn wanted(&self) -> Option<Cid> {
        self.pending.last().map(|step| step.cid)
    }

    /// The root, followed by the CID of each path segment resolved so far.
    #[must_use]
    pub fn roots(&self) -> &[Cid] {
        &self.roots
    }

    /// The CID at the end of the path, once it is resolved.
    #[must_use]
    pub fn target(&self) -> Option<Cid> {
        self.roots.get(self.selection.path.segments().len()).copied()
    }

    /// Takes the verified content of the wanted block. Returns whether this is its first visit.
    ///
    /// # Errors
    /// If the block is malformed, the path does not exist or a limit is exceeded.
    ///
    /// # Panics
    /// If no block is wanted.
    pub fn feed(&mut self, bytes: &[u8]) -> Result<bool, Error> {
        let step = self.pending.pop().expect("a block is wanted");
        check_size(bytes)?;
        let exhaustive = matches!(step.goal, Goal::All | Goal::Subshards);
        let first = self.visited.insert(step.cid, exhaustive).is_none();
        self.bytes += bytes.len() as u64;
        if !first && step.cid.codec() != Codec::Raw {
            self.repeated_bytes += bytes.len() as u64;
        }
        at_most("DAG size in bytes", self.bytes, self.limits.bytes)?;
        at_most("size of repeated nodes", self.repeated_bytes, self.limits.repeated_bytes)?;
        let children = self.children(&step, bytes)?;
        self.links += children.len() as u64;
        at_most("number of links", self.links, self.limits.links)?;
        for (cid, goal) in children.into_iter().rev() {
            at_most("DAG depth", step.depth + 1, self.limits.depth)?;
            self.pending.push(Step { cid, depth: step.depth + 1, goal });
        }
        self.drop_visited();
        Ok(first)
    }

    /// Omits the wanted block and everything below it.
    pub fn skip(&mut self) {
        if let Some(step) = self.pending.pop() {
            self.visited.insert(step.cid, true);
        }
        self.drop_visited();
    }

    fn drop_visited(&mut self) {
        while !self.selection.duplicates
            && self.wanted().is_some_and(|cid| self.visited.get(&cid) == Some(&true))
        {
            self.pending.pop();
        }
    }

    fn children(&mut self, step: &Step, bytes: &[u8]) -> Result<Vec<(Cid, Goal)>, Error> {
        let resolved = self.target().is_some();
        match (&step.goal, self.selection.scope) {
            (Goal::Path, Scope::Block) if resolved => return Ok(Vec::new()),
            (Goal::Path, Scope::All) | (Goal::All, _) if resolved => {
                let links = links(&step.cid, bytes)?;
                return Ok(links.into_iter().map(|cid| (cid, Goal::All)).collect());
            }
            _ => {}
        }
        Ok(match (&step.goal, Entity::decode(&step.cid, bytes)?) {
            (Goal::Path, entity) if !resolved => vec![self.descend(&entity, 0)?],
            (Goal::Lookup { used_bits }, shard @ Entity::Shard(_)) => {
                vec![self.descend(&shard, *used_bits)?]
            }
            (Goal::Path | Goal::Subshards, Entity::Shard(shard)) => {
                shard.subshards().map(|cid| (cid, Goal::Subshards)).collect()
            }
            (Goal::Path, Entity::File(file)) => {
                let range = self.selection.bytes.map(|range| range.within(file.size));
                file_children(&file, &range.unwrap_or(0..file.size))
            }
            (Goal::Bytes(range), Entity::File(file)) => file_children(&file, range),
            (Goal::Path, _) => Vec::new(),
            _ => return Err(invalid("its type does not match its parent's")),
        })
    }

    /// Looks up the next path segment in a directory node.
    fn descend(&mut self, entity: &Entity, used_bits: u32) -> Result<(Cid, Goal), Error> {
        let name = &self.selection.path.segments()[self.roots.len() - 1];
        let found = match entity {
            Entity::Directory(entries) => entries.get(name).map(|link| link.cid),
            Entity::Shard(shard) => match shard.lookup(name, used_bits)? {
                Lookup::Subshard(cid) => {
                    return Ok((cid, Goal::Lookup { used_bits: used_bits + shard.bits }));
                }
                Lookup::Entry(cid) => Some(cid),
                Lookup::Absent => None,
            },
            _ => return Err(Error::NotDirectory),
        };
        let cid = found.ok_or_else(|| Error::NotFound { name: name.clone() })?;
        self.roots.push(cid);
        Ok((cid, Goal::Path))
    }
}

fn file_children(file: &File, range: &Range<u64>) -> Vec<(Cid, Goal)> {
    let goal = |range, size| if range == (0..size) { Goal::All } else { Goal::Bytes(range) };
    file.parts(range).into_iter().map(|part| (part.cid, goal(part.range, part.size))).collect()
}

#[cfg(test)]
mod tests;
