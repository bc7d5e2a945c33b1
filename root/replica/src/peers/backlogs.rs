//! Downloads a log's backlog from one peer, while the other holders stand by.
//!
//! The first peer to deliver a full run becomes the source. The others, even the author, get
//! `Enough` before any acknowledgement opens their send windows. They get `Want` as soon as the
//! source finishes, disconnects or times out, and then act as if they had just connected.
//!
//! A source can fail silently, for example on a damaged event, so this needs the driver's timer.

use crate::peers::Peer;
use crate::{Forks, Io, Logs, Message, Peers, Result};
use rhizome_identity::DeviceId;
use rhizome_log::{LogId, Run};

/// The least time between two inputs [`crate::Input::TimerFired`].
pub const TIMER_INTERVAL_MS: u64 = 500;

/// Timer ticks without a delivery before other holders are asked: at least 2 s. Counting ticks
/// keeps a busy or suspended device from blaming its peers.
pub(crate) const IDLE_TICKS_MAX: u32 = 5;

/// How many ticks a backlog waits while its source delivers only those of other logs.
const QUEUED_TICKS_MAX: u32 = 60;

/// A source keeps a backlog for this many ticks, because a close start says nothing about speed.
const TAKEOVER_TICKS_MIN: u32 = 2;

/// A run is full from this many new events or bytes. A trickle does not count as progress.
const FULL_EVENTS: u64 = 256;
const FULL_BYTES: usize = 32 << 10;

/// A log that a peer is the source of.
#[derive(Clone, Debug)]
pub(crate) struct Backlog {
    log: LogId,
    age_ticks: u32,
    /// Ticks since the source's last full run of any backlog.
    idle_ticks: u32,
    /// Ticks since its last full run of this one.
    queued_ticks: u32,
}

impl Backlog {
    /// A backlog that timed out stays open to all holders: each switch can waste a send window.
    const fn is_active(&self) -> bool {
        self.idle_ticks < IDLE_TICKS_MAX && self.queued_ticks < QUEUED_TICKS_MAX
    }
}

/// A log that a peer was told not to send during another peer's [`Backlog`].
#[derive(Clone, Debug)]
pub(crate) struct Standby {
    log: LogId,
    has_sent_run: bool,
}

/// Whether the events of `run` after `held` make a full run.
pub(crate) fn is_full_run(run: &Run, held: u64) -> bool {
    let new = run.signature.head.seq.saturating_sub(held);
    let bodies = run.stretches.iter().flat_map(|stretch| &stretch.bodies).rev();
    new >= FULL_EVENTS
        || bodies.take(new as usize).map(|body| body.len()).sum::<usize>() >= FULL_BYTES
}

impl Peers {
    pub(crate) const fn start_timer(&mut self) {
        self.has_timer = true;
    }

    pub(crate) const fn has_timer(&self) -> bool {
        // A browser has none, so its module omits this code.
        cfg!(not(target_family = "wasm")) && self.has_timer
    }

    /// The logs that are being downloaded from a single source.
    pub(crate) fn active_backlogs(&self) -> impl Iterator<Item = LogId> {
        self.backlogs().filter(|backlog| backlog.is_active()).map(|backlog| backlog.log)
    }

    pub(crate) fn stands_by(&self, device: &DeviceId, log: &LogId) -> bool {
        self.peers.get(device).is_some_and(|peer| peer.standby.iter().any(|it| it.log == *log))
    }

    fn backlogs(&self) -> impl Iterator<Item = &Backlog> {
        self.peers.values().flat_map(|peer| &peer.backlogs)
    }

    /// Notes a received run. It `is_progress` if it was full and accepted.
    pub(crate) fn note_run(&mut self, from: DeviceId, log: LogId, is_progress: bool) {
        if !self.has_timer() {
            return;
        }
        let age_ticks = self.backlogs().find(|it| it.log == log).map(|it| it.age_ticks);
        let Some(peer) = self.peers.get_mut(&from) else { return };
        let standby = peer.standby.iter_mut().find(|it| it.log == log);
        let is_first = standby.is_some_and(|it| !std::mem::replace(&mut it.has_sent_run, true));
        if !is_progress || peer.enough.contains(&log) {
            return;
        }
        // A peer that starts later and overtakes the source with its first run is much faster.
        if age_ticks.is_none_or(|ticks| is_first && ticks >= TAKEOVER_TICKS_MIN) {
            for (device, peer) in &mut self.peers {
                peer.backlogs.retain(|it| it.log != log);
                if *device == from {
                    let new = Backlog { log, age_ticks: 0, idle_ticks: 0, queued_ticks: 0 };
                    peer.backlogs.push(new);
                }
            }
        } else if peer.backlogs.iter().any(|it| it.log == log) {
            for backlog in peer.backlogs.iter_mut().filter(|it| it.is_active()) {
                backlog.idle_ticks = 0;
                if backlog.log == log {
                    backlog.queued_ticks = 0;
                }
            }
        }
    }

    /// Counts a timer tick. A source can time out only while another peer stands by.
    pub(crate) fn tick_backlogs(&mut self) {
        let standby = self.peers.values().flat_map(|peer| &peer.standby);
        let contested: Vec<LogId> = standby.map(|it| it.log).collect();
        for backlog in self.peers.values_mut().flat_map(|peer| &mut peer.backlogs) {
            backlog.age_ticks = backlog.age_ticks.saturating_add(1);
            if contested.contains(&backlog.log) {
                backlog.idle_ticks += 1;
                backlog.queued_ticks += 1;
            }
        }
    }

    pub(crate) fn needs_timer(&self) -> bool {
        self.peers.values().any(|peer| !peer.standby.is_empty())
            || self.backlogs().any(|backlog| backlog.age_ticks < TAKEOVER_TICKS_MIN)
    }

    /// Ends finished backlogs, and tells each peer to stand by or to resume.
    pub(crate) fn review_backlogs(
        &mut self,
        logs: &Logs,
        forks: &Forks,
        io: &mut Io,
    ) -> Result<()> {
        if !self.has_timer() {
            return Ok(());
        }
        for Peer { backlogs, session, is_stalled, .. } in self.peers.values_mut() {
            backlogs.retain(|Backlog { log, .. }| {
                session.theirs(log) > logs.held(log) && !*is_stalled && !forks.is_known(log)
            });
        }
        let active: Vec<LogId> = self.active_backlogs().collect();
        for (device, peer) in self.peers.iter_mut().filter(|(_, peer)| peer.greeted) {
            let Peer { backlogs, standby, session, enough, .. } = peer;
            let has_other_source =
                |log: &LogId| active.contains(log) && backlogs.iter().all(|it| it.log != *log);
            for Standby { log, .. } in standby.extract_if(.., |it| !has_other_source(&it.log)) {
                let after = logs.held(&log);
                if session.theirs(&log) < after {
                    // The peer would otherwise count the events up to `after` as in flight.
                    io.send(*device, Message::Heads { heads: vec![(log, logs.signed(&log))] });
                }
                io.send(*device, Message::Want { log, after });
                // `Want` replaces an earlier request for another branch.
                forks.seek_again(logs, io, *device, log)?;
            }
            for log in active.iter().copied().filter(has_other_source) {
                let is_stopped = enough.contains(&log) || standby.iter().any(|it| it.log == log);
                if !is_stopped && session.theirs(&log) > logs.held(&log) {
                    standby.push(Standby { log, has_sent_run: false });
                    io.send(*device, Message::Enough { log });
                }
            }
        }
        Ok(())
    }
}
