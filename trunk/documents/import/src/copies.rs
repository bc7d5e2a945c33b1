//! Items that one source has several times, and surplus documents from earlier imports of it.

use std::collections::{BTreeMap, BTreeSet};

use crate::earlier::Earlier;
use crate::item::SkipReason;
use crate::revision::{Existing, Revision};
use crate::survey::{Found, Item};
use crate::twins;

/// Differing items with one id are compared pairwise, so only this many are considered.
const RIVALS_MAX: usize = 16;

/// The documents that the items of a source map to. Indexes refer to the survey's list.
#[derive(Default)]
pub(crate) struct Assignment {
    /// Names that differ from an item's own.
    pub(crate) names: BTreeMap<usize, String>,
    /// Items that are skipped in favor of another copy.
    pub(crate) copies: BTreeMap<usize, SkipReason>,
    /// The names of earlier items that an item makes redundant.
    pub(crate) surplus: BTreeMap<usize, Vec<String>>,
}

#[derive(Clone, Copy)]
struct Candidate<'a> {
    at: usize,
    path: &'a str,
    item: &'a Item,
    revision: &'a Revision,
}

/// The copy to import, and the others with the reason to skip each.
type Cluster<'a> = (Candidate<'a>, Vec<(Candidate<'a>, SkipReason)>);

/// Tells whether the user edited the document that an item has under a name.
type Edited<'a> = &'a mut dyn FnMut(&Item, &str) -> bool;

impl Assignment {
    pub(crate) fn new(
        found: &[Found],
        earlier: &Earlier,
        existing: &Existing,
        edited: Edited<'_>,
    ) -> Self {
        let mut assignment =
            Self { names: twins::names(found, earlier, existing), ..Self::default() };
        let candidates = found.iter().enumerate().filter_map(|(at, found)| {
            let item = found.item()?;
            Some(Candidate { at, path: &found.path, item, revision: item.revision.as_deref()? })
        });
        let mut candidates: Vec<_> = candidates.collect();
        candidates.sort_by_key(Candidate::key);
        for group in candidates.chunk_by(|a, b| a.key() == b.key()).filter(|it| it.len() > 1) {
            let clusters = clusters(group);
            for cluster in &clusters {
                assignment.merge(cluster, clusters.len() == 1, earlier, existing, edited);
            }
        }
        assignment.add_replaced(found, earlier);
        assignment
    }

    /// Chooses one document for a cluster, preferably one that the user edited.
    fn merge(
        &mut self,
        (best, others): &Cluster<'_>,
        is_only: bool,
        earlier: &Earlier,
        existing: &Existing,
        edited: Edited<'_>,
    ) {
        self.copies.extend(others.iter().map(|(copy, reason)| {
            let is_merged = copy.revision.is_cancellation() && copy.revision.cancels(best.revision);
            (copy.at, if is_merged { SkipReason::MergedCancellation } else { *reason })
        }));
        let all = [best].into_iter().chain(others.iter().map(|(copy, _)| copy));
        let mut stored: Vec<_> = all
            .filter_map(|copy| {
                let name = self.names.get(&copy.at).unwrap_or(&copy.item.name);
                let (name, known) = earlier.items.get_key_value(name)?;
                Some((name, known.content_hash, known.content_hash == copy.item.content_hash))
            })
            .collect();
        stored.sort_by_key(|(_, hash, _)| *hash != best.item.content_hash);
        let Some(&(first, hash, _)) = stored.first() else {
            if is_only && !best.item.has_weak_id {
                self.names.remove(&best.at);
            }
            return;
        };
        let kept = stored.iter().find(|it| it.1 == hash && edited(best.item, it.0));
        let kept = kept.map_or(first, |it| it.0);
        self.names.insert(best.at, kept.clone());
        // A document with other content can be a namesake that has left the source.
        stored.retain(|&(name, own, is_unchanged)| {
            let is_outdated =
                existing.events.get(name).is_some_and(|it| best.revision.is_newer(it));
            name != kept && (own == hash || is_unchanged || is_outdated && !best.item.has_weak_id)
        });
        self.surplus.insert(best.at, stored.iter().map(|it| it.0.clone()).collect());
    }

    /// Adds the unclaimed earlier items that importers list in `replaces`.
    fn add_replaced(&mut self, found: &[Found], earlier: &Earlier) {
        let items = || found.iter().enumerate().filter_map(|(at, it)| Some((at, it.item()?)));
        if earlier.items.is_empty() || items().all(|(_, item)| item.replaces.is_empty()) {
            return;
        }
        let mut free: BTreeSet<&String> = earlier.items.keys().collect();
        for (at, item) in items() {
            free.remove(self.names.get(&at).unwrap_or(&item.name));
        }
        for (at, item) in items() {
            for id in &item.replaces {
                let names: Vec<&String> = twins::variants(id, &free).collect();
                let taken = names.into_iter().filter(|name| free.remove(name));
                self.surplus.entry(at).or_default().extend(taken.cloned());
            }
        }
    }
}

/// Partitions items with one id into the copies of each distinct item.
fn clusters<'a>(group: &[Candidate<'a>]) -> Vec<Cluster<'a>> {
    let (mut equal, mut counts) = (BTreeMap::<_, Cluster<'a>>::new(), BTreeMap::<_, usize>::new());
    for copy in group {
        // Equal cards without a UID in one file can be two people.
        let count = counts.entry((copy.path, copy.item.content_hash)).or_default();
        *count += usize::from(copy.item.has_weak_id);
        let key = (copy.item.content_hash, &copy.revision.calendar, *count);
        let cluster = equal.entry(key).and_modify(|it| it.1.push((*copy, SkipReason::Duplicate)));
        cluster.or_insert((*copy, Vec::new()));
    }
    let mut kept: Vec<Cluster<'a>> = Vec::new();
    'next: for (copy, mut others) in equal.into_values() {
        for at in (0..kept.len()).rev().take(RIVALS_MAX) {
            if let Some(reason) = copy.yields_to(&kept[at].0) {
                kept[at].1.extend(others.into_iter().chain([(copy, reason)]));
                continue 'next;
            }
            if let Some(reason) = kept[at].0.yields_to(&copy) {
                let (loser, more) = kept.remove(at);
                others.extend(more.into_iter().chain([(loser, reason)]));
            }
        }
        kept.push((copy, others));
    }
    kept
}

impl<'a> Candidate<'a> {
    fn key(&self) -> (&'a str, Option<i64>) {
        self.revision.key().unwrap_or((&self.item.name, None))
    }

    /// Why this copy is redundant beside `other`. In doubt, both are imported.
    fn yields_to(&self, other: &Self) -> Option<SkipReason> {
        let (own, theirs) = (self.revision, other.revision);
        let is_message = own.method.is_some() || theirs.method.is_some();
        let in_other_calendar =
            (&own.calendar, &own.calendar_id) != (&theirs.calendar, &theirs.calendar_id);
        let is_equal = self.item.content_hash == other.item.content_hash;
        // Some generators reuse one UID throughout a file.
        let may_be_unrelated = self.path == other.path && own.sequence == theirs.sequence;
        // One meeting can be in several calendars.
        let are_named = own.unnamed_hash.is_some() && theirs.unnamed_hash.is_some()
            || own.calendar_id != theirs.calendar_id;
        let is_shared = in_other_calendar && (are_named || is_equal);
        if self.item.has_weak_id || !is_message && (may_be_unrelated || is_shared) {
            return None;
        }
        match own.objection(theirs) {
            Some(SkipReason::Partial) => Some(SkipReason::Partial),
            // A newer copy that is partial, such as a cancellation, must not win.
            _ if theirs.objection(own) == Some(SkipReason::Partial) => None,
            Some(_) => Some(SkipReason::Duplicate),
            None => {
                let is_invitation = own.method.is_some() && theirs.method.is_none();
                (is_invitation && theirs.objection(own).is_none()).then_some(SkipReason::Duplicate)
            }
        }
    }
}
