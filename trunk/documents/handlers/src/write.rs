//! The write path: validates a batch, appends it as one event, and awaits a durability level.

use crate::context::Context;
use crate::merging::Operations;
use crate::platform::{Platform, Reached};
use crate::space::race;
use crate::{files, receipt, scrub};
use rhizome_api::data::{Read, WriteAnswer};
use rhizome_api::{ApiError, Durability, Problem};
use rhizome_doc::{Batch, BatchError, Mutation, Op, READS_MAX, Terms};
use rhizome_log::{EventId, LogId, Overlay, Position};
use rhizome_replica::Replica;
use rhizome_request::{
    api_error, check_outcome, check_verdict_known, cut_off_write, explain_refusal, write_conflict,
};
use rhizome_schema::DocPath;
use std::collections::BTreeSet;
use std::time::Duration;

pub use crate::merging::mergeable;

/// The default timeout for reaching a durability level.
pub const WAIT_DEFAULT: Duration = Duration::from_secs(30);

/// The longest timeout. A caller that needs more repeats the request.
pub const WAIT_MAX: Duration = Duration::from_secs(3600);

/// A write that is durable here.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct WriteDone {
    /// Its log.
    pub log: LogId,
    /// Its sequence number in that log.
    pub seq: u64,
    /// The event.
    pub id: EventId,
}

/// A durability level to wait for.
#[derive(Clone, Copy, Debug)]
pub struct Wait {
    /// The level.
    pub level: Durability,
    /// The timeout.
    pub limit: Duration,
}

impl Wait {
    /// From the `wait` and `timeout_ms` fields of a request.
    #[must_use]
    pub fn of(level: Option<Durability>, timeout_ms: Option<u64>) -> Self {
        let limit = timeout_ms.map_or(WAIT_DEFAULT, Duration::from_millis).min(WAIT_MAX);
        Self { level: level.unwrap_or_default(), limit }
    }
}

/// Writes a batch from a user or an app.
///
/// # Errors
///
/// As for [`write_own`], or if the batch adds an attachment that is not stored here.
pub async fn write(
    replica: &dyn Platform,
    app: &str,
    batch: &Batch,
    wait: Wait,
) -> Result<WriteAnswer, ApiError> {
    admit(replica, app, batch)?;
    let done = save_scrubbed(replica, app, batch, Operations::Replaceable).await?;
    confirm(replica, app, batch, done, wait).await
}

/// Checks what only Rhizome itself may write: new attachments, and changes to file history.
pub(crate) fn admit(replica: &dyn Platform, app: &str, batch: &Batch) -> Result<(), ApiError> {
    files::check_direct_write(replica.index(), app, batch)?;
    replica.check_attachments(&replica.documents(app), batch)
}

/// Writes a batch that Rhizome built, whose attachment references need no check.
///
/// # Errors
///
/// As for [`save`] and [`confirm`].
pub async fn write_own(
    replica: &dyn Platform,
    app: &str,
    batch: &Batch,
    wait: Wait,
) -> Result<WriteAnswer, ApiError> {
    let done = save(replica, app, batch).await?;
    confirm(replica, app, batch, done, wait).await
}

/// The first half of a write: validates the batch and appends it.
///
/// # Errors
///
/// Fails if the batch is invalid, a precondition does not hold, or the replica refuses it.
pub async fn save(replica: &dyn Platform, app: &str, batch: &Batch) -> Result<WriteDone, ApiError> {
    match replica.append(app, checked_body(replica, app, batch)?).await {
        Err(error) if error.id == Problem::NOT_PERMITTED.id => {
            Err(replica.look(move |replica, _| explain_refusal(replica, error)).await?)
        }
        outcome => outcome,
    }
}

/// The body of the event that [`save`] appends.
///
/// # Errors
///
/// Fails if the batch is invalid, or a precondition does not hold.
pub fn checked_body(replica: &dyn Platform, app: &str, batch: &Batch) -> Result<Vec<u8>, ApiError> {
    let body = replica.documents(app).check(&Overlay::new(replica.index()), batch);
    body.map_err(|error| api_error::write(&error))
}

/// Like [`save`], but completes the edits of contacts and events, and makes them merge.
pub(crate) async fn save_scrubbed(
    replica: &dyn Platform,
    app: &str,
    batch: &Batch,
    operations: Operations,
) -> Result<WriteDone, ApiError> {
    if !scrub::applies(app, &batch.ops) {
        return save(replica, app, batch).await;
    }
    let (index, is_space, now_ms) = (replica.index(), replica.is_space(), replica.tick().now_ms);
    let scrubbed = replica.blocking(|| scrub::plan(index, batch, operations, is_space, now_ms))?;
    save(replica, app, &scrubbed).await
}

/// The second half: waits for the durability level, which may take an hour.
///
/// # Errors
///
/// Fails on timeout, or if a concurrent write invalidated the batch.
pub async fn confirm(
    replica: &dyn Platform,
    app: &str,
    batch: &Batch,
    done: WriteDone,
    wait: Wait,
) -> Result<WriteAnswer, ApiError> {
    replica.unblock_pipeline();
    let (write, is_conditional) = ((done.log, done.seq), is_conditional(batch));
    took_effect(replica, app, write, Problem::ABORTED)?;
    let reached = if wait.level == Durability::Local {
        // The write is saved, even if the replica closes right now.
        replica.look(move |replica, _| reached(replica, write)).await.unwrap_or_default()
    } else {
        let reached = replica.replicated(write, wait).await;
        let reached = reached.map_err(|error| error.receipt(receipt::of(&done, is_conditional)))?;
        let problem = if batch.terms.is_some() { Problem::ABORTED } else { Problem::PRECONDITION };
        took_effect(replica, app, write, problem)?;
        check_verdict_known(&replica.documents(app), replica.index(), write, is_conditional)?;
        reached
    };
    Ok(response(&paths_of(batch), &done, is_conditional, reached))
}

/// Whether a concurrent write can invalidate the batch.
#[must_use]
pub fn is_conditional(batch: &Batch) -> bool {
    let has_precondition = |it: &Mutation| it.exists.is_some() || matches!(it.op, Op::Update(_));
    batch.terms.is_some() || batch.ops.iter().any(has_precondition)
}

/// Waits for a durability level, or fails as soon as the write's author is cut off.
pub(crate) async fn replicated(
    replica: &dyn Platform,
    write @ (log, seq): (LogId, u64),
    wait: Wait,
) -> Result<(), ApiError> {
    let mut refusal = None;
    let cut_off = Box::pin(async {
        let is_decided =
            move |it: &Replica| it.is_committed(&log, seq) || cut_off_write(it, write).is_some();
        // `Platform::replicated` reports a closed replica.
        drop(replica.until(Box::new(is_decided)).await);
        match replica.look(move |it, _| cut_off_write(it, write)).await {
            Ok(Some(error)) => refusal = Some(error),
            _ => std::future::pending().await,
        }
    });
    let reached = race(replica.replicated(write, wait), cut_off).await;
    reached.or(refusal.map(Err)).expect("one of the two futures has finished").map(drop)
}

/// How far a write has replicated, from the replica's state alone.
#[must_use]
pub fn reached(replica: &Replica, (log, seq): (LogId, u64)) -> Reached {
    let copies = replica.copies(&log, seq) as u64;
    let durability = match (replica.is_committed(&log, seq), copies) {
        (true, _) => Durability::Committed,
        (false, 0) => Durability::Local,
        (false, _) => Durability::Copied,
    };
    Reached { durability, copies }
}

/// The documents that a batch touches, each once, in order.
#[must_use]
pub fn paths_of(batch: &Batch) -> Vec<DocPath> {
    let mut seen = BTreeSet::new();
    let paths = batch.ops.iter().map(|mutation| &mutation.path);
    paths.filter(|path| seen.insert((*path).clone())).cloned().collect()
}

/// The response to a write.
#[must_use]
pub fn response(
    paths: &[DocPath],
    done: &WriteDone,
    is_conditional: bool,
    Reached { durability, copies }: Reached,
) -> WriteAnswer {
    let paths = paths.iter().map(|path| path.as_str().to_owned()).collect();
    let (event, receipt) = (done.id.to_string(), receipt::of(done, is_conditional));
    WriteAnswer { paths, event, durability, copies, receipt }
}

/// Checks that the documents did not reject a write.
///
/// # Errors
///
/// Fails with `problem` if they did.
pub fn took_effect(
    replica: &dyn Platform,
    app: &str,
    write: (LogId, u64),
    problem: Problem,
) -> Result<(), ApiError> {
    Ok(check_outcome(&replica.documents(app), replica.index(), write, problem)?)
}

/// Runs a transaction. A read-only one writes no event of its own: it checks its read set after a
/// read barrier.
pub(crate) async fn transaction(
    context: &dyn Context,
    app: &str,
    reads: &[Read],
    ops: Vec<Mutation>,
    wait: Wait,
) -> Result<WriteAnswer, ApiError> {
    let replica = &*context.replica()?;
    let read = |read: &Read| {
        let at = read.version.map(|at| Position { g: at.g, i: at.i });
        Ok((rhizome_request::document(&read.path)?, at))
    };
    let reads = reads.iter().map(read).collect::<Result<Vec<_>, ApiError>>()?;
    if !ops.is_empty() {
        return place(replica, app, &reads, ops, wait).await;
    }
    if reads.len() > READS_MAX {
        let error = BatchError::Reads { reads: reads.len() };
        return Err(api_error::write(&error.into()));
    }
    read_barrier(replica, app, context.is_read_only(), wait.limit).await?;
    let documents = replica.documents(app);
    match replica.look(move |_, access| documents.unchanged(access.index, &reads)).await? {
        Ok(Ok(())) => {
            Ok(WriteAnswer { durability: Durability::Committed, ..WriteAnswer::default() })
        }
        Ok(Err(refusal)) => Err(write_conflict(Problem::ABORTED, &refusal.to_string())),
        Err(error) => Err(api_error::documents(&error)),
    }
}

/// Writes a transaction and waits until it is sequenced.
///
/// # Errors
///
/// Fails without a quorum, with `ABORTED` if a document in `reads` changed, and as [`write()`]
/// does.
pub async fn place(
    replica: &dyn Platform,
    app: &str,
    reads: &[(DocPath, Option<Position>)],
    ops: Vec<Mutation>,
    wait: Wait,
) -> Result<WriteAnswer, ApiError> {
    let now = replica.look(|replica, _| replica.may_order().then(|| replica.applied())).await?;
    let batch =
        Batch::transaction(Terms::new(reads.to_vec(), now.ok_or_else(too_few)?.into()), ops);
    let wait = Wait { level: wait.level.max(Durability::Committed), ..wait };
    write(replica, app, &batch, wait).await
}

/// Waits until every write that any device has committed is applied here. This costs an empty
/// transaction, which counts towards the quota of an app that `is_read_only`.
///
/// # Errors
///
/// Fails without a quorum, on timeout, or if the quota is used up.
pub async fn read_barrier(
    replica: &dyn Platform,
    app: &str,
    is_read_only: bool,
    limit: Duration,
) -> Result<(), ApiError> {
    match replica.look(|replica, _| (replica.decides_alone(), replica.may_order())).await? {
        (true, _) => return Ok(()),
        (false, false) => return Err(too_few()),
        (false, true) => replica.unblock_pipeline(),
    }
    let wait = Wait::of(Some(Durability::Committed), None);
    let barrier =
        Box::pin(async move { place(replica, app, &[], Vec::new(), wait).await.map(drop) });
    let passed = replica.read_barrier(is_read_only.then_some(app), barrier);
    replica.timeout(limit, passed).await.unwrap_or_else(|| {
        let message = format!("not confirmed within {} ms", limit.as_millis());
        Err(ApiError::new(Problem::NOT_CONFIRMED, message).hint("rhizome status"))
    })
}

/// The error for an operation that lacks a quorum.
#[must_use]
pub fn too_few() -> ApiError {
    let message = "this operation needs a quorum, but too few voters are reachable";
    ApiError::new(Problem::ALONE, message).hint("rhizome status")
}
