//! The WebSocket address of a pod.

use crate::{AddressError, PeerAddress};
use std::fmt;
use std::str::FromStr;

/// `wss://HOST[:PORT]` or `ws://HOST[:PORT]`. Parsing also accepts `https` and `http`. It drops any
/// path, so an address from a peer cannot select another resource.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct TunnelUrl {
    pub(super) tls: bool,
    authority: PeerAddress,
}

impl TunnelUrl {
    /// The default for a UDP address with a DNS name: HTTPS on port 443 of the same name.
    #[must_use]
    pub fn implied_by(address: &PeerAddress) -> Option<Self> {
        let is_name = address.ip().is_none() && !address.is_loopback();
        format!("wss://{}", address.host()).parse().ok().filter(|_| is_name)
    }

    /// The host and TCP port.
    #[must_use]
    pub fn authority(&self) -> &PeerAddress {
        &self.authority
    }
}

const fn default_port(tls: bool) -> &'static str {
    if tls { ":443" } else { ":80" }
}

impl FromStr for TunnelUrl {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        let (tls, rest) = match text.split_once("://") {
            Some(("wss" | "https", rest)) => (true, rest),
            Some(("ws" | "http", rest)) => (false, rest),
            _ => return Err(AddressError::BadScheme),
        };
        let authority = rest.split_once('/').map_or(rest, |(authority, _)| authority);
        let authority = match authority.parse() {
            Err(AddressError::NoPort) => format!("{authority}{}", default_port(tls)).parse(),
            parsed => parsed,
        }?;
        Ok(Self { tls, authority })
    }
}

impl fmt::Display for TunnelUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let authority = self.authority.to_string();
        let authority = authority.strip_suffix(default_port(self.tls)).unwrap_or(&authority);
        write!(f, "{}://{authority}", if self.tls { "wss" } else { "ws" })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_scheme_host_and_port_are_kept() {
        for (text, expected) in [
            ("wss://Pods.example:443", Ok("wss://pods.example")),
            ("https://pods.example:8443/app/?x", Ok("wss://pods.example:8443")),
            ("ws://[::1]", Ok("ws://[::1]")),
            ("http://pods.example:443", Ok("ws://pods.example:443")),
            ("wss://user@pods.example", Err(AddressError::BadHost)),
            ("wss://pods.example?x", Err(AddressError::BadHost)),
            ("ws://pods.example:99999", Err(AddressError::BadPort)),
            ("ftp://pods.example", Err(AddressError::BadScheme)),
        ] {
            let parsed = text.parse::<TunnelUrl>().map(|url| url.to_string());
            assert_eq!(parsed, expected.map(str::to_owned), "{text}");
        }
    }

    #[test]
    fn only_a_dns_name_implies_https() {
        let implied = |text: &str| TunnelUrl::implied_by(&text.parse().unwrap());
        assert_eq!(implied("pods.example:7733").unwrap().to_string(), "wss://pods.example");
        for address in ["192.0.2.1:7", "[fe80::1%2]:7", "localhost:7", "a.localhost:7"] {
            assert_eq!(implied(address), None, "{address}");
        }
    }
}
