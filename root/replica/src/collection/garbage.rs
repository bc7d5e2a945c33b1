//! Decides which releases this replica may act on, and what they let it delete.

use crate::Feature;
use crate::access::{Access, ReplicaError};
use crate::checkpoints::bootstrap::{JournalBase, JournalStart};
use crate::collection::exchange::{Summary, release_key};
use crate::collection::release::Release;
use crate::pins::manifest::{Manifest, PinPurpose};
use crate::replica::Replica;
use crate::rows::{self, EntryRow};
use rhizome_block::{Cid, Gather};
use rhizome_cluster::EntryBody;
use rhizome_identity::DeviceId;
use rhizome_log::{ChainPosition, LogId};
use std::collections::{BTreeMap, BTreeSet};

/// Why this device cannot sign a release now.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum ReleaseObstacle {
    /// Only admins sign releases.
    #[error("this device is not an admin; run the command on an admin device")]
    NotAdmin,
    /// These devices are not known to understand releases.
    #[error("some devices run an older version or have not connected; update or remove them")]
    Unsupported(Vec<DeviceId>),
    /// A device has not attested the position, or the order may still change there.
    #[error("not every device has attested the checkpoint; create a new one")]
    Unsettled,
    /// References cannot be ruled out.
    #[error("some data is unreadable and may refer to attachments; run rhizome log verify")]
    Unreadable,
    /// The documents that will refer to new attachments may not be written yet.
    #[error("attachments are being imported; try again afterwards")]
    Importing,
    /// The disk refused the release.
    #[error("the release could not be saved; free some disk space and try again")]
    NotStored,
}

/// The state of a valid release on this replica.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct ReleaseStatus {
    /// The CID of the release.
    pub id: Cid,
    /// Whether this device signed it.
    pub is_own: bool,
    /// Whether this replica and all non-dormant devices have passed its position.
    pub is_settled: bool,
    /// Whether the retained checkpoint is stored here.
    pub has_checkpoint: bool,
}

/// The stored data that releases allow a replica to delete, before references are checked.
#[derive(Clone, Debug, Default)]
pub struct Garbage {
    /// The released sets.
    pub sets: BTreeMap<Cid, Manifest>,
    /// The order index before which document versions no longer count as references.
    pub forgotten_before: u64,
    /// Where the journal of a host may start.
    pub start: Option<JournalStart>,
}

impl Replica {
    /// Checks that this device may release data that precedes `seen`.
    ///
    /// # Errors
    ///
    /// The outer error means that the index cannot be read.
    pub fn may_release(
        &self,
        access: &Access<'_, '_>,
        seen: &ChainPosition,
    ) -> Result<Result<(), ReleaseObstacle>, ReplicaError> {
        Ok(if !self.may_sign_releases(&self.device()) {
            Err(ReleaseObstacle::NotAdmin)
        } else if !self.all_support(Feature::Release) {
            Err(ReleaseObstacle::Unsupported(self.lacking(Feature::Release)))
        } else if !self.is_final(access, seen)? || !self.not_sealed_since(access, seen)?.is_empty()
        {
            Err(ReleaseObstacle::Unsettled)
        } else {
            Ok(())
        })
    }

    /// Whether `seen` is applied here, and nothing suggests that the order will be redone.
    pub(crate) fn is_final(
        &self,
        access: &Access<'_, '_>,
        seen: &ChainPosition,
    ) -> Result<bool, ReplicaError> {
        let is_pruned = self.base_place().is_some_and(|base| seen.i < base.i);
        Ok(seen.i <= self.order.applied.i
            && self.is_certain_above(seen.i)
            && !self.has_two_orders()
            && self.unread.is_none()
            && !self.lacks_base_record()
            && (is_pruned || self.place(access, seen.i)? == Some(*seen)))
    }

    /// The valid releases.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn releases(&self, access: &Access<'_, '_>) -> Result<Vec<ReleaseStatus>, ReplicaError> {
        let (mut all, mut attested_to) = (Vec::new(), 0);
        for (id, one) in self.valid_releases() {
            if one.seen.i > attested_to && self.not_sealed_since(access, &one.seen)?.is_empty() {
                attested_to = one.seen.i;
            }
            all.push(ReleaseStatus {
                id: *id,
                is_own: one.author == self.device(),
                is_settled: one.seen.i <= attested_to && self.is_final(access, &one.seen)?,
                has_checkpoint: access.index.get(&rows::pin_key(&one.checkpoint))?.is_some(),
            });
        }
        Ok(all)
    }

    /// The checkpoint that a host must receive before it can delete the forgotten history.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn awaited_checkpoint(&self, access: &Access<'_, '_>) -> Result<Option<Cid>, ReplicaError> {
        let Some(checkpoint) = self.retained_checkpoint() else { return Ok(None) };
        Ok(access.index.get(&rows::pin_key(&checkpoint))?.is_none().then_some(checkpoint))
    }

    /// The garbage of the settled releases among `due`.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn garbage(
        &self,
        access: &Access<'_, '_>,
        due: &BTreeSet<Cid>,
    ) -> Result<Garbage, ReplicaError> {
        let mut ready = self.releases(access)?;
        ready.retain(|one| one.is_settled && due.contains(&one.id));
        let ready: Vec<_> =
            self.valid_releases().filter(|(id, _)| ready.iter().any(|it| it.id == **id)).collect();
        let (mut garbage, mut superseded_before) = (Garbage::default(), 0);
        for (_, one) in &ready {
            if one.seen.i > superseded_before && self.can_restore_from(access, one)? {
                superseded_before = one.seen.i;
            }
        }
        for (id, one) in ready.iter().filter(|(_, one)| one.forgets) {
            garbage.forgotten_before = garbage.forgotten_before.max(one.seen.i);
            if garbage.start.as_ref().is_none_or(|start| start.seen.i < one.seen.i) {
                garbage.start = self.host_start(access, id, one)?.or(garbage.start);
            }
        }
        let start = garbage.start.as_ref().map(|start| start.seen).or(self.base_place());
        let start = start.map_or(0, |seen| seen.i);
        let newest = self.checkpoints(access)?.pop().map(|(cid, _)| cid);
        for (cid, bytes) in self.manifests(access)? {
            let Some(manifest) = Manifest::of_row(&bytes) else { continue };
            let mut naming = ready.iter().filter(|(_, one)| one.sets.contains(&cid));
            let at = manifest.seen.i;
            let is_garbage = match manifest.purpose {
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
        Ok(garbage)
    }

    /// Whether the documents can be restored here without older checkpoints. A device has them in
    /// its journal; a host needs all blocks of the retained checkpoint.
    fn can_restore_from(
        &self,
        access: &Access<'_, '_>,
        release: &Summary,
    ) -> Result<bool, ReplicaError> {
        if self.keys.can_read() {
            return Ok(true);
        }
        let row = access.index.get(&rows::pin_key(&release.checkpoint))?;
        let Some(manifest) = row.and_then(|row| Manifest::of_row(&row)) else { return Ok(false) };
        let listing = manifest.all_blocks(access)?;
        for cid in &listing.blocks {
            if access.index.get(&rows::block_key(cid))?.is_none() {
                return Ok(false);
            }
        }
        Ok(listing.unread.is_empty()
            && manifest.purpose == PinPurpose::Snapshot
            && manifest.seen == release.seen)
    }

    /// The start of a host's journal without the history that a release forgets.
    fn host_start(
        &self,
        access: &Access<'_, '_>,
        id: &Cid,
        release: &Summary,
    ) -> Result<Option<JournalStart>, ReplicaError> {
        // An older build could not start from the checkpoint that this host would send instead.
        if self.keys.can_read()
            || release.seen.i < self.first_place()
            || !self.all_support(Feature::Release)
            || !self.can_restore_from(access, release)?
        {
            return Ok(None);
        }
        let stored = access.index.get(&release_key(id))?;
        let stored = stored.and_then(|bytes| Release::read(&bytes).ok()?.0.base);
        let Some((base, certificate)) = stored else { return Ok(None) };
        let is_sound = self.verify_certificate(&certificate).is_ok()
            && self.height_of(&base.control).is_some()
            && base.logs.iter().all(|one| one.end().1 <= self.held(&one.log));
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
        access: &Access<'_, '_>,
        sets: &BTreeMap<Cid, Manifest>,
    ) -> Result<Option<BTreeSet<Cid>>, ReplicaError> {
        let mut blocks: BTreeSet<Cid> = sets.keys().copied().gather();
        for manifest in sets.values() {
            blocks.extend(manifest.all_blocks(access)?.blocks);
        }
        for (_, bytes) in self.manifests(access)?.iter().filter(|it| !sets.contains_key(&it.0)) {
            let listing = Manifest::of_row(bytes).map(|one| one.all_blocks(access)).transpose()?;
            let Some(listing) = listing.filter(|it| it.unread.is_empty()) else { return Ok(None) };
            for cid in &listing.blocks {
                blocks.remove(cid);
            }
        }
        Ok(Some(blocks))
    }

    /// For each log, the last event that precedes everything sequenced after order index `i`, and
    /// everything pending or quarantined.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn heads_at(
        &self,
        access: &Access<'_, '_>,
        i: u64,
    ) -> Result<BTreeMap<LogId, u64>, ReplicaError> {
        let mut heads: BTreeMap<LogId, u64> =
            self.logs.iter().map(|(log, state)| (*log, state.row.effective)).gather();
        for at in (i + 1).max(self.first_place())..=self.order.applied.i {
            let row: Option<EntryRow> = rows::get(access.index, &rows::entry_key(at))?;
            if let Some(EntryBody::Range { log, from, .. }) = row.map(|row| row.body)
                && let Some(head) = heads.get_mut(&log)
            {
                *head = from.saturating_sub(1).min(*head).max(self.logs[&log].row.floor);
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
