//! Moves a stopped host from local disk to a bucket.
//!
//! Until `node-id` is written the folder is the truth, and the host can still run on it. Each
//! attempt therefore makes the bucket equal to the folder, and skips the unchanged stores.

mod import;

pub use import::Import;

use crate::config::{CLUSTER_KEY, Cluster, NODE_ID_FILE, STORAGE_FILE, StorageFile};
use crate::entry::{TenantCopy, volume_folder};
use crate::mirror::{Mirror, UNUSED_FOLDER, entry_name, tenant_folders};
use crate::notes::{self, Notes};
use crate::{directory, unavailable};
use rhizome_api::{ApiError, Problem};
use rhizome_bucket::{
    Bucket, BucketRecords, Credentials, Ownership, S3Config, Volume, encode, unique_name,
};
use rhizome_home::{Home, IdentityHome, platform};
use rhizome_host::handles::{INBOX_NOTE, inbox_key};
use rhizome_node::{Node, PodError, PodOptions};
use rhizome_records::Records;
use rhizome_store::{Disk, MemoryDisk, StoreFolder, write_private};
use serde::Serialize;
use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// The storage file of an unfinished migration. It keeps the secret between attempts.
const PENDING_FILE: &str = "host-storage.json.pending";

/// How far a migration is.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct MigrationProgress {
    /// Current and removed tenants on local disk.
    pub tenants: u64,
    /// Those that are in the bucket.
    pub copied: u64,
    /// Those among them that an earlier attempt had copied.
    pub unchanged: u64,
    /// The size of the copied tenants.
    pub bytes: u64,
}

/// A finished migration.
#[derive(Debug, Serialize)]
pub struct Migrated {
    /// What was copied.
    #[serde(flatten)]
    pub progress: MigrationProgress,
    /// The file that every node needs.
    pub storage_file: PathBuf,
    /// Where the tenants' earlier folders are kept.
    pub unused_folder: PathBuf,
}

/// Copies the host in `dir` to a bucket and switches the folder to it. An empty folder becomes a
/// new host. Calling it again resumes it. Blocks, and must run outside an async runtime.
///
/// # Errors
///
/// Fails if the host is running, a tenant cannot be read, or the bucket is unavailable, unsafe or
/// used by another host.
pub fn migrate(
    dir: &Path,
    config: S3Config,
    report: &dyn Fn(MigrationProgress),
) -> Result<Migrated, ApiError> {
    migrate_with(dir, config, Credentials::Permanent, report)
}

/// Like [`migrate`], also with a session token or the absolute path of a credentials file.
///
/// # Errors
///
/// Those of [`migrate`].
pub fn migrate_with(
    dir: &Path,
    config: S3Config,
    credentials: Credentials,
    report: &dyn Fn(MigrationProgress),
) -> Result<Migrated, ApiError> {
    let file = StorageFile::new(config, credentials);
    file.connect().map_err(|error| ApiError::from_error(Problem::INVALID, &error))?;
    rhizome_home::check_folder(dir)?;
    let runtime = tokio::runtime::Runtime::new().map_err(disk_error)?;
    let _lock = runtime.block_on(platform::claim(dir)).map_err(|it| PodError::Claim(it).told())?;
    let home = Home::open(dir)?;
    let is_switched = dir.join(NODE_ID_FILE).exists();
    let file = storage_file(&home, file, is_switched)?;
    let bucket = file.connect().map_err(unavailable)?;
    bucket.probe().map_err(unavailable)?;
    let transport = (*home.transport_key(rhizome_home::clock::random())?.secret()).into();
    let mut progress = MigrationProgress::default();
    if !is_switched {
        file.write(&dir.join(PENDING_FILE)).map_err(disk_error)?;
        reserve(&bucket, &Cluster { transport, is_ready: false })?;
        let options = PodOptions { dir: dir.to_owned(), host: true, ..PodOptions::default() };
        let node = runtime.block_on(Node::start(options, rhizome_host::register))?;
        let _entered = runtime.enter();
        let copied = copy_records(&**node.records(), &bucket)
            .and_then(|()| copy_tenants(&node, &bucket, report));
        runtime.block_on(node.stop());
        progress = copied?;
        write_private(&dir.join(NODE_ID_FILE), unique_name().as_bytes()).map_err(disk_error)?;
    }
    let storage_file = dir.join(STORAGE_FILE);
    if dir.join(PENDING_FILE).exists() {
        switch(&home, &file, &bucket, &Cluster { transport, is_ready: false })?;
    }
    Ok(Migrated { progress, storage_file, unused_folder: dir.join(UNUSED_FOLDER) })
}

/// Opens the bucket to nodes. The folder must have its `node-id`.
fn switch(
    home: &Home,
    file: &StorageFile,
    bucket: &Bucket,
    host: &Cluster,
) -> Result<(), ApiError> {
    file.write(&home.dir().join(STORAGE_FILE)).map_err(disk_error)?;
    Mirror::scan(home).map_err(disk_error)?;
    bucket.put(CLUSTER_KEY, &encode(&Cluster { is_ready: true, ..*host })).map_err(unavailable)?;
    std::fs::remove_file(home.dir().join(PENDING_FILE)).map_err(disk_error)
}

/// Gives a new storage file the secret of an earlier attempt.
fn storage_file(
    home: &Home,
    mut file: StorageFile,
    is_switched: bool,
) -> Result<StorageFile, ApiError> {
    let dir = home.dir();
    if !rhizome_home::is_host(dir) && !home.identities()?.is_empty() {
        return Err(ApiError::new(Problem::PRECONDITION, "this pod is not a host"));
    }
    let taken = || {
        ApiError::new(Problem::PRECONDITION, "this folder already has a storage file or a bucket")
            .hint("rhizome admin storage status")
    };
    if !is_switched && dir.join(STORAGE_FILE).exists() {
        return Err(taken());
    }
    let earlier = [PENDING_FILE, STORAGE_FILE].iter().map(|it| dir.join(it)).find(|it| it.exists());
    let earlier = earlier.map(|path| StorageFile::read(&path)).transpose().map_err(disk_error)?;
    let is_same = |it: &StorageFile| it.bucket == file.bucket && it.endpoint == file.endpoint;
    if is_switched && !earlier.as_ref().is_some_and(is_same) {
        return Err(taken());
    }
    file.secret = earlier.map_or(file.secret, |earlier| earlier.secret);
    Ok(file)
}

/// Claims an empty location, or recognizes this host's unfinished migration.
fn reserve(bucket: &Bucket, cluster: &Cluster) -> Result<(), ApiError> {
    let is_ours = match Cluster::read(bucket) {
        Ok(Some(found)) => found.transport == cluster.transport && !found.is_ready,
        Ok(None) => {
            let mut is_empty = true;
            for folder in ["records", "nodes", "volumes", directory::FOLDER] {
                is_empty &= bucket.list(folder).map_err(unavailable)?.is_empty();
            }
            let create = || bucket.put_if(CLUSTER_KEY, None, &encode(cluster));
            is_empty && create().map_err(unavailable)?.is_some()
        }
        Err(error) if error.kind() == ErrorKind::InvalidData => false,
        Err(error) => return Err(unavailable(error)),
    };
    let hint =
        "choose another prefix; to add a node to that host, copy its host-storage.json instead";
    let occupied = ApiError::new(Problem::EXISTS, "the bucket already holds a host or other data");
    is_ours.then_some(()).ok_or_else(|| occupied.hint(hint))
}

fn copy_records(source: &dyn Records, bucket: &Bucket) -> Result<(), ApiError> {
    let target = BucketRecords(bucket.clone());
    let keys = source.list("").map_err(disk_error)?;
    for key in target.list("").map_err(unavailable)? {
        if keys.binary_search(&key).is_err() {
            target.delete(&key).map_err(unavailable)?;
        }
    }
    for key in &keys {
        let Some(record) = source.get(key).map_err(disk_error)? else { continue };
        let written = match target.get(key).map_err(unavailable)? {
            Some(copy) if copy.bytes == record.bytes => continue,
            Some(copy) => target.replace(key, &copy.version, &record.bytes),
            None => target.create(key, &record.bytes),
        };
        written.and_then(|version| version.ok_or_else(concurrent)).map_err(unavailable)?;
    }
    Ok(())
}

fn copy_tenants(
    node: &Node,
    bucket: &Bucket,
    report: &dyn Fn(MigrationProgress),
) -> Result<MigrationProgress, ApiError> {
    let folders = tenant_folders(node.home()).map_err(disk_error)?;
    let mut progress = MigrationProgress { tenants: folders.len() as u64, ..Default::default() };
    let earlier = bucket.list(directory::FOLDER).map_err(unavailable)?;
    let mut by_name: BTreeMap<String, Vec<IdentityHome>> =
        earlier.into_iter().map(|object| (object.name, Vec::new())).collect();
    for folder in folders {
        by_name.entry(entry_name(&folder)).or_default().push(folder);
    }
    for (name, folders) in by_name {
        set_copies(Some(node), bucket, &name, &folders, &mut progress, report)?;
    }
    Ok(progress)
}

/// Makes `folders` the only copies of a tenant. Without a node, they count as possibly incomplete.
fn set_copies(
    node: Option<&Node>,
    bucket: &Bucket,
    name: &str,
    folders: &[IdentityHome],
    progress: &mut MigrationProgress,
    report: &dyn Fn(MigrationProgress),
) -> Result<(), ApiError> {
    let mut copies = Vec::new();
    for folder in folders {
        report(*progress);
        copies.push(copy_tenant(node, bucket, folder, progress).map_err(|mut error| {
            error.message = format!("cannot copy tenant {name}: {}", error.message);
            error
        })?);
    }
    let updated = directory::update(bucket, name, &|entry| {
        let earlier = std::mem::replace(&mut entry.copies, copies.clone());
        entry.erasing.extend(earlier.into_iter().map(|copy| copy.volume.id));
        entry.erasing.retain(|id| copies.iter().all(|copy| copy.volume.id != *id));
        Ok(())
    });
    updated.map(drop)
}

fn copy_tenant(
    node: Option<&Node>,
    bucket: &Bucket,
    home: &IdentityHome,
    progress: &mut MigrationProgress,
) -> Result<TenantCopy, ApiError> {
    let (genesis, meta, mut notes) = (home.genesis()?, home.meta()?, Notes::default());
    let mut copy = TenantCopy::new(home.folder_name(), &genesis, &home.keys()?, &meta);
    if let Some(node) = node.filter(|_| home.removed_ms().is_none()) {
        // Opening cuts a torn tail, and establishes whether the store is complete.
        notes.read_index(&*node.open(home)?).map_err(disk_error)?;
        node.close_if(genesis.identity_id(), |_| true)?;
    } else {
        // A store that is not opened counts as possibly incomplete.
        copy.volume.rollback = Some(unique_name());
    }
    copy.removed_ms = home.removed_ms();
    copy.sponsor = home.sponsor().map(|sponsor| sponsor.folder_name());
    copy.usage = notes::usage(home);
    if let Some(inbox) = home.note(INBOX_NOTE) {
        // A current tenant comes before its removed copies, and its inbox stays.
        BucketRecords(bucket.clone()).create(&inbox_key(home), &inbox).map_err(unavailable)?;
    }
    let extra = MemoryDisk::default();
    notes.read_files(home).and_then(|()| notes.write(&extra)).map_err(disk_error)?;
    let store = StoreFolder::open(&home.store_dir()).map_err(io::Error::other);
    let segments = store.and_then(|store| store.segments_disk()).map_err(disk_error)?;
    let sources: [&dyn Disk; 2] = [&segments, &extra];
    let digest = digest(&sources).map_err(disk_error)?;
    let is_uploaded = upload(bucket, &copy.volume.id, &sources, &digest).map_err(unavailable)?;
    progress.unchanged += u64::from(!is_uploaded);
    progress.copied += 1;
    progress.bytes += copy.usage.bytes;
    Ok(copy)
}

/// Returns false if the volume has these contents already.
fn upload(bucket: &Bucket, id: &str, sources: &[&dyn Disk], digest: &[u8]) -> io::Result<bool> {
    let folder = volume_folder(id);
    let receipt = format!("{folder}/imported");
    match bucket.get(&receipt)? {
        Some(found) if found.bytes == digest => return Ok(false),
        Some(_) => bucket.delete(vec![receipt.clone()])?,
        None => Volume::create(bucket, &folder, None)?,
    }
    Ownership::read(bucket, &folder)?
        .claim("migration")?
        .ok_or_else(concurrent)?
        .import(sources)?;
    bucket.put(&receipt, digest).map(|()| true)
}

fn digest(sources: &[&dyn Disk]) -> io::Result<[u8; 32]> {
    let (mut hasher, mut buffer) = (blake3::Hasher::new(), vec![0; 1 << 20]);
    for disk in sources {
        for name in disk.list()? {
            hasher.update(&encode(&(&name, disk.len(&name)?)));
            let mut offset = 0;
            while let len @ 1.. = disk.read_at(&name, offset, &mut buffer)? {
                hasher.update(&buffer[..len]);
                offset += len as u64;
            }
        }
    }
    Ok(hasher.finalize().into())
}

fn concurrent() -> io::Error {
    io::Error::other("another migration is writing to the bucket")
}

#[expect(clippy::needless_pass_by_value, reason = "used with map_err")]
fn disk_error(error: io::Error) -> ApiError {
    ApiError::new(Problem::DISK, "cannot use the host's folder").caused_by(&error)
}
