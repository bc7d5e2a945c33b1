//! Builds a host in a bucket from tenants that are on local disk one at a time, as in a restore.

use super::{
    MigrationProgress, PENDING_FILE, copy_records, disk_error, reserve, set_copies, switch,
};
use crate::config::{Cluster, NODE_ID_FILE, StorageFile};
use crate::mirror::tenant_folders;
use crate::{directory, unavailable};
use rhizome_api::{ApiError, Problem};
use rhizome_bucket::{Bucket, Credentials, S3Config, unique_name};
use rhizome_home::{Home, IdentityHome};
use rhizome_records::FileRecords;
use rhizome_store::write_private;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// No node can use the bucket before [`Self::finish`]. A new import for the same folder and host
/// continues an interrupted one. Every method blocks.
///
/// # Errors
///
/// Methods fail if the disk fails, or the bucket is unavailable, unsafe or used by another host.
pub struct Import {
    dir: PathBuf,
    file: StorageFile,
    bucket: Bucket,
    cluster: Cluster,
    /// The tenants of an earlier attempt that this one has not replaced.
    stale: BTreeSet<String>,
}

impl Import {
    /// The file that keeps the secret between attempts.
    pub const PENDING_FILE: &str = PENDING_FILE;

    /// Reserves the bucket for the future node `dir`, and uploads the key and records of `staged`.
    pub fn begin(
        dir: &Path,
        staged: &Home,
        config: S3Config,
        credentials: Credentials,
    ) -> Result<Self, ApiError> {
        let (pending, mut file) = (dir.join(PENDING_FILE), StorageFile::new(config, credentials));
        if pending.exists() {
            file.secret = StorageFile::read(&pending).map_err(disk_error)?.secret;
        }
        let bucket = file.connect().map_err(|it| ApiError::from_error(Problem::INVALID, &it))?;
        bucket.probe().map_err(unavailable)?;
        let transport = (*staged.transport_key(rhizome_home::clock::random())?.secret()).into();
        let cluster = Cluster { transport, is_ready: false };
        file.write(&pending).map_err(disk_error)?;
        reserve(&bucket, &cluster)?;
        copy_records(&FileRecords::open(staged.dir()), &bucket)?;
        let stale = bucket.list(directory::FOLDER).map_err(unavailable)?;
        let stale = stale.into_iter().map(|entry| entry.name).collect();
        Ok(Self { dir: dir.to_owned(), file, bucket, cluster, stale })
    }

    /// Moves the copies of the tenant `id`, which must be the only one in `staged`, to the bucket.
    /// They count as restored. An identity of the operator's own stays in `staged`.
    pub fn move_tenant(&mut self, staged: &Home, id: &str) -> Result<(), ApiError> {
        let folders = tenant_folders(staged).map_err(disk_error)?;
        if folders.is_empty() {
            return Ok(());
        }
        set_copies(None, &self.bucket, id, &folders, &mut MigrationProgress::default(), &drop)?;
        self.stale.remove(id);
        Ok(folders.iter().try_for_each(IdentityHome::delete)?)
    }

    /// Makes `staged` a node's folder, lets `install` move it to `dir`, and opens the bucket to
    /// nodes. If it is interrupted after `install`, a migration ends it.
    pub fn finish(
        self,
        staged: &Home,
        install: &dyn Fn() -> Result<(), ApiError>,
    ) -> Result<(), ApiError> {
        for id in &self.stale {
            set_copies(None, &self.bucket, id, &[], &mut MigrationProgress::default(), &drop)?;
        }
        let id = staged.dir().join(NODE_ID_FILE);
        write_private(&id, unique_name().as_bytes()).map_err(disk_error)?;
        install()?;
        switch(&Home::open(&self.dir)?, &self.file, &self.bucket, &self.cluster)
    }
}
