//! One run of a pin: audit the stored backup, upload and audit the new one, release the old one.

use crate::Events;
use crate::audit::{Audit, fetch_head};
use crate::head::Head;
use crate::schedule::Entry;
use crate::targets::{self, Namespace, Target};
use crate::upload::Uploader;
use rhizome_api::pin::PinRun;
use rhizome_api::{ApiError, Problem};
use rhizome_block::Cid;
use rhizome_enroll::backup::misses;
use rhizome_home::clock;
use rhizome_node::{Identity, Node};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The second attempt repairs the damage that the audit of the first one found.
const ATTEMPTS: usize = 2;

/// Backup times keep increasing across clock adjustments up to this size.
const CLOCK_SKEW_MS_MAX: u64 = 60_000;

pub(crate) async fn run(
    node: &Node,
    identity: &Arc<Identity>,
    entry: &Entry,
    audit: &mut Audit,
    events: &Events,
) -> Result<PinRun, ApiError> {
    let (at_ms, namespace) = (clock::now_ms(), Namespace::of(identity).await?);
    let target = &*targets::open(&entry.location, namespace.clone())?;
    let (mut heads, stored) = survey(target, &namespace, entry, audit, events).await?;
    let mut uploader = Uploader::new(target, stored, events);
    for _ in 0..ATTEMPTS {
        for cid in audit.findings.unrepaired() {
            uploader.stored.remove(cid);
        }
        let (mut head, holdings) = uploader.add_identity(node, identity).await?;
        // A time in the future comes from a clock that has been corrected since.
        let latest_ms = clock::now_ms().saturating_add(CLOCK_SKEW_MS_MAX);
        let past = heads.iter().filter(|head| head.created_ms <= latest_ms);
        let newest = past.max_by_key(|head| head.created_ms);
        // After damage, a new root makes a pinning service fetch the missing blocks again.
        let is_undamaged = audit.findings.damaged().is_empty();
        match newest.filter(|it| it.has_contents_of(&head) && is_undamaged) {
            Some(unchanged) => head.created_ms = unchanged.created_ms,
            None => {
                let after_newest = newest.map_or(0, |it| it.created_ms.saturating_add(1));
                head.created_ms = at_ms.max(after_newest);
                uploader.add(head.to_block()).await?;
                uploader.flush().await?;
                target.commit(head.to_block().cid).await?;
            }
        }
        let (root, listed) = (head.to_block().cid, target.list().await?);
        let mut live = audit.check(target, root, listed.as_ref(), events).await?;
        if audit.findings.unrepaired().any(|cid| live.contains(cid)) {
            heads.push(head);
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
        };
        for earlier in head.retained(&heads, |id| misses(&run.holdings, id)) {
            live.extend(audit.check(target, earlier.to_block().cid, None, events).await?);
        }
        // An unreadable node of an earlier backup may lead to the only copy of an omitted file.
        if head.left_out == 0 || audit.findings.unrepaired().next().is_none() {
            target.retain(&live).await?;
        }
        return Ok(run);
    }
    let advice = match entry.location.address.starts_with("kubo:") {
        true => "stop kubo and run ipfs repo verify --drop",
        false => "check the target's storage",
    };
    let message = format!("blocks are missing or corrupt even after a new upload; {advice}");
    Err(ApiError::new(Problem::PIN_DAMAGED, message))
}

/// Audits this device's backups at the target. Returns their heads, and the stored blocks.
async fn survey(
    target: &dyn Target,
    namespace: &Namespace,
    entry: &Entry,
    audit: &mut Audit,
    events: &Events,
) -> Result<(Vec<Head>, BTreeSet<Cid>), ApiError> {
    let (mut backups, listed) = (target.backups().await?, target.list().await?);
    backups.retain(|backup| backup.device == namespace.device);
    if let Some(lost) = entry.last.as_ref().and_then(|last| last.root.parse().ok())
        && backups.is_empty()
    {
        audit.findings.record_damage(lost);
    }
    let (mut heads, mut reachable) = (Vec::new(), BTreeSet::new());
    for backup in backups {
        heads.extend(fetch_head(target, backup.root).await?);
        reachable.extend(audit.check(target, backup.root, listed.as_ref(), events).await?);
    }
    Ok((heads, listed.unwrap_or(reachable)))
}
