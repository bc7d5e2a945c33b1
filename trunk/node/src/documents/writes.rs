//! Writing: checks batches against what is here, writes each as one event, and waits as far as was
//! asked.

use crate::Caller;
use crate::api_error;
use crate::documents::linearizable_read;
use crate::documents::receipt;
use crate::identity::Identity;
use crate::identity::facts::Facts;
use crate::identity::handle::{AskError, Handle, WriteDone};
use crate::identity::pins;
use crate::pipelining;
use futures_util::FutureExt;
use rhizome_api::data::{Read, WriteAnswer};
use rhizome_api::{ApiError, Durability, Problem};
use rhizome_doc::{Batch, BatchError, Documents, Mutation, READS_MAX, Terms};
use rhizome_home::blocking::block_in_place;
use rhizome_log::{LogId, Overlay};
use rhizome_replica::{Access, CommandError, Replica};
use rhizome_request::{check_outcome, write_conflict};
use rhizome_schema::{BlobRef, DocPath};
use std::collections::BTreeSet;
use std::pin::pin;
use std::time::{Duration, Instant};

/// How long to wait for copies or a place in the order when the caller does not say.
pub const WAIT_DEFAULT: Duration = Duration::from_secs(30);

/// The longest that a caller may wait: beyond, it asks again.
const WAIT_MAX: Duration = Duration::from_secs(3600);

/// Pauses between two looks at what others acknowledged: short enough not to be felt, and growing,
/// so that long waits cost nothing.
const PAUSE_MIN: Duration = Duration::from_millis(2);
const PAUSE_MAX: Duration = Duration::from_millis(100);

/// How far to wait, and how long.
#[derive(Clone, Copy, Debug)]
pub struct Wait {
    /// How far.
    pub level: Durability,
    /// How long.
    pub limit: Duration,
}

impl Wait {
    /// What a request asks for.
    #[must_use]
    pub fn of(level: Option<Durability>, timeout_ms: Option<u64>) -> Self {
        let limit = timeout_ms.map_or(WAIT_DEFAULT, Duration::from_millis).min(WAIT_MAX);
        Self { level: level.unwrap_or_default(), limit }
    }
}

/// Writes a batch that a person or an app made.
pub async fn write(
    identity: &Identity,
    app: &str,
    batch: &Batch,
    wait: Wait,
) -> Result<WriteAnswer, ApiError> {
    identity.handle.admit(&identity.handle.documents(app), batch)?;
    write_own(identity, app, batch, wait).await
}

impl Handle {
    /// Checks that what a batch refers to is what its documents have, or is stored here.
    pub fn admit(&self, documents: &Documents, batch: &Batch) -> Result<(), ApiError> {
        let unknown = documents.unknown_blobs(self.index(), batch);
        let unknown = unknown.map_err(|error| api_error::write(&error))?;
        if unknown.is_empty() {
            return Ok(());
        }
        let links = unknown.iter().map(|(_, blob)| blob.link);
        let kept = block_in_place(|| pins::kept_of(self.index(), links))?;
        let missing = unknown.iter().find(|(_, blob)| !kept.contains(&blob.link));
        missing.map_or(Ok(()), |(_, blob)| Err(not_here(blob)))
    }
}

/// What somebody is told who writes a document without the file that it refers to.
fn not_here(blob: &BlobRef) -> ApiError {
    let which = match &blob.name {
        Some(name) => format!("attachment `{name}`"),
        None => "long text".to_owned(),
    };
    let message = format!("cannot write the document: its {which} is not stored in this pod");
    let hint = "import from a rhizome export folder or restore a backup; both include attachments";
    ApiError::new(Problem::INVALID, message).hint(hint)
}

/// Writes a transaction and waits for its verdict. One that writes nothing takes no event of its
/// own: once all that was confirmed is here, it shows whether what was read is still so.
pub async fn transaction(
    caller: &Caller,
    app: &str,
    reads: &[Read],
    ops: Vec<Mutation>,
    wait: Wait,
) -> Result<WriteAnswer, ApiError> {
    let identity = &*caller.identity()?;
    let read = |read: &Read| {
        let at = read.version.map(|at| rhizome_log::Position { g: at.g, i: at.i });
        Ok((rhizome_request::document(&read.path)?, at))
    };
    let reads = reads.iter().map(read).collect::<Result<Vec<_>, ApiError>>()?;
    if !ops.is_empty() {
        return place(identity, app, &reads, ops, wait).await;
    }
    if reads.len() > READS_MAX {
        let error = BatchError::Reads { reads: reads.len() };
        return Err(api_error::write(&error.into()));
    }
    linearizable_read::meet(caller, identity, app, wait.limit).await?;
    let documents = identity.handle.documents(app);
    let look =
        move |_: &Replica, access: &Access<'_, '_>| documents.unchanged(access.index, &reads);
    match identity.handle.look(look).await? {
        Ok(Ok(())) => {
            Ok(WriteAnswer { durability: Durability::Committed, ..WriteAnswer::default() })
        }
        Ok(Err(refusal)) => Err(write_conflict(Problem::ABORTED, &refusal.to_string())),
        Err(error) => Err(api_error::documents(&error)),
    }
}

/// What somebody is told while nothing can be confirmed.
pub fn too_few() -> ApiError {
    let message = "this operation needs a quorum, but too few voters are reachable";
    ApiError::new(Problem::ALONE, message).hint("rhizome status")
}

/// Gives a transaction its place in the order.
pub async fn place(
    identity: &Identity,
    app: &str,
    reads: &[(DocPath, Option<rhizome_log::Position>)],
    ops: Vec<Mutation>,
    wait: Wait,
) -> Result<WriteAnswer, ApiError> {
    let look = |replica: &Replica, _: &Access<'_, '_>| (replica.may_order(), replica.applied());
    let (may_order, now) = identity.handle.look(look).await?;
    if !may_order {
        return Err(too_few());
    }
    let batch = Batch::transaction(Terms::new(reads.to_vec(), now.into()), ops);
    let wait = Wait { level: wait.level.max(Durability::Committed), ..wait };
    write(identity, app, &batch, wait).await
}

/// Writes a batch that may hold what only the pod makes (references to attachments).
pub async fn write_own(
    identity: &Identity,
    app: &str,
    batch: &Batch,
    wait: Wait,
) -> Result<WriteAnswer, ApiError> {
    let done = save(identity, app, batch).await?;
    see_off(identity, app, batch, done, wait).await
}

/// The first half of that: until the batch is on this disk.
pub async fn save(identity: &Identity, app: &str, batch: &Batch) -> Result<WriteDone, ApiError> {
    let documents = identity.handle.documents(app);
    let index = identity.handle.index();
    let body =
        documents.check(&Overlay::new(index), batch).map_err(|error| api_error::write(&error))?;
    identity.handle.write(app, None, body).await.map_err(|error| match error {
        AskError::Refused(CommandError::Removed) if identity.is_space() => {
            ApiError::new(Problem::NOT_PERMITTED, "this device was removed from the space")
                .hint("rhizome space list")
        }
        error => error.into(),
    })
}

/// The second half: until it has travelled far enough, which may take an hour.
pub async fn see_off(
    identity: &Identity,
    app: &str,
    batch: &Batch,
    done: WriteDone,
    wait: Wait,
) -> Result<WriteAnswer, ApiError> {
    pipelining::pass();
    let place = (done.log, done.seq);
    took_effect(identity, app, place, Problem::ABORTED)?;
    if wait.level == Durability::Local {
        return Ok(reached_now(identity, batch, &done).await);
    }
    let facts = travelled(identity, place, wait).await;
    let receipt = receipt::of(&done, batch.terms.is_some());
    let facts = facts.map_err(|error| error.receipt(receipt.clone()))?;
    if batch.terms.is_some() {
        took_effect(identity, app, place, Problem::ABORTED)?;
        rhizome_request::check_verdict_known(identity.handle.index(), &done.log, done.seq)?;
    } else {
        took_effect(identity, app, place, Problem::PRECONDITION)?;
    }
    let reached = facts.durability_of(&done.log, done.seq);
    let pinned = wait.level == Durability::Pinned;
    Ok(WriteAnswer {
        paths: paths_of(batch),
        event: done.id.to_string(),
        durability: if pinned { Durability::Pinned } else { reached },
        copies: facts.copies(&done.log, done.seq),
        receipt,
    })
}

/// The problem, if the documents did not take a write.
pub fn took_effect(
    identity: &Identity,
    app: &str,
    write: (LogId, u64),
    problem: Problem,
) -> Result<(), ApiError> {
    Ok(check_outcome(&identity.handle.documents(app), identity.handle.index(), write, problem)?)
}

impl Identity {
    /// Waits until a write has travelled as far as `level`, for an hour at most.
    pub async fn reached(
        &self,
        done: &WriteDone,
        level: Durability,
        limit: Duration,
    ) -> Result<(), ApiError> {
        let wait = Wait { level, limit: limit.min(WAIT_MAX) };
        travelled(self, (done.log, done.seq), wait).await.map(drop)
    }
}

/// Waits until a write has travelled far enough.
pub async fn travelled(
    identity: &Identity,
    (log, seq): (LogId, u64),
    wait: Wait,
) -> Result<Facts, ApiError> {
    let mut certified = None;
    let far_enough = |facts: &Facts| {
        if certified.is_none() {
            certified = facts.is_committed(&log, seq).then_some(facts.status.applied.i);
        }
        has_reached(wait.level, facts, facts.copies(&log, seq) > 0, certified)
    };
    let is_near = move |replica: &Replica| match wait.level {
        Durability::Local | Durability::Copied => replica.copies(&log, seq) > 0,
        Durability::Committed | Durability::Pinned => replica.is_committed(&log, seq),
    };
    wait_until(identity, wait, is_near, far_enough).await
}

/// Whether events have travelled as far as `level`. `certified` is how far the order went when all
/// of them had their places, if they have.
pub fn has_reached(
    level: Durability,
    facts: &Facts,
    is_copied: bool,
    certified: Option<u64>,
) -> bool {
    match level {
        Durability::Local => true,
        Durability::Copied => is_copied,
        Durability::Committed => certified.is_some(),
        Durability::Pinned => match (certified, facts.pinned) {
            (Some(at), Some(pinned)) => pinned.i >= at,
            _ => false,
        },
    }
}

/// The answer to who waits for nothing but this device: how far the write has travelled by now.
async fn reached_now(identity: &Identity, batch: &Batch, done: &WriteDone) -> WriteAnswer {
    let (log, seq) = (done.log, done.seq);
    let look = identity
        .handle
        .look(move |replica, _| (replica.is_committed(&log, seq), replica.copies(&log, seq)));
    // It is saved, also where the pod ends just now.
    let (committed, copies) = look.await.unwrap_or_default();
    let durability = match (committed, copies) {
        (true, _) => Durability::Committed,
        (false, 0) => Durability::Local,
        (false, _) => Durability::Copied,
    };
    let receipt = receipt::of(done, batch.terms.is_some());
    let (event, copies) = (done.id.to_string(), copies as u64);
    WriteAnswer { paths: paths_of(batch), event, durability, copies, receipt }
}

/// The documents a batch touches, each once, in order.
fn paths_of(batch: &Batch) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let path = |mutation: &Mutation| mutation.path.as_str().to_owned();
    batch.ops.iter().map(path).filter(|path| seen.insert(path.clone())).collect()
}

/// Looks until `done` holds. What was written is saved, whatever comes of the waiting.
///
/// Facts take long to gather, so there are pauses between two looks. `is_near` ends one early: it
/// says, from the replica alone, when a look is likely to be the last.
pub async fn wait_until(
    identity: &Identity,
    wait: Wait,
    is_near: impl Fn(&Replica) -> bool + Send + 'static,
    mut done: impl FnMut(&Facts) -> bool + Send,
) -> Result<Facts, ApiError> {
    pipelining::pass();
    let since = Instant::now();
    let mut pause = PAUSE_MIN;
    let mut near = pin!(identity.handle.until(is_near).fuse());
    loop {
        let facts = Facts::of(identity).await.map_err(ApiError::saved)?;
        if done(&facts) {
            return Ok(facts);
        }
        let left = wait.limit.saturating_sub(since.elapsed());
        if left.is_zero() || is_in_vain(&facts, wait.level) {
            return Err(not_confirmed(&facts, wait, since.elapsed()));
        }
        // That the identity was closed, the next look says.
        let _ = tokio::time::timeout(pause.min(left), &mut near).await;
        pause = (pause * 2).min(PAUSE_MAX);
    }
}

/// The other devices that may take a copy, or those that keep checkpoints.
fn holders(facts: &Facts, level: Durability) -> Vec<String> {
    let is_one = |kind| level != Durability::Pinned || kind == rhizome_api::DeviceKind::CloudPeer;
    facts.others().filter(|one| is_one(one.kind)).map(|one| one.name.clone()).collect()
}

/// Whether nobody is there who could do what is waited for.
fn is_in_vain(facts: &Facts, level: Durability) -> bool {
    matches!(level, Durability::Copied | Durability::Pinned) && holders(facts, level).is_empty()
}

fn not_confirmed(facts: &Facts, wait: Wait, waited: Duration) -> ApiError {
    let awaited = |who: Vec<String>, nobody: &str| match who.as_slice() {
        [] => nobody.to_owned(),
        who => format!("waiting for {}", who.join(", ")),
    };
    let (what, why, hint) = match wait.level {
        Durability::Local | Durability::Copied => {
            let why = awaited(holders(facts, wait.level), "there is no other device yet");
            let is_alone = is_in_vain(facts, Durability::Copied);
            ("copied", why, if is_alone { "rhizome device link" } else { "rhizome status" })
        }
        Durability::Committed => {
            let away = facts.voters.iter().filter(|id| **id != facts.me);
            let who = away.map(|id| facts.name(id)).collect();
            ("confirmed", awaited(who, "ordering is in progress"), "rhizome status")
        }
        Durability::Pinned => {
            let why = awaited(holders(facts, wait.level), "there is no cloud peer yet");
            let has_host = !is_in_vain(facts, wait.level);
            let hint =
                if has_host { "rhizome snapshot create" } else { "rhizome peer add ADDRESS" };
            ("checkpointed on another device", why, hint)
        }
    };
    let message = match waited.min(wait.limit).as_millis() {
        0 => format!("not {what}: {why}"),
        waited_ms => format!("not {what} within {waited_ms} ms: {why}"),
    };
    ApiError::new(Problem::NOT_CONFIRMED, message).saved().hint(hint)
}
