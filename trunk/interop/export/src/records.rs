//! Contacts as vCard, events as iCalendar and bookmarks as browser HTML. Contacts and events get
//! the UIDs and calendars that DAV serves.

use super::attachments::Attachments;
use super::notes::value_of;
use super::target::{Target, unwritten};
use super::{DOCUMENTS, Exported, Observer, fields};
use rhizome_api::data::{ExportDocument, GetRequest};
use rhizome_api::format::counted;
use rhizome_api::{ApiError, DataGet};
use rhizome_home::client::Client;
use rhizome_import::served::{self, CALENDARS, Served, StoredCalendar};
use rhizome_import::{
    CalendarWriter, Field, Fields, Importer, bookmarks_html, disk_name, vcard_text, with_settings,
};
use rhizome_request::DEFAULT_APP;
use rhizome_schema::{BlobRef, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;

/// Each folder, the importer that reads it back, and its description.
pub(super) const FOLDERS: [(&str, &str, &str); 3] = [
    ("contacts", "contacts", "contacts as vCard"),
    ("calendars", "calendar", "events and tasks as iCalendar"),
    ("bookmarks", "bookmarks", "bookmarks as HTML that browsers import"),
];

/// The fields that decide a record's UID and calendar.
const KEYS: [&str; 5] = ["uid", "href", "calendar", "calendarId", "recurrenceId"];

/// The records being collected, by collection.
#[derive(Default)]
pub(super) struct Records {
    contacts: BTreeMap<String, Vec<Record>>,
    events: BTreeMap<String, Vec<Record>>,
    bookmarks: BTreeMap<String, Vec<Fields>>,
    calendars: Vec<StoredCalendar>,
    /// By calendar id.
    colors: BTreeMap<String, String>,
    /// The paths of the documents that their format cannot express.
    unfit: Vec<String>,
}

struct Record {
    document: ExportDocument,
    keys: rhizome_schema::Fields,
    /// Its position in its collection.
    position: usize,
    /// Whether a CSV file has it too.
    is_row: bool,
}

/// Returns the content of an attachment.
type Read<'a> = &'a dyn Fn(&Value) -> Option<Vec<u8>>;

/// Returns the content of a document's attachment number N.
type Numbered<'a> = &'a dyn Fn(usize) -> Option<Vec<u8>>;

impl Records {
    /// Keeps a document if it is a record or a calendar. `format` is that of its import.
    pub(super) fn add(
        &mut self,
        document: ExportDocument,
        format: Option<Importer>,
        is_row: bool,
    ) -> Result<(), ApiError> {
        let (collection, id) = document.path.rsplit_once('/').unwrap_or_default();
        let text = |name: &str| document.fields[name].as_str().filter(|it| !it.trim().is_empty());
        let native = match collection {
            _ if document.app != DEFAULT_APP => None,
            "contacts" => Some(Importer::Contacts),
            "events" => Some(Importer::Calendar),
            "bookmarks" => Some(Importer::Bookmarks),
            CALENDARS => {
                let name = text("name").unwrap_or_default().to_owned();
                self.calendars.push(StoredCalendar { created_ms: 0, id: id.to_owned(), name });
                self.colors.extend(text("color").map(|it| (id.to_owned(), it.to_owned())));
                None
            }
            _ => None,
        };
        let collection = collection.to_owned();
        let records = match format.or(native) {
            Some(Importer::Contacts) if is_contact(&document)? => {
                self.contacts.entry(collection).or_default()
            }
            Some(Importer::Calendar) => self.events.entry(collection).or_default(),
            Some(Importer::Bookmarks) if text("url").is_some() => {
                self.bookmarks.entry(collection).or_default().push(fields::of(&document)?.0);
                return Ok(());
            }
            other => {
                self.unfit.extend(other.filter(|_| !is_row).map(|_| document.path));
                return Ok(());
            }
        };
        let keys = KEYS.map(|name| (name.to_owned(), value_of(&document, name))).into();
        records.push(Record { document, keys, position: records.len(), is_row });
        Ok(())
    }

    /// Of calendars with one name, the oldest gets the events that state only the name.
    pub(super) async fn sort_calendars(&mut self, client: &Client) {
        let names = BTreeSet::from_iter(self.calendars.iter().map(|it| it.name.clone()));
        if names.len() < self.calendars.len() {
            for calendar in &mut self.calendars {
                let (app, path) =
                    (Some(DEFAULT_APP.to_owned()), format!("{CALENDARS}/{}", calendar.id));
                let found =
                    client.call::<DataGet>(&GetRequest { app, path, ..Default::default() }).await;
                calendar.created_ms =
                    found.ok().and_then(|it| it.0.document.created_ms).unwrap_or(0);
            }
        }
        self.calendars.sort();
    }

    /// Writes the files. All attachments must already be in `target`.
    pub(super) fn write(
        mut self,
        (target, attachments): (&mut Target, &Attachments),
        observer: &dyn Observer,
        done: &mut Exported,
    ) -> Result<(), ApiError> {
        let root = target.place("");
        let read = |value: &Value| {
            std::fs::read(root.join(attachments.file_of(&BlobRef::from_value(value).ok()?)?)).ok()
        };
        let mut write = |folder: &str, name: &str, text: &str| {
            let (mut file, name) = target.create(&format!("{folder}/{}", disk_name(name)))?;
            file.write_all(text.as_bytes()).map_err(|error| unwritten(name.as_ref(), &error))
        };
        for (collection, records) in std::mem::take(&mut self.contacts) {
            let mut cards = String::new();
            let added = self.each(with_uids(records, false), &read, &mut |_, fields, file| {
                vcard_text(fields, file).map(|card| cards += &card).is_some()
            })?;
            if added > 0 {
                write("contacts", &format!("{collection}.vcf"), &cards)?;
            }
            done.contacts += added;
        }
        for (collection, records) in std::mem::take(&mut self.events) {
            for Calendar { id, name, states_id, events } in self.by_calendar(records) {
                let mut writer = CalendarWriter::default();
                let added =
                    self.each(with_uids(events, true), &read, &mut |id, fields, file| {
                        writer.add(id, fields, file)
                    })?;
                let color = self.colors.get(&id).map(String::as_str);
                let text = writer.finish(name.as_deref());
                let text = with_settings(&text, states_id.then_some(&*id), color);
                if added > 0 {
                    let file = format!("{}.ics", name.as_ref().unwrap_or(&collection));
                    write("calendars", &file, &text)?;
                }
                done.events += added;
            }
        }
        for (collection, bookmarks) in &self.bookmarks {
            write("bookmarks", &format!("{collection}.html"), &bookmarks_html(bookmarks))?;
            done.bookmarks += bookmarks.len() as u64;
        }
        if let Some(first) = self.unfit.first() {
            let some = counted(self.unfit.len() as u64, "record is", "records are");
            let cause = "a contact needs a name or address, an event a start, a bookmark a URL";
            observer.warning(&format!("{some} only in {DOCUMENTS}, such as `{first}`: {cause}"));
        }
        Ok(())
    }

    /// Passes each record's id, fields and attachments to `add`. Returns how many it accepted.
    fn each(
        &mut self,
        records: Vec<(String, Record)>,
        read: Read<'_>,
        add: &mut dyn FnMut(&str, &Fields, Numbered<'_>) -> bool,
    ) -> Result<u64, ApiError> {
        let mut added = 0;
        for (uid, record) in records {
            let (document, (mut fields, _)) = (&record.document, fields::of(&record.document)?);
            // A very long text was stored as an attachment.
            for name in ["vcard", "note", "icalendar", "description"] {
                if let Some(text) = read(&value_of(document, name)) {
                    fields.insert(name.to_owned(), Field::text(String::from_utf8_lossy(&text)));
                }
            }
            let file = |index: usize| {
                let Value::Array(files) = value_of(document, "attachments") else { return None };
                let Value::Map(file) = files.get(index)? else { return None };
                read(file.get("content")?)
            };
            fields.insert("uid".to_owned(), Field::Text(uid));
            if add(record.id(), &fields, &file) {
                added += 1;
            } else if !record.is_row {
                self.unfit.push(document.path.clone());
            }
        }
        Ok(added)
    }

    fn by_calendar(&self, events: Vec<Record>) -> Vec<Calendar> {
        let mut by_id = BTreeMap::<String, Vec<Record>>::new();
        for related in served::by_uid(events).into_values() {
            for (id, events) in served::by_calendar(related, &self.calendars) {
                by_id.entry(id).or_default().extend(events);
            }
        }
        let mut counts = BTreeMap::<Option<String>, usize>::new();
        let mut calendars = Vec::new();
        for (id, events) in by_id {
            let stored = self.calendars.iter().find(|it| it.id == id && !it.name.is_empty());
            let own =
                events.iter().filter(|it| served::calendar_id(&it.keys, &self.calendars) == id);
            let in_events = own.filter_map(|it| served::text(&it.keys, "calendar")).next();
            let name = stored.map(|it| it.name.as_str()).or(in_events).map(str::to_owned);
            *counts.entry(name.clone()).or_default() += 1;
            calendars.push(Calendar { id, name, states_id: false, events });
        }
        for it in &mut calendars {
            let is_ambiguous =
                counts[&it.name] > 1 || (it.id == served::DEFAULT) != it.name.is_none();
            it.states_id = is_ambiguous && it.id != served::calendar_named(it.name.as_deref(), &[]);
        }
        calendars
    }
}

/// The content of one iCalendar file.
struct Calendar {
    id: String,
    name: Option<String>,
    /// Whether an import needs the id, because the name would lead to another calendar.
    states_id: bool,
    events: Vec<Record>,
}

impl Served for Record {
    fn id(&self) -> &str {
        self.document.path.rsplit('/').next().unwrap_or_default()
    }

    fn fields(&self) -> &rhizome_schema::Fields {
        &self.keys
    }
}

fn is_contact(document: &ExportDocument) -> Result<bool, ApiError> {
    let has = |name: &&str| document.fields.get(*name).is_some_and(|it| !it.is_null());
    Ok(["name", "vcard", "uid"].iter().any(has)
        || vcard_text(&fields::of(document)?.0, &|_| None).is_some())
}

/// The records of one address book or calendar with their UIDs, in their original order.
fn with_uids(records: Vec<Record>, are_events: bool) -> Vec<(String, Record)> {
    let mut all = Vec::new();
    for (wanted, related) in served::by_uid(records) {
        for (uid, records) in served::resources(&wanted, related, are_events) {
            all.extend(records.into_iter().map(|record| (uid.clone(), record)));
        }
    }
    all.sort_by_key(|(_, record)| record.position);
    all
}
