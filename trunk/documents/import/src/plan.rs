//! The first phase: what an import would do, item by item, before anything is written.

mod series;

use std::collections::BTreeMap;

use serde::Serialize;

use crate::cancellation::Cancellations;
use crate::copies::Assignment;
use crate::earlier::Earlier;
use crate::importer::Importer;
use crate::item::{Action, DocumentId, ItemKey, Known, Loss, PlannedItem, SkipReason};
use crate::layout::{Column, Layout};
use crate::report::REPORT_LINES_MAX;
use crate::revision::{Existing, Revision};
use crate::survey::{Found, Item, Survey, What};
use series::MainEvents;

/// How many items one import may have; a plan of this size takes a few hundred megabytes.
pub const ITEMS_MAX: usize = 1_000_000;

/// How many documents a plan shows as a taste.
const SAMPLE_MAX: usize = 5;

/// Where notes go.
pub(crate) const NOTES: &str = "notes";

/// What an import would do.
#[derive(Clone, Debug, Serialize)]
pub struct Plan {
    /// The kind of source.
    pub importer: Importer,
    /// Everything found, in the order of paths.
    pub items: Vec<PlannedItem>,
    /// The same in numbers.
    pub totals: Totals,
    /// What could not be taken over of tables as a whole; at most [`REPORT_LINES_MAX`].
    pub table_losses: Vec<Loss>,
    /// What could not be taken over, of items that would be written; at most [`REPORT_LINES_MAX`].
    pub losses: Vec<Loss>,
    /// How many losses did not fit.
    pub losses_left_out: u64,
    /// The first few documents.
    pub sample: Vec<Sample>,
    #[serde(skip)]
    headers: BTreeMap<String, Vec<Column>>,
    #[serde(skip)]
    surplus: Vec<DocumentId>,
    #[serde(skip)]
    colors: BTreeMap<(Option<String>, Option<String>), String>,
}

/// A plan in numbers.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq, Serialize)]
pub struct Totals {
    /// New documents.
    pub new: u64,
    /// Documents that change.
    pub update: u64,
    /// Documents that are there already.
    pub same: u64,
    /// Files left out on purpose.
    pub skip: u64,
    /// Items that cannot be read.
    pub fail: u64,
    /// Documents of earlier imports whose items the source no longer has; none if it could not be
    /// read as a whole.
    pub gone: u64,
    /// Bytes of the source that would be read for items, attachments left out.
    pub bytes: u64,
    /// Attachments of items that would be written.
    pub attachments: u64,
    /// Their bytes; a file that two items share counts twice.
    pub attachment_bytes: u64,
}

/// A document as a taste.
#[derive(Clone, Debug, Eq, PartialEq, Serialize)]
pub struct Sample {
    /// The file it comes from.
    pub path: String,
    /// The collection it would be in.
    pub collection: String,
    /// Its id there.
    pub id: DocumentId,
}

/// How far planning has come.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Progress {
    /// Items looked at.
    pub items: u64,
    /// Bytes looked at.
    pub bytes_done: u64,
    /// Bytes there are.
    pub bytes: u64,
}

/// Why there is no plan.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PlanError {
    /// The caller stopped it.
    #[error("planning was stopped")]
    Stopped,
    /// There are too many items.
    #[error("source has more than {items_max} items")]
    TooManyItems {
        /// The limit.
        items_max: usize,
    },
}

/// When work will be done that took `elapsed_ms` for `done` of `total`: milliseconds from now.
#[must_use]
pub fn eta_ms(elapsed_ms: u64, done: u64, total: u64) -> Option<u64> {
    let left = u128::from(total.saturating_sub(done));
    (left * u128::from(elapsed_ms)).checked_div(u128::from(done))?.try_into().ok()
}

impl Survey {
    /// Says what would happen to everything, for documents of `scope`. `earlier` is what was
    /// imported into that before, and `edited` tells whether somebody changed such a document here.
    #[must_use]
    pub fn plan(
        self,
        scope: &str,
        earlier: &Earlier,
        edited: &mut dyn FnMut(&ItemKey) -> bool,
    ) -> Plan {
        self.plan_with(scope, earlier, &Existing::default(), edited)
    }

    /// Like [`Self::plan`], and also compares contacts and events with the `existing` ones. The
    /// caller must apply [`PlannedItem::stored_changes`].
    #[must_use]
    pub fn plan_with(
        self,
        scope: &str,
        earlier: &Earlier,
        existing: &Existing,
        edited: &mut dyn FnMut(&ItemKey) -> bool,
    ) -> Plan {
        let Survey { importer, found, losses, headers, .. } = self;
        let key = |importer, name: &str| ItemKey {
            importer,
            scope: scope.to_owned(),
            original_id: name.to_owned(),
        };
        let Assignment { mut names, copies, mut surplus } =
            Assignment::new(&found, earlier, existing, &mut |item, name| {
                edited(&key(item.format, name))
            });
        let context = Context::new(&found, earlier, existing);
        let mut plan = Plan { headers, ..Plan::empty(importer) };
        let mut recognised = 0;
        for (at, Found { path, row, bytes, what }) in found.into_iter().enumerate() {
            let mut planned = PlannedItem {
                key: key(importer, &path),
                own: None,
                calendar: None,
                cancellation: None,
                action: Action::New,
                path,
                row,
                bytes,
            };
            match what {
                What::Other(action) => planned.action = action,
                What::Item(item) => {
                    let name = names.remove(&at);
                    planned.own = name.is_some().then(|| item.name.clone());
                    planned.key = key(item.format, name.as_ref().unwrap_or(&item.name));
                    recognised += u64::from(earlier.items.contains_key(&planned.key.original_id));
                    match copies.get(&at) {
                        Some(reason) => planned.action = Action::Skip(*reason),
                        None => context.decide(&item, &mut planned, edited),
                    }
                    for name in surplus.remove(&at).unwrap_or_default() {
                        plan.surplus.push(key(item.format, &name).document_id());
                        recognised += 1;
                    }
                    plan.surplus.extend(from_trash(&item, &planned, earlier));
                    plan.taste(&planned, &item);
                    plan.note_color(&planned, &item);
                }
            }
            plan.totals.count(&planned);
            plan.items.push(planned);
        }
        // Unscoped importers also know the items of unrelated sources, such as other mailboxes.
        let is_unclear =
            plan.items.iter().any(|it| it.action == Action::Skip(SkipReason::UncertainEncoding));
        if plan.totals.fail == 0
            && !is_unclear
            && (importer.is_scoped() || importer == Importer::Keep)
        {
            plan.totals.gone = (earlier.items.len() as u64).saturating_sub(recognised);
        }
        for (at, loss) in losses {
            plan.lose(at, loss);
        }
        plan.items.sort_by(|left, right| (&left.path, left.row).cmp(&(&right.path, right.row)));
        plan
    }
}

/// What each item is compared with.
struct Context<'a> {
    earlier: &'a Earlier,
    existing: &'a Existing,
    other_events: BTreeMap<(&'a str, Option<i64>), &'a Revision>,
    series: MainEvents,
    cancellations: Cancellations,
    /// One earlier item for each encoding that was stated, or not stated.
    by_encoding: Vec<&'a Known>,
}

impl<'a> Context<'a> {
    fn new(found: &[Found], earlier: &'a Earlier, existing: &'a Existing) -> Self {
        let others = existing.other_events.iter().filter_map(|it| Some((it.key()?, it)));
        let (series, cancellations) = (MainEvents::new(found, existing), Cancellations::new(found));
        let by_encoding = BTreeMap::from_iter(earlier.items.values().map(|it| (&it.encoding, it)));
        let by_encoding = by_encoding.into_values().collect();
        Self {
            earlier,
            existing,
            other_events: others.collect(),
            series,
            cancellations,
            by_encoding,
        }
    }

    /// Sets the action of `planned`, and an event's calendar and cancellation.
    fn decide(
        &self,
        item: &Item,
        planned: &mut PlannedItem,
        edited: &mut dyn FnMut(&ItemKey) -> bool,
    ) {
        let PlannedItem { key, action, calendar, cancellation, .. } = planned;
        let key = &*key;
        *action = judge(item, &key.original_id, self, || edited(key));
        let Some(own) = item.revision.as_deref() else { return };
        let new_key = own.key().filter(|_| *action == Action::New);
        if *action == Action::New
            && own.served.as_ref().is_some_and(|it| self.existing.served.contains(it))
        {
            *action = Action::Skip(SkipReason::Exists);
        }
        if item.format == Importer::Contacts {
            let is_exported = *action == Action::New
                && self.existing.imported_contacts.contains(key.document_id().as_str());
            if is_exported
                || new_key.is_some_and(|(uid, _)| self.existing.other_contacts.contains(uid))
            {
                *action = Action::Skip(SkipReason::Exists);
            }
            return;
        }
        let other = new_key.and_then(|key| self.other_events.get(&key).copied());
        if other.is_some() {
            *action = Action::Skip(SkipReason::Exists);
        }
        let stored = self.existing.events.get(&key.original_id).or(other);
        *calendar = self.series.calendar(Some(own), stored);
        *cancellation = self.cancellations.revise(action, own, stored, || edited(key));
    }
}

/// The ordinary note that an earlier release made of this very item from Keep's trash.
fn from_trash(item: &Item, planned: &PlannedItem, earlier: &Earlier) -> Option<DocumentId> {
    let known = earlier.items.get(&planned.key.original_id);
    let is_it = planned.action == Action::Skip(SkipReason::Trashed)
        && known.is_some_and(|it| item.hashes().any(|own| own == it.content_hash));
    is_it.then(|| planned.key.document_id())
}

/// What happens to an item that is called `name`.
fn judge(
    item: &Item,
    name: &str,
    Context { earlier, existing, series, by_encoding, .. }: &Context<'_>,
    edited: impl FnOnce() -> bool,
) -> Action {
    if item.is_deleted && item.format == Importer::Keep {
        return Action::Skip(SkipReason::Trashed);
    }
    if item.is_deleted {
        // An earlier release imported such copies, and those documents get marked.
        if earlier.items.get(name).is_none_or(|it| !item.hashes().any(|own| own == it.content_hash))
        {
            return Action::Skip(SkipReason::Unsupported("message is marked as deleted"));
        }
    }
    let (own, stored) = (item.revision.as_deref(), existing.events.get(name));
    let Some(known) = earlier.items.get(name) else {
        // A row is identified by its text, so it may be a stored one that was read differently.
        if item.format.is_tabular() && by_encoding.iter().any(|it| !item.reading.may_replace(it)) {
            return Action::Skip(SkipReason::UncertainEncoding);
        }
        return own.and_then(|own| series.objection(own)).map_or(Action::New, Action::Skip);
    };
    let is_old = |since_ms: i64| item.changed_ms.is_none_or(|changed_ms| changed_ms < since_ms);
    let is_as_old = |since_ms: i64| item.changed_ms == Some(since_ms);
    let event = own.zip(stored);
    // An export states the calendar name that the first import took from the path.
    let unnamed =
        event.and_then(|(own, it)| own.unnamed_hash.filter(|_| own.calendar == it.calendar));
    let was_misread = item.formers.iter().any(|it| it.hash == known.content_hash);
    if known.content_hash == item.content_hash || unnamed == Some(known.content_hash) {
        let gains_calendar = stored.is_some_and(|it| it.calendar.is_none())
            && series.calendar(own, stored).is_some();
        // Writing the invitation again would undo a cancellation that was merged with it.
        let revives = event.is_some_and(|(own, it)| it.is_cancelled && !own.is_cancelled);
        let is_partial = own.is_some_and(Revision::is_cancellation);
        if gains_calendar && !revives && !is_partial && !edited() {
            Action::Update
        } else {
            Action::Same
        }
    } else if edited() {
        Action::Skip(SkipReason::Edited)
    } else if !item.reading.may_replace(known) {
        Action::Skip(SkipReason::UncertainEncoding)
    } else if let Some(reason) = event.and_then(|(own, stored)| own.objection(stored)) {
        Action::Skip(reason)
    } else if was_misread || event.is_some_and(|(own, stored)| own.is_newer(stored)) {
        Action::Update
    } else if known.since_ms.is_some_and(is_old) || known.outdated.contains(&item.content_hash) {
        Action::Skip(SkipReason::Older)
    } else if item.attachments < known.attachments && known.since_ms.is_some_and(is_as_old) {
        // A Takeout of several parts has a note in one, and its picture in another.
        Action::Skip(SkipReason::Poorer)
    } else {
        Action::Update
    }
}

impl Plan {
    /// Documents that an earlier release made from these items in error, such as duplicates. The
    /// caller deletes the unedited ones after it has written the items.
    #[must_use]
    pub fn surplus(&self) -> &[DocumentId] {
        &self.surplus
    }

    /// The colors that the source gives calendars, by calendar id and name.
    #[must_use]
    pub const fn colors(&self) -> &BTreeMap<(Option<String>, Option<String>), String> {
        &self.colors
    }

    fn note_color(&mut self, planned: &PlannedItem, item: &Item) {
        if let Some(own) = item.revision.as_deref()
            && let Some(color) = &own.color
            && (planned.calendar.is_none() || planned.calendar == own.calendar)
            && (planned.action.writes() || planned.action == Action::Same)
        {
            let calendar = (own.calendar_id.clone(), own.calendar.clone());
            self.colors.entry(calendar).or_insert_with(|| color.clone());
        }
    }

    /// The row and column order of each table and bookmark file.
    pub fn layouts(&self) -> impl Iterator<Item = Layout> {
        self.items.chunk_by(|left, right| left.path == right.path).filter_map(|file| {
            let rows = || {
                file.iter()
                    .filter(|item| item.row.is_some() && !matches!(item.action, Action::Fail(_)))
            };
            let first = rows()
                .next()
                .filter(|item| matches!(item.key.importer, Importer::Csv | Importer::Bookmarks))?;
            Some(Layout {
                collection: first.key.importer.collection(&first.path),
                columns: self.headers.get(&first.path).cloned().unwrap_or_default(),
                documents: rows().map(|item| item.key.document_id()).collect(),
            })
        })
    }

    /// The default collection of the first item, preferring one that would be written.
    #[must_use]
    pub fn collection(&self) -> String {
        if let Some(sample) = self.sample.first() {
            return sample.collection.clone();
        }
        let same = self.items.iter().find(|item| item.action == Action::Same);
        match same.or(self.items.first()) {
            Some(item) => item.key.importer.collection(&item.path),
            None => self.importer.collection(""),
        }
    }

    fn empty(importer: Importer) -> Plan {
        Plan {
            importer,
            items: Vec::new(),
            totals: Totals::default(),
            table_losses: Vec::new(),
            losses: Vec::new(),
            losses_left_out: 0,
            sample: Vec::new(),
            headers: BTreeMap::new(),
            surplus: Vec::new(),
            colors: BTreeMap::new(),
        }
    }

    /// Counts what an item brings along, and shows the first few.
    fn taste(&mut self, planned: &PlannedItem, item: &Item) {
        if !planned.action.writes() {
            return;
        }
        self.totals.attachments += item.attachments;
        self.totals.attachment_bytes += item.attachment_bytes;
        if self.sample.len() < SAMPLE_MAX {
            let path = planned.path.clone();
            let collection = item.format.collection(&path);
            self.sample.push(Sample { path, collection, id: planned.key.document_id() });
        }
    }

    /// Adds what a table loses as a whole, or the item at `at` if it is written.
    fn lose(&mut self, at: Option<usize>, loss: Loss) {
        let losses = match at {
            None => &mut self.table_losses,
            Some(at) if self.items.get(at).is_some_and(|item| item.action.writes()) => {
                &mut self.losses
            }
            Some(_) => return,
        };
        if losses.len() < REPORT_LINES_MAX {
            losses.push(loss);
        } else {
            self.losses_left_out += 1;
        }
    }
}

impl Totals {
    fn count(&mut self, item: &PlannedItem) {
        match &item.action {
            Action::New => self.new += 1,
            Action::Update => self.update += 1,
            Action::Same => self.same += 1,
            Action::Skip(_) => self.skip += 1,
            Action::Fail(_) => self.fail += 1,
        }
        if item.action.writes() {
            self.bytes += item.bytes;
        }
    }
}

#[cfg(test)]
mod tests;
