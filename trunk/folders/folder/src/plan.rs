//! The planner: decides from the three trees what to do with one path. It changes nothing.

use crate::agreed::{Agreed, Entry};
use crate::by_path::ByPath;
use crate::heads::{Heads, Summary};
use crate::local::{Changed, Force, Local};
use crate::paged::PagedMap;
use crate::report::Reason;
use crate::tree::{ancestors, below, covering};
use rhizome_files::{Digest, Kind, RelPath};
use std::collections::BTreeSet;

/// How many missing files with equal contents are compared to find the source of a rename.
pub(crate) const RENAME_CANDIDATES_MAX: usize = 64;

/// How many paths are remembered as left out of a join. Each frame of the state file lists them.
const UNJOINED_MAX: usize = 256;

/// The three trees.
#[derive(Debug)]
pub(crate) struct Trees {
    pub heads: Heads,
    pub local: Local,
    pub agreed: Agreed,
    /// The ended versions at each path, while the folder joins.
    pub ended: ByPath,
    /// The ids of the expired versions by fingerprint, while the folder joins.
    pub expired: PagedMap,
}

/// What a local change means.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum Save {
    /// Only the stamp changed.
    Restamp,
    /// The file equals a current version at its path.
    Adopt(Summary),
    /// The file equals an ended version at its path, and the folder is joining.
    Stale(Summary),
    /// A new version of the path's file.
    Edit,
    /// A new version of the file that is missing from another path.
    Rename(RelPath),
    /// A new file.
    Create,
}

/// What the current versions mean for a path.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum Apply {
    /// It is in sync, or a local change has to be saved first.
    Nothing,
    /// It depends on a resolution or on another path.
    Blocked,
    /// The file already has the contents of this version.
    Adopt(Summary),
    /// Write this version.
    Write(Summary),
    /// The directory was deleted, but has to stay for the files in it.
    Keep,
    /// The file is now this version at another path.
    Move(RelPath, Summary),
    /// The file or directory was deleted.
    Remove,
}

impl Trees {
    /// Whether the plan for a change may need no upload, so that hashing it first is worthwhile.
    pub fn may_be_known(&self, path: &RelPath, changed: &Changed) -> bool {
        let heads = self.heads.at(path.as_str());
        match self.agreed.get(path.as_str()) {
            Some(entry) => {
                entry.stamp.size == changed.found.stamp.size
                    || heads.iter().any(|head| head.id != entry.version.id)
            }
            None => {
                !heads.is_empty()
                    || !self.local.missing().is_empty()
                    || self.ended.at(path.as_str()).next().is_some()
                    || changed.joining && self.expired.len() > 0
                    || changed.joining && !self.agreed.header().joining
            }
        }
    }

    /// Plans a local change whose contents have the hash `sha256`: by path first, then by hash.
    pub fn save(&self, path: &RelPath, changed: &Changed, sha256: Digest) -> Save {
        let Changed { found, force, joining, .. } = changed;
        let heads = self.heads.at(path.as_str());
        let equal = heads.iter().find(|head| head.holds(found.kind, sha256)).copied();
        let Some(entry) = self.agreed.get(path.as_str()) else {
            let stale = || self.stale(path, found.kind, sha256).filter(|_| *joining);
            let renamed = || self.rename_source(path, changed, sha256).cloned();
            return (equal.map(Save::Adopt))
                .or_else(|| stale().map(Save::Stale))
                .or_else(|| renamed().map(Save::Rename))
                .unwrap_or(Save::Create);
        };
        let executable = entry.next_executable(found);
        let is_current = heads.iter().any(|head| head.id == entry.version.id);
        let is_same =
            entry.version.holds(found.kind, sha256) && executable == entry.version.executable;
        match equal {
            _ if is_same && (is_current || *force != Force::Save) => Save::Restamp,
            Some(head) if !is_current && head.executable == executable => Save::Adopt(head),
            _ if entry.version.is_directory() != (found.kind == Kind::Directory) => Save::Create,
            _ => Save::Edit,
        }
    }

    /// The version that a local change replaces: what was on this disk, never merely the newest.
    /// That is the entry's version, or a current version that differs from it only in its id.
    pub fn parent(&self, path: &RelPath, entry: &Entry) -> Summary {
        let Summary { id, kind, sha256, executable, .. } = entry.version;
        let mut heads = self.heads.at(path.as_str()).into_iter();
        let twin = heads.find(|head| head.holds(kind, sha256) && head.executable == executable);
        twin.filter(|_| !self.heads.contains(id)).unwrap_or(entry.version)
    }

    /// Plans the incoming change at a path. Unless the result is `Nothing`, `Blocked` or `Adopt`,
    /// the caller must first check that the entry's version has ended and not vanished.
    pub fn apply(&self, path: &RelPath, space: bool) -> Apply {
        let (heads, entry) = (self.heads.at(path.as_str()), self.agreed.get(path.as_str()));
        let entry = entry.as_ref();
        let is_current = |entry: &Entry| heads.iter().any(|head| entry.has(head));
        if entry.map_or(heads.is_empty(), is_current) || !self.local.is_clean(path) {
            return Apply::Nothing;
        }
        match (heads.first(), entry) {
            (Some(head), _) if self.heads.contest(head.id).is_some() => Apply::Blocked,
            (Some(head), Some(entry)) if needs_no_write(entry, head, space) => Apply::Adopt(*head),
            (Some(head), Some(entry)) if !head.is_directory() && !entry.version.is_directory() => {
                Apply::Write(*head)
            }
            (_, Some(entry)) => self.leave(path, entry),
            (Some(head), None) if self.has_room(path) => Apply::Write(*head),
            (_, None) => Apply::Blocked,
        }
    }

    /// Whether `head` can get to `to` by renaming the file of `entry`.
    pub fn can_rename(&self, entry: &Entry, to: &RelPath, head: &Summary, space: bool) -> bool {
        needs_no_write(entry, head, space)
            && self.agreed.get(to.as_str()).is_none()
            && self.apply(to, space) == Apply::Write(*head)
    }

    /// Ends a join once every readable file is matched. The paths that it could not read or did
    /// not select stay unjoined, and are matched when they become available.
    pub fn finish_joining(&mut self) {
        let Self { local, agreed, ended, expired, .. } = self;
        let header = agreed.header_mut();
        if !header.joining && header.unjoined.is_empty() {
            return;
        }
        let joining = || local.changed.iter().filter(|(_, changed)| changed.joining);
        let is_open = joining().any(|(_, changed)| changed.is_pending());
        let is_left_out = |(path, reason): &(&RelPath, &Reason)| {
            matches!(reason, Reason::Unreadable(_) | Reason::OtherFileSystem | Reason::NotSelected)
                && (header.joining || header.is_unjoined(path))
        };
        let is_hidden = |path: &&RelPath| is_open || covering(&local.opaque, path).is_some();
        let hidden = header.unjoined.iter().filter(is_hidden);
        let opaque = local.opaque.iter().filter(is_left_out).map(|(path, _)| path);
        let failed = joining().filter(|(_, changed)| !changed.is_pending()).map(|(path, _)| path);
        let paths: BTreeSet<_> = hidden.chain(opaque).chain(failed).collect();
        header.unjoined = paths.into_iter().take(UNJOINED_MAX).cloned().collect();
        if !is_open {
            header.joining = false;
            ended.clear();
            expired.clear();
        }
    }

    /// The ended version that a joining file equals, preferring one whose file still exists.
    pub fn stale(&self, path: &RelPath, kind: Kind, sha256: Digest) -> Option<Summary> {
        let equal = self.ended.at(path.as_str()).filter(|ended| ended.holds(kind, sha256));
        equal.max_by_key(|ended| (self.heads.of_file(ended.file).count(), ended.id))
    }

    fn leave(&self, path: &RelPath, entry: &Entry) -> Apply {
        if entry.version.is_directory() {
            let has_entries = self.agreed.entries().below(path).any(|entry| !entry.detached);
            return if self.heads.has_below(path) {
                Apply::Keep
            } else if has_entries || below(&self.local.changed, path).next().is_some() {
                Apply::Blocked
            } else {
                Apply::Remove
            };
        }
        match self.heads.of_file(entry.version.file).find_map(|id| self.heads.get(id)) {
            Some((_, head)) if self.heads.contest(head.id).is_some() => Apply::Blocked,
            Some((to, head)) if to != *path => Apply::Move(to, head),
            _ => Apply::Remove,
        }
    }

    /// Whether every ancestor of `path` is a directory or absent, on the disk and in the versions.
    fn has_room(&self, path: &RelPath) -> bool {
        ancestors(path).all(|at| {
            self.agreed.get(at).is_none_or(|entry| entry.version.is_directory())
                && self.local.changed.get(at).is_none_or(|it| it.found.kind == Kind::Directory)
                && self.heads.at(at).iter().all(Summary::is_directory)
        })
    }

    /// The missing file that a new one equals. The inode and the name only choose among several.
    fn rename_source(&self, path: &RelPath, changed: &Changed, sha256: Digest) -> Option<&RelPath> {
        let Changed { found, .. } = changed;
        if found.kind == Kind::Directory {
            return None;
        }
        let candidates = self.local.missing_with(sha256).filter_map(|from| {
            let entry = self.agreed.get(from.as_str())?;
            let same_inode = found.stamp.inode != 0 && found.stamp.inode == entry.stamp.inode;
            let rank = (!same_inode, from.name() != path.name());
            (entry.version.kind == found.kind).then_some((rank, from))
        });
        let (rank, from) = candidates.take(RENAME_CANDIDATES_MAX).min()?;
        // All empty files are equal, so their hash alone proves nothing.
        (found.stamp.size > 0 || rank != (true, true)).then_some(from)
    }
}

/// Whether writing `head` would produce the file that `entry` describes.
fn needs_no_write(entry: &Entry, head: &Summary, space: bool) -> bool {
    let keeps_mode = space
        || head.kind != Kind::File
        || head.executable == entry.version.executable
        || entry.disk_executable.is_none_or(|executable| executable == head.executable);
    head.holds(entry.version.kind, entry.version.sha256) && keeps_mode
}
