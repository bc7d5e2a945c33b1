//! The settings for rate and memory limits.

use super::PodConfig;
use crate::format;
use rhizome_api::{ApiError, Problem};
use rhizome_pod::HostLimits;
use serde::{Deserialize, Serialize};
use std::str::FromStr;

/// Bytes per second. Less would make connections time out.
pub(crate) type Bandwidth = Size<{ 64 << 10 }>;
pub(crate) type TenantMemory = Size<{ HostLimits::TENANT_MEMORY_MIN }>;
pub(crate) type HostMemory = Size<{ 1 << 20 }>;

/// A size such as `16MiB`, of at least `MIN` bytes.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(try_from = "String", into = "String")]
pub(crate) struct Size<const MIN: u64>(u64);

impl<const MIN: u64> Size<MIN> {
    pub(crate) const fn bytes(self) -> u64 {
        self.0
    }
}

impl<const MIN: u64> FromStr for Size<MIN> {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match format::read_bytes(text)? {
            bytes if bytes < MIN => Err(format!("the minimum is {}", String::from(Self(MIN)))),
            bytes => Ok(Self(bytes)),
        }
    }
}

impl<const MIN: u64> TryFrom<String> for Size<MIN> {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl<const MIN: u64> From<Size<MIN>> for String {
    fn from(Size(bytes): Size<MIN>) -> Self {
        let unit = (bytes.trailing_zeros() as usize / 10).min(3);
        format!("{}{}", bytes >> (10 * unit), ["B", "KiB", "MiB", "GiB"][unit])
    }
}

impl PodConfig {
    /// Only the default limits, for `config get`.
    pub(super) fn default_limits() -> Self {
        let limits = HostLimits::default();
        Self {
            tenant_bandwidth: Some(Size(limits.tenant_bandwidth)),
            tenant_rate: Some(limits.tenant_rate),
            tenant_burst_s: limits.tenant_burst_s.try_into().ok(),
            tenant_memory: Some(Size(limits.tenant_memory)),
            host_requests: limits.host_requests.try_into().ok(),
            tenant_certificates: Some(limits.tenant_certificates),
            site_certificates: Some(limits.site_certificates),
            ..Self::default()
        }
    }

    pub(crate) fn limits(&self) -> HostLimits {
        let mut limits = HostLimits::default();
        limits.tenant_bandwidth = self.tenant_bandwidth.map_or(limits.tenant_bandwidth, |it| it.0);
        limits.tenant_rate = self.tenant_rate.unwrap_or(limits.tenant_rate);
        limits.tenant_burst_s = self.tenant_burst_s.map_or(limits.tenant_burst_s, u64::from);
        limits.tenant_memory = self.tenant_memory.map_or(limits.tenant_memory, |it| it.0);
        limits.host_bandwidth = self.host_bandwidth.map_or(limits.host_bandwidth, |it| it.0);
        limits.host_memory = self.host_memory.map(|it| it.0);
        limits.host_requests = self.host_requests.map_or(limits.host_requests, u64::from);
        limits.tenant_certificates = self.tenant_certificates.unwrap_or(limits.tenant_certificates);
        limits.site_certificates = self.site_certificates.unwrap_or(limits.site_certificates);
        limits
    }
}

/// Parses the environment variable `name`, which `text` reads.
pub(super) fn variable<T: FromStr<Err: std::fmt::Display>>(
    text: impl Fn(&str) -> Result<Option<String>, ApiError>,
    name: &str,
) -> Result<Option<T>, ApiError> {
    let Some(value) = text(name)? else { return Ok(None) };
    value.parse().map(Some).map_err(|error| {
        let message = format!("invalid value `{value}` for {name}: {error}");
        ApiError::new(Problem::USAGE, message)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_print_exactly_and_have_a_minimum() {
        let read = |text: &str| text.parse::<Bandwidth>().map(String::from);
        assert_eq!(read("2048 KiB").unwrap(), "2MiB");
        assert_eq!(read("1MB").unwrap(), "1000000B");
        assert_eq!(read("1KiB").unwrap_err(), "the minimum is 64KiB");
        assert_eq!(PodConfig::default_limits().limits(), HostLimits::default());
    }
}
