//! What this voter asks others, and how it reads their answers.
//!
//! An answer can be as hostile as a request: openraft would follow any ballot it is answered with,
//! and stop at an answer that makes no sense. So answers pass their own rules before openraft sees
//! them; what breaks one counts as silence.

use crate::bounds::{ANSWER_HEARTBEATS, REPLY_BYTES_MAX, SNAPSHOT_PATIENCE};
use crate::late::UnderWay;
use crate::shared::Shared;
use crate::types::{Types, ballot, log_at, log_id, raft_entry, vote};
use crate::wire::{
    Answer, Append, Appended, BaseCall, ReplyEnvelope, Request, RequestEnvelope, VoteCall,
};
use crate::{Ballot, GuardError, LogAt, NodeId, TransportError, WireError, guard};
use openraft::error::{Fatal, RPCError, RaftError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{Backoff, RPCOption, RaftNetwork, RaftNetworkFactory};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, VoteRequest, VoteResponse,
};
use openraft::{EmptyNode, OptionalSend, Snapshot, Vote};
use rhizome_cluster::Ack;
use rhizome_identity::DeviceId;
use rhizome_log::ChainPosition;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

/// Why a call brought nothing.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CallError {
    /// No answer.
    #[error("voter did not respond")]
    Transport(#[source] TransportError),
    /// Not an answer.
    #[error("voter sent a malformed reply")]
    Wire(#[source] WireError),
    /// The voter will not, or its answer breaks a rule.
    #[error("voter rejected the request: {0}")]
    Refused(String),
    /// This voter leads no more: its log is another leader's by now.
    #[error("this node is no longer the leader")]
    Deposed,
    /// The node is not a voter any more.
    #[error("node {0} is not a voter")]
    Unknown(NodeId),
}

/// Sends an envelope and reads the reply.
pub(crate) async fn call(
    shared: &Shared,
    to: DeviceId,
    envelope: &RequestEnvelope,
    patience: Duration,
) -> Result<ReplyEnvelope, CallError> {
    let bytes = envelope.encode();
    let reply = shared.transport.call(to, bytes, patience).await.map_err(CallError::Transport)?;
    if reply.len() > REPLY_BYTES_MAX {
        let source = WireError::Size { bytes: reply.len(), max: REPLY_BYTES_MAX };
        return Err(CallError::Wire(source));
    }
    let reply = ReplyEnvelope::read(&reply).map_err(CallError::Wire)?;
    match reply.answer {
        Answer::Refused(reason) => Err(CallError::Refused(reason)),
        Answer::Superseded(generation) if generation > shared.generation => {
            // One voter's word is no proof: whoever reads the event asks for the control log.
            let event = crate::RaftEvent::Superseded { from: to, generation };
            shared.remark(event);
            Err(CallError::Refused(format!("the current generation is {generation}")))
        }
        _ => Ok(reply),
    }
}

/// Makes one [`Client`] per voter.
pub(crate) struct Clients {
    pub(crate) shared: Arc<Shared>,
}

impl RaftNetworkFactory<Types> for Clients {
    type Network = Client;

    async fn new_client(&mut self, target: NodeId, _node: &EmptyNode) -> Client {
        let device = self.shared.state().voters.device_of(&target);
        Client {
            shared: Arc::clone(&self.shared),
            node: target,
            device,
            under_way: UnderWay::default(),
        }
    }
}

/// Talks to one voter in openraft's name.
pub(crate) struct Client {
    shared: Arc<Shared>,
    node: NodeId,
    device: Option<DeviceId>,
    under_way: UnderWay,
}

type AppendError = RPCError<NodeId, EmptyNode, RaftError<NodeId>>;

fn unreachable_error(error: &CallError) -> AppendError {
    RPCError::Unreachable(Unreachable::new(error))
}

/// An append on its way, with what its answer may say.
#[derive(Clone)]
pub(crate) struct Sent {
    device: DeviceId,
    pub(crate) ballot: Ballot,
    /// The places the follower may say it matches: the one before the entries, and theirs.
    pub(crate) places: Vec<Option<LogAt>>,
    /// Whether it proposes a rest.
    rests: bool,
}

impl Sent {
    fn of(device: DeviceId, call: &AppendEntriesRequest<Types>, rests: bool) -> Self {
        let entries = call.entries.iter().map(|entry| Some(log_at(&entry.log_id)));
        let places = [call.prev_log_id.as_ref().map(log_at)].into_iter().chain(entries).collect();
        Self { device, ballot: ballot(&call.vote), places, rests }
    }
}

impl Client {
    fn device(&self) -> Result<DeviceId, CallError> {
        self.device.ok_or(CallError::Unknown(self.node))
    }

    /// Whether an append says nothing new to a voter that answered a moment ago, or rests. openraft
    /// sends one to spread each commit index; certificates do that here.
    fn is_idle_talk(&self, asked: &Sent) -> bool {
        let [prev @ Some(_)] = asked.places[..] else { return false };
        let peer = self.shared.state().peers.get(&asked.device).cloned().unwrap_or_default();
        let Some(heard_ms) = peer.heard_ms.filter(|_| peer.matched == prev) else { return false };
        let now_ms = self.shared.now_ms();
        let rests = asked.rests && peer.rests && !self.shared.rest().is_over(now_ms, heard_ms);
        rests || Duration::from_millis(now_ms.saturating_sub(heard_ms)) < self.shared.heartbeat / 2
    }

    /// Whether this leader may rest towards a voter: no answer of it is needed for anything.
    fn may_rest(&self, device: DeviceId) -> bool {
        let is_calm = self.shared.rest().is_calm(self.shared.now_ms());
        is_calm && self.shared.transport.reaches(&device) && self.shared.state().is_idle()
    }

    fn prepare(
        &self,
        &Sent { device, rests, .. }: &Sent,
        call: AppendEntriesRequest<Types>,
    ) -> Result<RequestEnvelope, CallError> {
        let prev = call.prev_log_id.as_ref().map(log_at);
        let ballot = ballot(&call.vote);
        let entries: Vec<_> = call.entries.into_iter().map(raft_entry).collect();
        let mut state = self.shared.state();
        let is_purged = prev.map(|prev| prev.index) <= state.raft_log.purged().map(|at| at.index);
        let chain = match state.raft_log.end_at(prev) {
            Some(chain) => chain,
            // What openraft still sends although it is purged is answered by a base.
            None if is_purged => ChainPosition::default(),
            None => return Err(CallError::Deposed),
        };
        // With entries, it would bypass the pacing of certificates.
        let certificate = Shared::news_for(&mut state, device).filter(|_| entries.is_empty());
        state.peers.entry(device).or_default().rests = false;
        drop(state);
        let commit = call.leader_commit.as_ref().map(log_at);
        let append = Append { ballot, prev, chain, entries, commit };
        // openraft reads entries while the next leader may be replacing them.
        guard::sequence(&append).map_err(|_| CallError::Deposed)?;
        let request = if rests { Request::Rest(append) } else { Request::Append(append) };
        Ok(self.shared.envelope(certificate, request))
    }

    async fn append(
        &mut self,
        call_in: AppendEntriesRequest<Types>,
    ) -> Result<AppendEntriesResponse<NodeId>, CallError> {
        let device = self.device()?;
        let asked = Sent::of(device, &call_in, call_in.entries.is_empty() && self.may_rest(device));
        if self.is_idle_talk(&asked) {
            return Ok(AppendEntriesResponse::Success);
        }
        let last = asked.places.last().copied().flatten();
        let at = match self.under_way.like(&asked) {
            Some(at) => at,
            None => {
                let (shared, envelope) = (Arc::clone(&self.shared), self.prepare(&asked, call_in)?);
                let patience = shared.heartbeat * ANSWER_HEARTBEATS;
                let reply = async move { call(&shared, device, &envelope, patience).await };
                self.under_way.begin(asked, reply)
            }
        };
        let (sent, reply) = self.under_way.answer(at).await?;
        let answer =
            self.judge(&sent, last, &reply.answer).map_err(|error| self.refuse(device, error))?;
        self.count(&sent, reply.acks).map_err(|error| self.refuse(device, error))?;
        self.shared.progress();
        let stuck = sent.places.len() > 1
            && matches!(answer, AppendEntriesResponse::PartialSuccess(at)
                if at.as_ref().map(log_at) == sent.places[0]);
        if stuck {
            // The follower waits for bytes or the control log; openraft would ask again at once.
            tokio::time::sleep(self.shared.heartbeat / 8).await;
        }
        Ok(answer)
    }

    fn refuse(&self, device: DeviceId, error: GuardError) -> CallError {
        let what = CallError::Refused(error.to_string());
        self.shared.refuse(device, error);
        what
    }

    /// Reads the answer to an append, for openraft, which asks about entries up to `last` by now.
    fn judge(
        &self,
        sent: &Sent,
        last: Option<LogAt>,
        answer: &Answer,
    ) -> Result<AppendEntriesResponse<NodeId>, GuardError> {
        let now_ms = self.shared.now_ms();
        let mut state = self.shared.state();
        let same_lead = state.leads() && state.ballot.term == sent.ballot.term;
        match *answer {
            Answer::Appended(Appended { matched, withheld }) => {
                guard::matched(&sent.places, matched)?;
                let peer = state.peers.entry(sent.device).or_default();
                if same_lead {
                    peer.matched = peer.matched.max(matched);
                    (peer.heard_ms, peer.rests) = (Some(now_ms), sent.rests);
                    state.nudge |= withheld;
                }
                // Whoever has all that this leader has can win, and no other.
                // One that is outnumbered yields to a cloud peer alone, which may reach all. That
                // keeps its lead: those who come one after the other make a majority, too.
                let is_host = !state.voters.wanted().trusted.contains(&sent.device);
                let is_outnumbered = is_host && state.elections.is_outnumbered;
                let is_relieved = !state.elections.allowed && state.is_heir(&sent.device);
                let makes_way = is_relieved || is_outnumbered;
                if same_lead && makes_way && matched == state.raft_log.last() {
                    state.elections.hands_over(now_ms);
                    return Ok(self.give_up(&sent.ballot));
                }
                Ok(if matched == last {
                    AppendEntriesResponse::Success
                } else {
                    AppendEntriesResponse::PartialSuccess(matched.map(log_id))
                })
            }
            Answer::Conflict => {
                let prev = sent.places.first().copied().flatten();
                let peer = state.peers.get(&sent.device).filter(|_| same_lead);
                let fits = guard::conflict(prev, peer.and_then(|peer| peer.matched));
                if fits.is_err() && state.elections.gives_up(now_ms, self.shared.make_way_ms()) {
                    tracing::info!(peer = %sent.device.short(),
                        "a voter lost log entries; restarting leadership");
                    return Ok(self.give_up(&sent.ballot));
                }
                fits.map(|()| AppendEntriesResponse::Conflict)
            }
            Answer::Outvoted(found) => {
                let higher = guard::outvoted(&state.voters, (&sent.ballot, self.node), found)?;
                Ok(AppendEntriesResponse::HigherVote(vote(&higher)))
            }
            _ => Err(GuardError::Answer),
        }
    }

    /// What makes openraft give up its lead: as if this voter had seen a higher term.
    fn give_up(&self, ours: &Ballot) -> AppendEntriesResponse<NodeId> {
        let higher = Ballot { term: ours.term + 1, node: self.node, granted: false };
        AppendEntriesResponse::HigherVote(vote(&higher))
    }

    /// Counts the acknowledgements that came with an answer.
    fn count(&self, sent: &Sent, acks: Vec<Ack>) -> Result<(), GuardError> {
        let mut state = self.shared.state();
        if !state.leads() || state.ballot.term != sent.ballot.term {
            return Ok(());
        }
        for ack in acks {
            if ack.device != sent.device {
                return Err(GuardError::Sender);
            }
            if ack.seen.i > state.certified_seen.i {
                guard::acknowledges(&state.raft_log, &ack.seen)?;
                state.count(ack);
            }
        }
        Ok(())
    }

    async fn ask_vote(
        &self,
        request: VoteRequest<NodeId>,
        patience: Duration,
    ) -> Result<VoteResponse<NodeId>, CallError> {
        let device = self.device()?;
        let ours = ballot(&request.vote);
        let last = request.last_log_id.as_ref().map(log_at);
        let certificate = self.shared.state().certificate.clone();
        let call_out = Request::Vote(VoteCall { ballot: ours, last });
        let envelope = self.shared.envelope(certificate, call_out);
        let reply = call(&self.shared, device, &envelope, patience).await?;
        let Answer::Voted(voted) = reply.answer else {
            return Err(self.refuse(device, GuardError::Answer));
        };
        let voters = Arc::clone(&self.shared.state().voters);
        let same = (voted.ballot.term, voted.ballot.node) == (ours.term, ours.node);
        let theirs = if same {
            Ok(ours)
        } else {
            // A lower ballot says no without outvoting us: a log that is longer, a fresh leader.
            let lower = (voted.ballot.term, voted.ballot.node) < (ours.term, ours.node);
            let higher = || guard::outvoted(&voters, (&ours, self.node), voted.ballot);
            if lower { Ok(voted.ballot) } else { higher() }
        };
        let theirs = theirs.map_err(|error| self.refuse(device, error))?;
        // Of three, whoever is refused so is asked when the leader is gone. Of five, those that
        // followed may reach too few to try.
        if theirs.granted && theirs.term < ours.term && voters.wanted().ids.len() <= 3 {
            let (now_ms, long_ms) = (self.shared.now_ms(), self.shared.make_way_ms());
            self.shared.state().elections.met_follower(now_ms, long_ms, ours.term);
        }
        let granted = voted.granted && same;
        let last = voted.last.filter(|last| guard::term(ours.term, last.term).is_ok());
        Ok(VoteResponse::new(vote(&theirs), last.map(log_id), granted))
    }

    async fn send_base(
        &self,
        by: Vote<NodeId>,
        snapshot: Snapshot<Types>,
    ) -> Result<SnapshotResponse<NodeId>, CallError> {
        let device = self.device()?;
        let ours = ballot(&by);
        let base = *snapshot.snapshot;
        let last = base.last;
        let certificate = Shared::news_for(&mut self.shared.state(), device);
        let call_out = Request::Base(BaseCall { ballot: ours, base });
        let envelope = self.shared.envelope(certificate, call_out);
        let reply = call(&self.shared, device, &envelope, SNAPSHOT_PATIENCE).await?;
        match reply.answer {
            Answer::Adopted(theirs) if (theirs.term, theirs.node) == (ours.term, ours.node) => {
                let mut state = self.shared.state();
                if state.leads() && state.ballot.term == ours.term {
                    let peer = state.peers.entry(device).or_default();
                    peer.matched = peer.matched.max(Some(last));
                }
                Ok(SnapshotResponse::new(by))
            }
            Answer::Adopted(theirs) | Answer::Outvoted(theirs) => {
                let voters = Arc::clone(&self.shared.state().voters);
                let higher = guard::outvoted(&voters, (&ours, self.node), theirs);
                let higher = higher.map_err(|error| self.refuse(device, error))?;
                Ok(SnapshotResponse::new(vote(&higher)))
            }
            _ => Err(self.refuse(device, GuardError::Answer)),
        }
    }
}

impl RaftNetwork<Types> for Client {
    async fn append_entries(
        &mut self,
        call: AppendEntriesRequest<Types>,
        _option: RPCOption,
    ) -> Result<AppendEntriesResponse<NodeId>, AppendError> {
        let answer = self.append(call).await;
        match answer {
            // openraft cannot take "nothing matches yet" for progress.
            Ok(AppendEntriesResponse::PartialSuccess(None)) => {
                let error = CallError::Refused("entries are waiting for their payloads".to_owned());
                Err(unreachable_error(&error))
            }
            Ok(answer) => Ok(answer),
            Err(error) => Err(unreachable_error(&error)),
        }
    }

    async fn vote(
        &mut self,
        request: VoteRequest<NodeId>,
        option: RPCOption,
    ) -> Result<VoteResponse<NodeId>, AppendError> {
        let answer = self.ask_vote(request, option.hard_ttl()).await;
        answer.map_err(|error| unreachable_error(&error))
    }

    async fn full_snapshot(
        &mut self,
        by: Vote<NodeId>,
        snapshot: Snapshot<Types>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<NodeId>, StreamingError<Types, Fatal<NodeId>>> {
        // What the voter said it lacks, it may have after this.
        self.under_way = UnderWay::default();
        tokio::select! {
            closed = cancel => Err(StreamingError::Closed(closed)),
            answer = self.send_base(by, snapshot) => {
                answer.map_err(|error| StreamingError::Unreachable(Unreachable::new(&error)))
            }
        }
    }

    /// A voter that does not answer is asked again after a heartbeat.
    fn backoff(&self) -> Backoff {
        Backoff::new(std::iter::repeat(self.shared.heartbeat))
    }
}
