//! Padding: a log of this device is made as long as a branch of it was that does not stand.
//!
//! An event takes effect behind those that it builds on, which it names by their numbers. Some
//! built on the branch that fell: this device itself in a later incarnation, and whoever had read
//! it. Where the branch that stands is shorter they would wait for ever, and with them all that
//! anybody wrote after seeing them. So the author fills the numbers with events that say nothing.
//!
//! It may have signed those numbers before it was put back, and what it wrote there would fall in
//! turn. So it first hears every other device that is not dormant, all within one run.

use crate::logs::quarantine::read_deps;
use crate::{Access, Forks, Logs, Membership, Peers, Result};
use rhizome_log::LogId;

impl Forks {
    /// Notes the peers that have no more of a log than this device.
    pub(crate) fn note_heard(&mut self, logs: &Logs, peers: &Peers, log: LogId) {
        let held = logs.held(&log);
        let heard =
            peers.iter().filter(|(_, peer)| peer.greeted && peer.session.theirs(&log) <= held);
        self.heard.extend(heard.map(|(device, _)| (log, *device)));
    }

    /// The last event of `log` that a sequenced, waiting event depends on.
    pub(crate) fn awaited(&self, logs: &Logs, access: &Access, log: &LogId) -> Result<u64> {
        let of_app = || logs.of_app(log.tag);
        // Dropped events were seen here or reissued. A dependency beyond them is invented.
        let own = of_app().filter(|one| one.author == log.author && *one != log);
        let written = self.proven_to(log) + own.map(|one| logs.held(one)).sum::<u64>();
        let mut awaited = 0;
        for (other, state) in of_app().filter_map(|one| Some((one, logs.get(one)?))) {
            if state.row.effective < state.row.placed {
                let deps = read_deps(access, other, state.row.effective + 1)?;
                let named = deps.iter().filter(|dep| dep.log == *log && dep.seq <= written);
                awaited = named.map(|dep| dep.seq).fold(awaited, u64::max);
            }
        }
        Ok(awaited)
    }

    /// Whether every active device has reported that it holds no more of `log` than this one.
    pub(crate) fn has_heard_all(&self, members: &Membership, log: &LogId) -> bool {
        let devices = members.state().devices();
        let mut others =
            devices.filter(|(id, one)| *id != log.author && one.is_live() && !one.dormant);
        others.all(|(id, _)| self.heard.contains(&(*log, id)))
    }
}
