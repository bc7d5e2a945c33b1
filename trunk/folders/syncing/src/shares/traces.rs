//! Sorts the version ids of a space's folder into a share's, by private file, and the members'.
//! No IO.

use super::ids::{Label, Mark, Sources, Terms};
use rhizome_files::{FileId, RelPath, Version, VersionId};
use std::collections::{BTreeMap, BTreeSet};

/// A version id of the space's folder, with the version unless it is a tombstone.
pub(super) type Stored = (VersionId, Option<Version>);

/// An id that the share, or a share that it continues, has used.
#[derive(Clone, Copy)]
pub(super) struct Trace<'a> {
    pub id: VersionId,
    pub label: Label,
    /// False for an id of an earlier share.
    pub is_own: bool,
    pub original_id: VersionId,
    /// `None` if it has expired.
    pub original: Option<&'a Version>,
    pub copy: Option<&'a Version>,
}

/// What became of a copy.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Fate {
    Current,
    Refused,
    Withdrawn,
    /// A member has deleted it.
    Declined,
    /// A member has edited, renamed or restored it.
    Adopted,
}

pub(super) struct Traces<'a> {
    /// By [`Self::file_of`] their original. `None` has those whose original has expired.
    pub by_file: BTreeMap<Option<FileId>, Vec<Trace<'a>>>,
    /// The current versions that are no copies.
    pub others: Vec<&'a Version>,
    /// How many of them descend from a copy.
    pub adopted: u64,
    is_single: bool,
    /// What the others descend from: private files, files of the space, and paths.
    adopted_originals: BTreeSet<Option<FileId>>,
    other_files: BTreeSet<FileId>,
    other_paths: BTreeSet<&'a RelPath>,
}

impl<'a> Trace<'a> {
    pub fn current(&self) -> Option<&'a Version> {
        self.copy.filter(|copy| copy.is_current())
    }

    /// Orders the traces of one file. The copies of version 1 all have generation 0.
    pub fn age(&self) -> (bool, u32, Option<u64>, VersionId) {
        (self.is_own, self.label.generation, self.original.map(|it| it.from_ms), self.id)
    }
}

impl<'a> Traces<'a> {
    /// `shares` starts with the share's own id. With `is_single`, all originals count as one file,
    /// because an editor's save may have replaced it.
    pub fn new(
        shares: &[FileId],
        is_single: bool,
        sources: &'a Sources,
        stored: &'a [Stored],
    ) -> Self {
        let (by_file, others, adopted_originals, other_files, other_paths) = Default::default();
        let mut traces = Self {
            by_file,
            others,
            adopted: 0,
            is_single,
            adopted_originals,
            other_files,
            other_paths,
        };
        let read =
            |id| shares.iter().find_map(|it| Some((*it == shares[0], sources.read(*it, id)?)));
        for (id, copy) in stored {
            if let Some((is_own, (label, original_id, original))) = read(*id) {
                let (id, copy) = (*id, copy.as_ref());
                let trace = Trace { id, label, is_own, original_id, original, copy };
                traces.by_file.entry(traces.file_of(original)).or_default().push(trace);
            } else if let Some(other) = copy.as_ref().filter(|it| it.is_current()) {
                // A copy's `file` is the id of the first copy of that file.
                let ancestors = other.parents.iter().copied().chain([VersionId(other.file.0)]);
                let files =
                    Vec::from_iter(ancestors.filter_map(read).map(|it| traces.file_of(it.1.2)));
                traces.adopted += u64::from(!files.is_empty());
                traces.adopted_originals.extend(files);
                traces.other_files.insert(other.file);
                traces.other_paths.insert(&other.path);
                traces.others.push(other);
            }
        }
        traces
    }

    pub fn file_of(&self, original: Option<&Version>) -> Option<FileId> {
        if self.is_single { Some(FileId([0; 16])) } else { original.map(|it| it.file) }
    }

    pub fn of(&self, original: &Version) -> &[Trace<'a>] {
        self.by_file.get(&self.file_of(Some(original))).map_or(&[], Vec::as_slice)
    }

    pub fn all(&self) -> impl Iterator<Item = &Trace<'a>> {
        self.by_file.values().flatten()
    }

    /// The fate of the latest trace of a file, whose copy would be at `path`.
    pub fn fate(&self, trace: &Trace<'_>, path: Option<&RelPath>) -> Fate {
        // Version 1 left no marks, and ended a copy only after its original.
        let is_ended_by_version_1 = trace.label.terms == Terms::UNCLEANED
            && trace.original.is_none_or(|original| {
                !original.is_current()
                    && trace.copy.is_none_or(|it| it.until_ms >= original.until_ms)
            });
        let is_adopted = match trace.copy {
            Some(copy) => self.other_files.contains(&copy.file),
            None => {
                self.adopted_originals.contains(&self.file_of(trace.original))
                    || path.is_some_and(|path| self.other_paths.contains(path))
            }
        };
        match trace.label.mark {
            Mark::Refused => Fate::Refused,
            Mark::Withdrawn => Fate::Withdrawn,
            Mark::Declined => Fate::Declined,
            Mark::Copy if trace.current().is_some() => Fate::Current,
            Mark::Copy if is_adopted => Fate::Adopted,
            Mark::Copy if is_ended_by_version_1 => Fate::Withdrawn,
            Mark::Copy => Fate::Declined,
        }
    }
}
