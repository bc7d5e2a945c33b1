//! Chooses the size of the next batch, and its requests.
//!
//! A change beneath a document's pending events refolds all of them, once per batch, unless the
//! engine can defer that. Batches grow with the cost, or such a merge would take quadratic time.

use super::Ask;
use rhizome_replica::slice_bytes;

/// A batch closes with the run that brings it to this many events of peers. A device that catches
/// up then acknowledges them while the next ones arrive, and holds few in memory.
const EVENTS_OF_PEERS_MAX: usize = 1024;

/// A batch applies a committed backlog until this many events have taken effect, which takes a few
/// milliseconds.
const SLICE_EVENTS: usize = 256;

/// A new event costs about as much as this many refolded ones.
const REFOLDS_PER_EVENT: usize = 4;

/// The size of the next slice, after a batch that refolded this many events.
pub(super) fn slice_events(refolded: usize) -> usize {
    SLICE_EVENTS.max(refolded / REFOLDS_PER_EVENT)
}

/// Removes the next batch from `waiting`.
///
/// Local writes overtake the peers' messages that are left for later batches, so that they wait for
/// one batch instead of a peer's whole send window. They keep their order among the local requests
/// that change anything.
pub(super) fn next_batch(waiting: &mut Vec<Ask>, refolded: usize) -> Vec<Ask> {
    let (mut events, events_max) = (0, EVENTS_OF_PEERS_MAX.max(refolded / REFOLDS_PER_EVENT));
    let mut bytes = 0;
    let fills = |ask: &Ask| {
        events += ask.events_of_peer();
        bytes += ask.bytes_of_peer();
        events >= events_max || bytes >= slice_bytes(events_max) || ask.brings_seals()
    };
    let count = waiting.iter().position(fills).map_or(waiting.len(), |last| last + 1);
    let mut batch: Vec<Ask> = waiting.drain(..count).collect();
    // A write could move the replica past the position that a peer asks it to attest.
    if batch.last().is_some_and(Ask::brings_seals) {
        return batch;
    }
    let is_write = |ask: &Ask| matches!(ask, Ask::Write(..));
    let is_barrier = |ask: &Ask| !is_write(ask) && !may_be_overtaken(ask);
    let barrier = waiting.iter().position(is_barrier).unwrap_or(waiting.len());
    batch.extend(waiting.extract_if(..barrier, |ask| is_write(ask)));
    batch
}

const fn may_be_overtaken(ask: &Ask) -> bool {
    use Ask::{Look, NextSlice, Order, PeerSaid, PeerSentRun, TimerFired, Until};
    matches!(ask, PeerSaid { .. } | PeerSentRun { .. } | Order(_) | NextSlice | TimerFired)
        || matches!(ask, Look(_) | Until(_) | Ask::Refold)
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_block::{Cid, Codec};
    use rhizome_identity::{DeviceId, EpochId, SigningKeys};
    use rhizome_log::{ChainPosition, EventId, Head, LogId, LogTag, Run, RunSignature, Stretch};
    use rhizome_replica::{Message, Ticket, Write};
    use std::sync::Arc;
    use tokio::sync::{Semaphore, oneshot};

    /// `h`: heads, `r`: a run that fills a batch, `s`: attestations, `w`: a write, `c`: close,
    /// `l`: a run with one large event.
    fn ask(name: char) -> Ask {
        let device = DeviceId([1; 32]);
        let said = |message| Ask::PeerSaid { device, connection: 1, message: Box::new(message) };
        match name {
            'h' => said(Message::Heads { heads: Vec::new() }),
            'r' => said(Message::Run { run: run(EVENTS_OF_PEERS_MAX, 0) }),
            'l' => said(Message::Run { run: run(1, rhizome_replica::SLICE_BYTES / 2) }),
            's' => said(Message::Seals { seals: Vec::new() }),
            'w' => {
                let write =
                    Write { ticket: Ticket(0), app: "app".into(), schema: None, body: vec![] };
                let permit = Arc::new(Semaphore::new(1)).try_acquire_owned().unwrap();
                Ask::Write(write, None, oneshot::channel().0, permit, None)
            }
            _ => Ask::Close,
        }
    }

    fn run(events: usize, bytes: usize) -> Run {
        let (keys, cid) = (SigningKeys::from_secret([1; 32]), Cid::of(Codec::DagCbor, b""));
        let log = LogId { author: keys.device_id(), tag: LogTag([0; 16]), incarnation: 0 };
        let signature = RunSignature::sign(&keys, log, Head { seq: 1, id: EventId(cid) });
        let (epoch, seen) = (EpochId { n: 0, record: cid }, ChainPosition::default());
        let stretch = Stretch { epoch, seen, bodies: vec![vec![0; bytes].into(); events] };
        Run { log, first: 1, prev: None, stretches: vec![stretch], signature }
    }

    fn name(ask: &Ask) -> char {
        match ask {
            Ask::Write(..) => 'w',
            Ask::Close => 'c',
            ask if ask.brings_seals() => 's',
            ask if ask.events_of_peer() > 0 => 'r',
            _ => 'h',
        }
    }

    fn batches(names: &str) -> Vec<String> {
        batches_after(0, names)
    }

    fn batches_after(refolded: usize, names: &str) -> Vec<String> {
        let mut waiting: Vec<Ask> = names.chars().map(ask).collect();
        let next = || Some(next_batch(&mut waiting, refolded).iter().map(name).collect::<String>());
        std::iter::from_fn(next).take_while(|batch| !batch.is_empty()).collect()
    }

    #[test]
    fn a_few_large_events_fill_a_batch() {
        assert_eq!(batches("lllll"), ["rr", "rr", "r"]);
    }

    #[test]
    fn a_batch_ends_where_a_peer_may_call_for_seals() {
        assert_eq!(batches("hhh"), ["hhh"]);
        assert_eq!(batches("hshw"), ["hs", "hw"]);
    }

    #[test]
    fn batches_and_slices_grow_with_the_cost_of_refolding() {
        assert_eq!(batches_after(8_192, "rrr"), ["rr", "r"]);
        assert_eq!([0, 8_192].map(slice_events), [256, 2_048]);
    }

    #[test]
    fn writes_overtake_messages_of_peers_but_no_other_local_request() {
        assert_eq!(batches("hrhwrwcw"), ["hrww", "hr", "cw"]);
    }
}
