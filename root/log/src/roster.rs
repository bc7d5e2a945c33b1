//! The member and role behind each device of a space, as write rules need them.

use rhizome_identity::{DeviceId, MemberId};

const VERSION: u8 = 1;

/// The version and this device's id.
const HEADER_BYTES: usize = 33;

/// A device id, a member id and the owner flag.
const ENTRY_BYTES: usize = 65;

/// The member that signed an event.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Signer {
    /// The member id.
    pub member: MemberId,
    /// Whether the device is live and belongs to an owner.
    pub is_owner: bool,
}

/// The signers of a space. It stays in its index encoding, so that a write decodes nothing.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Roster(Vec<u8>);

impl Roster {
    /// An empty roster for the replica of the device `own`.
    #[must_use]
    pub fn new(own: DeviceId) -> Self {
        Self([&[VERSION], own.0.as_slice()].concat())
    }

    /// Adds a device.
    pub fn push(&mut self, device: DeviceId, signer: Signer) {
        self.0.extend_from_slice(&device.0);
        self.0.extend_from_slice(&signer.member.0.0);
        self.0.push(signer.is_owner.into());
    }

    /// The signer of a device's events, unless the device is unknown.
    #[must_use]
    pub fn signer(&self, device: &DeviceId) -> Option<Signer> {
        let mut entries = self.0[HEADER_BYTES..].as_chunks::<ENTRY_BYTES>().0.iter();
        let entry = entries.find_map(|entry| entry.strip_prefix(&device.0))?;
        let (member, flag) = entry.split_first_chunk()?;
        Some(Signer { member: MemberId(DeviceId(*member)), is_owner: flag == [1] })
    }

    /// The signer of this device's events.
    #[must_use]
    pub fn own(&self) -> Option<Signer> {
        self.signer(&DeviceId(*self.0[1..].first_chunk()?))
    }

    /// The index encoding.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Reads the index encoding. `None` if it is corrupt.
    #[must_use]
    pub fn from_bytes(bytes: Vec<u8>) -> Option<Self> {
        (bytes.len() % ENTRY_BYTES == HEADER_BYTES && bytes[0] == VERSION).then_some(Self(bytes))
    }
}
