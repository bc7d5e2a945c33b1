//! Busy devices: what comes while one waits for its disk is done in one batch.
//!
//! A pod does that all the time. A later input then meets what an earlier one has staged, and what
//! is neither durable nor in the index yet. Seeds say whether a world is like that, so that every
//! kind of world can be, and a seed that found something stays the world that it was.

use crate::world::World;
use rhizome_replica::Input;

/// In the worlds of this seed and all greater ones, devices are busy.
pub const BUSY_SEEDS: u64 = 1_000_000;

/// For how long a device may be: up to the longest that a message takes.
const BUSY_MS: [u64; 4] = [0, 20, 150, 2_000];

/// Adds to the inputs of a device what arrives there meanwhile. What has arrived itself stays the
/// first, for a connection keeps its order; what else it is asked may stand anywhere.
pub(crate) fn batch(world: &mut World, at: usize, asked: Vec<Input>) -> Vec<Input> {
    let is_opened = matches!(asked.first(), Some(Input::Opened));
    if !world.is_busy || is_opened {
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
    inputs
}
