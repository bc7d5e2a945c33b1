//! The rules that stand between peers and openraft.
//!
//! openraft believes whatever it is told: one forged message with term `u64::MAX` stops a group for
//! good. So nothing reaches it that breaks a rule here. Each rule is one small pure function and
//! one variant of [`GuardError`]; `docs/decision/consensus.md` says why each exists. Applying them
//! in order is left to `serve` (requests) and `client` (replies).

use crate::bounds::{
    BODIES_PER_ENTRY_MAX, BODIES_PER_REQUEST_MAX, ENTRIES_PER_REQUEST_MAX, INDEX_MAX,
    TERM_JUMP_MAX, TERM_MAX,
};
use crate::raft_log::RaftLog;
use crate::voters::Voters;
use crate::wire::{Append, WireError};
use crate::{Ballot, LogAt, NodeId, Payload, RaftBase, RaftEntry};
use rhizome_cluster::CertificateError;
use rhizome_identity::{DeviceId, IdentityId};
use rhizome_log::{ChainPosition, Position};

/// Which rule a message broke.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum GuardError {
    /// The peer sends more than it may.
    #[error("peer exceeded its rate limit")]
    Rate,
    /// Not an envelope.
    #[error("malformed message envelope")]
    Wire {
        /// What is wrong with it.
        source: WireError,
    },
    /// The control log gives the sender no vote.
    #[error("sender is not a voter in this generation")]
    Sender,
    /// It is about another identity.
    #[error("message is for another identity")]
    Identity,
    /// It is of another generation than ours.
    #[error("message is for generation {found}; the current generation is {ours}")]
    Generation {
        /// Its generation.
        found: u64,
        /// Ours.
        ours: u64,
    },
    /// It speaks for another node than its sender.
    #[error("message claims to be from node {claimed} but was sent by {sender}")]
    Claim {
        /// The node it names.
        claimed: NodeId,
        /// The sender's.
        sender: NodeId,
    },
    /// A leader's message with a candidate's ballot, or the reverse.
    #[error("ballot does not match the message")]
    Ballot,
    /// The term is out of reach.
    #[error("term {found} is too far from {ours}")]
    Term {
        /// Its term.
        found: u64,
        /// Ours.
        ours: u64,
    },
    /// More entries or bodies than the bound.
    #[error("batch of {entries} entries with {bodies} bodies is out of bounds")]
    Size {
        /// Entries.
        entries: usize,
        /// Bodies in them.
        bodies: usize,
    },
    /// The entries do not follow each other, or name leaders that cannot have written them.
    #[error("entry {index} does not follow the one before it")]
    Sequence {
        /// Its Raft index.
        index: u64,
    },
    /// Certified entries would be replaced.
    #[error("entry {index} is certified and would be replaced")]
    Rewrite {
        /// Its Raft index.
        index: u64,
    },
    /// The sender's order does not extend ours although its log does.
    #[error("sender's order diverges from the local order at {at:?}")]
    Chain {
        /// Where.
        at: Position,
    },
    /// The certificate proves nothing.
    #[error("message has an invalid certificate")]
    Certificate {
        /// Why.
        source: CertificateError,
    },
    /// Two orders were certified: somebody told two stories.
    #[error("conflicting orders are certified at {at:?}")]
    Contradiction {
        /// Where.
        at: Position,
    },
    /// The control log knows no such membership.
    #[error("membership does not match the control log")]
    Members,
    /// The snapshot position is not needed, or not believable.
    #[error("invalid snapshot position")]
    Base,
    /// The answer does not fit the question.
    #[error("response does not match the request")]
    Answer,
}

/// The sender has a vote, or is about to: then this is its node.
pub(crate) fn sender(voters: &Voters, from: &DeviceId) -> Result<NodeId, GuardError> {
    voters.node_of(from).ok_or(GuardError::Sender)
}

/// Same identity.
pub(crate) fn identity(ours: &IdentityId, found: &IdentityId) -> Result<(), GuardError> {
    if ours == found { Ok(()) } else { Err(GuardError::Identity) }
}

/// Same generation. The caller answers an older one with ours.
pub(crate) fn generation(ours: u64, found: u64) -> Result<(), GuardError> {
    if ours == found { Ok(()) } else { Err(GuardError::Generation { found, ours }) }
}

/// The node named in the message is its sender.
pub(crate) fn claim(sender: NodeId, ballot: &Ballot) -> Result<(), GuardError> {
    let claimed = ballot.node;
    if claimed == sender { Ok(()) } else { Err(GuardError::Claim { claimed, sender }) }
}

/// Leaders send granted ballots, candidates send others. A granted ballot in a vote request would
/// make openraft follow a leader nobody elected.
pub(crate) fn ballot(ballot: &Ballot, by_leader: bool) -> Result<(), GuardError> {
    if ballot.granted == by_leader { Ok(()) } else { Err(GuardError::Ballot) }
}

/// The term is within reach of ours.
pub(crate) fn term(ours: u64, found: u64) -> Result<(), GuardError> {
    if found <= TERM_MAX && found <= ours.saturating_add(TERM_JUMP_MAX) {
        Ok(())
    } else {
        Err(GuardError::Term { found, ours })
    }
}

/// A place in a log that a message of this ballot can name.
pub(crate) fn place(ballot: &Ballot, at: Option<&LogAt>) -> Result<(), GuardError> {
    let sound = |at: &LogAt| at.leader() <= (ballot.term, ballot.node) && at.index < INDEX_MAX;
    match at {
        Some(at) if !sound(at) => Err(GuardError::Sequence { index: at.index }),
        _ => Ok(()),
    }
}

/// No more entries and bodies than a leader of ours sends, and no empty batch.
pub(crate) fn size(entries: &[RaftEntry]) -> Result<(), GuardError> {
    let count = |entry: &RaftEntry| entry.payload.bodies().len();
    let bodies = entries.iter().map(count).sum();
    let fits = |entry: &RaftEntry| match &entry.payload {
        Payload::Bodies(batch) => (1..=BODIES_PER_ENTRY_MAX).contains(&batch.0.len()),
        Payload::Blank | Payload::Members(_) => true,
    };
    if entries.len() <= ENTRIES_PER_REQUEST_MAX
        && bodies <= BODIES_PER_REQUEST_MAX
        && entries.iter().all(fits)
    {
        Ok(())
    } else {
        Err(GuardError::Size { entries: entries.len(), bodies })
    }
}

/// Entries follow `prev` and each other without holes, and no leader wrote before an earlier one.
pub(crate) fn sequence(append: &Append) -> Result<(), GuardError> {
    place(&append.ballot, append.prev.as_ref())?;
    let mut before = append.prev;
    for entry in &append.entries {
        let at = entry.at;
        let index = before.map_or(0, |before| before.index + 1);
        let follows = before.is_none_or(|before| before.leader() <= at.leader());
        if at.index != index || !follows {
            return Err(GuardError::Sequence { index: at.index });
        }
        place(&append.ballot, Some(&at))?;
        before = Some(at);
    }
    Ok(())
}

/// What an append does to the certified part of our log.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Fate {
    /// It stays as it is.
    Stays,
    /// It follows an entry that is not ours: the leader has to go back further. openraft would cut
    /// its log there before it says so.
    Missed,
    /// Other entries place the same bodies at the same positions. An earlier leader had placed
    /// them, too, and its entries are here; no majority has them, and the certificate is about the
    /// new.
    PlacedAgain,
}

/// What is certified here.
pub(crate) struct Certified {
    /// The last entry.
    pub(crate) at: LogAt,
    /// The order there.
    pub(crate) end: ChainPosition,
    /// openraft was told that everything below this index is committed, and replaces nothing there.
    pub(crate) committed_below: u64,
}

/// Nothing certified is cut off or placed otherwise: openraft would cut its log wherever a leader
/// says so.
pub(crate) fn keeps_certified(
    raft_log: &RaftLog,
    certified: Option<&Certified>,
    prev: Option<LogAt>,
    entries: &[RaftEntry],
) -> Result<Fate, GuardError> {
    let Some(certified) = certified else { return Ok(Fate::Stays) };
    let differs = |at: &LogAt| match raft_log.get(at.index) {
        Some(held) => held.entry.at != *at,
        None => at.leader() > certified.at.leader(),
    };
    let replaces = |at: &LogAt| at.index <= certified.at.index && differs(at);
    if let Some(at) = prev.filter(replaces) {
        let rewrite = GuardError::Rewrite { index: at.index };
        return raft_log.get(at.index).map(|_| Fate::Missed).ok_or(rewrite);
    }
    let Some(first) = entries.iter().position(|entry| replaces(&entry.at)) else {
        return Ok(Fate::Stays);
    };
    let (common, fresh) = entries.split_at(first);
    let before = common.last().map(|entry| entry.at).or(prev);
    let index = before.map_or(0, |before| before.index + 1);
    if index >= certified.committed_below && places_again(raft_log, certified, before, fresh) {
        Ok(Fate::PlacedAgain)
    } else {
        Err(GuardError::Rewrite { index })
    }
}

/// Whether the order after `before` comes to the certified end by these entries, too.
fn places_again(
    raft_log: &RaftLog,
    certified: &Certified,
    before: Option<LogAt>,
    entries: &[RaftEntry],
) -> bool {
    let Some(mut end) = raft_log.end_at(before) else { return false };
    entries.iter().any(|entry| {
        end = raft_log.after(end, &entry.payload);
        end == certified.end
    })
}

/// Where logs agree, orders agree: the sender's order after `prev` is ours, and entries we have
/// already carry the same.
pub(crate) fn extends(raft_log: &RaftLog, append: &Append) -> Result<(), GuardError> {
    if let Some(end) = raft_log.end_at(append.prev)
        && end != append.chain
    {
        return Err(GuardError::Chain { at: end.into() });
    }
    for entry in &append.entries {
        if let Some(held) = raft_log.get(entry.at.index)
            && held.entry.at == entry.at
            && held.entry.payload != entry.payload
        {
            return Err(GuardError::Chain { at: held.end.into() });
        }
    }
    Ok(())
}

/// What openraft is told to be committed: no more than what is certified here, and where the logs
/// have `agreed`. Of what a leader says only the index counts: places compare by their terms first.
pub(crate) fn cap_commit(
    raft_log: &RaftLog,
    commit: Option<LogAt>,
    [certified, agreed]: [Option<LogAt>; 2],
) -> Option<LogAt> {
    let most = std::cmp::min_by_key(certified?, agreed?, |at| at.index);
    match commit?.index {
        index if index >= most.index => Some(most),
        index => raft_log.get(index).map(|held| held.entry.at),
    }
}

/// How many leading entries carry only memberships that the control log names. The rest waits, like
/// entries whose bytes are missing: the control record that names the new set may be on its way.
pub(crate) fn known_members(voters: &Voters, entries: &[RaftEntry]) -> usize {
    let unknown = |entry: &RaftEntry| match &entry.payload {
        Payload::Members(members) => !voters.knows(members),
        Payload::Blank | Payload::Bodies(_) => false,
    };
    entries.iter().position(unknown).unwrap_or(entries.len())
}

/// A snapshot position is taken only when our log does not reach it, when its membership is known,
/// and when it is possible at all.
pub(crate) fn base(
    raft_log: &RaftLog,
    voters: &Voters,
    ballot: &Ballot,
    base: &RaftBase,
) -> Result<(), GuardError> {
    place(ballot, Some(&base.last))?;
    place(ballot, Some(&base.members_at))?;
    if !voters.knows(&base.members) {
        return Err(GuardError::Members);
    }
    // Each Raft entry places a bounded number of bodies.
    let most = base.last.index.saturating_add(1).saturating_mul(BODIES_PER_ENTRY_MAX as u64);
    let placed = base.end.i.saturating_sub(raft_log.order_floor());
    let needed = base.last.index >= raft_log.next() && base.end.i >= raft_log.end().i;
    if base.members_at > base.last || placed > most || !needed {
        return Err(GuardError::Base);
    }
    Ok(())
}

/// A ballot that a reply of `from` claims to be higher: it names a node we know, and is stripped of
/// the grant, because only that leader itself may say that it leads.
///
/// A term out of reach is approached, a jump with each reply: somebody may have driven an honest
/// voter there.
pub(crate) fn outvoted(
    voters: &Voters,
    (ours, from): (&Ballot, NodeId),
    found: Ballot,
) -> Result<Ballot, GuardError> {
    term(TERM_MAX, found.term)?;
    if voters.device_of(&found.node).is_none() {
        return Err(GuardError::Sender);
    }
    if (found.term, found.node) <= (ours.term, ours.node) {
        return Err(GuardError::Answer);
    }
    // Told of a ballot of its own, openraft neither leads any more nor lets another.
    let node = if found.node == ours.node { from } else { found.node };
    Ok(Ballot { term: found.term.min(ours.term + TERM_JUMP_MAX), node, granted: false })
}

/// Whether this log has all that a base stands for: the answer to it was lost.
pub(crate) fn has_base(raft_log: &RaftLog, base: &RaftBase) -> bool {
    raft_log.end_at(Some(base.last)) == Some(base.end)
}

/// The place a follower says it matches is one we sent.
pub(crate) fn matched(sent: &[Option<LogAt>], found: Option<LogAt>) -> Result<(), GuardError> {
    if sent.contains(&found) { Ok(()) } else { Err(GuardError::Answer) }
}

/// A voter that matched an entry in this term and has it no more has lost its memory, or lies:
/// openraft would panic.
pub(crate) fn conflict(prev: Option<LogAt>, matched: Option<LogAt>) -> Result<(), GuardError> {
    if prev > matched { Ok(()) } else { Err(GuardError::Answer) }
}

/// An acknowledgement in a reply is about this generation and our own chain. Its signature is
/// checked when it counts.
pub(crate) fn acknowledges(raft_log: &RaftLog, seen: &ChainPosition) -> Result<LogAt, GuardError> {
    match raft_log.at_order(seen.i) {
        Some((at, end)) if end == *seen => Ok(at),
        Some(_) => Err(GuardError::Chain { at: (*seen).into() }),
        None => Err(GuardError::Answer),
    }
}

#[cfg(test)]
mod tests;
