//! Backups in a folder. Each is a complete tree, whose unchanged files are hard links.

use super::manifest::{Entry, Hashing, Manifest, damaged};
use super::store::{Draft, Store, Writing, suspect_marker};
use super::{PREFIX, destination, failed, names, remove};
use crate::platform::create_private;
use rhizome_api::{ApiError, Problem};
use rhizome_store::{create_private_folder, sync_folder, write_private};
use std::fs::{self, File, TryLockError};
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};

pub(super) const MANIFEST: &str = "manifest.json";
pub(super) const DATA: &str = "data";
pub(super) const LOCK: &str = ".rhizome-lock";

/// Holds a copy until it is complete. The next run deletes what an interrupted one left there.
pub(super) const UNFINISHED: &str = ".rhizome-unfinished";

const BUFFER_BYTES: usize = 256 << 10;

pub(super) struct Backups {
    folder: PathBuf,
    names: Vec<String>,
}

impl Backups {
    /// If `folder` is itself a backup, that is the only one, and its name is empty.
    pub(super) fn open(folder: &Path) -> Result<Self, ApiError> {
        match folder.join(MANIFEST).exists() {
            true => Ok(Self { folder: folder.to_owned(), names: vec![String::new()] }),
            false => Self::inside(folder),
        }
    }

    pub(super) fn inside(folder: &Path) -> Result<Self, ApiError> {
        let mut names = names(folder).map_err(failed("read", folder))?;
        names.retain(|name| name.starts_with(PREFIX) && folder.join(name).is_dir());
        Ok(Self { folder: folder.to_owned(), names })
    }

    /// `None` for a single backup that was copied out of its folder, and so shares nothing.
    fn marker(&self, host: &str) -> Option<PathBuf> {
        let folder = match self.names.first().is_some_and(String::is_empty) {
            true => Some(self.folder.join("..")).filter(|it| it.join(LOCK).exists())?,
            false => self.folder.clone(),
        };
        Some(folder.join(format!(".rhizome-{}", suspect_marker(host))))
    }
}

impl Store for Backups {
    fn names(&self) -> Vec<String> {
        self.names.clone()
    }

    fn path(&self, backup: &str) -> String {
        let path = if backup.is_empty() { &self.folder } else { &self.folder.join(backup) };
        path.display().to_string()
    }

    fn manifest(&self, backup: &str) -> Result<Manifest, ApiError> {
        let path = self.folder.join(backup).join(MANIFEST);
        let bytes = fs::read(&path).map_err(failed("read", &path))?;
        Manifest::parse(&bytes, &path.display().to_string())
    }

    fn is_of_host(&self, backup: &str, host: &str) -> bool {
        self.manifest(backup).is_ok_and(|manifest| manifest.host() == Some(host))
    }

    fn read(
        &self,
        backup: &str,
        name: &str,
        entry: &Entry,
        to: &mut dyn Write,
    ) -> Result<(), ApiError> {
        read_checked(&self.folder.join(backup).join(DATA).join(name), entry, to)
    }

    fn is_suspect(&self, host: &str) -> Result<bool, ApiError> {
        Ok(self.marker(host).is_some_and(|marker| marker.exists()))
    }

    fn set_suspect(&self, host: &str, is_suspect: bool) -> Result<(), ApiError> {
        let Some(marker) = self.marker(host) else { return Ok(()) };
        let set = if is_suspect { write_private(&marker, &[]) } else { fs::remove_file(&marker) };
        set.map_err(failed("change", &marker))
    }
}

pub(super) fn begin(dir: &Path, to: &Path) -> Result<Writing, ApiError> {
    create_private_folder(to).map_err(failed("create", to))?;
    let _lock = lock(to)?;
    let (host, folder, staging) = (dir.to_owned(), to.to_owned(), Staging::new(to)?);
    let draft = FolderDraft { host, folder, file: None, staging, _lock };
    Ok((Box::new(Backups::inside(to)?), Box::new(draft)))
}

struct FolderDraft {
    host: PathBuf,
    folder: PathBuf,
    /// The file that is being written.
    file: Option<(PathBuf, File)>,
    /// Dropped before the lock.
    staging: Staging,
    _lock: File,
}

impl FolderDraft {
    /// The path of a new file, whose folder then exists.
    fn prepare(&self, name: &str) -> Result<PathBuf, ApiError> {
        let path = self.staging.path().join(DATA).join(name);
        path.parent().map_or(Ok(()), create_private_folder).map_err(failed("create", &path))?;
        Ok(path)
    }

    fn create(&self, name: &str, bytes: u64) -> Result<(PathBuf, File), ApiError> {
        let path = self.prepare(name)?;
        let file = destination::check_space(&self.host, &self.folder, bytes)
            .and_then(|()| create_private(&path));
        Ok((path, file.map_err(failed("copy", Path::new(name)))?))
    }
}

impl Draft for FolderDraft {
    fn scratch(&mut self) -> Result<PathBuf, ApiError> {
        Ok(self.staging.path().join("scratch"))
    }

    fn reuse(&mut self, backup: &str, name: &str, entry: &Entry) -> Result<bool, ApiError> {
        let earlier = self.folder.join(backup).join(DATA).join(name);
        if !fs::symlink_metadata(&earlier).is_ok_and(|it| it.is_file() && it.len() == entry.bytes) {
            return Ok(false);
        }
        if fs::hard_link(&earlier, self.prepare(name)?).is_ok() {
            return Ok(true);
        }
        // The file system has no hard links, or the file has too many.
        self.file = Some(self.create(name, entry.bytes)?);
        let (_, file) = self.file.as_mut().expect("it was just set");
        match read_checked(&earlier, entry, file) {
            Ok(()) => self.end(&mut entry.clone()).map(|()| true),
            Err(_) => self.remove(name).map(|()| false),
        }
    }

    fn begin(&mut self, name: &str, bytes: u64) -> Result<(), ApiError> {
        self.file = Some(self.create(name, bytes)?);
        Ok(())
    }

    fn write(&mut self, bytes: &[u8]) -> Result<(), ApiError> {
        let (path, file) = self.file.as_mut().expect("a file was begun");
        file.write_all(bytes).map_err(failed("write to", path))
    }

    fn end(&mut self, entry: &mut Entry) -> Result<(), ApiError> {
        let (path, file) = self.file.take().expect("a file was begun");
        rhizome_home::platform::sync_file(&file).map_err(failed("sync", &path))?;
        read_checked(&path, entry, &mut io::sink())
    }

    fn remove(&mut self, name: &str) -> Result<(), ApiError> {
        self.file = None;
        let path = self.staging.path().join(DATA).join(name);
        let removed = if path.is_file() { fs::remove_file(&path) } else { remove(&path) };
        removed.map_err(failed("delete", &path))
    }

    fn commit(
        &mut self,
        name: &str,
        manifest: &Manifest,
        expired: &[String],
    ) -> Result<Option<String>, ApiError> {
        let (staging, path) = (self.staging.path(), self.folder.join(name));
        finish_folders(manifest, &staging.join(DATA))
            .and_then(|()| write_private(&staging.join(MANIFEST), &manifest.to_bytes()))
            .and_then(|()| rhizome_home::platform::rename(staging, &path))
            .and_then(|()| sync_folder(&self.folder))
            .map_err(failed("create", &path))?;
        for old in expired.iter().map(|name| self.folder.join(name)) {
            // Renamed first, so that an interruption leaves no partial backup.
            let deleted =
                rhizome_home::platform::rename(&old, staging).and_then(|()| remove(staging));
            deleted.map_err(failed("delete the old backup", &old))?;
        }
        Ok(None)
    }
}

/// The [`UNFINISHED`] folder, which is deleted on drop. The caller holds a lock on its parent.
pub(super) struct Staging(PathBuf);

impl Staging {
    pub(super) fn new(parent: &Path) -> Result<Self, ApiError> {
        let path = parent.join(UNFINISHED);
        remove(&path)
            .and_then(|()| create_private_folder(&path))
            .map_err(failed("create", &path))?;
        Ok(Self(path))
    }

    pub(super) fn path(&self) -> &Path {
        &self.0
    }

    /// Leaves the folder for the next run.
    pub(super) fn keep(self) {
        std::mem::forget(self);
    }
}

impl Drop for Staging {
    fn drop(&mut self) {
        // The next run tries again.
        let _ = remove(&self.0);
    }
}

/// Creates the empty folders, and makes all names durable.
fn finish_folders(manifest: &Manifest, root: &Path) -> io::Result<()> {
    let paths = || manifest.folders.iter().map(|name| root.join(name)).chain([root.to_owned()]);
    paths().try_for_each(|path| create_private_folder(&path))?;
    paths().try_for_each(|path| sync_folder(&path))
}

/// Like [`io::copy`], in larger steps.
pub(super) fn stream(from: &mut dyn Read, to: &mut dyn Write) -> io::Result<()> {
    let mut from = BufReader::with_capacity(BUFFER_BYTES, from);
    while let chunk @ [_, ..] = from.fill_buf()? {
        let length = chunk.len();
        to.write_all(chunk)?;
        from.consume(length);
    }
    Ok(())
}

fn read_checked(path: &Path, entry: &Entry, to: &mut dyn Write) -> Result<(), ApiError> {
    let (mut to, shown) = (Hashing::new(to), path.display().to_string());
    match File::open(path).and_then(|mut file| stream(&mut file, &mut to)) {
        Ok(()) => entry.check(&to.entry(), &shown),
        Err(error) if error.kind() == ErrorKind::NotFound => Err(damaged(&shown, "is missing")),
        Err(error) => Err(failed("read or copy", path)(error)),
    }
}

fn lock(folder: &Path) -> Result<File, ApiError> {
    let file = File::options().create(true).read(true).append(true).open(folder.join(LOCK));
    let file = file.map_err(failed("write to", folder))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::Error(error)) => Err(failed("lock", folder)(error)),
        Err(TryLockError::WouldBlock) => {
            let message = format!("another backup is being written to {}", folder.display());
            Err(ApiError::new(Problem::PRECONDITION, message))
        }
    }
}
