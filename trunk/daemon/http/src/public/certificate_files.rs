//! A certificate from PEM files, reloaded when a renewal changes them.

use super::invalid;
use rhizome_node::PodError;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;
use tokio_rustls::rustls::pki_types::pem::{self, PemObject};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::server::{ClientHello, ResolvesServerCert};
use tokio_rustls::rustls::sign::CertifiedKey;

/// The modification time and length of the chain and of the key.
type Stamps = [Option<(SystemTime, u64)>; 2];

/// A certificate chain and its key.
#[derive(Debug)]
pub struct CertificateFiles {
    chain: PathBuf,
    key: PathBuf,
    loaded: Mutex<(Stamps, Arc<CertifiedKey>)>,
}

impl CertificateFiles {
    /// Reads both files, which may be the same one.
    ///
    /// # Errors
    ///
    /// Fails if one is unreadable, or the key does not match.
    pub fn open(chain: &Path, key: &Path) -> Result<Self, PodError> {
        let loaded = Mutex::new((stamps(chain, key), load(chain, key)?));
        Ok(Self { chain: chain.to_owned(), key: key.to_owned(), loaded })
    }

    /// The server's own certificate, in DER.
    pub fn leaf(&self) -> Vec<u8> {
        self.current().cert[0].to_vec()
    }

    /// Whether the certificate is valid for a host name.
    pub fn covers(&self, name: &str) -> bool {
        rhizome_host::certificates::covers(&self.current().cert[0], name)
    }

    fn current(&self) -> Arc<CertifiedKey> {
        let stamps = stamps(&self.chain, &self.key);
        let mut loaded = self.loaded.lock().unwrap_or_else(PoisonError::into_inner);
        if std::mem::replace(&mut loaded.0, stamps) != stamps {
            match load(&self.chain, &self.key) {
                Ok(renewed) => loaded.1 = renewed,
                // A renewal may have replaced only one of the two files so far.
                Err(error) => tracing::warn!(%error, "keeping the previous TLS certificate"),
            }
        }
        Arc::clone(&loaded.1)
    }
}

impl ResolvesServerCert for CertificateFiles {
    /// Refuses names that the certificate does not cover. Clients send none for an IP address.
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        hello.server_name().is_none_or(|name| self.covers(name)).then(|| self.current())
    }
}

/// A file that cannot be opened has no stamp, so correcting its permissions triggers a reload.
#[expect(clippy::disallowed_methods, reason = "IO shell: reads the certificate files")]
fn stamps(chain: &Path, key: &Path) -> Stamps {
    [chain, key].map(|path| {
        let metadata = std::fs::File::open(path).ok()?.metadata().ok()?;
        Some((metadata.modified().ok()?, metadata.len()))
    })
}

fn load(chain: &Path, key: &Path) -> Result<Arc<CertifiedKey>, PodError> {
    let unreadable = |name, path: &Path, error: pem::Error| {
        invalid(name, format!("cannot read PEM file {}: {error}", path.display()))
    };
    let certificates = CertificateDer::pem_file_iter(chain).and_then(Iterator::collect);
    let certificates: Vec<_> =
        certificates.map_err(|error| unreadable("tls_cert", chain, error))?;
    if certificates.is_empty() {
        return Err(invalid("tls_cert", format!("{} holds no PEM certificate", chain.display())));
    }
    let secret = PrivateKeyDer::from_pem_file(key);
    let secret = secret.map_err(|error| unreadable("tls_key", key, error))?;
    let certified = CertifiedKey::from_der(certificates, secret, &rhizome_net::crypto_provider());
    certified.map(Arc::new).map_err(|error| {
        invalid("tls_key", format!("cannot use {} with the certificate: {error}", key.display()))
    })
}
