//! Watches replaced and removed files. A program that had one open may still write to it, and such
//! a write becomes a version. A file that may be the last copy of an edit is saved again if its
//! version vanishes.

use super::Round;
use crate::config::MINUTE_MS;
use crate::content::{Failure, LocalFile};
use crate::disk::{Displaced, Source, Stamp};
use crate::local::quiet_at_ms;
use crate::report::{Pause, Reason};
use crate::resolve::derived;
use crate::state::State;
use crate::store::{Change, Lookup};
use crate::unwritten::Successors;
use rhizome_files::{FileId, Version, VersionId};

/// The most files that a round deletes. That takes milliseconds each on some disks.
const DISCARDS_MAX: usize = 250;

/// What is known about a displaced file.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Watch {
    /// The version that holds its contents, as of `stamp`.
    version: VersionId,
    stamp: Stamp,
    /// When it was displaced or last saved.
    since_ms: u64,
}

impl Round<'_> {
    pub(super) fn check_displaced(&mut self) -> Result<(), Pause> {
        if self.state.displaced_ms > self.now_ms {
            return Ok(());
        }
        let mut known = std::mem::take(&mut self.state.displaced);
        let (mut next_ms, mut discarded) = (u64::MAX, 0);
        let files = self.disk.displaced()?;
        let hold_ms = self.hold_ms(&files);
        let State { trees, unwritten, .. } = &mut *self.state;
        // On a full disk, a successor may be waiting for the space.
        let has_space = hold_ms == self.config.limits.displaced_ms;
        let successors = match has_space && files.iter().any(may_be_last_copy) {
            true => unwritten.successors(trees, self.config, self.store)?,
            false => Successors::default(),
        };
        for file in files {
            let (version, stamp) = (file.expected.version, file.expected.stamp);
            let saved = known.remove(&file.id);
            let mut watch =
                saved.unwrap_or(Watch { version, stamp, since_ms: file.expected.time_ms() });
            let is_over = discarded >= DISCARDS_MAX || self.observer.is_cancelled();
            let result = if is_over {
                Err(Failure::Cancelled)
            } else {
                self.watch(&file, &mut watch, hold_ms, &successors)
            };
            let check_ms = match result {
                Ok(Some(check_ms)) => check_ms,
                Ok(None) => {
                    discarded += 1;
                    continue;
                }
                Err(Failure::Pause(pause)) => return Err(pause),
                Err(Failure::Cancelled) => self.now_ms,
                Err(_) => self.now_ms + MINUTE_MS,
            };
            next_ms = next_ms.min(check_ms);
            if (watch.version, watch.stamp) != (version, stamp) {
                self.state.displaced.insert(file.id, watch);
            }
        }
        if discarded > 0 {
            self.state.queue.wake(|wait| wait.reason == Some(Reason::Full));
        }
        self.state.displaced_ms = next_ms;
        Ok(())
    }

    /// How long to keep files whose contents are in the history: only a moment if they take more
    /// than the disk has left.
    fn hold_ms(&mut self, files: &[Displaced]) -> u64 {
        let bytes = files.iter().map(|it| it.found.stamp.size).fold(0, u64::saturating_add);
        let is_full = bytes > 0 && self.disk.free_bytes().is_some_and(|free| free < bytes);
        let limits = &self.config.limits;
        if is_full { limits.racy_ms } else { limits.displaced_ms }
    }

    /// Saves or discards a file if it is time to, and returns when to look at a kept one again.
    fn watch(
        &mut self,
        file: &Displaced,
        watch: &mut Watch,
        hold_ms: u64,
        successors: &Successors,
    ) -> Result<Option<u64>, Failure> {
        let (limits, stamp) = (&self.config.limits, file.found.stamp);
        if (stamp.size, stamp.mtime_ns) != (watch.stamp.size, watch.stamp.mtime_ns) {
            let quiet_ms = quiet_at_ms(file.found, self.now_ms, limits);
            // A time from another clock would never become old enough.
            if quiet_ms > self.now_ms && quiet_ms != self.now_ms + limits.quiet_ms {
                return Ok(Some(quiet_ms));
            }
            let version = self.save_displaced(file, watch.version)?;
            *watch = Watch { version, stamp, since_ms: self.now_ms };
        } else if may_be_last_copy(file)
            && self.config.saves()
            && self.store.lookup(watch.version)? == Lookup::Missing
        {
            watch.version = self.save_displaced(file, file.expected.version)?;
            watch.since_ms = self.now_ms;
        }
        let until_ms = watch.since_ms.saturating_add(hold_ms);
        if self.now_ms < until_ms {
            return Ok(Some(until_ms.min(self.now_ms + MINUTE_MS)));
        }
        if self.disk.may_hide_writes() && self.differs(file, watch.version)? {
            watch.version = self.save_displaced(file, watch.version)?;
        }
        let is_changed = watch.stamp != file.expected.stamp;
        let is_in_history = match self.store.lookup(watch.version)? {
            Lookup::Found(version) => version.size == 0 || self.store.keeps_content(&version)?,
            // Its change was saved, and has been in the history for the retention period.
            Lookup::Expired => is_changed,
            Lookup::Missing => false,
        };
        let until_ms = watch.since_ms.saturating_add(self.config.retention_ms);
        if !is_in_history && self.now_ms < until_ms {
            return Ok(Some(until_ms));
        }
        if may_be_last_copy(file)
            && successors.awaits(watch.version, None)
            && self.now_ms < until_ms
        {
            return Ok(Some(self.now_ms + MINUTE_MS));
        }
        self.disk.discard(file.id).map_err(|_| Failure::Changed)?;
        // If a power loss brought back a changed file, it would be saved again.
        if is_changed {
            self.disk.flush().map_err(|_| Failure::Changed)?;
        }
        Ok(None)
    }

    /// Whether the file's contents are known not to be those of `version`.
    fn differs(&mut self, file: &Displaced, version: VersionId) -> Result<bool, Failure> {
        let Some(version) = self.version(version)? else { return Ok(false) };
        let Displaced { id, path, found, .. } = file;
        let local = LocalFile { source: Source::Displaced(*id), path, found: *found };
        Ok(local.hash(self.disk, self.observer)? != version.sha256)
    }

    /// The id derives from the contents, so saving them again after a crash adds nothing.
    fn save_displaced(
        &mut self,
        file: &Displaced,
        parent: VersionId,
    ) -> Result<VersionId, Failure> {
        if let Some(reason) = self.config.save_refusal() {
            return Err(Failure::Skip(reason));
        }
        let Displaced { id, path, found, .. } = file;
        let local = LocalFile { source: Source::Displaced(*id), path, found: *found };
        let sha256 = local.hash(self.disk, self.observer)?;
        let old = self.version(parent)?;
        if old.as_ref().is_some_and(|old| old.sha256 == sha256) {
            return Ok(parent);
        }
        let version = Version {
            id: parent,
            file: old.as_ref().map_or(FileId::split_from(parent), |old| old.file),
            parents: vec![parent],
            path: path.clone(),
            kind: found.kind,
            content: None,
            size: found.stamp.size,
            sha256,
            mtime_ms: found.stamp.mtime_ns.div_euclid(1_000_000),
            executable: old.as_ref().is_some_and(|old| old.executable),
            private: old.map_or(found.private == Some(true), |old| old.private),
            device: self.config.device.clone(),
            from_ms: 0,
            until_ms: 0,
        };
        let mut version = derived(version, self.now_ms);
        let id = version.id;
        if self.store.lookup(id)? == Lookup::Missing {
            let uploaded;
            (uploaded, version.content) = local.upload(self.disk, self.store, self.observer)?;
            if uploaded != sha256 {
                return Err(Failure::Changed);
            }
            let end = self.state.trees.heads.contains(parent).then_some(parent);
            let change = Change { add: vec![version], end: end.into_iter().collect() };
            self.commit(&[change]).map_err(|error| Failure::Pause(error.into()))?;
            self.done.saved += 1;
        }
        Ok(id)
    }
}

/// Whether the file may have contents that are in no synced directory.
fn may_be_last_copy(Displaced { expected, found, .. }: &Displaced) -> bool {
    expected.is_stranded()
        || (found.stamp.size, found.stamp.mtime_ns)
            != (expected.stamp.size, expected.stamp.mtime_ns)
}
