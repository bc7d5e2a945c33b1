//! Runs an import and collects what tests assert on.

use rhizome_import::{
    Action, ContentHash, Earlier, Existing, Field, Fields, Import, ImportedItem, Importer, Known,
    MailKey, MemorySource, Options, Plan, Revision, Source, ZipSource,
};
use serde_json::Value;

use crate::{folder, here};

pub struct Run {
    pub plan: Plan,
    pub items: Vec<ImportedItem>,
    /// Warnings and failures, one per line.
    pub report: String,
}

impl Run {
    pub fn new(source: &dyn Source, importer: Importer) -> Self {
        Self::with(source, importer, Options::default(), &Earlier::default())
    }

    /// Imports a case with the detected importer.
    pub fn auto(name: &str) -> Self {
        let source = case(name);
        Self::new(&*source, rhizome_import::detect(&*source).unwrap().unwrap())
    }

    pub fn with(
        source: &dyn Source,
        importer: Importer,
        options: Options,
        earlier: &Earlier,
    ) -> Self {
        Self::of(Import::open(source, importer, options).unwrap(), earlier, &Existing::default())
    }

    pub fn of(mut import: Import<'_>, earlier: &Earlier, existing: &Existing) -> Self {
        let survey = import.survey(&mut |_| std::ops::ControlFlow::Continue(())).unwrap();
        let plan = survey.plan_with("", earlier, existing, &mut |_| false);
        let writes = plan.items.iter().filter(|item| item.action.writes());
        let items = writes.map(|item| import.read_item(item).unwrap()).collect();
        let mut lines: Vec<_> =
            plan.table_losses.iter().chain(&plan.losses).map(|it| it.what.to_string()).collect();
        for item in &plan.items {
            if let Action::Fail(reason) = &item.action {
                lines.push(reason.clone());
            }
        }
        Self { plan, items, report: lines.join("\n") }
    }

    /// The counts of new, updated and unchanged items when `source` is imported after this run.
    pub fn then(&self, source: &dyn Source, importer: Importer) -> [u64; 3] {
        let totals = self.next(source, importer).plan.totals;
        [totals.new, totals.update, totals.same]
    }

    /// Imports `source` after this run.
    pub fn next(&self, source: &dyn Source, importer: Importer) -> Self {
        let (mut earlier, mut existing) = (Earlier::default(), Existing::default());
        self.note(&mut earlier, &mut existing);
        Self::of(Import::open(source, importer, Options::default()).unwrap(), &earlier, &existing)
    }

    /// Adds what this run wrote, as a pod would remember it.
    pub fn note(&self, earlier: &mut Earlier, existing: &mut Existing) {
        for ImportedItem { provenance, fields, .. } in &self.items {
            let name = || provenance.original_id.clone();
            earlier.items.insert(name(), known(provenance.content_hash));
            if provenance.importer == Importer::Calendar {
                existing.events.insert(name(), Revision::of_event(fields));
            }
            let key = MailKey::of(|field| fields.get(field)?.as_text());
            existing.mail.extend(key.map(|key| (name(), key)));
        }
    }

    /// The field `name` of each document.
    pub fn column(&self, name: &str) -> Value {
        self.items
            .iter()
            .map(|item| item.fields.get(name).map_or(Value::Null, Field::to_json))
            .collect()
    }

    pub fn attached(&self) -> Vec<&str> {
        let mut names: Vec<_> = self
            .items
            .iter()
            .flat_map(|item| &item.attachments)
            .map(|it| it.name.as_str())
            .collect();
        names.sort_unstable();
        names
    }

    pub fn identities(&self) -> Vec<(String, ContentHash)> {
        self.items.iter().map(|item| (item.id.to_string(), item.provenance.content_hash)).collect()
    }

    #[track_caller]
    pub fn reports(&self, text: &str) {
        assert!(self.report.contains(text), "{text:?} is not in {:?}", self.report);
    }
}

/// What a pod remembers of recorded items: a content hash each, alone or with the fields of mail.
pub fn recorded(items: &Value) -> (Earlier, Existing) {
    let (mut earlier, mut existing) = (Earlier::default(), Existing::default());
    for (id, item) in items.as_object().unwrap() {
        let hash = item.get("contentHash").unwrap_or(item).as_str().unwrap();
        earlier.items.insert(id.clone(), known(hash.parse().unwrap()));
        existing.mail.extend(MailKey::of(|it| item[it].as_str()).map(|key| (id.clone(), key)));
    }
    (earlier, existing)
}

pub fn known(content_hash: ContentHash) -> Known {
    Known {
        content_hash,
        batch: String::new(),
        since_ms: None,
        attachments: 0,
        outdated: Vec::new(),
        encoding: None,
    }
}

/// `fields` with the members of `changes`, in which null removes a field.
pub fn edited(fields: &Fields, changes: &Value) -> Fields {
    fn field(value: &Value) -> Field {
        match (value, value["$time"].as_i64()) {
            (_, Some(micros)) => Field::TimestampMicros(micros),
            (Value::Object(_), _) => Field::Map(edited(&Fields::new(), value)),
            (Value::Array(items), _) => Field::List(items.iter().map(field).collect()),
            (Value::Bool(flag), _) => Field::Bool(*flag),
            _ => value.as_str().map_or(Field::Null, Field::text),
        }
    }
    let changes = changes.as_object().unwrap().iter().map(|(name, it)| (name.clone(), field(it)));
    let mut fields: Fields = fields.clone().into_iter().chain(changes).collect();
    fields.retain(|_, value| *value != Field::Null);
    fields
}

pub fn file(name: &str, content: impl Into<Vec<u8>>) -> MemorySource {
    MemorySource::new().with(name, content)
}

pub fn case_bytes(name: &str) -> Vec<u8> {
    std::fs::read(here("tests/spec/cases").join(name)).unwrap()
}

pub fn case(name: &str) -> Box<dyn Source> {
    match name.rsplit_once('.') {
        None => Box::new(folder(&here("tests/spec/cases").join(name))),
        Some((_, "zip")) => {
            Box::new(ZipSource::open(std::io::Cursor::new(case_bytes(name))).unwrap())
        }
        Some(_) => Box::new(file(name, case_bytes(name))),
    }
}

pub fn sample(importer: Importer) -> MemorySource {
    folder(&here(&format!("tests/spec/import/{importer}/input")))
}

pub fn files(source: &dyn Source) -> Vec<(String, Vec<u8>)> {
    let mut files = Vec::new();
    source
        .entries(&mut |it| {
            files.push((it.path().to_owned(), source.read(it.path(), u64::MAX).unwrap()));
        })
        .unwrap();
    files
}

/// The sample with `change` applied to every file that holds items.
pub fn changed(importer: Importer, change: impl Fn(&str) -> Vec<u8>) -> MemorySource {
    files(&sample(importer)).into_iter().fold(MemorySource::new(), |source, (path, bytes)| {
        let is_attachment =
            path.ends_with(".svg") || importer == Importer::Notion && path.ends_with(".csv");
        source.with(
            &path,
            if is_attachment { bytes } else { change(std::str::from_utf8(&bytes).unwrap()) },
        )
    })
}

pub fn time(text: &str) -> Value {
    Field::TimestampMicros(text.parse::<jiff::Timestamp>().unwrap().as_microsecond()).to_json()
}
