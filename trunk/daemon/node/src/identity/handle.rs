//! What the rest of the pod holds of an identity: a way to ask its actor, and its index to read.

use crate::documents::edit_lock::EditLock;
use crate::documents::field_indexes::UnderWay;
use crate::identity::actor::{Ask, Backlog, Brake, Look, PruneOutcome, Waiter};
use crate::identity::resilient_index::ResilientIndex;
use crate::identity::write_queue::WriteQueue;
use crate::listeners::echo::Echo;
use crate::listeners::registry::Registry;
use crate::peers::connections::Tracker;
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Block, Cid};
use rhizome_cluster::Certificate;
use rhizome_doc::{AnswerError, DocumentError, Documents, Query, Record};
use rhizome_engine::Edited;
pub use rhizome_handlers::write::WriteDone;
use rhizome_identity::{DeviceId, IdentityId};
use rhizome_log::{Index, Overlay, Run};
use rhizome_replica::{
    Access, Base, BringBack, Command, CommandError, Message, OrderNews, Outcome, PinSet, Repair,
    Replica, Write,
};
use rhizome_schema::DocPath;
use rhizome_store::{Moment, PointInTime, Store};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::{mpsc, oneshot, watch};

/// Why an actor gave no answer.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AskError {
    /// The actor has ended.
    #[error("identity is closed: {why}")]
    Closed {
        /// Why.
        why: Arc<str>,
    },
    /// The replica refused.
    #[error("refused")]
    Refused(#[source] CommandError),
    /// Its documents live on in an identity that this device joined.
    #[error("these documents moved to the identity that this device joined")]
    Moved,
    /// The disk refuses writes; reading goes on.
    #[error("cannot write to disk: {what}")]
    Disk {
        /// What the store said.
        what: Arc<str>,
    },
}

/// Why rows were not changed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum EditError {
    /// The actor gave no answer.
    #[error(transparent)]
    Ask(#[from] AskError),
    /// What is there already cannot be read.
    #[error(transparent)]
    Document(#[from] DocumentError),
}

/// What everybody may know about the actor without asking it.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Pulse {
    /// Counts batches, so that whoever waits for a state looks again.
    pub batches: u64,
    /// Whether all that was confirmed anywhere took effect here ([`Replica::is_current`]).
    pub current: bool,
    /// When somebody last wrote on this device, since the identity was opened.
    pub written: Option<Instant>,
    /// Why the actor ended, if it did.
    pub ended: Option<Arc<str>>,
}

/// Asks one identity's actor, and reads its index.
#[derive(Clone)]
pub struct Handle {
    pub(crate) identity: IdentityId,
    pub(crate) device: DeviceId,
    pub(crate) ask: mpsc::Sender<Ask>,
    pub(crate) index: Arc<ResilientIndex>,
    pub(crate) store: Store,
    pub(crate) listeners: Arc<Registry>,
    pub(crate) pulse: watch::Receiver<Pulse>,
    pub(crate) indexing: UnderWay,
    pub(crate) edit_lock: Arc<EditLock>,
    pub(crate) writes: Arc<WriteQueue>,
    /// Where the actor runs. The caller's own runtime may stand still, or there may be none.
    pub(crate) runtime: tokio::runtime::Handle,
    pub(crate) tasks: crate::Tasks,
    /// The documents live on in another identity.
    pub(crate) moved: Arc<AtomicBool>,
    /// Shared with the actor.
    pub(crate) checkpoint_sync: Arc<crate::checkpoint_sync::CheckpointSync>,
    /// The state of the connections; also shared with the actor.
    pub(crate) tracker: Arc<Tracker>,
    /// Says in the log whom a line is about: a host has thousands.
    pub(crate) span: tracing::Span,
}

/// For the other crates of the pod; not part of the stable interface.
#[doc(hidden)]
impl Handle {
    /// The segment store.
    pub const fn store(&self) -> &Store {
        &self.store
    }

    /// The tracing span of the identity.
    pub const fn span(&self) -> &tracing::Span {
        &self.span
    }

    /// The whole index as it is now, for short reads: it copies every row that changes meanwhile.
    #[must_use]
    pub fn point_in_time(&self) -> PointInTime<'_> {
        self.listeners.barrier.all_rows(&*self.index)
    }

    /// Makes all listeners read their results again.
    pub fn invalidate_listeners(&self) {
        self.listeners.invalidate_all();
    }

    /// Whether the actor has ended.
    pub fn is_closed(&self) -> bool {
        self.ask.is_closed()
    }
}

impl Handle {
    /// The identity.
    #[must_use]
    pub fn identity(&self) -> IdentityId {
        self.identity
    }

    /// This device in it.
    #[must_use]
    pub fn device(&self) -> DeviceId {
        self.device
    }

    /// The documents of all apps as they are now, whatever is written while they are read. Blocks
    /// while a batch goes into the index: microseconds, unless more is written than the disk takes.
    #[must_use]
    pub fn all_documents(&self) -> PointInTime<'_> {
        self.listeners.barrier.all_documents(&*self.index)
    }

    /// The same for one query, with the indexes of fields that it may read.
    pub fn for_query(
        &self,
        documents: &Documents,
        query: &Query,
    ) -> Result<PointInTime<'_>, AnswerError> {
        Ok(self.listeners.barrier.for_query(&*self.index, documents, query)?)
    }

    /// The index, to read documents from. Two reads may see a batch before and after it landed.
    #[must_use]
    pub fn index(&self) -> &dyn Index {
        &*self.index
    }

    /// The documents of an app. They hold this handle, to have damaged field indexes built again.
    #[must_use]
    pub fn documents(&self, app: &str) -> Documents {
        let handle = self.clone();
        Documents::new(app).on_damaged_index(move |wanted| handle.keep_index(wanted))
    }

    /// Reads a document for a conditional write. Blocks the thread while a merge defers its view.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable, or the identity closes meanwhile.
    pub fn current_record(&self, app: &str, path: &DocPath) -> Result<Option<Record>, ApiError> {
        loop {
            let record = Documents::new(app).record(self.index(), path);
            match record.map_err(|error| rhizome_request::api_error::documents(&error))? {
                Some(record) if record.is_deferred() => {}
                record => return Ok(record),
            }
            if self.ask.is_closed() {
                return Err(self.closed().into());
            }
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    /// Refolds the views that a merge has deferred, if `is_read` selects one of them. A read after
    /// this includes everything that the device had received, which a write would supersede.
    pub async fn refold_for(
        &self,
        documents: &Documents,
        is_read: &(dyn Fn(&DocPath) -> bool + Sync),
    ) {
        let is_current = self.pulse.borrow().current;
        // The read itself reports an unreadable index.
        if is_current || !documents.deferred(self.index()).is_ok_and(|it| it.iter().any(is_read)) {
            return;
        }
        // A look is answered after the batch that refolds. A closed identity stays readable.
        if self.send(Ask::Refold).await.is_ok() {
            let _ = self.look(|_, _| ()).await;
        }
    }

    /// Ticks after every batch.
    #[must_use]
    pub fn pulse(&self) -> watch::Receiver<Pulse> {
        self.pulse.clone()
    }

    /// Writes an event; resolves once it is durable here.
    pub async fn write(
        &self,
        app: &str,
        schema: Option<Cid>,
        body: Vec<u8>,
    ) -> Result<WriteDone, AskError> {
        self.write_echoed(app, schema, body, None).await
    }

    /// The same for a write that has an echo. It lasts until the write is durable or has failed, or
    /// until this future is dropped with the write unsent.
    pub async fn write_echoed(
        &self,
        app: &str,
        schema: Option<Cid>,
        body: Vec<u8>,
        echo: Option<Echo>,
    ) -> Result<WriteDone, AskError> {
        self.write_guarded((app, schema), body, echo, None).await
    }

    /// Writes an event if `holds` accepts the index. The event then follows no other that `holds`
    /// has not seen. `None` if nothing was written.
    pub async fn write_if(
        &self,
        app: &str,
        body: Vec<u8>,
        holds: impl FnOnce(&dyn rhizome_log::Index) -> bool + Send + 'static,
    ) -> Result<Option<WriteDone>, AskError> {
        let (verdict, mut held) = oneshot::channel();
        let guard = move |index: &dyn rhizome_log::Index| {
            let is_held = holds(index);
            verdict.send(is_held).is_ok() && is_held
        };
        let done = self.write_guarded((app, None), body, None, Some(Box::new(guard))).await;
        if held.try_recv() == Ok(false) { Ok(None) } else { done.map(Some) }
    }

    async fn write_guarded(
        &self,
        (app, schema): (&str, Option<Cid>),
        body: Vec<u8>,
        echo: Option<Echo>,
        guard: Option<super::actor::Guard>,
    ) -> Result<WriteDone, AskError> {
        let (reply, answer) = oneshot::channel();
        let ticket = rhizome_replica::Ticket(0);
        let write = Write { ticket, app: app.to_owned(), schema, body };
        let started = Instant::now();
        self.queue_write(write.body.len(), move |room| Ask::Write(write, echo, reply, room, guard))
            .await?;
        crate::pipelining::queued();
        let done = answer.await.map_err(|_| self.closed())?;
        metrics::histogram!("rhizome_write_seconds").record(started.elapsed());
        done
    }

    /// Whether writes are refused, also those that wait, because the documents live on elsewhere.
    pub fn refuse_writes(&self, moved: bool) {
        self.moved.store(moved, Ordering::SeqCst);
    }

    /// Whether the documents live on elsewhere, or are on their way there.
    #[doc(hidden)]
    pub fn has_moved(&self) -> bool {
        self.moved.load(Ordering::SeqCst)
    }

    /// Writes events again that were set aside; resolves with the last of them once all are durable
    /// here.
    pub async fn bring_back(&self, wanted: BringBack) -> Result<WriteDone, AskError> {
        self.request(|reply| Ask::BringBack(wanted, reply)).await?
    }

    /// Changes the identity; resolves once the change is durable here.
    pub async fn command(&self, command: Command) -> Result<Outcome, AskError> {
        self.request(|reply| Ask::Command(command, reply)).await?
    }

    /// Queues all `commands` in order before awaiting any, so that they share group commits.
    ///
    /// # Errors
    ///
    /// The outer error means that the identity is closed.
    pub(crate) async fn commands(
        &self,
        commands: Vec<Command>,
    ) -> Result<Vec<Result<Outcome, AskError>>, AskError> {
        let (mut pending, mut outcomes) = (Vec::new(), Vec::new());
        for command in commands {
            let (reply, answer) = oneshot::channel();
            self.send(Ask::Command(command, reply)).await?;
            pending.push(answer);
        }
        for answer in pending {
            outcomes.push(answer.await.unwrap_or_else(|_| Err(self.closed())));
        }
        Ok(outcomes)
    }

    /// Keeps a set of blocks; resolves with its manifest once all of it is durable here.
    pub async fn pin(&self, set: PinSet) -> Result<Outcome, AskError> {
        self.request(|reply| Ask::Pin(set, reply)).await?
    }

    /// Keeps blocks whose manifest comes later, or is among them; resolves once they are durable.
    pub async fn keep(&self, blocks: Vec<Block>) -> Result<Outcome, AskError> {
        self.request(|reply| Ask::Keep(blocks, reply)).await?
    }

    /// Gets good copies of what is not whole here; resolves once nobody is left to ask.
    pub async fn repair(&self, repair: Repair) -> Result<Outcome, AskError> {
        self.request(|reply| Ask::Repair(Box::new(repair), reply)).await?
    }

    /// Ends the repair under way with what it has.
    pub async fn end_repair(&self) -> Result<(), AskError> {
        self.send(Ask::EndRepair).await
    }

    /// Begins at a checkpoint; only an empty replica can.
    pub async fn begin(&self, base: Base, proof: Option<Certificate>) -> Result<Outcome, AskError> {
        self.request(|reply| Ask::Begin(Box::new(base), proof.map(Box::new), reply)).await?
    }

    /// Drops the history below the newest checkpoint that may stand for it. `forget`: it need not
    /// be kept anywhere.
    pub async fn prune(&self, forget: bool) -> Result<PruneOutcome, AskError> {
        self.request(|reply| Ask::Prune(forget, reply)).await?
    }

    /// How many of these blocks a connected device shows to have, before it is `too_late`.
    pub async fn audit(
        &self,
        device: DeviceId,
        cids: Vec<Cid>,
        too_late: impl Future<Output = ()>,
    ) -> Result<usize, AskError> {
        let (asked, mut had) = (cids.len(), 0);
        let (tell, mut told) = mpsc::channel(asked.max(1));
        self.send(Ask::Audit(device, cids, tell)).await?;
        let counted = async {
            while had < asked {
                let Some(more) = told.recv().await else { return };
                had += more;
            }
        };
        // What did not come by then counts as missing.
        tokio::select! {
            () = counted => {}
            () = too_late => {}
        }
        Ok(had)
    }

    /// Waits until blocks are here, asking peers for those that are not.
    pub async fn want(&self, cids: Vec<Cid>) -> Result<(), AskError> {
        self.request(|reply| Ask::Want(cids, reply)).await
    }

    /// Looks at the replica from inside its actor.
    pub async fn look<T: Send + 'static>(
        &self,
        look: impl FnOnce(&Replica, &Access<'_, '_>) -> T + Send + 'static,
    ) -> Result<T, AskError> {
        self.look_by(Ask::Look, look).await
    }

    /// The committed documents as they are now, to be read later from [`Handle::index`]. During a
    /// look they are those of the place at which the replica stands.
    #[must_use]
    pub fn committed_now(&self) -> Moment {
        self.listeners.barrier.committed(&*self.index)
    }

    /// Has the replica seal a place, and looks at it there, whoever writes meanwhile.
    pub async fn seal_and_look<T: Send + 'static>(
        &self,
        look: impl FnOnce(&Replica, &Access<'_, '_>) -> T + Send + 'static,
    ) -> Result<T, AskError> {
        self.look_by(Ask::Seal, look).await
    }

    /// Sends a request to the actor, and waits for its response.
    async fn request<T>(&self, ask: impl FnOnce(oneshot::Sender<T>) -> Ask) -> Result<T, AskError> {
        let (reply, answer) = oneshot::channel();
        self.send(ask(reply)).await?;
        answer.await.map_err(|_| self.closed())
    }

    async fn look_by<T: Send + 'static>(
        &self,
        ask: fn(Look) -> Ask,
        look: impl FnOnce(&Replica, &Access<'_, '_>) -> T + Send + 'static,
    ) -> Result<T, AskError> {
        let (reply, answer) = oneshot::channel();
        let look = Box::new(move |replica: &Replica, access: &Access<'_, '_>| {
            // Whoever asked may have given up; then nobody needs the answer.
            let _ = reply.send(look(replica, access));
        });
        self.send(ask(look)).await?;
        answer.await.map_err(|_| self.closed())
    }

    /// A block that is stored here.
    pub async fn block(&self, cid: Cid) -> Result<Option<Vec<u8>>, AskError> {
        let read = move |replica: &Replica, access: &Access<'_, '_>| replica.block(access, &cid);
        match self.look(read).await? {
            Ok(block) => Ok(block),
            Err(error) => Err(AskError::Disk { what: error.to_string().into() }),
        }
    }

    /// A peer connected; what is said to it goes into `sender`. Of a tenant's device that is
    /// counted in a `backlog`, and bounded.
    pub async fn peer_up(
        &self,
        device: DeviceId,
        connection: u64,
        sender: mpsc::Sender<Message>,
        backlog: Option<Backlog>,
    ) -> Result<(), AskError> {
        let brake = backlog.map(|backlog| Brake::new(self.clone(), (device, connection), backlog));
        self.send(Ask::PeerUp { device, connection, sender, brake }).await
    }

    /// A peer said something.
    pub async fn peer_said(
        &self,
        device: DeviceId,
        connection: u64,
        message: Message,
    ) -> Result<(), AskError> {
        self.send(Ask::PeerSaid { device, connection, message: Box::new(message) }).await
    }

    /// Sends a message to a peer without the replica. It is dropped unless the peer is ready.
    pub(crate) async fn send_to(&self, device: DeviceId, message: Message) -> Result<(), AskError> {
        self.send(Ask::SendTo(device, Box::new(message))).await
    }

    /// A peer is gone.
    pub async fn peer_down(&self, device: DeviceId, connection: u64) -> Result<(), AskError> {
        self.send(Ask::PeerDown { device, connection }).await
    }

    /// Nothing gets through to a peer.
    pub async fn peer_stalled(&self, device: DeviceId) -> Result<(), AskError> {
        self.send(Ask::PeerStalled(device)).await
    }

    /// Events of a peer did not fit, and no more will.
    pub async fn no_room(&self) -> Result<(), AskError> {
        self.send(Ask::NoRoom).await
    }

    /// The group of voters said something.
    pub async fn order_news(&self, news: OrderNews) -> Result<(), AskError> {
        self.send(Ask::Order(news)).await
    }

    /// Takes events of an adopted log.
    pub async fn graft(&self, run: Run) -> Result<(), AskError> {
        self.send(Ask::Graft(Box::new(run))).await
    }

    /// Changes rows that no event stands for; resolves once they are written. What an edit puts
    /// before it fails is written, too, so each must be one that can be done again.
    pub async fn edit<T: Send + 'static>(
        &self,
        edit: impl FnOnce(&mut Overlay<'_>) -> Result<T, DocumentError> + Send + 'static,
    ) -> Result<T, EditError> {
        let (reply, answer) = oneshot::channel();
        let edit = Box::new(move |overlay: &mut Overlay<'_>| {
            let outcome = edit(overlay);
            // Whoever asked may have given up; then nobody needs the answer.
            Box::new(move || drop(reply.send(outcome))) as Edited
        });
        self.send(Ask::Edit(edit)).await?;
        Ok(answer.await.map_err(|_| self.closed())??)
    }

    /// Ends the actor: what is queued is written first.
    pub async fn close(&self) {
        if self.ask.send(Ask::Close).await.is_ok() {
            let mut pulse = self.pulse.clone();
            let ended = pulse.wait_for(|pulse| pulse.ended.is_some()).await;
            drop(ended);
        }
    }

    /// Waits for somebody else, such as a reader, unless the identity closes meanwhile: whoever
    /// holds it then keeps its folder locked.
    pub async fn while_open<T>(&self, wait: impl Future<Output = T>) -> Result<T, ApiError> {
        tokio::select! {
            biased;
            done = wait => Ok(done),
            () = self.ask.closed() => {
                Err(ApiError::new(Problem::ABORTED, "the identity was closed; try again"))
            }
        }
    }

    /// Waits until `done` holds of the replica; the actor asks it after every batch.
    pub async fn until(
        &self,
        done: impl Fn(&Replica) -> bool + Send + 'static,
    ) -> Result<(), AskError> {
        self.request(|reply| Ask::Until(Waiter { condition: Box::new(done), reply })).await
    }

    pub(crate) async fn send(&self, ask: Ask) -> Result<(), AskError> {
        self.ask.send(ask).await.map_err(|_| self.closed())
    }

    /// Why an answer did not come.
    pub(super) fn closed(&self) -> AskError {
        if !self.ask.is_closed() && self.store.is_full() {
            return AskError::Disk { what: "no space left".into() };
        }
        let why = self.pulse.borrow().ended.clone();
        AskError::Closed { why: why.unwrap_or_else(|| super::actor::CLOSING.into()) }
    }
}
