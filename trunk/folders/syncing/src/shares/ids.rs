//! The ids that a share uses in its space. No IO.
//!
//! An id is its original version's, masked with the share's id, with a [`Label`] in its last four
//! bytes. So the space itself records what was delivered, withdrawn and declined, in the batch that
//! does it, and a version that a member wrote never counts as a copy.

use rhizome_api::outgoing::Include;
use rhizome_files::{FileId, Version, VersionId};
use std::collections::BTreeMap;

/// The bytes of an id that find its original.
const PREFIX_BYTES: usize = 12;

/// What an id stands for. All but a copy only ever have a tombstone.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Mark {
    /// A copy. Unless a later mark says otherwise, it was a member who ended it.
    Copy = 0,
    /// The original cannot be cleaned.
    Refused = 1,
    /// The share has deleted the copy, so the file may return.
    Withdrawn = 2,
    /// A member has deleted the copy, so the file never returns.
    Declined = 3,
}

/// What was removed from a copy. The copies of version 1 have none of these bits.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct Terms(u8);

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct Label {
    pub mark: Mark,
    pub terms: Terms,
    /// Orders the ids of one file. It has 24 bits.
    pub generation: u32,
}

/// Every version id of the private folder, with the version unless it has expired.
#[derive(Default)]
pub(super) struct Sources(BTreeMap<[u8; PREFIX_BYTES], (VersionId, Option<Version>)>);

impl Terms {
    pub const UNCLEANED: Self = Self(0);

    pub fn of(include: &[Include]) -> Self {
        let bit = |kind, bit| if include.contains(&kind) { 0 } else { bit };
        let removed =
            bit(Include::Locations, 1) | bit(Include::Comments, 2) | bit(Include::Properties, 4);
        Self(8 | removed)
    }
}

impl Label {
    pub fn id(self, share: FileId, original: VersionId) -> VersionId {
        let mut tail = self.generation.to_be_bytes();
        tail[0] = (self.mark as u8) << 4 | self.terms.0;
        let mut id = mask(share, original);
        id.0[PREFIX_BYTES..].iter_mut().zip(tail).for_each(|(byte, label)| *byte ^= label);
        id
    }
}

impl Sources {
    pub fn add(&mut self, id: VersionId, version: Option<Version>) {
        self.0.insert(prefix(id), (id, version));
    }

    pub fn versions(&self) -> impl Iterator<Item = &Version> {
        self.0.values().filter_map(|(_, version)| version.as_ref())
    }

    /// The label of one of the share's ids, and its original.
    pub fn read(
        &self,
        share: FileId,
        id: VersionId,
    ) -> Option<(Label, VersionId, Option<&Version>)> {
        let unmasked = mask(share, id);
        let (original, version) = self.0.get(&prefix(unmasked))?;
        let [kind, generation @ ..]: [u8; 4] =
            std::array::from_fn(|at| unmasked.0[PREFIX_BYTES + at] ^ original.0[PREFIX_BYTES + at]);
        let marks = [Mark::Copy, Mark::Refused, Mark::Withdrawn, Mark::Declined];
        let label = Label {
            mark: *marks.get(usize::from(kind >> 4))?,
            terms: Terms(kind & 15),
            generation: generation.into_iter().fold(0, |sum, byte| sum << 8 | u32::from(byte)),
        };
        Some((label, *original, version.as_ref()))
    }
}

pub(super) fn mask(share: FileId, id: VersionId) -> VersionId {
    VersionId(std::array::from_fn(|at| share.0[at] ^ id.0[at]))
}

fn prefix(id: VersionId) -> [u8; PREFIX_BYTES] {
    std::array::from_fn(|at| id.0[at])
}
