//! The sync session: what to ship to one peer, and when.
//!
//! Each side says which heads it holds durably; each sends what the other lacks, in runs, with a
//! bounded number of events and bytes under way. An announcement of heads is therefore also the
//! acknowledgement that a run is durable there, and a run says as much of its sender. The session
//! needs no quorum and no order, so it works between any two devices over any path. It leaves
//! reading and checking runs to the replica.
//!
//! Whatever is said next waits behind what is under way, a removal too. So the bytes of each log
//! that this device writes are bounded by what the peer has taken in the last seconds. Those of
//! others are bounded only until the peer first responds, which lets it choose one source.
//!
//! Where several peers hold the same news, each would send it. So a peer that got a run from
//! somebody else already says that it has enough of that log; from then on it is only told of new
//! heads, until it wants the log from here again (the eager and lazy links of Plumtree: Leitão,
//! Pereira, Rodrigues, *Epidemic Broadcast Trees*, 2007).

use crate::LogId;
use rhizome_identity::DeviceId;
use std::collections::{BTreeMap, BTreeSet};

/// Most events under way to one peer. Four full runs keep a link busy while the peer writes to
/// disk, and bound what a slow peer makes us hold.
pub const EVENTS_UNDER_WAY_MAX: u64 = 4 * crate::RUN_EVENTS_MAX as u64;

/// So many bytes under way to one peer, and no other run begins, however quick it is.
const BYTES_UNDER_WAY_MAX: usize = 4 * crate::RUN_BYTES_MAX;

/// So many of one log may always be under way: a slow line carries them in seconds.
pub const BYTES_UNDER_WAY_MIN: usize = 256 << 10;

/// After so many milliseconds, what a peer has taken counts half.
const HALF_LIFE_MS: u64 = 2_000;

/// Most logs that a peer is believed to hold beyond as many as are here: it can make up any.
const LOGS_BEYOND_MAX: usize = 1 << 16;

/// What the outside world tells the session.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum SessionInput {
    /// We hold these heads durably and signed; names only logs whose head moved.
    OursMoved(Vec<(LogId, u64)>),
    /// The peer says it holds these heads durably; names only logs whose head moved.
    TheirsMoved(Vec<(LogId, u64)>),
    /// The driver shipped events up to this place after a [`SessionEffect::Ship`].
    Shipped {
        /// The log.
        log: LogId,
        /// Last event of the run that was sent.
        to: u64,
        /// How many bytes its events have.
        bytes: usize,
    },
    /// The peer does not take this log, or not yet.
    Refused(LogId),
    /// The peer gets this log from somebody else.
    Enough(LogId),
    /// The peer wants this log from here, and holds it up to here.
    Wanted {
        /// The log.
        log: LogId,
        /// The last event it holds.
        after: u64,
    },
}

/// What must happen because of it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum SessionEffect {
    /// Tell the peer these heads of ours.
    Announce(Vec<(LogId, u64)>),
    /// Send the peer the run after `after`, ending at a signed head, then report
    /// [`SessionInput::Shipped`].
    Ship {
        /// The log.
        log: LogId,
        /// The peer holds everything up to here.
        after: u64,
    },
}

/// One side of a sync session with one peer.
#[derive(Clone, Debug, Default)]
pub struct Session {
    /// This device, whose logs are paced.
    me: Option<DeviceId>,
    /// Own logs of which the peer may hold another branch, and relayed logs that it responded to.
    unpaced: BTreeSet<LogId>,
    ours: BTreeMap<LogId, u64>,
    theirs: BTreeMap<LogId, u64>,
    shipped: BTreeMap<LogId, u64>,
    /// The runs of it that the peer has not said to hold.
    sent: Vec<Sent>,
    /// The bytes of those that it has lately said to hold, and when they were halved last.
    taken: usize,
    halved_ms: u64,
    /// Logs whose head the peer was not told, neither by an announcement nor by a run.
    untold: BTreeSet<LogId>,
    /// Logs that the peer gets from somebody else.
    lazy: BTreeSet<LogId>,
    /// Logs of which the peer did not take what it was sent last. They wait for news, and take no
    /// room that others need.
    refused: BTreeSet<LogId>,
}

/// A run under way.
#[derive(Clone, Copy, Debug)]
struct Sent {
    log: LogId,
    to: u64,
    bytes: usize,
}

impl Session {
    /// The side of this device.
    #[must_use]
    pub fn of(me: DeviceId) -> Self {
        Self { me: Some(me), ..Self::default() }
    }

    /// Takes one input and returns what must happen because of it, in this order.
    pub fn step(&mut self, input: SessionInput) -> Vec<SessionEffect> {
        let mut repeated = None;
        match input {
            SessionInput::OursMoved(heads) => {
                for (log, seq) in heads {
                    self.refused.remove(&log);
                    self.untold.insert(log);
                    raise(&mut self.ours, log, seq);
                }
            }
            SessionInput::TheirsMoved(heads) => {
                for (log, seq) in heads {
                    self.refused.remove(&log);
                    if self.theirs.len() < self.ours.len() + LOGS_BEYOND_MAX || self.knows(&log) {
                        raise(&mut self.theirs, log, seq);
                    }
                }
            }
            SessionInput::Shipped { log, to, bytes } => {
                if to >= seq_of(&self.ours, &log) {
                    self.untold.remove(&log);
                }
                raise(&mut self.shipped, log, to);
                self.sent.push(Sent { log, to, bytes });
            }
            SessionInput::Refused(log)
            | SessionInput::Enough(log)
            | SessionInput::Wanted { log, .. }
                if !self.knows(&log) => {}
            SessionInput::Refused(log) => {
                self.refused.insert(log);
                self.end_first_window(log);
            }
            SessionInput::Enough(log) => {
                self.lazy.insert(log);
                repeated = self.repeat_head(log);
            }
            SessionInput::Wanted { log, after } => {
                self.lazy.remove(&log);
                self.refused.remove(&log);
                self.shipped.insert(log, after);
                self.end_first_window(log);
                // It may have held another branch of a forked log, and want this one. It answers
                // what both share with its own head, so where they part must be under way by then.
                if after < self.theirs(&log) {
                    self.unpaced.insert(log);
                }
                self.theirs.entry(log).and_modify(|held| *held = after.min(*held));
            }
        }
        self.forget_acknowledged();
        repeated.into_iter().chain(self.announcement()).chain(self.next_run()).collect()
    }

    fn forget_acknowledged(&mut self) {
        let (theirs, shipped) = (&self.theirs, &self.shipped);
        self.sent.retain(|Sent { log, to, bytes }| {
            let is_taken = seq_of(theirs, log) >= *to;
            self.taken = self.taken.saturating_add(if is_taken { *bytes } else { 0 });
            if is_taken && is_relayed(self.me, log) {
                self.unpaced.insert(*log);
            }
            !is_taken && !self.refused.contains(log) && *to <= seq_of(shipped, log)
        });
    }

    /// Gives a relayed log the full window. Returns whether it was still limited.
    fn end_first_window(&mut self, log: LogId) -> bool {
        is_relayed(self.me, &log) && self.unpaced.insert(log)
    }

    /// Announces a head twice if the peer stops a relayed log within its first window. A peer that
    /// cannot time out its other source then requests the rest, which that source may never send.
    fn repeat_head(&mut self, log: LogId) -> Option<SessionEffect> {
        let ours = seq_of(&self.ours, &log);
        let has_more = self.theirs(&log).max(seq_of(&self.shipped, &log)) < ours;
        (self.end_first_window(log) && has_more).then(|| {
            self.untold.insert(log);
            SessionEffect::Announce(vec![(log, ours)])
        })
    }

    /// The peer is heard at this time, in milliseconds by any clock.
    pub fn heard_at(&mut self, now_ms: u64) {
        let halvings = now_ms.abs_diff(self.halved_ms) / HALF_LIFE_MS;
        if halvings > 0 {
            (self.taken, self.halved_ms) = (self.taken >> halvings.min(31), now_ms);
        }
    }

    fn knows(&self, log: &LogId) -> bool {
        self.ours.contains_key(log) || self.theirs.contains_key(log)
    }

    /// Events the peer is known to lack.
    #[must_use]
    pub fn lacking(&self) -> u64 {
        self.ours.iter().map(|(log, ours)| ours.saturating_sub(seq_of(&self.theirs, log))).sum()
    }

    /// What the peer holds of `log`, as far as it said.
    #[must_use]
    pub fn theirs(&self, log: &LogId) -> u64 {
        seq_of(&self.theirs, log)
    }

    /// Everything the peer holds, as far as it said.
    pub fn announced(&self) -> impl Iterator<Item = (&LogId, &u64)> {
        self.theirs.iter()
    }

    /// The heads that no run will tell the peer of. It must hear them all the same: what it sent us
    /// as an acknowledgement, and a leader proposes by them.
    fn announcement(&mut self) -> Option<SessionEffect> {
        let Self { ours, theirs, untold, lazy, .. } = self;
        let has_no_run =
            |log: &LogId| seq_of(theirs, log) >= seq_of(ours, log) || lazy.contains(log);
        let heads = untold.extract_if(.., has_no_run).map(|log| (log, seq_of(ours, &log)));
        let heads: Vec<_> = heads.collect();
        (!heads.is_empty()).then_some(SessionEffect::Announce(heads))
    }

    /// The next run to ship, if the peer lacks one and little enough is under way.
    fn next_run(&self) -> Option<SessionEffect> {
        let bytes = self.bytes_under_way();
        if self.under_way() >= EVENTS_UNDER_WAY_MAX || bytes >= BYTES_UNDER_WAY_MAX {
            return None;
        }
        let has_room = |log: &LogId| {
            let runs = self.sent.iter().filter(|sent| sent.log == *log);
            let earned = if is_relayed(self.me, log) { 0 } else { self.taken };
            let window = earned.saturating_add(BYTES_UNDER_WAY_MIN);
            let is_paced = self.me.is_some() && !self.unpaced.contains(log);
            !is_paced || bytes < window || runs.map(|sent| sent.bytes).sum::<usize>() < window
        };
        let waits = |log: &LogId| self.lazy.contains(log) || self.refused.contains(log);
        self.ours.iter().filter(|(log, _)| !waits(log)).find_map(|(log, ours)| {
            let after = seq_of(&self.theirs, log).max(seq_of(&self.shipped, log));
            (after < *ours && has_room(log)).then_some(SessionEffect::Ship { log: *log, after })
        })
    }

    /// Bytes of the events that were shipped and that the peer has not said to hold.
    #[must_use]
    pub fn bytes_under_way(&self) -> usize {
        self.sent.iter().map(|sent| sent.bytes).sum()
    }

    /// Events shipped that the peer has not said to hold.
    #[must_use]
    pub fn under_way(&self) -> u64 {
        self.shipped
            .iter()
            .filter(|(log, _)| !self.refused.contains(log))
            .map(|(log, shipped)| shipped.saturating_sub(seq_of(&self.theirs, log)))
            .fold(0, u64::saturating_add)
    }
}

fn is_relayed(me: Option<DeviceId>, log: &LogId) -> bool {
    me.is_some_and(|me| me != log.author)
}

fn seq_of(heads: &BTreeMap<LogId, u64>, log: &LogId) -> u64 {
    heads.get(log).copied().unwrap_or(0)
}

fn raise(heads: &mut BTreeMap<LogId, u64>, log: LogId, seq: u64) {
    let head = heads.entry(log).or_default();
    *head = (*head).max(seq);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::LogTag;

    fn log(n: u8) -> LogId {
        LogId { author: DeviceId([n; 32]), tag: LogTag([0; 16]), incarnation: 0 }
    }

    #[test]
    fn made_up_logs_and_heads_fill_nothing_and_overflow_nothing() {
        let mut session = Session::default();
        session.step(SessionInput::OursMoved(vec![(log(1), 5)]));
        session.step(SessionInput::Shipped { log: log(1), to: 5, bytes: 9 });
        let made_up = (0..70_000).map(|incarnation| (LogId { incarnation, ..log(2) }, 1));
        session.step(SessionInput::TheirsMoved(made_up.chain([(log(1), u64::MAX)]).collect()));
        assert_eq!((session.theirs.len(), session.lacking()), (LOGS_BEYOND_MAX + 2, 0));
        session.step(SessionInput::Enough(log(3)));
        assert!(session.lazy.is_empty());
    }

    #[test]
    fn a_peer_that_lacks_events_is_sent_the_missing_run() {
        let mut session = Session::default();
        session.step(SessionInput::TheirsMoved(vec![(log(1), 2)]));
        let effects = session.step(SessionInput::OursMoved(vec![(log(1), 5)]));
        assert!(effects.contains(&SessionEffect::Ship { log: log(1), after: 2 }), "{effects:?}");
        let after = session.step(SessionInput::Shipped { log: log(1), to: 5, bytes: 9 });
        assert!(after.is_empty(), "{after:?}");
        assert_eq!(session.lacking(), 3, "shipped is not held until the peer says so");
        session.step(SessionInput::TheirsMoved(vec![(log(1), 5)]));
        assert_eq!(session.lacking(), 0);
    }

    #[test]
    fn a_received_run_is_acknowledged_by_announcing_its_head() {
        let mut session = Session::default();
        session.step(SessionInput::TheirsMoved(vec![(log(1), 9)]));
        let effects = session.step(SessionInput::OursMoved(vec![(log(1), 9)]));
        assert_eq!(effects, [SessionEffect::Announce(vec![(log(1), 9)])]);
    }

    #[test]
    fn a_run_needs_no_announcement() {
        let mut session = Session::default();
        let effects = session.step(SessionInput::OursMoved(vec![(log(1), 5)]));
        assert_eq!(effects, [SessionEffect::Ship { log: log(1), after: 0 }]);
    }

    #[test]
    fn a_peer_that_has_enough_is_only_told_until_it_wants_more() {
        let mut session = Session::default();
        session.step(SessionInput::OursMoved(vec![(log(1), 5)]));
        session.step(SessionInput::Shipped { log: log(1), to: 5, bytes: 9 });
        session.step(SessionInput::Enough(log(1)));
        let told = session.step(SessionInput::OursMoved(vec![(log(1), 9), (log(2), 1)]));
        let announce = SessionEffect::Announce(vec![(log(1), 9)]);
        assert_eq!(told, [announce, SessionEffect::Ship { log: log(2), after: 0 }]);
        session.step(SessionInput::Shipped { log: log(2), to: 1, bytes: 9 });
        let wanted = session.step(SessionInput::Wanted { log: log(1), after: 7 });
        assert_eq!(wanted, [SessionEffect::Ship { log: log(1), after: 7 }]);
        session.step(SessionInput::Shipped { log: log(1), to: 9, bytes: 9 });
        let next = session.step(SessionInput::OursMoved(vec![(log(1), 10)]));
        assert_eq!(next, [SessionEffect::Ship { log: log(1), after: 9 }]);
    }

    #[test]
    fn a_head_whose_run_is_not_needed_any_more_is_announced() {
        let far = 2 * EVENTS_UNDER_WAY_MAX;
        let elsewhere = SessionInput::TheirsMoved(vec![(log(1), far)]);
        for news in [SessionInput::Enough(log(1)), elsewhere] {
            let mut session = Session::default();
            session.step(SessionInput::OursMoved(vec![(log(1), far)]));
            let full = SessionInput::Shipped { log: log(1), to: EVENTS_UNDER_WAY_MAX, bytes: 9 };
            assert_eq!(session.step(full), []);
            assert_eq!(session.step(news.clone()), [SessionEffect::Announce(vec![(log(1), far)])]);
            assert_eq!(session.step(news), []);
        }
    }

    #[test]
    fn a_slow_peer_has_a_bounded_number_of_events_under_way() {
        let mut session = Session::default();
        session.step(SessionInput::OursMoved(vec![(log(1), 1_000_000)]));
        let mut to = 0;
        for _ in 0..1000 {
            to += crate::RUN_EVENTS_MAX as u64;
            if session.step(SessionInput::Shipped { log: log(1), to, bytes: 9 }).is_empty() {
                break;
            }
        }
        assert_eq!(to, EVENTS_UNDER_WAY_MAX);
        let more = session.step(SessionInput::TheirsMoved(vec![(log(1), to)]));
        assert_eq!(more, [SessionEffect::Ship { log: log(1), after: to }]);
    }

    #[test]
    fn a_peer_has_as_much_under_way_as_it_takes_in_seconds() {
        let run = BYTES_UNDER_WAY_MIN / 2;
        let under_way_at = |ms_a_run: u64| {
            let (mut session, mut to) = (Session::of(log(1).author), 0);
            let mut effects = session.step(SessionInput::OursMoved(vec![(log(1), 10_000)]));
            for held in 1..200 {
                session.heard_at(held * ms_a_run);
                while !effects.is_empty() {
                    to += 1;
                    effects = session.step(SessionInput::Shipped { log: log(1), to, bytes: run });
                }
                effects = session.step(SessionInput::TheirsMoved(vec![(log(1), held)]));
            }
            session.bytes_under_way() / run + 1
        };
        assert_eq!([6_000, 1_000, 10].map(under_way_at), [3, 5, BYTES_UNDER_WAY_MAX / run]);
    }

    #[test]
    fn a_log_whose_run_is_not_acknowledged_holds_no_other_up() {
        let (mut session, other) = (Session::of(log(1).author), LogId { incarnation: 1, ..log(1) });
        session.step(SessionInput::OursMoved(vec![(log(1), 9), (other, 1)]));
        let next = session.step(SessionInput::Shipped { log: log(1), to: 5, bytes: 2 << 20 });
        assert_eq!(next, [SessionEffect::Ship { log: other, after: 0 }]);
    }

    #[test]
    fn a_peer_that_wants_what_it_said_to_hold_is_not_paced() {
        let mut session = Session::of(log(1).author);
        session.step(SessionInput::TheirsMoved(vec![(log(1), 9)]));
        session.step(SessionInput::OursMoved(vec![(log(1), 9)]));
        session.step(SessionInput::Wanted { log: log(1), after: 0 });
        let next = session.step(SessionInput::Shipped { log: log(1), to: 5, bytes: 2 << 20 });
        assert_eq!(next, [SessionEffect::Ship { log: log(1), after: 5 }]);
    }

    #[test]
    fn a_relayed_log_is_paced_until_the_peer_responds() {
        let mut paced = Session::of(log(2).author);
        paced.step(SessionInput::OursMoved(vec![(log(1), 9)]));
        let shipped = |to| SessionInput::Shipped { log: log(1), to, bytes: 2 << 20 };
        let next = |after| [SessionEffect::Ship { log: log(1), after }];
        assert_eq!(paced.step(shipped(5)), []);
        let wanted = SessionInput::Wanted { log: log(1), after: 5 };
        for response in [SessionInput::TheirsMoved(vec![(log(1), 5)]), wanted] {
            let mut session = paced.clone();
            assert_eq!(session.step(response), next(5));
            assert_eq!(session.step(shipped(6)), next(6));
            assert_eq!(session.step(shipped(7)), next(7));
        }
        let head = SessionEffect::Announce(vec![(log(1), 9)]);
        assert_eq!(paced.step(SessionInput::Enough(log(1))), [head.clone(), head]);
        assert_eq!(paced.step(SessionInput::Enough(log(1))), []);
    }

    #[test]
    fn large_events_are_bounded_by_their_bytes() {
        let mut session = Session::default();
        session.step(SessionInput::OursMoved(vec![(log(1), 100)]));
        let ship = |session: &mut Session, to| {
            let bytes = BYTES_UNDER_WAY_MAX / 4;
            session.step(SessionInput::Shipped { log: log(1), to, bytes })
        };
        let next = |after| [SessionEffect::Ship { log: log(1), after }];
        (1..4).for_each(|to| assert_eq!(ship(&mut session, to), next(to)));
        assert_eq!(ship(&mut session, 4), []);
        assert_eq!(session.step(SessionInput::TheirsMoved(vec![(log(1), 1)])), next(4));
        assert_eq!(ship(&mut session, 5), []);
        let elsewhere = session.step(SessionInput::OursMoved(vec![(log(2), 1)]));
        assert_eq!(elsewhere, []);
        let others = [SessionEffect::Ship { log: log(2), after: 0 }];
        assert_eq!(session.step(SessionInput::Refused(log(1))), others);
        // What has to be sent again is not under way any more.
        assert_eq!(session.step(SessionInput::Wanted { log: log(1), after: 2 }), next(2));
    }

    #[test]
    fn news_about_the_past_changes_nothing() {
        let mut session = Session::default();
        session.step(SessionInput::TheirsMoved(vec![(log(1), 7)]));
        session.step(SessionInput::TheirsMoved(vec![(log(1), 3)]));
        assert_eq!(session.theirs(&log(1)), 7);
    }
}
