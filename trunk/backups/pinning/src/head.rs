//! The root block of a pinned backup. Specified in `docs/format/pins.md`.

use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, CborError, Cid, Version, decode, kind};
use serde::de::IntoDeserializer;
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::BTreeMap;

/// Backup times keep increasing across clock adjustments up to this size.
const CLOCK_SKEW_MS_MAX: u64 = 60_000;

kind! {
    /// Kind of a pinned backup's root block.
    PinKind = "pin"
}

#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct Head {
    k: PinKind,
    v: Layout,
    pub created_ms: u64,
    /// Number of attachments and spaces that the backup omits.
    pub left_out: u64,
    /// The root of the identity's backup.
    pub backup: Cid,
    /// The roots of the spaces' backups, by space id.
    pub spaces: BTreeMap<String, Cid>,
}

/// The version. A release that reads no packs must refuse a packed backup instead of missing its
/// blocks.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
#[serde(into = "u8")]
enum Layout {
    Loose = 1,
    Packed = 2,
}

impl From<Layout> for u8 {
    fn from(layout: Layout) -> Self {
        layout as Self
    }
}

impl<'de> Deserialize<'de> for Layout {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match u64::deserialize(deserializer)? {
            2 => Ok(Self::Packed),
            other => Version::<1>::deserialize(other.into_deserializer()).map(|_| Self::Loose),
        }
    }
}

impl Head {
    pub const fn new(backup: Cid, spaces: BTreeMap<String, Cid>, left_out: u64) -> Self {
        Self { k: PinKind, v: Layout::Loose, created_ms: 0, left_out, backup, spaces }
    }

    /// Sets the version for a target that has packs, or has none.
    pub const fn set_packed(&mut self, is_packed: bool) {
        self.v = if is_packed { Layout::Packed } else { Layout::Loose };
    }

    /// Returns `None` if the block is malformed, and an error if its version is newer.
    pub fn read(bytes: &[u8]) -> Result<Option<Self>, ApiError> {
        match decode::<Self>(bytes) {
            Err(CborError::Version { version }) => {
                let message = format!("cannot read the pin: unsupported format version {version}");
                Err(ApiError::new(Problem::FORMAT, message).hint("update Rhizome"))
            }
            head => Ok(head.ok().filter(|head| head.spaces.keys().all(|id| is_id(id)))),
        }
    }

    pub fn to_block(&self) -> Block {
        Block::encode(self).expect("a head has a DAG-CBOR form")
    }

    /// Whether the two differ at most in their time and version.
    pub fn has_contents_of(&self, other: &Self) -> bool {
        (self.backup, &self.spaces, self.left_out) == (other.backup, &other.spaces, other.left_out)
    }

    /// False if its time comes from a clock that has been set back since.
    pub const fn is_past(&self, now_ms: u64) -> bool {
        self.created_ms <= now_ms.saturating_add(CLOCK_SKEW_MS_MAX)
    }

    /// The newest of the `others` that, with this one, make `keep` backups. Those dated after this
    /// one were made before the clock was set back, so they expire first.
    pub fn dated<'a>(&self, others: &'a [Self], keep: u32) -> Vec<&'a Self> {
        let mut others: Vec<_> = others.iter().filter(|head| *head != self).collect();
        others.sort_by_key(|head| (head.created_ms <= self.created_ms, head.created_ms));
        others.into_iter().rev().take(keep.saturating_sub(1) as usize).collect()
    }

    /// The earlier backup to keep beside this one: the most complete, if it omits less. It may hold
    /// the only intact copy of an attachment.
    pub fn fallback<'a>(&self, earlier: &'a [Self]) -> Option<&'a Self> {
        let better = earlier.iter().filter(|head| head.left_out < self.left_out);
        better.min_by_key(|head| (head.left_out, std::cmp::Reverse(head.created_ms)))
    }

    /// Backups that never expire: the [fallback](Self::fallback), and one for each space that
    /// this backup `misses`. That is the newest if the space is absent, and otherwise the oldest,
    /// which still has its attachments.
    pub fn retained<'a>(
        &self,
        earlier: &'a [Self],
        misses: impl Fn(&str) -> bool,
    ) -> Vec<&'a Self> {
        let mut oldest_first: Vec<_> = earlier.iter().collect();
        oldest_first.sort_by_key(|head| head.created_ms);
        let mut holders = BTreeMap::new();
        for head in oldest_first {
            for id in head.spaces.keys().filter(|id| misses(id)) {
                if !self.spaces.contains_key(id) || !holders.contains_key(id) {
                    holders.insert(id, head);
                }
            }
        }
        holders.into_values().chain(self.fallback(earlier)).collect()
    }
}

/// Whether an id from a target is safe to use as a file name.
pub(crate) fn is_id(text: &str) -> bool {
    (1..=64).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric())
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIXTURE: &[u8] = include_bytes!("../fixtures/pin-v1.cbor");

    fn head(created_ms: u64, left_out: u64, space: &str) -> Head {
        let root = Cid::of(rhizome_block::Codec::DagCbor, b"backup");
        Head { created_ms, ..Head::new(root, [(space.to_owned(), root)].into(), left_out) }
    }

    #[test]
    fn version_1_reads_and_a_newer_version_is_not_damage() {
        assert_eq!(Head::read(FIXTURE).unwrap(), Some(head(7, 2, "space")));
        let mut newer = FIXTURE.to_vec();
        newer[9] = 3;
        assert_eq!(Head::read(&newer).unwrap_err().id, Problem::FORMAT.id);
    }

    #[test]
    fn version_2_marks_a_packed_backup_and_each_version_keeps_its_root() {
        let mut packed = head(7, 2, "space");
        assert_eq!(packed.to_block().bytes, FIXTURE);
        packed.set_packed(true);
        let fixture = include_bytes!("../fixtures/pin-v2.cbor");
        assert_eq!(packed.to_block().bytes, fixture);
        assert_eq!(Head::read(fixture).unwrap(), Some(packed));
    }

    #[test]
    fn the_oldest_backups_expire_and_a_wrong_clock_expires_no_more() {
        let stored = [20, 10, 900, 30].map(|ms| head(ms, 0, "a"));
        let kept = |ms, keep| -> Vec<u64> {
            head(ms, 0, "a").dated(&stored, keep).iter().map(|it| it.created_ms).collect()
        };
        assert_eq!(kept(40, 1), [0_u64; 0]);
        assert_eq!(kept(40, 3), [30, 20]);
        assert_eq!(kept(30, 3), [20, 10]);
        assert_eq!(kept(1, 4), [900, 30, 20]);
    }

    #[test]
    fn a_space_id_cannot_be_a_path() {
        assert_eq!(Head::read(&head(7, 0, "../x").to_block().bytes).unwrap(), None);
    }

    #[test]
    fn a_missing_space_keeps_its_backup_even_if_the_counts_are_equal() {
        let earlier = [head(2, 1, "a"), head(1, 1, "a"), head(3, 1, "left")];
        assert_eq!(head(4, 1, "b").retained(&earlier, |id| id == "a"), [&earlier[0]]);
        assert_eq!(head(4, 1, "a").retained(&earlier, |id| id == "a"), [&earlier[1]]);
    }

    #[test]
    fn an_incomplete_backup_does_not_replace_a_more_complete_one() {
        let earlier = [head(1, 0, "a"), head(2, 0, "a"), head(3, 1, "a")];
        assert_eq!(head(4, 2, "a").fallback(&earlier), Some(&earlier[1]));
        assert_eq!(head(4, 0, "a").fallback(&earlier), None);
    }
}
