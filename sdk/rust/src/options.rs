//! How the person's other devices reach a replica that runs in this program.

use crate::error::Error;
use crate::rhizome::Rhizome;
use core::net::SocketAddr;
use rhizome_runtime::PodOptions;
use std::path::Path;

/// How a folder is opened. Where another program has it open already, that one has decided.
///
/// Without any of this the replica listens on loopback: other programs of this computer reach it.
#[derive(Clone, Debug, Default)]
pub struct Options {
    listen: Option<SocketAddr>,
    lan: bool,
}

impl Options {
    /// Finds the person's other devices on the local network, and is found there.
    #[must_use]
    pub fn lan(mut self) -> Self {
        self.lan = true;
        self
    }

    /// Listens for them here, over UDP: for devices that know the address.
    #[must_use]
    pub fn listen(mut self, address: SocketAddr) -> Self {
        self.listen = Some(address);
        self
    }

    /// Opens a folder, as [`Rhizome::open`] does.
    pub async fn open(self, dir: impl AsRef<Path>) -> Result<Rhizome, Error> {
        Rhizome::open_with(dir.as_ref(), &self).await
    }

    pub(crate) fn of_pod(&self, dir: &Path) -> PodOptions {
        let (listen, lan) = (self.listen, self.lan);
        PodOptions { dir: dir.to_owned(), listen, lan, ..PodOptions::default() }
    }
}
