//! `run/console.json`: the ports on which tabs may still be open, with their tunnel secrets.

use serde::{Deserialize, Serialize};

const VERSION: u32 = 1;

/// A tab can miss this many runs in which the console was used.
const PORTS_MAX: usize = 4;

const LIFETIME_MS: u64 = 30 * 24 * 60 * 60 * 1000;

#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct Port {
    pub(crate) port: u16,
    pub(crate) secret: [u8; 32],
    /// When a page last loaded.
    pub(crate) used_ms: u64,
}

#[derive(Deserialize, Serialize)]
struct Stored {
    version: u32,
    ports: Vec<Port>,
}

/// The ports that have not expired. `None` if the file is damaged or has another version.
pub(crate) fn decode(bytes: &[u8], now_ms: u64) -> Option<Vec<Port>> {
    let Stored { version, mut ports } = serde_json::from_slice(bytes).ok()?;
    ports.retain(|port| now_ms.saturating_sub(port.used_ms) < LIFETIME_MS);
    (version == VERSION).then_some(ports)
}

pub(crate) fn encode(current: Port, former: &[Port]) -> String {
    let ports = std::iter::once(current).chain(former.iter().cloned()).take(PORTS_MAX).collect();
    serde_json::to_string(&Stored { version: VERSION, ports }).expect("numbers serialize to JSON")
}

#[cfg(test)]
mod tests {
    use super::*;

    const V1: &str = include_str!("../fixtures/console-v1.json");

    #[test]
    fn a_stored_port_is_read_until_it_expires() {
        let port = Port { port: 40_000, secret: [7; 32], used_ms: 1 };
        assert_eq!(encode(port.clone(), &[]), V1.trim());
        assert_eq!(decode(V1.as_bytes(), LIFETIME_MS), Some(vec![port]));
        assert_eq!(decode(V1.as_bytes(), LIFETIME_MS + 1), Some(Vec::new()));
        assert_eq!(decode(br#"{"version":2,"ports":[]}"#, 0), None);
    }
}
