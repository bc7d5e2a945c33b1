//! `files.withdraw`: deletes copies from a space so that no member can restore them.
//!
//! Their versions expire at once. An owner's pod then releases the contents, as after any expiry.

use super::content::Blocks;
use super::folders::{Use, open};
use super::{BlobRef, ExpiredVersion, Versions, Writer, invalid};
use crate::Context;
use crate::space::Spaces;
use crate::write::Wait;
use rhizome_api::ApiError;
use rhizome_api::outgoing::{WithdrawAnswer, WithdrawRequest};
use rhizome_api::space::Role;
use rhizome_files::pack::{Entry, Pack, PackId, Slice};
use rhizome_files::{Digest, Version};
use rhizome_replica::PinSet;

pub(crate) async fn withdraw(
    context: &dyn Context,
    request: WithdrawRequest,
) -> Result<WithdrawAnswer, ApiError> {
    let replica = &*context.replica()?;
    if !replica.is_space() {
        return Err(invalid("only copies in a space can be withdrawn"));
    }
    let versions = open(context, replica, &request.folder, Use::Write)?;
    let membership = Spaces::of(context)?.usable(&replica.id().to_string())?;
    let is_owner = membership.describe().await?.role == Some(Role::Owner);
    let entry = membership.entry()?;
    let mut others = Vec::new();
    versions.each(&mut |version| others.extend(version))?;
    let (mut answer, mut expired) = (WithdrawAnswer::default(), Vec::new());
    let mut writer = Writer::new(versions, replica.tick().now_ms);
    for id in request.versions.iter().filter_map(|id| id.parse().ok()) {
        // A repeated request finds none.
        let Some(named) = others.iter().find(|it| it.id == id).cloned() else { continue };
        let all: Vec<Version> = others.extract_if(.., |it| it.file == named.file).collect();
        let mut is_own = true;
        for version in &all {
            let author = versions.author(version.id)?;
            is_own &= author.is_some_and(|it| entry.has_device(&it));
            writer.push(&[], version.is_current().then_some(version.id).as_slice()).await?;
        }
        if is_own || is_owner {
            expired.extend(all);
        } else {
            answer.trashed.push(named.path.to_string());
            others.extend(all);
        }
    }
    writer.finish(Wait::of(None, None)).await?;
    // First, because a repeated request no longer knows the hashes.
    let mut hashes = Vec::from_iter(expired.iter().map(|version| version.sha256));
    hashes.retain(|hash| others.iter().all(|it| it.sha256 != *hash));
    remove_results(&Blocks::of(context, replica)?, versions, &hashes).await?;
    let mut writer = Writer::new(versions, 0);
    for batch in expired.chunks(ExpiredVersion::PER_DOCUMENT_MAX) {
        writer.add_expired(&Vec::from_iter(batch.iter().map(ExpiredVersion::of))).await?;
        for version in batch {
            writer.delete(version.id).await?;
        }
    }
    writer.finish(Wait::of(None, None)).await.map(|()| answer)
}

/// Rewrites the packs that hold thumbnails, previews or text of these contents.
async fn remove_results(
    blocks: &Blocks<'_>,
    versions: Versions<'_>,
    hashes: &[Digest],
) -> Result<(), ApiError> {
    let (is_removed, mut packs) = (|entry: &Entry| hashes.contains(&entry.sha256), Vec::new());
    versions
        .each_pack(&mut |pack| packs.extend(pack.entries.iter().any(is_removed).then_some(pack)))?;
    for Pack { id: old, kind, month, mut entries, mut parts } in packs {
        let removed: Vec<Entry> = entries.extract_if(.., |entry| is_removed(entry)).collect();
        let mut is_kept = !entries.is_empty();
        for (number, part) in (0..).zip(&mut parts) {
            let slices = removed.iter().flat_map(Entry::slices).filter(|slice| slice.0 == number);
            let slices: Vec<Slice> = slices.collect();
            // If a part is unavailable, the pack is deleted, and a pod derives its files again.
            is_kept = is_kept && (slices.is_empty() || blank(blocks, part, &slices).await.is_ok());
        }
        let entropy = versions.replica().tick().entropy;
        let id = PackId(std::array::from_fn(|at| entropy[at]));
        let new = is_kept.then_some(Pack { id, kind, month, entries, parts });
        versions.replace_packs(&[old], new.as_ref()).await?;
    }
    Ok(())
}

/// Replaces a part with one that has zeros in these ranges.
async fn blank(blocks: &Blocks<'_>, part: &mut BlobRef, slices: &[Slice]) -> Result<(), ApiError> {
    let (mut bytes, _) = blocks.range("a pack", Some(part), part.bytes, (0, None)).await?;
    for &Slice(_, offset, length) in slices {
        bytes.iter_mut().skip(offset as usize).take(length as usize).for_each(|byte| *byte = 0);
    }
    let mut sealing = blocks.sealing().await?;
    sealing.push(&bytes).await?;
    let sealed = sealing.finish(PinSet::files);
    *part = sealed.content;
    blocks.pin(sealed.set).await
}
