//! Writes the files of synced folders as plain files, for `export`, `folder restore --to` and
//! `pin extract`.

mod read_ahead;

use self::read_ahead::ReadAhead;
use super::target::{Renamed, Target, unwritten};
use super::{Exported, Observer, Stage, fields};
use crate::platform::{make_executable, make_link};
use data_encoding::{BASE64, HEXLOWER};
use rhizome_api::data::{ExportDocument, ExportEvent, ExportRequest, GetRequest};
use rhizome_api::files::{Entry, Kind, ListRequest, Page, ReadRequest};
use rhizome_api::import::Item;
use rhizome_api::{self as api, ApiError, Empty, Problem};
use rhizome_files::{
    APP, FOLDERS as FOLDER_DOCUMENTS, Folder, NOTES, PATH_BYTES_MAX, PRIVATE_NOTE, RelPath,
};
use rhizome_home::client::{Client, Next};
use rhizome_import::{disk_path, note_path, note_text};
use rhizome_request::DEFAULT_APP;
use serde::Serialize;
use sha2::{Digest, Sha256};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

/// The directory of an export that holds the folders.
pub(super) const FOLDERS: &str = "folders";

/// A file or directory to write.
pub struct Source {
    /// Its path and version.
    pub entry: Entry,
    /// The text of a vault's note, which has no current version to read.
    text: Option<String>,
    is_private: bool,
}

impl Source {
    /// The entries of a listing, of a history or of the trash.
    pub fn of_page(page: Page) -> impl Iterator<Item = Self> {
        let private = BTreeSet::from_iter(page.private);
        let source = move |entry: Entry| Self {
            is_private: private.contains(&entry.version),
            entry,
            text: None,
        };
        page.entries.into_iter().map(source)
    }

    /// An entry from `files.stat`, which does not say whether the version is private.
    ///
    /// # Errors
    ///
    /// Fails if the pod cannot read the version's document.
    pub async fn of_entry(client: &Client, folder: &str, entry: Entry) -> Result<Self, ApiError> {
        let path = format!("{FOLDER_DOCUMENTS}/{folder}/versions/{}", entry.version);
        let request = GetRequest { app: Some(APP.to_owned()), path, ..GetRequest::default() };
        let is_private = match client.call::<api::DataGet>(&request).await {
            // The versions of a vault's notes have no document.
            Err(error) if error.id == Problem::NOT_FOUND.id => false,
            found => found?.0.document.fields["private"] == true,
        };
        Ok(Self { entry, text: None, is_private })
    }
}

/// Receives the contents of a file, in order.
pub type Sink<'a> = dyn FnMut(&[u8]) -> Result<(), ApiError> + Send + 'a;

/// Where the contents of one folder's versions are read.
pub trait Contents {
    /// Passes the contents of a version to `sink`. The caller verifies them.
    fn read(
        &self,
        entry: &Entry,
        sink: &mut Sink<'_>,
    ) -> impl Future<Output = Result<(), ApiError>>;
}

/// The contents that a pod stores, or can fetch from its peers.
pub struct PodContents<'a> {
    /// The client of the folder's identity or space.
    pub client: &'a Client,
    /// The folder's id.
    pub folder: &'a str,
}

impl Contents for PodContents<'_> {
    async fn read(&self, entry: &Entry, sink: &mut Sink<'_>) -> Result<(), ApiError> {
        let mut next = Some(0);
        while let Some(offset) = next {
            let (folder, version) = (self.folder.to_owned(), entry.version.clone());
            let request = ReadRequest { folder, version, offset, length: None };
            let (part, _) = self.client.call::<api::FilesRead>(&request).await?;
            let bytes = BASE64.decode(part.data.as_bytes());
            sink(&bytes.map_err(|it| ApiError::from_error(Problem::POD_NOT_UNDERSTOOD, &it))?)?;
            next = part.next;
        }
        Ok(())
    }
}

/// What was written of one folder.
#[derive(Debug, Default, Serialize)]
pub struct Copied {
    /// The directory.
    pub to: String,
    /// The number of files and links.
    pub files: u64,
    /// Their size.
    pub bytes: u64,
    /// The files that could not be written.
    pub skipped: Vec<Item>,
    /// The files that got another name. An export lists them with its own.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub renamed: Vec<Renamed>,
}

impl Copied {
    /// The result if nothing fails.
    pub fn planned(sources: &[Source]) -> Self {
        let mut copied = Self::default();
        sources.iter().for_each(|source| copied.add(&source.entry));
        copied
    }

    fn add(&mut self, entry: &Entry) {
        self.files += u64::from(entry.kind != Kind::Directory);
        self.bytes = self.bytes.saturating_add(entry.bytes);
    }
}

/// Adds each folder of an identity or space to its export.
pub(super) async fn write(
    target: &mut Target,
    client: &Client,
    is_space: bool,
    observer: &dyn Observer,
    done: &mut Exported,
) -> Result<(), ApiError> {
    let folders = client.call::<api::FilesFolders>(&Empty {}).await?.0.folders;
    let mut copier = Copier::new(target, is_space);
    for folder in folders {
        let mut sources = list(client, &folder.id, "", None).await?;
        if folder.notes {
            add_notes(client, &folder.id, "", None, &mut sources).await?;
        }
        let to = copier.directory(&format!("{FOLDERS}/{}", folder.name))?;
        let contents = PodContents { client, folder: &folder.id };
        let copied = copier.write(&contents, &sources, &to, observer).await?;
        let missing = |it: &Item| Item { path: format!("{to}{}", it.path), ..it.clone() };
        done.missing.extend(copied.skipped.iter().map(missing));
        done.folders.push(Copied { to: to.trim_end_matches('/').to_owned(), ..copied });
    }
    copier.finish()?;
    done.renamed.append(&mut target.renamed);
    Ok(())
}

/// Every version below `path` that is current, or was at `at_ms`.
///
/// # Errors
///
/// Fails if the pod cannot list the folder or the path.
pub async fn list(
    client: &Client,
    folder: &str,
    path: &str,
    at_ms: Option<u64>,
) -> Result<Vec<Source>, ApiError> {
    let (folder, path, limit) = (folder.to_owned(), path.to_owned(), Some(10_000));
    let mut request = ListRequest { folder, path, recursive: true, at_ms, limit, after: None };
    let mut sources = Vec::new();
    loop {
        let (mut page, _) = client.call::<api::FilesList>(&request).await?;
        request.after = page.next.take();
        sources.extend(Source::of_page(page));
        if request.after.is_none() {
            return Ok(sources);
        }
    }
}

/// Adds the notes of the vault `folder` at or below `path`, unless a version has their path.
///
/// With `at_ms` it adds only notes that have not changed since, and returns those that have.
///
/// # Errors
///
/// Fails if the pod cannot read the notes.
pub async fn add_notes(
    client: &Client,
    folder: &str,
    path: &str,
    at_ms: Option<u64>,
    sources: &mut Vec<Source>,
) -> Result<Vec<Item>, ApiError> {
    let taken: BTreeSet<String> = sources.iter().map(|it| it.entry.path.clone()).collect();
    let (app, vault) = (Some(DEFAULT_APP.to_owned()), read_folder(client, folder).await?);
    let request = ExportRequest { app, collection: Some(NOTES.to_owned()) };
    let mut events = client.stream::<api::DataExport>(&request).await?;
    let mut changed = Vec::new();
    while let Next::Event(ExportEvent::Document(document)) = events.next().await? {
        let id = document.path.rsplit('/').next().unwrap_or_default();
        if !vault.holds_note(id, &stored_fields(&document.fields)?) {
            continue;
        }
        let Some(source) = note_file(&document)? else { continue };
        if !Path::new(&source.entry.path).starts_with(path) || taken.contains(&source.entry.path) {
            continue;
        }
        let Some(at_ms) = at_ms else {
            sources.push(source);
            continue;
        };
        let request = GetRequest { path: document.path, ..GetRequest::default() };
        let note = client.call::<api::DataGet>(&request).await?.0.document;
        if note.updated_ms.is_some_and(|updated_ms| updated_ms <= at_ms) {
            sources.push(source);
        } else if note.created_ms.is_none_or(|created_ms| created_ms <= at_ms) {
            let reason = "the note's text of that time can only be restored without --to";
            changed.push(Item { path: source.entry.path, reason: reason.to_owned() });
        }
    }
    Ok(changed)
}

async fn read_folder(client: &Client, folder: &str) -> Result<Folder, ApiError> {
    let path = format!("{FOLDER_DOCUMENTS}/{folder}");
    let request = GetRequest { app: Some(APP.to_owned()), path, ..GetRequest::default() };
    let fields = client.call::<api::DataGet>(&request).await?.0.document.fields;
    Folder::from_fields(folder, &stored_fields(&fields)?)
        .map_err(|error| ApiError::from_error(Problem::FORMAT, &error))
}

fn stored_fields(json: &serde_json::Value) -> Result<rhizome_schema::Fields, ApiError> {
    rhizome_schema::json::fields_from_tree(json)
        .map_err(|error| ApiError::from_error(Problem::FORMAT, &error))
}

/// The file that a vault has for a note, if it has one.
fn note_file(document: &ExportDocument) -> Result<Option<Source>, ApiError> {
    let (fields, _) = fields::of(document)?;
    let has_text = fields.get("body").is_some_and(|body| body.as_text().is_some());
    let is_markdown = |path: &RelPath| {
        Path::new(path.name()).extension().is_some_and(|it| it.eq_ignore_ascii_case("md"))
    };
    let path = note_path(&fields).and_then(|path| RelPath::parse(&path).ok());
    Ok(path.filter(|path| has_text && is_markdown(path) && !path.is_hidden()).map(|path| {
        let mark = if document.fields["byteOrderMark"] == true { "\u{feff}" } else { "" };
        let text = format!("{mark}{}", note_text(&fields, &[]));
        let entry = Entry { path: path.to_string(), bytes: text.len() as u64, ..Entry::default() };
        Source { entry, text: Some(text), is_private: document.fields[PRIVATE_NOTE] == true }
    }))
}

/// Writes files into a [`Target`], which never overwrites one.
///
/// Links are plain files that hold their targets until [`Copier::finish`], so that no path can
/// lead through one. They stay so in archives, on Windows, and if they come from a space.
pub struct Copier<'a> {
    target: &'a mut Target,
    /// Other people wrote the files: they get no hidden names, executable bits or links.
    is_space: bool,
    links: Vec<String>,
}

impl<'a> Copier<'a> {
    /// `is_space` says whether the files come from a shared space.
    pub const fn new(target: &'a mut Target, is_space: bool) -> Self {
        Self { target, is_space, links: Vec::new() }
    }

    /// Writes `sources` below `prefix`, which is empty or ends with `/`.
    ///
    /// # Errors
    ///
    /// Fails if the pod or the disk does. Other failures only skip a file.
    pub async fn write(
        &mut self,
        contents: &impl Contents,
        sources: &[Source],
        prefix: &str,
        observer: &dyn Observer,
    ) -> Result<Copied, ApiError> {
        let (progress, mut copied) = (observer.begin(Stage::Files), Copied::default());
        let mut contents = ReadAhead::new(contents);
        for (done, source) in sources.iter().enumerate() {
            contents.prepare(&sources[done..]).await;
            let (total, before) = (Some(sources.len() as u64), copied.bytes);
            let advance = |bytes| progress.set(done as u64, total, before.saturating_add(bytes));
            match self.write_one(&mut contents, source, prefix, advance).await {
                Ok(()) => copied.add(&source.entry),
                Err(error) if is_fatal(&error) => return Err(error),
                Err(error) => {
                    let reason = [vec![error.message], error.causes].concat().join(": ");
                    copied.skipped.push(Item { path: source.entry.path.clone(), reason });
                }
            }
            // Notes and directories await nothing else, so this is where they can be cancelled.
            tokio::task::yield_now().await;
        }
        Ok(copied)
    }

    /// Turns the placeholders into links. Nothing may be written below their paths afterwards.
    ///
    /// # Errors
    ///
    /// Fails if a placeholder cannot be read or replaced.
    pub fn finish(self) -> Result<(), ApiError> {
        for name in &self.links {
            let path = self.target.place(name);
            make_link(&path).map_err(|error| unwritten(name.as_ref(), &error))?;
        }
        Ok(())
    }

    async fn write_one(
        &mut self,
        contents: &mut ReadAhead<'_, impl Contents>,
        Source { entry, text, is_private }: &Source,
        prefix: &str,
        advance: impl Fn(u64) + Sync,
    ) -> Result<(), ApiError> {
        let path = RelPath::parse(&entry.path);
        let path = path.map_err(|error| ApiError::from_error(Problem::INVALID, &error))?;
        let path = format!("{prefix}{path}");
        if entry.kind == Kind::Directory {
            let name = self.directory(&path)?;
            if *is_private {
                self.target.make_private(&name);
            }
            return Ok(());
        }
        let (mut file, name) = self.target.create_as(&path, self.may_hide(&path))?;
        let failed = |error| unwritten(name.as_ref(), &error);
        let written = match text {
            Some(text) => file.write_all(text.as_bytes()).map_err(failed),
            None => download(contents, entry, &mut file, advance).await,
        };
        if let Err(error) = written {
            drop(file);
            fs::remove_file(self.target.place(&name)).map_err(failed)?;
            return Err(error);
        }
        // Some disks keep none of these attributes.
        if text.is_none() {
            let distance = Duration::from_millis(entry.mtime_ms.unsigned_abs());
            let time = match entry.mtime_ms {
                0.. => UNIX_EPOCH.checked_add(distance),
                _ => UNIX_EPOCH.checked_sub(distance),
            };
            drop(time.map(|time| file.set_modified(time)));
        }
        if *is_private {
            self.target.make_private(&name);
        }
        if entry.executable && !self.is_space {
            drop(make_executable(&file));
        }
        let may_link = !self.is_space && !self.target.is_archive();
        if entry.kind == Kind::Symlink && may_link && entry.bytes < PATH_BYTES_MAX as u64 {
            rhizome_home::platform::sync_file(&file).map_err(failed)?;
            self.links.push(name.clone());
        } else {
            self.target.sync_later(&name);
        }
        Ok(())
    }

    /// Creates a directory, and returns its path with a final `/`.
    ///
    /// # Errors
    ///
    /// Fails if the disk does.
    pub fn directory(&self, path: &str) -> Result<String, ApiError> {
        self.target.create_directory(path, self.may_hide(path))
    }

    /// Git would run what a `.git` directory configures, and sync does not write one by default.
    fn may_hide(&self, path: &str) -> bool {
        let has_git = |path: &str| path.split('/').any(|name| name.eq_ignore_ascii_case(".git"));
        !self.is_space && !has_git(path) && !has_git(&disk_path(path))
    }
}

/// Whether the remaining files would fail too.
fn is_fatal(error: &ApiError) -> bool {
    [Problem::POD_UNREACHABLE.id, Problem::DISK.id, Problem::ABORTED.id].contains(&&*error.id)
}

/// Reads a version's contents into `file`, and checks their hash.
async fn download(
    contents: &mut ReadAhead<'_, impl Contents>,
    entry: &Entry,
    file: &mut File,
    advance: impl Fn(u64) + Sync,
) -> Result<(), ApiError> {
    let (mut hash, mut written) = (Sha256::new(), 0);
    advance(0);
    let mut sink = |bytes: &[u8]| {
        file.write_all(bytes).map_err(|error| unwritten(entry.path.as_ref(), &error))?;
        hash.update(bytes);
        written += bytes.len() as u64;
        advance(written);
        Ok(())
    };
    contents.read(entry, &mut sink).await?;
    if HEXLOWER.encode(&hash.finalize()) == entry.sha256 {
        return Ok(());
    }
    Err(ApiError::new(Problem::DAMAGED, "the contents do not match the version's checksum"))
}

#[cfg(unix)]
#[cfg(test)]
mod tests {
    use super::*;
    use crate::observer::Silent;

    fn source(path: &str, kind: Kind, text: &str) -> Source {
        let entry = Entry { path: path.to_owned(), kind, executable: true, ..Entry::default() };
        Source { entry, text: Some(text.to_owned()), is_private: false }
    }

    /// Writes a link to the parent directory, and paths that try to leave through it.
    async fn copy_into(out: &Path, is_space: bool) -> Copied {
        let sources = [
            source("up", Kind::Symlink, ".."),
            source("up/escaped", Kind::File, "a"),
            source("../escaped", Kind::File, "b"),
            source(".git/config", Kind::File, "c"),
            source(".obsidian/app.json", Kind::File, "d"),
        ];
        let mut target = Target::within(out).unwrap();
        let mut copier = Copier::new(&mut target, is_space);
        let client = Client::new(out);
        let contents = PodContents { client: &client, folder: "" };
        let copied = copier.write(&contents, &sources, "", &Silent).await.unwrap();
        copier.finish().unwrap();
        target.finish(|_, _| Ok(())).await.unwrap();
        copied
    }

    #[tokio::test]
    async fn no_path_leaves_the_target_and_spaces_get_no_links_or_hidden_names() {
        use std::os::unix::fs::PermissionsExt;
        let dir = tempfile::tempdir().unwrap();
        for (is_space, settings) in [(false, ".obsidian/app.json"), (true, "_obsidian/app.json")] {
            let out = dir.path().join(is_space.to_string());
            let copied = copy_into(&out, is_space).await;
            assert_eq!((copied.files, copied.skipped[0].path.as_str()), (4, "../escaped"));
            assert!(!dir.path().join("escaped").exists());
            assert!(out.join("up_/escaped").is_file() && out.join("_git/config").is_file());
            assert_eq!(out.join("up").is_symlink(), !is_space);
            let mode = out.join(settings).metadata().unwrap().permissions().mode();
            assert_eq!(mode & 0o100 != 0, !is_space);
        }
    }
}
