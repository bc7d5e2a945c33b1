//! Orders the backups at a target by their data. Upload times only break ties.

use crate::audit::fetch;
use crate::head::Head;
use crate::history::Candidate;
use crate::targets::{Namespace, Target};
use rhizome_api::pin::PinExportRequest;
use rhizome_api::{ApiError, Problem};
use rhizome_backup::rank::{Summary, rank};
use rhizome_block::Cid;
use rhizome_home::clock;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use tokio::runtime::Handle;
use tokio::task::block_in_place;

/// Drops the backups that a later one of the same device supersedes, since ranking reads a whole
/// control log for each. `all` has the newest first.
fn shortlist(mut all: Vec<Candidate>, request: &PinExportRequest) -> Vec<Candidate> {
    all.retain(|it| request.at_ms.is_none_or(|at_ms| it.backup.created_ms <= Some(at_ms)));
    let mut by_device = BTreeMap::<_, Vec<Head>>::new();
    for it in &all {
        let past = it.head.iter().filter(|head| head.is_past(clock::now_ms()));
        by_device.entry(it.backup.device.clone()).or_default().extend(past.cloned());
    }
    // The second newest is suggested if the newest is damaged. A date means one backup.
    let recent = if request.at_ms.is_some() { 1 } else { 2 };
    all.retain(|it| {
        let (heads, Ok(head)) = (&by_device[&it.backup.device], &it.head) else { return true };
        !heads.iter().skip(recent).any(|older| older == head)
            || request.root.as_ref() == Some(&it.backup.root)
            || heads[0].retained(heads, |_| heads[0].left_out > 0).contains(&head)
    });
    all
}

/// The backups that match a request, best first. Unreadable ones could be the best, so they come
/// first unless the restore may be incomplete.
pub(crate) fn candidates(
    all: Vec<Candidate>,
    namespace: &Namespace,
    request: &PinExportRequest,
) -> Vec<Candidate> {
    let (mut found, mut summaries) = (Vec::new(), Vec::new());
    for Candidate { backup, head, target } in shortlist(all, request) {
        let root = &backup.root;
        let mut summary = None;
        let head = head.and_then(|head| {
            let owner = |it: &Summary| Namespace::new(&it.genesis().root(), String::new()).owner;
            summary = summarize(&*target, head.backup)?.filter(|it| owner(it) == namespace.owner);
            let message = format!("the pinned backup {root} has unreadable records");
            summary
                .as_ref()
                .map(|_| head)
                .ok_or_else(|| ApiError::new(Problem::PIN_DAMAGED, message))
        });
        found.push(Candidate { backup, head, target });
        summaries.push(summary);
    }
    let mut ranked: Vec<_> = block_in_place(|| rank(&summaries)).into_iter().zip(found).collect();
    ranked.sort_by_key(|(rank, it)| {
        let tie = it.head.as_ref().ok().map(|head| (Reverse(head.left_out), head.created_ms));
        Reverse((rank.is_none() && !request.incomplete, *rank, tie))
    });
    let described = ranked.into_iter().map(|(rank, mut it)| {
        if let Some(rank) = rank {
            it.backup.position = Some(rank.position);
            (it.backup.unconfirmed, it.backup.removed) = (rank.unconfirmed, !rank.is_member);
        }
        it
    });
    described.collect()
}

/// The best backup of each space that `chosen` has or omits. A space has its own order, so that can
/// be another device's.
pub(crate) fn spaces<'a>(
    chosen: &'a Head,
    among: &'a [Candidate],
) -> Result<Vec<(&'a str, Cid, &'a dyn Target)>, ApiError> {
    let heads = || among.iter().filter_map(|it| Some((it, it.head.as_ref().ok()?)));
    let mut ids: BTreeSet<_> = heads().flat_map(|(_, head)| head.spaces.keys()).collect();
    ids.retain(|id| chosen.left_out > 0 || chosen.spaces.contains_key(*id));
    let mut best = Vec::new();
    for id in ids {
        let copies: Vec<_> =
            heads().filter_map(|(it, head)| Some((it, *head.spaces.get(id)?))).collect();
        let mut summaries = Vec::new();
        for (it, root) in &copies {
            let summary = summarize(&*it.target, *root)?;
            summaries.push(summary.filter(|it| it.genesis().identity_id().to_string() == *id));
        }
        let ranked = block_in_place(|| rank(&summaries)).into_iter().zip(copies);
        let first = ranked
            .min_by_key(|(rank, (it, _))| (rank.is_none(), it.backup.removed, Reverse(*rank)));
        best.extend(first.map(|(_, (it, root))| (id.as_str(), root, &*it.target)));
    }
    Ok(best)
}

/// Returns `None` if the backup is too damaged to restore.
pub(crate) fn summarize(target: &dyn Target, root: Cid) -> Result<Option<Summary>, ApiError> {
    parse(target, |read| Summary::read(root, read))
}

/// Runs a blocking parser on a target's blocks. Returns `None` if it fails because of damage.
pub(crate) fn parse<T>(
    target: &dyn Target,
    parser: impl FnOnce(&mut dyn FnMut(Cid) -> Result<Vec<u8>, ApiError>) -> Result<T, ApiError>,
) -> Result<Option<T>, ApiError> {
    let read = &mut |cid| {
        let (_, bytes) = Handle::current().block_on(fetch(target, cid))?;
        bytes.ok_or_else(|| ApiError::new(Problem::DAMAGED, damaged(cid).message))
    };
    match block_in_place(|| parser(read)) {
        Err(error) if error.id == Problem::DAMAGED.id => Ok(None),
        parsed => parsed.map(Some),
    }
}

pub(crate) fn damaged(cid: Cid) -> ApiError {
    ApiError::new(Problem::PIN_DAMAGED, format!("block {cid} is missing or corrupt at the target"))
}
