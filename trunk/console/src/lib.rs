//! The owner's web console: the static app in `app/`, and the listener that serves it.
//!
//! The first `console.open` binds a loopback port that serves nothing else, so no app shares the
//! console's origin. `docs/decision/console.md` explains the design.
#![expect(clippy::disallowed_methods, reason = "IO shell: owns a listener and temporary files")]

mod assets;
mod diff;
mod export;
mod guard;
mod markdown;
mod methods;
mod platform;
mod router;
mod session;
mod transfers;

use rhizome_api::console::{OpenAnswer, OpenRequest};
use rhizome_api::{ApiError, Problem, Secret};
use rhizome_home::clock;
use rhizome_http::server::{self, Callers};
use rhizome_node::{Caller, Features, Node};
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use tokio::net::TcpListener;
use tokio::sync::OnceCell;

/// The console's state in a node.
#[derive(Default)]
struct Console {
    address: OnceCell<SocketAddr>,
    sessions: session::Sessions,
    export_program: OnceLock<PathBuf>,
}

/// The state of the request handlers. It is dropped with the listener.
struct Site {
    node: Node,
    address: SocketAddr,
    transfers: transfers::Transfers,
}

impl Site {
    fn console(&self) -> &Console {
        self.node.state()
    }
}

/// Registers the console's state and `console.open`.
pub fn register(features: &mut Features) {
    features.add_state(Console::default());
    rhizome_node::add_methods! { features; plain ConsoleOpen => open; }
}

/// Removes the unencrypted files that a crash may have left behind.
pub fn start(node: &Node) {
    if let Err(error) = std::fs::remove_dir_all(transfers_dir(node))
        && error.kind() != io::ErrorKind::NotFound
    {
        tracing::warn!(%error, "cannot remove the console's temporary files");
    }
}

/// Lets the console offer exports, which it makes by running `PROGRAM export`.
pub fn enable_export(node: &Node, program: PathBuf) {
    node.state::<Console>().export_program.get_or_init(|| program);
}

async fn open(caller: &Caller, request: OpenRequest) -> Result<OpenAnswer, ApiError> {
    let node = caller.node();
    let console = node.state::<Console>();
    let address = console.address.get_or_try_init(|| listen(node)).await.map_err(|error| {
        ApiError::new(Problem::ADDRESS, "cannot open a port for the console").caused_by(&error)
    })?;
    let (key, expires_ms) = console.sessions.issue(clock::now_ms(), request.same_user);
    Ok(OpenAnswer { url: Secret(format!("http://{address}/#key={key}")), expires_ms })
}

async fn listen(node: &Node) -> io::Result<SocketAddr> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let address = listener.local_addr()?;
    let transfers = transfers::Transfers::new(std::path::absolute(transfers_dir(node))?);
    let app = router::router(Arc::new(Site { node: node.clone(), address, transfers }));
    let stopping = node.clone();
    let stopped = async move { stopping.asked_to_stop().await };
    node.tasks().spawn(server::serve(listener, Callers::Local, app, stopped));
    Ok(address)
}

fn transfers_dir(node: &Node) -> PathBuf {
    node.home().run_dir().join("console")
}
