//! Storage files for a bucket that holds something other than a host, such as its backups.

use crate::config::StorageFile;
use rhizome_bucket::{Bucket, Credentials, S3Config};
use std::io::{self, ErrorKind};
use std::path::Path;

/// A bucket's address and credentials, and the secret that encrypts its objects.
pub struct BucketFile(StorageFile);

impl BucketFile {
    /// The contents for a file at `path`. If it exists, its secret stays.
    ///
    /// # Errors
    ///
    /// Fails if the existing file is unreadable, or names another bucket.
    pub fn new(path: &Path, config: S3Config, credentials: Credentials) -> io::Result<Self> {
        let mut file = StorageFile::new(config, credentials);
        match StorageFile::read(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(error),
            Ok(earlier) if earlier.bucket == file.bucket => file.secret = earlier.secret,
            Ok(earlier) => {
                let message = format!("{} has the secret of {}", path.display(), earlier.bucket);
                return Err(io::Error::new(ErrorKind::AlreadyExists, message));
            }
        }
        Ok(Self(file))
    }

    /// Reads a file.
    ///
    /// # Errors
    ///
    /// Fails if it is unreadable or invalid.
    pub fn read(path: &Path) -> io::Result<Self> {
        StorageFile::read(path).map(Self)
    }

    /// Replaces the file atomically. Only its owner can read it.
    ///
    /// # Errors
    ///
    /// Fails if the disk does.
    pub fn write(&self, path: &Path) -> io::Result<()> {
        self.0.write(path)
    }

    /// The bucket's URL.
    #[must_use]
    pub fn url(&self) -> &str {
        self.0.bucket.trim_end_matches('/')
    }

    /// Creates a client. Sends no request.
    ///
    /// # Errors
    ///
    /// Fails if a field is malformed, or the credentials are unreadable.
    pub fn connect(&self) -> io::Result<Bucket> {
        self.0.connect()
    }
}
