//! Where a peer can be reached, as text: `host:port`, and the invitation of a cloud peer, which
//! names its key too.
//!
//! Text comes from people and from strangers: it is read with clear errors and bounds. Dialling is
//! left to [`crate::Endpoint`].

use rhizome_identity::{DeviceId, DeviceIdError};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::str::FromStr;
use std::time::Duration;

/// Most characters of a host name (RFC 1035, section 2.3.4).
const HOST_CHARS_MAX: usize = 253;

/// The longest IPv6 zone: an interface name or index.
const ZONE_CHARS_MAX: usize = 15;

/// Most addresses taken from one name; who publishes more will be reached by these.
const ADDRESSES_MAX: usize = 16;

/// How long a name may take to resolve. Resolvers retry for longer than people wait.
const RESOLVE_LIMIT: Duration = Duration::from_secs(5);

/// What the invitation of a cloud peer begins with.
const INVITE_SCHEME: &str = "rhizome-peer://";

/// Characters of the code that lets somebody in: 16 random bytes in Base32. Half a code is none.
const CODE_CHARS: usize = 26;

/// Why text is no address of a peer.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum AddressError {
    /// No port follows the host.
    #[error("address has no port; use HOST:PORT, such as example.org:7733")]
    NoPort,
    /// The port is not a number from 1 to 65535.
    #[error("port is not a number from 1 to 65535")]
    BadPort,
    /// The host is neither a name nor an address.
    #[error("host is not a valid hostname or IP address")]
    BadHost,
    /// What stands in brackets is no IPv6 address.
    #[error("invalid IPv6 address in brackets")]
    BadBrackets,
    /// An IPv6 address without brackets, whose port could be anywhere.
    #[error("an IPv6 address needs brackets, as in [2001:db8::1]:7733")]
    NeedsBrackets,
    /// A URL with a scheme that is not a WebSocket's.
    #[error("URL does not begin with wss://, ws://, https:// or http://")]
    BadScheme,
}

/// Why a host name gave no address.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ResolveError {
    /// The resolver failed.
    #[error("cannot resolve hostname {host}")]
    Failed {
        /// The name.
        host: String,
        /// What the system said.
        source: std::io::Error,
    },
    /// The resolver took too long.
    #[error("resolving hostname {host} timed out after {} s", RESOLVE_LIMIT.as_secs())]
    Slow {
        /// The name.
        host: String,
    },
    /// The name exists and has no address.
    #[error("hostname {host} has no IP address")]
    Nowhere {
        /// The name.
        host: String,
    },
}

/// Where a peer can be reached: `example.org:4433`, `192.0.2.7:4433`, `[2001:db8::1]:4433`.
#[derive(Clone, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct PeerAddress {
    /// A name in lower case, or an IP address without brackets. IPv6 may have a `%zone`.
    host: String,
    port: u16,
}

impl PeerAddress {
    /// The name or the IP address, without brackets.
    #[must_use]
    pub fn host(&self) -> &str {
        &self.host
    }

    /// The UDP port.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.port
    }

    /// The IP address without its zone, unless the host is a name.
    #[must_use]
    pub fn ip(&self) -> Option<IpAddr> {
        self.host.split('%').next()?.parse().ok()
    }

    /// Whether the host is a loopback address or a `localhost` name.
    #[must_use]
    pub fn is_loopback(&self) -> bool {
        self.ip().is_some_and(|ip| ip.is_loopback())
            || self.host.rsplit('.').next() == Some("localhost")
    }

    /// The addresses to dial, in the order the resolver prefers.
    pub async fn resolve(&self) -> Result<Vec<SocketAddr>, ResolveError> {
        if let Ok(literal) = self.to_string().parse() {
            return Ok(vec![literal]);
        }
        let host = || self.host.clone();
        let looking = crate::dns::lookup(&self.host, self.port);
        let mut found = match tokio::time::timeout(RESOLVE_LIMIT, looking).await {
            Ok(Ok(found)) => found,
            Ok(Err(source)) => return Err(ResolveError::Failed { host: host(), source }),
            Err(_) => return Err(ResolveError::Slow { host: host() }),
        };
        // Most pods listen for IPv4 alone, whatever else their name leads to.
        found.sort_by_key(SocketAddr::is_ipv6);
        found.truncate(ADDRESSES_MAX);
        if found.is_empty() { Err(ResolveError::Nowhere { host: host() }) } else { Ok(found) }
    }
}

impl From<SocketAddr> for PeerAddress {
    fn from(address: SocketAddr) -> Self {
        let host = match address {
            SocketAddr::V6(at) if at.scope_id() != 0 => format!("{}%{}", at.ip(), at.scope_id()),
            _ => address.ip().to_string(),
        };
        Self { host, port: address.port() }
    }
}

impl fmt::Display for PeerAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.host.contains(':') {
            true => write!(f, "[{}]:{}", self.host, self.port),
            false => write!(f, "{}:{}", self.host, self.port),
        }
    }
}

impl FromStr for PeerAddress {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        let (host, port) = if let Some(rest) = text.strip_prefix('[') {
            let (host, rest) = rest.split_once(']').ok_or(AddressError::BadBrackets)?;
            (
                checked_ipv6(host).ok_or(AddressError::BadBrackets)?,
                rest.strip_prefix(':').ok_or(AddressError::NoPort)?,
            )
        } else {
            let (host, port) = text.rsplit_once(':').ok_or(AddressError::NoPort)?;
            if host.contains(':') {
                return Err(AddressError::NeedsBrackets);
            }
            (checked_name(host)?, port)
        };
        // `u16::from_str` takes "+5" too, and any number of zeros in front.
        let port = Some(port)
            .filter(|port| port.len() <= 5 && port.bytes().all(|byte| byte.is_ascii_digit()));
        let port: u16 = port.and_then(|port| port.parse().ok()).ok_or(AddressError::BadPort)?;
        if port == 0 { Err(AddressError::BadPort) } else { Ok(Self { host, port }) }
    }
}

/// Whether an address has an IPv6 zone, as in `[fe80::1%2]:7733`. A zone names an interface of one
/// computer, so the address is useless to any other.
#[must_use]
pub fn has_zone(address: &str) -> bool {
    address.starts_with('[') && address.contains('%')
}

/// The canonical form of an IPv6 address with an optional zone.
fn checked_ipv6(host: &str) -> Option<String> {
    let (ip, zone) = host.split_at(host.find('%').unwrap_or(host.len()));
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    let is_zone =
        |zone: &str| (1..=ZONE_CHARS_MAX).contains(&zone.len()) && zone.bytes().all(is_plain);
    let ip: Ipv6Addr = ip.parse().ok()?;
    zone.strip_prefix('%').is_none_or(is_zone).then(|| format!("{ip}{zone}"))
}

/// `name` in lower case, if it can be a host name or an IPv4 address.
fn checked_name(name: &str) -> Result<String, AddressError> {
    let fits = name.len() <= HOST_CHARS_MAX;
    let label_fits = |label: &str| {
        let plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_';
        (1..=63).contains(&label.len()) && label.bytes().all(plain) && !label.starts_with('-')
    };
    if fits && name.strip_suffix('.').unwrap_or(name).split('.').all(label_fits) {
        Ok(name.to_ascii_lowercase())
    } else {
        Err(AddressError::BadHost)
    }
}

impl Serialize for PeerAddress {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for PeerAddress {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}

/// Why text is no invitation of a cloud peer.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum InviteError {
    /// It does not begin as it should.
    #[error("invitation does not begin with {INVITE_SCHEME}")]
    NoScheme,
    /// The key is missing. Without it anybody could answer.
    #[error("invitation has no key after #")]
    NoKey,
    /// The key cannot be read; probably a part was not copied.
    #[error("invitation contains an invalid key")]
    BadKey {
        /// What is wrong with it.
        source: DeviceIdError,
    },
    /// What stands behind the key is no code.
    #[error("invitation contains an invalid code")]
    BadCode,
    /// The address cannot be read.
    #[error("invitation contains an invalid address")]
    BadAddress {
        /// What is wrong with it.
        source: AddressError,
    },
}

/// The invitation of a cloud peer: `rhizome-peer://host:port#<device id>.<code>`. The key stands
/// in the fragment, which no browser sends anywhere, and makes the first contact as safe as later
/// ones.
/// The code is what the host lets somebody in for.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct PeerInvite {
    /// Where the host listens.
    pub address: PeerAddress,
    /// The key it must prove.
    pub key: DeviceId,
    /// What it lets somebody in for: 26 small letters and digits. Whom it knows already needs none.
    pub code: Option<String>,
}

impl fmt::Display for PeerInvite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{INVITE_SCHEME}{}#{}", self.address, self.key)?;
        self.code.iter().try_for_each(|code| write!(f, ".{code}"))
    }
}

impl FromStr for PeerInvite {
    type Err = InviteError;

    fn from_str(text: &str) -> Result<Self, InviteError> {
        let rest = text.trim().strip_prefix(INVITE_SCHEME).ok_or(InviteError::NoScheme)?;
        let (address, key) = rest.split_once('#').ok_or(InviteError::NoKey)?;
        // Some programs insert a slash before the fragment.
        let address = address.strip_suffix('/').unwrap_or(address);
        let address = address.parse().map_err(|source| InviteError::BadAddress { source })?;
        let (key, code) = match key.split_once('.') {
            Some((key, code)) => (key, Some(code.to_owned())),
            None => (key, None),
        };
        let is_code = |code: &String| {
            let plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
            code.len() == CODE_CHARS && code.bytes().all(plain)
        };
        if code.as_ref().is_some_and(|code| !is_code(code)) {
            return Err(InviteError::BadCode);
        }
        let key = key.parse().map_err(|source| InviteError::BadKey { source })?;
        Ok(Self { address, key, code })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[track_caller]
    fn check(text: &str, expected: Result<&str, AddressError>) {
        let read = text.parse::<PeerAddress>().map(|address| address.to_string());
        assert_eq!(read, expected.map(str::to_owned), "{text}");
    }

    #[test]
    fn addresses_are_read_and_written_alike() {
        check("example.org:4433", Ok("example.org:4433"));
        check("Example.ORG:4433", Ok("example.org:4433"));
        check("192.0.2.7:1", Ok("192.0.2.7:1"));
        check("[2001:DB8::1]:65535", Ok("[2001:db8::1]:65535"));
        check("localhost:4433", Ok("localhost:4433"));
    }

    #[test]
    fn what_is_no_address_says_why() {
        check("example.org", Err(AddressError::NoPort));
        check("[::1]", Err(AddressError::NoPort));
        check("", Err(AddressError::NoPort));
        check("example.org:", Err(AddressError::BadPort));
        check("example.org:0", Err(AddressError::BadPort));
        check("example.org:65536", Err(AddressError::BadPort));
        check("example.org:+5", Err(AddressError::BadPort));
        check("example.org:000005", Err(AddressError::BadPort));
        check(":4433", Err(AddressError::BadHost));
        check("exa mple:4433", Err(AddressError::BadHost));
        check("a..b:4433", Err(AddressError::BadHost));
        check("-a:4433", Err(AddressError::BadHost));
        check("https://example:4433", Err(AddressError::NeedsBrackets));
        check("bücher.example:4433", Err(AddressError::BadHost));
        check(&format!("{}:1", "a.".repeat(200)), Err(AddressError::BadHost));
        check("2001:db8::1:4433", Err(AddressError::NeedsBrackets));
        check("[example.org]:4433", Err(AddressError::BadBrackets));
        check("[::1:4433", Err(AddressError::BadBrackets));
    }

    #[test]
    fn an_invitation_carries_the_key_of_the_host() {
        let invite = PeerInvite {
            address: "cloud.example:4433".parse().unwrap(),
            key: crate::tls::device_of(&[7; 32]),
            code: None,
        };
        let text = invite.to_string();
        assert_eq!(text.parse::<PeerInvite>().unwrap(), invite);
        assert_eq!(text.replace('#', "/#").parse::<PeerInvite>().unwrap(), invite);
        let error = |text: &str| text.parse::<PeerInvite>().unwrap_err().to_string();
        assert_eq!(error(&text[..text.len() - 1]), "invitation contains an invalid key");
        assert_eq!(error(&text[4..]), "invitation does not begin with rhizome-peer://");
        assert_eq!(error(text.split('#').next().unwrap()), "invitation has no key after #");
        assert_eq!(error(&text.replace(":4433", "")), "invitation contains an invalid address");

        let code = "mfrggzdfmztwq2lknnwg23tpoa";
        let with_code = PeerInvite { code: Some(code.to_owned()), ..invite };
        let text = with_code.to_string();
        assert!(text.ends_with(".mfrggzdfmztwq2lknnwg23tpoa"), "{text}");
        assert_eq!(text.parse::<PeerInvite>().unwrap(), with_code);
        for wrong in ["", &code[1..], &code.to_uppercase(), &code.replace('g', " ")] {
            let text = text.replace(code, wrong);
            assert_eq!(error(&text), "invitation contains an invalid code", "{text}");
        }
    }

    proptest! {
        #[test]
        fn hostile_text_is_an_address_or_an_error(text in ".{0,80}") {
            if let Ok(address) = text.parse::<PeerAddress>() {
                prop_assert_eq!(address.to_string().parse::<PeerAddress>().unwrap(), address);
            }
            let _ = format!("rhizome-peer://{text}").parse::<PeerInvite>();
        }
    }

    #[tokio::test]
    async fn a_link_local_address_keeps_its_zone() {
        check("[FE80::1%eth0.2]:7", Ok("[fe80::1%eth0.2]:7"));
        check("[fe80::1%]:7", Err(AddressError::BadBrackets));
        check("[fe80::1%a;b]:7", Err(AddressError::BadBrackets));
        let discovered: SocketAddr = "[fe80::1%3]:7".parse().unwrap();
        let parsed: PeerAddress = discovered.to_string().parse().unwrap();
        assert_eq!(parsed, discovered.into());
        assert_eq!(parsed.resolve().await.unwrap(), [discovered]);
    }

    #[tokio::test]
    async fn addresses_resolve_to_themselves() {
        let address: PeerAddress = "[::1]:4433".parse().unwrap();
        assert_eq!(address.resolve().await.unwrap(), ["[::1]:4433".parse().unwrap()]);
    }
}
