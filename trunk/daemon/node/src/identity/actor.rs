//! One identity's actor: drains its queue, has the engine do it as one batch, performs the effects.
//!
//! Whatever arrives while the disk is busy becomes the next batch, so one fdatasync serves all who
//! write at once. What a batch does to replica, segments, index and documents is the engine's.
//!
//! In this folder:
//!
//! - `ask`: what it can be asked
//! - `schedule`: which requests form the next batch
//! - `refold_timer`: when deferred views are refolded
//! - `backlog`: bounding what waits for a tenant's devices
//! - `reopen`: going on after the disk refused
//! - `prune`: writing the segments anew, from a checkpoint on
//! - `background_prune`: the same on a worker thread, while writes continue
//! - `collect`: deleting released data
//! - `sealing`: deriving the state at a place, while writes go on
//! - `compaction`: saving texts that are left alone
//! - `waiters`: who waits until something holds of the replica
//! - `block_on`: waiting on its own thread

mod ask;
mod background_prune;
mod backlog;
mod block_on;
mod collect;
mod compaction;
mod guard;
mod prune;
mod refold_timer;
mod reopen;
mod schedule;
mod sealing;
mod waiters;

pub use ask::{Ask, Guard, Look};
pub use backlog::{Backlog, Brake};
pub use prune::PruneOutcome;
pub use waiters::Waiter;

use crate::checkpoint_sync::CheckpointSync;
use crate::identity::handle::{AskError, Handle, Pulse, WriteDone};
use crate::identity::integrity::Integrity;
use crate::identity::journal::Segments;
use crate::identity::notices::{Notice, NoticeReceiver, NoticeSender, notices};
use crate::identity::resilient_index::{Renewal, ResilientIndex, let_go};
use crate::listeners::echo::Echo;
use crate::listeners::registry::Publisher;
use crate::peers::connections::Tracker;
use ask::Reply;
use background_prune::Pruner;
use collect::Collect;
use compaction::Compaction;
use refold_timer::RefoldTimer;
use rhizome_block::Cid;
use rhizome_engine::{Done, Engine, EngineError, Views, Work};
use rhizome_home::clock::Ticks;
use rhizome_home::error_chain::error_chain;
use rhizome_identity::{DeviceId, IdentityId};
use rhizome_log::{Index, Overlay};
use rhizome_replica::{
    Access, CloseReason, Command, Effect, Input, JournalStart, Message, Outcome, Ticket, Write,
};
use sealing::Sealer;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{mpsc, oneshot, watch};
use tracing::{Instrument, Span};
use waiters::Waiters;

/// Most asks that wait for the actor: beyond, callers wait, so a flood costs them and not memory.
pub const QUEUE_MAX: usize = 4096;

/// Most asks of one batch, so that a batch stays within the bounds of a run and of one write.
const BATCH_MAX: usize = 1024;

/// How long an actor keeps its thread without work: longer than a caller or a peer takes to hear an
/// answer and to ask again.
const LINGER: Duration = Duration::from_millis(5);

/// How long it does not even park that thread after a write of this device: who writes one document
/// after the other asks again by then, and waking a thread would add a tenth to each.
const AWAKE: Duration = Duration::from_micros(150);

/// Why an actor ended that was asked to.
pub const CLOSING: &str = "the pod is closing";

/// The newest connection to a device.
struct Line {
    connection: u64,
    /// What is said goes here, until it is hung up.
    sender: Option<mpsc::Sender<Message>>,
    brake: Option<Brake>,
    /// Whether its hello was reported to the tracker.
    is_ready: bool,
}

/// Everything an actor needs to run.
pub struct Parts {
    /// The identity.
    pub identity: IdentityId,
    /// The replica and its documents, folded up to the end of the segments.
    pub engine: Engine,
    /// The index.
    pub index: Arc<dyn Index>,
    /// How the index is opened again when it fails; one that others share is not.
    pub renewal: Option<Renewal>,
    /// The segments.
    pub journal: Segments,
    /// Opens the engine anew, after the disk failed.
    pub reopen: Reopen,
    /// The folder for temporary indexes.
    pub scratch: std::path::PathBuf,
}

/// Opens an engine from the rows of its index and what the segments hold beyond it.
pub type Reopen = Arc<dyn Fn(&dyn Index, &Segments) -> Result<Engine, EngineError> + Send + Sync>;

struct Actor {
    engine: Engine,
    index: Arc<dyn Index>,
    shown: Arc<ResilientIndex>,
    renewal: Option<Renewal>,
    integrity: Arc<Integrity>,
    journal: Segments,
    reopen: Reopen,
    peers: BTreeMap<DeviceId, Line>,
    tracker: Arc<Tracker>,
    tickets: u64,
    writes: BTreeMap<Ticket, Reply<WriteDone>>,
    commands: BTreeMap<Ticket, Reply<Outcome>>,
    wanted: Vec<(BTreeSet<Cid>, oneshot::Sender<()>)>,
    waiters: Waiters,
    compaction: Compaction,
    refold_timer: RefoldTimer,
    /// Who waits for what a device shows to have.
    audits: BTreeMap<DeviceId, mpsc::Sender<usize>>,
    /// Where the segments are to begin, in place of what nobody sends any more.
    journal_start: Option<Box<JournalStart>>,
    listeners: Publisher,
    pulse: watch::Sender<Pulse>,
    notices: NoticeSender,
    sealer: Sealer,
    pruner: Pruner,
    checkpoint_sync: Arc<CheckpointSync>,
}

/// An actor with work to do. While there is any it keeps one thread, because handing each batch
/// over to another one would cost more than the batch.
struct ActiveActor {
    actor: Actor,
    asks: mpsc::Receiver<Ask>,
    batch: Vec<Ask>,
}

impl ActiveActor {
    fn open(mut self) -> Self {
        let opened = self.actor.batch(Vec::new(), Some(Input::Opened));
        if let Err(error) = opened.or_else(|error| self.actor.recover(error)) {
            tracing::error!(error = &error as &dyn std::error::Error, "cannot start the identity");
        }
        self
    }

    /// Does what is asked until nothing was for a while, or for good: then says why.
    fn work(mut self) -> (Self, Option<Arc<str>>) {
        loop {
            let batch = schedule::next_batch(&mut self.batch, self.actor.engine.refolded());
            let closing = batch.iter().any(|ask| matches!(ask, Ask::Close));
            let moves = batch.iter().any(|ask| !matches!(ask, Ask::Look(_) | Ask::Until(_)));
            let writes = batch.iter().any(|ask| matches!(ask, Ask::Write(..)));
            let views = self.actor.engine.views();
            let turned = self.actor.turn(batch);
            if let Err(error) = turned.and_then(|()| self.actor.advance_prunes()) {
                tracing::error!(
                    error = &error as &dyn std::error::Error,
                    "the identity has failed"
                );
                let why = self.actor.fail(&error);
                return (self, Some(why));
            }
            // Looking changes nothing; whoever waits for a change must not be woken by looks.
            if moves || views != self.actor.engine.views() {
                self.actor.pulse.send_modify(|pulse| {
                    pulse.batches += 1;
                    pulse.written = writes.then(Instant::now).or(pulse.written);
                });
                self.actor.waiters.outdate();
            }
            self.actor.waiters.wake(self.actor.engine.replica());
            if closing {
                return (self, Some(CLOSING.into()));
            }
            if self.has_more_work() {
                continue;
            }
            let awake = if writes { AWAKE } else { Duration::ZERO };
            match block_on::at_most(LINGER, awake, self.asks.recv_many(&mut self.batch, BATCH_MAX))
            {
                Some(0) => return (self, Some(CLOSING.into())),
                Some(_) => {}
                None => return (self, None),
            }
        }
    }

    /// Whether requests or slices of a backlog are left. New requests then join them at once.
    fn has_more_work(&mut self) -> bool {
        let has_backlog = self.actor.engine.replica().has_backlog();
        if self.batch.is_empty() && !has_backlog {
            return false;
        }
        let free = BATCH_MAX.saturating_sub(self.batch.len());
        self.batch.extend(std::iter::from_fn(|| self.asks.try_recv().ok()).take(free));
        // A batch that appends applies the next slice anyway.
        if has_backlog && !self.batch.iter().any(|it| matches!(it, Ask::Write(..) | Ask::NextSlice))
        {
            self.batch.push(Ask::NextSlice);
        }
        true
    }
}

/// Runs `work` on a thread that may block; nothing comes of it if that panicked.
async fn on_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    let span = Span::current();
    let worked = tokio::task::spawn_blocking(move || span.in_scope(work)).await;
    worked.inspect_err(|error| tracing::error!(%error, "the identity has failed")).ok()
}

/// Starts an actor.
pub fn start(
    parts: Parts,
    sync: CheckpointSync,
    integrity: Arc<Integrity>,
    tasks: &crate::Tasks,
) -> (Handle, NoticeReceiver) {
    let checkpoint_sync = Arc::new(sync);
    let (ask, asks) = mpsc::channel(QUEUE_MAX);
    let listeners = Publisher::default();
    let (pulse, pulses) = watch::channel(Pulse::default());
    let (notices, heard) = notices();
    let shown = ResilientIndex::new(Arc::clone(&parts.index), parts.renewal.is_some());
    let (shown, sealer) = (Arc::new(shown), Sealer::new(ask.downgrade(), tasks.clone()));
    let pruner = Pruner::new(ask.downgrade(), parts.scratch);
    let handle = Handle {
        identity: parts.identity,
        device: parts.engine.replica().device(),
        ask,
        index: Arc::clone(&shown),
        store: parts.journal.store().clone(),
        listeners: listeners.registry(),
        pulse: pulses,
        indexing: crate::documents::field_indexes::UnderWay::default(),
        edit_lock: Arc::default(),
        writes: Arc::default(),
        runtime: tokio::runtime::Handle::current(),
        tasks: tasks.clone(),
        moved: Arc::default(),
        tracker: Arc::default(),
        checkpoint_sync: Arc::clone(&checkpoint_sync),
        // At the level of errors, or a usual log would have those without it.
        span: tracing::error_span!(parent: None, "identity", id = %parts.identity),
    };
    let actor = Actor {
        engine: parts.engine,
        index: parts.index,
        shown,
        renewal: parts.renewal,
        integrity,
        journal: parts.journal,
        reopen: parts.reopen,
        peers: BTreeMap::new(),
        tracker: Arc::clone(&handle.tracker),
        tickets: 0,
        writes: BTreeMap::new(),
        commands: BTreeMap::new(),
        wanted: Vec::new(),
        waiters: Waiters::default(),
        compaction: Compaction::default(),
        refold_timer: RefoldTimer::default(),
        audits: BTreeMap::new(),
        journal_start: None,
        listeners,
        pulse,
        notices,
        sealer,
        pruner,
        checkpoint_sync,
    };
    tasks.spawn_graceful(actor.run(asks).instrument(handle.span.clone()));
    (handle, heard)
}

impl Actor {
    async fn run(self, asks: mpsc::Receiver<Ask>) {
        let mut active = ActiveActor { actor: self, asks, batch: Vec::with_capacity(BATCH_MAX) };
        active = match on_thread(move || active.open()).await {
            Some(active) => active,
            None => return,
        };
        let why = loop {
            let asked = tokio::select! {
                asked = active.asks.recv_many(&mut active.batch, BATCH_MAX) => asked,
                () = active.actor.shown.broken() => usize::MAX,
                () = active.actor.refold_timer.expired() => {
                    active.batch.push(Ask::NextSlice);
                    1
                }
                ask = active.actor.compaction.next() => {
                    active.batch.push(ask);
                    1
                }
            };
            if asked == 0 {
                break CLOSING.into();
            }
            let Some((resting, ended)) = on_thread(move || active.work()).await else { return };
            active = resting;
            if let Some(why) = ended {
                break why;
            }
        };
        let ActiveActor { mut actor, mut asks, .. } = active;
        // Senders learn that the queue is closed before they learn why. What is being sent just now
        // would stay in a queue that is merely dropped, and whoever waits for its answer for ever.
        asks.close();
        while asks.recv().await.is_some() {}
        drop(asks);
        let interrupted = on_thread(move || {
            actor.interrupt_prune();
            actor
        });
        let Some(actor) = interrupted.await else { return };
        let journal = actor.journal;
        on_thread(move || journal.close()).await;
        match &*why {
            CLOSING => actor.shown.close(),
            // What is there can still be read.
            _ => actor.shown.end(),
        }
        drop(actor.shown);
        let index = actor.index;
        on_thread(move || let_go(index)).await;
        actor.pulse.send_modify(|pulse| pulse.ended = Some(why));
    }

    /// Does one batch, after whatever must be mended first. Whoever only looks is answered though
    /// the disk refuses what came with it.
    fn turn(&mut self, mut asks: Vec<Ask>) -> Result<(), EngineError> {
        let opened = self.mend_index()?.then_some(Input::Opened);
        let is_look = |ask: &mut Ask| matches!(ask, Ask::Look(_) | Ask::Seal(_));
        let looks: Vec<Ask> = asks.extract_if(.., is_look).collect();
        if looks.iter().any(|ask| matches!(ask, Ask::Seal(_))) {
            self.sealer.is_paused = false;
            asks.push(Ask::Command(Command::Seal, oneshot::channel().0));
        }
        guard::apply(&mut asks, &*self.index);
        self.batch(asks, opened).or_else(|error| self.resume_after(error))?;
        self.look(looks);
        Ok(())
    }

    fn resume_after(&mut self, error: EngineError) -> Result<(), EngineError> {
        self.recover(error)?;
        // What it has to say itself waits, too, while its disk takes nothing.
        self.batch(Vec::new(), Some(Input::Opened)).or_else(|error| self.recover(error))
    }

    fn look(&mut self, looks: Vec<Ask>) {
        let mut overlay = Overlay::new(&*self.index);
        let access = Access { index: &mut overlay, blocks: &self.journal };
        for ask in looks {
            if let Ask::Look(look) | Ask::Seal(look) = ask {
                look(self.engine.replica(), &access);
            }
        }
        if self.journal.was_damaged() {
            self.notify(Notice::Damaged);
        }
    }

    /// Answers everybody who waits.
    fn fail(&mut self, error: &EngineError) -> Arc<str> {
        let why: Arc<str> = error_chain(error).into();
        for (_, reply) in std::mem::take(&mut self.writes) {
            let _ = reply.send(Err(AskError::Disk { what: Arc::clone(&why) }));
        }
        for (_, reply) in std::mem::take(&mut self.commands) {
            let _ = reply.send(Err(AskError::Disk { what: Arc::clone(&why) }));
        }
        why
    }

    fn batch(&mut self, asks: Vec<Ask>, first: Option<Input>) -> Result<(), EngineError> {
        let mut work: Vec<Work> = first.into_iter().map(Work::Input).collect();
        let (mut derived, mut rooms) = (Vec::new(), Vec::new());
        let failed = self.journal.store().failed();
        let is_closing = asks.iter().any(|ask| matches!(ask, Ask::Close));
        let is_urgent = is_closing || asks.iter().any(|ask| matches!(ask, Ask::Refold));
        let must_refold = self.refold_timer.take_due(tokio::time::Instant::now(), is_urgent);
        for ask in asks {
            match ask {
                Ask::Write(_, _, reply, ..) | Ask::BringBack(_, reply) if failed.is_some() => {
                    refuse(reply, failed.as_ref());
                }
                Ask::Command(_, reply) | Ask::Pin(_, reply) if failed.is_some() => {
                    refuse(reply, failed.as_ref());
                }
                Ask::Write(write, echo, reply, room, _) => {
                    work.push(Work::Input(self.write(write, echo, reply)));
                    rooms.push(room);
                }
                Ask::Until(waiter) => self.waiters.add(waiter),
                Ask::Prune(forget, reply) => {
                    let at = rhizome_engine::PruneAt::Newest { forget };
                    self.pruner.queue.push_back(Collect::Prune(at, reply));
                }
                Ask::Collect(request) => self.pruner.queue.push_back(request),
                Ask::Derived(one) => derived.push(one),
                Ask::Edit(edit) => work.push(Work::Edit(edit)),
                Ask::Close => {}
                ask @ Ask::PeerUp { .. } => {
                    // Repeated, because the replica may have been reopened.
                    work.push(Work::Input(Input::TimerStarted));
                    work.extend(self.input(ask).map(Work::Input));
                }
                ask => work.extend(self.input(ask).map(Work::Input)),
            }
        }
        // Looking changes nothing, so there is nothing to make durable.
        if !work.is_empty() || must_refold {
            let index = self.listeners.begin(Arc::clone(&self.index));
            let mut ticks = Ticks::default();
            let tick = &mut || ticks.tick();
            self.engine.apply_in_slices(schedule::slice_events(self.engine.refolded()));
            self.engine.defer_refolds(!must_refold && !is_closing);
            let done = self.engine.batch_without_seal(tick, &index, &self.journal, work)?;
            self.refold_timer.note(self.engine.views(), tokio::time::Instant::now());
            self.sealer.is_paused &= done.changes.is_empty();
            self.perform(done);
            drop((index, rooms));
            if self.engine.rewinds() {
                self.rewind()?;
            }
            if let Some(journal_start) = self.journal_start.take() {
                self.begin(&journal_start)?;
            }
            self.begin_seal();
            if self.engine.replica().is_paused_for_seal() {
                self.batch(Vec::new(), Some(Input::Resume))?;
            }
        }
        derived.into_iter().try_for_each(|one| self.end_seal(one))
    }

    /// Turns an ask into an input, and notes who waits for it.
    fn input(&mut self, ask: Ask) -> Option<Input> {
        match ask {
            Ask::BringBack(mut wanted, reply) => {
                wanted.ticket = self.ticket();
                self.writes.insert(wanted.ticket, reply);
                Some(Input::BringBack(wanted))
            }
            Ask::Command(command, reply) => Some(Input::Command(self.awaited(reply), command)),
            Ask::Pin(set, reply) => Some(Input::Pin(self.awaited(reply), set)),
            Ask::Keep(blocks, reply) => Some(Input::Keep(self.awaited(reply), blocks)),
            Ask::Begin(base, proof, reply) => Some(Input::Begin(self.awaited(reply), base, proof)),
            Ask::Repair(repair, reply) => Some(Input::Repair(self.awaited(reply), repair)),
            Ask::PeerStalled(device) => Some(Input::PeerStalled(device)),
            Ask::SendTo(device, message) => {
                self.peers.get(&device).filter(|line| line.is_ready)?;
                self.send(device, *message);
                None
            }
            Ask::TimerFired => Some(Input::TimerFired),
            Ask::NoRoom => Some(Input::NoRoom),
            Ask::EndRepair => Some(Input::EndRepair),
            Ask::Want(cids, reply) => {
                self.wanted.retain(|(_, reply)| !reply.is_closed());
                self.wanted.push((cids.iter().copied().collect(), reply));
                Some(Input::Want(cids))
            }
            Ask::Audit(device, cids, had) => {
                self.audits.insert(device, had);
                Some(Input::Audit(device, cids))
            }
            Ask::PeerUp { device, connection, sender, brake } => {
                // News of connections may overtake each other; the newer one counts.
                if self.peers.get(&device).is_some_and(|line| line.connection > connection) {
                    return None;
                }
                let line = Line { connection, sender: Some(sender), brake, is_ready: false };
                self.peers.insert(device, line);
                Some(Input::PeerUp(device))
            }
            Ask::PeerSaid { device, connection, message } => {
                self.said(device, connection, *message)
            }
            Ask::PeerSentRun { device, connection, run } => {
                self.line(&device, connection).map(|_| Input::PeerSentRun(device, run))
            }
            Ask::NextSlice | Ask::Refold => Some(Input::Resume),
            Ask::PeerHasRoom { device, connection, cids } => {
                self.line(&device, connection)?;
                Some(Input::PeerSaid(device, Message::WantBlocks { cids }))
            }
            Ask::PeerDown { device, connection } => {
                self.is_current(&device, connection).then(|| {
                    self.peers.remove(&device);
                    Input::PeerDown(device)
                })
            }
            Ask::Order(news) => Some(Input::Order(news)),
            Ask::Graft(run) => Some(Input::Graft(run)),
            Ask::Look(_) | Ask::Seal(_) | Ask::Derived(_) | Ask::Until(_) | Ask::PruneStep => None,
            Ask::Write(..) | Ask::Prune(..) | Ask::Collect(_) | Ask::Edit(_) | Ask::Close => None,
        }
    }

    /// The connection of a device with this number, unless it was hung up.
    fn line(&self, device: &DeviceId, connection: u64) -> Option<&Line> {
        self.peers.get(device).filter(|line| line.sender.is_some() && line.connection == connection)
    }

    /// What the replica is to hear now of a message.
    fn said(&mut self, device: DeviceId, connection: u64, message: Message) -> Option<Input> {
        match (&self.line(&device, connection)?.brake, &message) {
            (Some(brake), Message::WantBlocks { cids }) => {
                if !brake.put_off(cids) {
                    self.hang_up(device, CloseReason::Anew);
                }
                None
            }
            _ => Some(Input::PeerSaid(device, message)),
        }
    }

    fn write(&mut self, mut write: Write, echo: Option<Echo>, reply: Reply<WriteDone>) -> Input {
        write.ticket = self.ticket();
        self.writes.insert(write.ticket, reply);
        self.listeners.hold(write.ticket, echo);
        Input::Write(write)
    }

    fn is_current(&self, device: &DeviceId, connection: u64) -> bool {
        self.peers.get(device).is_some_and(|line| line.connection == connection)
    }

    /// The ticket of a command whose outcome goes to `reply`.
    fn awaited(&mut self, reply: Reply<Outcome>) -> Ticket {
        let ticket = self.ticket();
        self.commands.insert(ticket, reply);
        ticket
    }

    fn ticket(&mut self) -> Ticket {
        self.tickets += 1;
        Ticket(self.tickets)
    }

    fn report_hellos(&mut self) {
        for (device, line) in &mut self.peers {
            if !line.is_ready && self.engine.replica().is_peer_ready(device) {
                line.is_ready = true;
                self.tracker.greet(device, line.connection);
            }
        }
    }

    fn perform(&mut self, done: Done) {
        self.report_hellos();
        // Whoever hears of a change may ask at once how new it is.
        let current = self.engine.replica().is_current() && self.engine.views() == Views::Current;
        self.pulse
            .send_if_modified(|pulse| std::mem::replace(&mut pulse.current, current) != current);
        self.listeners.publish(&*self.index, &done);
        self.compaction.note(&done.changes);
        for effect in done.effects {
            match effect {
                Effect::Written { ticket, log, seq, id } => {
                    if let Some(reply) = self.writes.remove(&ticket) {
                        let _ = reply.send(Ok(WriteDone { log, seq, id }));
                    }
                }
                Effect::Done(ticket, outcome) => {
                    if let Some(reply) = self.commands.remove(&ticket) {
                        let _ = reply.send(Ok(outcome));
                    }
                }
                Effect::Rejected(ticket, error) => self.reject(ticket, error),
                // The peer would drop its history, which this device is about to have too.
                Effect::Send(_, Message::Begin { .. }) if self.awaits_history() => {}
                Effect::Send(device, message) => self.send(device, message),
                Effect::Arrived(cids) => self.arrived(&cids),
                Effect::Close(device, reason) => {
                    self.hang_up(device, reason);
                }
                Effect::Order(command) => self.notify(Notice::Order(command)),
                Effect::Alarm(alarm) => self.notify(Notice::Alarm(alarm)),
                Effect::ControlChanged => self.notify(Notice::ControlChanged),
                Effect::Begin(journal_start) => self.journal_start = Some(journal_start),
                Effect::Audited(device, had) => {
                    // Whoever asked may have given up.
                    let asker = self.audits.get(&device);
                    let _ = asker.map(|asker| asker.try_send(had.len()));
                }
                Effect::Append(_) | Effect::Deliver(_) => {}
            }
        }
    }

    fn awaits_history(&self) -> bool {
        self.checkpoint_sync.awaits_history(self.engine.replica())
    }

    fn reject(&mut self, ticket: Ticket, error: rhizome_replica::CommandError) {
        if let Some(reply) = self.writes.remove(&ticket) {
            let _ = reply.send(Err(AskError::Refused(error)));
        } else if let Some(reply) = self.commands.remove(&ticket) {
            let _ = reply.send(Err(AskError::Refused(error)));
        }
    }

    /// Hands a message to a connection. One whose queue is full does not take part any more: it is
    /// closed, and says hello again when it can keep up.
    fn send(&mut self, device: DeviceId, message: Message) {
        let Some(Line { sender: Some(sender), brake, .. }) = self.peers.get(&device) else {
            return;
        };
        brake.iter().for_each(|brake| brake.add(&message));
        let is_braked = brake.is_some();
        match sender.try_send(message) {
            // One that has just ended says so itself.
            Ok(()) | Err(TrySendError::Closed(_)) => {}
            Err(TrySendError::Full(_)) => {
                tracing::debug!(peer = %device.short(), "connection cannot keep up");
                self.hang_up(device, CloseReason::Anew);
            }
        }
        if is_braked && let Some(slowest) = self.beyond_backlog() {
            tracing::debug!(peer = %slowest.short(), "connection has too much unread data");
            self.hang_up(slowest, CloseReason::Anew);
        }
    }

    /// The device for which most waits, if too much does for all together.
    fn beyond_backlog(&self) -> Option<DeviceId> {
        let waiting =
            |(device, line): (&DeviceId, &Line)| Some((line.brake.as_ref()?.bytes(), *device));
        let waiting = self.peers.iter().filter_map(waiting);
        let all: usize = waiting.clone().map(|(bytes, _)| bytes).sum();
        waiting.max().filter(|_| all > backlog::BYTES_MAX).map(|(_, device)| device)
    }

    /// Neither says nor hears anything more over a connection. The replica is told when it is gone.
    fn hang_up(&mut self, device: DeviceId, reason: CloseReason) {
        if let Some(line) = self.peers.get_mut(&device) {
            let (connection, sender) = (line.connection, line.sender.take());
            line.brake = None;
            self.tracker.close(&device, connection);
            self.notify(Notice::Close(device, connection, reason, sender));
        }
    }

    fn arrived(&mut self, cids: &[Cid]) {
        for (missing, _) in &mut self.wanted {
            for cid in cids {
                missing.remove(cid);
            }
        }
        let (done, waiting) =
            std::mem::take(&mut self.wanted).into_iter().partition(|(m, _)| m.is_empty());
        self.wanted = waiting;
        let done: Vec<(BTreeSet<Cid>, oneshot::Sender<()>)> = done;
        for (_, reply) in done {
            let _ = reply.send(());
        }
    }

    fn notify(&self, notice: Notice) {
        self.notices.send(notice);
    }
}

/// Says no to a write while the store has failed; reading goes on.
fn refuse<T>(reply: Reply<T>, why: Option<&Arc<str>>) {
    let what = why.cloned().unwrap_or_else(|| "store has failed".into());
    let _ = reply.send(Err(AskError::Disk { what }));
}

#[cfg(test)]
mod tests {
    use crate::{Node, PodOptions};
    use rhizome_identity::DeviceKind;

    #[tokio::test(flavor = "multi_thread")]
    async fn looking_wakes_nobody_who_waits_for_news() {
        let dir = tempfile::tempdir().unwrap();
        let options = PodOptions { dir: dir.path().to_owned(), ..PodOptions::default() };
        let node = Node::start(options, |_, _| ()).await.unwrap();
        let identity = node.create_identity("me", "laptop", DeviceKind::Laptop).unwrap();
        let handle = &identity.handle;
        handle.write("app", None, vec![0xa0]).await.unwrap();
        handle.look(|_, _| ()).await.unwrap();
        let mut pulse = handle.pulse();
        pulse.borrow_and_update();
        // The answer to a look comes before its batch ends; the second one ends the first.
        for _ in 0..2 {
            handle.look(|_, _| ()).await.unwrap();
        }
        assert!(!pulse.has_changed().unwrap());
        handle.write("app", None, vec![0xa0]).await.unwrap();
        handle.look(|_, _| ()).await.unwrap();
        assert!(pulse.has_changed().unwrap());
        node.stop().await;
    }
}
