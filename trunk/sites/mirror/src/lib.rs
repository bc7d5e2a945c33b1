//! The mirror process: copies a published site and serves it to visitors.
//!
//! A mirror has no identity. It only dials its host, and verifies every record and block.
#![expect(clippy::disallowed_methods, reason = "IO shell: owns a folder, sockets and timers")]

mod bandwidth;
mod blocks;
mod copy;
mod folder;
mod follow;
mod host;
mod serve;

pub use rhizome_gateway::origin::Origin;

use bandwidth::Bandwidth;
use blocks::Blocks;
use folder::Folder;
use host::Host;
use rhizome_api::{ApiError, Problem};
use rhizome_gateway::mirrors::protocol::{Invite, Report};
use rhizome_home::blocking::lock;
use rhizome_ipfs::Cid;
use serde::Serialize;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use tokio::net::TcpListener;

/// The configuration of a mirror.
pub struct Options {
    /// The invitation, the same on every start.
    pub invite: String,
    /// The mirror keeps its files below `mirrors/` in this folder.
    pub dir: PathBuf,
    /// The address of the plain HTTP listener for visitors.
    pub listen: Option<SocketAddr>,
    /// The public URL of that listener. On a loopback host, it defaults to the listener's address.
    pub url: Option<Origin>,
    /// Disk space for blocks.
    pub disk_bytes: u64,
    /// Average bytes per second, in each direction.
    pub rate_bytes: Option<u64>,
    /// Bytes to send per 30 days.
    pub monthly_bytes: Option<u64>,
}

/// Progress of a running mirror.
#[derive(Clone, Debug, Serialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub enum Event {
    /// The host accepted the mirror.
    Joined {
        /// The site's name.
        site: String,
        /// The mirror's folder.
        folder: String,
        /// Where visitors are sent.
        url: Option<Origin>,
        /// Whether this is a home node.
        home: bool,
    },
    /// A long download is in progress.
    Copying {
        /// Chunks downloaded.
        done: u64,
        /// Chunks to download.
        total: u64,
    },
    /// A version is copied, and the host knows it.
    Synced {
        /// The version's root.
        root: Cid,
        /// Bytes of it that are stored.
        stored_bytes: u64,
        /// False if the disk cap left blocks out.
        complete: bool,
    },
    /// The site was unpublished or taken down, and is no longer served.
    Withdrawn,
    /// An operation failed and will be retried.
    Retrying {
        /// The error message.
        reason: String,
    },
}

/// Receives the events of a mirror.
pub type Observer = Box<dyn Fn(Event) + Send + Sync>;

/// State shared by the listener and the loops that talk to the host.
struct Mirror {
    host: Host,
    folder: Folder,
    blocks: Blocks,
    bandwidth: Bandwidth,
    /// The signed record of the version being served.
    record: Mutex<Option<Vec<u8>>>,
    /// Locked while it is sent, so that reports arrive in order.
    report: tokio::sync::Mutex<Report>,
    observer: Observer,
}

/// Runs a mirror until `stop` resolves. Network and disk failures are retried.
///
/// # Errors
///
/// Fails if the options, the folder or the address cannot be used, or the host refuses the mirror.
pub fn run(
    options: Options,
    observer: Observer,
    stop: Pin<Box<dyn Future<Output = ()>>>,
) -> Pin<Box<dyn Future<Output = Result<(), ApiError>>>> {
    Box::pin(async move {
        let invite: Invite = options.invite.parse().map_err(|reason| {
            ApiError::new(Problem::USAGE, format!("invalid mirror invitation: {reason}"))
        })?;
        let (listener, url) = listen(&options, &invite).await?.unzip();
        let folder = Folder::open(&options.dir, &invite)?;
        let state = folder.state();
        let mirror = Arc::new(Mirror {
            host: Host::new(invite, &state.secret)?,
            blocks: Blocks::open(folder.path().join("blocks"), options.disk_bytes)?,
            bandwidth: Bandwidth::new(options.rate_bytes, options.monthly_bytes, state.traffic),
            folder,
            record: Mutex::default(),
            report: Report { running: true, url, ..Report::default() }.into(),
            observer,
        });
        tokio::select! {
            error = follow::run(&mirror) => Err(error),
            () = serve::run(mirror.clone(), listener) => Ok(()),
            () = stop => follow::leave(&mirror).await,
        }
    })
}

async fn listen(
    options: &Options,
    invite: &Invite,
) -> Result<Option<(TcpListener, Origin)>, ApiError> {
    let Some(address) = options.listen else { return Ok(None) };
    let failed = |error: std::io::Error| {
        ApiError::new(Problem::ADDRESS, format!("cannot listen on {address}")).caused_by(&error)
    };
    let listener = rhizome_net::listen_tcp(address).await.map_err(failed)?;
    let local = format!("http://{}", listener.local_addr().map_err(failed)?).parse().ok();
    let url = options.url.clone().or(local.filter(|_| invite.origin.is_loopback()));
    let url = url.ok_or_else(|| {
        ApiError::new(Problem::USAGE, "browsers need an HTTPS URL to reach this mirror")
            .hint("put a TLS proxy in front of --listen, and pass its address as --url")
    })?;
    Ok(Some((listener, url)))
}

fn file_error(path: &std::path::Path, error: &std::io::Error) -> ApiError {
    ApiError::new(Problem::LOCAL_FILE, format!("cannot use {}", path.display())).caused_by(error)
}
