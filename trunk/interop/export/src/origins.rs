//! Where documents were imported from: which notes belong to one vault, and which collections were
//! tables.

use rhizome_api::data::{ExportEvent, ExportRequest};
use rhizome_api::{ApiError, DataExport, Empty, ImportList};
use rhizome_home::client::{Client, Next};
use rhizome_import::{Column, Importer, disk_name};
use rhizome_request::DEFAULT_APP;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher};

/// Where imports note what they did; no documents of a person.
const IMPORTS: &str = "imports/";

/// What imports noted.
#[derive(Debug, Default)]
pub(super) struct Origins {
    /// The names of the imports.
    batches: BTreeSet<String>,
    /// The source of each note, by the hash of its path: there may be a million.
    notes: HashMap<u64, usize>,
    /// What sources are called here, each once.
    folders: Vec<String>,
    /// The sources by what imports call them.
    sources: BTreeMap<String, usize>,
    taken: BTreeSet<String>,
    /// By name in small letters, the last number that was put behind it.
    numbers: HashMap<String, u64>,
    /// The file name of each collection that was a table.
    tables: BTreeMap<String, String>,
    /// The columns of each collection that was a table, in source order.
    columns: BTreeMap<String, Vec<Column>>,
    /// The source order of rows and bookmarks, by the hash of their paths.
    positions: HashMap<u64, u64>,
    next_position: u64,
    /// The format of contacts, events and bookmarks, by the hash of the document's or its
    /// collection's path.
    formats: HashMap<u64, Importer>,
}

impl Origins {
    /// Reads them, the oldest first: what was imported again belongs to its newest source.
    pub(super) async fn read(client: &Client) -> Result<Self, ApiError> {
        let mut origins = Self::default();
        let batches = client.call::<ImportList>(&Empty {}).await?.0.batches;
        origins.batches.extend(batches.iter().map(|batch| batch.id.clone()));
        for batch in batches.iter().rev().filter(|batch| !batch.undone) {
            for (part, add) in
                [("items", Self::note as fn(&mut Self, &Value)), ("layout", Self::add_layout)]
            {
                let collection = Some(format!("{IMPORTS}{}/{part}", batch.id));
                let request = ExportRequest { app: Some(DEFAULT_APP.to_owned()), collection };
                let mut events = client.stream::<DataExport>(&request).await?;
                while let Next::Event(ExportEvent::Document(record)) = events.next().await? {
                    add(&mut origins, &record.fields);
                }
            }
        }
        Ok(origins)
    }

    /// Whether an import noted a document about itself. A person may have others beside those.
    pub(super) fn is_of_ledger(&self, app: &str, path: &str) -> bool {
        let batch = path.strip_prefix(IMPORTS).and_then(|rest| rest.split('/').next());
        app == DEFAULT_APP && batch.is_some_and(|batch| self.batches.contains(batch))
    }

    fn add_layout(&mut self, layout: &Value) {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let collection = text(&layout["collection"]);
        for id in text(&layout["ids"]).split(' ') {
            self.positions.insert(hash(&format!("{collection}/{id}")), self.next_position);
            self.next_position += 1;
        }
        let columns = layout["columns"].as_array().into_iter().flatten();
        self.columns.insert(
            collection,
            columns
                .map(|it| Column { name: text(&it["name"]), format: text(&it["format"]) })
                .collect(),
        );
    }

    /// The sort key that restores source order. Other documents come last.
    pub(super) fn position(&self, path: &str) -> u64 {
        self.positions.get(&hash(path)).copied().unwrap_or(u64::MAX)
    }

    pub(super) fn columns(&self, collection: &str) -> &[Column] {
        self.columns.get(collection).map_or(&[], Vec::as_slice)
    }

    /// The format of an imported contact, event or bookmark, or of a document added next to one.
    pub(super) fn format(&self, app: &str, path: &str) -> Option<Importer> {
        let (collection, _) =
            path.rsplit_once('/').filter(|_| app == DEFAULT_APP && !self.is_note(app, path))?;
        self.formats.get(&hash(path)).or(self.formats.get(&hash(collection))).copied()
    }

    /// Whether the document was imported as a contact, event or bookmark.
    pub(super) fn is_record(&self, path: &str) -> bool {
        self.formats.contains_key(&hash(path))
    }

    fn note(&mut self, item: &Value) {
        let text = |name: &str| item.get(name).and_then(Value::as_str).unwrap_or_default();
        let (document, id) = (text("document"), text("originalId"));
        let collection = document.rsplit_once('/').map_or("", |(collection, _)| collection);
        match Importer::named(text("source")) {
            Some(format @ (Importer::Contacts | Importer::Calendar | Importer::Bookmarks)) => {
                self.formats.extend([(hash(document), format), (hash(collection), format)]);
                return;
            }
            Some(Importer::Json | Importer::Mbox | Importer::Mastodon | Importer::Twitter) => {
                return;
            }
            // Albums and photo details.
            Some(Importer::Takeout) => return,
            _ => {}
        }
        if text("source") == "csv" {
            let end = ["#id=", "#row="].iter().filter_map(|mark| id.find(mark)).min();
            let file = id.get(..end.unwrap_or(id.len())).unwrap_or(id);
            let file = file.rsplit('/').next().unwrap_or(file);
            let file = match rhizome_import::split_sheet(file) {
                Some(_) => format!("{}.csv", Importer::Csv.collection(file)),
                None => file.to_owned(),
            };
            self.tables.insert(collection.to_owned(), file);
            return;
        }
        let key = format!("{}:{}", text("source"), text("scope"));
        let name = match text("source") {
            "keep" => "Keep",
            "evernote" => "Evernote",
            "notion" => "Notion",
            // A note that was imported by itself.
            _ => {
                let name = text("scope").rsplit('/').next().unwrap_or_default();
                name.strip_suffix(".md").or(name.strip_suffix(".json")).unwrap_or(name)
            }
        };
        let source = self.source(key, name);
        self.notes.insert(hash(document), source);
    }

    fn source(&mut self, key: String, name: &str) -> usize {
        if let Some(source) = self.sources.get(&key) {
            return *source;
        }
        let name = disk_name(name);
        let number = self.numbers.entry(name.to_lowercase()).or_insert(1);
        let others = std::iter::repeat_with(|| {
            *number += 1;
            format!("{name} ({number})")
        });
        let mut names = std::iter::once(name.clone()).chain(others);
        let free = names.find(|name| self.taken.insert(name.to_lowercase()));
        self.folders.push(free.unwrap_or(name));
        self.sources.insert(key, self.folders.len() - 1);
        self.folders.len() - 1
    }

    /// The folder for a note: that of its vault, else one for its collection.
    pub(super) fn folder(&mut self, app: &str, path: &str) -> &str {
        let known = self.notes.get(&hash(path)).filter(|_| app == DEFAULT_APP).copied();
        let source = known.unwrap_or_else(|| {
            let collection = path.rsplit_once('/').map_or(path, |(collection, _)| collection);
            let name = collection.rsplit('/').next().unwrap_or(collection);
            self.source(format!("{app}/{collection}"), name)
        });
        &self.folders[source]
    }

    /// The folder of a note's vault. Unlike [`Self::folder`], it reserves no name.
    pub(super) fn vault(&self, app: &str, path: &str) -> Option<&str> {
        let source = self.notes.get(&hash(path)).filter(|_| app == DEFAULT_APP)?;
        Some(&self.folders[*source])
    }

    /// Whether a document came in as a note, whatever else its collection holds.
    pub(super) fn is_note(&self, app: &str, path: &str) -> bool {
        app == DEFAULT_APP && self.notes.contains_key(&hash(path))
    }

    /// The name of the file that a collection came from, if it was a table.
    pub(super) fn table(&self, app: &str, collection: &str) -> Option<&str> {
        self.tables.get(collection).filter(|_| app == DEFAULT_APP).map(String::as_str)
    }
}

fn hash(path: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    path.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn vaults_of_one_name_stay_apart_and_tables_have_their_names_again() {
        let mut origins = Origins::default();
        for (document, source, scope, id) in [
            ("notes/a", "markdown", "device/notes", "a.md"),
            ("notes/b", "markdown", "device/work/notes", "a.md"),
            ("notes/c", "keep", "", "17"),
            ("people/d", "csv", "device/people (1).csv", "people (1).csv#id=#row=1"),
        ] {
            let from = json!({"source": source, "scope": scope, "originalId": id});
            let mut item = json!({"document": document});
            item.as_object_mut().unwrap().extend(from.as_object().unwrap().clone());
            origins.note(&item);
        }
        let folders = ["notes/a", "notes/b", "notes/c", "notes/d", "todos/e"]
            .map(|path| origins.folder(DEFAULT_APP, path).to_owned());
        assert_eq!(folders, ["notes", "notes (2)", "Keep", "notes (3)", "todos"]);
        assert_eq!(origins.table(DEFAULT_APP, "people"), Some("people (1).csv"));
        assert_eq!(origins.table("org.example.people", "people"), None);
    }
}
