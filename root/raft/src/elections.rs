//! When this voter calls no elections: it cannot win, and would disturb who can.
//!
//! A voter that missed a change of the group asks for votes of those who have left, and raises its
//! term with every try. openraft 0.9 has no pre-vote, so whoever could win hears of the higher term
//! and begins anew, somewhat slower than the other one tries: nobody ever leads. So a voter that is
//! asked for its vote by somebody with a newer log makes way for a while. Then it may try as long,
//! whoever asks: a liar silences it half of the time at most.
//!
//! And when a leader gives up its lead: openraft never takes back how far a voter followed it.
//! Where a disk was put back to an older copy, that voter is heard again in the next lead only.
//!
//! Voters that are to leave call no elections of their own accord. But those that stay may not know
//! from their logs that they vote, or with whom: so who hears of no leader for long rouses them.
//!
//! Five voters may each reach the cloud peer and no other. Those four neither lead nor try to:
//! their heartbeats and ever higher terms would keep the one that can win from doing so.
//!
//! Of three, the one that misses the leader does reach a majority, and is refused by it for as long
//! as that one leads. Each try costs its disk a vote, so it tries ever more seldom.

use crate::LogAt;

/// A lead is given up once in so many times as long as a voter makes way.
const GIVEN_UP_EVERY: u64 = 20;

/// For how many times as long as a voter makes way it may lead although it is not to.
const NEEDED_TIMES: u64 = 4;

/// So many elections in a row may meet a voter that follows another, as after each leader's death.
const IN_VAIN_FREE: u32 = 3;

/// How often the rest after further ones doubles: to some five minutes.
const REST_DOUBLINGS_MAX: u32 = 5;

/// Elections in a row that met a voter which follows another.
#[derive(Clone, Copy, Debug, Default)]
struct InVain {
    count: u32,
    /// The term of the last one.
    term: u64,
    rests_until_ms: u64,
}

/// Whether to call elections.
#[derive(Debug)]
pub(crate) struct Elections {
    /// Whether this device may lead at all.
    pub(crate) allowed: bool,
    /// Whether it reaches no majority of the voters.
    pub(crate) is_outnumbered: bool,
    /// Whether all voters of the group are to leave it: one of them must bring the others in.
    pub(crate) all_leave: bool,
    /// When it made way for the last time.
    since_ms: Option<u64>,
    /// When it gave up its lead for a voter that had forgotten.
    gave_up_ms: Option<u64>,
    /// When it refused a vote to somebody with an older log.
    refused_ms: Option<u64>,
    /// When it last knew that somebody leads, or roused the others.
    led_ms: u64,
    in_vain: InVain,
}

impl Elections {
    pub(crate) fn new() -> Self {
        Self {
            allowed: true,
            is_outnumbered: false,
            all_leave: false,
            since_ms: None,
            gave_up_ms: None,
            refused_ms: None,
            led_ms: 0,
            in_vain: InVain::default(),
        }
    }

    /// Somebody with a log up to `theirs` asks for a vote. Making way takes `long_ms`.
    pub(crate) fn asked(
        &mut self,
        now_ms: u64,
        long_ms: u64,
        theirs: Option<LogAt>,
        ours: Option<LogAt>,
    ) {
        // Whoever asks follows nobody.
        self.in_vain = InVain::default();
        let had_its_turn = self.since_ms.is_none_or(|since| now_ms >= since + 2 * long_ms);
        if theirs > ours && had_its_turn {
            self.since_ms = Some(now_ms);
        }
        if theirs < ours {
            self.refused_ms = Some(now_ms);
        }
    }

    /// A voter refused its vote in this term, for it follows a leader.
    pub(crate) fn met_follower(&mut self, now_ms: u64, long_ms: u64, term: u64) {
        if term > self.in_vain.term {
            let count = self.in_vain.count.saturating_add(1);
            let doublings = count.checked_sub(IN_VAIN_FREE + 1);
            let rest_ms = doublings.map_or(0, |times| long_ms << times.min(REST_DOUBLINGS_MAX));
            self.in_vain = InVain { count, term, rests_until_ms: now_ms + rest_ms };
        }
    }

    /// A voter lacks what it had in this lead: whether to give that up now. Seldom, for a liar
    /// could say so all the time.
    pub(crate) fn gives_up(&mut self, now_ms: u64, long_ms: u64) -> bool {
        let is_due = self.gave_up_ms.is_none_or(|at| now_ms >= at + GIVEN_UP_EVERY * long_ms);
        if is_due {
            self.gave_up_ms = Some(now_ms);
        }
        is_due
    }

    /// It gives its lead up for another voter, and makes way: that one waits for a lease to end
    /// before it tries, and would come too late each time.
    pub(crate) fn hands_over(&mut self, now_ms: u64) {
        self.since_ms = Some(now_ms);
    }

    /// Somebody leads.
    pub(crate) fn led(&mut self, now_ms: u64) {
        self.led_ms = now_ms;
        self.in_vain = InVain::default();
    }

    /// Whether it is time to rouse those that leave: once in `long_ms` without a leader.
    pub(crate) fn rouses(&mut self, now_ms: u64, long_ms: u64) -> bool {
        let is_due = self.allowed && now_ms >= self.led_ms + long_ms;
        if is_due {
            self.led_ms = now_ms;
        }
        is_due
    }

    /// Whether this voter may call an election now. One that is not to lead does all the same where
    /// it had to refuse another: if its vote is needed, nobody else can win, and whoever follows it
    /// has its log, and may lead next.
    pub(crate) fn open(&self, now_ms: u64, long_ms: u64) -> bool {
        let is_needed = self.refused_ms.is_some_and(|at| now_ms < at + NEEDED_TIMES * long_ms);
        let has_its_turn = self.since_ms.is_none_or(|since| now_ms >= since + long_ms);
        let may_win = !self.is_outnumbered && now_ms >= self.in_vain.rests_until_ms;
        (self.allowed || self.all_leave || is_needed) && has_its_turn && may_win
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::at;

    #[test]
    fn whoever_has_the_older_log_makes_way_and_has_its_turn_later() {
        let mut elections = Elections::new();
        let (old, new) = (Some(at(3, 7)), Some(at(4, 2)));
        elections.asked(100, 10, old, new);
        assert!(elections.open(100, 10), "it has nothing to make way for");
        elections.asked(100, 10, new, old);
        assert!(!elections.open(109, 10) && elections.open(110, 10));
        elections.asked(115, 10, new, old);
        assert!(elections.open(115, 10), "it is its turn");
        elections.asked(120, 10, new, old);
        assert!(!elections.open(120, 10));
        elections.allowed = false;
        assert!(!elections.open(1_000, 10));
        elections.asked(1_000, 10, old, new);
        assert!(elections.open(1_000, 10), "nobody else can win");
        assert!(!elections.open(1_040, 10));
        elections.all_leave = true;
        assert!(elections.open(1_040, 10), "nobody else would try");
    }

    #[test]
    fn those_that_leave_are_roused_by_one_that_stays_while_nobody_leads() {
        let mut elections = Elections::new();
        elections.led(100);
        assert!(!elections.rouses(109, 10) && elections.rouses(110, 10));
        assert!(!elections.rouses(119, 10) && elections.rouses(120, 10));
        elections.allowed = false;
        assert!(!elections.rouses(1_000, 10), "two that leave would keep each other awake");
    }

    #[test]
    fn whoever_hands_its_lead_over_does_not_take_it_back_at_once_though_it_is_roused() {
        let mut elections = Elections { allowed: false, ..Elections::new() };
        elections.hands_over(100);
        elections.asked(101, 10, None, Some(at(3, 7)));
        assert!(!elections.open(109, 10) && elections.open(110, 10));
    }

    #[test]
    fn who_meets_only_followers_of_another_rests_until_one_of_them_asks() {
        let mut elections = Elections::new();
        let mut rest_after = |term| {
            (0..2).for_each(|_| elections.met_follower(0, 10, term));
            (0..).find(|now_ms| elections.open(*now_ms, 10)).unwrap()
        };
        let rests: Vec<u64> = (1..=10).map(&mut rest_after).collect();
        assert_eq!(rests, [0, 0, 0, 10, 20, 40, 80, 160, 320, 320]);
        elections.asked(0, 10, None, None);
        assert!(elections.open(0, 10));
    }

    #[test]
    fn a_lead_is_seldom_given_up_for_the_forgetful() {
        let mut elections = Elections::new();
        assert!(elections.gives_up(100, 10) && !elections.gives_up(299, 10));
        assert!(elections.gives_up(300, 10));
    }
}
