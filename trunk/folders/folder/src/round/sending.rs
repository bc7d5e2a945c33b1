//! The steps of a directory that only sends. Its files cannot be renamed or replaced, so in a
//! conflict the other side has to give way.

use super::Round;
use crate::content::Failure;
use crate::report::{Pause, Reason};
use crate::resolve::conflict_copy;
use crate::scope::IGNORE_FILE;
use crate::store::{Change, StoreError};
use rhizome_files::{Kind, RelPath, VersionId};

impl Round<'_> {
    /// The id of a local change. The lower id keeps the name in a conflict, and a file that lost
    /// its name without being replaced would make another conflict copy with each edit.
    pub(super) fn draw_version_id(&mut self) -> VersionId {
        let mut id = VersionId(self.ids.draw());
        if !self.config.writes_disk() {
            id.0[..2].fill(0);
        }
        id
    }

    /// Adds to a save that another file at its path becomes a conflict copy. That file may have a
    /// low id too, if it came from this directory before its name was reused.
    pub(super) fn take_name(&mut self, change: &mut Change) -> Result<(), StoreError> {
        let (saved, heads) = (&change.add[0], &self.state.trees.heads);
        let [rival] = heads.at(saved.path.as_str())[..] else { return Ok(()) };
        // Empty files, ignore rules and versions of one file have their own resolutions.
        if [saved.kind, rival.kind].contains(&Kind::Directory)
            || saved.size == 0
            || saved.path.as_str() == IGNORE_FILE
            || rival.file == saved.file
            || rival.holds(saved.kind, saved.sha256)
            || heads.contest(rival.id).is_some()
        {
            return Ok(());
        }
        if let Some(rival) = self.current(rival.id)?.filter(|rival| rival.size > 0) {
            change.end.push(rival.id);
            change.add.push(conflict_copy(rival, self.now_ms));
            self.done.conflicts += 1;
        }
        Ok(())
    }

    /// Lists an incoming change instead of applying it, if the path is on this disk.
    pub(super) fn decline(&mut self, path: &RelPath) -> Result<(), Pause> {
        let Some(entry) = self.state.trees.agreed.get(path.as_str()) else {
            self.state.queue.waiting.remove(path);
            return Ok(());
        };
        let failure = self.check_ended(path, &entry).err();
        self.put_off(path, failure.unwrap_or(Failure::Skip(Reason::ChangedElsewhere)))
    }
}
