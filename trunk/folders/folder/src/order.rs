//! The order of one batch of saves. Links and shares read the versions after every commit, so what
//! has left a path is saved before the file or directory that took the path.

use crate::disk::{Found, Stamp};
use crate::identity::Identity;
use crate::plan::Trees;
use crate::tree::ancestors;
use rhizome_files::{Kind, RelPath};
use std::collections::{BTreeMap, BTreeSet};

/// The most paths of a cycle that stay in one batch whatever its limits.
const CYCLE_PATHS_MAX: usize = 64;

/// With more changed paths, a file that differs only in its inode is taken as a copy of itself.
/// Otherwise each batch would index all paths of a folder that was copied to another disk.
const COPIED_PATHS_MIN: usize = 10_000;

/// One path to save.
#[derive(Debug)]
pub(crate) struct Turn {
    pub path: RelPath,
    /// The changed path that now has what the entry of `path` describes.
    pub moved_to: Option<RelPath>,
    /// Whether the batch must not end before it, because it swapped names with the previous path.
    pub is_tied: bool,
}

/// What a rename leaves unchanged.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Trait {
    File { inode: u64, size: u64, mtime_ns: i64 },
    Directory(Identity),
}

struct Sorter<'a> {
    trees: &'a Trees,
    now_ms: u64,
    /// The changed paths. Only a batch in which a path was replaced needs it.
    by_trait: Option<BTreeMap<Trait, &'a RelPath>>,
    seen: BTreeSet<&'a RelPath>,
}

/// Orders the first `count` of the `ready` paths, and the ready ones that must precede them.
pub(crate) fn order<'a>(
    trees: &'a Trees,
    ready: impl Iterator<Item = &'a RelPath>,
    count: usize,
    now_ms: u64,
) -> Vec<Turn> {
    let mut sorter = Sorter { trees, now_ms, by_trait: None, seen: BTreeSet::new() };
    let mut turns = Vec::new();
    for path in ready {
        if turns.len() >= count {
            break;
        }
        turns.extend(sorter.group(path));
    }
    turns
}

impl<'a> Sorter<'a> {
    /// `last`, after the paths that it depends on: its new ancestors, and the path that it gave its
    /// file to. A chain of renames can be long, so this does not recurse.
    fn group(&mut self, last: &'a RelPath) -> Vec<Turn> {
        let (mut turns, mut stack) = (Vec::new(), vec![(last, None)]);
        let (mut open, mut is_cycle) = (BTreeSet::new(), false);
        while let Some((path, expanded)) = stack.pop() {
            if let Some(moved_to) = expanded {
                open.remove(path);
                turns.push(Turn { path: path.clone(), moved_to, is_tied: false });
            } else if self.is_ready(path) && self.seen.insert(path) {
                open.insert(path);
                let target = self.moved_to(path);
                let closes_cycle = target.is_some_and(|to| open.contains(to));
                is_cycle |= closes_cycle;
                let target = target.filter(|_| !closes_cycle);
                stack.push((path, Some(target.cloned())));
                stack.extend(target.map(|to| (to, None)));
                let changed = &self.trees.local.changed;
                let parent = ancestors(path).filter_map(|at| changed.get_key_value(at)).last();
                stack.extend(parent.map(|(at, _)| (at, None)));
            }
        }
        let is_tied = is_cycle && turns.len() <= CYCLE_PATHS_MAX;
        turns.iter_mut().skip(1).for_each(|turn| turn.is_tied = is_tied);
        turns
    }

    fn is_ready(&self, path: &RelPath) -> bool {
        self.trees.local.changed[path].ready_ms <= self.now_ms
    }

    fn moved_to(&mut self, path: &RelPath) -> Option<&'a RelPath> {
        let changed = &self.trees.local.changed;
        let (entry, now) = (self.trees.agreed.get(path.as_str())?, changed[path].found);
        let before = Trait::of(entry.found())?;
        let is_in_place = match (before, now.kind) {
            (Trait::Directory(identity), Kind::Directory) => identity.volume != now.identity.volume,
            (Trait::Directory(_), _) => false,
            (Trait::File { inode, .. }, _) => {
                let is_copy = changed.len() > COPIED_PATHS_MIN && entry.resembles(&now);
                is_copy || inode != 0 && inode == now.stamp.inode
            }
        };
        if is_in_place || Trait::of(now) == Some(before) {
            return None;
        }
        let index = || changed.iter().filter_map(|(at, it)| Some((Trait::of(it.found)?, at)));
        let to = *self.by_trait.get_or_insert_with(|| index().collect()).get(&before)?;
        // A directory is saved before its contents, even those that it replaced.
        (!to.starts_with(path)).then_some(to)
    }
}

impl Trait {
    fn of(Found { kind, stamp, identity, .. }: Found) -> Option<Self> {
        let Stamp { size, inode, mtime_ns, .. } = stamp;
        match kind {
            Kind::Directory => identity.is_unique().then_some(Self::Directory(identity)),
            Kind::File | Kind::Symlink => Some(Self::File { inode, size, mtime_ns }),
        }
    }
}
