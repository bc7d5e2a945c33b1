//! Settings of the pod: flags win over the environment, that over files, those over defaults.
//!
//! Files are read in this order, and the first that names a setting decides it: `config.toml` in
//! the pod's folder, the person's own (`~/.config/rhizome/config.toml` on Linux), and the system's
//! (`/etc/rhizome/config.toml` on Unix). The folder one happens to stand in is not asked: it must
//! not decide where a pod listens. Flags are `commands/run.rs`'s.

pub(crate) mod edit;
mod limits;

pub(crate) use limits::Size;

use directories::ProjectDirs;
use rhizome_api::{ApiError, Problem};
use serde::{Deserialize, Serialize};
use std::ffi::OsString;
use std::fs;
use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

/// What the file is called.
const FILE: &str = "config.toml";

/// A file of settings.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct ConfigFile {
    pod: PodConfig,
}

/// How the pod behaves; what is not set is left to the next layer.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct PodConfig {
    /// Where other devices reach this pod. On loopback (the default) only this machine does; on
    /// `0.0.0.0` everybody who can send it a datagram tries.
    pub(crate) listen: Option<SocketAddr>,
    /// Where browsers that are devices reach this pod over TCP; only those on this computer do by
    /// default. What travels there is sealed, but pages from `https:` open nothing but `wss:`, so
    /// it needs `tls_cert` or a reverse proxy.
    pub(crate) browsers: Option<SocketAddr>,
    /// A PEM certificate chain, with which `browsers` serves HTTPS.
    pub(crate) tls_cert: Option<PathBuf>,
    /// The PEM private key of `tls_cert`.
    pub(crate) tls_key: Option<PathBuf>,
    /// The plain HTTP listener, for ACME challenges and redirects to HTTPS.
    pub(crate) http: Option<SocketAddr>,
    /// The ACME directory from which a host obtains its domains' certificates.
    pub(crate) acme_directory: Option<String>,
    /// The contact address of the ACME account.
    pub(crate) acme_email: Option<String>,
    /// A PEM root certificate to trust for `acme_directory`.
    pub(crate) acme_root: Option<PathBuf>,
    /// Seconds between a host's reconciliations; 0 leaves them to `POST /v1/tick`.
    pub(crate) tick_interval_s: Option<u32>,
    /// A file with the bearer token of `POST /v1/tick`.
    pub(crate) tick_token_file: Option<PathBuf>,
    /// Addresses or CIDR ranges of the proxies whose `X-Forwarded-For` is trusted.
    pub(crate) trusted_proxies: Option<Vec<String>>,
    /// Private CIDR ranges that fediverse requests may reach.
    pub(crate) social_networks: Option<Vec<String>>,
    /// Whether other fediverse servers must sign their requests even for public posts.
    pub(crate) social_signed_fetch: Option<bool>,
    /// The host name of the admin pages. Without it, they are served on loopback only.
    pub(crate) admin_domain: Option<String>,
    /// A host's bucket and secret; `host-storage.json` in the pod's folder by default.
    pub(crate) storage_file: Option<PathBuf>,
    /// The `HOST:PORT` at which the bucket's other nodes reach this one.
    pub(crate) node_address: Option<String>,
    /// The most disk space that a node uses to cache file contents from its bucket.
    pub(crate) node_cache: Option<limits::Size<0>>,
    /// The folder of the phone app; `../share/rhizome/app` beside the binary by default.
    pub(crate) app_dir: Option<PathBuf>,
    /// The HTTPS address from which phones load the app, instead of from a cloud peer.
    pub(crate) console_url: Option<String>,
    /// Addresses to tell other devices. Without any they are told `listen`, which helps nobody
    /// behind a router.
    pub(crate) advertise: Option<Vec<String>>,
    /// Whether to keep encrypted copies for other people. Their bytes count against this disk.
    pub(crate) host: Option<bool>,
    /// Whether to find devices on the local network and be found there; on by default. Whoever
    /// listens there learns that a pod is here, and no more.
    pub(crate) lan: Option<bool>,
    /// DNS servers to use instead of the system's.
    pub(crate) dns_servers: Option<Vec<IpAddr>>,
    /// Bytes per second of file contents and attachments that this pod sends.
    pub(crate) upload_bandwidth: Option<limits::Bandwidth>,
    /// Bytes per second of file contents and attachments that this pod receives.
    pub(crate) download_bandwidth: Option<limits::Bandwidth>,
    /// A tenant's sustained bytes per second, in each direction.
    pub(crate) tenant_bandwidth: Option<limits::Bandwidth>,
    /// A tenant's sustained events and messages per second; 0 is unlimited.
    pub(crate) tenant_rate: Option<u64>,
    /// For how many seconds of both rates a tenant can save up.
    pub(crate) tenant_burst_s: Option<std::num::NonZeroU64>,
    /// The memory for a tenant's incomplete and unsent messages.
    pub(crate) tenant_memory: Option<limits::TenantMemory>,
    /// Bytes per second for all tenants together, in each direction.
    pub(crate) host_bandwidth: Option<limits::Bandwidth>,
    /// The memory that a host tries to stay within.
    pub(crate) host_memory: Option<limits::HostMemory>,
    /// HTTP requests that the `browsers` address serves at a time.
    pub(crate) host_requests: Option<std::num::NonZeroU64>,
    /// New site certificates per tenant and week; 0 is unlimited.
    pub(crate) tenant_certificates: Option<u64>,
    /// New site certificates per registered domain and week; 0 is unlimited.
    pub(crate) site_certificates: Option<u64>,
    /// Where to show figures for Prometheus; nowhere by default. Whoever can connect there learns
    /// how busy this pod is.
    pub(crate) metrics: Option<SocketAddr>,
    /// Whether this device keeps earlier versions of documents that a cloud peer keeps, too. Off by
    /// default: then disk space comes back by itself.
    pub(crate) keep_history: Option<bool>,
    /// Whether this device derives thumbnails and text from synced files. On by default.
    pub(crate) derive: Option<bool>,
}

impl PodConfig {
    /// What is set here, and what `next` sets where nothing is.
    pub(crate) fn or(self, next: Self) -> Self {
        Self {
            listen: self.listen.or(next.listen),
            browsers: self.browsers.or(next.browsers),
            tls_cert: self.tls_cert.or(next.tls_cert),
            tls_key: self.tls_key.or(next.tls_key),
            http: self.http.or(next.http),
            acme_directory: self.acme_directory.or(next.acme_directory),
            acme_email: self.acme_email.or(next.acme_email),
            acme_root: self.acme_root.or(next.acme_root),
            tick_interval_s: self.tick_interval_s.or(next.tick_interval_s),
            tick_token_file: self.tick_token_file.or(next.tick_token_file),
            trusted_proxies: self.trusted_proxies.or(next.trusted_proxies),
            social_networks: self.social_networks.or(next.social_networks),
            social_signed_fetch: self.social_signed_fetch.or(next.social_signed_fetch),
            admin_domain: self.admin_domain.or(next.admin_domain),
            storage_file: self.storage_file.or(next.storage_file),
            node_address: self.node_address.or(next.node_address),
            node_cache: self.node_cache.or(next.node_cache),
            app_dir: self.app_dir.or(next.app_dir),
            console_url: self.console_url.or(next.console_url),
            advertise: self.advertise.or(next.advertise),
            host: self.host.or(next.host),
            lan: self.lan.or(next.lan),
            dns_servers: self.dns_servers.or(next.dns_servers),
            upload_bandwidth: self.upload_bandwidth.or(next.upload_bandwidth),
            download_bandwidth: self.download_bandwidth.or(next.download_bandwidth),
            tenant_bandwidth: self.tenant_bandwidth.or(next.tenant_bandwidth),
            tenant_rate: self.tenant_rate.or(next.tenant_rate),
            tenant_burst_s: self.tenant_burst_s.or(next.tenant_burst_s),
            tenant_memory: self.tenant_memory.or(next.tenant_memory),
            host_bandwidth: self.host_bandwidth.or(next.host_bandwidth),
            host_memory: self.host_memory.or(next.host_memory),
            host_requests: self.host_requests.or(next.host_requests),
            tenant_certificates: self.tenant_certificates.or(next.tenant_certificates),
            site_certificates: self.site_certificates.or(next.site_certificates),
            metrics: self.metrics.or(next.metrics),
            keep_history: self.keep_history.or(next.keep_history),
            derive: self.derive.or(next.derive),
        }
    }

    /// What the environment and the files set, for the pod of `dir`.
    pub(crate) fn of_surroundings(dir: &Path) -> Result<Self, ApiError> {
        let mut config = Self::of_environment(&|name| std::env::var_os(name))?;
        for path in paths(dir) {
            config = config.or(Self::of_file(&path)?);
        }
        Ok(config)
    }

    /// What variables set: `RHIZOME_LISTEN`, `RHIZOME_BROWSERS`, `RHIZOME_ADVERTISE` (several with
    /// commas between), `RHIZOME_HOST`, `RHIZOME_LAN`, `RHIZOME_METRICS`, `RHIZOME_KEEP_HISTORY`.
    /// An empty one counts as not set.
    fn of_environment(variable: &dyn Fn(&str) -> Option<OsString>) -> Result<Self, ApiError> {
        let text = |name: &str| -> Result<Option<String>, ApiError> {
            let value = variable(name).filter(|value| !value.is_empty());
            let text = value.map(OsString::into_string).transpose();
            text.map_err(|_| {
                ApiError::new(
                    Problem::USAGE,
                    format!("environment variable {name} is not valid UTF-8"),
                )
            })
        };
        let advertise = text("RHIZOME_ADVERTISE")?;
        let advertise = advertise.map(|all| all.split(',').map(|one| one.trim().into()).collect());
        Ok(Self {
            listen: parsed(text("RHIZOME_LISTEN")?, "RHIZOME_LISTEN", "an address")?,
            browsers: parsed(text("RHIZOME_BROWSERS")?, "RHIZOME_BROWSERS", "an address")?,
            tls_cert: text("RHIZOME_TLS_CERT")?.map(PathBuf::from),
            tls_key: text("RHIZOME_TLS_KEY")?.map(PathBuf::from),
            http: parsed(text("RHIZOME_HTTP")?, "RHIZOME_HTTP", "an address")?,
            acme_directory: text("RHIZOME_ACME_DIRECTORY")?,
            acme_email: text("RHIZOME_ACME_EMAIL")?,
            acme_root: text("RHIZOME_ACME_ROOT")?.map(PathBuf::from),
            tick_interval_s: parsed(
                text("RHIZOME_TICK_INTERVAL_S")?,
                "RHIZOME_TICK_INTERVAL_S",
                "a number",
            )?,
            tick_token_file: text("RHIZOME_TICK_TOKEN_FILE")?.map(PathBuf::from),
            trusted_proxies: text("RHIZOME_TRUSTED_PROXIES")?
                .map(|all| all.split(',').map(|one| one.trim().into()).collect()),
            social_networks: text("RHIZOME_SOCIAL_NETWORKS")?
                .map(|all| all.split(',').map(|one| one.trim().into()).collect()),
            social_signed_fetch: parsed(
                text("RHIZOME_SOCIAL_SIGNED_FETCH")?,
                "RHIZOME_SOCIAL_SIGNED_FETCH",
                "true or false",
            )?,
            storage_file: text("RHIZOME_STORAGE_FILE")?.map(PathBuf::from),
            node_address: text("RHIZOME_NODE_ADDRESS")?,
            node_cache: limits::variable(text, "RHIZOME_NODE_CACHE")?,
            app_dir: text("RHIZOME_APP_DIR")?.map(PathBuf::from),
            admin_domain: text("RHIZOME_ADMIN_DOMAIN")?,
            console_url: text("RHIZOME_CONSOLE_URL")?,
            advertise,
            dns_servers: addresses(text("RHIZOME_DNS_SERVERS")?, "RHIZOME_DNS_SERVERS")?,
            host: parsed(text("RHIZOME_HOST")?, "RHIZOME_HOST", "true or false")?,
            lan: parsed(text("RHIZOME_LAN")?, "RHIZOME_LAN", "true or false")?,
            upload_bandwidth: limits::variable(text, "RHIZOME_UPLOAD_BANDWIDTH")?,
            download_bandwidth: limits::variable(text, "RHIZOME_DOWNLOAD_BANDWIDTH")?,
            tenant_bandwidth: limits::variable(text, "RHIZOME_TENANT_BANDWIDTH")?,
            tenant_rate: limits::variable(text, "RHIZOME_TENANT_RATE")?,
            tenant_burst_s: limits::variable(text, "RHIZOME_TENANT_BURST_S")?,
            tenant_memory: limits::variable(text, "RHIZOME_TENANT_MEMORY")?,
            host_bandwidth: limits::variable(text, "RHIZOME_HOST_BANDWIDTH")?,
            host_memory: limits::variable(text, "RHIZOME_HOST_MEMORY")?,
            host_requests: limits::variable(text, "RHIZOME_HOST_REQUESTS")?,
            tenant_certificates: limits::variable(text, "RHIZOME_TENANT_CERTIFICATES")?,
            site_certificates: limits::variable(text, "RHIZOME_SITE_CERTIFICATES")?,
            metrics: parsed(text("RHIZOME_METRICS")?, "RHIZOME_METRICS", "an address")?,
            derive: parsed(text("RHIZOME_DERIVE")?, "RHIZOME_DERIVE", "true or false")?,
            keep_history: parsed(
                text("RHIZOME_KEEP_HISTORY")?,
                "RHIZOME_KEEP_HISTORY",
                "true or false",
            )?,
        })
    }

    /// What a file sets; one that is not there sets nothing.
    pub(crate) fn of_file(path: &Path) -> Result<Self, ApiError> {
        let text = match fs::read_to_string(path) {
            Ok(text) => text,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Self::default()),
            Err(error) => {
                let message = format!("cannot read config file {}", path.display());
                return Err(ApiError::new(Problem::LOCAL_FILE, message).caused_by(&error));
            }
        };
        let file: ConfigFile = toml::from_str(&text).map_err(|error| {
            let message = format!("invalid config file {}", path.display());
            // The last line of a parse error is empty.
            let causes = vec![error.to_string().trim_end().to_owned()];
            ApiError { causes, ..ApiError::new(Problem::USAGE, message) }
        })?;
        Ok(file.pod)
    }
}

/// The files that may hold settings, the deciding one first.
fn paths(dir: &Path) -> Vec<PathBuf> {
    let own = ProjectDirs::from("", "", "rhizome").map(|dirs| dirs.config_dir().join(FILE));
    let system = cfg!(unix).then(|| PathBuf::from("/etc/rhizome").join(FILE));
    [Some(dir.join(FILE)), own, system].into_iter().flatten().collect()
}

fn addresses(text: Option<String>, name: &str) -> Result<Option<Vec<IpAddr>>, ApiError> {
    let Some(text) = text else { return Ok(None) };
    text.split(',').map(|one| parsed(Some(one.trim().to_owned()), name, "an IP address")).collect()
}

fn parsed<T: std::str::FromStr>(
    text: Option<String>,
    name: &str,
    form: &str,
) -> Result<Option<T>, ApiError> {
    let Some(text) = text else { return Ok(None) };
    match text.parse() {
        Ok(value) => Ok(Some(value)),
        Err(_) => {
            let message = format!("invalid value `{text}` for {name}: expected {form}");
            Err(ApiError::new(Problem::USAGE, message))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn environment(name: &str) -> Option<OsString> {
        match name {
            "RHIZOME_LISTEN" => Some("127.0.0.1:1".into()),
            "RHIZOME_ADVERTISE" => Some("a:1, b:2".into()),
            "RHIZOME_LAN" => Some("false".into()),
            "RHIZOME_HOST" => Some("".into()),
            _ => None,
        }
    }

    #[test]
    fn the_first_layer_that_sets_something_decides_it() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(FILE);
        let text = "[pod]\nlisten = \"127.0.0.1:2\"\nhost = true\nmetrics = \"127.0.0.1:9464\"\n";
        fs::write(&path, text).unwrap();
        let flags = PodConfig { host: Some(false), ..PodConfig::default() };
        let config = flags.or(PodConfig::of_environment(&environment).unwrap());
        let config = config.or(PodConfig::of_file(&path).unwrap());
        assert_eq!(config.host, Some(false), "a flag");
        assert_eq!(config.listen, Some("127.0.0.1:1".parse().unwrap()), "a variable");
        assert_eq!(config.advertise, Some(vec!["a:1".to_owned(), "b:2".to_owned()]));
        assert_eq!(config.lan, Some(false));
        assert_eq!(config.metrics, Some("127.0.0.1:9464".parse().unwrap()), "a file");
    }

    #[test]
    fn a_file_that_is_not_there_sets_nothing_and_the_pods_own_is_asked_first() {
        let dir = tempfile::tempdir().unwrap();
        let paths = paths(dir.path());
        assert_eq!(paths[0], dir.path().join(FILE));
        assert_eq!(PodConfig::of_file(&paths[0]).unwrap(), PodConfig::default());
    }

    #[test]
    fn an_unknown_setting_and_a_wrong_value_are_told_with_their_place() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(FILE);
        fs::write(&path, "[pod]\nlisen = \"127.0.0.1:2\"\n").unwrap();
        let error = PodConfig::of_file(&path).unwrap_err();
        assert_eq!(error.exit, 2);
        assert!(error.message.contains(&path.display().to_string()), "{}", error.message);
        assert!(error.causes.iter().any(|cause| cause.contains("lisen")), "{:?}", error.causes);
        let wrong = |name: &str| (name == "RHIZOME_METRICS").then(|| "9464".into());
        let error = PodConfig::of_environment(&wrong).unwrap_err();
        assert_eq!(error.message, "invalid value `9464` for RHIZOME_METRICS: expected an address");
    }
}
