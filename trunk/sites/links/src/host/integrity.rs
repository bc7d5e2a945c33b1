//! How a host, which has no keys, tells that a link is no longer what its owner uploaded.

use crate::protocol::BlockName;
use data_encoding::HEXLOWER;
use ring::digest::{Context, SHA256};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Follows the ciphertext of a stored block, and precedes its checksum.
const BLOCK_VERSION: u8 = 2;

/// What the host finds under a block's name.
#[derive(Debug, Eq, PartialEq)]
pub(super) enum Stored {
    Intact(Vec<u8>),
    /// A block of version 1, which has the right length and no checksum.
    Unchecked(Vec<u8>),
    Corrupt,
    Missing,
}

impl Stored {
    pub(super) fn encode(name: &BlockName, block: &[u8]) -> Vec<u8> {
        [block, &trailer(name, block)].concat()
    }

    pub(super) fn decode(name: &BlockName, mut record: Vec<u8>) -> Self {
        match record.split_at_checked(name.bytes()) {
            Some((_, [])) => Self::Unchecked(record),
            Some((block, rest)) if rest == trailer(name, block) => {
                record.truncate(name.bytes());
                Self::Intact(record)
            }
            _ => Self::Corrupt,
        }
    }
}

/// What the last commit left a link with.
#[derive(Clone, Deserialize, Serialize)]
pub(super) struct Inventory {
    head_checksum: String,
    blocks: BTreeSet<BlockName>,
}

impl Inventory {
    pub(super) fn new(head: &str, blocks: BTreeSet<BlockName>) -> Self {
        Self { head_checksum: HEXLOWER.encode(&checksum("head", head.as_bytes())), blocks }
    }

    /// Compares it with the `head` and the blocks that are `stored`, of which some are `corrupt`.
    pub(super) fn damage(
        &self,
        head: &str,
        stored: &BTreeSet<BlockName>,
        corrupt: &BTreeSet<BlockName>,
    ) -> Damage {
        Damage {
            corrupt: &(corrupt & stored) & &self.blocks,
            missing: self.blocks.difference(stored).count() as u64,
            head: self.head_checksum != HEXLOWER.encode(&checksum("head", head.as_bytes())),
        }
    }
}

/// What is known to be wrong with a link.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Damage {
    corrupt: BTreeSet<BlockName>,
    missing: u64,
    /// Whether the head is corrupt.
    head: bool,
}

impl Damage {
    /// The head counts as a block.
    pub(super) fn count(&self) -> u64 {
        self.corrupt.len() as u64 + self.missing + u64::from(self.head)
    }

    pub(super) fn corrupt(&self) -> &BTreeSet<BlockName> {
        &self.corrupt
    }

    pub(super) fn is_head_corrupt(&self) -> bool {
        self.head
    }
}

fn trailer(name: &BlockName, block: &[u8]) -> Vec<u8> {
    [&[BLOCK_VERSION][..], &checksum(name.as_str(), block)].concat()
}

/// It covers the name, so that a block under another's name is corrupt.
fn checksum(name: &str, bytes: &[u8]) -> Vec<u8> {
    let mut context = Context::new(&SHA256);
    [name.as_bytes(), b"\n", bytes].into_iter().for_each(|part| context.update(part));
    context.finish().as_ref().to_vec()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    const BLOCK: [u8; 4124] = [7; 4124];

    fn name(number: u8) -> BlockName {
        BlockName::try_from(format!("{number:032x}-4124")).unwrap()
    }

    fn names(numbers: &[u8]) -> BTreeSet<BlockName> {
        numbers.iter().copied().map(name).collect()
    }

    #[test]
    fn a_block_that_is_changed_cut_or_renamed_is_corrupt() {
        let record = Stored::encode(&name(1), &BLOCK);
        assert_eq!(Stored::decode(&name(1), record.clone()), Stored::Intact(BLOCK.to_vec()));
        assert_eq!(Stored::decode(&name(2), record.clone()), Stored::Corrupt);
        for at in [0, 4123, 4124, 4125, record.len() - 1] {
            let mut flipped = record.clone();
            flipped[at] ^= 1;
            assert_eq!(Stored::decode(&name(1), flipped), Stored::Corrupt, "{at}");
        }
        for length in [0, 4123, 4125, record.len() - 1] {
            assert_eq!(Stored::decode(&name(1), record[..length].to_vec()), Stored::Corrupt);
        }
    }

    #[test]
    fn a_block_of_version_1_is_served() {
        assert_eq!(Stored::decode(&name(1), BLOCK.to_vec()), Stored::Unchecked(BLOCK.to_vec()));
    }

    #[test]
    fn only_committed_blocks_count_as_damage_and_each_counts_once() {
        let inventory = Inventory::new("{}", names(&[1, 2, 3]));
        let damage =
            |head, stored, corrupt| inventory.damage(head, &names(stored), &names(corrupt));
        assert_eq!(damage("{}", &[1, 2, 3, 4], &[4]), Damage::default());
        assert_eq!(damage("{}", &[1, 2], &[3]).count(), 1);
        assert_eq!(damage("{}", &[1, 2], &[2]).corrupt(), &names(&[2]));
        assert_eq!(damage("{|", &[1, 2, 3], &[]).count(), 1);
        assert_eq!(damage("{|", &[1], &[1]).count(), 4);
    }

    #[test]
    fn the_records_are_those_of_the_fixture() {
        let stored: Value =
            serde_json::from_str(include_str!("../../fixtures/integrity-v1.json")).unwrap();
        let inventory: Inventory = serde_json::from_value(stored["inventory"].clone()).unwrap();
        assert_eq!(json!(Inventory::new("{}", names(&[1, 2]))), stored["inventory"]);
        let damage: Damage = serde_json::from_value(stored["damage"].clone()).unwrap();
        assert_eq!(inventory.damage("{}", &names(&[1]), &names(&[1])), damage);
        let trailer = HEXLOWER.encode(&Stored::encode(&name(1), &BLOCK)[BLOCK.len()..]);
        assert_eq!(trailer, stored["block_trailer"]);
    }
}
