//! The node: one folder, one endpoint, the open identities and their tasks.
//!
//! In this folder:
//!
//! - `identities`: opening and closing them, and the one that commands speak about
//! - `spaces`: the open spaces
//! - `names`: which of them are the person's own, and what they are called
//! - `addresses`: where the pod is reached
//! - `domains`: a host's addresses under each of its domains
//! - `key_ring`: the keys with which it answers
//! - `unserved`: why some of them do not open
//! - `program`: whether it was updated while it ran
//! - `error`: why one could not be started or asked

mod addresses;
mod domains;
mod error;
mod identities;
mod key_ring;
pub mod names;
mod program;
mod spaces;
mod unserved;

pub use domains::DOMAIN_NOTE;
pub use error::PodError;
pub use unserved::Unserved;

use crate::PodOptions;
use crate::Tasks;
use crate::features::{Features, IdentityHook};
use crate::file_cache::CacheSettings;
use crate::identity::Identity;
use crate::identity::shared_index::SharedIndex;
use crate::local_port::LocalPort;
use crate::peers;
use crate::timing::Timing;
use addresses::leads_somewhere;
use key_ring::{Known, Ring};
use program::Program;
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_home::platform;
use rhizome_home::{Home, HomeError, IdentityHome};
use rhizome_identity::{IdentityId, SigningKeys};
use rhizome_net::{BindError, Endpoint, KeyRing, NetConfig};
use rhizome_records::{FileRecords, Records};
use std::any::Any;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock, RwLock, Weak};
use std::time::Duration;
use tokio::sync::{Notify, watch};

/// Under this name a cloud peer answers a recovery kit.
pub const RECOVER_NAME: &str = "recover.rhizome";

/// Under this name a cloud peer answers somebody who wants to be hosted.
pub const HOST_NAME: &str = "host.rhizome";

/// How long an ending pod waits for its tasks to let go of its folders, so that whoever opens them
/// next finds them free; a task that hangs must not keep the process.
const RELEASE_LIMIT: Duration = Duration::from_secs(5);

/// The core of a running pod, which every feature receives. Cloning shares it.
#[derive(Clone)]
pub struct Node {
    inner: Arc<Inner>,
}

/// A reference that does not keep the node alive, for what the node itself owns.
pub(crate) struct WeakNode(std::sync::Weak<Inner>);

impl WeakNode {
    pub(crate) fn of(node: &Node) -> Self {
        Self(Arc::downgrade(&node.inner))
    }

    pub(crate) fn upgrade(&self) -> Option<Node> {
        Some(Node { inner: self.0.upgrade()? })
    }
}

struct Inner {
    home: Home,
    options: PodOptions,
    endpoint: Endpoint,
    transport: SigningKeys,
    started_ms: u64,
    /// What it was started from, unless that is an app.
    program: Option<Program>,
    /// The lock of its folder, as it was then.
    lock_id: Option<platform::FileId>,
    features: Features,
    records: Arc<dyn Records>,
    domains: domains::Domains,
    tasks: Tasks,
    local_port: LocalPort,
    cache_settings: CacheSettings,
    /// An identity was opened, or its records changed; the local network listens.
    identities_moved: Notify,
    ring: Arc<Ring>,
    open: Mutex<BTreeMap<IdentityId, Arc<Identity>>>,
    /// Held while an identity is opened: it may have to read all it has, and others go on.
    opening: Mutex<BTreeMap<IdentityId, Arc<Mutex<()>>>>,
    /// Found last; holds nobody, so that an identity can be closed.
    chosen: Mutex<Weak<Identity>>,
    /// Counts how often another one may have been chosen.
    choices: watch::Sender<u64>,
    names: RwLock<BTreeMap<String, IdentityHome>>,
    /// Why identities did not open when they were wanted last, by folder.
    unserved: Mutex<BTreeMap<PathBuf, Unserved>>,
    /// The index of all who are hosted here.
    shared: SharedIndex,
    spaces_index: SharedIndex,
    stop: watch::Sender<bool>,
    /// Where browsers are served that are on other computers, if they are.
    browsers: OnceLock<String>,
}

impl Node {
    /// Whether its folder was moved or removed, and another one may have taken the name.
    #[must_use]
    pub fn is_moved(&self) -> bool {
        matches!(self.dir().try_exists(), Ok(false))
            || platform::lock_id(self.dir()) != self.inner.lock_id
    }

    /// Opens the folder, starts the identities of this device, and listens. `register` adds the
    /// features before any identity opens.
    ///
    /// # Errors
    ///
    /// Fails if the folder or the listen address cannot be used, or no identity opens.
    pub async fn start(
        options: PodOptions,
        register: impl FnOnce(&mut Features, &PodOptions),
    ) -> Result<Self, PodError> {
        if let Some(address) = options.advertise.iter().find(|one| !leads_somewhere(one)) {
            return Err(PodError::Advertise { address: address.clone() });
        }
        let handshake_timeout = Timing::checked()?.dial;
        let test_clock = crate::test_clock::TestClock::connect().await?;
        let home = Home::open(&options.dir)?;
        let transport = home.transport_key(clock::random())?;
        let ring = Arc::new(Ring::default());
        let mut features = Features::default();
        register(&mut features, &options);
        crate::limits::register(&mut features, &options);
        crate::checkpoint_sync::register(&mut features);
        features.protocol_names().for_each(|name| ring.add(name, &transport));
        // Who is not known by then would count as gone for those who dial.
        let Known { names, own, unread } = ring.add_all(&home)?;
        // Who looks for other devices on the network wants to be reached there.
        let local = if options.lan { Ipv4Addr::UNSPECIFIED } else { Ipv4Addr::LOCALHOST };
        let listen = options.listen.unwrap_or_else(|| SocketAddr::from((local, 0)));
        let reset_secret = Some(*transport.secret());
        let config = NetConfig { listen, reset_secret, handshake_timeout, ..NetConfig::default() };
        let endpoint = bind(&home, config, Arc::clone(&ring) as Arc<dyn KeyRing>).await?;
        let (stop, _) = watch::channel(false);
        let files = || Arc::new(FileRecords::open(&options.dir)) as Arc<dyn Records>;
        let inner = Inner {
            records: features.records.take().unwrap_or_else(files),
            domains: domains::Domains::default(),
            features,
            tasks: Tasks::default(),
            local_port: LocalPort::default(),
            cache_settings: CacheSettings::open(&options.dir),
            shared: SharedIndex::new(&home.hosting_index()),
            spaces_index: SharedIndex::new(&home.spaces_index()),
            home,
            program: Program::of_this_process().filter(|_| !options.embedded),
            lock_id: platform::lock_id(&options.dir),
            options,
            endpoint,
            transport,
            started_ms: clock::now_ms(),
            identities_moved: Notify::new(),
            ring,
            open: Mutex::default(),
            opening: Mutex::default(),
            chosen: Mutex::default(),
            choices: watch::channel(0).0,
            names: RwLock::new(names),
            unserved: Mutex::default(),
            stop,
            browsers: OnceLock::new(),
        };
        let node = Self { inner: Arc::new(inner) };
        if let Err(error) = node.begin(&own, unread) {
            // What did open would stay locked for as long as the process lives.
            node.stop().await;
            return Err(error);
        }
        if let Some(test_clock) = test_clock {
            node.tasks().spawn(test_clock.run(node.clone()));
        }
        Ok(node)
    }

    fn begin(
        &self,
        own: &[IdentityHome],
        unread: Vec<(IdentityHome, HomeError)>,
    ) -> Result<(), PodError> {
        if self.inner.options.host {
            self.inner.home.mark_as_host()?;
        }
        self.open_own(own, unread)
    }

    /// Starts accepting connections from peers, and LAN discovery if it is enabled.
    pub fn accept_peers(&self) {
        self.tasks().spawn(peers::accept(self.clone()));
        self.tasks().spawn(peers::last_seen::keep(self.clone()));
        peers::lan::start(self);
    }

    /// Opens the identities of this device. One that does not open keeps the pod from starting only
    /// if nobody else is served.
    fn open_own(
        &self,
        own: &[IdentityHome],
        unread: Vec<(IdentityHome, HomeError)>,
    ) -> Result<(), PodError> {
        let mut errors = Vec::new();
        for (home, error) in unread {
            let error = error.into();
            self.note_unserved(&home, &error);
            errors.push(error);
        }
        errors.extend(own.iter().filter_map(|home| self.open(home).err()));
        let serves_others = !self.identities().is_empty();
        // The pod before this one may not have closed it yet.
        let stops = |error: &PodError| error.is_passing() || !serves_others;
        match errors.into_iter().find(stops) {
            Some(error) if !self.inner.options.host => Err(error),
            _ => Ok(()),
        }
    }

    /// The pod's folder.
    #[must_use]
    pub fn home(&self) -> &Home {
        &self.inner.home
    }

    /// The options it was started with.
    #[must_use]
    pub fn options(&self) -> &PodOptions {
        &self.inner.options
    }

    /// The size of its file cache.
    #[must_use]
    pub fn cache_settings(&self) -> &CacheSettings {
        &self.inner.cache_settings
    }

    /// The settings it was started with.
    #[must_use]
    pub fn settings(&self) -> &crate::PodSettings {
        &self.inner.features.settings
    }

    /// The state that the nodes of a host share. Its calls block.
    #[must_use]
    pub fn records(&self) -> &Arc<dyn Records> {
        &self.inner.records
    }

    /// Where tenants are stored, unless that is the local disk.
    #[must_use]
    pub fn storage(&self) -> Option<&dyn crate::storage::SharedStorage> {
        self.inner.features.storage.as_deref()
    }

    /// Completes handshakes for one more server name, with the transport key.
    pub fn serve_name(&self, server_name: &str) {
        self.inner.ring.add(server_name, self.transport());
    }

    /// The QUIC endpoint.
    #[must_use]
    pub fn endpoint(&self) -> &Endpoint {
        &self.inner.endpoint
    }

    /// The key with which it answers peers that belong to no identity yet.
    #[must_use]
    pub fn transport(&self) -> &SigningKeys {
        &self.inner.transport
    }

    /// When it started, in Unix milliseconds.
    #[must_use]
    pub fn started_ms(&self) -> u64 {
        self.inner.started_ms
    }

    /// The state of the loopback port for apps and browsers.
    #[must_use]
    pub fn local_port(&self) -> &LocalPort {
        &self.inner.local_port
    }

    /// Spawns tasks that [`Node::stop`] joins.
    #[must_use]
    pub fn tasks(&self) -> Tasks {
        self.inner.tasks.clone()
    }

    /// The state that a feature registered with [`Features::add_state`].
    ///
    /// # Panics
    ///
    /// If the feature was not registered, which is a wiring bug.
    #[must_use]
    pub fn state<T: Any>(&self) -> &T {
        self.inner.features.state()
    }

    /// Like [`Self::state`], for the state of a feature that a build may lack.
    #[must_use]
    pub fn find_state<T: Any>(&self) -> Option<&T> {
        self.inner.features.find_state()
    }

    /// The registered hooks, in registration order.
    pub fn hooks(&self) -> std::slice::Iter<'_, Box<dyn IdentityHook>> {
        self.inner.features.hooks().iter()
    }

    /// The handlers of the local API.
    #[must_use]
    pub fn methods(&self) -> &crate::methods::Methods {
        &self.inner.features.methods
    }

    pub(crate) fn features(&self) -> &Features {
        &self.inner.features
    }

    pub(crate) fn identities_moved(&self) -> &Notify {
        &self.inner.identities_moved
    }

    /// Whether shutdown has been requested.
    #[must_use]
    pub fn is_stopping(&self) -> bool {
        *self.inner.stop.borrow()
    }

    /// Its folder.
    #[must_use]
    pub fn dir(&self) -> &Path {
        self.inner.home.dir()
    }

    /// Asks the pod to end.
    pub fn ask_to_stop(&self) {
        self.inner.stop.send_replace(true);
    }

    /// Resolves when somebody asked the pod to end.
    pub async fn asked_to_stop(&self) {
        let mut stop = self.inner.stop.subscribe();
        // The sender lives as long as `self`.
        let _ = stop.wait_for(|stop| *stop).await;
    }

    /// Ends the pod: stops intake, writes what is queued, flushes, and joins its tasks.
    pub async fn stop(&self) {
        self.ask_to_stop();
        self.inner.endpoint.close().await;
        self.let_openings_end();
        let identities = [self.identities(), self.spaces()].concat();
        for identity in &identities {
            identity.order.stop().await;
            identity.handle.close().await;
            // Whoever dials is waiting for its pause to end, and lets go of the folder.
            identity.wake.notify_one();
        }
        self.opened().clear();
        self.forget_chosen();
        // It ends with the last task that holds the pod, for which a process does not wait.
        for index in [&self.inner.shared, &self.inner.spaces_index] {
            if let Err(error) = block_in_place(|| index.flush()) {
                tracing::warn!(%error, "cannot flush a shared index");
            }
        }
        // Tasks that use an identity end by themselves once it is closed.
        let dropped: Vec<_> = identities.into_iter().map(|identity| identity.dropped()).collect();
        let released = futures_util::future::join_all(dropped);
        if tokio::time::timeout(RELEASE_LIMIT, released).await.is_err() {
            tracing::warn!("an identity is still in use at shutdown");
        }
        if tokio::time::timeout(RELEASE_LIMIT, self.inner.tasks.shutdown()).await.is_err() {
            tracing::warn!(tasks = self.inner.tasks.running(), "tasks did not stop in time");
        }
    }
}

/// Listens. Whoever does not care for the port gets the one it had last, if that is free: its other
/// devices know it.
async fn bind(
    home: &Home,
    config: NetConfig,
    ring: Arc<dyn KeyRing>,
) -> Result<Endpoint, PodError> {
    if config.listen.port() != 0 {
        return Ok(bind_once_free(config, ring).await?);
    }
    if let Some(port) = home.port() {
        let same =
            NetConfig { listen: SocketAddr::new(config.listen.ip(), port), ..config.clone() };
        match bind_once_free(same, Arc::clone(&ring)).await {
            Ok(endpoint) => return Ok(endpoint),
            Err(error) => {
                tracing::warn!(%error, "cannot reuse the previous port; choosing another");
            }
        }
    }
    let endpoint = Endpoint::bind(config, ring)?;
    if let Err(error) = home.set_port(endpoint.local_addr().port()) {
        // A full disk, say: the pod is needed all the same.
        tracing::warn!(error = &error as &dyn std::error::Error, "cannot save the port");
    }
    Ok(endpoint)
}

/// How often a port is tried, and how long between: the pod before may be ending just now.
const BIND_TRIES: u32 = 5;
const BIND_PAUSE: Duration = Duration::from_millis(10);

async fn bind_once_free(config: NetConfig, ring: Arc<dyn KeyRing>) -> Result<Endpoint, BindError> {
    for _ in 1..BIND_TRIES {
        if let Ok(endpoint) = Endpoint::bind(config.clone(), Arc::clone(&ring)) {
            return Ok(endpoint);
        }
        tokio::time::sleep(BIND_PAUSE).await;
    }
    Endpoint::bind(config, ring)
}
