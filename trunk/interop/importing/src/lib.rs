//! Importing: what `trunk/documents/import` reads from a folder or an archive becomes documents.
//!
//! Everything an import knows of itself is documents too (`imports/<batch>` and
//! `imports/<batch>/items/<id>`), written in the same events as what it brings: so an import that
//! was killed goes on, one that is repeated changes nothing, and one that is regretted is undone.
#![expect(clippy::disallowed_methods, reason = "IO shell: owns files and the clock")]

mod apply;
mod attachments;
mod calendars;
mod existing;
mod folder;
mod layout;
mod ledger;
mod mend;
mod options;
mod scope;
mod source;
mod surplus;
mod takeout;
mod undo;

pub use source::open as open_source;

use async_trait::async_trait;
use ledger::Ledger;
use rhizome_api::import::{
    ApplyAnswer, ApplyEvent, ApplyRequest, ImportKind, Item, ListAnswer, Loss, PlanAnswer,
    PlanRequest, SampleDocument, UndoAnswer, UndoRequest, Unlisted,
};
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{Batch, Mutation};
use rhizome_home::blocking::on_pool;
use rhizome_identity::DeviceId;
use rhizome_import::{
    Action, Field, Import, Importer, OpenError, Options, Plan, PlanError, PlannedItem, Progress,
    Source, Survey, Totals, preview_value,
};
use rhizome_node::documents::writes;
use rhizome_node::identity::facts::Facts;
use rhizome_node::{Caller, Features, Identity, IdentityHook, api_error};
use rhizome_schema::{Value, json};
use rhizome_takeout::documents::HOLDING_KIND;
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::sync::mpsc;

/// Most items of a list in an answer: what a person may read.
const LISTED_MAX: usize = 1_000;

/// Longest text of a field in a sample.
const SAMPLE_TEXT_CHARACTERS: usize = 200;

/// Registers the `import.*` methods, the albums' holding, and the hook that keeps imports with a
/// device that joins.
pub fn register(features: &mut Features) {
    features.add_hook(Hook);
    features.add_holdings(HOLDING_KIND, |_, it| Box::pin(takeout::holdings(it)));
    rhizome_node::add_methods! { features;
        plain ImportPlan => plan;
        stream ImportApply => apply;
        plain ImportUndo => undo;
        bare ImportList => list;
    }
}

/// Previews an import.
async fn plan(caller: &Caller, request: PlanRequest) -> Result<PlanAnswer, ApiError> {
    let mut job = Job::new(caller.identity()?, request)?;
    on_pool(move || job.plan()).await
}

/// Imports.
async fn apply(
    caller: &Caller,
    request: ApplyRequest,
    events: mpsc::Sender<ApplyEvent>,
) -> Result<ApplyAnswer, ApiError> {
    let ApplyRequest { kind, path, collection, batch, options } = request;
    let mut job = Job::new(caller.identity()?, PlanRequest { kind, path, collection, options })?;
    on_pool(move || apply::apply(&mut job, batch, &events)).await
}

/// Takes an import back, as far as nothing was built on it.
async fn undo(caller: &Caller, request: UndoRequest) -> Result<UndoAnswer, ApiError> {
    let identity = caller.identity()?;
    let _reserve = identity.handle.store().borrow_reserve();
    // Dropped with this future once nobody waits for the answer any more.
    let (asking, asked) = tokio::sync::oneshot::channel::<()>();
    let undone = on_pool(move || undo::undo(&identity, &request, &asking)).await;
    drop(asked);
    undone
}

/// Lists the imports so far.
async fn list(caller: &Caller) -> Result<ListAnswer, ApiError> {
    let identity = caller.identity()?;
    let facts = Facts::of(&identity).await?;
    on_pool(move || {
        let mut batches = ledger::batches(&identity)?;
        batches.sort_by(|a, b| (b.rank, &b.id).cmp(&(a.rank, &a.id)));
        // One that was interrupted has not noted what it did.
        for row in batches.iter_mut().filter(|row| !row.finished) {
            (row.imported, row.updated) = ledger::counts(&identity, &row.id)?;
        }
        Ok(ListAnswer { batches: batches.into_iter().map(|row| row.shown(&facts)).collect() })
    })
    .await
}

/// What to import, and into what.
struct Job {
    identity: Arc<Identity>,
    kind: ImportKind,
    /// Whether `kind` comes from format detection.
    is_detected: bool,
    path: PathBuf,
    collection: Option<String>,
    options: Options,
    takeout: takeout::Settings,
    runtime: tokio::runtime::Handle,
}

impl Job {
    fn new(identity: Arc<Identity>, request: PlanRequest) -> Result<Self, ApiError> {
        let PlanRequest { kind, path, collection, options } = request;
        if let Some(collection) = &collection {
            let any = rhizome_request::collection(collection)?.doc("any");
            if any.is_ok_and(|any| rhizome_request::is_note(rhizome_request::DEFAULT_APP, &any)) {
                let message = format!("cannot import into `{collection}`: the name is reserved");
                let hint = "choose another --collection";
                return Err(ApiError::new(Problem::INVALID, message).hint(hint));
            }
        }
        // Without a slash at the end.
        let path: PathBuf = Path::new(&path).components().collect();
        if !path.is_absolute() {
            let message = format!("`{}` is not an absolute path", path.display());
            return Err(ApiError::new(Problem::USAGE, message));
        }
        let runtime = tokio::runtime::Handle::current();
        let takeout = takeout::Settings::new(&options)?;
        let options = options::convert(options)?;
        let is_detected = kind == ImportKind::Auto;
        Ok(Self { identity, kind, is_detected, path, collection, options, takeout, runtime })
    }

    /// Opens the source, and replaces the kind `auto` with the detected one.
    fn source(&mut self) -> Result<Box<dyn Source>, ApiError> {
        let failed = |error: &(dyn std::error::Error + 'static)| {
            let message = format!("cannot read {}", self.path.display());
            ApiError::new(Problem::IMPORT_SOURCE, message).caused_by(error)
        };
        let open = |path: &Path| {
            source::open(path, self.options.encoding.as_deref(), self.identity.home.dir())
        };
        let source = match self.kind {
            ImportKind::Auto | ImportKind::Takeout => self.takeout.open(&self.path, &open),
            _ => open(&self.path),
        };
        let source = source.map_err(|error| failed(&error))?;
        if self.kind == ImportKind::Auto {
            let Some(detected) =
                rhizome_import::detect(&*source).map_err(|error| failed(&error))?
            else {
                let cause = rhizome_import::undetected_cause(&*source);
                let cause = cause.map_err(|error| failed(&error))?;
                let message = format!("cannot import {}: {cause}", self.path.display());
                return Err(
                    ApiError::new(Problem::IMPORT_SOURCE, message).hint("rhizome import --help")
                );
            };
            self.kind = kind_of(detected);
        }
        match self.kind {
            ImportKind::Takeout => takeout::rooted(&self.path, source).map_err(|it| failed(&it)),
            _ => Ok(source),
        }
    }

    fn open<'s>(&self, source: &'s dyn Source) -> Result<Import<'s>, ApiError> {
        let opened = Import::open(source, importer(self.kind), self.options.clone());
        opened.map_err(|error| match error {
            OpenError::Encoding { .. } | OpenError::Separator { .. } => {
                ApiError::from_error(Problem::USAGE, &error)
            }
            OpenError::TooManyEntries { .. } => ApiError::from_error(Problem::TOO_LARGE, &error),
            _ => ApiError::from_error(Problem::IMPORT_SOURCE, &error),
        })
    }

    /// Looks at everything; `progress` hears of it and may end it early.
    fn survey(
        import: &mut Import<'_>,
        progress: &mut dyn FnMut(Progress) -> ControlFlow<()>,
    ) -> Result<Survey, ApiError> {
        import.survey(progress).map_err(|error| match error {
            PlanError::Stopped => ApiError::from_error(Problem::INTERRUPTED, &error),
            _ => ApiError::from_error(Problem::TOO_LARGE, &error),
        })
    }

    /// Says what happens to everything that was looked at.
    fn decide(&self, survey: Survey, scope: &str, ledger: &Ledger) -> Result<Plan, ApiError> {
        let collection = self.collection.as_deref();
        let mut wrong = None;
        let existing = existing::read(self, ledger)?;
        let plan = survey.plan_with(scope, &ledger.earlier(collection), &existing, &mut |key| {
            let edited = ledger.is_edited(&self.identity, &key.document_id(), collection);
            edited.unwrap_or_else(|error| {
                wrong = Some(error);
                false
            })
        });
        wrong.map_or(Ok(plan), Err)
    }

    /// Where an item goes.
    fn collection_of(&self, own: &str) -> String {
        self.collection.clone().unwrap_or_else(|| own.to_owned())
    }

    fn plan(&mut self) -> Result<PlanAnswer, ApiError> {
        let source = self.source()?;
        let mut import = self.open(&*source)?;
        let survey = Self::survey(&mut import, &mut |_| ControlFlow::Continue(()))?;
        let (scope, ledger) = scope::find(self, &survey)?;
        let plan = self.decide(survey, &scope, &ledger)?;
        let totals = plan.totals;
        let mut losses = losses(plan.table_losses.iter().chain(&plan.losses), plan.losses_left_out);
        losses.splice(..0, surplus::warning(surplus::find(self, &*source, &plan, &ledger)?.len()));
        let files = takeout::Files::plan(self, &*source, &mut |_| ControlFlow::Continue(()))?;
        Ok(files.preview(PlanAnswer {
            kind: self.kind,
            path: self.path.display().to_string(),
            collection: self.collection_of(&plan.collection()),
            new: totals.new,
            updated: totals.update,
            unchanged: totals.same,
            attachments: totals.attachments,
            bytes: totals.bytes + totals.attachment_bytes,
            sample: self.sample(&mut import, &plan),
            losses,
            failed: plan.items.iter().filter_map(failure_of).take(LISTED_MAX).collect(),
            skipped: plan.items.iter().filter_map(skipped_of).take(LISTED_MAX).collect(),
            unlisted: unlisted(totals.skip, totals.fail),
            gone: totals.gone,
            other_kind: other_kind(&mut import, &plan),
            takeout: None,
        }))
    }

    fn sample(&self, import: &mut Import<'_>, plan: &Plan) -> Vec<SampleDocument> {
        let shown = |item: &PlannedItem| {
            let read = import.read_item(item).ok()?;
            let fields = json::to_json(&preview_value(&Field::Map(read.fields)));
            let mut fields = serde_json::from_str(&fields).ok()?;
            shorten(&mut fields);
            let path = format!("{}/{}", self.collection_of(&read.collection), read.id);
            Some(SampleDocument { path, source: item.path.clone(), fields })
        };
        let writes = plan.items.iter().filter(|item| item.action.writes());
        writes.take(plan.sample.len()).filter_map(shown).collect()
    }
}

struct Hook;

#[async_trait]
impl IdentityHook for Hook {
    /// This device was another one before it joined: what that imported was imported here.
    async fn documents_adopted(
        &self,
        identity: &Arc<Identity>,
        earlier: DeviceId,
    ) -> Result<(), ApiError> {
        let earlier = earlier.to_string();
        for mut row in ledger::batches(identity)? {
            if row.device == earlier {
                row.device = identity.handle.device().to_string();
                let note = Mutation::set(row.document()?, row.to_fields());
                let wait = writes::Wait::of(None, None);
                writes::write_own(
                    &**identity,
                    rhizome_request::DEFAULT_APP,
                    &Batch::new(vec![note]),
                    wait,
                )
                .await?;
            }
        }
        Ok(())
    }
}

fn importer(kind: ImportKind) -> Importer {
    Importer::named(kind.name())
        .expect("`auto` is resolved when the source is opened, and never stored")
}

fn kind_of(importer: Importer) -> ImportKind {
    let kind = ImportKind::ALL.into_iter().find(|kind| kind.name() == importer.name());
    kind.expect("every importer has a kind")
}

fn shorten(value: &mut serde_json::Value) {
    match value {
        serde_json::Value::String(text) => {
            if let Some((end, _)) = text.char_indices().nth(SAMPLE_TEXT_CHARACTERS) {
                text.truncate(end);
                text.push('…');
            }
        }
        serde_json::Value::Array(items) => items.iter_mut().for_each(shorten),
        serde_json::Value::Object(fields) => fields.values_mut().for_each(shorten),
        _ => {}
    }
}

/// What could not be taken over, by kind, and how much more there is.
fn losses<'a>(
    found: impl IntoIterator<Item = &'a rhizome_import::Loss>,
    left_out: u64,
) -> Vec<Loss> {
    let mut kinds: BTreeMap<String, Loss> = BTreeMap::new();
    for loss in found {
        let what = loss.what.to_string();
        let first = || Loss { what: what.clone(), count: 0, path: loss.path.clone() };
        kinds.entry(what.clone()).or_insert_with(first).count += 1;
    }
    let mut losses: Vec<Loss> = kinds.into_values().collect();
    losses.sort_by_key(|loss| std::cmp::Reverse(loss.count));
    losses.truncate(LISTED_MAX);
    if left_out > 0 {
        let what = "further warnings, not listed".to_owned();
        losses.push(Loss { what, count: left_out, path: String::new() });
    }
    losses
}

/// How many of so many skipped and failed items an answer has no room for, if any.
fn unlisted(skipped: u64, failed: u64) -> Option<Unlisted> {
    let beyond = |count: u64| count.saturating_sub(LISTED_MAX as u64);
    Some(Unlisted { skipped: beyond(skipped), failed: beyond(failed) })
        .filter(|unlisted| *unlisted != Unlisted::default())
}

/// What a source is instead, if nothing in it is what was said.
fn other_kind(import: &mut Import<'_>, plan: &Plan) -> Option<ImportKind> {
    let Totals { new, update, same, .. } = plan.totals;
    let is_known = |item: &PlannedItem| {
        use rhizome_import::SkipReason::{
            Edited, Exists, Older, Partial, Poorer, Trashed, UnappliedCancellation,
        };
        matches!(
            item.action,
            Action::Skip(
                Edited | Exists | Older | Partial | Poorer | Trashed | UnappliedCancellation
            )
        )
    };
    if new + update + same > 0 || plan.items.iter().any(is_known) {
        return None;
    }
    import.other_importer().map(kind_of)
}

fn failure_of(item: &PlannedItem) -> Option<Item> {
    match &item.action {
        Action::Fail(reason) => Some(Item { path: item.path.clone(), reason: reason.clone() }),
        _ => None,
    }
}

fn skipped_of(item: &PlannedItem) -> Option<Item> {
    match &item.action {
        Action::Skip(why) => Some(Item { path: item.path.clone(), reason: item.skipped_for(why) }),
        _ => None,
    }
}

/// The fields of a document as seen here.
fn fields_of(
    identity: &Identity,
    path: &rhizome_schema::DocPath,
) -> Result<Option<Arc<rhizome_schema::Fields>>, ApiError> {
    let documents = identity.handle.documents(rhizome_request::DEFAULT_APP);
    let found = documents.get(identity.handle.index(), path);
    let found = found.map_err(|error| api_error::documents(&error))?;
    Ok(found.map(|doc| Arc::clone(&doc.fields)))
}

/// Whether values of a document lost: to write it whole would settle that.
fn is_contested(identity: &Identity, path: &rhizome_schema::DocPath) -> Result<bool, ApiError> {
    let documents = identity.handle.documents(rhizome_request::DEFAULT_APP);
    let record = documents.record(identity.handle.index(), path);
    let record = record.map_err(|error| api_error::documents(&error))?;
    Ok(record.is_some_and(|record| !record.conflicts.is_empty()))
}

/// The texts, times and list lengths of a stored document, which determine an event's revision.
fn outline(fields: &rhizome_schema::Fields) -> rhizome_import::Fields {
    let field = |value: &Value| match value {
        Value::Text(text) => Field::text(text),
        Value::Timestamp(time) => Field::TimestampMicros(time.micros),
        Value::Array(items) => Field::List(vec![Field::Null; items.len()]),
        _ => Field::Null,
    };
    fields.iter().map(|(name, value)| (name.clone(), field(value))).collect()
}

/// By which it is seen whether a document is still what an import wrote.
fn fingerprint(fields: &rhizome_schema::Fields) -> String {
    let text = rhizome_schema::json::fields_to_json(fields);
    blake3::hash(text.as_bytes()).to_hex().to_string()
}
