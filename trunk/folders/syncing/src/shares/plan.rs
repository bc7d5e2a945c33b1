//! Decides which files to copy into a space, and which copies to delete. No IO.

use super::ids::{Label, Mark, Sources, Terms, mask};
use super::taken::Taken;
use super::traces::{Fate, Stored, Trace, Traces};
use rhizome_files::{Digest, FileId, Kind, RelPath, Version, VersionId};
use std::collections::{BTreeMap, BTreeSet};

#[cfg(test)]
mod tests;

/// Both folders at one moment.
pub(super) struct Facts<'a> {
    /// The share's id, and then those of the stopped shares whose copies it takes over.
    pub shares: &'a [FileId],
    pub terms: Terms,
    /// Whether the source is one file.
    pub is_single: bool,
    /// Whether a question is open. Then only what has left already may stay.
    pub is_frozen: bool,
    /// The files that may leave, with their paths in the space.
    pub listed: &'a [(RelPath, Version)],
    /// The paths that a vault's notes would have.
    pub notes: &'a BTreeSet<RelPath>,
    pub sources: &'a Sources,
    pub stored: &'a [Stored],
}

#[derive(Debug, Default)]
pub(super) struct Plan {
    /// Marks come before the deletions that they explain, and deletions free paths for copies.
    pub steps: Vec<Step>,
    pub left_out: Vec<(RelPath, LeftOut)>,
    /// The current copies, before the steps.
    pub copies: u64,
    /// The members' files that descend from a copy.
    pub adopted: u64,
    /// All current files of the members.
    pub others: u64,
}

#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum Step {
    /// Writes a tombstone.
    Mark(VersionId),
    /// Deletes a copy's document, so that no trash has it.
    Delete(Box<Version>),
    Copy(Box<Delivery>),
}

#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct Delivery {
    pub original: VersionId,
    pub bytes: u64,
    pub id: VersionId,
    /// The mark to write instead if the file cannot be cleaned.
    pub refusal: VersionId,
    pub path: RelPath,
    /// The copy to delete in either case.
    pub replaces: Option<Version>,
    /// Whether that has the right bytes already.
    pub is_reusable: bool,
    /// Whether that is a copy of the same version, which is only cleaned again.
    pub is_renewal: bool,
}

/// Why a listed file has no up-to-date copy.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum LeftOut {
    Refused,
    Declined,
    /// It was copied before it became a vault's note.
    Note,
}

impl Facts<'_> {
    pub fn plan(&self) -> Plan {
        let traces = Traces::new(self.shares, self.is_single, self.sources, self.stored);
        let plan = Plan {
            copies: traces.all().filter_map(Trace::current).count() as u64,
            adopted: traces.adopted,
            others: traces.others.iter().filter(|it| it.kind != Kind::Directory).count() as u64,
            ..Plan::default()
        };
        let (kept, listed, due) = Default::default();
        let mut planner = Planner { facts: self, traces: &traces, plan, kept, listed, due };
        for (path, original) in self.listed {
            match self.is_frozen {
                true => planner.freeze(path, original),
                false => planner.follow(path, original),
            }
        }
        planner.withdraw_unlisted();
        planner.finish()
    }
}

impl Step {
    /// Whether members lose a file that they have now.
    pub fn is_withdrawal(&self) -> bool {
        matches!(self, Self::Delete(copy) if copy.is_current())
    }

    /// Whether the space lacks a change of the original.
    pub fn is_news(&self) -> bool {
        self.is_withdrawal() || matches!(self, Self::Copy(delivery) if !delivery.is_renewal)
    }
}

struct Planner<'a> {
    facts: &'a Facts<'a>,
    traces: &'a Traces<'a>,
    plan: Plan,
    /// The copies whose documents stay.
    kept: BTreeSet<VersionId>,
    /// The private files that are not withdrawn.
    listed: BTreeSet<Option<FileId>>,
    due: Vec<(&'a RelPath, &'a Version)>,
}

impl<'a> Planner<'a> {
    fn follow(&mut self, path: &'a RelPath, original: &'a Version) {
        let traces = self.traces;
        self.listed.insert(traces.file_of(Some(original)));
        let own = traces.of(original).iter().filter(|it| it.is_own);
        let Some(latest) = own.max_by_key(|it| (it.original_id == original.id, it.age())) else {
            return self.due.push((path, original));
        };
        let (is_same, has_terms) =
            (latest.original_id == original.id, latest.label.terms == self.facts.terms);
        let mark = match traces.fate(latest, Some(path)) {
            Fate::Current if is_same && has_terms => Mark::Copy,
            Fate::Refused if is_same && has_terms => Mark::Refused,
            Fate::Declined => Mark::Declined,
            Fate::Adopted if latest.original.is_some_and(|it| it.has_same_contents(original)) => {
                Mark::Copy
            }
            _ => return self.due.push((path, original)),
        };
        match mark {
            Mark::Refused => self.plan.left_out.push((path.clone(), LeftOut::Refused)),
            Mark::Declined => self.plan.left_out.push((path.clone(), LeftOut::Declined)),
            Mark::Copy | Mark::Withdrawn => {}
        }
        // A member can undo a deletion while the original is unchanged.
        if is_same && (has_terms || latest.copy.is_none()) {
            self.kept.insert(latest.id);
        } else {
            let id = self.next(traces.of(original), mark, original.id);
            self.plan.steps.push(Step::Mark(id));
        }
    }

    fn freeze(&mut self, path: &'a RelPath, original: &'a Version) {
        let current = self.traces.of(original).iter().filter(|it| it.current().is_some());
        let Some(trace) = current.max_by_key(|it| it.age()) else { return };
        // Another file may have taken the original's name and id. The copy stays while its
        // contents exist.
        let is_held = |copied: &Version| {
            let mut current = self.facts.sources.versions().filter(|it| it.is_current());
            current.any(|it| it.has_same_contents(copied) && !it.private && !it.path.is_hidden())
        };
        let is_same = trace.original_id == original.id;
        if !is_same && !trace.original.is_some_and(is_held) {
            return;
        }
        if trace.label.terms == self.facts.terms {
            self.kept.insert(trace.id);
        } else if is_same {
            self.due.push((path, original));
        } else {
            return;
        }
        self.listed.insert(self.traces.file_of(Some(original)));
    }

    /// Records the fate of each file that is not listed, unless its tombstone tells it.
    fn withdraw_unlisted(&mut self) {
        let traces = self.traces;
        for (file, of_file) in &traces.by_file {
            if self.listed.contains(file) {
                continue;
            }
            for trace in of_file.iter().filter(|it| it.label.terms == self.facts.terms) {
                if let Some(copy) = trace.current().filter(|it| self.facts.notes.contains(&it.path))
                {
                    self.kept.insert(trace.id);
                    self.plan.left_out.push((copy.path.clone(), LeftOut::Note));
                }
            }
            let latest = of_file.iter().filter(|it| it.is_own).max_by_key(|it| it.age());
            let is_deleted = |it: &&Trace<'_>| it.copy.is_some() && !self.kept.contains(&it.id);
            let Some(latest) = latest.filter(|_| file.is_some()).filter(is_deleted) else {
                continue;
            };
            let mark = match traces.fate(latest, None) {
                Fate::Declined => Mark::Declined,
                Fate::Adopted => Mark::Copy,
                Fate::Current | Fate::Refused | Fate::Withdrawn => Mark::Withdrawn,
            };
            let id = self.next(of_file, mark, latest.original_id);
            self.plan.steps.push(Step::Mark(id));
        }
    }

    fn finish(mut self) -> Plan {
        let traces = self.traces;
        let (kept, outdated): (Vec<&Trace<'_>>, Vec<_>) =
            traces.all().filter(|it| it.copy.is_some()).partition(|it| self.kept.contains(&it.id));
        let mut taken = Taken::default();
        let staying =
            kept.iter().filter_map(|it| it.current()).chain(traces.others.iter().copied());
        staying.for_each(|it| taken.add(&it.path, it.kind));
        let same: BTreeSet<(&RelPath, Digest)> =
            traces.others.iter().map(|it| (&it.path, it.sha256)).collect();
        let due = std::mem::take(&mut self.due).into_iter();
        let due = due.filter(|(path, original)| !same.contains(&(*path, original.sha256)));

        let mut unused = BTreeMap::from_iter(outdated.iter().map(|it| (it.id, *it)));
        let mut due = Vec::from_iter(due.map(|(path, original)| {
            let current = traces.of(original).iter().filter(|it| it.current().is_some());
            let latest = current.filter(|it| unused.contains_key(&it.id)).max_by_key(|it| it.age());
            (path, original, latest.and_then(|it| unused.remove(&it.id)))
        }));
        let by_path = BTreeMap::from_iter(
            unused.values().filter_map(|it| Some((&it.current()?.path, it.id))),
        );
        for (path, _, replaces) in due.iter_mut().filter(|it| it.2.is_none()) {
            *replaces = by_path.get(*path).and_then(|id| unused.remove(id));
        }
        let deleted = unused.into_values().filter_map(|it| it.copy.cloned());
        self.plan.steps.extend(deleted.map(|copy| Step::Delete(Box::new(copy))));
        for (path, original, replaces) in due {
            let path = taken.free(path, mask(self.facts.shares[0], VersionId(original.file.0)));
            taken.add(&path, Kind::File);
            let delivery = self.delivery(original, path, replaces);
            self.plan.steps.push(Step::Copy(Box::new(delivery)));
        }
        self.plan
    }

    fn delivery(&self, original: &Version, path: RelPath, old: Option<&Trace<'_>>) -> Delivery {
        // The cleaning depends on the name's extension.
        let is_alike = |other: &Version| {
            let [a, b] = [other, original].map(|it| it.path.name().rsplit_once('.').map(|it| it.1));
            other.has_same_contents(original) && a == b
        };
        let is_reusable = old.is_some_and(|it| {
            it.label.terms == self.facts.terms && it.original.is_some_and(is_alike)
        });
        Delivery {
            original: original.id,
            bytes: original.size,
            id: self.next(self.traces.of(original), Mark::Copy, original.id),
            refusal: self.next(self.traces.of(original), Mark::Refused, original.id),
            path,
            replaces: old.and_then(|it| it.copy.cloned()),
            is_reusable,
            is_renewal: old.is_some_and(|it| it.original_id == original.id),
        }
    }

    /// The id that follows the traces of one file.
    fn next(&self, of_file: &[Trace<'_>], mark: Mark, original: VersionId) -> VersionId {
        let generations = of_file.iter().filter(|it| it.is_own).map(|it| it.label.generation + 1);
        let generation = generations.max().unwrap_or(0);
        Label { mark, terms: self.facts.terms, generation }.id(self.facts.shares[0], original)
    }
}
