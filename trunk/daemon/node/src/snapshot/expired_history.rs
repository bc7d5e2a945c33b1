//! Deletes the history that is older than the retention. See `docs/decision/history.md`.
//!
//! Every pod that creates checkpoints keeps some as milestones. An admin releases the history
//! before an expired milestone, and each pod prunes at its own once a release covers it.

use super::retention::{count_if_pruned, explain, may_cut, plan};
use super::setting::{self, Retention};
use crate::identity::Identity;
use crate::identity::actor::PruneOutcome;
use crate::identity::pins::blocks_of;
use crate::{api_error, snapshot};
use rhizome_api::{ApiError, Problem};
use rhizome_block::Cid;
use rhizome_cluster::{Milestone, Milestones};
use rhizome_engine::PruneAt;
use rhizome_home::blocking::{block_in_place, lock};
use rhizome_home::json_file::{Content, JsonFile};
use rhizome_home::{IdentityHome, clock};
use rhizome_replica::{JournalBase, Outcome, PinSet, PruneObstacle, ReleaseObstacle};
use serde::{Deserialize, Serialize};
use std::sync::Mutex;

/// The milestones of an open identity or space.
pub(crate) struct Schedule {
    file: JsonFile<Stored>,
    running: tokio::sync::Mutex<()>,
    obstacle: Mutex<Option<String>>,
}

#[derive(Clone, Debug, Deserialize, Serialize)]
struct Stored {
    version: u8,
    milestones: Milestones,
}

impl Default for Stored {
    fn default() -> Self {
        Self { version: Self::VERSION, milestones: Milestones::default() }
    }
}

impl Content for Stored {
    const FILE: &'static str = "history.json";
    const VERSION: u8 = 1;
    const WAY_OUT: &'static str = "delete that file and restart the pod";
}

impl Schedule {
    pub(crate) fn open(home: &IdentityHome) -> Self {
        let (running, obstacle) = Default::default();
        Self { file: JsonFile::open(home.dir()), running, obstacle }
    }

    /// The checkpoints that garbage collection must spare.
    pub(crate) fn checkpoints(&self) -> Vec<Cid> {
        let stored = self.file.now();
        stored.milestones.all().iter().filter_map(|one| one.checkpoint().parse().ok()).collect()
    }

    /// Why the last check could not finish.
    pub(super) fn obstacle(&self) -> Option<String> {
        lock(&self.obstacle).clone()
    }

    fn wants(&self, index: u64) -> bool {
        self.file.now().milestones.wants(index)
    }

    /// Writes the file if `change` alters it.
    fn update<T>(&self, change: impl FnOnce(&mut Milestones) -> T) -> Result<T, ApiError> {
        let mut changed = self.file.now().milestones.clone();
        let result = change(&mut changed);
        if changed != self.file.now().milestones {
            block_in_place(|| self.file.change(|stored| stored.milestones = changed))?;
        }
        Ok(result)
    }
}

/// Counts the day, adds a milestone if one is due, and deletes the expired history unless
/// `postpones` says so.
pub(crate) async fn check(
    identity: &Identity,
    now_ms: u64,
    postpones: impl FnOnce() -> bool,
) -> Result<(), ApiError> {
    if !may_cut(identity).await {
        return Ok(());
    }
    let schedule = &identity.collector.history;
    let _running = schedule.running.lock().await;
    let result = advance(identity, now_ms, postpones).await;
    *lock(&schedule.obstacle) = result.clone().unwrap_or_else(|error| Some(error.to_string()));
    result.map(drop)
}

/// Whether this device will release history. It must not prune earlier, because it needs the
/// events after a milestone to know which attachments they refer to.
pub(super) async fn will_release(identity: &Identity) -> Result<bool, ApiError> {
    let has_milestones = !identity.collector.history.checkpoints().is_empty();
    Ok(has_milestones && may_release(identity).await?.is_ok())
}

async fn may_release(identity: &Identity) -> Result<Result<(), ReleaseObstacle>, ApiError> {
    Ok(identity.handle.look(|it, _| it.may_sign_release()).await?)
}

/// Returns what the deletion waits for.
async fn advance(
    identity: &Identity,
    now_ms: u64,
    postpones: impl FnOnce() -> bool,
) -> Result<Option<String>, ApiError> {
    let schedule = &identity.collector.history;
    let node = identity.file_cache.node().filter(|_| identity.is_space());
    let member = node.map(|node| setting::member_of(&node, identity)).transpose()?.flatten();
    let Some(person) = member.as_deref().or((!identity.is_space()).then_some(identity)) else {
        return Ok(None);
    };
    let Some(days) = Retention::of(person, identity)?.days() else {
        return schedule.update(|it| *it = Milestones::default()).map(|()| None);
    };
    let start = super::fingerprints::journal_start(identity).await?.map_or(0, |start| start.i);
    let is_new_day = schedule.update(|milestones| {
        milestones.remove_through(start);
        milestones.observe(now_ms, days)
    })?;
    if identity.is_damaged() {
        return Ok(Some("the stored data is damaged".to_owned()));
    }
    // A failure must not prevent the deletion, which may free the space that was missing.
    let added = add_milestone(identity, start, is_new_day, now_ms).await;
    let expired = Vec::from_iter(schedule.file.now().milestones.expired(now_ms).cloned());
    if expired.is_empty() || postpones() {
        return added.map(|()| None);
    }
    // A device that is behind may not know that the retention was extended.
    if !person.handle.look(|it, _| it.is_current()).await? {
        return Ok(Some("this device has not caught up with the others".to_owned()));
    }
    let waiting = delete(identity, &expired).await?;
    added.map(|()| waiting)
}

/// Keeps this device's newest attested checkpoint after order index `start`, if one is due.
async fn add_milestone(
    identity: &Identity,
    start: u64,
    may_cut: bool,
    now_ms: u64,
) -> Result<(), ApiError> {
    let schedule = &identity.collector.history;
    let applied = identity.handle.look(|it, _| it.applied().i).await?;
    if applied <= start || !schedule.wants(applied) {
        return Ok(());
    }
    if may_cut && snapshot::current(identity).await?.is_none() {
        snapshot::cut_confirmed(identity).await?;
    }
    if let Ok(newest) = plan(identity, PruneAt::Newest { forget: true }).await?
        && let JournalBase::Checkpoint(checkpoint) = newest.journal_base
        && schedule.wants(newest.seen.i)
    {
        identity.verify_by_replay().await?;
        schedule.update(|it| it.add(checkpoint.to_string(), newest.seen.i, now_ms))?;
    }
    Ok(())
}

/// Releases the history before the newest of `expired` if this device may, and prunes at the newest
/// one that a release covers.
async fn delete(identity: &Identity, expired: &[Milestone]) -> Result<Option<String>, ApiError> {
    let mut waiting = None;
    if let Some(newest) = expired.last()
        && newest.index() > forgotten_index(identity).await?
    {
        waiting = release(identity, newest).await?;
    }
    let (schedule, forgotten) = (&identity.collector.history, forgotten_index(identity).await?);
    let index = expired.iter().map(Milestone::index).rfind(|index| *index <= forgotten);
    // The release may have given it another manifest.
    let stored = schedule.file.now();
    let Some(covered) = stored.milestones.all().iter().find(|it| Some(it.index()) == index) else {
        return Ok(waiting);
    };
    let outcome = identity.handle.prune_at(PruneAt::Scheduled(manifest_of(covered)?)).await?;
    count_if_pruned(identity, &outcome);
    tracing::info!(?outcome, "pruned the expired history");
    Ok(match outcome {
        PruneOutcome::Pruned(_) | PruneOutcome::Needed(PruneObstacle::Nothing) => {
            schedule.update(|it| it.remove_through(covered.index()))?;
            waiting
        }
        PruneOutcome::Needed(obstacle) => Some(obstacle.to_string()),
        PruneOutcome::NoRoom => Some("not enough disk space to copy the journal".to_owned()),
        PruneOutcome::Refused(why) => Some(why.to_string()),
    })
}

/// The order index before which history is released, or 0.
async fn forgotten_index(identity: &Identity) -> Result<u64, ApiError> {
    Ok(identity.handle.look(|it, _| it.forgotten_before().map_or(0, |seen| seen.i)).await?)
}

/// Returns what the release waits for.
async fn release(identity: &Identity, milestone: &Milestone) -> Result<Option<String>, ApiError> {
    if may_release(identity).await?.is_err() {
        return Ok(None);
    }
    let (schedule, mut checkpoint) = (&identity.collector.history, manifest_of(milestone)?);
    match plan(identity, PruneAt::Scheduled(checkpoint)).await? {
        Ok(_) | Err(PruneObstacle::Unkept) => {}
        // A reform voided the checkpoint, or it is no longer stored.
        Err(PruneObstacle::Nothing) => {
            return schedule.update(|it| it.remove_through(milestone.index())).map(|()| None);
        }
        Err(obstacle) => return Ok(Some(obstacle.to_string())),
    }
    if identity.handle.look(move |it, _| it.is_released(&checkpoint)).await? {
        checkpoint = publish_again(identity, checkpoint).await?;
        schedule.update(|it| it.relist(milestone.index(), checkpoint.to_string()))?;
    }
    match identity.handle.release_expired(checkpoint, identity.collector.imports()).await? {
        Ok(_) => Ok(None),
        Err(obstacle) => Ok(Some(explain(identity, &obstacle))),
    }
}

/// Pins a released checkpoint under a new manifest, because a host needs it to prune.
async fn publish_again(identity: &Identity, released: Cid) -> Result<Cid, ApiError> {
    let (_, manifest, checkpoint) = snapshot::find(identity, Some(released.to_string())).await?;
    let mut cids = block_in_place(|| blocks_of(identity.handle.index(), &manifest))?;
    // The new manifest gets its own tree nodes and root chunks.
    cids.retain(|cid| {
        cid.codec() == rhizome_block::Codec::Raw && !manifest.root_chunks.contains(cid)
    });
    let nonce = clock::random();
    let set = identity.handle.look(move |it, _| checkpoint.pin_set(Vec::new(), it.keys(), nonce));
    let failed = || ApiError::new(Problem::INTERNAL, "cannot publish an old checkpoint again");
    match identity.handle.pin(PinSet { cids, ..set.await?.ok_or_else(failed)? }).await? {
        Outcome::Pinned { manifest } => Ok(manifest),
        _ => Err(failed()),
    }
}

fn manifest_of(milestone: &Milestone) -> Result<Cid, ApiError> {
    milestone.checkpoint().parse::<Cid>().map_err(|error| api_error::internal(&error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_1_is_read() {
        let stored = Stored::read(include_bytes!("../../fixtures/history-v1.json")).unwrap();
        let expired = Vec::from_iter(stored.milestones.expired(u64::MAX));
        assert_eq!((expired.len(), stored.milestones.all().len()), (1, 2));
        assert_eq!(manifest_of(expired[0]).unwrap().to_string(), expired[0].checkpoint());
    }
}
