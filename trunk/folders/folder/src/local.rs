//! The disk's tree, kept as its differences from the agreed tree, so that an idle folder needs no
//! memory for it.

use crate::Limits;
use crate::disk::{Found, Stamp};
use crate::report::Reason;
use crate::tree::{covering, take_within};
use rhizome_files::{Digest, Kind, RelPath};
use std::collections::{BTreeMap, BTreeSet};

/// A timestamp further ahead is from another clock, and says nothing about the file's age. Nearer
/// ones occur because a round's time is that of its start.
const AHEAD_MS_MAX: u64 = 10_000;

/// The longest delay before a failed path is tried again.
pub(crate) const RETRY_MS_MAX: u64 = 10 * 60_000;

/// A path whose file is new or may differ from its entry.
#[derive(Clone, Debug)]
pub(crate) struct Changed {
    pub found: Found,
    /// When to read it.
    pub ready_ms: u64,
    pub force: Force,
    /// Whether it was there, unchanged, when the folder joined.
    pub joining: bool,
    /// Why the last attempt failed, and when the first one did.
    pub failure: Option<(Reason, u64)>,
}

/// Why to read a file even if its stamp is unchanged.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Force {
    No,
    /// It may have been written.
    Rehash,
    /// It needs a current version: its own vanished, or its deletion was refused.
    Save,
    /// The directory may have been replaced, and needs a new file id.
    Renew,
}

/// An agreed path that is absent from the disk.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Missing {
    pub sha256: Digest,
    pub is_directory: bool,
    /// When its absence counts as a deletion.
    pub ready_ms: u64,
    /// Whether the user has confirmed the deletion.
    pub confirmed: bool,
    /// Whether the unselected parts of the disk were searched for it.
    pub searched: bool,
}

/// The differences. A path is in at most one of `changed`, `missing` and `opaque`.
#[derive(Debug, Default)]
pub(crate) struct Local {
    pub changed: BTreeMap<RelPath, Changed>,
    /// Subtrees that are not synced.
    pub opaque: BTreeMap<RelPath, Reason>,
    /// The nonempty write-ahead logs among them, each with its SQLite database.
    pub logs: BTreeMap<RelPath, RelPath>,
    /// The unselected files among them that are new, or changed since they were last in sync.
    pub unselected: BTreeMap<RelPath, Reason>,
    /// Names that are not paths.
    pub unnamed: BTreeMap<String, Reason>,
    /// When to read racy files again.
    pub rechecks: BTreeMap<RelPath, u64>,
    missing: BTreeMap<RelPath, Missing>,
    missing_by_hash: BTreeMap<Digest, BTreeSet<RelPath>>,
}

impl Changed {
    /// A change that is ready once the file has been quiet.
    pub fn new(found: Found, force: Force, now_ms: u64, limits: &Limits) -> Self {
        let ready_ms = quiet_at_ms(found, now_ms, limits);
        Self { found, ready_ms, force, joining: false, failure: None }
    }

    /// Lists the path and delays the next attempt, twice as long each time.
    pub fn fail(&mut self, reason: Reason, now_ms: u64, limits: &Limits) {
        let since_ms = self.failure.as_ref().map_or(now_ms, |(_, since_ms)| *since_ms);
        let delay_ms = now_ms.saturating_sub(since_ms).min(RETRY_MS_MAX).max(limits.retry_ms);
        self.ready_ms = now_ms + delay_ms;
        self.failure = Some((reason, since_ms));
    }

    /// Whether the engine expects to save it without the user's help.
    pub fn is_pending(&self) -> bool {
        self.failure.as_ref().is_none_or(|(reason, _)| !reason.is_failure())
    }
}

impl Local {
    pub fn missing(&self) -> &BTreeMap<RelPath, Missing> {
        &self.missing
    }

    /// The missing paths that had these contents.
    pub fn missing_with(&self, sha256: Digest) -> impl Iterator<Item = &RelPath> {
        self.missing_by_hash.get(&sha256).into_iter().flatten()
    }

    pub fn insert_missing(&mut self, path: RelPath, missing: Missing) {
        self.remove_missing(&path);
        self.missing_by_hash.entry(missing.sha256).or_default().insert(path.clone());
        self.missing.insert(path, missing);
    }

    pub fn remove_missing(&mut self, path: &RelPath) {
        if let Some(missing) = self.missing.remove(path) {
            self.unindex(path, missing.sha256);
        }
    }

    /// Removes and returns the missing paths at and below `root`, or all of them.
    pub fn take_missing(&mut self, root: Option<&RelPath>) -> BTreeMap<RelPath, Missing> {
        let taken = take_within(&mut self.missing, root);
        taken.iter().for_each(|(path, missing)| self.unindex(path, missing.sha256));
        taken
    }

    /// Whether the disk is known to hold what the agreed tree says at `path`.
    pub fn is_clean(&self, path: &RelPath) -> bool {
        !self.changed.contains_key(path)
            && !self.missing.contains_key(path)
            && covering(&self.opaque, path).is_none()
    }

    fn unindex(&mut self, path: &RelPath, sha256: Digest) {
        let paths = self.missing_by_hash.get_mut(&sha256).expect("the index is complete");
        paths.remove(path);
        if paths.is_empty() {
            self.missing_by_hash.remove(&sha256);
        }
    }
}

/// Converts a file time, rounding up. Times before 1970 become 0.
pub(crate) fn to_ms(time_ns: i64) -> u64 {
    u64::try_from(time_ns).unwrap_or(0).div_ceil(1_000_000)
}

/// When a file that is seen now will have been unchanged for the quiet period.
pub(crate) fn quiet_at_ms(found: Found, now_ms: u64, limits: &Limits) -> u64 {
    let is_near = |at_ms: &u64| *at_ms <= now_ms + AHEAD_MS_MAX;
    let ctime_ms = Some(to_ms(found.stamp.ctime_ns)).filter(is_near).unwrap_or(now_ms);
    let mtime_ms = Some(to_ms(found.stamp.mtime_ns)).filter(|at_ms| *at_ms <= now_ms).unwrap_or(0);
    if found.kind == Kind::Directory { now_ms } else { ctime_ms.max(mtime_ms) + limits.quiet_ms }
}

/// When a write will be certain to change this stamp, if that is not so already.
///
/// Every write sets the status change time, so only that one is awaited for long. Otherwise a wait
/// for one time could end with the other in reach, and start again.
pub(crate) fn racy_until_ms(stamp: Stamp, now_ms: u64, limits: &Limits) -> Option<u64> {
    let ctime_ms = to_ms(if stamp.ctime_ns == 0 { stamp.mtime_ns } else { stamp.ctime_ns });
    let ctime_ms = Some(ctime_ms).filter(|at_ms| *at_ms <= now_ms + RETRY_MS_MAX)?;
    let mtime_ms = Some(to_ms(stamp.mtime_ns)).filter(|at_ms| *at_ms <= now_ms + AHEAD_MS_MAX);
    let latest_ms = ctime_ms.max(mtime_ms.unwrap_or(0));
    Some(latest_ms + limits.racy_ms).filter(|until_ms| *until_ms > now_ms)
}
