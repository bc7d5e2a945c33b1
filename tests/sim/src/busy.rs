//! Busy devices: what comes while one waits for its disk is done in one batch.
//!
//! A pod does that all the time. A later input then meets what an earlier one has staged, and what
//! is neither durable nor in the index yet. Seeds say whether a world is like that, so that every
//! kind of world can be, and a seed that found something stays the world that it was.

use crate::world::World;
use rhizome_identity::DeviceKind;
use rhizome_replica::Input;

/// In the worlds of this seed and all greater ones, devices are busy.
pub const BUSY_SEEDS: u64 = 1_000_000;

/// From this one on, apps write into those batches, too.
pub const WRITING_SEEDS: u64 = 2_000_000;

/// How many batches in a hundred they do.
const WRITING_PERCENT: u64 = 15;

/// How busy the devices of a world are.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Load {
    /// Each input has a batch of its own.
    Idle,
    /// What arrives is batched.
    Busy,
    /// And apps write meanwhile, unless the world is to come to rest.
    Writing {
        /// Whether it is.
        is_resting: bool,
    },
}

impl Load {
    /// That of the worlds of a seed.
    #[must_use]
    pub const fn of(seed: u64) -> Self {
        match seed {
            ..BUSY_SEEDS => Self::Idle,
            BUSY_SEEDS..WRITING_SEEDS => Self::Busy,
            WRITING_SEEDS.. => Self::Writing { is_resting: true },
        }
    }

    /// Says whether the world is to come to rest.
    pub const fn rest(&mut self, rests: bool) {
        if let Self::Writing { is_resting } = self {
            *is_resting = rests;
        }
    }
}

/// For how long a device may be: up to the longest that a message takes.
const BUSY_MS: [u64; 4] = [0, 20, 150, 2_000];

/// Adds to the inputs of a device what arrives there meanwhile. What has arrived itself stays the
/// first, for a connection keeps its order; what else it is asked may stand anywhere.
pub(crate) fn batch(world: &mut World, at: usize, asked: Vec<Input>) -> Vec<Input> {
    let is_opened = matches!(asked.first(), Some(Input::Opened));
    if !world.is_busy() || is_opened {
        return asked;
    }
    let until_ms = world.now_ms + BUSY_MS[world.dice.index(BUSY_MS.len())];
    let flights = world.network.take_for(world.devices[at].id(), until_ms);
    let mut inputs: Vec<Input> =
        flights.into_iter().filter_map(|flight| world.receive(at, flight)).collect();
    let has_arrived =
        matches!(asked.first(), Some(Input::PeerUp(_) | Input::PeerDown(_) | Input::PeerSaid(..)));
    let place = if has_arrived { 0 } else { world.dice.index(inputs.len() + 1) };
    inputs.splice(place..place, asked);
    let device = &world.devices[at];
    let can_write = device.kind != DeviceKind::CloudPeer && device.takes_writes();
    let is_writing = world.load == Load::Writing { is_resting: false };
    if is_writing && can_write && world.dice.chance(WRITING_PERCENT) {
        let write = world.book.write(at, &mut world.dice);
        world.counts.writes += 1;
        inputs.insert(world.dice.index(inputs.len() + 1), Input::Write(write));
    }
    inputs
}
