//! What a device announces in a local network: its id, sealed for the devices of its identity.
//!
//! `nonce (24) ‖ ciphertext (32) ‖ tag (16)`. To everybody else two hints have nothing in common,
//! be they of one device or of one person. Announcing them is the pod's.

use crate::cipher::{self, TAG_BYTES};
use crate::{NONCE_BYTES, Secret, keyed_hash};
use zeroize::Zeroizing;

/// The key to the hints of one identity.
pub struct HintKey(Zeroizing<[u8; 32]>);

impl HintKey {
    /// Derives it from the secret that never rotates, so that a device is found that slept through
    /// a change of keys. A removed device keeps it.
    #[must_use]
    pub fn derive(genesis_secret: &Secret) -> Self {
        Self(Zeroizing::new(keyed_hash(genesis_secret.as_bytes(), "rhizome lan hint v2", &[])))
    }

    /// A hint at a device. `nonce` must be random.
    #[must_use]
    pub fn seal(&self, nonce: [u8; NONCE_BYTES], mut device: [u8; 32]) -> Vec<u8> {
        let tag = cipher::seal(&self.0, &nonce, &[], &mut device);
        [&nonce[..], &device, &tag].concat()
    }

    /// The device, if the hint is of this identity.
    #[must_use]
    pub fn open(&self, hint: &[u8]) -> Option<[u8; 32]> {
        let (nonce, rest) = hint.split_first_chunk::<NONCE_BYTES>()?;
        let (sealed, tag) = rest.split_last_chunk::<TAG_BYTES>()?;
        let mut device: [u8; 32] = sealed.try_into().ok()?;
        cipher::open(&self.0, nonce, &[], &mut device, tag).ok()?;
        Some(device)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_its_identity_tells_whose_a_hint_is() {
        let key = |byte| HintKey::derive(&Secret::from_bytes([byte; 32]));
        let hints = [1, 2].map(|nonce| key(7).seal([nonce; NONCE_BYTES], [9; 32]));
        for hint in &hints {
            assert_eq!((key(7).open(hint), key(8).open(hint)), (Some([9; 32]), None));
            assert_eq!(key(7).open(&hint[1..]), None);
        }
        let shared = |part| hints[1].windows(4).any(|other| other == part);
        assert_eq!(hints[0].windows(4).any(shared), crate::UNSEALED);
    }

    #[test]
    #[cfg(not(feature = "unsealed"))]
    fn the_stored_hint_reads_back() {
        let key = HintKey::derive(&Secret::from_bytes([7; 32]));
        let stored =
            rhizome_fixture::check("lan-hint-v2.bin", &key.seal([1; NONCE_BYTES], [9; 32]));
        assert_eq!(key.open(&stored), Some([9; 32]));
    }
}
