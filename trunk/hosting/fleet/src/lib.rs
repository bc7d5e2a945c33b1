//! A host of several stateless nodes that share an S3-compatible bucket.
//!
//! The bucket is the only coordinator. Each tenant has an `entry` in its directory, which every
//! node keeps a `mirror` of, and a volume, which one node claims (`ownership`) and caches
//! (`mount`). Other nodes forward connections to that node (`routing`), and take over when its
//! `heartbeat` stops. See `docs/decision/hosting.md`.
#![expect(clippy::disallowed_methods, reason = "IO shell: owns connections, files and timers")]

mod bucket_file;
mod config;
mod directory;
mod entry;
mod export;
mod heartbeat;
mod hook;
mod migrate;
mod mirror;
mod mount;
mod notes;
mod operator;
mod ownership;
mod repair;
mod routing;
mod upkeep;

pub use bucket_file::BucketFile;
pub use export::{Export, ExportedCopy, is_node_file, record_path};
pub use migrate::{Import, Migrated, MigrationProgress, migrate, migrate_with};
pub use operator::{NodeStatus, StorageStatus, mark_restored, records, status};
pub use repair::{Repair, repair};
pub use rhizome_bucket::{Credentials, S3Config};

use config::{Cluster, NODE_ID_FILE, StorageFile};
use rhizome_api::{ApiError, Problem};
use rhizome_bucket::{Bucket, BucketRecords, PackCache, unique_name};
use rhizome_home::Home;
use rhizome_home::blocking::{block_in_place, lock};
use rhizome_node::{Features, Node, PodError, PodOptions, PodSettings};
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The default of the setting `node_cache`.
const CACHE_BYTES_MAX: u64 = 32 << 30;

/// One node's view of the host.
pub struct Fleet {
    bucket: Bucket,
    /// This node's id, which lasts as long as its folder.
    id: String,
    heartbeat_interval: Duration,
    mirror: Mutex<mirror::Mirror>,
    pack_cache: Arc<PackCache>,
    slots: ownership::Slots,
    signals: heartbeat::Signals,
}

impl Fleet {
    /// Checks the bucket and mirrors its tenants into the folder, before the node starts. `None`
    /// for a pod on local disk.
    ///
    /// # Errors
    ///
    /// Fails if the storage file, the bucket or the folder is unusable.
    pub fn join(
        options: &PodOptions,
        settings: &PodSettings,
    ) -> Result<Option<Arc<Self>>, PodError> {
        let file = StorageFile::find(&options.dir, settings.storage_file.as_deref());
        let Some(file) = file.map_err(PodError::Storage)? else { return Ok(None) };
        if !options.host {
            let reason = "only a host can use a bucket; start it with --host".to_owned();
            return Err(PodError::Setting { name: "storage_file", reason });
        }
        if let Some(Err(error)) =
            settings.node_address.as_deref().map(str::parse::<rhizome_net::PeerAddress>)
        {
            return Err(PodError::Setting { name: "node_address", reason: error.to_string() });
        }
        let home = Home::open(&options.dir)?;
        let cache_bytes = settings.node_cache.unwrap_or(CACHE_BYTES_MAX);
        let fleet = block_in_place(|| Self::open(&home, &file, cache_bytes));
        Ok(Some(Arc::new(fleet.map_err(PodError::Storage)?)))
    }

    /// Makes the node store its records and tenants in the bucket.
    pub fn register(self: &Arc<Self>, features: &mut Features) {
        features.records = Some(Arc::new(BucketRecords(self.bucket.clone())));
        features.storage = Some(Arc::clone(self) as _);
    }

    /// Announces the node and starts its loops.
    pub fn start(self: &Arc<Self>, node: &Node) {
        node.serve_name(&routing::server_name(&self.id));
        heartbeat::start(self, node);
        node.tasks().spawn(upkeep::run(Arc::clone(self), node.clone()));
    }

    /// Stops `node`, keeps its caches valid, and lets other nodes take over at once.
    pub async fn stop(&self, node: &Node) {
        self.bucket.stop_retrying();
        node.stop().await;
        block_in_place(|| {
            self.slots.all().iter().for_each(|slot| slot.unmount(self));
            log_failure("remove the heartbeat", heartbeat::remove(&self.bucket, &self.id));
        });
    }

    fn open(home: &Home, file: &StorageFile, cache_bytes: u64) -> io::Result<Self> {
        let bucket = file.connect()?;
        bucket.probe()?;
        let cluster = Cluster::read(&bucket)?.filter(|cluster| cluster.is_ready);
        let unfinished = "it holds no host yet; run `rhizome admin storage migrate` to the end";
        let id = enroll(home, &cluster.ok_or_else(|| io::Error::other(unfinished))?)?;
        let mut fleet = Self {
            bucket,
            id,
            heartbeat_interval: file.heartbeat_interval(),
            mirror: Mutex::new(mirror::Mirror::scan(home)?),
            pack_cache: Arc::new(PackCache::open(home.dir(), 0, &[])),
            slots: ownership::Slots::default(),
            signals: heartbeat::Signals::default(),
        };
        fleet.refresh_all(None)?;
        lock(&fleet.mirror).set_aside_unlisted()?;
        // Only now, because mirroring deletes and moves tenants' folders.
        let folders: Vec<_> =
            mirror::tenant_folders(home)?.iter().map(mount::pack_folder).collect();
        fleet.pack_cache = Arc::new(PackCache::open(home.dir(), cache_bytes, &folders));
        Ok(fleet)
    }
}

/// Binds the folder to the host in the bucket, and returns the node's id.
fn enroll(home: &Home, cluster: &Cluster) -> io::Result<String> {
    let path = home.dir().join(NODE_ID_FILE);
    if path.try_exists()? {
        let transport = home.transport_key(*cluster.transport).map_err(io::Error::other)?;
        if *transport.secret() != *cluster.transport {
            return Err(io::Error::other("this folder belongs to another host; use an empty one"));
        }
        let id = std::fs::read_to_string(&path)?;
        if id.len() == 32 && id.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Ok(id);
        }
    } else if !mirror::tenant_folders(home)?.is_empty() {
        let message = "this folder has tenants on local disk; start the node in an empty folder";
        return Err(io::Error::other(message));
    }
    home.set_transport_key(&cluster.transport).map_err(io::Error::other)?;
    let id = unique_name();
    rhizome_store::write_private(&path, id.as_bytes()).map(|()| id)
}

/// The cause stays out of the message, which tenants may see.
#[expect(clippy::needless_pass_by_value, reason = "used with map_err")]
fn unavailable(error: io::Error) -> ApiError {
    ApiError::new(Problem::HOST_STORAGE, "cannot use the host's bucket").caused_by(&error)
}

fn log_failure<T>(action: &str, outcome: io::Result<T>) -> Option<T> {
    outcome.inspect_err(|error| tracing::warn!(%error, "cannot {action}")).ok()
}

#[cfg(test)]
mod tests;
