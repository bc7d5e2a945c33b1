//! Checkpoints and releases of an admin browser, which let its host free quota.

use crate::attachments::unreadable;
use crate::browser::Browser;
use crate::replica::{Clock, Replica, refused};
use crate::spaces::Outcome;
use rhizome_api::{ApiError, Problem};
use rhizome_block::Cid;
use rhizome_engine::{Cut, EngineError, device_name, release_attachments, release_history_of};
use rhizome_handlers::files::{Expiry, Versions, all_folders};
use rhizome_replica::{
    Command, JournalBase, KnownSets, Manifest, PinPurpose, PruneObstacle, RELEASE_SETS_MAX,
    Release, ReleaseObstacle,
};
use serde_json::{Value as Json, json};
use std::collections::BTreeSet;

/// Deletes the ended versions of all private folders, and returns their number, or null while
/// events are missing. Forgetting history then releases their contents.
pub(super) async fn expire_files(browser: &Browser) -> Outcome {
    if !browser.with(Replica::may_expire_files)?? {
        return Ok(Json::Null);
    }
    let mut count = 0;
    for folder in all_folders(browser)? {
        let versions = Versions::new(browser, folder.id());
        let expired = Expiry::default().select(versions)?;
        expired.delete(versions).await?;
        count += expired.versions();
    }
    Ok(count.into())
}

impl Replica {
    /// Fails unless this device can also release the contents, which it cannot in a space.
    fn may_expire_files(&mut self, clock: &mut Clock<'_>) -> Result<bool, ApiError> {
        self.be_certain(clock)?;
        let replica = self.engine.replica();
        let allowed = match self.standing().damaged {
            true => Err(ReleaseObstacle::Unreadable),
            false => replica.may_sign_release(),
        };
        allowed.map_err(|it| ApiError::from_error(Problem::PRECONDITION, &it))?;
        Ok(replica.has_applied_all())
    }

    /// Creates a checkpoint unless one is current. Returns `false` while events are missing.
    pub(super) fn publish_checkpoint(&mut self, clock: &mut Clock<'_>) -> Result<bool, ApiError> {
        self.be_certain(clock)?;
        if self.standing().damaged {
            let message = "cannot create a checkpoint: this device's storage is damaged";
            return Err(ApiError::new(Problem::DAMAGED, message));
        }
        let replica = self.engine.replica();
        if !replica.has_applied_all() {
            return Ok(false);
        }
        if self.own_checkpoint()?.is_none_or(|(_, it)| it.seen != replica.applied()) {
            let cut = self.look(|replica, access| Cut::of(replica, access, &self.index));
            self.keep_checkpoint(clock, cut)?;
        }
        Ok(true)
    }

    /// Whether no connected host has this device's newest checkpoint.
    pub(super) fn is_uploading_checkpoint(&self) -> Result<bool, ApiError> {
        let needed = self.own_checkpoint()?.filter(|it| !self.engine.replica().is_released(&it.0));
        Ok(needed.is_some_and(|(cid, _)| !self.hosted_sets().contains(&cid)))
    }

    /// Creates the checkpoint that will replace the history, and returns its order index, or null
    /// while events are missing.
    pub(super) fn begin_forget(&mut self, clock: &mut Clock<'_>) -> Outcome {
        let allowed = self.engine.replica().may_sign_release();
        allowed.map_err(|it| ApiError::from_error(Problem::PRECONDITION, &it))?;
        self.be_certain(clock)?;
        if self.engine.replica().has_applied_all() && !self.standing().damaged {
            self.verify_index(clock)?;
        }
        Ok(self.publish_checkpoint(clock)?.then(|| self.engine.replica().applied().i).into())
    }

    /// Prunes and releases the history before the order index `at`, and returns the bytes freed
    /// here, or null while it waits for peers. With `isLast`, an earlier checkpoint will do.
    pub(super) fn release_and_prune(&mut self, clock: &mut Clock<'_>, arguments: &Json) -> Outcome {
        let (is_last, before) = (arguments["isLast"] == true, self.stored_bytes());
        let unread = |error: EngineError| refused(&error.into());
        let (sets, is_fetching) = self.all_sets(arguments["resend"] == true)?;
        let start =
            match self.engine.prunable(&self.index, &self.journal(), true).map_err(unread)? {
                _ if is_fetching && !is_last => return Ok(Json::Null),
                Ok(start) if is_last || Some(start.seen.i) >= arguments["at"].as_u64() => {
                    Some(start)
                }
                // An earlier attempt may have ended between pruning and releasing.
                Err(PruneObstacle::Nothing) => None,
                Err(obstacle) if is_last => return Err(self.explain(&obstacle)),
                _ => return Ok(Json::Null),
            };
        let base = self.look(rhizome_replica::Replica::standing).map_err(unreadable)?;
        let checkpoint = match start.as_ref().map(|start| &start.journal_base) {
            Some(JournalBase::Checkpoint(manifest)) => Some(*manifest),
            _ => base.and_then(|base| base.manifest),
        };
        let Some(checkpoint) = checkpoint else { return Ok(json!(0_u64)) };
        let releases = self.look(|it, access| release_history_of(it, access, checkpoint, sets));
        let releases = releases.map_err(unreadable)?;
        let releases = releases.map_err(|it| ApiError::from_error(Problem::PRECONDITION, &it))?;
        // Pruning checks that the checkpoint reproduces all documents, so it precedes the release.
        if let Some(start) = start {
            if !self.begin(&start).map_err(unread)? {
                let message = "cannot prune history: storage is full or a document is damaged";
                return Err(ApiError::new(Problem::DISK, message));
            }
            self.go_on_anew(clock)?;
        }
        for release in releases {
            self.run_command(clock, Command::Release(Box::new(release)))?;
        }
        Ok(before.saturating_sub(self.stored_bytes()).into())
    }

    /// Releases the attachments of a space that no document refers to, and returns their number, or
    /// null while it waits for the host. With `isLast`, it skips the sets that it cannot list.
    pub(super) fn release_attachments(
        &mut self,
        clock: &mut Clock<'_>,
        arguments: &Json,
    ) -> Outcome {
        self.be_certain(clock)?;
        let refusal = |obstacle: ReleaseObstacle| match obstacle {
            ReleaseObstacle::NotAdmin => {
                let message = "an owner of this space has a pod, which must free its quota";
                ApiError::new(Problem::PRECONDITION, message)
                    .hint("on that pod: rhizome snapshot prune --forget-history --space SPACE")
            }
            other => ApiError::from_error(Problem::PRECONDITION, &other),
        };
        self.engine.replica().may_release_attachments().map_err(refusal)?;
        let (sets, is_fetching) = self.all_sets(arguments["resend"] == true)?;
        if is_fetching && arguments["isLast"] != true || !self.engine.replica().has_applied_all() {
            return Ok(Json::Null);
        }
        if self.standing().damaged {
            return Err(refusal(ReleaseObstacle::Unreadable));
        }
        self.verify_index(clock)?;
        let releases = self.look(|replica, access| release_attachments(replica, access, sets));
        let mut count = 0;
        for release in releases.map_err(unreadable)?.map_err(refusal)? {
            count += release.sets.len() as u64;
            self.run_command(clock, Command::Release(Box::new(release)))?;
        }
        Ok(count.into())
    }

    /// Releases the checkpoints before this device's newest, or each sign-in would use more quota.
    /// Returns `false` while the host's manifests are in flight.
    pub(super) fn release_checkpoints(&mut self, clock: &mut Clock<'_>) -> Result<bool, ApiError> {
        let Some((own, Manifest { seen, .. })) = self.own_checkpoint()? else { return Ok(true) };
        let (known, is_fetching) = self.all_sets(false)?;
        let replica = self.engine.replica();
        let earlier = known.iter().filter(|(cid, (set, _))| {
            set.purpose == PinPurpose::Snapshot && set.seen.i < seen.i && !replica.is_released(cid)
        });
        let sets: Vec<Cid> = earlier.map(|(cid, _)| *cid).take(RELEASE_SETS_MAX).collect();
        if !is_fetching && !sets.is_empty() {
            let (checkpoint, base, files) = (Some(own), None, None);
            let release = Release { checkpoint, seen, sets, forgets: false, base, files };
            self.run_command(clock, Command::Release(Box::new(release)))?;
        }
        Ok(!is_fetching)
    }

    /// The sets stored here or on the host, and whether manifests of the latter are in flight. A
    /// browser stores only the attachments that it has uploaded itself.
    fn all_sets(&mut self, resend: bool) -> Result<(KnownSets, bool), ApiError> {
        let mut sets = self.look(rhizome_replica::Replica::pins).map_err(unreadable)?;
        let mut unknown = self.hosted_sets();
        unknown.retain(|cid| !sets.contains_key(cid) && !self.engine.replica().is_released(cid));
        let is_fetching = self.request_blocks(&unknown, resend)?;
        for cid in unknown {
            if let Some(Ok(manifest)) = self.available_block(&cid)?.map(|it| Manifest::read(&it)) {
                sets.insert(cid, (manifest, BTreeSet::new()));
            }
        }
        Ok((sets, is_fetching))
    }

    fn hosted_sets(&self) -> Vec<Cid> {
        let sets = |host| self.engine.replica().sets_of(&host).collect();
        self.connected_host().map(sets).unwrap_or_default()
    }

    pub(super) fn own_checkpoint(&self) -> Result<Option<(Cid, Manifest)>, ApiError> {
        let all = self.look(rhizome_replica::Replica::checkpoints).map_err(unreadable)?;
        Ok(all.into_iter().rfind(|(_, manifest)| manifest.author == self.device()))
    }

    fn explain(&self, obstacle: &PruneObstacle) -> ApiError {
        let (PruneObstacle::Unsealed { missing: devices } | PruneObstacle::Behind { devices }) =
            obstacle
        else {
            return ApiError::new(Problem::PRECONDITION, obstacle.to_string());
        };
        let names = Vec::from_iter(devices.iter().map(|id| device_name(self.engine.replica(), id)));
        let message = format!("these devices still need the history: {}", names.join(", "));
        ApiError::new(Problem::PRECONDITION, message).hint("open or remove them, and try again")
    }
}
