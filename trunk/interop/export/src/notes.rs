//! Notes as Markdown files with what is attached to them, and the files of all other documents.

use super::Exported;
use super::attachments::Attachments;
use super::documents::Documents;
use super::fields;
use super::origins::Origins;
use super::target::{Target, unwritten};
use data_encoding::BASE64;
use rhizome_api::data::ExportDocument;
use rhizome_api::file::{Contents, InlineFile, SaveEvent, SaveRequest};
use rhizome_api::import::Item;
use rhizome_api::{ApiError, FileSave, Problem};
use rhizome_files::safe_path;
use rhizome_home::client::Next;
use rhizome_import::{Field, Fields, NOTE_BYTES_MAX, disk_name, note_name, note_path, note_text};
use rhizome_schema::{BlobRef, Value, json};
use std::collections::{BTreeSet, HashMap};
use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

/// The folder of notes, and the one of files that belong to none.
pub(super) const NOTES: &str = "notes";
pub(super) const FILES: &str = "files";

/// Where the pod puts the files of one document, until they have their places.
const ARRIVED: &str = "arrived";

/// Writes notes.
pub(super) struct Notes {
    pub(super) documents: Documents,
    pub(super) origins: Origins,
    /// The files that have their places. Many notes show one picture.
    placed: HashMap<String, Vec<BlobRef>>,
    /// Where each attachment went.
    pub(super) attachments: Attachments,
}

/// A file that the pod wrote or sent for a document.
struct Arrived {
    field: String,
    path: Option<String>,
    /// Only a name if there is `data`.
    file: PathBuf,
    data: Option<Vec<u8>>,
    contents: Option<Contents>,
}

impl Arrived {
    fn inline(file: InlineFile) -> Result<Self, ApiError> {
        let InlineFile { field, path, name, contents, data, .. } = file;
        let data = BASE64.decode(data.as_bytes());
        let data = data.map_err(|error| ApiError::from_error(Problem::INTERNAL, &error))?;
        Ok(Self { field, path, file: name.into(), data: Some(data), contents: Some(contents) })
    }
}

impl Notes {
    pub(super) fn new(documents: Documents, origins: Origins) -> Self {
        Self { documents, origins, placed: HashMap::new(), attachments: Attachments::default() }
    }

    /// The size of a document's attachments, if [`Self::write`] can use them inline.
    pub(super) fn wanted_bytes(&self, document: &ExportDocument) -> Result<Option<u64>, ApiError> {
        let (_, blobs) = fields::of(document)?;
        if blobs.is_empty() || BlobRef::from_value(&value_of(document, "body")).is_ok() {
            return Ok(None);
        }
        let vault = self.origins.vault(&document.app, &document.path);
        let shown = vault.map(|vault| shown(document, &format!("{NOTES}/{vault}")));
        let bytes = blobs.iter().map(|blob| blob.bytes).fold(0, u64::saturating_add);
        Ok(self.has_new(&blobs, &shown.unwrap_or_default()).then_some(bytes))
    }

    fn has_new(&self, blobs: &[BlobRef], shown: &[(String, BlobRef)]) -> bool {
        blobs.iter().any(|blob| !shown.iter().any(|(_, known)| known == blob))
            || shown.iter().any(|(path, blob)| !self.is_placed(path, blob))
    }

    /// Writes whatever a document is beside its line of JSON.
    pub(super) async fn write(
        &mut self,
        target: &mut Target,
        document: &ExportDocument,
        inline: Vec<InlineFile>,
        done: &mut Exported,
    ) -> Result<(), ApiError> {
        let (mut fields, blobs) = fields::of(document)?;
        let has = |name: &str| fields.get(name).is_some_and(|field| field.as_text().is_some());
        let long = BlobRef::from_value(&value_of(document, "body")).is_ok();
        let is_note = (has("body") || long) && (has("title") || note_path(&fields).is_some());
        if !is_note && blobs.is_empty() {
            return Ok(());
        }
        let folder = self.origins.folder(&document.app, &document.path).to_owned();
        let folder = format!("{}/{folder}", if is_note { NOTES } else { FILES });
        let shown = shown(document, &folder);
        let mut arrived = match self.has_new(&blobs, &shown) {
            true => self.fetch_all(target, document, &blobs, inline, done).await?,
            false => Vec::new(),
        };
        let body = arrived.iter().position(|one| is_note && one.field == "body");
        let body = body.map(|at| arrived.remove(at));
        let mut files = Vec::new();
        for one in arrived {
            let name = self.place(target, &folder, &one, &shown, is_note)?;
            done.files += u64::from(name.is_some());
            files.extend(name);
        }
        match (is_note, long, body) {
            (true, false, _) => note(target, &folder, &fields, &files, document)?,
            (true, true, Some(body)) => {
                let name = long_note(target, &folder, &mut fields, &files, document, &body.file)?;
                self.attachments.add(&name, body.contents.as_ref());
            }
            // It is among what is missing.
            _ => return clear(target),
        }
        done.notes += 1;
        clear(target)
    }

    /// Fetches the files of a document, and names it if one of `blobs` is not among them: the pod
    /// saves those that it has now.
    async fn fetch_all(
        &self,
        target: &Target,
        document: &ExportDocument,
        blobs: &[BlobRef],
        inline: Vec<InlineFile>,
        done: &mut Exported,
    ) -> Result<Vec<Arrived>, ApiError> {
        let named = done.missing.len();
        let arrived = match inline.is_empty() {
            true => self.fetch(target, document, done).await?,
            false => inline.into_iter().map(Arrived::inline).collect::<Result<_, _>>()?,
        };
        let contents = arrived.iter().filter_map(|one| one.contents.as_ref());
        let links: BTreeSet<&String> = contents.map(|contents| &contents.link).collect();
        let is_gone = |blob: &BlobRef| !links.contains(&blob.link.to_string());
        if done.missing.len() == named && blobs.iter().any(is_gone) {
            let reason = "edited during the export; an attachment was not saved".to_owned();
            done.missing.push(Item { path: document.path.clone(), reason });
        }
        Ok(arrived)
    }

    /// Asks the pod for the files of a document.
    async fn fetch(
        &self,
        target: &Target,
        document: &ExportDocument,
        done: &mut Exported,
    ) -> Result<Vec<Arrived>, ApiError> {
        let to = target.place(ARRIVED);
        let (app, path) = (Some(document.app.clone()), Some(document.path.clone()));
        let request = SaveRequest { app, path, to: to.display().to_string() };
        let mut events = self.documents.client(document).stream::<FileSave>(&request).await?;
        let mut arrived = Vec::new();
        loop {
            let next = match events.next().await {
                // The document is in the lines, and was deleted since.
                Err(error) if error.id == Problem::NOT_FOUND.id => {
                    let reason = "deleted during the export; attachments not saved".to_owned();
                    done.missing.push(Item { path: document.path.clone(), reason });
                    return Ok(arrived);
                }
                next => next?,
            };
            match next {
                Next::Event(SaveEvent::Saved { file, field, path, contents, .. }) => {
                    arrived.push(Arrived {
                        field,
                        path,
                        file: to.join(file),
                        data: None,
                        contents,
                    });
                }
                Next::Done(answer) => {
                    done.missing.extend(answer.missing);
                    return Ok(arrived);
                }
            }
        }
    }

    /// Whether this file was written for that path, if under another name.
    fn is_placed(&self, path: &str, blob: &BlobRef) -> bool {
        self.placed.get(path).is_some_and(|there| there.contains(blob))
    }

    /// Gives a file its place: where its note looks for it. Returns that, seen from the folder,
    /// unless the same file is there already.
    fn place(
        &mut self,
        target: &mut Target,
        folder: &str,
        one: &Arrived,
        shown: &[(String, BlobRef)],
        is_note: bool,
    ) -> Result<Option<String>, ApiError> {
        let name = one.file.file_name().unwrap_or_default().to_string_lossy();
        let wanted = match &one.path {
            Some(path) => format!("{folder}/{path}"),
            None if is_note => format!("{folder}/{FILES}/{name}"),
            None => format!("{folder}/{name}"),
        };
        let blob = shown.iter().find(|(path, _)| *path == wanted).map(|(_, blob)| blob);
        if blob.is_some_and(|blob| self.is_placed(&wanted, blob)) {
            return Ok(None);
        }
        let name = match &one.data {
            Some(data) => target.write(data, &wanted)?,
            None => target.take(&one.file, &wanted)?,
        };
        self.attachments.add(&name, one.contents.as_ref());
        if let Some(blob) = blob {
            self.placed.entry(wanted).or_default().push(blob.clone());
        }
        Ok(Some(name.strip_prefix(&format!("{folder}/")).unwrap_or(&name).to_owned()))
    }
}

pub(super) fn value_of(document: &ExportDocument, name: &str) -> Value {
    let value = document.fields.get(name).and_then(|value| json::from_tree(value).ok());
    value.unwrap_or(Value::Null)
}

/// What a note shows, and where that goes.
fn shown(document: &ExportDocument, folder: &str) -> Vec<(String, BlobRef)> {
    let Value::Array(items) = value_of(document, "attachments") else { return Vec::new() };
    let one = |item: &Value| {
        let Value::Map(item) = item else { return None };
        let Value::Text(path) = item.get("path")? else { return None };
        let path = format!("{folder}/{}", safe_path(path).ok()?);
        Some((path, BlobRef::from_value(item.get("content")?).ok()?))
    };
    items.iter().filter_map(one).collect()
}

/// Writes a note whose text is here.
fn note(
    target: &mut Target,
    folder: &str,
    fields: &Fields,
    files: &[String],
    document: &ExportDocument,
) -> Result<(), ApiError> {
    let (mut file, name) = target.create(&place_of(folder, fields, document))?;
    let written = file.write_all(note_text(fields, files).as_bytes());
    written.map_err(|error| unwritten(name.as_ref(), &error))?;
    date(&file, fields);
    Ok(())
}

/// Writes a note whose text no document has room for: the pod wrote it to `from`. Returns the file
/// that ends with that text.
fn long_note(
    target: &mut Target,
    folder: &str,
    fields: &mut Fields,
    files: &[String],
    document: &ExportDocument,
    from: &Path,
) -> Result<String, ApiError> {
    let failed = |error| unwritten(from, &error);
    let is_whole = note_path(fields).is_some();
    if !is_whole && fs::metadata(from).map_err(failed)?.len() <= NOTE_BYTES_MAX {
        let text = fs::read(from).map_err(failed)?;
        let text = String::from_utf8_lossy_owned(text);
        fields.insert("body".to_owned(), Field::Text(text));
        note(target, folder, fields, files, document)?;
        // The note has more around its text.
        return target.take(from, &format!("{FILES}/{}.txt", disk_name(id_of(document))));
    }
    let name = target.take(from, &place_of(folder, fields, document))?;
    let file = File::options().append(true).open(target.place(&name)).map_err(failed)?;
    date(&file, fields);
    Ok(name)
}

/// Where a note goes: where it was, else into its folder by its title.
fn place_of(folder: &str, fields: &Fields, document: &ExportDocument) -> String {
    if let Some(path) = note_path(fields) {
        return format!("{folder}/{path}");
    }
    let name = note_name(fields.get("title").and_then(Field::as_text), id_of(document));
    format!("{folder}/{name}")
}

fn id_of(document: &ExportDocument) -> &str {
    document.path.rsplit('/').next().unwrap_or_default()
}

/// Gives a file the time of its note: it is all that many a note says of its age.
fn date(file: &File, fields: &Fields) {
    let Some(Field::TimestampMicros(micros)) = fields.get("modifiedAt") else { return };
    if let Ok(micros) = u64::try_from(*micros) {
        // Some disks keep none; the note is there all the same.
        drop(file.set_modified(SystemTime::UNIX_EPOCH + Duration::from_micros(micros)));
    }
}

/// Removes what is left of the files of one document: the folders they came in.
fn clear(target: &Target) -> Result<(), ApiError> {
    let arrived = target.place(ARRIVED);
    match fs::remove_dir_all(&arrived) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(unwritten(&arrived, &error))
        }
        _ => Ok(()),
    }
}
