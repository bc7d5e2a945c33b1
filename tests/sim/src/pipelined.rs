//! Pipelined devices apply the order in slices and verify runs ahead of the batch, as pods do.

use rhizome_replica::{Input, Message, Replica, RunKey, VerifiedRun};

/// The runs of this seed and all greater ones are pipelined.
pub const PIPELINED_SEEDS: u64 = 4_000_000;

/// Far below a pod's limit, so that other inputs often fall between two slices.
pub(crate) const SLICE_EVENTS: usize = 1;

/// Verifies a run with the key that the replica has before the batch.
pub(crate) fn verify_ahead(replica: &Replica, input: Input) -> Input {
    let Input::PeerSaid(peer, Message::Run { run }) = input else { return input };
    match RunKey::name_for(&run).and_then(|name| replica.run_key(name)) {
        Some(key) => Input::PeerSentRun(peer, Box::new(VerifiedRun::new(run, &key))),
        None => Input::PeerSaid(peer, Message::Run { run }),
    }
}
