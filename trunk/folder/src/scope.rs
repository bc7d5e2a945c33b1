//! Paths that are left out on purpose: by the selection, by the rules for spaces, and for SQLite.

use crate::Config;
use crate::disk::Disk;
use crate::report::Reason;
use rhizome_files::{Kind, RelPath};

impl Config {
    /// Why the settings leave a path out. The ancestors of a selected path are selected.
    pub(crate) fn excludes(&self, path: &RelPath, kind: Kind) -> Option<Reason> {
        let selects = |only: &RelPath| {
            path.starts_with(only) || kind == Kind::Directory && only.starts_with(path)
        };
        if !self.only.is_empty() && !self.only.iter().any(selects) {
            Some(Reason::NotSelected)
        } else if self.space && (kind == Kind::Symlink || path.is_hidden()) {
            Some(Reason::NotInSpaces)
        } else {
            None
        }
    }
}

/// The database that `path` would belong to if it is a SQLite journal.
pub(crate) fn database_of(path: &RelPath) -> Option<RelPath> {
    let mut suffixes = ["-wal", "-shm", "-journal"].into_iter();
    RelPath::parse(suffixes.find_map(|suffix| path.as_str().strip_suffix(suffix))?).ok()
}

/// Whether `path` is named like a journal of a file beside it. `travel-journal` alone is not one.
pub(crate) fn is_journal(disk: &mut dyn Disk, path: &RelPath, kind: Kind) -> bool {
    kind == Kind::File && database_of(path).is_some_and(|base| file_size(disk, &base).is_some())
}

/// Whether `path` has a write-ahead log or a rollback journal, without which it is inconsistent.
pub(crate) fn is_open_database(disk: &mut dyn Disk, path: &RelPath) -> bool {
    let mut size = |suffix| file_size(disk, &RelPath::parse(&format!("{path}{suffix}")).ok()?);
    size("-wal").is_some() || size("-journal").is_some_and(|size| size > 0)
}

fn file_size(disk: &mut dyn Disk, path: &RelPath) -> Option<u64> {
    let found = disk.stat(path).ok().flatten()?;
    (found.kind == Kind::File).then_some(found.stamp.size)
}
