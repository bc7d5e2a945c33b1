//! Rate and memory limits of a host, for each tenant and for the process.
//!
//! Traffic above a rate is delayed, never dropped. Only a lack of memory closes or refuses a
//! connection. See `docs/decision/hosting.md`.
//!
//! - `account`: the budgets of a tenant, an address or the whole host
//! - `bandwidth`: the owner's limits on block transfers, on any pod
//! - `connection`: charges one connection to its account
//! - `contention`: whether another tenant is writing interactively
//! - `memory`: the memory use of the process
//! - `notice`: tells devices which limit slows them

mod account;
mod bandwidth;
mod connection;
mod contention;
mod memory;
mod notice;

pub use bandwidth::Bandwidth;
pub(crate) use connection::HeldBytes;
pub use connection::{Metered, admit_message, backlog};
pub use notice::warnings;
pub use rhizome_net::{Meter, Pacer, Usage};

use crate::{Features, Node, PodOptions};
use account::{Accounts, Payer};
use connection::{ConnectionMeter, Sessions};
use memory::Pressure;
use rhizome_api::status::Finding;
use rhizome_home::IdentityHome;
use rhizome_home::blocking::lock;
use rhizome_net::Link;
use std::net::IpAddr;
use std::sync::Arc;

/// The reason given to a device that is refused for lack of memory.
pub const OUT_OF_MEMORY: &str = "the host is low on memory";

/// The close code that goes with [`OUT_OF_MEMORY`].
pub(crate) const OUT_OF_MEMORY_CODE: u32 = 9;

/// The limits of a host. A rate of zero is unlimited.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct HostLimits {
    /// A tenant's sustained bytes per second, in each direction.
    pub tenant_bandwidth: u64,
    /// A tenant's sustained events per second and, separately, its messages per second.
    pub tenant_rate: u64,
    /// For how many seconds of both rates a tenant can save up. A low value slows first syncs, and
    /// a high one lets a flood run longer.
    pub tenant_burst_s: u64,
    /// The bytes of incomplete and unsent messages that a tenant may hold.
    pub tenant_memory: u64,
    /// Bytes per second for all tenants together, in each direction.
    pub host_bandwidth: u64,
    /// The memory of the process, in bytes. `None` is the limit of its cgroup or machine.
    pub host_memory: Option<u64>,
    /// HTTP requests in progress on the public listener. Each needs up to 200 kB of memory.
    pub host_requests: u64,
    /// New site certificates per tenant and week.
    pub tenant_certificates: u64,
    /// New site certificates per registered domain and week. The rest of the certificate
    /// authority's allowance is left for the operator's own names.
    pub site_certificates: u64,
}

impl HostLimits {
    /// The lowest usable `tenant_memory`: a device's first sync queues about 45 MiB.
    pub const TENANT_MEMORY_MIN: u64 = 64 << 20;
}

impl Default for HostLimits {
    fn default() -> Self {
        Self {
            tenant_bandwidth: 16 << 20,
            tenant_rate: 2_000,
            tenant_burst_s: 600,
            tenant_memory: 256 << 20,
            host_bandwidth: 0,
            host_memory: None,
            host_requests: 4_096,
            tenant_certificates: 5,
            site_certificates: 40,
        }
    }
}

/// A limit that can slow a tenant. The number identifies it in a notice.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Limit {
    TenantBandwidth = 1,
    TenantRate = 2,
    TenantMemory = 3,
    HostBandwidth = 4,
    HostMemory = 5,
}

impl Limit {
    const ALL: [Self; 5] = [
        Self::TenantBandwidth,
        Self::TenantRate,
        Self::TenantMemory,
        Self::HostBandwidth,
        Self::HostMemory,
    ];

    /// The name of the setting, which is also the metric label.
    const fn setting(self) -> &'static str {
        match self {
            Self::TenantBandwidth => "tenant_bandwidth",
            Self::TenantRate => "tenant_rate",
            Self::TenantMemory => "tenant_memory",
            Self::HostBandwidth => "host_bandwidth",
            Self::HostMemory => "host_memory",
        }
    }

    fn count_rejection(self) {
        metrics::counter!("rhizome_rejected_total", "reason" => self.setting()).increment(1);
    }
}

pub(crate) fn register(features: &mut Features, options: &PodOptions) {
    let is_host = options.host || rhizome_home::is_host(&options.dir);
    features.add_state(is_host.then(|| Accounts::new(features.settings.limits.clone())));
    features.add_state(Sessions::default());
    features.add_state(bandwidth::Limits::of(&features.settings));
    notice::register(features);
}

fn accounts(node: &Node) -> Option<&Accounts> {
    node.state::<Option<Accounts>>().as_ref()
}

/// On a host, the meter for a connection that belongs to no tenant's session.
#[must_use]
pub fn address_meter(node: &Node, address: IpAddr) -> Option<Arc<dyn Meter>> {
    let account = accounts(node)?.get(Payer::Address(rhizome_net::subscriber(address)));
    Some(ConnectionMeter::new(account))
}

/// On a host, charges all streams of `link` to its remote address.
pub fn meter_by_address(node: &Node, link: &Link) {
    if let Some(meter) = address_meter(node, link.remote_addr().ip()) {
        link.set_meter(meter);
    }
}

/// Whether this is a host that opens no more tenants. Also updates the memory gauges.
#[must_use]
pub fn is_out_of_memory(node: &Node) -> bool {
    accounts(node).is_some_and(|all| all.host.memory.pressure() == Pressure::Critical)
}

/// Whether a connection must be refused because it would open or create another tenant.
#[must_use]
pub fn refuses(node: &Node, home: &IdentityHome) -> bool {
    let refuses = is_out_of_memory(node) && node.open_in(home).is_none();
    if refuses {
        Limit::HostMemory.count_rejection();
    }
    refuses
}

/// A warning for the operator of a host that is short of memory.
#[must_use]
pub fn host_warning(node: &Node) -> Option<Finding> {
    let detail = match accounts(node)?.host.memory.pressure() {
        Pressure::Normal => return None,
        Pressure::High => "memory is low, so bulk transfers are slowed",
        Pressure::Critical => "memory is low, so tenants that are not connected are refused",
    };
    let action = "add memory, or raise the host_memory setting";
    Some(Finding::warning("host limit", detail.to_owned(), action))
}
