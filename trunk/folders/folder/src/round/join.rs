//! Moves a joining file out of the way of the current file at its path.

use super::Round;
use super::apply::write_failure;
use crate::content::{Failure, LocalFile};
use crate::disk::Expected;
use crate::join::Collision;
use crate::moves::is_unselected;
use rhizome_files::{VersionId, conflict_path};
use std::collections::BTreeSet;

impl Round<'_> {
    /// Returns whether the file has left its path. A renamed one is saved in a later round.
    pub(super) fn give_way(&mut self, file: LocalFile<'_>) -> Result<bool, Failure> {
        // A reader could not save the copy.
        if !self.config.saves() || !self.config.writes_disk() {
            return Ok(false);
        }
        let heads = &self.state.trees.heads;
        match Collision::of(file, heads, self.config, self.disk, self.store, self.observer)? {
            None | Some(Collision::Merge) => return Ok(false),
            Some(Collision::Rename) => {
                let id = VersionId(self.ids.draw());
                let copy = conflict_path(file.path, &self.config.device, id);
                self.disk.rename(file.path, &copy, file.found.stamp).map_err(write_failure)?;
                // The copy of a file that is selected by its own name would never be saved.
                if is_unselected(self.config, &copy) {
                    self.reselect(&BTreeSet::from([copy.clone()]), &BTreeSet::new());
                }
                self.requests.touch(copy, false);
                self.done.conflicts += 1;
            }
            Some(Collision::Replace) => {
                // No version has this id, so a late write to the displaced file becomes a new file.
                let version = VersionId(self.ids.draw());
                let expected = Expected { stamp: file.found.stamp, version, at_ms: self.now_ms };
                self.disk.remove(file.path, expected).map_err(write_failure)?;
                self.state.displaced_ms = self.now_ms;
            }
        }
        Ok(true)
    }
}
