//! Lets two hosts sync by passing their session messages through this device.
//!
//! Events, order entries and manifests are signed by their authors, so the receiving host checks
//! them as usual. Nothing is stored here.

use super::session::{Inbox, Outbox, Session};
use super::{POLL_INTERVAL, PROGRESS_BYTES, Transfer, stalled};
use rhizome_api::peer::PeerMoveEvent;
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Cid, peek_kind};
use rhizome_home::clock;
use rhizome_log::LogId;
use rhizome_node::Identity;
use rhizome_node::timing::Timing;
use rhizome_replica::{Hello, Manifest, Message, Part};
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::time::Instant;
use tokio::sync::{mpsc, watch};

/// The number of block sets from which one block is read back.
const SAMPLED_SETS: usize = 16;

/// The number of block sets that the bridge offers at a time.
const OFFERS_MAX: usize = 4;

/// Keeps a hello within one frame.
const DEFERRED_MAX: usize = 8192;

pub(super) struct Bridge {
    pub(super) old: Session,
    pub(super) new: Session,
    /// The old host's sets that the new one has acknowledged.
    copied: Vec<Cid>,
}

impl Bridge {
    pub(super) async fn open(transfer: &Transfer<'_>) -> Result<Self, ApiError> {
        let new = Session::open(transfer, transfer.new, transfer.addresses.to_vec()).await?;
        let old = Session::open(transfer, transfer.old, transfer.old_addresses()?).await?;
        Ok(Self { old, new, copied: Vec::new() })
    }

    /// Forwards messages until the new host holds what the old one held at the start, except for
    /// the `corrupt` sets.
    pub(super) async fn copy(
        &mut self,
        transfer: &Transfer<'_>,
        defer: &BTreeSet<Cid>,
        corrupt: &BTreeSet<Cid>,
    ) -> Result<(), ApiError> {
        let Self { old, new, .. } = self;
        let mut offer = new.hello.clone();
        offer.pins.extend(corrupt.iter().chain(defer).take(DEFERRED_MAX));
        let source = watch::Sender::new(Inventory::of(&old.hello));
        let copy = watch::Sender::new(Inventory::of(&offer));
        old.outbox.send(&Message::Hello(offer)).await?;
        // A long inventory continues after the hello. The response to this request follows it.
        old.outbox.send(&Message::Damaged { parts: Vec::new() }).await?;
        new.outbox.send(&Message::Hello(old.hello.clone())).await?;
        let link = new.inbox.link().clone();
        let ((mut offers, requests), (mut probe, probes)) = (Offers::new(), OrderProbe::new());
        let finished = async {
            let (mut progressed, mut last, mut wanted) = (Instant::now(), None, None);
            while progressed.elapsed() < Timing::get().stall {
                tokio::time::sleep(POLL_INTERVAL).await;
                if wanted.is_none() && source.borrow().last_read.is_some() {
                    let mut all = source.borrow().clone();
                    all.sets.retain(|set| !corrupt.contains(set));
                    wanted = Some(all.without_garbage(transfer.identity).await?);
                }
                if let Some(wanted) = &wanted {
                    copy.send_modify(|copy| probe.advance(copy, wanted.order));
                }
                let left = wanted.as_ref().map(|wanted| copy.borrow().lacks(wanted));
                if let Some(wanted) = wanted.take_if(|_| left == Some(0) && !probe.is_in_flight) {
                    return Ok(wanted.sets);
                }
                if let Some(wanted) = &wanted {
                    offers.refill(&wanted.sets, &copy.borrow().sets);
                }
                left.map(|left| transfer.progress.try_send(PeerMoveEvent::Copying { left }));
                let now = (left, link.sent_bytes() / PROGRESS_BYTES);
                if last.replace(now) != Some(now) {
                    progressed = Instant::now();
                } else if let Some(all) = wanted.take() {
                    // Another device may release sets during the copy. The new host ignores their
                    // offers, which would keep all others from being made.
                    wanted = Some(all.without_garbage(transfer.identity).await?);
                }
            }
            Err(stalled())
        };
        let sets = tokio::select! {
            Err(error) = forward(&mut old.inbox, &mut new.outbox, &source, probes) => Err(error),
            Err(error) = forward(&mut new.inbox, &mut old.outbox, &copy, requests) => Err(error),
            sets = finished => sets,
        };
        self.copied = Vec::from_iter(sets?);
        Ok(())
    }

    /// Reads random blocks back, and returns whether the new host has the history from `start` on.
    pub(super) async fn verify(&mut self, start: u64) -> Result<bool, ApiError> {
        let missing = |cid| {
            let message = format!("the new cloud peer acknowledged block {cid} but cannot read it");
            ApiError::new(Problem::MOVE_INCOMPLETE, message).hint("contact its operator")
        };
        for _ in 0..SAMPLED_SETS {
            let Some(cid) = take_random(&mut self.copied) else { break };
            let block = self.new.read(Part::Block { cid }).await?.ok_or_else(|| missing(cid))?;
            let mut blocks = Manifest::read(&block.bytes).map(|it| it.blocks).unwrap_or_default();
            if let Some(cid) = take_random(&mut blocks) {
                self.new.read(Part::Block { cid }).await?.ok_or_else(|| missing(cid))?;
            }
        }
        let has_none = start > self.old.hello.order.i;
        Ok(has_none || self.new.read(Part::Entry { i: start }).await?.is_some())
    }
}

fn take_random(cids: &mut Vec<Cid>) -> Option<Cid> {
    let at = usize::from_le_bytes(clock::random()).checked_rem(cids.len())?;
    Some(cids.swap_remove(at))
}

/// A host offers no checkpoints to a trusted device. The bridge therefore reads the manifests of
/// missing sets from the old host, and [`forward`] turns each response into an offer.
struct Offers {
    unacknowledged: BTreeSet<Cid>,
    requests: mpsc::Sender<Part>,
}

impl Offers {
    fn new() -> (Self, mpsc::Receiver<Part>) {
        let (requests, receiver) = mpsc::channel(OFFERS_MAX);
        (Self { unacknowledged: BTreeSet::new(), requests }, receiver)
    }

    fn refill(&mut self, wanted: &BTreeSet<Cid>, held: &BTreeSet<Cid>) {
        self.unacknowledged.retain(|set| !held.contains(set));
        for set in wanted.difference(held).take(OFFERS_MAX) {
            let manifest = Part::Block { cid: *set };
            if !self.unacknowledged.contains(set) && self.requests.try_send(manifest).is_ok() {
                self.unacknowledged.insert(*set);
            }
        }
    }
}

/// A voter gets the order through Raft, and rarely reports its position to another voter. If the
/// new host and this device both vote, the bridge must therefore ask for the last entry.
struct OrderProbe {
    requests: mpsc::Sender<Part>,
    /// Its response must arrive before the session is used for other reads.
    is_in_flight: bool,
}

impl OrderProbe {
    fn new() -> (Self, mpsc::Receiver<Part>) {
        let (requests, receiver) = mpsc::channel(1);
        (Self { requests, is_in_flight: false }, receiver)
    }

    fn advance(&mut self, copy: &mut Inventory, wanted: u64) {
        if let Some(was_found) = copy.last_read.take() {
            self.is_in_flight = false;
            copy.order = copy.order.max(if was_found { wanted } else { 0 });
        }
        if !self.is_in_flight && copy.order < wanted {
            self.is_in_flight = self.requests.try_send(Part::Entry { i: wanted }).is_ok();
        }
    }
}

async fn forward(
    from: &mut Inbox,
    to: &mut Outbox,
    inventory: &watch::Sender<Inventory>,
    mut requests: mpsc::Receiver<Part>,
) -> Result<Infallible, ApiError> {
    loop {
        let message = tokio::select! {
            message = from.next() => message?,
            Some(part) = requests.recv() => {
                to.send(&Message::Damaged { parts: vec![part] }).await?;
                continue;
            }
        };
        inventory.send_modify(|inventory| inventory.update(&message));
        if may_forward(&message) {
            to.send(&message).await?;
        } else if let Message::Copies { blocks } = message {
            for (_, manifest) in
                blocks.into_iter().filter(|it| peek_kind(&it.1) == Some("manifest"))
            {
                to.send(&Message::Offer { manifest }).await?;
            }
        }
    }
}

/// The receiver takes each message for this device's own. `Begin` in particular is accepted on the
/// sender's authority, and would let one host erase the other's history.
const fn may_forward(message: &Message) -> bool {
    matches!(
        message,
        Message::Hello(_)
            | Message::Control { .. }
            | Message::Order { .. }
            | Message::OrderAt { .. }
            | Message::Heads { .. }
            | Message::Run { .. }
            | Message::Refused { .. }
            | Message::Enough { .. }
            | Message::Want { .. }
            | Message::Offer { .. }
            | Message::WantBlocks { .. }
            | Message::Blocks { .. }
            | Message::Seals { .. }
            | Message::Kept { .. }
    )
}

/// What a host has declared durable.
#[derive(Clone, Default)]
struct Inventory {
    order: u64,
    heads: BTreeMap<LogId, u64>,
    sets: BTreeSet<Cid>,
    /// Whether the last read found its block. The first response also ends the inventory.
    last_read: Option<bool>,
}

impl Inventory {
    fn of(hello: &Hello) -> Self {
        let mut inventory = Self::default();
        inventory.update(&Message::Hello(hello.clone()));
        inventory
    }

    fn update(&mut self, message: &Message) {
        match message {
            Message::Hello(hello) => {
                self.order = hello.order.i;
                self.heads.extend(hello.heads.iter().copied());
                self.sets.extend(&hello.pins);
            }
            Message::OrderAt { seen } => self.order = self.order.max(seen.i),
            Message::Order { certificate, .. } => self.order = self.order.max(certificate.seen.i),
            Message::Heads { heads } => self.heads.extend(heads.iter().copied()),
            Message::Run { run } => {
                let head = self.heads.entry(run.log).or_default();
                *head = run.signature.head.seq.max(*head);
            }
            Message::Kept { pins } => self.sets.extend(pins),
            Message::Copies { blocks } => self.last_read = Some(!blocks.is_empty()),
            _ => {}
        }
    }

    /// Leaves out what a new host may refuse: released sets, and removed devices' unordered events.
    async fn without_garbage(mut self, identity: &Identity) -> Result<Self, ApiError> {
        let trimmed = identity.handle.look(move |replica, _| {
            self.sets.retain(|set| !replica.is_released(set));
            let logs = replica.status().logs.into_iter();
            let placed: BTreeMap<_, _> = logs.map(|log| (log.log, log.placed)).collect();
            for (log, head) in &mut self.heads {
                if replica.control().state().device(&log.author).is_some_and(|it| !it.is_live()) {
                    *head = placed.get(log).copied().unwrap_or(0).min(*head);
                }
            }
            self
        });
        Ok(trimmed.await?)
    }

    fn lacks(&self, wanted: &Self) -> u64 {
        let held = |log| self.heads.get(log).copied().unwrap_or(0);
        let events = wanted.heads.iter().map(|(log, head)| head.saturating_sub(held(log)));
        let sets = wanted.sets.difference(&self.sets).count() as u64;
        events.chain([sets, wanted.order.saturating_sub(self.order)]).fold(0, u64::saturating_add)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_order_that_the_new_host_does_not_report_is_read_from_it() {
        let (mut probe, mut requests) = OrderProbe::new();
        let wanted = Inventory { order: 32, ..Inventory::default() };
        let mut copy = Inventory { order: 31, ..Inventory::default() };
        let entry = rhizome_block::Block::raw(vec![1]);
        for blocks in [Vec::new(), vec![(entry.cid, entry.bytes.into())]] {
            (0..3).for_each(|_| probe.advance(&mut copy, wanted.order));
            assert!(matches!(requests.try_recv(), Ok(Part::Entry { i: 32 })));
            assert!(requests.try_recv().is_err() && probe.is_in_flight);
            assert_eq!(copy.lacks(&wanted), 1);
            copy.update(&Message::Copies { blocks });
        }
        probe.advance(&mut copy, wanted.order);
        assert_eq!((copy.lacks(&wanted), probe.is_in_flight), (0, false));
    }
}
