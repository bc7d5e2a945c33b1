//! What imports know of themselves: documents `imports/<batch>` and `imports/<batch>/items/<id>`.

use super::{fields_of, fingerprint, importer, is_contested, outline};
use rhizome_api::ApiError;
use rhizome_api::import::{Batch as ApiBatch, ImportKind};
use rhizome_home::clock;
use rhizome_import::{
    Columns, ContentHash, DocumentId, Earlier, Importer, Known, MailKey, Provenance, Revision,
    body_hash, stored_value,
};
use rhizome_node::Identity;
use rhizome_node::identity::facts::Facts;
use rhizome_request::DEFAULT_APP;
use rhizome_request::walk::Walk;
use rhizome_schema::{CollectionPath, DocPath, Fields, Timestamp, Value};
use std::collections::BTreeMap;

/// Where batches are.
const BATCHES: &str = "imports";

/// One batch as it is stored.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct BatchRow {
    /// Its name.
    pub id: String,
    /// What the source was.
    pub kind: ImportKind,
    /// Where it was.
    pub path: String,
    /// On which device; empty in rows of earlier versions.
    pub device: String,
    /// What tells its documents from those of other sources.
    pub scope: String,
    /// Where documents went, if somebody said so.
    pub collection: Option<String>,
    /// The label of the encoding, if the user stated one.
    pub encoding: Option<String>,
    /// When it began.
    pub at_ms: u64,
    /// What orders it: that time, unless a batch known then says a later one.
    pub rank: u64,
    /// Documents that were new.
    pub imported: u64,
    /// Documents that were changed.
    pub updated: u64,
    /// Items that failed.
    pub failed: u64,
    /// Whether it came to its end.
    pub finished: bool,
    /// Whether it was taken back.
    pub undone: bool,
}

impl BatchRow {
    /// Its document.
    pub fn document(&self) -> Result<DocPath, ApiError> {
        batch_document(&self.id)
    }

    /// What is stored of it.
    pub fn to_fields(&self) -> Fields {
        let int = |count: u64| Value::Int(i64::try_from(count).unwrap_or(i64::MAX));
        let collection = self.collection.clone().map_or(Value::Null, Value::Text);
        let mut fields = Fields::from([
            ("at".to_owned(), Value::Timestamp(Timestamp::at_ms(self.at_ms))),
            ("collection".to_owned(), collection),
            ("failed".to_owned(), int(self.failed)),
            ("finished".to_owned(), Value::Bool(self.finished)),
            ("imported".to_owned(), int(self.imported)),
            ("kind".to_owned(), Value::Text(self.kind.name().to_owned())),
            ("device".to_owned(), Value::Text(self.device.clone())),
            ("path".to_owned(), Value::Text(self.path.clone())),
            ("rank".to_owned(), int(self.rank)),
            ("scope".to_owned(), Value::Text(self.scope.clone())),
            ("undone".to_owned(), Value::Bool(self.undone)),
            ("updated".to_owned(), int(self.updated)),
        ]);
        fields.extend(self.encoding.clone().map(|it| ("encoding".to_owned(), Value::Text(it))));
        fields
    }

    fn from_fields(id: &str, fields: &Fields) -> Option<Self> {
        let int = |name: &str| match fields.get(name) {
            Some(Value::Int(count)) => u64::try_from(*count).unwrap_or(0),
            _ => 0,
        };
        let flag = |name: &str| matches!(fields.get(name), Some(Value::Bool(true)));
        let word = text(fields, "kind")?;
        let Some(Value::Timestamp(at)) = fields.get("at") else { return None };
        let at_ms = u64::try_from(at.micros / 1_000).unwrap_or(0);
        Some(Self {
            id: id.to_owned(),
            kind: super::kind_of(Importer::named(word)?),
            path: text(fields, "path")?.to_owned(),
            device: text(fields, "device").unwrap_or_default().to_owned(),
            scope: text(fields, "scope").unwrap_or_default().to_owned(),
            collection: text(fields, "collection").map(str::to_owned),
            encoding: text(fields, "encoding").map(str::to_owned),
            at_ms,
            rank: int("rank").max(at_ms),
            imported: int("imported"),
            updated: int("updated"),
            failed: int("failed"),
            finished: flag("finished"),
            undone: flag("undone"),
        })
    }

    /// What it has in common with the other imports of its source into its collection.
    pub fn source(&self) -> String {
        let collection = self.collection.as_deref().unwrap_or_default();
        format!("{} {} {collection}", self.kind.name(), self.scope)
    }

    /// Whether it was imported on this device.
    pub fn is_here(&self, identity: &Identity) -> bool {
        self.device.is_empty() || self.device == identity.handle.device().to_string()
    }

    /// As the local API shows it.
    pub fn shown(self, facts: &Facts) -> ApiBatch {
        let device = self.device.parse().map(|device| facts.name(&device)).unwrap_or_default();
        ApiBatch {
            id: self.id,
            kind: self.kind,
            path: self.path,
            at_ms: self.at_ms,
            imported: self.imported,
            updated: self.updated,
            failed: self.failed,
            finished: self.finished,
            undone: self.undone,
            device,
        }
    }
}

/// The field `name`, if it is text.
pub fn text<'a>(fields: &'a Fields, name: &str) -> Option<&'a str> {
    match fields.get(name) {
        Some(Value::Text(text)) => Some(text),
        _ => None,
    }
}

/// The document of a batch; its name must be an id.
pub fn batch_document(id: &str) -> Result<DocPath, ApiError> {
    let path = rhizome_request::collection(BATCHES)?.doc(id);
    path.map_err(|error| rhizome_node::api_error::invalid(&error))
}

/// The collection of a batch's items.
pub fn items(batch: &DocPath) -> CollectionPath {
    batch.collection_below("items").expect("a short id below a path of two")
}

/// A batch that is stored.
pub fn batch(identity: &Identity, id: &str) -> Result<Option<BatchRow>, ApiError> {
    let fields = fields_of(identity, &batch_document(id)?)?;
    Ok(fields.and_then(|fields| BatchRow::from_fields(id, &fields)))
}

/// All batches.
pub fn batches(identity: &Identity) -> Result<Vec<BatchRow>, ApiError> {
    let mut rows = Vec::new();
    let collection = rhizome_request::collection(BATCHES)?;
    let walk = Walk::new(identity.handle.index(), DEFAULT_APP, Some(&collection), None);
    walk.each(|path, record| {
        let fields = record.value.unwrap_or_default();
        rows.extend(BatchRow::from_fields(path.id(), &fields));
        true
    })?;
    Ok(rows)
}

/// One item that an import wrote.
#[derive(Clone, Debug, PartialEq)]
pub struct ItemRow {
    /// The document it became.
    pub document: DocPath,
    /// Whether that was new.
    pub new: bool,
    /// What was written, to see whether somebody changed it since.
    pub fingerprint: String,
    /// What was there before, as JSON; for an update only.
    pub before: Option<String>,
}

impl ItemRow {
    /// What is stored of it, with what a later import looks for.
    pub fn to_fields(&self, provenance: &Provenance, batch: &str) -> Fields {
        let mut fields = match stored_value(&provenance.to_field(batch), &BTreeMap::new()) {
            Ok(Value::Map(fields)) => fields,
            _ => Fields::new(),
        };
        fields.extend(self.own_fields());
        fields
    }

    /// The fields that undo reads.
    pub fn own_fields(&self) -> Fields {
        let mut fields = Fields::new();
        fields.insert("document".to_owned(), Value::Text(self.document.as_str().to_owned()));
        fields.insert("new".to_owned(), Value::Bool(self.new));
        fields.insert("fingerprint".to_owned(), Value::Text(self.fingerprint.clone()));
        if let Some(before) = &self.before {
            fields.insert("before".to_owned(), Value::Text(before.clone()));
        }
        fields
    }

    fn from_fields(fields: &Fields) -> Option<Self> {
        Some(Self {
            document: DocPath::parse(text(fields, "document")?).ok()?,
            new: matches!(fields.get("new"), Some(Value::Bool(true))),
            fingerprint: text(fields, "fingerprint")?.to_owned(),
            before: text(fields, "before").map(str::to_owned),
        })
    }
}

/// One item of a batch, if it is noted.
pub fn item(identity: &Identity, note: &DocPath) -> Result<Option<ItemRow>, ApiError> {
    Ok(fields_of(identity, note)?.and_then(|fields| ItemRow::from_fields(&fields)))
}

/// The items of a batch, by their documents.
pub fn items_of(identity: &Identity, batch: &str) -> Result<Vec<(DocPath, ItemRow)>, ApiError> {
    let mut rows = Vec::new();
    let collection = items(&batch_document(batch)?);
    let walk = Walk::new(identity.handle.index(), DEFAULT_APP, Some(&collection), None);
    walk.each(|path, record| {
        let row = record.value.as_deref().and_then(ItemRow::from_fields);
        rows.extend(row.map(|row| (path, row)));
        true
    })?;
    Ok(rows)
}

/// How many documents and files a batch made, and how many it changed.
pub fn counts(identity: &Identity, batch: &str) -> Result<(u64, u64), ApiError> {
    let items = items_of(identity, batch)?;
    let new = items.iter().filter(|(_, item)| item.new).count() as u64;
    let (stored, moved) = super::takeout::counts(identity, batch)?;
    Ok((new + stored, items.len() as u64 - new + moved))
}

/// Everything that was imported from one source and is still there.
pub struct Ledger {
    importer: Importer,
    /// By the id of the item, which may be in several collections; the newest comes last.
    known: BTreeMap<String, Vec<Entry>>,
    columns: Columns,
    /// As [`rhizome_home::IdentityMeta::caught_up`].
    caught_up: BTreeMap<String, u64>,
}

/// What the last import of an item wrote.
struct Entry {
    /// What the item is called at its source.
    name: String,
    known: Known,
    /// For [`Earlier::bodies`].
    body: Option<ContentHash>,
    /// For [`Ledger::events`].
    event: Option<Box<Revision>>,
    /// For [`Ledger::mail`].
    mail: Option<MailKey>,
    /// That of its batch.
    rank: u64,
    document: DocPath,
    fingerprint: String,
    /// Whether it is where an import puts it that is told no collection.
    is_usual: bool,
}

impl Entry {
    /// Whether it is in a collection, or without one in the usual one.
    fn is_in(&self, collection: Option<&str>) -> bool {
        collection.map_or(self.is_usual, |wanted| self.document.collection().as_str() == wanted)
    }
}

impl Ledger {
    /// Reads what imports of this kind brought into `scope`.
    pub fn read(identity: &Identity, kind: ImportKind, scope: &str) -> Result<Self, ApiError> {
        let mut rows = batches(identity)?;
        // A Takeout batch shares its items with the importers that it delegates to.
        let own = importer(kind);
        let overlaps = |other: Importer| own.includes(other) || other.includes(own);
        rows.retain(|row| overlaps(importer(row.kind)) && row.scope == scope);
        rows.sort_by(|a, b| (a.rank, &a.id).cmp(&(b.rank, &b.id)));
        let caught_up = identity.home.meta()?.caught_up;
        let mut ledger =
            Self { importer: own, known: BTreeMap::new(), columns: Columns::default(), caught_up };
        for row in rows {
            let collection = items(&row.document()?);
            let walk = Walk::new(identity.handle.index(), DEFAULT_APP, Some(&collection), None);
            let mut added = Ok(());
            walk.each(|path, record| {
                added = ledger.add(identity, &row, path.id(), record.value.as_deref());
                added.is_ok()
            })?;
            added?;
        }
        Ok(ledger)
    }

    /// Adds one item of a batch, if its document is still there.
    fn add(
        &mut self,
        identity: &Identity,
        batch: &BatchRow,
        id: &str,
        fields: Option<&Fields>,
    ) -> Result<(), ApiError> {
        let Some(row) = fields.and_then(ItemRow::from_fields) else { return Ok(()) };
        let format = fields.and_then(|fields| Importer::named(text(fields, "source")?));
        let Some(format) = format.filter(|it| self.importer.includes(*it)) else { return Ok(()) };
        let Some(now) = fields_of(identity, &row.document)? else { return Ok(()) };
        let mut of_item = self.known.get(id).into_iter().flatten();
        let before = of_item.find(|before| before.document == row.document);
        // It was taken back, and its note has come again with an export.
        if batch.undone && before.is_some_and(|before| before.fingerprint == fingerprint(&now)) {
            return Ok(());
        }
        let is_here = batch.is_here(identity);
        let caught_up = || self.caught_up.get(&batch.source()).is_some_and(|it| batch.rank <= *it);
        let missed = before.map(|it| &it.known).filter(|_| !is_here && !caught_up());
        // Records state when they were edited; the time of a file may be that of a copy.
        let states_time = !format.is_scoped() && format != Importer::Notion;
        let since_ms = match (states_time, now.get("modifiedAt")) {
            (true, Some(Value::Timestamp(edited))) => Some(edited.micros / 1_000),
            _ if is_here => None,
            (_, changed) => newest_known(batch.at_ms, changed),
        };
        let attachments = match now.get("attachments") {
            Some(Value::Array(files)) if states_time => files.len() as u64,
            _ => 0,
        };
        let read = |fields: &Fields| {
            let content_hash = text(fields, "contentHash")?.parse::<ContentHash>().ok()?;
            let outdated = missed.map(|it| [&it.outdated[..], &[it.content_hash]].concat());
            let outdated = outdated.unwrap_or_default();
            let (batch, encoding) = (batch.id.clone(), batch.encoding.clone());
            let known = Known { content_hash, batch, since_ms, attachments, outdated, encoding };
            Some((text(fields, "originalId")?.to_owned(), known))
        };
        let Some((name, known)) = fields.and_then(read) else { return Ok(()) };
        let ItemRow { document, fingerprint, .. } = row;
        let is_usual = document.collection().as_str() == format.collection(&name);
        let body = text(&now, "body").filter(|_| format == Importer::Markdown).map(body_hash);
        let event =
            (format == Importer::Calendar).then(|| Box::new(Revision::of_event(&outline(&now))));
        let mail = (format == Importer::Mbox).then(|| MailKey::of(|it| text(&now, it))).flatten();
        let rank = batch.rank;
        let entry = Entry { name, known, body, event, mail, rank, document, fingerprint, is_usual };
        if format.is_tabular() {
            self.columns.add(&entry.name, now.keys().map(String::as_str));
        }
        let of_item = self.known.entry(id.to_owned()).or_default();
        of_item.retain(|before| before.document != entry.document);
        of_item.push(entry);
        Ok(())
    }

    /// What the last imports of all items wrote into a collection, or into the usual one.
    pub fn earlier(&self, collection: Option<&str>) -> Earlier {
        self.last_of(|entry| entry.is_in(collection))
    }

    /// The same, wherever it went.
    pub fn earlier_anywhere(&self) -> Earlier {
        self.last_of(|_| true)
    }

    fn last_of(&self, counts: impl Fn(&&Entry) -> bool) -> Earlier {
        let last = self.known.values().filter_map(|of_item| of_item.iter().rfind(&counts));
        let bodies =
            last.clone().filter_map(|entry| Some((entry.name.clone(), entry.body?))).collect();
        let items = last.map(|entry| (entry.name.clone(), entry.known.clone())).collect();
        Earlier { items, bodies, columns: self.columns.most() }
    }

    /// The revisions of the events among [`Self::earlier`].
    pub fn events(&self, collection: Option<&str>) -> BTreeMap<String, Revision> {
        let last =
            self.known.values().filter_map(|all| all.iter().rfind(|it| it.is_in(collection)));
        last.filter_map(|entry| Some((entry.name.clone(), *entry.event.clone()?))).collect()
    }

    /// The keys of the mail among [`Self::earlier`].
    pub fn mail(&self, collection: Option<&str>) -> BTreeMap<String, MailKey> {
        let last =
            self.known.values().filter_map(|all| all.iter().rfind(|it| it.is_in(collection)));
        last.filter_map(|entry| Some((entry.name.clone(), entry.mail.clone()?))).collect()
    }

    /// Whether an import wrote this document.
    pub fn contains(&self, document: &DocPath) -> bool {
        self.known.get(document.id()).into_iter().flatten().any(|it| it.document == *document)
    }

    /// Whether a later import than `batch` wrote a document.
    pub fn is_newer(&self, batch: &BatchRow, document: &DocPath) -> bool {
        let of_item = self.known.get(document.id()).into_iter().flatten();
        let mut last = of_item.filter(|entry| entry.document == *document);
        last.any(|entry| (entry.rank, &entry.known.batch) > (batch.rank, &batch.id))
    }

    /// Notes that the source of `batch` is as new here as all that other devices imported of it. If
    /// an item is as it once was from now on, somebody has changed it back.
    pub fn catch_up(&self, identity: &Identity, batch: &BatchRow) -> Result<(), ApiError> {
        let entries = || self.known.values().flatten();
        if entries().all(|entry| entry.known.outdated.is_empty()) {
            return Ok(());
        }
        let rank = entries().map(|entry| entry.rank).max().unwrap_or_default();
        Ok(identity.home.change_meta(|meta| meta.caught_up.extend([(batch.source(), rank)]))?)
    }

    /// Whether somebody changed what an import wrote, though that may have lost.
    pub fn is_edited(
        &self,
        identity: &Identity,
        id: &DocumentId,
        collection: Option<&str>,
    ) -> Result<bool, ApiError> {
        let Some((document, written)) = self.written(id, collection) else { return Ok(false) };
        let Some(now) = fields_of(identity, document)? else { return Ok(false) };
        Ok(fingerprint(&now) != written || is_contested(identity, document)?)
    }

    /// The path of an imported document, and its fingerprint as imported.
    pub fn written(&self, id: &DocumentId, collection: Option<&str>) -> Option<(&DocPath, &str)> {
        let entry = self.known.get(id.as_str())?.iter().find(|entry| entry.is_in(collection))?;
        Some((&entry.document, &entry.fingerprint))
    }
}

/// How new a file is at least that is newer than one which another device imported at `at_ms`, and
/// which says that it was `changed` then. The clock there may have been behind, or ahead.
/// Where all of it lies ahead, the clock here may be behind as well, and nothing is overwritten.
fn newest_known(at_ms: u64, changed: Option<&Value>) -> Option<i64> {
    let changed_ms = match changed {
        Some(Value::Timestamp(changed)) => u64::try_from(changed.micros / 1_000).ok(),
        _ => None,
    };
    let latest_ms = clock::now_ms() + clock::SKEW_MS_MAX;
    let times = std::iter::once(at_ms).chain(changed_ms);
    let past = times.clone().filter(|ms| *ms <= latest_ms).max();
    past.or(times.min()).and_then(|ms| i64::try_from(ms).ok())
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_schema::Timestamp;

    #[test]
    fn an_import_by_a_wrong_clock_counts_as_of_when_its_file_was_changed() {
        let (now_ms, year_ms) = (clock::now_ms(), 365 * 24 * 60 * 60 * 1_000);
        let changed_ms = i64::try_from(now_ms).unwrap() - 1_000;
        let changed = Value::Timestamp(Timestamp { micros: changed_ms * 1_000 });
        assert_eq!(newest_known(now_ms, Some(&changed)), Some(changed_ms + 1_000));
        for wrong_ms in [now_ms - year_ms, now_ms + year_ms] {
            assert_eq!(newest_known(wrong_ms, Some(&changed)), Some(changed_ms));
        }
        let ahead_ms = now_ms + year_ms;
        assert_eq!(newest_known(ahead_ms, None), i64::try_from(ahead_ms).ok());
    }
}
