//! Documents of a replica in this process: read from its index, written through its actor.

mod chosen;
mod follow;
mod shared;

pub(crate) use chosen::Chosen;
pub(crate) use follow::Following;

use crate::error::Error;
use crate::rhizome::Opened;
use crate::source::Reads;
use crate::written::Written;
use rhizome_api::data::Explain;
use rhizome_api::{ApiError, Durability, Problem, ReadLevel};
use rhizome_doc::{
    Aggregate, AnswerError, Batch, Doc, Documents, Mutation, Query, Terms, WriteError,
};
use rhizome_log::{Index, Overlay};
use rhizome_replica::Replica;
use rhizome_request::{OutcomeError, check_outcome};
use rhizome_runtime::{AskError, Handle, Identity, WriteDone, block_in_place};
use rhizome_schema::{Code, DocPath, Value};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::task::coop::consume_budget;

/// How long each step of a transaction may take: earlier writes of this device, and its own place.
const PATIENCE: Duration = Duration::from_secs(30);

/// The documents of an app in one identity.
pub(crate) struct Embedded {
    /// Keeps the pod running, also for whoever holds nothing but a write that travels.
    _opened: Arc<Opened>,
    /// Gone once the pod was stopped, which waits until nobody holds it.
    identity: Weak<Identity>,
    handle: Handle,
    documents: Documents,
}

impl Embedded {
    fn new(opened: &Arc<Opened>, identity: &Arc<Identity>, app: &str) -> Self {
        let (handle, _opened) = (identity.handle.clone(), Arc::clone(opened));
        let (identity, documents) = (Arc::downgrade(identity), handle.documents(app));
        Self { _opened, identity, documents, handle }
    }

    /// Whether that is the identity.
    fn is_in(&self, identity: &Arc<Identity>) -> bool {
        std::ptr::eq(self.identity.as_ptr(), Arc::as_ptr(identity))
    }

    /// Whose documents they are.
    pub(crate) fn identity(&self) -> Result<Arc<Identity>, Error> {
        let closed = || Error::new(Code::Unavailable, "the pod was closed");
        self.identity.upgrade().ok_or_else(closed)
    }

    pub(crate) async fn read(
        self: &Arc<Self>,
        path: &DocPath,
        level: ReadLevel,
    ) -> Result<Option<Arc<Doc>>, Error> {
        if level == ReadLevel::Latest {
            self.place(Reads::new(), Vec::new()).await?;
        }
        if level == ReadLevel::Local {
            self.handle.refold_for(&self.documents, &|it| it == path).await;
        }
        // Usually nothing is waited for here, and a loop of reads must not outlast its timeout.
        consume_budget().await;
        let index = self.handle.index();
        // One row takes less time than handing this thread's other tasks on would.
        Ok(match level {
            ReadLevel::Local => self.documents.get(index, path),
            ReadLevel::Committed | ReadLevel::Latest => self.documents.committed(index, path),
        }?)
    }

    pub(crate) async fn query(&self, query: &Query) -> Result<Vec<Arc<Doc>>, Error> {
        self.prepare_query(query).await;
        Ok(block_in_place(|| self.documents.query(&self.index_for(query)?, query))?)
    }

    pub(crate) async fn explain(&self, query: &Query) -> Result<Option<Explain>, Error> {
        Ok(block_in_place(|| self.handle.query(&self.documents, query, true)).map_err(of_pod)?.1)
    }

    pub(crate) async fn numbers(
        &self,
        query: &Query,
        numbers: &[Aggregate],
    ) -> Result<Vec<Value>, Error> {
        self.prepare_query(query).await;
        Ok(block_in_place(|| self.documents.aggregate(&self.index_for(query)?, query, numbers))?)
    }

    /// Waits for the deferred views that a query reads.
    async fn prepare_query(&self, query: &Query) {
        self.handle.refold_for(&self.documents, &|it| query.scope.holds(it)).await;
        consume_budget().await;
    }

    /// What a query reads, as it is now. An index that it lacks is built from here on.
    fn index_for(&self, query: &Query) -> Result<impl Index, AnswerError> {
        self.handle.plan(&self.documents, query)?;
        self.handle.for_query(&self.documents, query)
    }

    async fn write(self: &Arc<Self>, ops: Vec<Mutation>) -> Result<Written, Error> {
        let written = self.try_write(&Batch::new(ops)).await?;
        written.ok_or_else(|| AskError::Moved.into())
    }

    /// Writes one event, unless the documents live on in another identity.
    async fn try_write(self: &Arc<Self>, batch: &Batch) -> Result<Option<Written>, Error> {
        let Some(done) = self.put(batch).await? else { return Ok(None) };
        self.took_effect(&done, Problem::ABORTED)?;
        Ok(Some(Written::embedded(Arc::clone(self), done)))
    }

    pub(crate) async fn place(&self, reads: Reads, ops: Vec<Mutation>) -> Result<bool, Error> {
        self.reach_others().await?;
        let asks_only = reads.is_empty() && ops.is_empty();
        let look = self.handle.look(|replica, _| (replica.applied(), replica.decides_alone()));
        let (now, decides_alone) = look.await?;
        if asks_only && decides_alone {
            return Ok(true);
        }
        let done = match self.put(&Batch::transaction(Terms::new(reads, now.into()), ops)).await {
            Err(error) if error.code() == Code::Aborted => return Ok(false),
            done => done?.ok_or(AskError::Moved)?,
        };
        self.placed(&done, PATIENCE).await.map_err(|error| match error.code() {
            Code::DeadlineExceeded => error,
            _ => Error::undecided(),
        })?;
        match self.took_effect(&done, Problem::ABORTED) {
            Err(OutcomeError::Rejected(_)) => return Ok(false),
            checked => checked?,
        }
        self.check_verdict_known(&done, true)?;
        Ok(true)
    }

    /// Writes one event, durably. `None`: the documents live on in another identity.
    async fn put(&self, batch: &Batch) -> Result<Option<WriteDone>, Error> {
        self.handle.admit(&self.documents, batch)?;
        // A look at a few rows, mostly in memory: handing it to another thread would cost more.
        let check = || self.documents.check(&Overlay::new(self.handle.index()), batch);
        let body = match check() {
            Err(WriteError::Refused(_)) => {
                // The index does not show a write yet that was given up a moment ago.
                self.handle.look(|_, _| ()).await?;
                check()?
            }
            checked => checked?,
        };
        let echo = self.handle.echo(&self.documents, batch);
        match self.handle.write_echoed(self.documents.app(), None, body, echo).await {
            Err(AskError::Moved) => Ok(None),
            written => Ok(Some(written?)),
        }
    }

    pub(crate) async fn prepare(&self) -> Result<(), Error> {
        self.reach_others().await?;
        self.settled(PATIENCE).await
    }

    async fn reach_others(&self) -> Result<(), Error> {
        if self.handle.look(|replica, _| replica.may_order()).await? {
            return Ok(());
        }
        let message = "no quorum: too few voters are reachable";
        Err(Error::new(Code::Unavailable, message))
    }

    pub(crate) async fn meet_others(&self) -> Result<(), Error> {
        Ok(self.handle.until(Replica::may_order).await?)
    }

    pub(crate) async fn settled(&self, timeout: Duration) -> Result<(), Error> {
        // Nobody waits for what is written meanwhile: that may never end.
        let settled = async {
            let heads = self.handle.look(|replica, _| replica.own_heads()).await?;
            self.handle.until(move |replica| replica.has_settled_up_to(&heads)).await
        };
        match tokio::time::timeout(timeout, settled).await {
            Ok(settled) => Ok(settled?),
            Err(_) => {
                let message = "earlier writes from this device are not confirmed yet";
                Err(Error::new(Code::DeadlineExceeded, message))
            }
        }
    }

    /// Waits until the order has placed a write.
    async fn placed(&self, done: &WriteDone, timeout: Duration) -> Result<(), Error> {
        let (log, seq) = (done.log, done.seq);
        let placed = self.handle.until(move |replica| replica.is_committed(&log, seq));
        match tokio::time::timeout(timeout, placed).await {
            Ok(placed) => Ok(placed?),
            Err(_) => {
                let ms = timeout.as_millis();
                let message = format!("saved here, not confirmed by other devices within {ms} ms");
                Err(Error::new(Code::DeadlineExceeded, message))
            }
        }
    }

    /// Waits until a write has travelled as far as `level`, and was not refused.
    pub(crate) async fn reached(
        &self,
        done: &WriteDone,
        level: Durability,
        timeout: Duration,
    ) -> Result<(), Error> {
        match level {
            Durability::Local => {}
            Durability::Committed => self.placed(done, timeout).await?,
            Durability::Copied | Durability::Pinned => {
                self.identity()?.reached(done, level, timeout).await.map_err(of_pod)?;
            }
        }
        self.took_effect(done, Problem::PRECONDITION)?;
        self.check_verdict_known(done, false)
    }

    /// Fails if the write may have been rejected, and its history is pruned.
    fn check_verdict_known(&self, done: &WriteDone, is_conditional: bool) -> Result<(), Error> {
        let (index, write) = (self.handle.index(), (done.log, done.seq));
        rhizome_request::check_verdict_known(&self.documents, index, write, is_conditional)
            .map_err(of_pod)
    }

    /// Fails with `problem` if the documents rejected a write.
    fn took_effect(&self, done: &WriteDone, problem: Problem) -> Result<(), OutcomeError> {
        check_outcome(&self.documents, self.handle.index(), (done.log, done.seq), problem)
    }
}

/// What the pod says to somebody who only reads: if its disk gives no answer, it is `unavailable`.
fn of_pod(error: ApiError) -> Error {
    let code = if error.id == Problem::DISK.id { Code::Unavailable } else { error.code };
    Error::from(error).with_code(code)
}
