//! One side of a comparison. Both sides proceed in lockstep, so they finish in the same round.

use super::ranges::{Digest, SetLists, SetRange, digest_of};
use crate::peers::offers::NAMES_MAX;
use crate::pins::KEPT_MAX;
use rhizome_block::Cid;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::collections::BTreeSet;

/// A range with at most this many sets is listed instead of split: digests would save little.
const LISTED_MAX: usize = 16;

/// Most ranges that one round splits. Their digests take 256 KiB.
const SPLITS_MAX: usize = 1024;

/// A step of the comparison of sets that precedes a hello. See `docs/format/session.md`.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub enum SetMessage {
    /// Digests of what the sender expects the receiver to have: first of the whole lists, then of
    /// the parts of the ranges in the receiver's last `Split`.
    Digests(ByteBuf),
    /// The ranges that differ and are too large to list.
    Split(Vec<SetRange>),
    /// How the sender's sets differ from the receiver's expectation.
    List {
        /// The ranges whose expected sets are void. Only the first message has any.
        ranges: Vec<SetRange>,
        /// Further sets that the sender holds.
        held: Vec<Cid>,
        /// Further sets that it holds or declines.
        known: Vec<Cid>,
    },
}

/// The peer sent a message out of turn, or about ranges that were not asked for.
#[derive(Debug, Eq, PartialEq)]
pub(super) struct Violation;

/// What this side does after a message.
#[derive(Debug, Eq, PartialEq)]
pub(super) enum Next {
    Wait,
    Send(SetMessage),
    /// Send [`Comparison::differences`] and the hello.
    Finish,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Awaited {
    Digests,
    Split,
    List,
    Hello,
}

/// A peer's sets, as of its hello.
pub(crate) struct ReportedSets {
    /// Those that it holds, as expected.
    pub confirmed: Vec<Cid>,
    /// The others that it holds.
    pub named: Vec<Cid>,
    /// Those that it declines, sorted.
    pub declined: Vec<Cid>,
}

#[derive(Clone, Debug)]
pub(super) struct Comparison {
    awaited: Awaited,
    /// A host stores no acknowledgements, so it asks only which sets need no offer.
    is_host: bool,
    is_on_demand: bool,
    ours: SetLists,
    /// The ranges of our sets whose digests come next. `None` before the first round.
    requested: Option<Vec<SetRange>>,
    /// The peer's digests of the ranges that were not split.
    digests: Vec<(SetRange, Digest)>,
    peer_is_host: bool,
    expected: SetLists,
    /// The ranges of `expected` in our last `Digests`.
    sent: Vec<SetRange>,
    named: SetLists,
}

impl Comparison {
    /// Also returns the first message.
    pub(super) fn start(
        ours: SetLists,
        expected: SetLists,
        is_host: bool,
        is_on_demand: bool,
    ) -> (Self, SetMessage) {
        let mut comparison = Self {
            awaited: Awaited::Digests,
            is_host,
            is_on_demand,
            ours,
            requested: None,
            digests: Vec::new(),
            peer_is_host: false,
            expected,
            sent: Vec::new(),
            named: SetLists::default(),
        };
        let message = comparison.send_digests(lists(is_host));
        (comparison, message)
    }

    pub(super) fn has_finished(&self) -> bool {
        matches!(self.awaited, Awaited::List | Awaited::Hello)
    }

    pub(super) fn step(&mut self, message: SetMessage) -> Result<Next, Violation> {
        match (self.awaited, message) {
            (Awaited::Digests, SetMessage::Digests(digests)) => self.compare(&digests),
            (Awaited::Split, SetMessage::Split(ranges)) => self.split(&ranges),
            (Awaited::List, SetMessage::List { ranges, held, known }) => {
                self.expected.remove_ranges(&BTreeSet::from_iter(ranges));
                Ok(self.add_named(held, known))
            }
            (Awaited::Hello, SetMessage::List { ranges, held, known }) if ranges.is_empty() => {
                Ok(self.add_named(held, known))
            }
            _ => Err(Violation),
        }
    }

    /// The messages that correct the peer's expectation. They are computed from the sets as they
    /// are now, so changes during the comparison are included.
    pub(super) fn differences(
        &mut self,
        [ours, mut named]: [SetLists; 2],
        is_on_demand: bool,
    ) -> Vec<SetMessage> {
        self.is_on_demand = is_on_demand;
        self.set_ours(ours);
        if !self.is_on_demand {
            named.known.clear();
        }
        let (ours, mut ranges) = (std::mem::take(&mut self.ours), Vec::new());
        for (range, digest) in std::mem::take(&mut self.digests) {
            if ours.digest(range) != digest {
                ranges.push(range);
                named.copy_range(&ours, range);
            }
        }
        let (mut held, mut known) = (named.held.chunks(NAMES_MAX), named.known.chunks(NAMES_MAX));
        let count = held.len().max(known.len()).max(1);
        let message = |_| SetMessage::List {
            ranges: std::mem::take(&mut ranges),
            held: held.next().unwrap_or_default().to_vec(),
            known: known.next().unwrap_or_default().to_vec(),
        };
        (0..count).map(message).collect()
    }

    /// The peer's sets, unless it has sent no list.
    pub(super) fn into_report(self) -> Option<ReportedSets> {
        let Self { awaited: Awaited::Hello, expected, mut named, .. } = self else { return None };
        if self.is_host {
            named.held.extend(named.known);
            let declined = Vec::new();
            return Some(ReportedSets { confirmed: expected.known, named: named.held, declined });
        }
        let (confirmed, mut declined) = (expected.held, [expected.known, named.known].concat());
        named.held.sort();
        declined.retain(|set| {
            confirmed.binary_search(set).is_err() && named.held.binary_search(set).is_err()
        });
        declined.sort();
        Some(ReportedSets { confirmed, named: named.held, declined })
    }

    /// A device that fetches everything declines nothing, and tells only a host what it knows.
    fn set_ours(&mut self, mut ours: SetLists) {
        if !self.is_on_demand {
            ours.known = if self.peer_is_host { ours.held.clone() } else { Vec::new() };
        }
        self.ours = ours;
    }

    fn send_digests(&mut self, ranges: Vec<SetRange>) -> SetMessage {
        let digests = Vec::from_iter(ranges.iter().flat_map(|it| self.expected.digest(*it)));
        (self.sent, self.awaited) = (ranges, Awaited::Digests);
        SetMessage::Digests(digests.into())
    }

    fn compare(&mut self, digests: &[u8]) -> Result<Next, Violation> {
        let (digests, rest) = digests.as_chunks::<16>();
        let ranges = self.requested.take().unwrap_or_else(|| {
            self.peer_is_host = digests.len() == 1;
            let ours = std::mem::take(&mut self.ours);
            self.set_ours(ours);
            lists(self.peer_is_host)
        });
        if !rest.is_empty() || digests.len() != ranges.len() {
            return Err(Violation);
        }
        let (mut split, nothing) = (Vec::new(), digest_of(&[]));
        for (range, digest) in ranges.into_iter().zip(digests.iter().copied()) {
            let is_large = self.ours.sets(range).len() > LISTED_MAX && range.can_split();
            let may_split = is_large && digest != nothing && split.len() < SPLITS_MAX;
            if may_split && self.ours.digest(range) != digest {
                split.push(range);
            } else {
                self.digests.push((range, digest));
            }
        }
        self.requested = Some(split.iter().flat_map(|range| range.parts()).collect());
        self.awaited = Awaited::Split;
        Ok(Next::Send(SetMessage::Split(split)))
    }

    fn split(&mut self, ranges: &[SetRange]) -> Result<Next, Violation> {
        let is_valid = |it: &SetRange| it.can_split() && self.sent.binary_search(it).is_ok();
        let is_ascending = ranges.is_sorted_by(|a, b| a < b);
        if ranges.len() > SPLITS_MAX || !is_ascending || !ranges.iter().all(is_valid) {
            return Err(Violation);
        }
        if ranges.is_empty() && self.requested.as_ref().is_none_or(Vec::is_empty) {
            self.awaited = Awaited::List;
            return Ok(Next::Finish);
        }
        Ok(Next::Send(self.send_digests(ranges.iter().flat_map(|it| it.parts()).collect())))
    }

    /// A host ignores names beyond its limit, and then merely offers those sets.
    fn add_named(&mut self, held: Vec<Cid>, known: Vec<Cid>) -> Next {
        for (list, sets) in [(&mut self.named.held, held), (&mut self.named.known, known)] {
            let limit = if self.is_host { KEPT_MAX.saturating_sub(list.len()) } else { usize::MAX };
            list.extend(sets.into_iter().take(limit));
        }
        self.awaited = Awaited::Hello;
        Next::Wait
    }
}

/// The lists that a device asks about.
fn lists(is_host: bool) -> Vec<SetRange> {
    if is_host { vec![SetRange::KNOWN] } else { vec![SetRange::KNOWN, SetRange::HELD] }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_block::Codec;

    fn sets(numbers: impl Iterator<Item = u32>) -> Vec<Cid> {
        let sets = numbers.map(|n| Cid::of(Codec::DagCbor, &n.to_be_bytes()));
        Vec::from_iter(BTreeSet::from_iter(sets))
    }

    fn start(ours: &SetLists, expected: &SetLists) -> (Comparison, SetMessage) {
        Comparison::start(ours.clone(), expected.clone(), false, true)
    }

    /// What an empty device that expects `expected` learns of one whose sets change from `before`
    /// to `after` during the comparison.
    fn learn(expected: &SetLists, before: &SetLists, after: &SetLists) -> ReportedSets {
        let empty = SetLists::default();
        let ((mut a, mut to_b), (mut b, mut to_a)) =
            (start(&empty, expected), start(before, &empty));
        loop {
            match (a.step(to_a).unwrap(), b.step(to_b).unwrap()) {
                (Next::Send(from_a), Next::Send(from_b)) => (to_b, to_a) = (from_a, from_b),
                (Next::Finish, Next::Finish) => break,
                other => panic!("the two sides are out of step: {other:?}"),
            }
        }
        for message in b.differences([after.clone(), empty], true) {
            assert_eq!(a.step(message), Ok(Next::Wait));
        }
        a.into_report().unwrap()
    }

    #[test]
    fn the_report_is_exact_whatever_was_expected_and_whatever_changed_meanwhile() {
        let lists = |held, known| SetLists { held: sets(held), known: sets(known) };
        let all = [
            lists(0..0, 0..0),
            lists(0..900, 0..1_000),
            lists(1..902, 0..1_001),
            lists(500..1_500, 400..1_500),
            lists(0..3, 0..2_000),
        ];
        for (at, expected) in all.iter().enumerate() {
            for (step, after) in all.iter().enumerate() {
                let report = learn(expected, &all[(at + step) % all.len()], after);
                let mut held = [report.confirmed, report.named].concat();
                held.sort();
                let declined = after.known.iter().filter(|set| held.binary_search(set).is_err());
                assert_eq!(report.declined, Vec::from_iter(declined.copied()));
                assert_eq!(held, after.held);
            }
        }
    }

    #[test]
    fn a_list_that_exceeds_one_message_arrives_whole() {
        let many = SetLists { held: Vec::new(), known: sets(0..=NAMES_MAX as u32) };
        assert_eq!(learn(&SetLists::default(), &many, &many).declined, many.known);
    }

    #[test]
    fn messages_out_of_turn_or_about_other_ranges_are_violations() {
        let digests = |bytes| SetMessage::Digests(vec![0; bytes].into());
        let last = |messages: &[SetMessage]| {
            let mut side = start(&SetLists::default(), &SetLists::default()).0;
            Vec::from_iter(messages.iter().map(|it| side.step(it.clone()).is_ok()))
        };
        let list = SetMessage::List { ranges: Vec::new(), held: Vec::new(), known: Vec::new() };
        for first in [digests(0), digests(17), digests(48), SetMessage::Split(Vec::new()), list] {
            assert_eq!(last(&[first]), [false]);
        }
        for ranges in [Vec::from_iter(SetRange::HELD.parts()), vec![SetRange::HELD; 2]] {
            assert_eq!(last(&[digests(32), SetMessage::Split(ranges)]), [true, false]);
        }
    }
}
