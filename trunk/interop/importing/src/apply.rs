//! Carrying a plan out: items become documents, a hundred or so per event.

use super::attachments::Attachments;
use super::ledger::{self, BatchRow, ItemRow, Ledger};
use super::{
    Job, LISTED_MAX, fields_of, fingerprint, importer, is_contested, losses, mend, other_kind,
    outline, scope, surplus, takeout, unlisted,
};
use data_encoding::HEXLOWER;
use rhizome_api::import::{ApplyAnswer, ApplyEvent, ImportKind, Item};
use rhizome_api::{ApiError, Problem, word};
use rhizome_doc::{Batch, Mutation, Op};
use rhizome_home::clock;
use rhizome_home::error_chain::error_chain;
use rhizome_import::{
    Action, ImportedItem, Plan, PlannedItem, Progress, Report, ReportLine, SkipReason, Source,
    eta_ms, stored_value,
};
use rhizome_node::documents::attachments::Leftovers;
use rhizome_node::documents::writes::mergeable;
use rhizome_request::DEFAULT_APP;
use rhizome_schema::{DOCUMENT_BYTES_MAX, DocPath, Fields, Value, json};
use std::ops::ControlFlow;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;

/// Most items of one event: enough that the disk is asked seldom, few enough that progress shows.
const ITEMS_PER_EVENT: usize = 100;

/// Bytes from which on an event is written: well below what one may have, and a document.
const EVENT_BYTES: usize = DOCUMENT_BYTES_MAX * 3 / 4;

/// A text longer than this becomes an attachment where its document would not fit an event.
const TEXT_BYTES_MAX: usize = 96 << 10;

/// How often people hear how far the look at the source is.
const TELLING_PAUSE: Duration = Duration::from_millis(200);

/// Imports everything that is new or differs. Items that fail leave no attachments behind.
pub fn apply(
    job: &mut Job,
    batch: Option<String>,
    events: &mpsc::Sender<ApplyEvent>,
) -> Result<ApplyAnswer, ApiError> {
    let leftovers = job.runtime.block_on(Leftovers::track(&job.identity))?;
    let result = write_items(job, batch, leftovers.clone(), events);
    if !result.as_ref().is_ok_and(|answer| answer.failed.is_empty())
        && let Err(error) = job.runtime.block_on(leftovers.delete(&job.identity))
    {
        tracing::warn!(%error, "cannot delete the attachments of failed items");
    }
    result
}

fn write_items(
    job: &mut Job,
    batch: Option<String>,
    leftovers: Leftovers,
    events: &mpsc::Sender<ApplyEvent>,
) -> Result<ApplyAnswer, ApiError> {
    let since = Instant::now();
    let (source, job) = (job.source()?, &*job);
    let mut import = job.open(&*source)?;
    let survey = Job::survey(&mut import, &mut telling(events))?;
    let mut files = takeout::Files::plan(job, &*source, &mut telling(events))?;
    let (scope, ledger) = scope::find(job, &survey)?;
    let row = begin(job, &scope, batch)?;
    tell(events, ApplyEvent::Started { batch: row.id.clone() })?;
    let plan = job.decide(survey, &scope, &ledger)?;
    let mut writing = Writing {
        job,
        attachments: Attachments::new(job, &*source, leftovers)?,
        ledger: &ledger,
        report: Report::begin(row.id.clone(), &plan),
        items: ledger::items(&row.document()?),
        row,
        ready: Vec::new(),
        bytes: 0,
        events: 0,
        collection: job.collection_of(&plan.collection()),
        written_bytes: 0,
        gone: plan.totals.gone,
        other_kind: other_kind(&mut import, &plan),
    };
    let todo: Vec<&PlannedItem> = plan.items.iter().filter(|item| item.action.writes()).collect();
    let total = todo.len() as u64 + files.pending();
    let writing_since = Instant::now();
    let progress = |done: u64, bytes: u64| {
        let elapsed = u64::try_from(writing_since.elapsed().as_millis()).unwrap_or(u64::MAX);
        let eta_ms = eta_ms(elapsed, done, total);
        tell(events, ApplyEvent::Progress { done, total, bytes, eta_ms })
    };
    if total > 0 {
        writing.note_batch()?;
    }
    for (at, item) in todo.iter().enumerate() {
        let before = writing.events;
        match import.read_item(item) {
            Ok(read) => writing.add(item, read)?,
            Err(failure) => writing.report.failed(&failure),
        }
        if at + 1 == todo.len() {
            writing.flush()?;
        }
        if writing.events != before || at + 1 == todo.len() {
            progress((at + 1 - writing.ready.len()) as u64, writing.written_bytes)?;
        }
    }
    super::layout::record(job, &writing.row, &plan)?;
    super::calendars::record(job, &writing.row, &plan)?;
    let deleted = writing.delete_surplus(&*source, &plan)?;
    let mut file_progress =
        |left: u64, bytes: u64| progress(total - left, writing.written_bytes + bytes);
    files.write(job, &*source, &writing.row, &mut file_progress)?;
    writing.finish(total > 0, files.failed())?;
    if !plan.items.iter().any(may_be_stale) {
        ledger.catch_up(&job.identity, &writing.row)?;
    }
    let mended = mend::mend(job, (&*source, &mut import), &plan, &|| events.is_closed());
    // The import itself is done.
    let mended = mended.inspect_err(|error| tracing::warn!(%error, "attachment repair failed"));
    let mended = mended.unwrap_or_default();
    Ok(files.report(ApplyAnswer { mended, ..writing.answer(since, deleted) }))
}

fn may_be_stale(item: &PlannedItem) -> bool {
    matches!(item.action, Action::Skip(SkipReason::Older | SkipReason::Edited))
}

/// Tells now and then how far the look at the source is, and ends it once nobody listens.
fn telling(events: &mpsc::Sender<ApplyEvent>) -> impl FnMut(Progress) -> ControlFlow<()> {
    let mut told = Instant::now();
    move |at| {
        if events.is_closed() {
            return ControlFlow::Break(());
        }
        if told.elapsed() >= TELLING_PAUSE {
            told = Instant::now();
            let event = ApplyEvent::Planning { done: at.items, bytes: at.bytes_done };
            return tell(events, event).map_or(ControlFlow::Break(()), ControlFlow::Continue);
        }
        ControlFlow::Continue(())
    }
}

fn tell(events: &mpsc::Sender<ApplyEvent>, event: ApplyEvent) -> Result<(), ApiError> {
    events.blocking_send(event).map_err(|_| {
        ApiError::new(Problem::INTERRUPTED, "import interrupted; run it again to resume")
    })
}

/// The batch to go on with: the one that is named, one of the same source that was interrupted, or
/// a new one.
fn begin(job: &Job, scope: &str, name: Option<String>) -> Result<BatchRow, ApiError> {
    let path = job.path.display().to_string();
    let (at_ms, earlier) = (clock::now_ms(), ledger::batches(&job.identity)?);
    let rank = earlier.iter().map(|row| row.rank + 1).fold(at_ms, u64::max);
    let fresh = |id: String| BatchRow {
        id,
        kind: job.kind,
        path: path.clone(),
        device: job.identity.handle.device().to_string(),
        scope: scope.to_owned(),
        collection: job.collection.clone(),
        encoding: job.options.encoding.clone(),
        at_ms,
        rank,
        ..BatchRow::default()
    };
    let resumed = |row: BatchRow| {
        let encoding = job.options.encoding.clone().or(row.encoding);
        BatchRow { finished: false, encoding, ..row }
    };
    let is_of_source =
        |row: &BatchRow| (row.kind, row.scope.as_str(), row.undone) == (job.kind, scope, false);
    // What a batch wrote after a later one would pass for the older.
    let later_than = |row: &BatchRow| {
        let is_later =
            |other: &&BatchRow| other.rank > row.rank && other.collection == job.collection;
        earlier.iter().filter(is_later).find(|other| is_of_source(other))
    };
    if let Some(name) = name {
        ledger::batch_document(&name)?;
        return match ledger::batch(&job.identity, &name)? {
            None => Ok(fresh(name)),
            Some(row) if is_of_source(&row) && row.collection != job.collection => {
                let hint = match &row.collection {
                    Some(collection) => format!("retry with --collection {}", word(collection)),
                    None => "retry without --collection".to_owned(),
                };
                let message = format!("cannot resume batch `{name}`: it uses another collection");
                Err(ApiError::new(Problem::PRECONDITION, message).hint(hint))
            }
            Some(row) if is_of_source(&row) => {
                let Some(later) = later_than(&row) else {
                    return Ok(resumed(row));
                };
                let message = format!("cannot resume batch `{name}`: `{}` is newer", later.id);
                Err(ApiError::new(Problem::PRECONDITION, message).hint("retry without --batch"))
            }
            Some(_) => {
                let message =
                    format!("cannot resume `{name}`: it was undone or has another source");
                Err(ApiError::new(Problem::PRECONDITION, message).hint("rhizome import list"))
            }
        };
    }
    let is_interrupted = |row: &&BatchRow| {
        let is_same = is_of_source(row) && (&row.path, &row.collection) == (&path, &job.collection);
        is_same && !row.finished && row.is_here(&job.identity) && later_than(row).is_none()
    };
    if let Some(row) = earlier.iter().find(is_interrupted) {
        return Ok(resumed(row.clone()));
    }
    let id = HEXLOWER.encode(&clock::random::<4>());
    Ok(fresh(format!("{}-{id}", importer(job.kind))))
}

/// A batch being written.
struct Writing<'a> {
    job: &'a Job,
    attachments: Attachments<'a>,
    ledger: &'a Ledger,
    report: Report,
    row: BatchRow,
    items: rhizome_schema::CollectionPath,
    ready: Vec<Ready>,
    bytes: usize,
    events: u64,
    collection: String,
    written_bytes: u64,
    gone: u64,
    other_kind: Option<ImportKind>,
}

/// An item that waits for its event.
struct Ready {
    action: Action,
    /// Where it lies in the source.
    source: String,
    item: ImportedItem,
    /// Its document, and what is noted of it.
    mutations: Vec<Mutation>,
}

impl Writing<'_> {
    /// Adds an item to the event being filled; one that cannot be written is reported, and so is
    /// one that somebody has changed here, which stays.
    fn add(&mut self, planned: &PlannedItem, mut item: ImportedItem) -> Result<(), ApiError> {
        let (action, source) = (&planned.action, planned.path.as_str());
        if *action == Action::Update && self.is_edited(&item)? {
            self.report.kept(source, SkipReason::Edited.to_string());
            return Ok(());
        }
        match self.mutations(planned, &item) {
            Ok(None) => self.report.kept(source, SkipReason::Exists.to_string()),
            Ok(Some(mutations)) => {
                // Stored by now; a hundred waiting messages must not hold their content.
                item.attachments.iter_mut().for_each(|file| file.embedded = None);
                item.fields.clear();
                let bytes = size(&mutations);
                let full = self.bytes + bytes > EVENT_BYTES || self.ready.len() >= ITEMS_PER_EVENT;
                if full {
                    self.flush()?;
                }
                self.bytes += bytes;
                let (action, source) = (action.clone(), source.to_owned());
                self.ready.push(Ready { action, source, item, mutations });
                if self.ready.len() >= ITEMS_PER_EVENT {
                    self.flush()?;
                }
            }
            Err(reason) => self.report.failed_for(source, reason),
        }
        Ok(())
    }

    fn is_edited(&self, item: &ImportedItem) -> Result<bool, ApiError> {
        self.ledger.is_edited(&self.job.identity, &item.id, self.job.collection.as_deref())
    }

    /// Whether somebody wrote its document while it waited: attachments may take minutes.
    fn is_overtaken(&self, ready: &Ready) -> Result<bool, ApiError> {
        match (&ready.action, ready.mutations.first()) {
            (Action::New, Some(Mutation { path, op: Op::Set { value, .. }, .. })) => {
                Ok(fields_of(&self.job.identity, path)?.is_some_and(|now| *now != **value))
            }
            _ => self.is_edited(&ready.item),
        }
    }

    /// The document of an item and what is noted of it, or why it cannot be written. Nothing if
    /// another document is in its place of which no import knows.
    fn mutations(
        &mut self,
        planned: &PlannedItem,
        item: &ImportedItem,
    ) -> Result<Option<Vec<Mutation>>, String> {
        for attachment in &item.attachments {
            self.attachments.store(attachment).map_err(|error| error_chain(&error))?;
        }
        let collection = self.job.collection_of(&item.collection);
        let path = DocPath::parse(&format!("{collection}/{}", item.id));
        let path = path.map_err(|error| error_chain(&error))?;
        let before = fields_of(&self.job.identity, &path).map_err(|error| error.message)?;
        let stored = before.as_deref();
        let changes = stored.and_then(|it| planned.stored_changes(|| outline(it)));
        let mut fields: Fields = stored.filter(|_| changes.is_some()).cloned().unwrap_or_default();
        for (name, field) in changes.as_ref().unwrap_or(&item.fields) {
            let field = stored_value(field, self.attachments.stored());
            fields.insert(name.clone(), field.map_err(|error| error_chain(&error))?);
        }
        if Value::fields_size(&fields) > EVENT_BYTES {
            for field in fields.values_mut() {
                *field = self.fitting(std::mem::replace(field, Value::Null))?;
            }
        }
        if planned.action == Action::New && stored.is_some_and(|before| *before != fields) {
            return Ok(None);
        }
        if before.is_none() && is_contested(&self.job.identity, &path).map_err(|e| e.message)? {
            return Err("deleted and edited concurrently; see rhizome conflict list".to_owned());
        }
        let note = self.items.doc(item.id.as_str()).map_err(|error| error_chain(&error))?;
        let mut row = ItemRow {
            document: path.clone(),
            new: before.is_none(),
            fingerprint: fingerprint(&fields),
            before: before.map(|before| json::fields_to_json(&before)),
        };
        // What this batch wrote itself before it was interrupted is not what undoing restores.
        if let Some(own) = ledger::item(&self.job.identity, &note).map_err(|e| e.message)? {
            (row.new, row.before) = (own.new, own.before);
        }
        let note_of = |row: &ItemRow| {
            Mutation::set(note.clone(), row.to_fields(&item.provenance, &self.row.id))
        };
        let document = Mutation::set(path, fields);
        let mut both = vec![document, note_of(&row)];
        if size(&both) > EVENT_BYTES {
            // Without what was there before, undoing leaves the document as it is.
            row.before = None;
            both[1] = note_of(&row);
        }
        Batch::new(both.clone()).to_body().map_err(|error| error_chain(&error))?;
        Ok(Some(both))
    }

    /// A value that fits an event: a long text becomes an attachment.
    fn fitting(&self, value: Value) -> Result<Value, String> {
        match value {
            Value::Text(text) if text.len() > TEXT_BYTES_MAX => {
                let stored = self.attachments.store_text(&text, "text/plain; charset=utf-8");
                Ok(stored.map_err(|error| error_chain(&error))?.to_value())
            }
            value => Ok(value),
        }
    }

    /// Writes the event being filled.
    fn flush(&mut self) -> Result<(), ApiError> {
        let (mut ops, mut written) = (Vec::new(), Vec::new());
        for ready in std::mem::take(&mut self.ready) {
            if self.is_overtaken(&ready)? {
                self.report.kept(&ready.source, SkipReason::Edited.to_string());
            } else {
                ops.extend(ready.mutations);
                written.push((ready.action, ready.item));
            }
        }
        self.bytes = 0;
        if ops.is_empty() {
            return Ok(());
        }
        self.written_bytes += size(&ops) as u64;
        self.write(ops)?;
        self.events += 1;
        for (action, item) in written {
            let attached: u64 = item.attachments.iter().map(|file| file.bytes).sum();
            self.written_bytes += attached;
            self.report.wrote(&action, &item);
        }
        Ok(())
    }

    fn write(&self, ops: Vec<Mutation>) -> Result<(), ApiError> {
        let batch = Batch::new(ops);
        let merging = mergeable(self.job.identity.handle.index(), batch.clone())?;
        // Edits can be larger than the documents, for which the event was sized.
        let body = merging.to_body().or_else(|_| batch.to_body());
        let body = body.map_err(|error| rhizome_node::api_error::write(&error.into()))?;
        let write = self.job.identity.handle.write(DEFAULT_APP, None, body);
        self.job.runtime.block_on(write)?;
        Ok(())
    }

    /// Deletes redundant documents of earlier imports, if all their replacements were written.
    fn delete_surplus(&self, source: &dyn Source, plan: &Plan) -> Result<usize, ApiError> {
        let documents = surplus::find(self.job, source, plan, self.ledger)?;
        if documents.is_empty() || self.report.failed_count > plan.totals.fail {
            return Ok(0);
        }
        self.note_batch()?;
        surplus::delete(&self.job.identity, &self.row.id, &documents)
    }

    fn note_batch(&self) -> Result<(), ApiError> {
        self.write(vec![Mutation::set(self.row.document()?, self.row.to_fields())])
    }

    /// Notes that the batch is finished. One that wrote nothing and is not stored leaves no trace.
    fn finish(&mut self, wrote: bool, failed_files: u64) -> Result<(), ApiError> {
        let stored = ledger::batch(&self.job.identity, &self.row.id)?.is_some();
        if !wrote && !stored {
            return Ok(());
        }
        let counts = ledger::counts(&self.job.identity, &self.row.id)?;
        (self.row.imported, self.row.updated) = counts;
        self.row.failed = self.report.failed_count + failed_files;
        self.row.finished = true;
        self.note_batch()
    }

    fn answer(self, since: Instant, deleted: usize) -> ApplyAnswer {
        let lines = |lines: Vec<ReportLine>| {
            let item = |line: ReportLine| Item { path: line.path, reason: line.reason };
            lines.into_iter().take(LISTED_MAX).map(item).collect()
        };
        let losses = losses(&self.report.losses, self.report.losses_left_out);
        ApplyAnswer {
            collection: self.collection,
            batch: self.row.id,
            imported: self.report.imported,
            updated: self.report.updated,
            unchanged: self.report.same,
            attachments: self.report.attachments,
            unlisted: unlisted(self.report.skipped_count, self.report.failed_count),
            skipped: lines(self.report.skipped),
            failed: lines(self.report.failed),
            losses: surplus::warning(deleted).into_iter().chain(losses).collect(),
            bytes: self.written_bytes,
            took_ms: u64::try_from(since.elapsed().as_millis()).unwrap_or(u64::MAX),
            gone: self.gone,
            other_kind: self.other_kind,
            mended: None,
            takeout: None,
        }
    }
}

/// About how many bytes mutations take in an event.
fn size(mutations: &[Mutation]) -> usize {
    let one = |mutation: &Mutation| match &mutation.op {
        Op::Set { value, .. } => Value::fields_size(value),
        _ => 0,
    };
    mutations.iter().map(|mutation| mutation.path.as_str().len() + one(mutation)).sum()
}
