//! Lets a joining file keep its name if the pod is behind the directory, as after a restore.
//!
//! Times do not prove that the file descends from the current version, so that version is kept as a
//! conflict copy.

use super::Round;
use crate::agreed::Intent;
use crate::config::MINUTE_MS;
use crate::content::LocalFile;
use crate::heads::Summary;
use crate::local::to_ms;
use crate::notes::may_be_note;
use crate::resolve::conflict_copy;
use crate::scope::IGNORE_FILE;
use crate::store::{Change, Lookup, Store, StoreError};
use rhizome_files::{Kind, Version};
use std::collections::BTreeSet;

/// A smaller difference between two times may come from the clocks of their devices.
const CLOCK_SKEW_MS: u64 = MINUTE_MS;

impl Round<'_> {
    /// The current version at the path of an unmatched joining file, if the file is newer.
    ///
    /// Copying can give an old file a new time. So the directory must also have synced with this
    /// folder, and the pod must have every earlier version, one of which an old file would equal.
    pub(super) fn outdated_by(
        &mut self,
        file: LocalFile<'_>,
    ) -> Result<Option<Version>, StoreError> {
        let LocalFile { path, found, .. } = file;
        let heads = &self.state.trees.heads;
        let [head] = heads.at(path.as_str())[..] else { return Ok(None) };
        if !self.state.was_synced
            || !self.config.saves()
            || !self.config.writes_disk()
            || [found.kind, head.kind] != [Kind::File; 2]
            || path.as_str() == IGNORE_FILE
            || heads.contest(head.id).is_some()
        {
            return Ok(None);
        }
        let Some(current) = self.current(head.id)? else { return Ok(None) };
        let (size, mtime_ms) = (current.size.min(found.stamp.size), to_ms(found.stamp.mtime_ns));
        // Empty files and notes have their own rules.
        let is_special = size == 0 || self.config.notes && may_be_note(path, size);
        let is_later =
            (current.from_ms.saturating_add(CLOCK_SKEW_MS)..=self.now_ms).contains(&mtime_ms);
        Ok((is_later && !is_special && has_whole_history(&current, self.store)?).then_some(current))
    }

    /// Turns the save of a new file into an edit of `outdated`, which gets a conflict copy.
    pub(super) fn supersede(
        &mut self,
        outdated: Version,
        change: &mut Change,
        intent: &mut Intent,
    ) {
        let version = &mut change.add[0];
        // The pod may yet receive a still newer version. In that contest the higher id loses.
        version.id.0[..2].fill(u8::MAX);
        (version.file, version.parents) = (outdated.file, vec![outdated.id]);
        version.executable = intent.entry.disk_executable.unwrap_or(outdated.executable);
        version.private |= outdated.private;
        intent.entry.version = Summary::of(version);

        change.end.push(outdated.id);
        change.add.push(conflict_copy(outdated, self.now_ms));
        self.done.conflicts += 1;
    }
}

/// Whether no ancestor of `version` has expired or vanished.
fn has_whole_history(version: &Version, store: &mut dyn Store) -> Result<bool, StoreError> {
    let (mut queue, mut seen) = (version.parents.clone(), BTreeSet::new());
    while let Some(id) = queue.pop() {
        if seen.insert(id) {
            let Lookup::Found(parent) = store.lookup(id)? else { return Ok(false) };
            queue.extend_from_slice(&parent.parents);
        }
    }
    Ok(true)
}
