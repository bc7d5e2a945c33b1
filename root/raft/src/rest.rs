//! A group to which nothing happens rests: its heartbeats stay off the wire (*quiescence*).
//!
//! openraft knows nothing of it. The leader says in one heartbeat that it rests, and answers its
//! next ones itself. The follower repeats that one to itself, so leases and election timers run as
//! ever, and whenever it leaves off the leader has fallen silent just then.
//!
//! Whatever happens to either ends the rest, and a follower tells its leader so. To whoever writes,
//! a leader that died at rest has thus died just then. Safety does not depend on any of this:
//! Raft's depends on no clock.

use crate::bounds::{ANSWER_HEARTBEATS, CALM_HEARTBEATS, REST_HEARTBEATS};
use crate::wire::Append;
use crate::{Ballot, LogAt};
use rhizome_identity::DeviceId;
use std::time::Duration;

/// What stays the same while nothing happens to a voter.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) struct Circumstances {
    pub(crate) ballot: Ballot,
    pub(crate) last: Option<LogAt>,
    /// See [`crate::Holdings::changes`].
    pub(crate) changes: u64,
}

/// What a follower is to do in place of hearing its leader.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum Turn {
    /// Hear this heartbeat of that leader once more.
    Repeat(DeviceId, Box<Append>),
    /// Ask that leader for real ones.
    Wake(DeviceId),
}

/// The heartbeat with which a leader said that it rests.
#[derive(Debug)]
struct Promise {
    leader: DeviceId,
    heartbeat: Append,
    heard_ms: u64,
    /// Something has happened here since.
    is_stirred: bool,
}

/// Whether one voter rests.
#[derive(Debug)]
pub(crate) struct Rest {
    heartbeat: Duration,
    circumstances: Circumstances,
    /// When something happened last.
    stirred_ms: u64,
    promise: Option<Promise>,
}

impl Rest {
    pub(crate) fn new(heartbeat: Duration) -> Self {
        Self { heartbeat, circumstances: Circumstances::default(), stirred_ms: 0, promise: None }
    }

    fn have_passed(&self, heartbeats: u32, since_ms: u64, now_ms: u64) -> bool {
        Duration::from_millis(now_ms.saturating_sub(since_ms)) >= self.heartbeat * heartbeats
    }

    /// Something has happened.
    pub(crate) fn stir(&mut self, now_ms: u64) {
        self.stirred_ms = now_ms;
        if let Some(promise) = &mut self.promise {
            promise.is_stirred = true;
        }
    }

    /// Looks whether something has.
    pub(crate) fn look(&mut self, now_ms: u64, circumstances: Circumstances) {
        if std::mem::replace(&mut self.circumstances, circumstances) != circumstances {
            self.stir(now_ms);
        }
    }

    /// Whether nothing has for so long that a leader may rest.
    pub(crate) fn is_calm(&self, now_ms: u64) -> bool {
        self.have_passed(CALM_HEARTBEATS, self.stirred_ms, now_ms)
    }

    /// Whether a rest is over that a follower agreed to at `agreed_ms`.
    pub(crate) fn is_over(&self, now_ms: u64, agreed_ms: u64) -> bool {
        self.have_passed(REST_HEARTBEATS, agreed_ms, now_ms)
    }

    /// A follower has taken an append: one with which its leader rests, or any other.
    pub(crate) fn heard(&mut self, now_ms: u64, leader: DeviceId, resting: Option<Append>) {
        let promise =
            |heartbeat| Promise { leader, heartbeat, heard_ms: now_ms, is_stirred: false };
        self.promise = resting.map(promise);
    }

    /// What a follower does at this heartbeat, if its leader rests.
    pub(crate) fn turn(&mut self, now_ms: u64) -> Option<Turn> {
        let promise = self.promise.take()?;
        if promise.is_stirred {
            return Some(Turn::Wake(promise.leader));
        }
        // The leader counts from the answer, and its next word is on its way as long.
        if self.have_passed(REST_HEARTBEATS + ANSWER_HEARTBEATS, promise.heard_ms, now_ms) {
            return None;
        }
        let turn = Turn::Repeat(promise.leader, Box::new(promise.heartbeat.clone()));
        self.promise = Some(promise);
        Some(turn)
    }
}
