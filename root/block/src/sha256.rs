//! SHA2-256, by the library that is quickest on this processor.
//!
//! Every block is hashed when it is written, read and received. `sha2` has the processor do that
//! where it has instructions for it. Most of Intel's before 2020 have none, and there the assembly
//! of `ring` takes little more than half as long as the portable code of `sha2`.

use sha2::Digest;

/// An incremental SHA2-256 (FIPS 180-4).
#[derive(Clone)]
pub struct Sha256(State);

#[derive(Clone)]
enum State {
    Sha2(sha2::Sha256),
    #[cfg(target_arch = "x86_64")]
    Ring(ring::digest::Context),
}

impl Default for Sha256 {
    fn default() -> Self {
        #[cfg(target_arch = "x86_64")]
        if !is_x86_feature_detected!("sha") {
            return Self(State::Ring(ring::digest::Context::new(&ring::digest::SHA256)));
        }
        Self(State::Sha2(sha2::Sha256::new()))
    }
}

impl Sha256 {
    /// Hashes the next bytes.
    pub fn update(&mut self, bytes: &[u8]) {
        match &mut self.0 {
            State::Sha2(state) => state.update(bytes),
            #[cfg(target_arch = "x86_64")]
            State::Ring(state) => state.update(bytes),
        }
    }

    /// The digest of all bytes so far.
    #[must_use]
    pub fn finalize(self) -> [u8; 32] {
        match self.0 {
            State::Sha2(state) => state.finalize().into(),
            #[cfg(target_arch = "x86_64")]
            State::Ring(state) => state.finish().as_ref().try_into().expect("it has 32 bytes"),
        }
    }
}

/// The digest of `bytes`.
pub(crate) fn digest(bytes: &[u8]) -> [u8; 32] {
    let mut hasher = Sha256::default();
    hasher.update(bytes);
    hasher.finalize()
}

#[cfg(test)]
#[cfg(target_arch = "x86_64")]
mod tests {
    use super::*;

    #[test]
    fn both_libraries_agree_whichever_this_processor_takes() {
        let bytes: Vec<u8> = (0..=u8::MAX).collect();
        let ring = State::Ring(ring::digest::Context::new(&ring::digest::SHA256));
        for mut hasher in [ring, State::Sha2(sha2::Sha256::new())].map(Sha256) {
            for (length, byte) in bytes.iter().enumerate() {
                assert_eq!(hasher.clone().finalize(), digest(&bytes[..length]));
                hasher.update(&[*byte]);
            }
        }
    }
}
