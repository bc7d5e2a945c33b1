//! The seed ranges that select the merge rules of an identity. A space always has the current ones.

use crate::world::World;
use rhizome_identity::{Author, ControlBody, Policy};
use rhizome_replica::{Command, FOLD_VERSION};

/// Added to a seed, this selects fold version 1 and leaves the seed's other properties unchanged.
pub const FOLD_1_SEEDS: u64 = 10_000_000;

/// From this offset in each million seeds, the switch to the current rules happens among faults.
pub const SWITCHING_SEEDS: u64 = 500_000;

/// The merge rules of a run.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum MergeRules {
    /// The current rules, from the first write.
    Current,
    /// Version 1, until the devices switch on their own.
    Switching,
    /// Version 1 throughout, as in an identity with an older device.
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
}

/// Commits the current rules on the first device, if the run starts with them. The automatic switch
/// waits for every device, which faults can delay for most of a run.
pub(crate) fn establish(world: &mut World) {
    if world.rules != MergeRules::Current {
        return;
    }
    let device = &world.devices[0];
    let replica = device.replica().expect("the first device is on");
    let clock = world.now_ms.saturating_add_signed(device.skew_ms) << 16;
    let policy = ControlBody::SetPolicy(Policy { fold: Some(FOLD_VERSION) });
    let (author, seen) = (Author::Device(device.id()), Some(replica.applied()));
    let record = replica.control().draft(author, clock, seen, policy).sign(&device.keys.signing);
    let refusal = world.command(0, Command::Take(Box::new(record)));
    let replica = world.devices[0].replica().expect("the first device is on");
    assert!(replica.uses_newest_fold(), "cannot switch the merge rules: {refusal:?}");
}
