//! Presents a running host in a bucket as the files of a host on local disk.

use crate::config::{Cluster, NODE_ID_FILE, STORAGE_FILE};
use crate::entry::{TenantCopy, volume_folder};
use crate::mirror::{self, UNUSED_FOLDER, VOLUME_NOTE};
use crate::notes::{self, Notes};
use crate::{directory, operator, unavailable};
use rhizome_api::ApiError;
use rhizome_bucket::{Bucket, BucketRecords, Listed, VolumeFile, VolumeState, decode, encode};
use rhizome_home::{Home, IdentityHome};
use rhizome_host::handles::{INBOX_NOTE, inbox_key};
use rhizome_records::Records;
use rhizome_store::{STORE_VERSION, StoreFolder};
use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

/// The records from before the migration.
const STALE_RECORDS: [&str; 3] = ["records", "handles.json", "invitations.json"];

const INBOXES: &str = "inboxes/";

/// Whether the relative path `name` in a node's folder is a cache of the bucket, is superseded by
/// it, or binds the folder to it. The other files complete an [`Export`].
#[must_use]
pub fn is_node_file(dir: &Path, name: &str) -> bool {
    [NODE_ID_FILE, UNUSED_FOLDER].contains(&name)
        || STALE_RECORDS.contains(&name)
        || name.starts_with(STORAGE_FILE)
        || dir.join(name).join(VOLUME_NOTE).is_file()
}

/// The relative path of a record in the folder of a host on local disk.
#[must_use]
pub fn record_path(key: &str) -> String {
    if STALE_RECORDS[1..].contains(&key) { key.to_owned() } else { format!("records/{key}") }
}

/// Read-only access to a host's bucket. Every method blocks.
///
/// # Errors
///
/// Methods fail if the bucket is unavailable, or what they read is damaged.
pub struct Export {
    bucket: Bucket,
    /// Holds the small files of one tenant at a time.
    scratch: Home,
    /// The ETags of the inbox records, as last listed. On local disk, an inbox is a tenant's file.
    inboxes: BTreeMap<String, Option<String>>,
}

/// A current or removed tenant.
pub struct ExportedCopy {
    home: IdentityHome,
    copy: TenantCopy,
}

impl ExportedCopy {
    /// Its relative path in the folder of a host on local disk.
    #[must_use]
    pub fn folder(&self) -> String {
        let parent = self.home.dir().parent().and_then(Path::file_name).unwrap_or_default();
        format!("{}/{}", parent.display(), self.home.folder_name())
    }
}

/// Copies differ if the tenant was removed, restored, rolled back or given new keys.
impl PartialEq for ExportedCopy {
    fn eq(&self, other: &Self) -> bool {
        let (a, b) = (&self.copy, &other.copy);
        a.volume == b.volume && a.removed_ms == b.removed_ms && a.keys == b.keys
    }
}

impl Export {
    /// Connects to the bucket of the node in `dir`. The folder `scratch` exists until the drop.
    pub fn open(dir: &Path, storage_file: Option<&Path>, scratch: &Path) -> Result<Self, ApiError> {
        let (bucket, _) = operator::connect(dir, storage_file)?;
        let export = Self { bucket, scratch: Home::open(scratch)?, inboxes: BTreeMap::new() };
        export.check().map(|()| export)
    }

    /// Fails unless the bucket responds and holds a host. An emptied bucket must not yield an
    /// empty backup, which would displace the good ones.
    pub fn check(&self) -> Result<(), ApiError> {
        match Cluster::read(&self.bucket).map_err(unavailable)? {
            Some(cluster) if cluster.is_ready => Ok(()),
            _ => Err(operator::refused("the bucket holds no host")),
        }
    }

    /// Lists the records by key. Call it before reading a tenant.
    pub fn records(&mut self) -> io::Result<Vec<Listed>> {
        let mut records = self.bucket.list("records")?;
        let inboxes = records.extract_if(.., |record| record.name.starts_with(INBOXES));
        self.inboxes = inboxes.map(|inbox| (inbox.name, inbox.tag)).collect();
        Ok(records)
    }

    /// Downloads the records that still exist.
    pub fn read_records(
        &self,
        keys: &[String],
        visit: &mut dyn FnMut(&str, &[u8]) -> io::Result<()>,
    ) -> io::Result<()> {
        BucketRecords(self.bucket.clone()).get_each(keys, visit)
    }

    /// The ids of all tenants, including deleted ones.
    pub fn tenants(&self) -> Result<Vec<String>, ApiError> {
        let objects = self.bucket.list(directory::FOLDER).map_err(unavailable)?;
        Ok(objects.into_iter().map(|object| object.name).collect())
    }

    /// The copies of the tenant with this id.
    pub fn copies(&self, id: &str) -> io::Result<Vec<ExportedCopy>> {
        let home = |copy: &TenantCopy| self.scratch.tenant(id, copy.removed_ms);
        let copies = directory::read(&self.bucket, id)?.copies.into_iter();
        Ok(copies.map(|copy| ExportedCopy { home: home(&copy), copy }).collect())
    }

    /// A value that changes whenever a file of the copy does. Takes two requests.
    pub fn stamp(&self, ExportedCopy { home, copy }: &ExportedCopy) -> io::Result<[u8; 32]> {
        let volume = VolumeState::stamp(&self.bucket, &volume_folder(&copy.volume.id))?;
        let inbox = self.inboxes.get(&inbox_key(home));
        // Without an ETag, a change of the inbox would go unnoticed.
        let inbox = inbox.map(|tag| tag.clone().unwrap_or_else(rhizome_bucket::unique_name));
        Ok(blake3::hash(&encode(&(STORE_VERSION, copy, volume, inbox))).into())
    }

    /// The present state of the copy's volume.
    pub fn volume(&self, copy: &ExportedCopy) -> io::Result<VolumeState> {
        VolumeState::read(&self.bucket, &volume_folder(&copy.copy.volume.id))
    }

    /// The files of a volume that belong in `store/segments`.
    pub fn segments(volume: &VolumeState) -> impl Iterator<Item = VolumeFile> {
        volume.files().filter(|file| !file.name.starts_with(notes::FILE))
    }

    /// The other files of the copy, by their path below its folder.
    pub fn small_files(
        &self,
        ExportedCopy { home, copy }: &ExportedCopy,
        volume: &VolumeState,
    ) -> io::Result<BTreeMap<String, Vec<u8>>> {
        home.delete().map_err(io::Error::other)?;
        mirror::install(&self.scratch, home, copy)?;
        fs::remove_file(home.dir().join(VOLUME_NOTE))?;
        drop(StoreFolder::open(&home.store_dir()).map_err(io::Error::other)?);
        let mut files = BTreeMap::new();
        read_files(home.dir(), "", &mut files)?;
        home.delete().map_err(io::Error::other)?;
        if volume.files().any(|file| file.name == notes::FILE) {
            let mut bytes = Vec::new();
            volume.copy(notes::FILE, &mut bytes)?;
            let notes = decode::<Notes>(&bytes)?.files.into_iter();
            files.extend(notes.map(|(name, bytes)| (name, bytes.into_vec())));
        }
        let inbox = BucketRecords(self.bucket.clone()).get(&inbox_key(home))?;
        files.extend(inbox.map(|inbox| (INBOX_NOTE.to_owned(), inbox.bytes)));
        Ok(files)
    }
}

impl Drop for Export {
    fn drop(&mut self) {
        crate::log_failure("delete a scratch folder", fs::remove_dir_all(self.scratch.dir()));
    }
}

fn read_files(root: &Path, prefix: &str, files: &mut BTreeMap<String, Vec<u8>>) -> io::Result<()> {
    for child in fs::read_dir(root.join(prefix))? {
        let child = child?;
        let name = format!("{prefix}{}", child.file_name().display());
        match child.file_type()?.is_dir() {
            true => read_files(root, &format!("{name}/"), files)?,
            false => drop(files.insert(name, fs::read(child.path())?)),
        }
    }
    Ok(())
}
