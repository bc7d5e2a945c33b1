//! Pruning and garbage collection: what this replica may delete.

use crate::checkpoints::prune::{
    certificate_at, holds_below, is_certain_above, journal_prefix, kept_above, may_have_forked,
    needless_gaps, stored_base, stored_checkpoints,
};
use crate::collection::Summary;
use crate::collection::exchange::release_key;
use crate::collection::garbage::{can_restore_from, exclusive_blocks};
use crate::collection::survivors::known_file_set;
use crate::pins::stored_manifests;
use crate::replica::complete::News;
use crate::rows::{self, EntryRow, space};
use crate::{
    Access, Base, Garbage, Io, JournalBase, JournalStart, Keep, Manifest, PinPurpose,
    PruneObstacle, Pruned, Release, ReleaseObstacle, ReleaseStatus, ReleasedFiles, Repair, Replica,
    Result,
};
use rhizome_block::{Cid, Gather};
use rhizome_cluster::{Certificate, EntryBody};
use rhizome_identity::DeviceId;
use rhizome_log::{ChainPosition, Gap, LogId};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

impl Replica {
    /// The base at which the journal starts, if it is pruned.
    pub fn standing(&self, access: &Access) -> Result<Option<Base>> {
        stored_base(access)
    }

    /// The complete checkpoints that are not void, oldest first.
    pub fn checkpoints(&self, access: &Access) -> Result<Vec<(Cid, Manifest)>> {
        stored_checkpoints(&self.members, access)
    }

    /// The stored certificate that ends at order index `i`, if any.
    pub fn certificate_at(&self, access: &Access, i: u64) -> Result<Option<Certificate>> {
        certificate_at(access, i)
    }

    /// The devices for whose attestations pruning and releases wait. Beside a pod, a browser is
    /// awaited only if it votes: it returns as a dormant device does.
    #[must_use]
    pub fn awaited_attesters(&self) -> BTreeSet<DeviceId> {
        let (members, all) = (&self.members, self.members.attesters());
        if all.iter().all(|it| members.is_browser(it)) {
            return all;
        }
        let votes = |it: &DeviceId| members.state().voters().contains(it);
        all.into_iter().filter(|it| !members.is_browser(it) || votes(it)).gather()
    }

    /// The awaited devices that have attested neither `seen` nor a later position.
    pub(super) fn not_attested_since(
        &self,
        access: &Access,
        seen: &ChainPosition,
    ) -> Result<BTreeSet<DeviceId>> {
        let awaited = self.awaited_attesters();
        self.seals.not_sealed_since(&self.members, &self.order, access, seen, awaited)
    }

    /// Whether the history before a local checkpoint can be pruned. With `forget`, the user does
    /// not want it stored anywhere.
    pub fn may_prune(
        &self,
        access: &Access,
        base: &Base,
        forget: bool,
    ) -> Result<Result<(), PruneObstacle>> {
        let Self { members, peers, seals, .. } = self;
        if let Some(obstacle) = self.local_obstacle(access, base)? {
            return Ok(Err(obstacle));
        }
        if self.sealed_at(&base.seen).is_none() {
            return Ok(Err(PruneObstacle::Unsealed {
                missing: seals.silent_at(members, &base.seen),
            }));
        }
        let devices = self.not_attested_since(access, &base.seen)?;
        if !devices.is_empty() {
            return Ok(Err(PruneObstacle::Behind { devices }));
        }
        let kept = forget
            || peers.devices().any(|device| holds_below(members, peers, device, base, false));
        Ok(if kept { Ok(()) } else { Err(PruneObstacle::Unkept) })
    }

    /// Repeats the checks for a checkpoint that [`Self::may_prune`] accepted weeks ago. Since then,
    /// newer attestations may have evicted its own, and a release may have superseded it.
    ///
    /// # Errors
    ///
    /// The outer error means that the index cannot be read.
    pub fn may_still_prune(
        &self,
        access: &Access,
        base: &Base,
    ) -> Result<Result<(), PruneObstacle>> {
        let Self { members, order, peers, releases, .. } = self;
        if let Some(obstacle) = self.local_obstacle(access, base)? {
            return Ok(Err(obstacle));
        }
        if order.position_at(members, access, base.seen.i)? != Some(base.seen) {
            return Ok(Err(PruneObstacle::Nothing));
        }
        let devices = self.not_attested_since(access, &base.seen)?;
        if !devices.is_empty() {
            return Ok(Err(PruneObstacle::Behind { devices }));
        }
        let is_released =
            base.manifest.is_some_and(|manifest| releases.is_released(members, &manifest));
        let kept = self.forgotten_before() >= Some(base.seen)
            || peers.devices().any(|device| holds_below(members, peers, device, base, is_released));
        Ok(if kept { Ok(()) } else { Err(PruneObstacle::Unkept) })
    }

    /// The obstacle in this replica's own journal or order, if there is one.
    fn local_obstacle(&self, access: &Access, base: &Base) -> Result<Option<PruneObstacle>> {
        let stands = stored_base(access)?.is_some_and(|old| old.seen.i >= base.seen.i);
        Ok(if stands || base.seen.i == 0 || base.seen.i > self.order.applied().i {
            Some(PruneObstacle::Nothing)
        } else if !is_certain_above(&self.members, &self.order, &self.damage, base.seen.i) {
            Some(PruneObstacle::Uncertain)
        } else if self.forks.has_two_orders(&self.members) {
            Some(PruneObstacle::TwoOrders)
        } else {
            may_have_forked(&self.members, &self.order, &self.peers, access, base)?
                .then_some(PruneObstacle::Uncertain)
        })
    }

    /// The journal as it would be if it started at `base`, whose position `certificate` proves.
    /// `None` if a required block is missing. A replica whose order ends before the base fetches
    /// the later entries again, unless it ends at damage: the entries after that may exist nowhere
    /// else.
    pub fn pruned(
        &self,
        access: &Access,
        base: &Base,
        certificate: Option<&Certificate>,
    ) -> Result<Option<Pruned>> {
        let Some(mut first) = journal_prefix(&self.members, access, base, certificate)? else {
            return Ok(None);
        };
        first.extend(self.order.past_groups_block(&self.members, access, base)?);
        let behind = self.order.end().i < base.seen.i && !self.damage.has_entries_behind_gap();
        let kept = kept_above(&self.keys, &self.releases, access, base)?;
        let keep = Keep::above(&self.forks, base, !behind, &first, kept);
        Ok(Some(Pruned { first, keep, is_mended: is_mended(access)? }))
    }

    /// The journal with all of its history, for a rewrite that only [discards](Keep::discard) sets.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn unpruned(&self, access: &Access) -> Result<Pruned> {
        let keep = Keep::all(&self.forks);
        Ok(Pruned { first: Vec::new(), keep, is_mended: is_mended(access)? })
    }

    /// The gaps that held only history which the checkpoint replaces. A journal that starts there
    /// is complete without them, even if no peer had a good copy.
    pub fn needless_gaps(
        &self,
        access: &Access,
        damage: &Repair,
        keep: &Keep,
    ) -> Result<BTreeSet<Gap>> {
        needless_gaps(access, damage, keep)
    }

    /// Whether a valid release names the set with this manifest.
    #[must_use]
    pub fn is_released(&self, set: &Cid) -> bool {
        self.releases.is_released(&self.members, set)
    }

    /// The CIDs of the valid releases.
    #[must_use]
    pub fn release_ids(&self) -> Vec<Cid> {
        self.releases.release_ids(&self.members)
    }

    /// The position before which the user has given up history.
    #[must_use]
    pub fn forgotten_before(&self) -> Option<ChainPosition> {
        self.releases.forgotten_before(&self.members)
    }

    /// The checkpoint that replaces the forgotten history.
    #[must_use]
    pub fn retained_checkpoint(&self) -> Option<Cid> {
        self.releases.retained_checkpoint(&self.members)
    }

    /// Announces new releases and withdraws the offers of their sets. The sets of releases that a
    /// control record has cancelled are offered again.
    pub(super) fn sync_releases(&mut self, io: &mut Io, news: &News) -> Result<()> {
        let sets =
            if news.control { self.releases.cancelled_sets(&self.members) } else { Vec::new() };
        if !news.released && sets.is_empty() {
            return Ok(());
        }
        for device in self.peers.greeted() {
            self.releases.announce_releases(&self.members, device, io.effects);
            // The peer may have deleted them meanwhile, so it must acknowledge them again.
            self.peers.doubt_kept(&device, &sets);
            self.peers.offer(&self.members, &self.releases, io, device, &sets)?;
        }
        // A checkpoint that was declined may be acceptable now.
        self.peers.retry_deferred(&self.members, &self.logs, &self.order, io)
    }

    /// Checks that this device may release data that precedes `seen`.
    ///
    /// # Errors
    ///
    /// The outer error means that the index cannot be read.
    pub fn may_release(
        &self,
        access: &Access,
        seen: &ChainPosition,
    ) -> Result<Result<(), ReleaseObstacle>> {
        Ok(if let Err(obstacle) = self.may_sign_release() {
            Err(obstacle)
        } else if !self.is_final(access, seen)?
            || !self.not_attested_since(access, seen)?.is_empty()
        {
            Err(ReleaseObstacle::Unsettled)
        } else {
            Ok(())
        })
    }

    /// Checks that this device may sign releases.
    ///
    /// # Errors
    ///
    /// Fails unless it is an admin, or in a space an owner's.
    pub fn may_sign_release(&self) -> Result<(), ReleaseObstacle> {
        self.members.may_sign_releases(&self.device()).ok_or(ReleaseObstacle::NotAdmin)
    }

    /// Checks that this device may sign a release of attachments only.
    ///
    /// # Errors
    ///
    /// Fails if it may not.
    pub fn may_release_attachments(&self) -> Result<(), ReleaseObstacle> {
        self.members.may_release_attachments(&self.device()).ok_or(ReleaseObstacle::NotAdmin)
    }

    /// Whether a host may have pruned history for which no trusted checkpoint is known.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn may_strand_new_devices(&self, access: &Access) -> Result<bool> {
        let start = stored_base(access)?.map(|base| base.seen.i);
        let Some(start) = start.max(self.releases.pruned_up_to()) else { return Ok(false) };
        Ok(!self.pins(access)?.iter().any(|(cid, (set, _))| {
            set.purpose == PinPurpose::Snapshot
                && set.seen.i >= start
                && self.members.vouches_for_checkpoints(&set.author)
                && !self.is_released(cid)
        }))
    }

    /// The newest position that all awaited devices have attested or passed.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn attested_by_all(&self, access: &Access) -> Result<Option<ChainPosition>> {
        self.seals.attested_by_all(&self.members, &self.order, access, &self.awaited_attesters())
    }

    /// The order index of the newest applied release that can delete file sets.
    #[must_use]
    pub fn files_released_at(&self) -> Option<u64> {
        let releases = self.releases.valid_releases(&self.members);
        let indexes = releases.filter(|(_, it)| it.releases_files()).map(|(_, it)| it.seen.i);
        indexes.filter(|i| *i <= self.order.applied().i).max()
    }

    /// The known file sets of which an applied release deletes a file.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn released_files(&self, access: &Access) -> Result<Vec<ReleasedFiles>> {
        self.releases.released_files(&self.members, access, self.order.applied().i)
    }

    /// Whether `seen` is applied here, and nothing suggests that the order will be redone.
    pub(super) fn is_final(&self, access: &Access, seen: &ChainPosition) -> Result<bool> {
        let is_pruned = self.order.base_position().is_some_and(|base| seen.i < base.i);
        Ok(seen.i <= self.order.applied().i
            && is_certain_above(&self.members, &self.order, &self.damage, seen.i)
            && !self.forks.has_two_orders(&self.members)
            && !self.order.has_unread_checkpoint()
            && !self.order.lacks_base_record(&self.members)
            && (is_pruned || self.order.position_at(&self.members, access, seen.i)? == Some(*seen)))
    }

    /// The valid releases.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn releases(&self, access: &Access) -> Result<Vec<ReleaseStatus>> {
        let (mut all, mut attested_to) = (Vec::new(), 0);
        let valid = self.releases.valid_releases(&self.members).map(|(_, one)| one);
        let urgent = valid.filter(|one| one.files.as_ref().is_some_and(|files| files.urgent));
        let urgent_to = urgent.map(|one| one.seen.i).max();
        for (id, one) in self.releases.valid_releases(&self.members) {
            if one.seen.i > attested_to && self.not_attested_since(access, &one.seen)?.is_empty() {
                attested_to = one.seen.i;
            }
            all.push(ReleaseStatus {
                id: *id,
                is_own: one.author == self.device(),
                is_settled: one.seen.i <= attested_to && self.is_final(access, &one.seen)?,
                has_checkpoint: match &one.checkpoint {
                    Some(checkpoint) => access.index.get(&rows::pin_key(checkpoint))?.is_some(),
                    None => false,
                },
                expires_files: one.files.is_some(),
                is_urgent: one.files.is_none() || Some(one.seen.i) <= urgent_to,
            });
        }
        Ok(all)
    }

    /// The checkpoint that a host must receive before it can delete the forgotten history.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn awaited_checkpoint(&self, access: &Access) -> Result<Option<Cid>> {
        let Some(checkpoint) = self.retained_checkpoint() else {
            return Ok(None);
        };
        Ok(access.index.get(&rows::pin_key(&checkpoint))?.is_none().then_some(checkpoint))
    }

    /// The garbage of the settled releases among `due`.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn garbage(&self, access: &Access, due: &BTreeSet<Cid>) -> Result<Garbage> {
        let mut ready = self.releases(access)?;
        ready.retain(|one| one.is_settled && due.contains(&one.id));
        let ready: Vec<_> = self
            .releases
            .valid_releases(&self.members)
            .filter(|(id, _)| ready.iter().any(|it| it.id == **id))
            .collect();
        let (mut garbage, mut superseded_before) = (Garbage::default(), 0);
        for (_, one) in &ready {
            if one.seen.i > superseded_before && can_restore_from(&self.keys, access, one)? {
                superseded_before = one.seen.i;
            }
        }
        for (id, one) in ready.iter().filter(|(_, one)| one.forgets) {
            garbage.forgotten_before = garbage.forgotten_before.max(one.seen.i);
            if garbage.start.as_ref().is_none_or(|start| start.seen.i < one.seen.i) {
                garbage.start = self.host_start(access, id, one)?.or(garbage.start);
            }
        }
        let start = garbage.start.as_ref().map(|start| start.seen).or(self.order.base_position());
        let start = start.map_or(0, |seen| seen.i);
        let newest = stored_checkpoints(&self.members, access)?.pop().map(|(cid, _)| cid);
        for (cid, bytes) in stored_manifests(access)? {
            let Some(manifest) = Manifest::of_row(&bytes) else { continue };
            let mut naming = ready.iter().filter(|(_, one)| one.sets.contains(&cid));
            let at = manifest.seen.i;
            let is_garbage = match manifest.purpose {
                PinPurpose::Attachment if manifest.is_file_set() => false,
                PinPurpose::Attachment => naming.any(|(_, one)| one.forgets),
                PinPurpose::Snapshot if at == start || Some(cid) == newest => false,
                // One that precedes the journal cannot be brought up to date.
                PinPurpose::Snapshot => {
                    at < superseded_before && (at < start || naming.next().is_some())
                }
            };
            if is_garbage {
                garbage.sets.insert(cid, manifest);
            }
        }
        for set in ready.iter().filter(|(_, one)| one.releases_files()).flat_map(|it| &it.1.sets) {
            if let Some(manifest) = known_file_set(access, set)?
                && self.releases.is_relisted(&self.members, access, set)?
            {
                garbage.sets.insert(*set, manifest);
            }
        }
        Ok(garbage)
    }

    /// The start of a host's journal without the history that a release forgets.
    fn host_start(
        &self,
        access: &Access,
        id: &Cid,
        release: &Summary,
    ) -> Result<Option<JournalStart>> {
        if self.keys.can_read()
            || release.seen.i < self.order.first_position()
            || !can_restore_from(&self.keys, access, release)?
        {
            return Ok(None);
        }
        let stored = access.index.get(&release_key(id))?;
        let stored = stored.and_then(|bytes| Release::read(&bytes).ok()?.0.base);
        let Some((base, certificate)) = stored else { return Ok(None) };
        let is_sound = self.order.verify_certificate(&self.members, &certificate).is_ok()
            && self.members.height_of(&base.control).is_some()
            && base.logs.iter().all(|one| one.end().1 <= self.logs.held(&one.log));
        let journal_base = JournalBase::Blind(Box::new(base.blinded()));
        let start = JournalStart { journal_base, seen: base.seen, certificate: Some(certificate) };
        Ok(is_sound.then_some(start))
    }

    /// The manifests and blocks that only `sets` use. `None` if a retained set cannot be listed.
    ///
    /// # Errors
    ///
    /// Fails if the index or a block cannot be read.
    pub fn exclusive_blocks(
        &self,
        access: &Access,
        sets: &BTreeMap<Cid, Manifest>,
    ) -> Result<Option<BTreeSet<Cid>>> {
        exclusive_blocks(access, sets)
    }

    /// For each log, the last event that precedes everything sequenced after order index `i`, and
    /// everything pending or quarantined.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn heads_at(&self, access: &Access, i: u64) -> Result<BTreeMap<LogId, u64>> {
        let mut heads: BTreeMap<LogId, u64> =
            self.logs.iter().map(|(log, state)| (*log, state.row.effective)).gather();
        for at in (i + 1).max(self.order.first_position())..=self.order.applied().i {
            let row: Option<EntryRow> = rows::get(access.index, &rows::entry_key(at))?;
            if let Some(EntryBody::Range { log, from, .. }) = row.map(|row| row.body)
                && let Some(head) = heads.get_mut(&log)
            {
                *head = from.saturating_sub(1).min(*head).max(self.logs.floor(&log));
            }
        }
        Ok(heads)
    }

    /// The last stored event of each log, quarantined events included.
    #[must_use]
    pub fn held_heads(&self) -> BTreeMap<LogId, u64> {
        self.logs.iter().map(|(log, state)| (*log, state.row.held_seq())).gather()
    }
}

/// Whether data was repaired since the journal was last rewritten.
fn is_mended(access: &Access) -> Result<bool> {
    let mut found = false;
    access.index.scan_prefix(&[space::MEND], &mut |_, _| {
        found = true;
        ControlFlow::Break(())
    })?;
    Ok(found)
}
