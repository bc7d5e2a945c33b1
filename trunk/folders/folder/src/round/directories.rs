//! Keeps a directory's file id with the directory, and not with its path. Links and shares publish
//! whatever is below that id, so no commit may put another directory's files there.

use super::Round;
use super::save::Batch;
use crate::agreed::{Entry, Intent, Step};
use crate::content::Failure;
use crate::disk::Found;
use crate::heads::Summary;
use crate::identity::{Identity, Likeness};
use crate::local::{Changed, Force};
use crate::plan::Trees;
use crate::store::{Change, Lookup, StoreError};
use crate::tree::below;
use rhizome_files::{Digest, Kind, RelPath, Version};
use std::collections::BTreeSet;

/// How long a directory that lost its path may turn up at another one.
const CLAIM_MS: u64 = 60_000;

/// The ended version of a directory that is, or may be, still on the disk. A restart forgets it,
/// and the directory then has a new id.
#[derive(Debug)]
pub(crate) struct Claim {
    version: Summary,
    since_ms: u64,
}

/// The directories that a round's scans show signs of replacement for.
#[derive(Default)]
pub(super) struct Suspects {
    /// Those above newly missing files.
    pub shrunk: BTreeSet<RelPath>,
    /// Those that are no longer missing.
    pub back: Vec<RelPath>,
}

/// Where a directory had its last version.
enum Origin {
    Path(RelPath, Entry),
    Claim(Summary),
}

impl Round<'_> {
    /// Saves a directory that has moved to `path` or replaced the one there. Returns `false` if it
    /// did neither, so that it is planned like a file.
    pub(super) fn save_directory(
        &mut self,
        path: &RelPath,
        changed: &Changed,
        batch: &mut Batch,
    ) -> Result<bool, Failure> {
        let old = self.state.trees.agreed.get(path.as_str());
        let directory = old.as_ref().filter(|old| old.version.is_directory());
        let likeness = directory.map(|old| old.identity.compare(changed.found.identity));
        if !self.config.saves() {
            // The entry keeps its identity, for when the directory saves again.
            return Ok(likeness == Some(Likeness::Different));
        }
        let heads = self.state.trees.heads.at(path.as_str());
        let is_own = |head: &Summary| old.as_ref().is_some_and(|old| old.has_held(head));
        if !heads.iter().any(is_own) && heads.iter().any(Summary::is_directory) {
            return Ok(false);
        }
        let is_replaced = match directory {
            Some(old) => self.needs_new_id(path, old, changed)?,
            None => false,
        };
        let origin = match likeness {
            Some(Likeness::Same) => self.take_settled_claim(path, changed.found.identity),
            _ => self.origin(path, changed.found.identity, batch)?,
        };
        if origin.is_none() && !is_replaced {
            return Ok(false);
        }
        let is_clear = likeness == Some(Likeness::Same) || !self.state.trees.heads.has_below(path);
        let mut version = self.first_version(path, changed.found, Digest::of(b""));
        let source = origin.as_ref().map(|origin| match origin {
            Origin::Path(_, entry) => entry.version,
            Origin::Claim(version) => *version,
        });
        if let Some(source) = source.filter(|_| is_clear) {
            (version.file, version.parents) = (source.file, vec![source.id]);
        }
        version.private = self.next_private(path, changed.found, &version.parents)?;

        let ends = |head: &&Summary| head.is_directory() || self.config.spreads_deletions();
        let end = heads.iter().filter(|head| is_own(head)).filter(ends).map(|head| head.id);
        let mut change = Change { add: Vec::new(), end: end.collect() };
        if let Some(old) = directory.filter(|old| change.end.contains(&old.version.id)) {
            self.claim(old.identity, old.version);
        }
        match source.filter(|_| !is_clear) {
            Some(source) => self.claim(changed.found.identity, source),
            // If this was its provisional id, its claim is still open.
            None if matches!(origin, Some(Origin::Path(..))) => {}
            None => drop(self.state.claims.remove(&changed.found.identity)),
        }
        if let Some(Origin::Path(from, entry)) = origin {
            self.vacate(from, entry, &mut change, batch);
        }
        batch.push_directory(version, changed.found, old.as_ref(), change);
        Ok(true)
    }

    /// Fails unless each directory above `path` is the one that its entry describes. The watcher
    /// may have reported only the file.
    pub(super) fn check_ancestors(
        &mut self,
        path: &RelPath,
        batch: &mut Batch,
    ) -> Result<(), Failure> {
        for at in path.ancestors() {
            if batch.checked.contains(&at) {
                break;
            }
            let Some(entry) = self.state.trees.agreed.get(at.as_str()) else { continue };
            if entry.identity != Identity::UNKNOWN && !self.is_directory_at(&at, entry.identity) {
                self.requests.touch(at, false);
                return Err(Failure::Changed);
            }
        }
        batch.checked.extend(path.parent());
        Ok(())
    }

    /// Whether a directory is at `path`, and may be the one with `identity`.
    pub(super) fn is_directory_at(&mut self, path: &RelPath, identity: Identity) -> bool {
        self.disk.stat(path).ok().flatten().is_some_and(|found| {
            found.kind == Kind::Directory && found.identity.compare(identity) != Likeness::Different
        })
    }

    /// Schedules a save of each directory that can now take its id to its new path.
    pub(super) fn settle_claims(&mut self) {
        let (trees, now_ms, saves) = (&self.state.trees, self.now_ms, self.config.saves());
        let mut due = Vec::new();
        self.state.claims.retain(|identity, claim| {
            let path = trees.agreed.directory(*identity);
            let is_awaited = path.is_some()
                || now_ms < claim.since_ms + CLAIM_MS
                || !trees.local.changed.is_empty();
            let is_due = |path: &RelPath| trees.local.is_clean(path) && is_settled(trees, path);
            due.extend(path.filter(|path| saves && is_due(path)));
            saves && is_awaited
        });
        due.iter().for_each(|path| self.force(path, Force::Rehash));
    }

    /// Takes a directory as replaced if it has lost all its files or was absent, unless the disk
    /// proves that it is the same.
    pub(super) fn renew_suspects(&mut self, Suspects { shrunk, back }: &Suspects) {
        let emptied = shrunk.iter().filter(|at| has_lost_all(&self.state.trees, at));
        for path in emptied.chain(back).cloned().collect::<Vec<_>>() {
            if self.config.spreads_deletions() && is_unproven(&self.state.trees, &path) {
                self.force(&path, Force::Renew);
            }
        }
    }

    /// Whether the directory at `path` cannot keep the id of its entry.
    fn needs_new_id(
        &mut self,
        path: &RelPath,
        old: &Entry,
        changed: &Changed,
    ) -> Result<bool, StoreError> {
        let heads = &self.state.trees.heads;
        if changed.force == Force::Renew
            || old.identity.compare(changed.found.identity) == Likeness::Different
            || heads.at(path.as_str()).iter().any(|head| old.has_replaced(head))
        {
            return Ok(true);
        }
        // It was deleted or moved elsewhere, and only stays for files that were added meanwhile.
        Ok(changed.force == Force::Save
            && !heads.contains(old.version.id)
            && self.store.lookup(old.version.id)? != Lookup::Missing)
    }

    /// Finds the last version of the directory that is now at `path`.
    fn origin(
        &mut self,
        path: &RelPath,
        identity: Identity,
        batch: &Batch,
    ) -> Result<Option<Origin>, Failure> {
        let Trees { agreed, heads, local, .. } = &self.state.trees;
        if let Some(Claim { version, .. }) = self.state.claims.get(&identity) {
            // The heads do not include this batch yet.
            let is_free = heads.of_file(version.file).all(|id| id == version.id);
            let is_unused = |at: RelPath| batch.changes_entry(&at);
            if is_free && agreed.directory(identity).is_none_or(is_unused) {
                return Ok(Some(Origin::Claim(*version)));
            }
        }
        let from = agreed.directory(identity).filter(|at| at != path && !batch.changes_entry(at));
        let Some(from) = from else { return Ok(None) };
        let entry = agreed.get(from.as_str()).expect("the index lists only entries");
        if !heads.contains(entry.version.id) || entry.detached {
            return Ok(None);
        }
        let is_elsewhere = |it: &Changed| it.found.identity != identity;
        if local.missing().contains_key(&from) || local.changed.get(&from).is_some_and(is_elsewhere)
        {
            return Ok(Some(Origin::Path(from, entry)));
        }
        let is_visible = local.is_clean(&from) || local.changed.contains_key(&from);
        if is_visible
            && self.disk.stat(&from).is_ok_and(|it| it.is_none_or(|it| it.identity != identity))
        {
            self.requests.touch(from, false);
            return Err(Failure::Changed);
        }
        Ok(None)
    }

    /// The claim of a directory that has a provisional id, once all versions below it are its own.
    fn take_settled_claim(&mut self, path: &RelPath, identity: Identity) -> Option<Origin> {
        let trees = &self.state.trees;
        if !self.state.claims.contains_key(&identity) || !is_settled(trees, path) {
            return None;
        }
        let Claim { version, .. } = self.state.claims.remove(&identity)?;
        let is_on_disk = |(at, heads): (RelPath, Vec<Summary>)| {
            let entry = trees.agreed.get(at.as_str()).filter(|_| trees.local.is_clean(&at));
            at == *path || entry.is_some_and(|entry| heads.iter().all(|head| entry.has(head)))
        };
        let is_free = trees.heads.of_file(version.file).next().is_none();
        (is_free && trees.heads.within(Some(path)).all(is_on_disk))
            .then_some(Origin::Claim(version))
    }

    /// Remembers the id of a directory whose version ends. An earlier claim is for its real id.
    fn claim(&mut self, identity: Identity, version: Summary) {
        if identity.is_unique() {
            self.state.claims.entry(identity).or_insert(Claim { version, since_ms: self.now_ms });
        }
    }

    /// Ends the version at the old path of a directory. While files are left there, the path gets a
    /// new id: without one, each device that has such a file would save the directory again.
    fn vacate(&mut self, from: RelPath, entry: Entry, change: &mut Change, batch: &mut Batch) {
        change.end.push(entry.version.id);
        if !self.state.trees.heads.has_below(&from) {
            self.state.trees.local.remove_missing(&from);
            return batch.intend(Intent { path: from, entry, step: Step::End });
        }
        let found = Found { identity: Identity::UNKNOWN, ..entry.found() };
        let private = self.state.trees.heads.is_private(entry.version.id);
        let version = Version { private, ..self.first_version(&from, found, entry.version.sha256) };
        let entry = Entry::new(Summary::of(&version), found, false).after(&entry);
        batch.intend(Intent { path: from, entry, step: Step::Save { from: None } });
        change.add.push(version);
    }
}

/// Whether no entry below `directory` awaits a save or a deletion.
fn is_settled(Trees { local, agreed, .. }: &Trees, directory: &RelPath) -> bool {
    below(local.missing(), directory).next().is_none()
        && below(&local.changed, directory).all(|(at, _)| agreed.get(at.as_str()).is_none())
}

/// Whether a directory is at `path`, and the disk cannot prove that its entry describes it.
fn is_unproven(Trees { local, agreed, .. }: &Trees, path: &RelPath) -> bool {
    let Some(entry) = agreed.get(path.as_str()) else { return false };
    let found = local.changed.get(path).map_or(entry.found(), |changed| changed.found);
    [entry.version.kind, found.kind] == [Kind::Directory; 2]
        && !local.missing().contains_key(path)
        && entry.identity.compare(found.identity) != Likeness::Same
}

/// Whether an unproven directory has none of its files left, under any name.
fn has_lost_all(trees: &Trees, directory: &RelPath) -> bool {
    let Trees { local, agreed, .. } = trees;
    if !is_unproven(trees, directory) {
        return false;
    }
    let files = || {
        let entries = agreed.entries().within(Some(directory));
        entries.filter(|(_, _, entry)| !entry.version.is_directory())
    };
    if files()
        .any(|(at, ..)| !local.missing().contains_key(&at) && !local.changed.contains_key(&at))
    {
        return false;
    }
    let changed = below(&local.changed, directory).map(|(_, changed)| changed.found.stamp);
    let present: BTreeSet<_> = changed.map(|stamp| (stamp.size, stamp.mtime_ns)).collect();
    !files().any(|(_, _, entry)| present.contains(&(entry.stamp.size, entry.stamp.mtime_ns)))
}
