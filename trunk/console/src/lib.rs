//! The owner's web console: the app in `app/`, and the listener that serves it.
//!
//! The console has a loopback port that serves nothing else, so no app shares its origin.
//! `docs/decision/console.md` explains the design.
#![expect(clippy::disallowed_methods, reason = "IO shell: owns a listener and temporary files")]

mod assets;
mod backups;
mod changes;
mod desktop;
mod diff;
mod folders;
mod guard;
mod methods;
mod picker;
mod pins;
mod platform;
mod ports;
mod redirect;
mod remedies;
mod restart;
mod router;
mod session;
mod subscription;
mod transfers;
mod tunnel;
mod vault;
mod videos;

pub use assets::asset;
pub use backups::{BackupJob, BackupJobs, BackupKey, LocatePin};

use axum::Router;
use axum::middleware::from_fn_with_state;
use rhizome_api::console::{OpenAnswer, OpenRequest};
use rhizome_api::{ApiError, Problem, Secret};
use rhizome_export::Exporter;
use rhizome_home::clock;
use rhizome_http::server::{self, Callers};
use rhizome_node::{Caller, Features, Node};
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use tokio::net::TcpListener;
use tokio::sync::OnceCell;

/// The console's state in a node.
#[derive(Default)]
struct Console {
    address: OnceCell<SocketAddr>,
    sessions: session::Sessions,
    picker: picker::Picker,
    offers_export: AtomicBool,
    backups: OnceLock<backups::BackupQueue>,
}

/// The state of the request handlers. It is dropped with the listener.
struct Site {
    node: Node,
    address: SocketAddr,
    transfers: transfers::Transfers,
    restart: restart::Restart,
    tunnel: Arc<tunnel::Tunnel>,
    videos: videos::Videos,
}

impl Site {
    fn console(&self) -> &Console {
        self.node.state()
    }

    fn exporter(&self) -> Option<&Exporter> {
        self.console().offers_export.load(Ordering::Relaxed).then(|| self.node.state())
    }
}

/// Registers the console's state and `console.open`.
pub fn register(features: &mut Features) {
    features.add_state(Console::default());
    rhizome_node::add_methods! { features; plain ConsoleOpen => open; }
}

/// Removes the unencrypted files that a crash may have left behind. If the console was used before,
/// starts it for open tabs and the bookmark.
pub fn start(node: &Node) {
    if let Err(error) = std::fs::remove_dir_all(transfers_dir(node))
        && error.kind() != io::ErrorKind::NotFound
    {
        tracing::warn!(%error, "cannot remove the console's temporary files");
    }
    if restart::was_used(&node.home().run_dir()) {
        let node = node.clone();
        node.tasks().spawn(async move {
            if let Err(error) = address(&node).await {
                tracing::warn!(error = error.message, "cannot start the console");
            }
        });
    }
}

/// Lets the console offer exports. The node must have `rhizome_export` registered.
pub fn enable_export(node: &Node) {
    node.state::<Console>().offers_export.store(true, Ordering::Relaxed);
}

/// Lets the console browse pinned backups, and returns its requests. Only the first call for a node
/// gets any.
pub fn enable_backups(node: &Node, locate: LocatePin) -> BackupJobs {
    let (queue, jobs) = backups::BackupQueue::new(locate);
    node.state::<Console>().backups.get_or_init(|| queue);
    jobs
}

async fn open(caller: &Caller, request: OpenRequest) -> Result<OpenAnswer, ApiError> {
    let node = caller.node();
    let address = address(node).await?;
    let sessions = &node.state::<Console>().sessions;
    let (key, expires_ms) = sessions.issue(clock::now_ms(), request.same_user);
    let mut url = session::link(address, &key);
    if request.same_user && !platform::identifies_users() {
        let place = rhizome_home::platform::real_folder(node.dir()).join("run");
        let page = redirect::Redirect::write(&place, &url).map_err(|error| {
            ApiError::new(Problem::LOCAL_FILE, "cannot write the sign-in page").caused_by(&error)
        })?;
        url.clone_from(&page.url);
        sessions.attach(&key, page);
    }
    Ok(OpenAnswer { url: Secret(url), expires_ms })
}

/// Starts the listener if needed.
async fn address(node: &Node) -> Result<SocketAddr, ApiError> {
    assets::check()?;
    let address = node.state::<Console>().address.get_or_try_init(|| listen(node)).await;
    address.copied().map_err(|error| {
        ApiError::new(Problem::ADDRESS, "cannot open a port for the console").caused_by(&error)
    })
}

async fn listen(node: &Node) -> io::Result<SocketAddr> {
    let dir = node.home().run_dir();
    let former = restart::former_ports(&dir);
    // These are bound first, so that the new port is none of them.
    let mut rebound = Vec::new();
    for &ports::Port { port, secret, .. } in &former {
        match TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await {
            Ok(listener) => rebound.push((listener, secret)),
            Err(error) => tracing::info!(%error, port, "cannot bind a former console port"),
        }
    }
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let address = listener.local_addr()?;
    let transfers = transfers::Transfers::new(std::path::absolute(transfers_dir(node))?);
    let restart = restart::Restart::new(dir, address, former);
    let tunnel = Arc::new(tunnel::Tunnel::new(restart.secret()));
    let videos = videos::Videos::default();
    let site = Arc::new(Site { node: node.clone(), address, transfers, restart, tunnel, videos });
    for (listener, secret) in rebound {
        serve(node, listener, tunnel::former_port(Arc::clone(&site), &secret))?;
    }
    serve(node, listener, router::router(site))?;
    Ok(address)
}

fn serve(node: &Node, listener: TcpListener, app: Router) -> io::Result<()> {
    let app = app.layer(from_fn_with_state(listener.local_addr()?, guard::same_origin));
    let stopping = node.clone();
    let stopped = async move { stopping.asked_to_stop().await };
    node.tasks().spawn(server::serve(listener, Callers::Local, app, stopped));
    Ok(())
}

fn transfers_dir(node: &Node) -> PathBuf {
    node.home().run_dir().join("console")
}
