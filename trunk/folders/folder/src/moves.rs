//! Finds where selected files have moved, so that the selection can follow them.

use crate::config::Config;
use crate::disk::{Found, Stamp};
use crate::heads::Summary;
use crate::plan::{Apply, Trees};
use crate::queue::Queue;
use crate::report::Reason;
use crate::tree::{ancestors, within};
use rhizome_files::{Kind, RelPath};
use std::collections::{BTreeMap, BTreeSet};

/// How long a file that another device moved out of a selected directory stays on the disk. The
/// rename of a directory arrives as moves of its files, and only later as the end of the directory.
const RENAME_WAIT_MS: u64 = 10_000;

/// The most other files that a renamed directory may have gained, unless even more files moved. A
/// target with more is an existing directory, which this disk may have no space for.
const GAINED_FILES_MAX: usize = 100;

/// The moves in progress. Losing them in a restart at most leaves an old path selected.
#[derive(Debug, Default)]
pub(crate) struct Moves {
    /// Files that may be part of the rename of a selected directory.
    deferred: BTreeSet<RelPath>,
    /// When they count as moved out of it instead.
    until_ms: u64,
    /// Selected paths that have moved. They stay selected until their files have left.
    sources: BTreeSet<RelPath>,
}

/// The missing files, indexed for recognizing them outside the selection without reading contents.
pub(crate) struct MissingFiles<'a> {
    by_inode: BTreeMap<u64, (&'a RelPath, Stamp)>,
    /// By name, size and modification time.
    by_name: BTreeMap<(String, u64, i64), &'a RelPath>,
}

impl Moves {
    /// The number of incoming moves that are put off.
    pub fn deferred(&self) -> usize {
        self.deferred.len()
    }

    /// When they are due.
    pub fn deadline_ms(&self) -> Option<u64> {
        (!self.deferred.is_empty()).then_some(self.until_ms)
    }

    /// The path to select for a file that the user moved out of the selection: the new path of its
    /// topmost renamed directory, or else its own.
    pub fn follow_local(
        &mut self,
        trees: &Trees,
        config: &Config,
        (from, to): (&RelPath, &RelPath),
    ) -> RelPath {
        let Trees { heads, local, agreed, .. } = trees;
        let roots = || config.only.iter().filter(|root| from.starts_with(root));
        self.sources.extend(roots().filter(|root| local.missing().contains_key(*root)).cloned());
        let file = agreed.get(from.as_str()).map(|entry| entry.version.file);
        let is_moved_elsewhere = heads.at(to.as_str()).iter().any(|head| Some(head.file) == file);
        from.ancestors()
            .filter(|it| local.missing().contains_key(it) && roots().any(|at| it.starts_with(at)))
            .filter_map(|directory| new_path(&directory, from, to))
            // Moving files into an existing directory does not select its other files.
            .filter(|target| is_moved_elsewhere || heads.at(target.as_str()).is_empty())
            .last()
            .unwrap_or_else(|| to.clone())
    }

    /// The new paths of the selected paths that another device has moved. Moves that may yet turn
    /// out to be such a rename are taken out of the queue for a while.
    pub fn follow_incoming(
        &mut self,
        trees: &Trees,
        config: &Config,
        queue: &mut Queue,
        now_ms: u64,
    ) -> BTreeSet<RelPath> {
        let earlier = std::mem::take(&mut self.deferred);
        queue.ready.extend(earlier.iter().cloned());
        let mut targets = BTreeSet::new();
        for root in &config.only {
            let paths = queue.ready.iter().filter(|path| path.starts_with(root));
            let moves = paths.filter_map(|from| match trees.apply(from, config.space) {
                Apply::Move(to, _) => Some((from, to)),
                _ => None,
            });
            let entry = trees.agreed.get(root.as_str());
            // A renamed directory leaves a version with another id until its files have moved.
            let stays = trees.heads.at(root.as_str()).iter().any(Summary::is_directory);
            if stays || entry.is_none_or(|entry| trees.heads.contains(entry.version.id)) {
                for (from, to) in moves {
                    // A removal that has failed stays listed.
                    if is_unselected(config, &to) && queue.reason(from).is_none() {
                        self.deferred.insert(from.clone());
                    }
                }
            } else if let Some((target, moved)) =
                majority(moves.map(|(from, to)| new_path(root, from, &to)))
                && is_unselected(config, &target)
                && has_few_other_files(trees, &target, moved)
            {
                self.sources.insert(root.clone());
                targets.insert(target);
            }
        }
        if !self.deferred.is_subset(&earlier) {
            self.until_ms = now_ms + RENAME_WAIT_MS;
        } else if self.until_ms <= now_ms {
            self.deferred.clear();
        }
        for path in &self.deferred {
            queue.ready.remove(path);
            queue.waiting.remove(path);
        }
        targets
    }

    /// Takes the moved paths at which nothing is left to sync.
    pub fn take_vacated(&mut self, trees: &Trees) -> BTreeSet<RelPath> {
        let Trees { heads, local, agreed, .. } = trees;
        // An ancestor that is being deleted would stay if it were no longer selected.
        let is_settled = |at: &str| {
            !local.missing().contains_key(at)
                && agreed.get(at).is_none_or(|entry| heads.contains(entry.version.id))
        };
        let is_vacated = |root: &RelPath| {
            agreed.entries().within(Some(root)).next().is_none()
                && heads.within(Some(root)).next().is_none()
                && within(&local.changed, Some(root)).next().is_none()
                && ancestors(root).all(is_settled)
        };
        let vacated;
        (vacated, self.sources) = self.sources.iter().cloned().partition(is_vacated);
        vacated
    }
}

impl<'a> MissingFiles<'a> {
    /// `None` if no file is missing.
    pub fn of(trees: &'a Trees) -> Option<Self> {
        let (mut by_inode, mut by_name) = (BTreeMap::new(), BTreeMap::new());
        for path in trees.local.missing().keys() {
            let entry = trees.agreed.get(path.as_str()).expect("only agreed paths are missing");
            let (stamp, is_file) = (entry.stamp, !entry.version.is_directory());
            if is_file && stamp.inode != 0 {
                by_inode.insert(stamp.inode, (path, stamp));
            }
            if is_file && stamp.size > 0 {
                by_name.insert((path.name().to_owned(), stamp.size, stamp.mtime_ns), path);
            }
        }
        (!by_inode.is_empty() || !by_name.is_empty()).then_some(Self { by_inode, by_name })
    }

    /// The missing file with which the one at `to` shares two of these: its inode, its name, and
    /// its size and modification time.
    pub fn source(&self, to: &RelPath, found: Found) -> Option<&'a RelPath> {
        let Stamp { size, inode, mtime_ns, .. } = found.stamp;
        let same_inode = self.by_inode.get(&inode).filter(|(from, old)| {
            from.name() == to.name() || (old.size, old.mtime_ns) == (size, mtime_ns)
        });
        let same_name = || self.by_name.get(&(to.name().to_owned(), size, mtime_ns)).copied();
        same_inode.map(|(from, _)| *from).or_else(same_name)
    }
}

/// Whether only the selection keeps a file at `path` from syncing.
pub(crate) fn is_unselected(config: &Config, path: &RelPath) -> bool {
    config.excludes(path, Kind::File) == Some(Reason::NotSelected)
        && !(config.space && path.is_hidden())
}

/// Where `source` is now, if renaming it explains that a file at or below it moved.
fn new_path(source: &RelPath, from: &RelPath, to: &RelPath) -> Option<RelPath> {
    if from == source {
        return Some(to.clone());
    }
    RelPath::parse(to.as_str().strip_suffix(from.below(source)?)?.strip_suffix('/')?).ok()
}

/// Whether selecting `target` adds few files beyond those that `moved` there.
fn has_few_other_files(trees: &Trees, target: &RelPath, moved: usize) -> bool {
    let heads = trees.heads.within(Some(target));
    let mut files = heads.filter(|(_, heads)| heads.iter().any(|head| !head.is_directory()));
    files.nth(moved + moved.max(GAINED_FILES_MAX)).is_none()
}

/// The path that more than half of the votes name, and their number. Files that were sorted into
/// several directories have none.
fn majority(votes: impl Iterator<Item = Option<RelPath>>) -> Option<(RelPath, usize)> {
    let mut counts: BTreeMap<Option<RelPath>, usize> = BTreeMap::new();
    for vote in votes {
        *counts.entry(vote).or_default() += 1;
    }
    let total: usize = counts.values().sum();
    let (path, count) = counts.into_iter().find(|(_, count)| *count * 2 > total)?;
    Some((path?, count))
}
