//! SHA2-256, by the library that is quickest on this processor.
//!
//! Every block is hashed when it is written, read and received. `sha2` has the processor do that
//! where it has instructions for it. Most of Intel's before 2020 have none, and there the assembly
//! of `ring` takes little more than half as long as the portable code of `sha2`.

use sha2::{Digest, Sha256};

/// The digest of `bytes` (FIPS 180-4).
pub(crate) fn digest(bytes: &[u8]) -> [u8; 32] {
    #[cfg(target_arch = "x86_64")]
    if !is_x86_feature_detected!("sha") {
        return by_ring(bytes);
    }
    Sha256::digest(bytes).into()
}

#[cfg(target_arch = "x86_64")]
fn by_ring(bytes: &[u8]) -> [u8; 32] {
    let digest = ring::digest::digest(&ring::digest::SHA256, bytes);
    digest.as_ref().try_into().expect("a digest of SHA2-256 has 32 bytes")
}

#[cfg(test)]
#[cfg(target_arch = "x86_64")]
mod tests {
    use super::*;

    #[test]
    fn both_libraries_agree_whichever_this_processor_takes() {
        let bytes: Vec<u8> = (0..=u8::MAX).collect();
        for part in (0..=bytes.len()).map(|length| &bytes[..length]) {
            assert_eq!(by_ring(part)[..], Sha256::digest(part)[..]);
        }
    }
}
