//! Backups in a bucket: a catalog, and chunks that backups share. All objects are encrypted.

mod catalog;
mod draft;

pub(super) use draft::begin;

use super::manifest::{Entry, Hashing, Manifest, damaged};
use super::store::{Store, suspect_marker};
use super::{check_is_outside, failed};
use crate::platform::replace_keeping_owner;
use catalog::Catalog;
use rhizome_api::{ApiError, Problem};
use rhizome_bucket::{Bucket, Credentials, S3Config};
use rhizome_fleet::BucketFile;
use rhizome_home::clock;
use rhizome_records::Version;
use std::io::{self, ErrorKind, Write};
use std::path::Path;

const CATALOG: &str = "backups/catalog";
/// The catalog as of the last commit. Without a catalog, no chunk can be attributed to a file.
const CATALOG_COPY: &str = "backups/catalog-copy";
const CHUNKS: &str = "backups/chunks";

const NO_CATALOG_HINT: &str = "check that this is the bucket's file, and restore backups/catalog \
    from the provider's versions; or run rhizome admin backup init with a new prefix and --file";

/// Prepares a bucket for backups of the host in `dir`, and writes its address, its credentials and
/// a new secret to `path`. If that file exists, it keeps its secret, its owner and the backups.
///
/// # Errors
///
/// Fails if the bucket is unavailable, lacks conditional writes, or has another file's backups.
pub fn init_bucket(
    dir: &Path,
    path: &Path,
    config: S3Config,
    credentials: Credentials,
) -> Result<(), ApiError> {
    check_is_outside(dir, path)?;
    let file = BucketFile::new(path, config, credentials).map_err(failed("write", path))?;
    let bucket = file.connect().map_err(|it| ApiError::from_error(Problem::INVALID, &it))?;
    let unavailable = |error| unavailable(file.url(), &error);
    bucket.probe().map_err(unavailable)?;
    let is_new = match bucket.get(CATALOG) {
        Ok(Some(_)) => false,
        Err(error) if error.kind() != ErrorKind::InvalidData => return Err(unavailable(error)),
        _ if read_catalog(&bucket, file.url(), CATALOG_COPY).is_ok() => false,
        Ok(None) if bucket.list(CHUNKS).map_err(unavailable)?.is_empty() => true,
        _ => return Err(occupied(file.url())),
    };
    // First, so that the bucket never depends on a secret that was not saved.
    replace_keeping_owner(path, &|new| file.write(new)).map_err(failed("write", path))?;
    let catalog = Catalog::new(clock::random()).to_bytes();
    if is_new && bucket.put_if(CATALOG, None, &catalog).map_err(unavailable)?.is_none() {
        return Err(occupied(file.url()));
    }
    Ok(())
}

#[derive(Clone)]
pub(super) struct Backups {
    bucket: Bucket,
    url: String,
    catalog: Catalog,
    /// `None` while the catalog is lost.
    version: Option<Version>,
    is_from_copy: bool,
}

impl Backups {
    pub(super) fn open(path: &Path) -> Result<Self, ApiError> {
        let unusable = |error| ApiError::from_error(Problem::LOCAL_FILE, &error);
        let file = BucketFile::read(path).map_err(unusable)?;
        Self::read(file.connect().map_err(unusable)?, file.url().to_owned())
    }

    fn read(bucket: Bucket, url: String) -> Result<Self, ApiError> {
        let (catalog, version) = match read_catalog(&bucket, &url, CATALOG) {
            Ok((catalog, version)) => (catalog, Some(version)),
            Err(error) if is_lost(&error) => match read_catalog(&bucket, &url, CATALOG_COPY) {
                Ok((catalog, _)) => (catalog, None),
                Err(second) if is_lost(&second) => return Err(error.hint(NO_CATALOG_HINT)),
                Err(second) => return Err(second),
            },
            Err(error) => return Err(error),
        };
        Ok(Self { bucket, url, catalog, is_from_copy: version.is_none(), version })
    }

    /// `path` names the file in errors.
    fn download(&self, entry: &Entry, path: &str, to: &mut dyn Write) -> Result<(), ApiError> {
        let keys: Vec<_> = entry.chunks.iter().map(|name| chunk_key(name)).collect();
        let (mut to, mut is_local) = (Hashing::new(to), false);
        let read = self.bucket.get_each(&keys, &mut |_, chunk| {
            to.write_all(&chunk?).inspect_err(|_| is_local = true)
        });
        match read {
            Ok(()) => entry.check(&to.entry(), path),
            Err(error) if is_local => Err(failed("copy", Path::new(path))(error)),
            Err(error) if error.kind() == ErrorKind::InvalidData => {
                Err(damaged(path, "is unreadable").caused_by(&error))
            }
            Err(error) => Err(unavailable(&self.url, &error)),
        }
    }
}

impl Store for Backups {
    fn names(&self) -> Vec<String> {
        self.catalog.rows().iter().map(|row| row.name.clone()).collect()
    }

    fn path(&self, backup: &str) -> String {
        format!("{}/{backup}", self.url)
    }

    fn manifest(&self, backup: &str) -> Result<Manifest, ApiError> {
        let row = self.catalog.row(backup).expect("the name is from the catalog");
        let (path, mut bytes) = (format!("the manifest of {}", self.path(backup)), Vec::new());
        self.download(&row.manifest, &path, &mut bytes)?;
        Manifest::parse(&bytes, &path)
    }

    fn is_of_host(&self, backup: &str, host: &str) -> bool {
        self.catalog.row(backup).is_some_and(|row| row.host == host)
    }

    fn read(
        &self,
        backup: &str,
        name: &str,
        entry: &Entry,
        to: &mut dyn Write,
    ) -> Result<(), ApiError> {
        self.download(entry, &format!("{}/{name}", self.path(backup)), to)
    }

    fn is_suspect(&self, host: &str) -> Result<bool, ApiError> {
        match self.bucket.get(&marker_key(host)) {
            Err(error) if error.kind() == ErrorKind::InvalidData => Ok(true),
            found => found.map(|it| it.is_some()).map_err(|it| unavailable(&self.url, &it)),
        }
    }

    fn set_suspect(&self, host: &str, is_suspect: bool) -> Result<(), ApiError> {
        let key = marker_key(host);
        let set = match is_suspect {
            true => self.bucket.put(&key, &[]),
            false => self.bucket.delete(vec![key]),
        };
        set.map_err(|it| unavailable(&self.url, &it))
    }

    fn warning(&self) -> Option<String> {
        let url = &self.url;
        self.is_from_copy.then(|| format!("{url}/{CATALOG} was lost, and rebuilt from its copy"))
    }
}

fn read_catalog(bucket: &Bucket, url: &str, key: &str) -> Result<(Catalog, Version), ApiError> {
    let Some(found) = bucket.get(key).map_err(|it| unavailable(url, &it))? else {
        return Err(ApiError::new(Problem::UNKNOWN_NAME, format!("{url} has no backup catalog")));
    };
    Ok((Catalog::parse(&found.bytes, &format!("{url}/{key}"))?, found.version))
}

/// Whether [`read_catalog`] failed for a missing or damaged object.
fn is_lost(error: &ApiError) -> bool {
    error.id == Problem::UNKNOWN_NAME.id || error.id == Problem::DAMAGED.id
}

fn marker_key(host: &str) -> String {
    format!("backups/{}", suspect_marker(host))
}

fn chunk_key(name: &str) -> String {
    format!("{CHUNKS}/{name}")
}

fn unavailable(url: &str, error: &io::Error) -> ApiError {
    let is_damaged = error.kind() == ErrorKind::InvalidData;
    let problem = if is_damaged { Problem::DAMAGED } else { Problem::HOST_STORAGE };
    ApiError::new(problem, format!("cannot use the backups in {url}")).caused_by(error)
}

fn occupied(url: &str) -> ApiError {
    let message = format!("{url} already holds backups, which this file cannot read");
    ApiError::new(Problem::EXISTS, message).hint("use their file, or choose another prefix")
}

#[cfg(test)]
mod tests;
