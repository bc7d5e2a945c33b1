//! Start-up settings beyond [`crate::PodOptions`], whose set of fields is frozen.

use std::path::PathBuf;

/// Optional settings of a pod. Start from the default and assign the fields that you need.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct PodSettings {
    /// A PEM certificate chain. With it, the `browsers` address serves HTTPS instead of HTTP.
    pub tls_cert: Option<PathBuf>,
    /// The PEM private key of `tls_cert`.
    pub tls_key: Option<PathBuf>,
    /// The plain HTTP listener, which answers ACME challenges and redirects to HTTPS.
    pub http: Option<std::net::SocketAddr>,
    /// The URL of an ACME directory. With it, a host obtains certificates for its domains.
    pub acme_directory: Option<String>,
    /// The contact address of the ACME account.
    pub acme_email: Option<String>,
    /// A PEM root certificate to trust for `acme_directory`, instead of the system's roots.
    pub acme_root: Option<PathBuf>,
    /// Seconds between a host's reconciliations; 60 by default. 0 leaves them to `POST /v1/tick`.
    pub tick_interval_s: Option<u32>,
    /// A file with the bearer token that enables `POST /v1/tick`.
    pub tick_token_file: Option<PathBuf>,
    /// Addresses or CIDR ranges of the reverse proxies whose `X-Forwarded-For` is trusted.
    pub trusted_proxies: Vec<String>,
    /// Private CIDR ranges that fediverse requests may reach, besides public addresses.
    pub social_networks: Vec<String>,
    /// Whether other fediverse servers must sign their requests even for public posts.
    pub social_signed_fetch: bool,
    /// The host name at which the `browsers` address serves the admin pages.
    pub admin_domain: Option<String>,
    /// A host's bucket and secret; `host-storage.json` in the pod's folder by default.
    pub storage_file: Option<PathBuf>,
    /// The `HOST:PORT` at which the bucket's other nodes reach this one.
    pub node_address: Option<String>,
    /// The most bytes of block packs that a node caches on its disk; 32 GiB by default.
    pub node_cache: Option<u64>,
    /// The rate and memory limits of a host.
    pub limits: crate::limits::HostLimits,
    /// Bytes per second of file contents and attachments that the pod sends; unlimited by default.
    pub upload_bandwidth: Option<u64>,
    /// The same for those that it receives.
    pub download_bandwidth: Option<u64>,
    /// The folder of the phone app, which the `browsers` address serves at `/app/`.
    pub app_dir: Option<PathBuf>,
    /// Where phones load the app instead. That site can read the data of the phones that use it.
    pub console_url: Option<String>,
    /// The `rhizome` binary that derives thumbnails and text in a child process. Without it, the
    /// pod leaves that to the other pods.
    pub decoder: Option<PathBuf>,
}

impl PodSettings {
    /// The folder of the phone app, if its files are installed.
    #[must_use]
    pub fn installed_app(&self) -> Option<&PathBuf> {
        self.app_dir.as_ref().filter(|dir| dir.join("index.html").is_file())
    }
}
