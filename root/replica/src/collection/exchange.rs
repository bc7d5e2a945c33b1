//! Stores releases and replicates them, so that peers stop offering the released sets.

use crate::batch::Staged;
use crate::collection::Summary;
use crate::collection::survivors::known_file_set;
use crate::rows::{self, space};
use crate::{
    Access, Batch, Checkpoints, CloseReason, CommandError, Effect, Io, JournalBase, Membership,
    Message, Peers, Release, ReleaseError, Releases, ReplicaKeys, Result, Transfers,
};
use rhizome_block::{Block, CborError, Cid, Codec, Gather};
use rhizome_identity::DeviceId;
use rhizome_log::{ChainPosition, Overlay};
use std::collections::BTreeSet;

/// Maximum number of stored releases. Evicting one is safe: its sets are merely retained.
pub(crate) const RELEASES_MAX: usize = 128;

/// The sets that devices for which `is_live` holds have released, read without the replica.
///
/// # Errors
///
/// Fails if the index cannot be read.
pub fn released_sets(
    index: &Overlay<'_>,
    is_live: impl Fn(&DeviceId) -> bool,
) -> Result<BTreeSet<Cid>> {
    let releases = Releases::open(index)?.stored.into_values().filter(|one| is_live(&one.author));
    Ok(releases.flat_map(|one| one.sets).gather())
}

pub(crate) fn release_key(id: &Cid) -> Vec<u8> {
    [&[space::RELEASE], id.to_bytes().as_slice()].concat()
}

impl Releases {
    pub(crate) fn is_released(&self, members: &Membership, set: &Cid) -> bool {
        self.stored.values().any(|one| one.sets.contains(set) && is_valid(members, one))
    }

    pub(crate) fn release_ids(&self, members: &Membership) -> Vec<Cid> {
        self.valid_releases(members).map(|(id, _)| *id).collect()
    }

    pub(crate) fn valid_releases(
        &self,
        members: &Membership,
    ) -> impl Iterator<Item = (&Cid, &Summary)> {
        self.stored.iter().filter(|(_, one)| is_valid(members, one))
    }

    /// Signs and stages a release of this device.
    pub(crate) fn sign_release(
        &self,
        keys: &ReplicaKeys,
        members: &Membership,
        batch: &mut Batch,
        release: Release,
    ) -> Result<(), CommandError> {
        if !may_sign(members, &members.device(), &release) {
            return Err(CommandError::NoAdmin);
        }
        self.stage_release(batch, release.sign(keys.signing()));
        Ok(())
    }

    fn stage_release(&self, batch: &mut Batch, block: Block) {
        if !self.stored.contains_key(&block.cid) {
            batch.push(Staged::Release(block.clone()), block);
        }
    }

    /// Indexes a durable release. Returns whether it is new and was retained.
    pub(crate) fn note_release(
        &mut self,
        members: &Membership,
        checkpoints: &Checkpoints,
        transfers: &mut Transfers,
        access: &mut Access,
        block: Block,
    ) -> bool {
        let Ok((release, author)) = Release::read(&block.bytes) else { return false };
        let start = checkpoints.pending_start().map(|start| &start.journal_base);
        let release = Summary::new(release, author);
        for set in &release.sets {
            if start != Some(&JournalBase::Checkpoint(*set)) {
                transfers.cancel_fetch(set);
            }
            // A file set stays listed until it is collected, because some blocks may be cached.
            if matches!(known_file_set(access, set), Ok(None)) {
                access.index.remove(rows::listed_key(set));
            }
            for (device, _) in members.state().devices() {
                access.index.remove(rows::kept_key(&device, set));
            }
        }
        let is_new = self.stored.insert(block.cid, release).is_none();
        self.check_survivors();
        access.index.put(release_key(&block.cid), block.bytes);
        self.evict_release(members, access);
        is_new && self.stored.contains_key(&block.cid)
    }

    /// Evicts a cancelled release, or else the oldest. The last one that forgets history stays,
    /// because a returning device needs it to accept a host's checkpoint.
    fn evict_release(&mut self, members: &Membership, access: &mut Access) {
        if self.stored.len() <= RELEASES_MAX {
            return;
        }
        let last = self.forgotten_before(members);
        let rank = |one: &Summary| (is_valid(members, one), Some(one.seen) == last, one.seen);
        if let Some((_, id)) = self.stored.iter().map(|(id, one)| (rank(one), *id)).min() {
            self.stored.remove(&id);
            access.index.remove(release_key(&id));
        }
    }

    pub(crate) fn forgotten_before(&self, members: &Membership) -> Option<ChainPosition> {
        self.valid_releases(members).filter(|(_, one)| one.forgets).map(|(_, one)| one.seen).max()
    }

    /// The checkpoint that replaces the forgotten history.
    pub(crate) fn retained_checkpoint(&self, members: &Membership) -> Option<Cid> {
        let forgetting =
            self.valid_releases(members).filter(|(_, one)| one.forgets && one.checkpoint.is_some());
        forgetting.max_by_key(|(_, one)| one.seen).and_then(|(_, one)| one.checkpoint)
    }

    pub(crate) fn announce_releases(
        &self,
        members: &Membership,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) {
        let ids = self.release_ids(members);
        if !ids.is_empty() {
            effects.push(Effect::Send(device, Message::Releases { ids }));
        }
    }

    pub(crate) fn take_release(
        &self,
        members: &Membership,
        peers: &mut Peers,
        batch: &mut Batch,
        from: DeviceId,
        bytes: &[u8],
        effects: &mut Vec<Effect>,
    ) {
        // The host accepted it while its author was live, and may have deleted the sets since.
        let is_relayed = |release: &Release, author| {
            release.is_of_attachments()
                && members.was_owners_browser(author)
                && members.is_cloud_peer(&from)
                && members.is_browser(&members.device())
        };
        match Release::read(bytes) {
            Ok((release, author))
                if may_sign(members, &author, &release) || is_relayed(&release, &author) =>
            {
                let cid = Cid::of(Codec::DagCbor, bytes);
                self.stage_release(batch, Block { cid, bytes: bytes.to_vec() });
            }
            Ok(_) => {
                peers.retry_later(from);
            }
            Err(ReleaseError::Decode(CborError::Version { version })) => {
                tracing::warn!(peer = %from.short(), version, "unsupported release version");
            }
            Err(_) => effects.push(Effect::Close(from, CloseReason::Misbehaved)),
        }
    }

    /// The sets that are named by releases which are no longer valid.
    pub(crate) fn cancelled_sets(&self, members: &Membership) -> Vec<Cid> {
        let cancelled = self.stored.values().filter(|one| !is_valid(members, one));
        cancelled.flat_map(|one| one.sets.iter().copied()).collect()
    }
}

fn may_sign(members: &Membership, author: &DeviceId, release: &Release) -> bool {
    match release.is_of_attachments() {
        true => members.may_release_attachments(author),
        false => members.may_sign_releases(author),
    }
}

/// Removing the author, or voiding the position in a reform, cancels a release. One of attachments
/// outlasts its author, or signing out would make the members upload them again.
fn is_valid(members: &Membership, release: &Summary) -> bool {
    let has_author = match release.is_of_attachments() {
        true => members.was_owners_browser(&release.author),
        false => members.may_sign_releases(&release.author),
    };
    has_author && !members.is_fenced(&release.seen)
}

pub(crate) fn request_releases(io: &mut Io, from: DeviceId, announced: &[Cid]) -> Result<()> {
    let mut ids = Vec::new();
    for id in announced.iter().take(RELEASES_MAX) {
        ids.extend(io.access.index.get(&release_key(id))?.is_none().then_some(*id));
    }
    if !ids.is_empty() {
        io.send(from, Message::WantReleases { ids });
    }
    Ok(())
}

pub(crate) fn send_releases(io: &mut Io, to: DeviceId, ids: &[Cid]) -> Result<()> {
    for id in ids.iter().take(RELEASES_MAX).copied().gather::<BTreeSet<Cid>>() {
        if let Some(bytes) = io.access.index.get(&release_key(&id))? {
            io.send(to, Message::Release { block: bytes.into() });
        }
    }
    Ok(())
}
