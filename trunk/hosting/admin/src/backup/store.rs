//! What a folder and a bucket of backups have in common.

use super::manifest::{Entry, Manifest};
use super::{bucket, folder};
use rhizome_api::{ApiError, Problem};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// The finished backups in one place.
pub(super) trait Store {
    /// Oldest first.
    fn names(&self) -> Vec<String>;

    /// Where a backup is, for the operator.
    fn path(&self, backup: &str) -> String;

    fn manifest(&self, backup: &str) -> Result<Manifest, ApiError>;

    /// Whether the backup is known to be of the host whose key has this hash.
    fn is_of_host(&self, backup: &str, host: &str) -> bool;

    /// Copies a file to `to`, and fails unless it matches its entry.
    fn read(
        &self,
        backup: &str,
        name: &str,
        entry: &Entry,
        to: &mut dyn Write,
    ) -> Result<(), ApiError>;

    /// Whether a verification found damage in a backup of this host since its last one.
    fn is_suspect(&self, host: &str) -> Result<bool, ApiError>;

    fn set_suspect(&self, host: &str, is_suspect: bool) -> Result<(), ApiError>;

    /// Damage that did not prevent opening the store.
    fn warning(&self) -> Option<String> {
        None
    }

    /// `None` if the manifest is unusable. A bucket that does not respond proves nothing.
    fn intact_manifest(&self, backup: &str) -> Result<Option<Manifest>, ApiError> {
        match self.manifest(backup) {
            Err(error) if is_outage(&error) => Err(error),
            read => Ok(read.ok()),
        }
    }
}

pub(super) fn is_outage(error: &ApiError) -> bool {
    error.id == Problem::HOST_STORAGE.id
}

/// The name of the empty file or object behind [`Store::is_suspect`].
pub(super) fn suspect_marker(host: &str) -> String {
    format!("damaged-{}", &blake3::hash(host.as_bytes()).to_hex()[..16])
}

/// A backup in progress. Nothing refers to it before [`Draft::commit`].
pub(super) trait Draft {
    /// An unused path for a few temporary files.
    fn scratch(&mut self) -> Result<PathBuf, ApiError>;

    /// Lets changed files share their unchanged parts with an earlier backup.
    fn offer(&mut self, _earlier: &Manifest) {}

    /// Adds a file of an earlier backup. Returns false if it is not there any more.
    fn reuse(&mut self, backup: &str, name: &str, entry: &Entry) -> Result<bool, ApiError>;

    /// Starts a file of about this size.
    fn begin(&mut self, name: &str, bytes: u64) -> Result<(), ApiError>;

    fn write(&mut self, bytes: &[u8]) -> Result<(), ApiError>;

    /// Ends the file. It is read back no later than the commit.
    fn end(&mut self, entry: &mut Entry) -> Result<(), ApiError>;

    /// Removes a file or folder, if it is there.
    fn remove(&mut self, name: &str) -> Result<(), ApiError>;

    /// Makes the backup durable and visible, then deletes the `expired` ones. Returns a warning if
    /// their space is not free yet.
    fn commit(
        &mut self,
        name: &str,
        manifest: &Manifest,
        expired: &[String],
    ) -> Result<Option<String>, ApiError>;
}

pub(super) struct Earlier {
    pub(super) name: String,
    pub(super) manifest: Manifest,
}

/// The backups of one host, newest first.
pub(super) struct History<'a> {
    store: &'a dyn Store,
    host: &'a str,
}

impl<'a> History<'a> {
    pub(super) const fn new(store: &'a dyn Store, host: &'a str) -> Self {
        Self { store, host }
    }

    pub(super) fn names(&self) -> impl Iterator<Item = String> {
        self.store.names().into_iter().rev().filter(|name| self.store.is_of_host(name, self.host))
    }

    /// `None` if its manifest is damaged.
    pub(super) fn read(&self, name: String) -> Result<Option<Earlier>, ApiError> {
        Ok(self.store.intact_manifest(&name)?.map(|manifest| Earlier { name, manifest }))
    }

    /// Reads a file of a backup, and compares it with its entry.
    pub(super) fn is_intact(
        &self,
        backup: &str,
        name: &str,
        entry: &Entry,
    ) -> Result<bool, ApiError> {
        match self.store.read(backup, name, entry, &mut io::sink()) {
            Err(error) if is_outage(&error) => Err(error),
            read => Ok(read.is_ok()),
        }
    }

    pub(super) fn newest(&self) -> Result<Option<Earlier>, ApiError> {
        self.names().find_map(|name| self.read(name).transpose()).transpose()
    }
}

pub(super) type Writing = (Box<dyn Store>, Box<dyn Draft>);

/// Starts a backup of the host in `dir`. The store has the backups that are finished now.
pub(super) fn begin(dir: &Path, to: &Path) -> Result<Writing, ApiError> {
    if to.is_file() { bucket::begin(dir, to) } else { folder::begin(dir, to) }
}

/// Opens a folder of backups, or the bucket that a file describes.
pub(super) fn open(path: &Path) -> Result<Box<dyn Store>, ApiError> {
    check_is_path(path)?;
    Ok(match path.is_file() {
        true => Box::new(bucket::Backups::open(path)?),
        false => Box::new(folder::Backups::open(path)?),
    })
}

/// The backup at `path`, or the named or newest one there.
pub(super) fn find(path: &Path, name: Option<&str>) -> Result<(Box<dyn Store>, String), ApiError> {
    let store = open(path)?;
    let Some(found) = store.names().into_iter().rfind(|it| name.is_none_or(|name| name == it))
    else {
        let named = name.map(|name| format!(" named {name}")).unwrap_or_default();
        let message = format!("no host backup{named} in {}", path.display());
        return Err(ApiError::new(Problem::UNKNOWN_NAME, message));
    };
    Ok((store, found))
}

/// Checks the path of a destination.
///
/// # Errors
///
/// Fails for a bucket's URL and for a missing `.json` file. Both would otherwise name a local
/// folder, whose backups are not encrypted.
pub fn check_is_path(path: &Path) -> Result<(), ApiError> {
    if path.to_string_lossy().starts_with("s3://") {
        let message = format!("cannot use {}: name the bucket's file instead", path.display());
        let hint = "rhizome admin backup init s3://BUCKET/PREFIX --endpoint URL --file FILE";
        return Err(ApiError::new(Problem::USAGE, message).hint(hint));
    }
    if path.extension().is_some_and(|it| it.eq_ignore_ascii_case("json")) && !path.exists() {
        let message = format!("cannot use {}: the bucket's file is missing", path.display());
        let hint = "check the path, or restore the file from your copy; \
            for a new bucket, run rhizome admin backup init";
        return Err(ApiError::new(Problem::LOCAL_FILE, message).hint(hint));
    }
    Ok(())
}
