//! The operator's commands that need only the bucket. They work while no node runs.

use crate::config::StorageFile;
use crate::entry::Entry;
use crate::heartbeat::{self, MISSED_MAX};
use crate::{directory, unavailable};
use rhizome_api::{ApiError, Problem};
use rhizome_bucket::{Bucket, BucketRecords, decode, unique_name};
use rhizome_home::clock;
use serde::Serialize;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

/// An old heartbeat is watched for at least this long, which outlasts a node's request retries.
const WATCH_MIN: Duration = Duration::from_secs(15);
const WATCH_INTERVAL: Duration = Duration::from_millis(500);

/// The state of a host's bucket.
#[derive(Debug, Serialize)]
pub struct StorageStatus {
    /// The bucket's URL.
    pub bucket: String,
    /// The server.
    pub endpoint: String,
    /// The number of current tenants, including hosted spaces.
    pub tenants: u64,
    /// The size of current and removed tenants, as last reported by their owners.
    pub bytes: u64,
    /// The nodes that have a heartbeat.
    pub nodes: Vec<NodeStatus>,
}

/// A node's latest heartbeat.
#[derive(Debug, Serialize)]
pub struct NodeStatus {
    /// The contents of its `node-id` file.
    pub id: String,
    /// Where other nodes reach it.
    pub addresses: Vec<String>,
    /// When it wrote the heartbeat, in Unix milliseconds.
    pub heartbeat_ms: u64,
    /// Whether that is recent by this machine's clock.
    pub alive: bool,
    /// The number of tenants that it has open.
    pub open_tenants: u64,
}

/// Reads the bucket of the host in `dir`. `None` if the host uses local disk.
///
/// # Errors
///
/// Fails if the storage file or the bucket cannot be read.
pub fn status(dir: &Path, storage_file: Option<&Path>) -> Result<Option<StorageStatus>, ApiError> {
    let file = StorageFile::find(dir, storage_file);
    file.and_then(|file| file.map(read_status).transpose()).map_err(unavailable)
}

/// The records in the bucket of the host in `dir`. `None` if the host uses local disk.
///
/// # Errors
///
/// Fails if the storage file cannot be read.
pub fn records(dir: &Path, storage_file: Option<&Path>) -> Result<Option<BucketRecords>, ApiError> {
    let file = StorageFile::find(dir, storage_file).map_err(unavailable)?;
    file.map(|file| file.connect().map(BucketRecords)).transpose().map_err(unavailable)
}

/// Records that the bucket was restored from a backup: no tenant's writes are confirmed until its
/// devices have connected. Returns the number of current tenants.
///
/// # Errors
///
/// Fails if the host uses local disk, a node is running, or the bucket is unavailable.
pub fn mark_restored(dir: &Path, storage_file: Option<&Path>) -> Result<u64, ApiError> {
    let (bucket, rollback) = (connect_stopped(dir, storage_file)?, unique_name());
    let mut tenants = 0;
    for object in bucket.list(directory::FOLDER).map_err(unavailable)? {
        let entry = directory::update(&bucket, &object.name, &|entry| {
            entry.copies.iter_mut().for_each(|copy| copy.volume.rollback = Some(rollback.clone()));
            Ok(())
        })?;
        tenants += u64::from(entry.live().is_some());
    }
    Ok(tenants)
}

/// The bucket of a host whose nodes are all stopped.
pub(crate) fn connect_stopped(dir: &Path, storage_file: Option<&Path>) -> Result<Bucket, ApiError> {
    let (bucket, file) = connect(dir, storage_file)?;
    if is_any_running(&bucket, &file).map_err(unavailable)? {
        return Err(refused("a node is running; stop all nodes first"));
    }
    Ok(bucket)
}

/// A node removes its heartbeat when it stops. An old one remains after a crash, but also after a
/// bucket outage or with a wrong clock, so it must stay unchanged to count as stopped.
fn is_any_running(bucket: &Bucket, file: &StorageFile) -> io::Result<bool> {
    let first = nodes(bucket, file)?;
    if first.is_empty() || first.iter().any(|node| node.alive) {
        return Ok(!first.is_empty());
    }
    let is_unchanged = |node: &NodeStatus| {
        first.iter().any(|it| it.id == node.id && it.heartbeat_ms == node.heartbeat_ms)
    };
    let end = Instant::now() + (MISSED_MAX * file.heartbeat_interval()).max(WATCH_MIN);
    while Instant::now() < end {
        std::thread::sleep(WATCH_INTERVAL);
        if !nodes(bucket, file)?.iter().all(is_unchanged) {
            return Ok(true);
        }
    }
    Ok(false)
}

pub(crate) fn connect(
    dir: &Path,
    storage_file: Option<&Path>,
) -> Result<(Bucket, StorageFile), ApiError> {
    let file = StorageFile::find(dir, storage_file).map_err(unavailable)?;
    let file = file.ok_or_else(|| refused("this host does not use a bucket"))?;
    Ok((file.connect().map_err(unavailable)?, file))
}

pub(crate) fn refused(message: &str) -> ApiError {
    ApiError::new(Problem::PRECONDITION, message).hint("rhizome admin storage status")
}

fn read_status(file: StorageFile) -> io::Result<StorageStatus> {
    let (bucket, mut tenants, mut bytes) = (file.connect()?, 0, 0);
    let objects = bucket.list(directory::FOLDER)?;
    let keys: Vec<String> = objects.iter().map(|object| directory::key(&object.name)).collect();
    bucket.get_each(&keys, &mut |_, entry| {
        let entry: Entry = decode(&entry?)?;
        tenants += u64::from(entry.live().is_some());
        bytes += entry.copies.iter().map(|copy| copy.usage.bytes).sum::<u64>();
        Ok(())
    })?;
    let nodes = nodes(&bucket, &file)?;
    Ok(StorageStatus { bucket: file.bucket, endpoint: file.endpoint, tenants, bytes, nodes })
}

fn nodes(bucket: &Bucket, file: &StorageFile) -> io::Result<Vec<NodeStatus>> {
    let timeout_ms = (MISSED_MAX * file.heartbeat_interval()).as_millis();
    let nodes = heartbeat::members(bucket)?.into_iter().map(|member| NodeStatus {
        id: member.id,
        addresses: member.heartbeat.addresses,
        heartbeat_ms: member.heartbeat.at_ms,
        alive: u128::from(clock::now_ms().saturating_sub(member.heartbeat.at_ms)) < timeout_ms,
        open_tenants: member.heartbeat.open_tenants,
    });
    Ok(nodes.collect())
}
