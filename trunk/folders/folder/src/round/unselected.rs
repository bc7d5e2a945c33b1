//! Finds the files outside the selection whose contents no version has. It reads none of them.

use super::Round;
use super::scan::Listing;
use crate::disk::Found;
use crate::report::{Pause, Reason};
use crate::tree::{covering, take_within};
use rhizome_files::RelPath;

const NS_PER_MS: i64 = 1_000_000;

impl Round<'_> {
    /// Scans a touched path if it is in an unselected directory. Returns `false` if cancelled.
    pub(super) fn scan_unselected(&mut self, path: &RelPath) -> Result<bool, Pause> {
        let trees = &self.state.trees;
        if !covering(&trees.local.opaque, path).is_some_and(|(_, why)| *why == Reason::NotSelected)
        {
            return Ok(true);
        }
        let root = Some(path);
        let listing = Listing::scan(root, self.config, &trees.agreed, self.disk, self.observer)?;
        let Some(listing) = listing else { return Ok(false) };
        self.record_unselected(root, listing.unselected)?;
        take_within(&mut self.requests.touched, root);
        Ok(true)
    }

    /// Replaces the unsaved files at and below `root` with those of `files` that are unsaved.
    pub(super) fn record_unselected(
        &mut self,
        root: Option<&RelPath>,
        files: Vec<(RelPath, Found)>,
    ) -> Result<(), Pause> {
        take_within(&mut self.state.trees.local.unselected, root);
        for (path, found) in files {
            if !self.resembles_version(&path, found)? {
                self.state.trees.local.unselected.insert(path, Reason::NotSelected);
            }
        }
        Ok(())
    }

    /// Whether a current version has the file's size and time. A new join has no entries to go by.
    fn resembles_version(&mut self, path: &RelPath, found: Found) -> Result<bool, Pause> {
        let on_disk = (found.kind, found.stamp.size, found.stamp.mtime_ns.div_euclid(NS_PER_MS));
        for head in self.state.trees.heads.at(path.as_str()) {
            if self.version(head.id)?.is_some_and(|it| (it.kind, it.size, it.mtime_ms) == on_disk) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
