//! Private files and directories: those on which the group and others have no permission.
//!
//! Sync only ever removes permissions from an existing path, and a change of mode alone creates a
//! version only if it makes the path private. Devices that disagree therefore settle at once.

use super::Round;
use crate::agreed::{Intent, Step};
use crate::disk::Found;
use crate::local::Changed;
use crate::notes::may_be_note;
use crate::plan::{Save, Trees};
use crate::store::StoreError;
use rhizome_files::{Digest, Kind, RelPath, VersionId};

impl Round<'_> {
    /// Like [`Trees::save`], but making a path private counts as an edit.
    pub(super) fn plan_save(&mut self, path: &RelPath, changed: &Changed, sha256: Digest) -> Save {
        let old = self.state.trees.agreed.get(path.as_str());
        let is_replaced = old.is_some_and(|old| old.stamp.size > 0 && old.version.sha256 != sha256);
        match self.state.trees.save(path, changed, sha256) {
            Save::Edit if is_replaced && self.config.reuses_name(path) => Save::Create,
            Save::Restamp if self.became_private(path, changed.found) => Save::Edit,
            plan => plan,
        }
    }

    /// Whether the user made `path` private, and its current version does not say so.
    pub(super) fn became_private(&mut self, path: &RelPath, found: Found) -> bool {
        let Trees { agreed, heads, .. } = &self.state.trees;
        let Some(entry) = agreed.get(path.as_str()) else { return false };
        let is_directory = found.kind == Kind::Directory;
        // Notes had no mode up to 0.2.0, so an unchanged one is marked too.
        let is_note = self.config.notes && !is_directory && may_be_note(path, found.stamp.size);
        found.private == Some(true)
            && (is_directory || is_note || found.stamp != entry.stamp)
            && heads.contains(entry.version.id)
            && !heads.is_private(entry.version.id)
            && self.config.saves()
            && !self.disk.creates_private()
    }

    /// Whether a new version of the file at `path` is private. It inherits that where the disk has
    /// no modes, and where the umask makes every file private, including the incoming ones.
    pub(super) fn next_private(
        &mut self,
        path: &RelPath,
        found: Found,
        parents: &[VersionId],
    ) -> Result<bool, StoreError> {
        // A file that is saved without a scan is described by its entry, which has no mode.
        let on_disk = found.private.or_else(|| self.disk.stat(path).ok()??.private);
        match on_disk {
            Some(false) => return Ok(false),
            Some(true) if parents.is_empty() || !self.disk.creates_private() => return Ok(true),
            _ => {}
        }
        for parent in parents {
            if let Some(parent) = self.version(*parent)? {
                return Ok(parent.private);
            }
        }
        Ok(on_disk == Some(true))
    }

    /// Makes `path` private if the current version `id` is. The scan records its new stamp.
    pub(super) fn tighten(&mut self, path: &RelPath, id: VersionId) {
        if self.config.writes_disk()
            && self.state.trees.heads.is_private(id)
            && self.disk.make_private(path)
        {
            self.requests.touch(path.clone(), false);
        }
    }

    /// Creates the private directories of `intents` before a step creates them as mere ancestors.
    pub(super) fn create_private_directories(&mut self, intents: &[Intent]) {
        for Intent { path, entry, step } in intents {
            if matches!(step, Step::Directory)
                && self.state.trees.heads.is_private(entry.version.id)
            {
                // The step that needs the directory reports a failure.
                let _ = self.disk.create_private_directory(path);
            }
        }
    }
}
