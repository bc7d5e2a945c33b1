//! The pod: one process, one folder, one endpoint, some identities.
//!
//! In this folder:
//!
//! - `identities`: opening and closing them, and the one that commands speak about
//! - `names`: which of them are the person's own, and what they are called
//! - `addresses`: where the pod is reached
//! - `key_ring`: the keys with which it answers
//! - `unserved`: why some of them do not open
//! - `program`: whether it was updated while it ran
//! - `server`: a pod that serves its folder until somebody asks it to end
//! - `error`: why one could not be started or asked

mod addresses;
mod error;
mod identities;
mod key_ring;
pub(crate) mod names;
mod program;
mod server;
mod unserved;

pub use error::PodError;
pub use server::{PodServer, run};
pub use unserved::Unserved;

use crate::blocking::block_in_place;
use crate::clock;
use crate::home::{Home, HomeError, IdentityHome};
use crate::hosting::arrivals::Arrivals;
use crate::hosting::invitations::Invitations;
use crate::hosting::{idle, tenants};
use crate::identity::Identity;
use crate::identity::shared_index::SharedIndex;
use crate::peers;
use crate::platform;
use crate::web::apps::Apps;
use addresses::leads_somewhere;
use key_ring::{Known, Ring};
use program::Program;
use rhizome_api::ApiError;
use rhizome_channel::LINK_NAME;
use rhizome_identity::{IdentityId, SigningKeys};
use rhizome_net::{BindError, Endpoint, KeyRing, NetConfig};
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

/// How often it looks: tasks end within a few turns of the runtime.
const RELEASE_PAUSE: Duration = Duration::from_millis(1);

/// How a pod is started.
#[derive(Clone, Debug, Default)]
pub struct PodOptions {
    /// Its folder.
    pub dir: PathBuf,
    /// Where it listens for other devices; loopback with a free port by default.
    pub listen: Option<SocketAddr>,
    /// Where browsers that are devices reach it, over TCP; only those on this computer do by
    /// default.
    pub browsers: Option<SocketAddr>,
    /// Addresses it tells its other devices, where they differ from where it listens: `HOST:PORT`,
    /// and `wss://…` for browsers.
    pub advertise: Vec<String>,
    /// Whether it takes other people's identities in, as their cloud peer.
    pub host: bool,
    /// Whether it announces itself on the local network.
    pub lan: bool,
    /// Where it shows what it counts, as text for Prometheus; nowhere by default. Whoever can
    /// connect there learns how busy the pod is, so keep it to loopback or a network of your own.
    pub metrics: Option<SocketAddr>,
    /// Whether it keeps history below a checkpoint that a cloud peer keeps, too; disk space comes
    /// back by itself otherwise.
    pub keep_history: bool,
    /// Whether it is part of a program that cannot go on without it: then nobody else stops it.
    pub embedded: bool,
}

/// A running pod. Cloning shares it.
#[derive(Clone)]
pub struct Pod {
    pub(crate) inner: Arc<Inner>,
    /// Whom this clone speaks about, whichever the person chooses meanwhile.
    subject: Option<Arc<Identity>>,
    /// Whether this clone answers an app that may write nothing.
    pub(crate) for_reader: bool,
}

pub(crate) struct Inner {
    pub home: Home,
    pub options: PodOptions,
    pub endpoint: Endpoint,
    pub transport: SigningKeys,
    pub started_ms: u64,
    /// What it was started from, unless that is an app.
    program: Option<Program>,
    /// The lock of its folder, as it was then.
    lock_id: Option<platform::FileId>,
    pub link: crate::linking::Desk,
    /// Who is let in from outside.
    pub apps: Apps,
    /// Who may be hosted.
    pub invitations: Invitations,
    /// Who is being taken in.
    pub arrivals: Arrivals,
    /// Who asks to be let in.
    pub consent: crate::web::Consent,
    /// Whether a browser or an app may want to reach this pod.
    pub door: crate::web::Door,
    /// Where apps ask, once that is open.
    pub web: watch::Sender<Option<SocketAddr>>,
    /// An identity was opened, or its records changed; the local network listens.
    pub identities_moved: Notify,
    ring: Arc<Ring>,
    open: Mutex<BTreeMap<IdentityId, Arc<Identity>>>,
    /// Held while an identity is opened: it may have to read all it has, and others go on.
    opening: Mutex<BTreeMap<IdentityId, Arc<Mutex<()>>>>,
    /// Held while `doctor` is at work.
    pub doctoring: tokio::sync::Mutex<()>,
    /// Found last; holds nobody, so that an identity can be closed.
    chosen: Mutex<Weak<Identity>>,
    /// Counts how often another one may have been chosen.
    choices: watch::Sender<u64>,
    names: RwLock<BTreeMap<String, IdentityHome>>,
    /// Why identities did not open when they were wanted last, by folder.
    unserved: Mutex<BTreeMap<PathBuf, Unserved>>,
    /// The index of all who are hosted here.
    shared: SharedIndex,
    stop: watch::Sender<bool>,
    /// Where browsers are served that are on other computers, if they are.
    browsers: OnceLock<SocketAddr>,
}

impl Inner {
    /// Whether the pod is ending.
    pub fn endpoint_closed(&self) -> bool {
        *self.stop.borrow()
    }
}

impl Pod {
    /// Whether its folder was moved or removed, and another one may have taken the name.
    #[must_use]
    pub fn is_moved(&self) -> bool {
        matches!(self.dir().try_exists(), Ok(false))
            || platform::lock_id(self.dir()) != self.inner.lock_id
    }

    /// Opens the folder, starts the identities of this device, and listens.
    pub async fn start(options: PodOptions) -> Result<Self, PodError> {
        if let Some(address) = options.advertise.iter().find(|one| !leads_somewhere(one)) {
            return Err(PodError::Advertise { address: address.clone() });
        }
        let home = Home::open(&options.dir)?;
        let transport = home.transport_key(clock::random())?;
        let ring = Arc::new(Ring::default());
        ring.add(LINK_NAME, &transport);
        // Whoever is hosted here is served, and counts on getting its copy back.
        if options.host || crate::is_host(&options.dir) {
            ring.add(RECOVER_NAME, &transport);
        }
        if options.host {
            ring.add(HOST_NAME, &transport);
        }
        // Who is not known by then would count as gone for those who dial.
        let Known { names, own, unread } = ring.add_all(&home)?;
        // Who looks for other devices on the network wants to be reached there.
        let local = if options.lan { Ipv4Addr::UNSPECIFIED } else { Ipv4Addr::LOCALHOST };
        let listen = options.listen.unwrap_or_else(|| SocketAddr::from((local, 0)));
        let reset_secret = Some(*transport.secret());
        let config = NetConfig { listen, reset_secret, ..NetConfig::default() };
        let endpoint = bind(&home, config, Arc::clone(&ring) as Arc<dyn KeyRing>).await?;
        let (stop, _) = watch::channel(false);
        let inner = Inner {
            apps: Apps::open(home.dir()),
            invitations: Invitations::open(home.dir()),
            arrivals: Arrivals::default(),
            consent: crate::web::Consent::default(),
            door: crate::web::Door::default(),
            web: watch::channel(None).0,
            shared: SharedIndex::new(&home.hosting_index()),
            home,
            program: Program::of_this_process().filter(|_| !options.embedded),
            lock_id: platform::lock_id(&options.dir),
            options,
            endpoint,
            transport,
            started_ms: clock::now_ms(),
            link: crate::linking::Desk::default(),
            identities_moved: Notify::new(),
            ring,
            open: Mutex::default(),
            opening: Mutex::default(),
            doctoring: tokio::sync::Mutex::default(),
            chosen: Mutex::default(),
            choices: watch::channel(0).0,
            names: RwLock::new(names),
            unserved: Mutex::default(),
            stop,
            browsers: OnceLock::new(),
        };
        let pod = Self { inner: Arc::new(inner), subject: None, for_reader: false };
        if let Err(error) = pod.begin(&own, unread).await {
            // What did open would stay locked for as long as the process lives.
            pod.stop().await;
            return Err(error);
        }
        Ok(pod)
    }

    /// Opens identities, and starts all that runs for as long as the pod does.
    async fn begin(
        &self,
        own: &[IdentityHome],
        unread: Vec<(IdentityHome, HomeError)>,
    ) -> Result<(), PodError> {
        if self.inner.options.host {
            self.inner.home.mark_as_host()?;
            tokio::spawn(tenants::keep(self.clone()));
            tokio::spawn(idle::keep(self.clone()));
        }
        self.open_own(own, unread)?;
        self.serve_others().await?;
        tokio::spawn(peers::accept(self.clone()));
        tokio::spawn(crate::peers::last_seen::keep(self.clone()));
        tokio::spawn(crate::web::keep(self.clone()));
        crate::linking::resume(self);
        crate::peers::lan::start(self);
        Ok(())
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

    /// Serves those at the addresses that its owner gave: who reads figures, and browsers.
    async fn serve_others(&self) -> Result<(), PodError> {
        if let Some(address) = self.inner.options.metrics {
            let shown = crate::prometheus::start(self, address).await;
            shown.map_err(|source| PodError::Metrics { address, source })?;
        }
        if let Some(address) = self.inner.options.browsers {
            let served = crate::web::serve_devices(self, address).await;
            let listening = served.map_err(|source| PodError::Browsers { address, source })?;
            let _ = self.inner.browsers.set(listening);
        }
        Ok(())
    }

    /// An invitation for the first who is hosted here, who mostly is whoever runs the host; none
    /// once somebody is, or others were made, or it was revoked.
    pub fn first_invitation(&self) -> Result<Option<String>, ApiError> {
        if self.tenants() > 0 {
            return Ok(None);
        }
        Ok(self.inner.invitations.first()?.map(|first| self.invite(&first.code)))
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

    /// Ends the pod: stops intake, writes what is queued, flushes.
    pub async fn stop(&self) {
        self.ask_to_stop();
        self.inner.endpoint.close().await;
        self.let_openings_end();
        let identities = self.identities();
        for identity in &identities {
            identity.order.stop().await;
            identity.handle.close().await;
            // Whoever dials is waiting for its pause to end, and lets go of the folder.
            identity.wake.notify_one();
        }
        self.opened().clear();
        self.forget_chosen();
        // It ends with the last task that holds the pod, for which a process does not wait.
        if let Err(error) = block_in_place(|| self.inner.shared.flush()) {
            tracing::warn!(%error, "the index of those who are hosted cannot be written");
        }
        let released = async {
            while identities.iter().any(|identity| Arc::strong_count(identity) > 1) {
                tokio::time::sleep(RELEASE_PAUSE).await;
            }
        };
        if tokio::time::timeout(RELEASE_LIMIT, released).await.is_err() {
            tracing::warn!("somebody still holds an identity of this pod");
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
            Err(error) => tracing::warn!(%error, "other devices have to learn another port"),
        }
    }
    let endpoint = Endpoint::bind(config, ring)?;
    if let Err(error) = home.set_port(endpoint.local_addr().port()) {
        // A full disk, say: the pod is needed all the same.
        tracing::warn!(error = &error as &dyn std::error::Error, "port cannot be noted");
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
