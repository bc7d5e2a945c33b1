//! What the parts of one voter share: its state behind a lock, and the ways out.
//!
//! The lock is held for moments and never across an `await`. After every change somebody calls
//! [`Shared::progress`], which certifies what can be certified and hands out what is due.

use crate::bounds::{ANNOUNCE_PATIENCE, EVENTS_WAITING_MAX};
use crate::client::call;
use crate::log_storage::Job;
use crate::pacing;
use crate::rest::Rest;
use crate::state::State;
use crate::types::Raft;
use crate::wire::{Answer, Request, RequestEnvelope, RequestKind};
use crate::{GuardError, Holdings, RaftEvent, RaftTransport};
use rhizome_block::Version;
use rhizome_cluster::Certificate;
use rhizome_identity::{DeviceId, IdentityId};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;
use tokio::sync::{Notify, mpsc};
use tokio::time::Instant;

/// Shared by the handle, the guard, the store and the keeper of one voter.
pub(crate) struct Shared {
    pub(crate) identity: IdentityId,
    pub(crate) me: DeviceId,
    pub(crate) generation: u64,
    pub(crate) heartbeat: Duration,
    state: Mutex<State>,
    rest: Mutex<Rest>,
    pub(crate) transport: Arc<dyn RaftTransport>,
    pub(crate) holdings: Arc<dyn Holdings>,
    /// The queue of the disk, until the voter stops.
    jobs: Mutex<Option<mpsc::Sender<Job>>>,
    pub(crate) events: mpsc::Sender<RaftEvent>,
    pub(crate) raft: OnceLock<Raft>,
    /// Appends enter openraft one by one, so that what the guard saw is what openraft sees.
    pub(crate) gate: tokio::sync::Mutex<()>,
    /// Held while batches go to openraft, so that they come in the order in which they were cut.
    pub(crate) handing: tokio::sync::Mutex<()>,
    /// Wakes the keeper.
    pub(crate) wake: Notify,
    /// Whether the keeper owes news of the lead, changed or not.
    pub(crate) repeats_leader: AtomicBool,
    pub(crate) stopped: AtomicBool,
    started: Instant,
}

/// The parts [`Shared::new`] is made of.
pub(crate) struct Parts {
    pub(crate) identity: IdentityId,
    pub(crate) me: DeviceId,
    pub(crate) generation: u64,
    pub(crate) heartbeat: Duration,
    pub(crate) state: State,
    pub(crate) transport: Arc<dyn RaftTransport>,
    pub(crate) holdings: Arc<dyn Holdings>,
    pub(crate) jobs: mpsc::Sender<Job>,
    pub(crate) events: mpsc::Sender<RaftEvent>,
}

impl Shared {
    pub(crate) fn new(parts: Parts) -> Arc<Self> {
        Arc::new(Self {
            identity: parts.identity,
            me: parts.me,
            generation: parts.generation,
            heartbeat: parts.heartbeat,
            state: Mutex::new(parts.state),
            rest: Mutex::new(Rest::new(parts.heartbeat)),
            transport: parts.transport,
            holdings: parts.holdings,
            jobs: Mutex::new(Some(parts.jobs)),
            events: parts.events,
            raft: OnceLock::new(),
            gate: tokio::sync::Mutex::new(()),
            handing: tokio::sync::Mutex::new(()),
            wake: Notify::new(),
            repeats_leader: AtomicBool::new(false),
            stopped: AtomicBool::new(false),
            started: Instant::now(),
        })
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("nobody panics while holding the state")
    }

    pub(crate) fn rest(&self) -> MutexGuard<'_, Rest> {
        self.rest.lock().expect("nobody panics while holding the rest")
    }

    /// Something has happened that ends a rest, and that the keeper looks after.
    pub(crate) fn stir(&self) {
        self.rest().stir(self.now_ms());
        self.wake.notify_one();
    }

    pub(crate) fn now_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// How long a voter makes way for one with a newer log.
    pub(crate) fn make_way_ms(&self) -> u64 {
        let long = self.heartbeat * crate::bounds::MAKE_WAY_HEARTBEATS;
        u64::try_from(long.as_millis()).unwrap_or(u64::MAX)
    }

    pub(crate) fn is_stopped(&self) -> bool {
        self.stopped.load(Ordering::Acquire)
    }

    /// The queue of the disk, if it is open.
    pub(crate) fn jobs(&self) -> Option<mpsc::Sender<Job>> {
        self.jobs.lock().expect("nobody panics while holding the queue").clone()
    }

    /// Closes the queue of the disk: its task ends after the last job.
    pub(crate) fn close_jobs(&self) {
        *self.jobs.lock().expect("nobody panics while holding the queue") = None;
    }

    pub(crate) fn envelope(
        &self,
        certificate: Option<Certificate>,
        request: Request,
    ) -> RequestEnvelope {
        let (identity, generation) = (self.identity, self.generation);
        RequestEnvelope { k: RequestKind, v: Version, identity, generation, certificate, request }
    }

    /// Certifies what can be certified, hands out what is due, and tells the others.
    pub(crate) fn progress(self: &Arc<Self>) {
        let (untold, starts_timer) = {
            let mut state = self.state();
            state.certify();
            if state.is_emission_due(self.now_ms()) {
                self.pump(&mut state);
            }
            (self.untold(&mut state), state.pacing.starts_timer())
        };
        for (device, certificate) in untold {
            tokio::spawn(Arc::clone(self).tell(device, certificate));
        }
        if starts_timer {
            let shared = Arc::clone(self);
            tokio::spawn(async move {
                tokio::time::sleep(Duration::from_millis(pacing::INTERVAL_MS)).await;
                shared.state().pacing.timer_fired();
                shared.progress();
            });
        }
    }

    /// Hands out certified entries as long as the channel takes them. What it does not take now is
    /// handed out at the keeper's next round.
    fn pump(&self, state: &mut State) {
        while let Some((entries, certificate)) = state.due() {
            let Ok(permit) = self.events.try_reserve() else { return };
            metrics::counter!("rhizome_raft_committed_entries_total")
                .increment(entries.len() as u64);
            state.set_emitted(entries.last().map_or(0, |entry| entry.i));
            permit.send(RaftEvent::Committed { entries, certificate });
        }
    }

    /// The voters to which the newest certificate is sent now. Only a leader sends it, and only one
    /// to each voter at a time.
    fn untold(&self, state: &mut State) -> Vec<(DeviceId, Certificate)> {
        let Some(certificate) = state.certificate.clone() else { return Vec::new() };
        if !state.leads() || self.is_stopped() {
            return Vec::new();
        }
        let mut untold = Vec::new();
        for device in state.voters.peers().into_iter().filter(|device| *device != self.me) {
            let peer = state.peers.entry(device).or_default();
            let known = peer.certificate_confirmed;
            let is_new = peer.certificate_sent.is_none() && known < certificate.seen.i;
            if is_new && state.is_certificate_due(self.now_ms(), device, known) {
                state.peers.entry(device).or_default().certificate_sent = Some(certificate.seen.i);
                untold.push((device, certificate.clone()));
            }
        }
        untold
    }

    /// Sends a certificate to one voter. After a failure, the keeper's next round retries.
    async fn tell(self: Arc<Self>, device: DeviceId, certificate: Certificate) {
        let i = certificate.seen.i;
        let envelope = self.envelope(Some(certificate), Request::Certified);
        let reply = call(&self, device, &envelope, ANNOUNCE_PATIENCE).await;
        {
            let mut state = self.state();
            let peer = state.peers.entry(device).or_default();
            peer.certificate_sent = None;
            if !reply.is_ok_and(|reply| reply.answer == Answer::Noted) {
                return;
            }
            peer.certificate_confirmed = peer.certificate_confirmed.max(i);
        }
        self.progress();
    }

    /// The newest certificate, unless `device` knows it or is being told.
    pub(crate) fn news_for(state: &mut State, device: DeviceId) -> Option<Certificate> {
        let peer = state.peers.entry(device).or_default();
        let known = peer.certificate_confirmed.max(peer.certificate_sent.unwrap_or(0));
        state.certificate.clone().filter(|certificate| certificate.seen.i > known)
    }

    /// Reports that a peer was refused.
    pub(crate) fn refuse(&self, from: DeviceId, reason: GuardError) {
        metrics::counter!("rhizome_raft_refused_total").increment(1);
        tracing::debug!(%from, %reason, "raft message refused");
        self.remark(RaftEvent::Refused { from, reason });
    }

    /// Sends an event that may be lost. Half of the channel stays free for what is committed:
    /// remarks are many exactly when somebody attacks.
    pub(crate) fn remark(&self, event: RaftEvent) {
        if self.events.capacity() > EVENTS_WAITING_MAX / 2 {
            let _ = self.events.try_send(event);
        }
    }

    /// Reports that this node cannot go on, and stops it.
    pub(crate) fn fail(self: &Arc<Self>, what: String) {
        if self.stopped.swap(true, Ordering::AcqRel) {
            return;
        }
        tracing::error!(%what, "raft node failed");
        let shared = Arc::clone(self);
        tokio::spawn(async move {
            let _ = shared.events.send(RaftEvent::Failed(what)).await;
            if let Some(raft) = shared.raft.get() {
                let _ = raft.shutdown().await;
            }
            shared.wake.notify_one();
        });
    }
}
