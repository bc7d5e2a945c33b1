//! Backups of a host, as specified in `docs/format/host-backup.md`.
//!
//! They are made by the operator's process, which changes none of the host's files and takes none
//! of its locks. A source (`copy` for a folder, `shared` for a bucket) hands files to a `builder`,
//! which writes those that changed to a `store` (`folder` or `bucket`). All functions block.

mod bucket;
mod builder;
mod copy;
mod destination;
mod folder;
mod losses;
mod manifest;
mod restore;
mod restored;
mod scratch;
mod scrub;
mod sections;
mod segments;
mod shared;
mod store;

pub use bucket::init_bucket;
pub use destination::check_destination;
pub use manifest::Unreadable;
pub use restore::restore;
pub use restored::mark_restored;
pub use rhizome_host::health::uses_bucket;
pub use store::check_is_path;

use builder::Builder;
use manifest::HOST_KEY;
use rhizome_api::format::moment;
use rhizome_api::operations::HostBackup;
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;
use rhizome_home::platform::real_folder;
use serde::Serialize;
use std::num::NonZeroUsize;
use std::path::Path;
use std::{fs, io};
use store::{History, Writing};

/// Receives the phase, and the numbers of files and bytes done in it.
pub type Progress<'a> = &'a dyn Fn(&'static str, u64, u64);

const PREFIX: &str = "rhizome-host-";

const RETENTION_SUSPENDED: &str =
    "no old backup was deleted, because the last copy of an unreadable tenant is damaged";

/// How to make a backup.
#[derive(Clone, Copy, Default)]
pub struct Options<'a> {
    /// The `storage_file` setting of a host in a bucket.
    pub storage_file: Option<&'a Path>,
    /// Deletes this host's oldest backups beyond this number.
    pub keep: Option<NonZeroUsize>,
    /// Copies every readable file again, instead of sharing it with earlier backups.
    pub is_full: bool,
}

/// A stored backup.
#[derive(Debug, Serialize)]
pub struct Backup {
    /// Its location and size.
    #[serde(flatten)]
    pub summary: HostBackup,
    /// The tenants whose state at that time it lacks.
    pub unreadable: Vec<Unreadable>,
}

/// A backup that was just made.
#[derive(Debug, Serialize)]
pub struct Created {
    /// The backup.
    #[serde(flatten)]
    pub backup: Backup,
    /// The size of the files that were read from the host, because they were new or had changed.
    pub copied_bytes: u64,
    /// Whether the host has corrupt or missing files that the previous backup did not show.
    pub found_damage: bool,
    /// The host's losses, damage in earlier backups, and why old ones still take space.
    #[serde(skip)]
    pub warnings: Vec<String>,
}

/// The backups in a folder or bucket, oldest first.
#[derive(Debug, Default, Serialize)]
pub struct Listing {
    /// Those whose manifest is readable.
    pub backups: Vec<Backup>,
    /// The paths of the others.
    pub damaged: Vec<String>,
}

/// Backs up the host in `dir`, and verifies what it copies. `to` is a folder, or a file that
/// [`init_bucket`] wrote. An unreadable tenant is reported in the result, and keeps its last copy.
///
/// # Errors
///
/// Fails if `dir` is not a host's folder or contains `to`, if the host's own files or its bucket
/// cannot be read, or if the destination fails.
pub fn create(
    dir: &Path,
    to: &Path,
    options: Options<'_>,
    progress: Progress<'_>,
) -> Result<Created, ApiError> {
    check_is_host(dir)?;
    check_is_path(to)?;
    let to = &real_folder(to);
    check_is_outside(dir, to)?;
    scratch::remove_stale(dir);
    let created = write(dir, store::begin(dir, to)?, options, clock::now_ms(), progress)?;
    destination::remember(dir, to);
    Ok(created)
}

fn write(
    dir: &Path,
    (store, mut draft): Writing,
    options: Options<'_>,
    now_ms: u64,
    progress: Progress<'_>,
) -> Result<Created, ApiError> {
    let key = dir.join(HOST_KEY);
    let host = blake3::hash(&fs::read(&key).map_err(failed("read", &key))?).to_string();
    let history = History::new(&*store, &host);
    let mut previous = if options.is_full { None } else { history.newest()? };
    let is_suspect = store.is_suspect(&host)?;
    let mut warnings: Vec<String> = store.warning().into_iter().collect();
    if let Some(previous) = &mut previous {
        warnings.extend(scrub::drop_damaged(&history, previous, is_suspect, now_ms, progress)?);
    }
    let scratch = uses_bucket(dir).then(|| draft.scratch()).transpose()?;
    let mut builder = Builder::new(&mut *draft, previous.as_ref(), now_ms, progress);
    if let Some(scratch) = scratch {
        shared::host(dir, options.storage_file, &scratch, &mut builder)?;
        copy::host(dir, &|name| rhizome_fleet::is_node_file(dir, name), &mut builder)?;
    } else {
        copy::host(dir, &|_| false, &mut builder)?;
    }
    let may_delete = builder.add_last_copies(&history)?;
    let (mut manifest, copied_bytes) = builder.finish()?;
    manifest.check(&dir.display().to_string())?;
    let previous = if options.is_full { history.newest()? } else { previous };
    let found_damage = previous.is_some_and(|it| losses::record(dir, &it, &mut manifest));
    warnings.extend(manifest.losses.iter().map(losses::warning));
    let time = moment(manifest.created_ms).replace([':', 'Z'], "");
    let name = format!("{PREFIX}{time}.{:03}Z", manifest.created_ms % 1000);
    let mut expired = Vec::<String>::new();
    match options.keep {
        Some(keep) if may_delete => expired.extend(history.names().skip(keep.get() - 1)),
        Some(_) => warnings.push(RETENTION_SUSPENDED.to_owned()),
        None => {}
    }
    expired.retain(|name| manifest.losses.iter().all(|loss| loss.backup != *name));
    warnings.extend(draft.commit(&name, &manifest, &expired)?);
    if is_suspect && let Err(error) = store.set_suspect(&host, false) {
        warnings.push(format!("the next backup checks every file again: {}", describe(&error)));
    }
    Ok(Created {
        backup: manifest.summary(store.path(&name)),
        copied_bytes,
        found_damage,
        warnings,
    })
}

/// Lists the backups in a folder or bucket.
///
/// # Errors
///
/// Fails if it cannot be read.
pub fn list(path: &Path) -> Result<Listing, ApiError> {
    let (store, mut listing) = (store::open(path)?, Listing::default());
    for name in store.names() {
        match store.intact_manifest(&name)? {
            Some(manifest) => listing.backups.push(manifest.summary(store.path(&name))),
            None => listing.damaged.push(store.path(&name)),
        }
    }
    Ok(listing)
}

/// Checks every file of the backup at `path`. If that is a folder of backups or a bucket, it checks
/// the one with this name, or the newest. After damage, the next backup checks all that it shares.
///
/// # Errors
///
/// Fails if there is no backup, or a file is missing or differs from the manifest.
pub fn verify(path: &Path, name: Option<&str>, progress: Progress<'_>) -> Result<Backup, ApiError> {
    let (store, backup) = store::find(path, name)?;
    check_files(&*store, &backup, progress)
}

fn check_files(
    store: &dyn store::Store,
    backup: &str,
    progress: Progress<'_>,
) -> Result<Backup, ApiError> {
    let (manifest, mut bytes) = (store.manifest(backup)?, 0);
    for (done, (name, entry)) in (1..).zip(&manifest.files) {
        if let Err(error) = store.read(backup, name, entry, &mut io::sink()) {
            if !store::is_outage(&error) {
                // The destination may be read-only. The error's hint covers that case.
                let _ = store.set_suspect(manifest.host().unwrap_or_default(), true);
            }
            return Err(error);
        }
        bytes += entry.bytes;
        progress("files verified", done, bytes);
    }
    Ok(manifest.summary(store.path(backup)))
}

fn check_is_host(dir: &Path) -> Result<(), ApiError> {
    if rhizome_home::is_host(dir) {
        return Ok(());
    }
    let message = format!("{} is not the folder of a host", dir.display());
    Err(ApiError::new(Problem::PRECONDITION, message).hint("pass its folder as --dir"))
}

fn check_is_outside(dir: &Path, path: &Path) -> Result<(), ApiError> {
    if real_folder(path).starts_with(real_folder(dir)) {
        return Err(ApiError::new(Problem::INVALID, "a backup must be outside the host's folder"));
    }
    Ok(())
}

/// The sorted names in a folder. Rhizome creates only UTF-8 names, and ignores others.
fn names(folder: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(folder)? {
        names.extend(entry?.file_name().into_string());
    }
    names.sort();
    Ok(names)
}

fn remove(folder: &Path) -> io::Result<()> {
    match fs::remove_dir_all(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

fn failed(verb: &str, path: &Path) -> impl FnOnce(io::Error) -> ApiError {
    move |error| {
        let message = format!("cannot {verb} {}", path.display());
        ApiError::new(Problem::of_unwritten(&error), message).caused_by(&error)
    }
}

/// The message and its causes in one line.
fn describe(error: &ApiError) -> String {
    error.causes.iter().fold(error.message.clone(), |text, cause| format!("{text}: {cause}"))
}

#[cfg(test)]
mod tests;
