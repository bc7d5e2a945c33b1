//! Sorted lists of sets, and the digests of their ranges.

use crate::rows::space;
use crate::{Access, Result};
use rhizome_block::{Cid, Codec};
use rhizome_identity::DeviceId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// A range of this depth is not split. A list has a million of them.
const DEPTH_MAX: u32 = 5;

/// How every attachment's manifest ends, because DAG-CBOR puts its longest key last. Decoding the
/// manifests instead would be most of the cost of a connection.
const ATTACHMENT_SUFFIX: &[u8] = b"\x67purpose\x6aAttachment";

pub(super) type Digest = [u8; 16];

/// The sets of one list whose hashes start with given hexadecimal digits. It is written as the
/// list's digit, followed by those.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SetRange(u32);

impl SetRange {
    /// The sets that a device holds or declines.
    pub(crate) const KNOWN: Self = Self(1);
    /// The sets that it holds.
    pub(crate) const HELD: Self = Self(2);

    pub(super) const fn can_split(self) -> bool {
        self.depth() < DEPTH_MAX
    }

    pub(super) fn parts(self) -> impl Iterator<Item = Self> {
        (0..16).map(move |digit| Self((self.0 << 4) | digit))
    }

    const fn depth(self) -> u32 {
        (self.0 | 1).ilog2() / 4
    }

    const fn list(self) -> Self {
        Self(self.0 >> (4 * self.depth()))
    }

    /// The range of this list at `depth` that contains `set`.
    fn containing(self, set: &Cid, depth: u32) -> Self {
        let [a, b, c, ..] = *set.digest();
        let digits = (self.0 << 24) | u32::from_be_bytes([0, a, b, c]);
        Self(digits >> (24 - 4 * depth))
    }
}

/// The two lists of one device. Both are sorted.
#[derive(Clone, Debug, Default)]
pub(super) struct SetLists {
    pub held: Vec<Cid>,
    pub known: Vec<Cid>,
}

impl SetLists {
    /// This device's sets, with `known` including all listed ones. Digests cover the first result:
    /// the attachments that are not released. Devices differ in the others for weeks.
    pub(super) fn read(access: &Access, is_released: &dyn Fn(&Cid) -> bool) -> Result<[Self; 2]> {
        let [mut common, mut others] = [Self::default(), Self::default()];
        for space in [space::PIN, space::LISTED] {
            access.index.scan_prefix(&[space], &mut |key, row| {
                let Ok(set) = Cid::from_bytes(&key[1..]) else { return ControlFlow::Continue(()) };
                let is_attachment = row.ends_with(ATTACHMENT_SUFFIX);
                if is_attachment && set.codec() == Codec::DagCbor && !is_released(&set) {
                    common.known.push(set);
                    common.held.extend((space == space::PIN).then_some(set));
                } else if space == space::PIN {
                    others.held.push(set);
                } else if is_attachment {
                    others.known.push(set);
                }
                ControlFlow::Continue(())
            })?;
        }
        common.known.sort();
        common.known.dedup();
        Ok([common, others])
    }

    /// What `peer` is expected to report: it knows the same sets, and holds those that it has
    /// acknowledged.
    pub(super) fn expected_of(&self, access: &Access, peer: &DeviceId) -> Result<Self> {
        let (prefix, mut held) = ([&[space::KEPT], &peer.0[..]].concat(), Vec::new());
        access.index.scan_prefix(&prefix, &mut |key, _| {
            let set = Cid::from_bytes(&key[prefix.len()..]).ok();
            held.extend(set.filter(|set| self.known.binary_search(set).is_ok()));
            ControlFlow::Continue(())
        })?;
        Ok(Self { held, known: self.known.clone() })
    }

    pub(super) fn sets(&self, range: SetRange) -> &[Cid] {
        let (list, depth) = (range.list(), range.depth());
        let sets = if list == SetRange::HELD { &self.held } else { &self.known };
        let start = sets.partition_point(|set| list.containing(set, depth) < range);
        &sets[start..sets.partition_point(|set| list.containing(set, depth) <= range)]
    }

    pub(super) fn digest(&self, range: SetRange) -> Digest {
        digest_of(self.sets(range))
    }

    /// Appends the sets that `source` has in a range.
    pub(super) fn copy_range(&mut self, source: &Self, range: SetRange) {
        let sets = if range.list() == SetRange::HELD { &mut self.held } else { &mut self.known };
        sets.extend(source.sets(range));
    }

    pub(super) fn remove_ranges(&mut self, ranges: &BTreeSet<SetRange>) {
        for (list, sets) in [(SetRange::HELD, &mut self.held), (SetRange::KNOWN, &mut self.known)] {
            sets.retain(|set| {
                (0..=DEPTH_MAX).all(|it| !ranges.contains(&list.containing(set, it)))
            });
        }
    }
}

pub(super) fn digest_of(sets: &[Cid]) -> Digest {
    let hash = Cid::of(Codec::Raw, &Vec::from_iter(sets.iter().flat_map(Cid::to_bytes)));
    *hash.digest().first_chunk().expect("a hash is longer than a digest")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Manifest, PinPurpose};
    use rhizome_identity::SigningKeys;
    use rhizome_log::ChainPosition;

    #[test]
    fn the_parts_of_a_range_have_each_of_its_sets_once() {
        let mut known =
            Vec::from_iter((0..5_000_u32).map(|n| Cid::of(Codec::DagCbor, &n.to_be_bytes())));
        known.sort();
        let (lists, mut range) = (SetLists { held: Vec::new(), known }, SetRange::KNOWN);
        assert_eq!((lists.sets(range).len(), lists.sets(SetRange::HELD).len()), (5_000, 0));
        while range.can_split() {
            let joined = Vec::from_iter(range.parts().flat_map(|it| lists.sets(it)).copied());
            assert_eq!(joined, lists.sets(range));
            let mut rest = lists.clone();
            rest.remove_ranges(&[range].into());
            assert_eq!(rest.known.len() + joined.len(), 5_000);
            range = range.parts().max_by_key(|it| lists.sets(*it).len()).unwrap();
        }
    }

    #[test]
    fn the_end_of_a_manifest_shows_its_purpose() {
        let has_suffix = |purpose| {
            let manifest = Manifest::new(purpose, ChainPosition::default(), Vec::new(), Vec::new());
            manifest.sign(&SigningKeys::from_secret([1; 32])).bytes.ends_with(ATTACHMENT_SUFFIX)
        };
        assert_eq!([PinPurpose::Attachment, PinPurpose::Snapshot].map(has_suffix), [true, false]);
    }
}
