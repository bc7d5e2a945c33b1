//! The two owner-only files that lead a browser back after a restart: the bookmark and the ports.
//!
//! The console works without them, so failures are only logged.

use crate::ports::{self, Port};
use crate::session;
use rhizome_home::clock;
use rhizome_http::wire::is_equal;
use std::io::{self, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

const PORTS: &str = "console.json";
const BOOKMARK: &str = "console.html";

const HEAD: &str = "<!doctype html><meta charset=\"utf-8\"><title>Rhizome</title>";
const STOPPED: &str = "<p>Rhizome is not running. To start it, run <code>rhizome open</code>.";

pub(crate) struct Restart {
    dir: PathBuf,
    address: SocketAddr,
    former: Vec<Port>,
    secret: [u8; 32],
    /// The single-use key in the bookmark.
    key: Mutex<String>,
}

/// Whether a browser has ever signed in to the pod with this `run` folder.
pub(crate) fn was_used(dir: &Path) -> bool {
    dir.join(PORTS).exists()
}

pub(crate) fn former_ports(dir: &Path) -> Vec<Port> {
    let bytes = std::fs::read(dir.join(PORTS));
    let ports = bytes.ok().and_then(|bytes| ports::decode(&bytes, clock::now_ms()));
    if ports.is_none() && was_used(dir) {
        tracing::warn!("cannot read {PORTS}: open console tabs must sign in again");
    }
    ports.unwrap_or_default()
}

impl Restart {
    /// Points the bookmark at `address`, until the result is dropped.
    pub(crate) fn new(dir: PathBuf, address: SocketAddr, former: Vec<Port>) -> Self {
        let key = session::secret();
        let restart =
            Self { dir, address, former, secret: clock::random(), key: key.clone().into() };
        restart.write_bookmark(&key);
        restart
    }

    /// The tunnel secret of this run.
    pub(crate) const fn secret(&self) -> &[u8; 32] {
        &self.secret
    }

    /// Makes later runs serve the tunnel on this run's port.
    pub(crate) fn record_sign_in(&self) {
        let port =
            Port { port: self.address.port(), secret: self.secret, used_ms: clock::now_ms() };
        self.write(PORTS, &ports::encode(port, &self.former));
    }

    /// Whether `shown` is the bookmark's key, which is then replaced.
    pub(crate) fn redeem(&self, shown: &str) -> bool {
        let mut key = self.key.lock().unwrap_or_else(PoisonError::into_inner);
        let is_valid = is_equal(&key, shown);
        if is_valid {
            *key = session::secret();
            self.write_bookmark(&key);
        }
        is_valid
    }

    fn write_bookmark(&self, key: &str) {
        let url = session::link(self.address, key);
        self.write(BOOKMARK, &format!("{HEAD}<meta http-equiv=refresh content=\"0;url={url}\">"));
    }

    fn write(&self, name: &str, content: &str) {
        let replace = || -> io::Result<()> {
            // Only its owner can read a temporary file.
            let mut file = tempfile::NamedTempFile::new_in(&self.dir)?;
            file.write_all(content.as_bytes())?;
            file.persist(self.dir.join(name))?;
            Ok(())
        };
        if let Err(error) = replace() {
            tracing::warn!(%error, "cannot write {name}");
        }
    }
}

impl Drop for Restart {
    fn drop(&mut self) {
        self.write(BOOKMARK, &format!("{HEAD}{STOPPED}"));
    }
}
