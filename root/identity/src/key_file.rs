//! The key file: secrets of one device in one identity. A checksum tells damage from keys: any 32
//! bytes are a key, and a device that signs with another one is refused everywhere.

use crate::DeviceKeys;
use rhizome_block::{CborError, Cid, Codec, Version, decode, encode, kind, peek_version};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteArray;
use zeroize::Zeroizing;

kind! {
    /// Kind of the key file.
    KeysKind = "keys"
}

/// Why bytes are no key file.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum KeyFileError {
    /// They are not in the format, or in another version of it.
    #[error("key file is malformed")]
    Format(#[from] CborError),
    /// They are not what was written.
    #[error("key file is corrupt: checksum mismatch")]
    Sum,
}

/// Secrets of one device in one identity.
#[derive(Clone)]
pub struct KeyFile {
    /// Keys of the device. A cloud peer uses the signing half only.
    pub device: DeviceKeys,
    /// Seed of the recovery kit, until the person has confirmed the words.
    pub kit: Option<[u8; 32]>,
}

/// Version 1, which is read and written anew.
#[derive(Serialize, Deserialize)]
struct First {
    k: KeysKind,
    v: Version<1>,
    device: ByteArray<{ DeviceKeys::BYTES }>,
    kit: Option<ByteArray<32>>,
}

#[derive(Serialize, Deserialize)]
struct Second {
    k: KeysKind,
    v: Version<2>,
    device: ByteArray<{ DeviceKeys::BYTES }>,
    kit: Option<ByteArray<32>>,
    /// SHA2-256 over the file with zeros in this place.
    sum: ByteArray<32>,
}

impl Second {
    fn bytes(&self) -> Zeroizing<Vec<u8>> {
        Zeroizing::new(encode(self).expect("keys have a DAG-CBOR form"))
    }

    /// The same with the right checksum.
    fn summed(mut self) -> Self {
        self.sum = ByteArray::new([0; 32]);
        self.sum = ByteArray::new(*Cid::of(Codec::Raw, &self.bytes()).digest());
        self
    }
}

impl KeyFile {
    /// The file as it is written.
    #[must_use]
    pub fn to_bytes(&self) -> Zeroizing<Vec<u8>> {
        let device = ByteArray::new(*self.device.to_bytes());
        let (kit, sum) = (self.kit.map(ByteArray::new), ByteArray::new([0; 32]));
        Second { k: KeysKind, v: Version, device, kit, sum }.summed().bytes()
    }

    /// Reads a file, and says whether it is of version 1.
    pub fn from_bytes(bytes: &[u8]) -> Result<(Self, bool), KeyFileError> {
        let of = |device: &[u8; DeviceKeys::BYTES], kit: Option<ByteArray<32>>| Self {
            device: DeviceKeys::from_bytes(device),
            kit: kit.map(ByteArray::into_array),
        };
        if peek_version(bytes) == Some(1) {
            let First { device, kit, .. } = decode(bytes)?;
            return Ok((of(&device, kit), true));
        }
        let read: Second = decode(bytes)?;
        let (device, kit, sum) = (read.device, read.kit, read.sum);
        if read.summed().sum != sum {
            return Err(KeyFileError::Sum);
        }
        Ok((of(&device, kit), false))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_fixture::check as stored;

    fn file() -> KeyFile {
        let device = DeviceKeys::from_bytes(&std::array::from_fn(|at| at as u8));
        KeyFile { device, kit: Some([9; 32]) }
    }

    /// As version 1 was written.
    fn first(file: &KeyFile) -> Vec<u8> {
        let device = ByteArray::new(*file.device.to_bytes());
        let kit = file.kit.map(ByteArray::new);
        encode(&First { k: KeysKind, v: Version, device, kit }).unwrap()
    }

    #[track_caller]
    fn check(bytes: &[u8], old: bool) {
        let (read, is_old) = KeyFile::from_bytes(bytes).unwrap();
        assert_eq!((read.device.to_bytes(), read.kit), (file().device.to_bytes(), file().kit));
        assert_eq!(is_old, old);
    }

    #[test]
    fn both_versions_read_back() {
        check(&stored("keys-v1.cbor", &first(&file())), true);
        check(&stored("keys-v2.cbor", &file().to_bytes()), false);
        let mut bytes = file().to_bytes().to_vec();
        let at = bytes.windows(3).position(|three| three == b"\x61v\x02").unwrap();
        bytes[at + 2] = 3;
        let newer = KeyFile::from_bytes(&bytes).err().unwrap();
        assert!(matches!(newer, KeyFileError::Format(CborError::Version { version: 3 })));
    }

    #[test]
    fn no_changed_bit_reads_as_keys() {
        let good = file().to_bytes();
        for at in 0..good.len() * 8 {
            let mut bytes = good.to_vec();
            bytes[at / 8] ^= 1 << (at % 8);
            assert!(KeyFile::from_bytes(&bytes).is_err(), "bit {at}");
        }
    }
}
