//! The pod's part of the write path: checking attachments, and waiting for a durability level.

use crate::api_error;
use crate::identity::Identity;
use crate::identity::facts::Facts;
use crate::identity::handle::{Handle, WriteDone};
use crate::identity::pins;
use crate::pipelining;
use futures_util::FutureExt;
use rhizome_api::{ApiError, Durability, Problem};
use rhizome_doc::{Batch, Documents, Op};
use rhizome_handlers::write::WAIT_MAX;
pub use rhizome_handlers::write::{WAIT_DEFAULT, Wait, mergeable, place, save, write, write_own};
use rhizome_home::blocking::block_in_place;
use rhizome_log::LogId;
use rhizome_replica::Replica;
use rhizome_schema::BlobRef;
use rhizome_store::ReserveGuard;
use std::pin::pin;
use std::time::{Duration, Instant};

/// Pauses between two looks at what others acknowledged: short enough not to be felt, and growing,
/// so that long waits cost nothing.
const PAUSE_MIN: Duration = Duration::from_millis(2);
const PAUSE_MAX: Duration = Duration::from_millis(100);

/// The first operation of a batch is named within this many bytes.
const DELETE_OFFSET_MAX: usize = 2048;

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

impl Identity {
    /// Opens the reserve of a full disk for a batch that only deletes.
    pub(super) fn reserve_for_deletion(&self, body: &[u8]) -> Option<ReserveGuard> {
        // The search spares other batches from being decoded.
        let mentions_deletion = body.windows(6).take(DELETE_OFFSET_MAX).any(|it| it == b"delete");
        let batch = mentions_deletion.then(|| Batch::from_body(body).ok())??;
        let only_deletes = batch.ops.iter().all(|mutation| mutation.op == Op::Delete);
        only_deletes.then(|| self.handle.store.borrow_reserve())
    }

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
