//! Who brings which log here, so that news known to several peers is sent by one of them.
//!
//! Each side of a link keeps a part of it: the session knows which logs the peer gets from somebody
//! else (`rhizome_log::session`), this file knows from whom this replica gets each log, tells the
//! others that they need not send it, and asks them again once it is needed.
//!
//! An author that is connected brings its own log, always: replicas that each wait for what the
//! other brings would wait forever. Without the author a head that another peer tells of is wanted
//! at once, for the same reason.

use crate::peers::Peer;
use crate::{Effect, Io, Logs, Message, Peers, Result, Transfers};
use rhizome_block::Gather;
use rhizome_identity::DeviceId;
use rhizome_log::{Head, LogId};
use std::collections::BTreeSet;

impl Peers {
    /// Notes that `from` sent new events of a log.
    pub(crate) fn note_log_source(&mut self, from: DeviceId, log: LogId) {
        // Events that were in flight when the peer was told to stop do not make it a source again.
        let stops = self.peers.get(&from).is_some_and(|peer| peer.enough.contains(&log));
        if !stops || !self.has_other_source(&log, &from) {
            self.log_sources.insert(log, from);
        }
    }

    /// Whether a different peer is the source of a log.
    fn has_other_source(&self, log: &LogId, other_than: &DeviceId) -> bool {
        // Its hello may still wait for the end of the batch that enrolled it.
        if *other_than == log.author || self.author_is_connected(log) {
            return *other_than != log.author;
        }
        let source = self.log_sources.get(log).filter(|source| *source != other_than);
        let peer = source.and_then(|source| self.peers.get(source));
        peer.is_some_and(|peer| peer.greeted && !peer.is_stalled && !peer.enough.contains(log))
    }

    /// Whether a peer has more of a log than this replica and the log's source, which may be behind
    /// or restored from a backup. If told to stop, the peer would never be asked for the rest.
    fn is_ahead_of_source(&self, logs: &Logs, log: &LogId, device: &DeviceId) -> bool {
        let theirs = |device| self.peers.get(device).map_or(0, |peer| peer.session.theirs(log));
        let author = self.author_is_connected(log).then_some(&log.author);
        let bringer = author.or(self.log_sources.get(log));
        theirs(device) > bringer.map_or(0, theirs).max(logs.held(log))
    }

    /// Whether the author of a log is connected.
    fn author_is_connected(&self, log: &LogId) -> bool {
        self.peers.get(&log.author).is_some_and(|peer| peer.greeted && !peer.is_stalled)
    }

    /// Whether a run that ends at `head` has nothing new. Its sender is told to stop, unless it is
    /// the log's source.
    pub(crate) fn has_already(
        &mut self,
        logs: &Logs,
        io: &mut Io,
        from: DeviceId,
        log: LogId,
        head: Head,
    ) -> Result<bool> {
        // A different event with that sequence number is a fork, and must be examined.
        if head.seq > logs.held(&log) || logs.event_id(io.access, &log, head.seq)? != Some(head.id)
        {
            return Ok(false);
        }
        if logs.lacks_signature(&log, head) {
            return Ok(false);
        }
        let signed = logs.signed(&log);
        let brought = self.has_other_source(&log, &from)
            && !self.is_ahead_of_source(logs, &log, &from)
            && !self.active_backlogs().any(|active| active == log);
        if let Some(peer) = self.peers.get_mut(&from) {
            if brought && peer.enough.insert(log) {
                io.send(from, Message::Enough { log });
            }
            // Nothing is sent before what is staged is durable.
            let heads = vec![(log, signed)];
            io.send(from, Message::Heads { heads });
        }
        Ok(true)
    }

    /// Handles new heads from a peer that was told to stop sending some logs.
    pub(crate) fn request_unsourced(
        &mut self,
        logs: &Logs,
        from: DeviceId,
        heads: &[(LogId, u64)],
        effects: &mut Vec<Effect>,
    ) {
        for (log, seq) in heads {
            let held = logs.held(log);
            if *seq <= held {
                continue;
            }
            let brought = self.author_is_connected(log);
            let Some(peer) = self.peers.get_mut(&from) else { return };
            if !peer.enough.contains(log) {
                continue;
            }
            let before = peer.promised.insert(*log, *seq);
            if !brought || before.is_some_and(|before| before > held) {
                effects.push(want(peer, from, *log, held));
            }
        }
    }

    /// Treats a peer as disconnected until its next message.
    pub(crate) fn note_stalled(
        &mut self,
        logs: &Logs,
        transfers: &mut Transfers,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) {
        if let Some(peer) = self.peers.get_mut(&device) {
            peer.is_stalled = true;
            self.want_from_others(logs, device, effects);
            transfers.doubt_holder(self, &device, effects);
        }
    }

    /// Requests the logs of a disconnected source from another peer that has more of them.
    pub(crate) fn want_from_others(
        &mut self,
        logs: &Logs,
        gone: DeviceId,
        effects: &mut Vec<Effect>,
    ) {
        let stopped = self.peers.values().flat_map(|peer| peer.enough.iter().copied());
        let orphans: BTreeSet<LogId> = stopped
            .filter(|log| log.author == gone || self.log_sources.get(log) == Some(&gone))
            .gather();
        for log in orphans {
            let held = logs.held(&log);
            let holds_more = |(_, peer): &(&DeviceId, &mut Peer)| {
                !peer.is_stalled && peer.enough.contains(&log) && peer.session.theirs(&log) > held
            };
            if let Some((device, peer)) = self.peers.iter_mut().find(holds_more) {
                effects.push(want(peer, *device, log, held));
            }
        }
    }
}

fn want(peer: &mut Peer, device: DeviceId, log: LogId, after: u64) -> Effect {
    peer.enough.remove(&log);
    peer.promised.remove(&log);
    Effect::Send(device, Message::Want { log, after })
}
