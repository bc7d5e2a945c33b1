//! Name resolution: by the system, or by configured servers where it has no `/etc/resolv.conf`.

use futures_util::future::BoxFuture;
use hickory_resolver::TokioResolver;
use hickory_resolver::config::{LookupIpStrategy, NameServerConfig, ResolverConfig};
use hickory_resolver::net::runtime::TokioRuntimeProvider;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::OnceLock;

/// Like the system's resolver, which it replaces, it serves the whole process.
static CONFIGURED: OnceLock<TokioResolver> = OnceLock::new();

/// Sends this process's later lookups to `servers`. An empty list keeps the system's resolver.
///
/// # Errors
///
/// Fails if servers are already set.
pub fn use_servers(servers: &[IpAddr]) -> io::Result<()> {
    if servers.is_empty() {
        return Ok(());
    }
    let servers = servers.iter().copied().map(NameServerConfig::udp_and_tcp).collect();
    let config = ResolverConfig::from_name_servers(servers);
    let mut builder = TokioResolver::builder_with_config(config, TokioRuntimeProvider::default());
    builder.options_mut().ip_strategy = LookupIpStrategy::Ipv4AndIpv6;
    let resolver = builder.build().map_err(io::Error::other)?;
    CONFIGURED.set(resolver).map_err(|_| io::Error::other("DNS servers are already set"))
}

/// The addresses of `host`.
///
/// # Errors
///
/// Fails if the name is unknown or no server responds.
pub fn lookup(host: &str, port: u16) -> BoxFuture<'_, io::Result<Vec<SocketAddr>>> {
    Box::pin(addresses(host, port))
}

async fn addresses(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    // Only the system knows the interface in an IPv6 address such as `fe80::1%eth0`.
    let Some(resolver) = CONFIGURED.get().filter(|_| !host.contains(':')) else {
        return Ok(tokio::net::lookup_host((host, port)).await?.collect());
    };
    let found = resolver.lookup_ip(host.to_owned()).await.map_err(io::Error::other)?;
    Ok(found.iter().map(|ip| SocketAddr::new(ip, port)).collect())
}

/// Makes an HTTP client use [`lookup`].
pub(crate) struct HttpResolver;

impl Resolve for HttpResolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move { Ok(Box::new(lookup(name.as_str(), 0).await?.into_iter()) as Addrs) })
    }
}
