//! Nodes that claim, write and pack one volume in a bucket, with any interleaving of requests.
//!
//! A node that takes no further step is paused or dead. There are no heartbeats: any node may
//! claim at any time. The decisions are those of `rhizome_bucket::fencing`.

use rhizome_bucket::fencing::{Writer, is_garbage};
use stateright::{Model, Property};
use std::collections::BTreeMap;

/// Every history that a node acknowledged is a prefix of the stored one.
pub const SAFE: &str = "no acknowledged write is lost or reordered";
/// A new owner can replay the log.
pub const GAPLESS: &str = "the log has no gap";
/// The interesting case is reached.
pub const RESUMED: &str = "an owner is fenced after its successor packed";

/// A rule that is left out, to show that it is needed.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Defect {
    /// Packing also deletes fences.
    DeletesFences,
    /// The server ignores `If-None-Match`.
    OverwritesEntries,
    /// The server ignores `If-Match`.
    OverwritesHead,
    /// A node owns the volume as soon as its fence exists.
    SkipsHead,
    /// A conflict response counts as a failed condition, without reading the entry.
    TrustsConflicts,
}

/// The bounds of the model.
#[derive(Clone, Copy, Debug)]
pub struct World {
    /// How many claims there are. A node that claims again counts as another node.
    pub nodes: usize,
    /// How many log numbers can be used.
    pub entries: u64,
    /// The rule that is left out.
    pub defect: Option<Defect>,
}

/// The writer of a data entry, and its number.
type Write = (usize, u64);

/// Every replacement differs from all earlier heads, so equality stands for an equal ETag.
#[derive(Clone, Debug, Default, Eq, Hash, PartialEq)]
struct Head {
    owner: Option<usize>,
    base: u64,
    packed: Vec<Write>,
}

#[derive(Clone, Debug, Default, Eq, Hash, PartialEq)]
struct Node {
    /// The head that its claim started from.
    read: Option<Head>,
    writer: Option<Writer>,
    /// What it downloaded, followed by the writes that it acknowledged.
    history: Vec<Write>,
    /// The head that it read for packing, and the replacement.
    packing: Option<(Head, Head)>,
}

/// The bucket and the nodes.
#[derive(Clone, Debug, Default, Eq, Hash, PartialEq)]
pub struct State {
    head: Head,
    /// Each entry's writer, and whether it is a fence.
    log: BTreeMap<u64, (usize, bool)>,
    nodes: Vec<Node>,
}

/// One request, by the node with this index.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Action {
    /// Its next step in claiming or writing.
    Step(usize),
    /// Its log entry arrives, but the response is lost.
    LoseResponse(usize),
    /// The server reports a conflict for its log entry, and stores nothing.
    Conflict(usize),
    /// Its next step in packing.
    Pack(usize),
    /// A packer's deletion of this entry arrives, however late.
    Delete(u64),
}

impl State {
    /// What a download up to `end` yields.
    fn stored(&self, end: u64) -> Vec<Write> {
        let entries = (self.head.base..end).map_while(|at| Some((at, *self.log.get(&at)?)));
        let writes = entries.filter(|(_, (_, is_fence))| !is_fence).map(|(at, (by, _))| (by, at));
        self.head.packed.iter().copied().chain(writes).collect()
    }
}

impl World {
    /// Returns whether the entry is the node's own afterwards.
    fn create(&self, state: &mut State, node: usize) -> Option<bool> {
        let (number, entry) = match state.nodes[node].writer? {
            Writer::Fencing(number) => (number, (node, true)),
            Writer::Owning(number) => (number, (node, false)),
            Writer::Publishing(_) | Writer::Stopped => return None,
        };
        if self.defect == Some(Defect::OverwritesEntries) {
            state.log.remove(&number);
        }
        (number < self.entries).then(|| *state.log.entry(number).or_insert(entry) == entry)
    }

    /// The node reads the entry back. If it is absent, the node retries, which changes no state, or
    /// gives up. Otherwise the outcome is that of an ordinary step.
    fn conflict(&self, state: &mut State, node: usize) -> Option<()> {
        let writer = state.nodes[node].writer?;
        let (Writer::Fencing(number) | Writer::Owning(number)) = writer else { return None };
        let is_trusted = self.defect == Some(Defect::TrustsConflicts);
        state.nodes[node].writer =
            Some(if is_trusted { writer.after(false) } else { Writer::Stopped });
        (number < self.entries && !state.log.contains_key(&number)).then_some(())
    }

    fn replace_head(&self, state: &mut State, expected: &Head, new: Head) -> bool {
        let is_accepted = state.head == *expected || self.defect == Some(Defect::OverwritesHead);
        if is_accepted {
            state.head = new;
        }
        is_accepted
    }

    fn step(&self, state: &mut State, index: usize) -> Option<()> {
        let mut node = state.nodes[index].clone();
        match (node.writer, node.read.clone()) {
            (None, None) => node.read = Some(state.head.clone()),
            (None, Some(read)) => {
                node.writer = Some(Writer::claim(read.base, state.log.keys().next_back().copied()));
            }
            (Some(writer @ Writer::Publishing(fence)), Some(read)) => {
                // The first claim always needs the head, or nothing would ever be packed.
                let skips = self.defect == Some(Defect::SkipsHead) && read.owner.is_some();
                let new = Head { owner: Some(index), ..read.clone() };
                let is_accepted = skips || self.replace_head(state, &read, new);
                node.history = if is_accepted { state.stored(fence) } else { Vec::new() };
                (node.writer, node.read) = (Some(writer.after(is_accepted)), None);
            }
            (Some(writer), _) => {
                let is_accepted = self.create(state, index)?;
                if let (Writer::Owning(number), true) = (writer, is_accepted) {
                    node.history.push((index, number));
                }
                node.writer = Some(writer.after(is_accepted));
            }
        }
        state.nodes[index] = node;
        Some(())
    }

    fn pack(&self, state: &mut State, node: usize) -> Option<()> {
        if let Some((expected, new)) = state.nodes[node].packing.take() {
            self.replace_head(state, &expected, new);
            return Some(());
        }
        let Writer::Owning(base) = state.nodes[node].writer? else { return None };
        let new = Head { owner: Some(node), base, packed: state.stored(base) };
        state.nodes[node].packing = Some((state.head.clone(), new));
        (state.head.owner == Some(node) && state.head.base < base).then_some(())
    }
}

impl Model for World {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State { nodes: vec![Node::default(); self.nodes], ..State::default() }]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        // The nodes are interchangeable, so they start in order.
        let started = state.nodes.iter().filter(|node| **node != Node::default()).count();
        for node in 0..self.nodes.min(started + 1) {
            actions.extend([Action::Step(node), Action::LoseResponse(node), Action::Pack(node)]);
            actions.push(Action::Conflict(node));
        }
        let keeps_fences = self.defect != Some(Defect::DeletesFences);
        for (number, (_, is_fence)) in &state.log {
            if is_garbage(*number, *is_fence && keeps_fences, state.head.base) {
                actions.push(Action::Delete(*number));
            }
        }
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let mut next = state.clone();
        match action {
            Action::Step(node) => self.step(&mut next, node),
            Action::LoseResponse(node) => self.create(&mut next, node).map(drop),
            Action::Conflict(node) => self.conflict(&mut next, node),
            Action::Pack(node) => self.pack(&mut next, node),
            Action::Delete(number) => next.log.remove(&number).map(drop),
        }?;
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(SAFE, |_, state: &State| {
                let stored = state.stored(u64::MAX);
                state.nodes.iter().all(|node| stored.starts_with(&node.history))
            }),
            Property::always(GAPLESS, |_, state: &State| {
                let unpacked = state.log.range(state.head.base..);
                unpacked.zip(state.head.base..).all(|((number, _), next)| *number == next)
            }),
            Property::sometimes(RESUMED, |_, state: &State| {
                state.nodes[0].writer == Some(Writer::Stopped)
                    && state.head.packed.starts_with(&[(0, 1), (1, 3)])
            }),
        ]
    }
}
