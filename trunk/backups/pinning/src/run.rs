//! One run of a pin: audit the stored backups, upload and audit a new one, release expired ones.

use crate::audit::{Audit, fetch_head};
use crate::head::Head;
use crate::schedule::Entry;
use crate::targets::{self, Namespace, Target};
use crate::upload::Uploader;
use crate::{Events, predecessor};
use rhizome_api::pin::PinRun;
use rhizome_api::{ApiError, Problem};
use rhizome_backup::misses;
use rhizome_block::{Block, Cid};
use rhizome_home::clock;
use rhizome_node::limits::Bandwidth;
use rhizome_node::{Identity, Node, api_error};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

/// The second attempt repairs the damage that the audit of the first one found.
const ATTEMPTS: usize = 2;

/// Also returns the lost blocks of the retained backups.
pub(crate) async fn run(
    node: &Node,
    identity: &Arc<Identity>,
    entry: &Entry,
    audit: &mut Audit,
    events: &Events,
) -> Result<(PinRun, Vec<Cid>), ApiError> {
    let target = &*targets::open(&entry.location, Namespace::of(identity).await?)?;
    let (mut heads, stored) = survey(target, identity, entry, audit, events).await?;
    let (mut uploader, mut failed) = (Uploader::new(target, stored, events), Vec::new());
    let folder = Path::new(&entry.location.address);
    let scratch = if folder.is_absolute() { folder } else { node.dir() };
    uploader.limit = Bandwidth::upload(node).filter(|_| !folder.is_absolute());
    node.save_files(identity.id()).await;
    // The backup has every version from before this time, including those that were just saved.
    let at_ms = clock::now_ms();
    for _ in 0..ATTEMPTS {
        repair(identity, entry, audit, &mut uploader).await?;
        let (mut head, holdings) = uploader.add_identity(node, identity, scratch).await?;
        let past = heads.iter().filter(|head| head.is_past(clock::now_ms()));
        let newest = past.max_by_key(|head| head.created_ms);
        // After damage, a new root makes a pinning service fetch the missing blocks again.
        let is_undamaged = audit.findings.damaged().is_empty();
        match newest.filter(|it| it.has_contents_of(&head) && is_undamaged) {
            Some(unchanged) => head = unchanged.clone(),
            None => {
                let after_newest = newest.map_or(0, |it| it.created_ms.saturating_add(1));
                head.created_ms = at_ms.max(after_newest);
                head.set_packed(target.has_packs());
                uploader.add(head.to_block()).await?;
                uploader.flush().await?;
                target.commit(head.to_block().cid).await?;
            }
        }
        let root = head.to_block().cid;
        let live = audit.check(target, &[root], target.list().await?.as_ref(), events).await?;
        if audit.lost().any(|cid| live.contains(cid)) {
            if !heads.contains(&head) {
                failed.push(head.clone());
                heads.push(head);
            }
            continue;
        }
        let run = PinRun {
            at_ms,
            root: root.to_string(),
            blocks: live.len() as u64,
            blocks_audited: live.intersection(audit.findings.intact()).count() as u64,
            blocks_damaged: audit.findings.damaged().len() as u64,
            bytes_uploaded: uploader.bytes,
            left_out: head.left_out,
            holdings,
            ..PinRun::default()
        };
        drop((live, uploader));
        // A failed attempt must not displace a dated backup.
        let dated: Vec<_> = heads.iter().filter(|it| !failed.contains(it)).cloned().collect();
        let mut kept = head.retained(&heads, |id| misses(&run.holdings, id));
        kept.extend(head.dated(&dated, entry.keep.unwrap_or(1)));
        kept.push(&head);
        return release_others(target, &kept, run, audit, events).await;
    }
    let advice = match entry.location.address.starts_with("kubo:") {
        true => "stop kubo and run ipfs repo verify --drop",
        false => "check the target's storage",
    };
    let message = format!("blocks are missing or corrupt even after a new upload; {advice}");
    Err(ApiError::new(Problem::PIN_DAMAGED, message))
}

/// Has lost blocks uploaded again, including those of earlier backups that the identity still has.
async fn repair(
    identity: &Identity,
    entry: &Entry,
    audit: &Audit,
    uploader: &mut Uploader<'_>,
) -> Result<(), ApiError> {
    for cid in audit.lost() {
        uploader.stored.remove(cid);
    }
    if entry.keep.is_some() {
        for &cid in audit.findings.unrepaired() {
            if let Some(bytes) = identity.handle.block(cid).await? {
                uploader.add(Block { cid, bytes }).await?;
            }
        }
    }
    Ok(())
}

/// Deletes everything that the `kept` backups do not link, and completes the run's result.
async fn release_others(
    target: &dyn Target,
    kept: &[&Head],
    run: PinRun,
    audit: &mut Audit,
    events: &Events,
) -> Result<(PinRun, Vec<Cid>), ApiError> {
    let mut roots: Vec<Cid> = kept.iter().map(|head| head.to_block().cid).collect();
    roots.sort_unstable();
    roots.dedup();
    let live = audit.reachable(target, &roots, events).await?;
    let repaired = audit.findings.unrepaired().filter(|cid| live.contains(cid)).copied().collect();
    audit.read(target, repaired, events).await?;
    let mut lost: Vec<Cid> = audit.lost().copied().collect();
    // An unreadable node of an earlier backup may lead to the only copy of an omitted file.
    if run.left_out == 0 || lost.is_empty() {
        match audit.findings.is_full() {
            true => target.retain_exactly(&live).await?,
            false => target.retain(&live).await?,
        }
        lost.retain(|cid| live.contains(cid));
    }
    let affected = audit.affected();
    let damaged = roots.iter().filter(|root| affected.contains(root));
    let run = PinRun {
        backups: roots.len() as u64,
        oldest_ms: kept.iter().map(|head| head.created_ms).min(),
        backups_damaged: damaged.map(Cid::to_string).collect(),
        ..run
    };
    Ok((run, lost))
}

/// Audits this device's backups at the target. Returns their heads, and the stored blocks.
async fn survey(
    target: &dyn Target,
    identity: &Identity,
    entry: &Entry,
    audit: &mut Audit,
    events: &Events,
) -> Result<(Vec<Head>, BTreeSet<Cid>), ApiError> {
    let namespace = Namespace::of(identity).await?;
    if entry.last.is_none()
        && let Err(error) = predecessor::copy_blocks(identity, entry, &namespace, target).await
    {
        let error = api_error::with_causes(&targets::redact(error, &entry.location));
        tracing::info!(%error, "cannot copy the blocks of a removed device; uploading them");
    }
    let (mut backups, listed) = (target.backups().await?, target.list().await?);
    backups.retain(|backup| backup.device == namespace.device);
    if let Some(lost) = entry.last.as_ref().and_then(|last| last.root.parse().ok())
        && backups.is_empty()
    {
        audit.findings.record_damage(lost);
    }
    let (mut heads, roots) = (Vec::new(), Vec::from_iter(backups.iter().map(|it| it.root)));
    for root in &roots {
        heads.extend(fetch_head(target, *root).await?);
    }
    let reachable = audit.check(target, &roots, listed.as_ref(), events).await?;
    Ok((heads, listed.unwrap_or(reachable)))
}
