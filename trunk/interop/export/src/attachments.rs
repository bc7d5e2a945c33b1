//! `attachments.jsonl`: which file of an export holds which attachment.
//!
//! A line of `documents.jsonl` refers to blocks that only its own pod has. With this list,
//! `rhizome data import` gives another pod the files, and the document new references.

use super::target::{Target, unwritten};
use rhizome_api::file::{Contents, FileEnd, MendAnswer, MendRequest, StoreRequest};
use rhizome_api::{ApiError, FileMend, FileStore, Problem};
use rhizome_home::client::{Client, absolute};
use rhizome_schema::{BLOB_KEY, BlobRef, json};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeSet;
use std::collections::btree_map::{BTreeMap, Entry};
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Write};
use std::path::{Component, Path, PathBuf};

/// Its name.
pub(super) const NAME: &str = "attachments.jsonl";

/// Files of one request: it holds so many of the longest paths.
const OFFERED_AT_ONCE: usize = 1_000;

/// One attachment.
#[derive(Deserialize, Serialize)]
struct Line {
    /// Below the folder of the list.
    file: String,
    #[serde(flatten)]
    contents: Contents,
}

/// The list.
#[derive(Default)]
pub struct Attachments {
    folder: PathBuf,
    by_link: BTreeMap<String, Line>,
    /// What the pod made of each reference. Many notes show one picture.
    stored: BTreeMap<String, Value>,
    /// Files of documents that the pod has, and how many bytes at their ends are the contents.
    left: BTreeSet<(String, u64)>,
}

impl Attachments {
    /// Notes a file. Of several with the same contents, the first will do.
    pub(super) fn add(&mut self, file: &str, contents: Option<&Contents>) {
        if let Some(contents) = contents {
            let line = Line { file: file.to_owned(), contents: contents.clone() };
            self.by_link.entry(contents.link.clone()).or_insert(line);
        }
    }

    /// The exported file that holds `blob`.
    pub(super) fn file_of(&self, blob: &BlobRef) -> Option<&str> {
        self.by_link.get(&blob.link.to_string()).map(|line| line.file.as_str())
    }

    /// Writes it, unless it is empty.
    pub(super) fn write(&self, target: &mut Target) -> Result<(), ApiError> {
        if self.by_link.is_empty() {
            return Ok(());
        }
        let write = |mut file: BufWriter<File>| {
            for line in self.by_link.values() {
                writeln!(file, "{}", serde_json::to_string(line)?)?;
            }
            rhizome_home::platform::sync_file(&file.into_inner()?)
        };
        let file = BufWriter::new(target.create(NAME)?.0);
        write(file).map_err(|error: io::Error| unwritten(NAME.as_ref(), &error))
    }

    /// The list that lies beside a file of documents; empty if there is none. Lines of another kind
    /// are left out: the documents that lack them are named.
    ///
    /// # Errors
    ///
    /// Fails if the list exists but cannot be read.
    pub fn beside(documents: &Path) -> Result<Self, ApiError> {
        let path = PathBuf::from(absolute(documents)?).with_file_name(NAME);
        let unread = |error: io::Error| {
            let message = format!("cannot read {}", path.display());
            ApiError::new(Problem::LOCAL_FILE, message).caused_by(&error)
        };
        let mut list = Self { folder: path.with_file_name(""), ..Self::default() };
        if !path.is_file() {
            return Ok(list);
        }
        for line in BufReader::new(File::open(&path).map_err(unread)?).split(b'\n') {
            let Ok(line) = serde_json::from_slice::<Line>(&line.map_err(unread)?) else { continue };
            if is_within(&list.folder, Path::new(&line.file)) {
                list.add(&line.file, Some(&line.contents));
            }
        }
        Ok(list)
    }

    /// Notes the files that a document refers to of which the pod has one already.
    pub fn note_left(&mut self, fields: &mut Value) {
        for (blob, _) in references(fields) {
            if let Some(line) = self.by_link.get(&blob.link.to_string()) {
                self.left.insert((line.file.clone(), blob.bytes));
            }
        }
    }

    /// Has the pod look among those for attachments that it lacks. Nothing if it lacks none.
    ///
    /// # Errors
    ///
    /// Fails if the pod rejects the request.
    pub async fn mend(&self, client: &Client) -> Result<Option<MendAnswer>, ApiError> {
        let end = |(file, bytes): &(String, u64)| {
            Ok(FileEnd { from: absolute(&self.folder.join(file))?, bytes: *bytes })
        };
        let files = self.left.iter().map(end).collect::<Result<Vec<_>, ApiError>>()?;
        let mut all = MendAnswer::default();
        for files in files.chunks(OFFERED_AT_ONCE) {
            let (answer, _) = client.call::<FileMend>(&MendRequest { files: files.into() }).await?;
            all = MendAnswer { mended: all.mended + answer.mended, ..answer };
            if all.missing == 0 {
                break;
            }
        }
        Ok(Some(all).filter(|all| *all != MendAnswer::default()))
    }

    /// Has the pod store the files that fields refer to, and puts its references in place of those.
    /// Returns whether there were any.
    ///
    /// # Errors
    ///
    /// Fails if the pod cannot store a file.
    pub async fn bring(&mut self, client: &Client, fields: &mut Value) -> Result<bool, ApiError> {
        let mut any = false;
        for (blob, place) in references(fields) {
            let Some(line) = self.by_link.get(&blob.link.to_string()) else { continue };
            let request = StoreRequest {
                from: absolute(&self.folder.join(&line.file))?,
                bytes: blob.bytes,
                sha256: line.contents.sha256.clone(),
                media_type: blob.media_type,
                name: blob.name,
            };
            *place = match self.stored.entry(place.to_string()) {
                Entry::Occupied(known) => known.get().clone(),
                Entry::Vacant(new) => {
                    new.insert(client.call::<FileStore>(&request).await?.0.reference).clone()
                }
            };
            any = true;
        }
        Ok(any)
    }

    /// Whether fields would be those that are `here` once their attachments were brought. A pod
    /// seals equal contents alike until its keys change, so mostly nothing is stored twice for it.
    pub async fn make_equal(&mut self, client: &Client, fields: &Value, here: &Value) -> bool {
        let mut brought = fields.clone();
        look_alike(fields, here)
            && self.bring(client, &mut brought).await.is_ok()
            && brought == *here
    }
}

/// Whether a path stays in a folder: the list may be a stranger's.
fn is_within(folder: &Path, file: &Path) -> bool {
    let mut parts = file.ancestors().filter(|part| !part.as_os_str().is_empty());
    file.components().all(|part| matches!(part, Component::Normal(_)))
        && !parts.any(|part| folder.join(part).is_symlink())
}

/// Whether fields are equal but for the links and keys of their attachments.
fn look_alike(one: &Value, other: &Value) -> bool {
    let unsealed = |mut fields: Value| {
        for (blob, place) in references(&mut fields) {
            *place = serde_json::json!({ BLOB_KEY: [blob.bytes, blob.media_type, blob.name] });
        }
        fields
    };
    unsealed(one.clone()) == unsealed(other.clone())
}

/// Each reference to an attachment, and where it stands.
fn references(value: &mut Value) -> Vec<(BlobRef, &mut Value)> {
    let reference = value.get(BLOB_KEY).and_then(|_| json::from_tree(value).ok());
    match (reference.and_then(|reference| BlobRef::from_value(&reference).ok()), value) {
        (Some(blob), place) => vec![(blob, place)],
        (None, Value::Array(items)) => items.iter_mut().flat_map(references).collect(),
        (None, Value::Object(fields)) => fields.values_mut().flat_map(references).collect(),
        (None, _) => Vec::new(),
    }
}

#[cfg(unix)]
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_leads_to_no_file_outside_of_its_folder() {
        let dir = tempfile::tempdir().unwrap();
        std::os::unix::fs::symlink("..", dir.path().join("up")).unwrap();
        let within = ["a/b", "../b", "/b", "up/b"].map(|file| is_within(dir.path(), file.as_ref()));
        assert_eq!(within, [true, false, false, false]);
    }
}
