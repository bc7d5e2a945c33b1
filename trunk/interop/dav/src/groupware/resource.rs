//! The documents of one UID as a vCard or iCalendar resource.

use super::digest;
use super::failure::Result;
use super::layout::Delta;
use super::target::{DEFAULT, Kind};
use rhizome_import::served::{self, Served};
use rhizome_import::{CalendarWriter, Field, vcard_text};
use rhizome_lines::{import_fields, original};
use rhizome_schema::{BlobRef, DocPath, Fields, Value};
use std::sync::Arc;

pub(super) use original::{CALENDAR, CALENDAR_ID, HREF, LAYOUT, ORIGINAL, PLACEMENT};
pub(super) use served::{StoredCalendar, text};

/// The texts that are attachments when they are very long.
pub(super) const LONG_TEXTS: [&str; 4] = ["vcard", "note", "icalendar", "description"];

const ORIGINAL_VERSION: i64 = 1;
const LAYOUT_VERSION: i64 = 1;

/// Returns the content of an attachment.
pub(super) type Load<'a> = &'a dyn Fn(&BlobRef) -> Result<Vec<u8>>;

#[derive(Clone, Debug)]
pub(super) struct Document {
    pub path: DocPath,
    pub fields: Arc<Fields>,
}

#[derive(Debug)]
pub(super) struct Resource {
    pub kind: Kind,
    pub uid: String,
    /// Sorted by recurrence id, so a series comes before its exceptions.
    pub documents: Vec<Document>,
}

/// What a listing says about a resource's content.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct Version {
    /// Without quotes.
    pub etag: String,
    /// Unknown if it would take reading attachments.
    pub bytes: Option<u64>,
}

impl Document {
    pub fn text(&self, name: &str) -> Option<&str> {
        text(&self.fields, name)
    }

    /// A document from the console has no UID, and uses its id.
    pub fn uid(&self) -> &str {
        self.wanted_uid()
    }

    /// The id of its address book or calendar.
    pub fn collection(&self, kind: Kind, calendars: &[StoredCalendar]) -> String {
        kind.pick(DEFAULT.to_owned(), served::calendar_id(&self.fields, calendars))
    }
}

impl Served for Document {
    fn id(&self) -> &str {
        self.path.id()
    }

    fn fields(&self) -> &Fields {
        &self.fields
    }
}

impl Resource {
    pub fn new(kind: Kind, uid: &str, mut documents: Vec<Document>) -> Self {
        documents.sort_by_key(|it| recurrence_id(&it.fields));
        Self { kind, uid: uid.to_owned(), documents }
    }

    /// `None` if the documents are not contacts or events. Reads no attachment, so that a listing
    /// is complete on a device that lacks one: its link stands in for its content.
    pub fn version(&self) -> Option<Version> {
        if let Some((content, etag)) = self.original() {
            let bytes = match content {
                Value::Text(text) => Some(self.served_bytes(text) as u64),
                other => BlobRef::from_value(other).ok().map(|blob| blob.bytes),
            };
            return Some(Version { etag: etag.to_owned(), bytes });
        }
        let (text, mut blobs) = (self.outline()?, Vec::new());
        if let Some((_, version)) = self.layout(|| Some(digest(&text))) {
            return Some(version);
        }
        let fields = self.documents.iter().flat_map(|it| it.fields.iter());
        fields
            .filter(|it| it.0 != ORIGINAL && it.0 != LAYOUT)
            .for_each(|it| BlobRef::gather(it.1, &mut blobs));
        let bytes = blobs.is_empty().then_some(text.len() as u64);
        let etag = digest(blobs.iter().fold(text, |text, blob| text + &blob.link.to_string()));
        Some(Version { etag, bytes })
    }

    /// The bytes of the last PUT or, after any other edit, text generated from the fields.
    pub fn content(&self, load: Load<'_>) -> Result<Option<String>> {
        match self.original() {
            Some((Value::Text(text), _)) => Ok(Some(text.clone())),
            Some((blob, _)) => load_text(blob, load),
            None => self.generate(load)?.map(|text| self.as_uploaded(text, load)).transpose(),
        }
    }

    /// The generated text, with links in place of the contents of attachments.
    pub fn outline(&self) -> Option<String> {
        self.generate(&|blob| Ok(blob.link.to_string().into_bytes())).ok()?
    }

    /// The value of `davLayout` for these documents, if they were read from `uploaded`. `store`
    /// turns the encoded delta into a value.
    pub fn layout_field(
        &self,
        uploaded: &str,
        load: Load<'_>,
        store: impl FnOnce(Vec<u8>) -> Result<Value>,
    ) -> Result<Value> {
        let delta = Delta::between(&self.generate(load)?.unwrap_or_default(), uploaded);
        let entries = [
            ("v", Value::Int(LAYOUT_VERSION)),
            ("source", Value::Text(digest(self.outline().unwrap_or_default()))),
            ("delta", store(rhizome_block::encode(&delta).expect("texts and numbers encode"))?),
            ("etag", Value::Text(digest(uploaded))),
            ("bytes", Value::Int(self.served_bytes(uploaded).try_into().unwrap_or(i64::MAX))),
        ];
        Ok(Value::Map(entries.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()))
    }

    /// An uploaded text with the time zones that it uses but does not define. `None` if it lacks
    /// none.
    pub fn completed(kind: Kind, uploaded: &str) -> Option<String> {
        (kind == Kind::Events).then(|| rhizome_import::define_zones(uploaded))?
    }

    fn served_bytes(&self, uploaded: &str) -> usize {
        Self::completed(self.kind, uploaded).map_or(uploaded.len(), |text| text.len())
    }

    /// The delta and the version of the last PUT, if `source` shows no change since.
    fn layout(&self, source: impl FnOnce() -> Option<String>) -> Option<(&Value, Version)> {
        let Value::Map(layout) = self.documents.first()?.fields.get(LAYOUT)? else { return None };
        let (etag, Value::Int(bytes)) = (text(layout, "etag")?, layout.get("bytes")?) else {
            return None;
        };
        let is_current = layout.get("v") == Some(&Value::Int(LAYOUT_VERSION))
            && etag.bytes().all(|it| it.is_ascii_hexdigit())
            && text(layout, "source")? == source()?;
        let version = Version { etag: etag.to_owned(), bytes: u64::try_from(*bytes).ok() };
        is_current.then_some((layout.get("delta")?, version))
    }

    fn as_uploaded(&self, generated: String, load: Load<'_>) -> Result<String> {
        let Some((delta, version)) = self.layout(|| self.outline().map(digest)) else {
            return Ok(generated);
        };
        let encoded = match (delta, BlobRef::from_value(delta)) {
            (Value::Bytes(bytes), _) => bytes.clone(),
            (_, Ok(blob)) => load(&blob)?,
            _ => return Ok(generated),
        };
        let delta = rhizome_block::decode::<Delta>(&encoded).ok();
        Ok(delta.and_then(|it| it.apply(&generated, &version.etag)).unwrap_or(generated))
    }

    /// The content and ETag of a PUT to an earlier release, unless a field has changed since.
    fn original(&self) -> Option<(&Value, &str)> {
        let Value::Map(original) = self.documents.first()?.fields.get(ORIGINAL)? else {
            return None;
        };
        let (content, etag) = (original.get("content")?, text(original, "etag")?);
        let is_intact = match content {
            Value::Text(text) => digest(text) == etag,
            blob => {
                BlobRef::from_value(blob).is_ok() && etag.bytes().all(|it| it.is_ascii_hexdigit())
            }
        };
        let is_current = original.get("v") == Some(&Value::Int(ORIGINAL_VERSION))
            && text(original, "hash")? == self.hash(etag);
        (is_intact && is_current).then_some((content, etag))
    }

    fn hash(&self, etag: &str) -> String {
        original::hash(etag, &self.uid, self.documents.iter().map(|it| &*it.fields))
    }

    fn generate(&self, load: Load<'_>) -> Result<Option<String>> {
        let (mut calendar, mut is_event) = (CalendarWriter::default(), false);
        for document in &self.documents {
            let mut fields = import_fields(&document.fields);
            fields.insert("uid".to_owned(), Field::text(&*self.uid));
            for name in LONG_TEXTS {
                let text = document.fields.get(name).map(|it| load_text(it, load)).transpose()?;
                fields.extend(text.flatten().map(|text| (name.to_owned(), Field::Text(text))));
            }
            let files = attachments(&document.fields, load)?;
            let file = |index: usize| files.get(index).cloned().flatten();
            match self.kind {
                Kind::Contacts => return Ok(vcard_text(&fields, &file)),
                Kind::Events => is_event |= calendar.add(document.path.id(), &fields, &file),
            }
        }
        let first = self.documents.first().filter(|_| is_event);
        Ok(first.map(|first| super::calendar_lines::restore(calendar.finish(None), &first.fields)))
    }
}

pub(super) fn recurrence_id(fields: &Fields) -> Option<i64> {
    match fields.get("recurrenceId")? {
        Value::Timestamp(at) => Some(at.micros),
        _ => None,
    }
}

/// `None` if `value` is not an attachment.
fn load_text(value: &Value, load: Load<'_>) -> Result<Option<String>> {
    let Ok(blob) = BlobRef::from_value(value) else { return Ok(None) };
    Ok(Some(String::from_utf8_lossy_owned(load(&blob)?)))
}

fn attachments(fields: &Fields, load: Load<'_>) -> Result<Vec<Option<Vec<u8>>>> {
    let Some(Value::Array(files)) = fields.get("attachments") else { return Ok(Vec::new()) };
    let blob = |file: &Value| match file {
        Value::Map(file) => BlobRef::from_value(file.get("content")?).ok(),
        _ => None,
    };
    files.iter().map(|file| blob(file).as_ref().map(load).transpose()).collect()
}
