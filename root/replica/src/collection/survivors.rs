//! Relists the blocks of a released file set that are still in use.
//!
//! A release carries a bitmap and a signature, from which every holder of the old manifest derives
//! the same new one. The signer therefore needs none of the blocks, and no replica can learn of
//! the release without learning what survives it.

use crate::collection::Summary;
use crate::{Access, Batch, Manifest, Membership, PinPurpose, Releases, Result, rows};
use rhizome_block::{Block, Cid};
use rhizome_identity::{DeviceId, Signature, SigningKeys};
use rhizome_log::ChainPosition;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

/// An upper bound for the encoding of [`Survivors`] without its bitmap.
const FIXED_BYTES: usize = 200;

/// Some blocks of a released set, and the signature of the manifest that lists them from now on.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct Survivors {
    set: Cid,
    /// One bit per block of `set`, least significant first.
    keep: ByteBuf,
    /// Whether the successor is an ordinary attachment, which does not expire.
    permanent: bool,
    successor: Cid,
    sig: Signature,
}

/// A released file set that is stored or listed here.
#[derive(Clone, Debug)]
pub struct ReleasedFiles {
    /// The CID of its manifest.
    pub set: Cid,
    /// Its manifest, without the files that survive in another set.
    pub manifest: Manifest,
}

impl Survivors {
    /// Lists the blocks of a set for which `survives` holds, for a release at `seen`.
    #[must_use]
    pub fn sign(
        keys: &SigningKeys,
        seen: ChainPosition,
        (set, manifest): (Cid, &Manifest),
        permanent: bool,
        survives: impl Fn(&Cid) -> bool,
    ) -> Self {
        let mut keep = vec![0; manifest.blocks.len().div_ceil(8)];
        for (at, block) in manifest.blocks.iter().enumerate() {
            keep[at / 8] |= u8::from(survives(block)) << (at % 8);
        }
        let new = successor_of((set, manifest), &keep, permanent, (keys.device_id(), seen));
        let sig = new.signature(keys);
        Self { set, keep: keep.into(), permanent, successor: new.with_signature(sig).cid, sig }
    }

    /// The released set.
    #[must_use]
    pub const fn set(&self) -> &Cid {
        &self.set
    }

    /// An upper bound for the size of its encoding.
    #[must_use]
    pub fn bytes_max(&self) -> usize {
        FIXED_BYTES + self.keep.len()
    }

    /// The signed successor of the manifest `old`. `None` if the release describes it wrongly.
    fn derive(&self, release: &Summary, old: &[u8]) -> Option<Block> {
        let old = Manifest::of_row(old).filter(Manifest::is_file_set)?;
        let signer = (release.author, release.seen);
        let new = successor_of((self.set, &old), &self.keep, self.permanent, signer);
        let block = new.with_signature(self.sig);
        (block.cid == self.successor && Manifest::read(&block.bytes).is_ok()).then_some(block)
    }

    /// Whether the successor is stored here, or was left to a host that reports it.
    fn is_stored(&self, members: &Membership, access: &Access) -> Result<bool> {
        let has_row = |key: Vec<u8>| access.index.get(&key).map(|row| row.is_some());
        let devices = members.state().devices();
        for (host, _) in devices.filter(|(_, it)| it.is_live() && !it.holds_keys()) {
            if has_row(rows::kept_key(&host, &self.successor))?
                && has_row(rows::listed_key(&self.successor))?
            {
                return Ok(true);
            }
        }
        Ok(has_row(rows::pin_key(&self.successor))?)
    }
}

/// The manifest of a file set that is stored here or only listed.
pub(crate) fn known_file_set(access: &Access, set: &Cid) -> Result<Option<Manifest>> {
    let row = match access.index.get(&rows::pin_key(set))? {
        None => access.index.get(&rows::listed_key(set))?,
        held => held,
    };
    Ok(row.and_then(|row| Manifest::of_row(&row)).filter(Manifest::is_file_set))
}

fn successor_of(
    (set, old): (Cid, &Manifest),
    keep: &[u8],
    permanent: bool,
    (author, seen): (DeviceId, ChainPosition),
) -> Manifest {
    let blocks = old.blocks.iter().enumerate().filter(|(at, _)| has_bit(keep, *at));
    let blocks = blocks.map(|(_, block)| *block).collect();
    let marker: &[u8] = if permanent { &[] } else { old.marker() };
    let root = [marker, set.to_bytes().as_slice()].concat();
    let mut new = Manifest::new(PinPurpose::Attachment, seen, blocks, root);
    new.author = author;
    new
}

fn has_bit(bitmap: &[u8], at: usize) -> bool {
    bitmap.get(at / 8).is_some_and(|byte| byte & (1 << (at % 8)) != 0)
}

impl Summary {
    fn survivors(&self) -> &[Survivors] {
        self.files.as_ref().map_or(&[], |files| &files.survivors)
    }

    fn survivors_of(&self, set: &Cid) -> &[Survivors] {
        let all = self.survivors();
        &all[all.partition_point(|it| it.set < *set)..all.partition_point(|it| it.set <= *set)]
    }
}

impl Releases {
    /// Makes the next flush look for missing successors. A crash can lose one.
    pub(crate) const fn check_survivors(&mut self) {
        self.is_relisting_due = true;
    }

    /// Notes a stored manifest, which may be released already.
    pub(crate) fn note_set(&mut self, set: &Cid) {
        self.is_relisting_due |= self.stored.values().any(|it| !it.survivors_of(set).is_empty());
    }

    /// Stages the successors of the released sets that are stored here, and lists the successors
    /// of those that are only listed.
    pub(crate) fn relist_survivors(
        &mut self,
        members: &Membership,
        batch: &mut Batch,
        access: &mut Access,
    ) -> Result<()> {
        if !std::mem::take(&mut self.is_relisting_due) {
            return Ok(());
        }
        let all = self.valid_releases(members).flat_map(|(_, release)| release.survivors());
        let mut sets: Vec<Cid> = all.map(|survivors| survivors.set).collect();
        while let Some(set) = sets.pop() {
            if let Some(old) = access.index.get(&rows::pin_key(&set))? {
                for (release, it) in self.survivors_of(members, &set) {
                    if !it.is_stored(members, access)?
                        && batch.blocks().iter().all(|block| block.cid != it.successor)
                        && let Some(block) = it.derive(release, &old)
                    {
                        batch.stage_manifest(block, None);
                    }
                }
            } else if let Some(old) = access.index.get(&rows::listed_key(&set))? {
                for (release, it) in self.survivors_of(members, &set) {
                    // Every pod is offered an ordinary attachment.
                    if !it.permanent
                        && access.index.get(&rows::pin_key(&it.successor))?.is_none()
                        && access.index.get(&rows::listed_key(&it.successor))?.is_none()
                        && let Some(block) = it.derive(release, &old)
                    {
                        sets.push(block.cid);
                        access.index.put(rows::listed_key(&block.cid), block.bytes);
                    }
                }
            }
        }
        Ok(())
    }

    /// Whether deleting a released file set would spare all of its survivors.
    pub(crate) fn is_relisted(
        &self,
        members: &Membership,
        access: &Access,
        set: &Cid,
    ) -> Result<bool> {
        let is_held = access.index.get(&rows::pin_key(set))?.is_some();
        for (_, survivors) in self.survivors_of(members, set) {
            // The host may have deleted a released successor, and only a holder can recreate it.
            let is_awaited = is_held || !self.is_released(members, &survivors.successor);
            if is_awaited && !survivors.is_stored(members, access)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The known file sets of which the releases up to order index `i` delete a file.
    pub(crate) fn released_files(
        &self,
        members: &Membership,
        access: &Access,
        i: u64,
    ) -> Result<Vec<ReleasedFiles>> {
        let releases = self.valid_releases(members).map(|(_, release)| release);
        let releases = releases.filter(|it| it.releases_files() && it.seen.i <= i);
        let mut found = Vec::new();
        for &set in releases.flat_map(|release| &release.sets) {
            let Some(mut manifest) = known_file_set(access, &set)? else { continue };
            let survivors = self.survivors_of(members, &set);
            let survives = |at| survivors.iter().any(|(_, it)| has_bit(&it.keep, at));
            let dropped = manifest.blocks.iter().enumerate().filter(|(at, _)| !survives(*at));
            let dropped: Vec<Cid> = dropped.map(|(_, block)| *block).collect();
            if dropped.is_empty() {
                continue;
            }
            if manifest.has_small_files() {
                manifest.blocks = dropped;
            }
            found.push(ReleasedFiles { set, manifest });
        }
        Ok(found)
    }

    fn survivors_of<'a>(
        &'a self,
        members: &'a Membership,
        set: &Cid,
    ) -> Vec<(&'a Summary, &'a Survivors)> {
        let mut found = Vec::new();
        for (_, release) in self.valid_releases(members) {
            found.extend(release.survivors_of(set).iter().map(|it| (release, it)));
        }
        found
    }
}
