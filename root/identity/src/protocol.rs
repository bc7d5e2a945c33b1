//! The number of the wire protocol. Devices with different numbers refuse each other.

/// The protocol of this build, over QUIC and over browser channels. Raise it with any change that
/// the previous release would misread; see `docs/decision/versions.md`.
pub const PROTOCOL: u32 = 2;

/// How a peer's protocol differs from this device's.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum OtherProtocol {
    /// The peer needs an update.
    Older,
    /// This device needs an update.
    Newer,
}

impl OtherProtocol {
    /// How the peer's number differs from [`PROTOCOL`], if it does.
    #[must_use]
    pub const fn of(peer: u32) -> Option<Self> {
        match peer {
            ..PROTOCOL => Some(Self::Older),
            PROTOCOL => None,
            _ => Some(Self::Newer),
        }
    }
}

impl std::fmt::Display for OtherProtocol {
    /// Completes a sentence whose subject is the peer.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Older => "runs an older version of Rhizome and needs an update",
            Self::Newer => "runs a newer version of Rhizome, so this device needs an update",
        })
    }
}
