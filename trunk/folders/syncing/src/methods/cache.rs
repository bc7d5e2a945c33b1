//! `folder.cache`, and the counts of files that have one copy.

use crate::catalog::Known;
use crate::sent::SentFiles;
use rhizome_api::folder::{CacheAnswer, CacheRequest, RemoteFiles};
use rhizome_api::format::counted;
use rhizome_api::{ApiError, Problem};
use rhizome_files::{RelPath, Version};
use rhizome_handlers::files::Versions;
use rhizome_home::blocking::block_in_place;
use rhizome_node::file_cache::{self, Holders, Placement};
use rhizome_node::identity::facts::Facts;
use rhizome_node::{Caller, Identity, Node};

pub(crate) async fn cache(caller: &Caller, request: CacheRequest) -> Result<CacheAnswer, ApiError> {
    let (node, settings) = (caller.node(), caller.node().cache_settings());
    match (request.limit_bytes, request.keep_all) {
        (None, false) => {}
        (Some(_), true) => {
            return Err(ApiError::new(Problem::USAGE, "give either `limit_bytes` or `keep_all`"));
        }
        (limit, _) => block_in_place(|| settings.set_limit_bytes(limit))?,
    }
    let mut answer = CacheAnswer { limit_bytes: settings.limit_bytes()?, ..Default::default() };
    let replicas = [node.identities(), node.spaces()].concat();
    for replica in replicas.into_iter().filter(|it| !it.hosted && !it.is_closed()) {
        let usage = file_cache::trim(node, &replica).await?;
        match usage.is_limited {
            true => answer.cached_bytes += usage.bytes,
            false => answer.kept_bytes += usage.bytes,
        }
        answer.on_demand |= replica.handle.look(|it, _| it.is_on_demand()).await?;
    }
    Ok(answer)
}

/// Counts the versions whose contents are neither in this pod nor in its synced directory.
pub(super) async fn remote_files(
    node: &Node,
    known: &Known,
) -> Result<Option<RemoteFiles>, ApiError> {
    let Some(replica) = &known.replica else { return Ok(None) };
    let (placement, mut counts) = (Placement::of_remote(replica).await?, RemoteFiles::default());
    let sent = known.entry.as_ref().and_then(|entry| SentFiles::of(node, entry));
    let mut unheld = Vec::new();
    each_placed(replica, known, &placement, &mut |version, holders| {
        let is_synced = known.entry.as_ref().is_some_and(|it| selects(&it.only, &version.path));
        let is_absent = || sent.as_ref().is_some_and(|it| !it.has(version));
        let is_elsewhere = version.is_current() && (!is_synced || is_absent());
        counts.files += u64::from(is_elsewhere);
        match holders {
            Holders::Nobody => unheld.extend(version.content.as_ref().map(|it| it.link)),
            Holders::One(_) if !version.is_current() => counts.old_with_one_copy += 1,
            Holders::One(_) => counts.files_with_one_copy += u64::from(is_elsewhere),
            Holders::Several => {}
        }
    })?;
    if !unheld.is_empty() {
        // Status reports these as a risk, and as lost once their directory lacks them.
        let (facts, roots) = (Facts::of(replica).await?, unheld.iter().copied().collect());
        let listed = block_in_place(|| file_cache::directory_only(replica, &facts, &roots))?;
        counts.unavailable = unheld.iter().filter(|it| !listed.contains_key(it)).count() as u64;
    }
    Ok((counts != RemoteFiles::default()).then_some(counts))
}

/// Refuses a selection that leaves out synced files which only a cloud peer is sure to keep.
pub(super) async fn check_copies(
    node: &Node,
    known: &Known,
    only: &[RelPath],
) -> Result<(), ApiError> {
    if only.is_empty() {
        return Ok(());
    }
    let (count, example) = single_copies(node, known, |path| !selects(only, path)).await?;
    let Some(example) = example else { return Ok(()) };
    let files = counted(count, "file", "files");
    let message = format!(
        "this selection leaves {files}, such as `{example}`, with one copy, on the cloud peer"
    );
    let hint = "make a backup and add --force, or keep a copy here: rhizome folder cache all";
    Err(ApiError::new(Problem::PRECONDITION, message).hint(hint))
}

/// Counts the synced files that `is_dropped` accepts and only a cloud peer is sure to keep. Also
/// returns one of them.
pub(super) async fn single_copies(
    node: &Node,
    known: &Known,
    is_dropped: impl Fn(&RelPath) -> bool,
) -> Result<(u64, Option<RelPath>), ApiError> {
    let (before, sent) = (&known.synced()?.only, SentFiles::of(node, known.synced()?));
    let Some(replica) = &known.replica else { return Ok((0, None)) };
    let placement = match file_cache::limit_of(node, replica).await? {
        Some(_) => Placement::of_all(replica).await?,
        None => Placement::of_remote(replica).await?,
    };
    let (facts, mut count, mut example) = (Facts::of(replica).await?, 0, None);
    let is_host = |device| facts.members.get(&device).is_some_and(|it| !it.trusted);
    each_placed(replica, known, &placement, &mut |version, holders| {
        let is_left = selects(before, &version.path) && is_dropped(&version.path);
        // A file that no peer has yet is evicted as soon as the cloud peer does.
        let is_single =
            holders == Holders::Nobody || matches!(holders, Holders::One(it) if is_host(it));
        if version.is_current()
            && is_left
            && is_single
            && sent.as_ref().is_none_or(|it| it.has(version))
        {
            count += 1;
            example.get_or_insert_with(|| version.path.clone());
        }
    })?;
    Ok((count, example))
}

/// Whether a selection syncs this path.
pub(crate) fn selects(only: &[RelPath], path: &RelPath) -> bool {
    only.is_empty()
        || path.as_str() == rhizome_folder::IGNORE_FILE
        || only.iter().any(|selected| path.starts_with(selected))
}

/// Visits the versions whose contents `placement` covers.
fn each_placed(
    replica: &Identity,
    known: &Known,
    placement: &Placement,
    visit: &mut dyn FnMut(&Version, Holders),
) -> Result<(), ApiError> {
    if placement.is_empty() {
        return Ok(());
    }
    Versions::new(replica, known.folder.id()).each(&mut |version| {
        if let Ok(version) = version
            && let Some(holders) =
                version.content.as_ref().and_then(|it| placement.holders(&it.link))
        {
            visit(&version, holders);
        }
    })
}
