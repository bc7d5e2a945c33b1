//! The seed ranges that select the merge rules of an identity. A space always has the current ones.

use rhizome_doc::Rules;

/// Added to a seed, this selects fold version 1 and leaves the seed's other properties unchanged.
pub const FOLD_1_SEEDS: u64 = 10_000_000;

/// From this offset in each million seeds, devices are updated among faults.
pub const SWITCHING_SEEDS: u64 = 500_000;

/// The merge rules of a run.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum MergeRules {
    /// The current rules, from the first write.
    Current,
    /// Version 1 on each device, until its first restart updates it.
    Switching,
    /// Version 1 throughout, as in the stored history of the first release.
    First,
}

impl MergeRules {
    /// The rules that a seed selects.
    #[must_use]
    pub const fn of(seed: u64) -> Self {
        match (seed, seed % 1_000_000) {
            (FOLD_1_SEEDS.., _) => Self::First,
            (_, SWITCHING_SEEDS..) => Self::Switching,
            _ => Self::Current,
        }
    }

    /// The rules under which a device writes.
    #[must_use]
    pub const fn written(self, has_restarted: bool) -> Rules {
        match self {
            Self::Switching if has_restarted => Rules::V2,
            Self::Switching | Self::First => Rules::V1,
            Self::Current => Rules::V2,
        }
    }
}
