//! Changes the selection when selected files move. Each change ends the round, so that the caller
//! can store the new selection before anything depends on it.

use super::Round;
use crate::disk::Scanned;
use crate::local::Missing;
use crate::moves::{MissingFiles, is_unselected};
use crate::report::{Pause, Reason};
use crate::state::State;
use rhizome_files::{Kind, RelPath};
use std::collections::BTreeSet;
use std::ops::ControlFlow;

impl Round<'_> {
    /// Looks for missing files outside the selection, before they count as deleted.
    pub(super) fn follow_local_moves(&mut self) -> Result<(), Pause> {
        if self.config.only.is_empty() || !self.config.saves() {
            return Ok(());
        }
        let missing = self.state.trees.local.missing().iter();
        let due = missing.filter(|(_, it)| !it.searched && it.ready_ms <= self.now_ms);
        let due: Vec<_> = due.map(|(path, it)| (path.clone(), *it)).collect();
        if due.is_empty() {
            return Ok(());
        }
        let Some(moved) = self.search_unselected()? else { return Ok(()) };
        let State { trees, moves, .. } = &mut *self.state;
        if moved.is_empty() {
            for (path, missing) in due {
                trees.local.insert_missing(path, Missing { searched: true, ..missing });
            }
        }
        let mut targets = BTreeSet::new();
        for (from, to) in &moved {
            targets.insert(moves.follow_local(trees, self.config, (from, to)));
        }
        self.reselect(&targets, &BTreeSet::new());
        Ok(())
    }

    /// Returns whether another device has moved a selected path, and the round must end.
    pub(super) fn follow_incoming_moves(&mut self) -> bool {
        let State { trees, moves, queue, .. } = &mut *self.state;
        let targets = moves.follow_incoming(trees, self.config, queue, self.now_ms);
        self.reselect(&targets, &BTreeSet::new());
        !targets.is_empty()
    }

    /// Deselects the old paths of moves that are complete.
    pub(super) fn finish_moves(&mut self) {
        let State { trees, moves, .. } = &mut *self.state;
        let vacated = moves.take_vacated(trees);
        self.reselect(&BTreeSet::new(), &vacated);
    }

    /// The old and new paths of the missing files that are in unselected parts of the disk, or
    /// `None` if the observer cancelled.
    fn search_unselected(&mut self) -> Result<Option<Vec<(RelPath, RelPath)>>, Pause> {
        let (trees, config, observer) = (&self.state.trees, self.config, &*self.observer);
        let (mut moved, mut is_cancelled) = (Vec::new(), false);
        let Some(missing) = MissingFiles::of(trees) else { return Ok(Some(moved)) };
        for (root, _) in trees.local.opaque.iter().filter(|(_, it)| **it == Reason::NotSelected) {
            self.disk.scan(Some(root), &mut |scanned| {
                if let Scanned::Found(to, found) = scanned
                    && found.kind != Kind::Directory
                    && let Some(from) = missing.source(&to, found)
                    && is_unselected(config, &to)
                    && !trees.agreed.get(to.as_str()).is_some_and(|entry| entry.matches(&found))
                {
                    moved.push((from.clone(), to));
                }
                is_cancelled |= observer.is_cancelled();
                if is_cancelled { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
            })?;
        }
        Ok((!is_cancelled).then_some(moved))
    }

    pub(super) fn reselect(&mut self, added: &BTreeSet<RelPath>, removed: &BTreeSet<RelPath>) {
        if added.is_empty() && removed.is_empty() {
            return;
        }
        let before = self.requests.selection.as_ref().unwrap_or(&self.config.only);
        let kept = before.iter().filter(|path| !removed.contains(*path));
        let topmost = added.iter().filter(|path| !path.ancestors().any(|at| added.contains(&at)));
        let only: BTreeSet<_> = kept.chain(topmost).cloned().collect();
        // An empty selection would mean everything.
        if !only.is_empty() {
            self.requests.selection = Some(only.into_iter().collect());
            self.requests.rescan();
        }
    }
}
