//! Documents of a pod that another process runs, asked for over its local API.

mod calls;
mod follow;
mod shared;

pub(crate) use calls::Calls;
pub(crate) use follow::Following;

use crate::error::Error;
use crate::folder::Successor;
use crate::source::Reads;
use crate::written::Written;
use calls::within;
use rhizome_api::data::{
    AggregateRequest, BatchRequest, Explain, GetRequest, Position, QueryRequest, Read,
    SettleAnswer, SettleRequest, WaitRequest, Write, WriteAnswer,
};
use rhizome_api::{
    ApiError, DataAggregate, DataBatch, DataGet, DataQuery, DataSettle, DataWait, Durability,
    Empty, Method, PodPing, Problem, ReadLevel,
};
use rhizome_doc::{Aggregate, Doc, Mutation, Query};
pub(crate) use rhizome_request::encode as shapes;
use rhizome_runtime::Client;
use rhizome_schema::{Code, DocPath, Value, json};
use std::sync::Arc;
use std::time::Duration;

/// How often it is looked whether the devices that decide can be reached again.
const MEETING_PAUSE: Duration = Duration::from_millis(300);

/// How long the pod is asked to wait by whoever only looks.
const GLANCE: Duration = Duration::from_millis(1);

/// A method that another task can ask.
pub(crate) trait Spawned: Method<Request: Send + Sync, Answer: Send> + 'static {}

impl<M: Method<Request: Send + Sync, Answer: Send> + 'static> Spawned for M {}

/// The documents of an app.
pub(crate) struct Remote {
    client: Client,
    successor: Arc<Successor>,
    app: String,
}

impl Remote {
    pub(crate) fn new(client: Client, successor: Arc<Successor>, app: &str) -> Self {
        Self { client, successor, app: app.to_owned() }
    }

    /// Them where they are now, for what must not begin in one identity and end in another.
    pub(crate) async fn staying(&self) -> Result<Self, Error> {
        self.successor.check()?;
        let client = self.client.clone();
        let staying = self.successor.calls.make(async move { client.staying().await }).await?;
        Ok(Self::new(staying, Arc::clone(&self.successor), &self.app))
    }

    fn app(&self) -> Option<String> {
        Some(self.app.clone())
    }

    pub(crate) async fn ask<M: Method>(&self, request: &M::Request) -> Result<M::Answer, ApiError> {
        self.successor.check()?;
        Ok(self.client.call::<M>(request).await?.0)
    }

    /// Asks what waits for nobody.
    pub(crate) async fn look<M: Spawned>(
        &self,
        request: M::Request,
    ) -> Result<M::Answer, ApiError> {
        self.successor.calls.make(self.call::<M>(request)?).await
    }

    /// Asks for a write.
    pub(crate) async fn change<M: Spawned>(
        &self,
        request: M::Request,
    ) -> Result<M::Answer, ApiError> {
        self.successor.calls.write(self.call::<M>(request)?).await
    }

    /// A call that borrows nothing.
    fn call<M: Spawned>(
        &self,
        request: M::Request,
    ) -> Result<impl Future<Output = Result<M::Answer, ApiError>> + use<M>, ApiError> {
        self.successor.check()?;
        let client = self.client.clone();
        Ok(async move { Ok(client.call::<M>(&request).await?.0) })
    }

    pub(crate) async fn read(
        self: &Arc<Self>,
        path: &DocPath,
        level: ReadLevel,
    ) -> Result<Option<Arc<Doc>>, Error> {
        let request = GetRequest { app: self.app(), path: path.as_str().to_owned(), level };
        let answer = match level {
            ReadLevel::Local | ReadLevel::Committed => self.look::<DataGet>(request).await,
            ReadLevel::Latest => self.ask::<DataGet>(&request).await,
        };
        match answer {
            Ok(answer) => Ok(Some(Arc::new(shapes::doc(&answer.document)?))),
            Err(error) if error.code == Code::NotFound => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    pub(crate) async fn query(&self, query: &Query) -> Result<Vec<Arc<Doc>>, Error> {
        let (collection, selection) = shapes::selection(query);
        let request = QueryRequest { app: self.app(), collection, selection, explain: false };
        let found = self.look::<DataQuery>(request).await?.documents;
        found.iter().map(|document| Ok(Arc::new(shapes::doc(document)?))).collect()
    }

    pub(crate) async fn numbers(
        &self,
        query: &Query,
        numbers: &[Aggregate],
    ) -> Result<Vec<Value>, Error> {
        let (collection, selection) = shapes::selection(query);
        let numbers = numbers.iter().map(shapes::aggregate).collect();
        let request = AggregateRequest { app: self.app(), collection, selection, numbers };
        let values = self.look::<DataAggregate>(request).await?.values;
        values.iter().map(|value| Ok(json::from_tree(value)?)).collect()
    }

    pub(crate) async fn explain(&self, query: &Query) -> Result<Option<Explain>, Error> {
        let (collection, selection) = shapes::selection(query);
        let request = QueryRequest { app: self.app(), collection, selection, explain: true };
        Ok(self.look::<DataQuery>(request).await?.explain)
    }

    pub(crate) async fn write(self: &Arc<Self>, ops: Vec<Mutation>) -> Result<Written, Error> {
        let request =
            BatchRequest { app: self.app(), ops: shapes::writes(ops)?, ..BatchRequest::default() };
        let answer = self.change::<DataBatch>(request).await?;
        self.written(answer)
    }

    fn written(self: &Arc<Self>, answer: WriteAnswer) -> Result<Written, Error> {
        Written::remote(Arc::clone(self), &answer.event, answer.receipt)
    }

    pub(crate) async fn place(&self, reads: Reads, ops: Vec<Mutation>) -> Result<bool, Error> {
        let ops = if ops.is_empty() { Vec::new() } else { shapes::writes(ops)? };
        match self.put(reads, ops).await {
            Ok(_) => Ok(true),
            Err(error) if error.id == Problem::ABORTED.id => {
                // Others were faster, unless its identity was left: then this is refused, too.
                self.look::<PodPing>(Empty {}).await?;
                Ok(false)
            }
            Err(error) if error.id == Problem::NOT_CONFIRMED.id => Err(error.into()),
            Err(error) if error.saved || error.id == Problem::POD_UNREACHABLE.id => {
                Err(Error::undecided())
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Writes a transaction.
    async fn put(&self, reads: Reads, ops: Vec<Write>) -> Result<WriteAnswer, ApiError> {
        let read = |(path, at): (DocPath, Option<rhizome_log::Position>)| Read {
            path: path.as_str().to_owned(),
            version: at.map(|at| Position { g: at.g, i: at.i }),
        };
        let request = BatchRequest {
            app: self.app(),
            ops,
            reads: Some(reads.into_iter().map(read).collect()),
            ..BatchRequest::default()
        };
        self.successor.calls.place(self.call::<DataBatch>(request)?).await
    }

    /// What has its place has it behind everything that this device wrote before.
    pub(crate) async fn prepare(&self) -> Result<(), Error> {
        let remote = Self::new(self.client.clone(), Arc::clone(&self.successor), &self.app);
        let glance = async move { remote.settle(GLANCE).await };
        match self.successor.calls.make(glance).await {
            Ok(settled) if !settled.is_cut_off => return Ok(()),
            Err(error) if error.id != Problem::NOT_CONFIRMED.id => return Err(error.into()),
            _ => {}
        }
        // Waiting behind it takes an event, and says at once if nobody else is there.
        self.put(Reads::new(), Vec::new()).await?;
        Ok(())
    }

    pub(crate) async fn meet_others(&self) -> Result<(), Error> {
        loop {
            match self.put(Reads::new(), Vec::new()).await {
                Err(error) if error.id == Problem::ALONE.id => {
                    tokio::time::sleep(MEETING_PAUSE).await;
                }
                Err(error) => return Err(error.into()),
                Ok(_) => return Ok(()),
            }
        }
    }

    /// Asks to wait until what this device wrote has taken effect.
    async fn settle(&self, timeout: Duration) -> Result<SettleAnswer, ApiError> {
        let (level, timeout_ms) = (Durability::Committed, Some(ms(timeout)));
        self.ask::<DataSettle>(&SettleRequest { app: None, own: true, level, timeout_ms }).await
    }

    pub(crate) async fn settled(&self, timeout: Duration) -> Result<(), Error> {
        within(timeout, self.settle(timeout)).await?;
        Ok(())
    }

    /// Waits until a write has travelled as far as `level`, and was not refused.
    pub(crate) async fn reached(
        &self,
        receipt: &str,
        level: Durability,
        timeout: Duration,
    ) -> Result<(), Error> {
        let request = |time| {
            let (receipt, timeout_ms) = (receipt.to_owned(), Some(ms(time)));
            WaitRequest { app: self.app(), receipt, level, timeout_ms }
        };
        // Each wait takes a descriptor. Whoever finds too many looks instead, ever more seldom.
        let waiting = async {
            let (mut left, mut pause) = (timeout, MEETING_PAUSE);
            loop {
                if let Some(_room) = self.successor.calls.room_to_wait(pause.min(left)).await {
                    return self.ask::<DataWait>(&request(left)).await;
                }
                (left, pause) = (left.saturating_sub(pause), pause.saturating_mul(2));
                match self.look::<DataWait>(request(GLANCE)).await {
                    Err(error) if error.id == Problem::NOT_CONFIRMED.id && !left.is_zero() => {}
                    answer => return answer,
                }
            }
        };
        within(timeout, waiting).await?;
        Ok(())
    }
}

fn ms(time: Duration) -> u64 {
    shapes::whole(time.as_millis())
}
