//! The `folder.*` methods that read or change one setting. See also `add` and `wait`.

mod add;
mod cache;
mod lifecycle;
mod mark;
mod notes;
mod wait;

pub(crate) use add::add;
pub(crate) use cache::{cache, selects};
pub(crate) use lifecycle::{delete, purge, rename, undelete};
pub(crate) use notes::notes;
pub(crate) use wait::wait;

use crate::catalog::{self, Known};
use crate::entry_upkeep;
use crate::folders::Folders;
use crate::list::Entry;
use crate::unsaved::Unsaved;
use crate::worker::{self, Worker};
use rhizome_api::files::Changed;
use rhizome_api::folder::{
    ExpireAnswer, ExpireRequest, FolderRequest, FolderStatus, KeepRequest, ListAnswer, OnlyRequest,
    RemoteFiles, RestoreRequest, StatusRequest,
};
use rhizome_api::{ApiError, Problem};
use rhizome_files::{Folder, KEEP_DAYS_MAX, RelPath};
use rhizome_folder::{Decision, Reason, Skipped};
use rhizome_handlers::files::{
    Expiry, Versions, note_change, parse_path, parse_scope, save_folder,
};
use rhizome_home::clock;
use rhizome_node::collection::deleted_folders::check_owner;
use rhizome_node::collection::expiry::expire_now;
use rhizome_node::{Caller, Identity, Node};
use std::path::Path;
use std::sync::Arc;

pub(crate) async fn list(caller: &Caller) -> Result<ListAnswer, ApiError> {
    let (node, known) = (caller.node(), catalog::covered(caller, |folder| !folder.purged)?);
    let (mut deleted, known): (Vec<_>, _) =
        known.into_iter().partition(|it| it.folder.is_deleted());
    for known in &mut deleted {
        known.entry = None;
    }
    Ok(ListAnswer { deleted: statuses(node, &deleted)?.folders, ..statuses(node, &known)? })
}

pub(crate) async fn status(
    caller: &Caller,
    request: StatusRequest,
) -> Result<ListAnswer, ApiError> {
    let known = chosen(caller, request.folder.as_deref())?;
    let mut answer = statuses(caller.node(), &known)?;
    for (status, known) in answer.folders.iter_mut().zip(&known) {
        status.remote = cache::remote_files(caller.node(), known).await?;
        status.derived = crate::deriving::status(caller.node(), known);
    }
    Ok(answer)
}

/// Returns once no round is running.
pub(crate) async fn pause(
    caller: &Caller,
    request: FolderRequest,
) -> Result<FolderStatus, ApiError> {
    let (node, known) = (caller.node(), catalog::find(caller, &request.folder)?);
    let key = known.synced()?.key;
    Folders::of(node).update(key, |entry| entry.paused = true)?;
    Folders::of(node).worker(node, key).catch_up().await;
    known.status(node)
}

pub(crate) async fn resume(
    caller: &Caller,
    request: FolderRequest,
) -> Result<FolderStatus, ApiError> {
    let (node, known) = (caller.node(), catalog::find(caller, &request.folder)?);
    Folders::of(node).update(known.synced()?.key, |entry| entry.paused = false)?;
    known.status(node)
}

pub(crate) async fn confirm(
    caller: &Caller,
    request: FolderRequest,
) -> Result<FolderStatus, ApiError> {
    let (node, known) = (caller.node(), catalog::find(caller, &request.folder)?);
    let worker = running(node, &known).await?;
    if !worker.view().held.is_empty() {
        worker.decide(Decision::Confirm).await;
    }
    known.status(node)
}

pub(crate) async fn restore(caller: &Caller, request: RestoreRequest) -> Result<Changed, ApiError> {
    let (node, known) = (caller.node(), catalog::find(caller, &request.folder)?);
    let (scope, worker) = (parse_scope(&request.path)?, running(node, &known).await?);
    let mut changed = Changed { dry_run: request.dry_run, ..Changed::default() };
    let held = worker.view().held;
    let is_chosen = |path: &RelPath| scope.as_ref().is_none_or(|scope| path.starts_with(scope));
    for held in held.iter().filter(|held| is_chosen(&held.path)) {
        note_change(&mut changed, &held.path);
    }
    if changed.changed > 0 && changed.changed < held.len() as u64 {
        let message = "held deletions are restored together, and some are outside this path";
        let hint = format!("rhizome folder restore {}", known.argument());
        return Err(ApiError::new(Problem::PRECONDITION, message).hint(hint));
    }
    if changed.changed > 0 && !request.dry_run {
        worker.decide(Decision::Restore).await;
    }
    Ok(changed)
}

/// Deletes no file and has no `force`, so it reports files with one copy instead of refusing. It
/// does not scan first, because it also serves to stop an upload.
pub(crate) async fn remove(
    caller: &Caller,
    request: FolderRequest,
) -> Result<FolderStatus, ApiError> {
    let (node, folders) = (caller.node(), Folders::of(caller.node()));
    let _editing = folders.lock().await;
    // A directory stays removable after its identity has left this device.
    let list = folders.checked_list()?;
    let by_path = list.folders.iter().find(|it| catalog::is_directory_of(it, &request.folder));
    let known = catalog::find(caller, &request.folder)
        .or_else(|error| by_path.map(|entry| Known::undocumented(entry, &[])).ok_or(error))?;
    // A folder stays removable if its replica is unreadable.
    let files = cache::single_copies(node, &known, |_| true).await.map_or(0, |(count, _)| count);
    forget(node, known.synced()?).await?;
    let single = RemoteFiles { files, files_with_one_copy: files, ..RemoteFiles::default() };
    let status = Known { entry: None, ..known }.status(node)?;
    Ok(FolderStatus { remote: (files > 0).then_some(single), ..status })
}

/// Stops an entry's worker, and deletes the entry, its marker and its state files.
async fn forget(node: &Node, entry: &Entry) -> Result<(), ApiError> {
    let (folders, key) = (Folders::of(node), entry.key);
    let worker = folders.worker(node, key);
    folders.change(|entries| entries.retain(|entry| entry.key != key))?;
    worker.catch_up().await;
    entry_upkeep::clear(node, entry, worker::replica_of(node, entry, None).ok().as_deref());
    Ok(())
}

pub(crate) async fn only(caller: &Caller, request: OnlyRequest) -> Result<FolderStatus, ApiError> {
    let (node, known) = (caller.node(), catalog::find(caller, &request.folder)?);
    let only = selection(&request.paths)?;
    check_saved(node, &known, &only).await?;
    if !request.force {
        cache::check_copies(node, &known, &only).await?;
    }
    Folders::of(node).update(known.synced()?.key, |entry| entry.only = only)?;
    known.status(node)
}

/// Refuses a selection that leaves out unsaved files. The user may delete what is not selected, and
/// no backup has these files, so `force` does not apply.
async fn check_saved(node: &Node, known: &Known, only: &[RelPath]) -> Result<(), ApiError> {
    let is_left = |path: &str| !only.iter().any(|it| Path::new(path).starts_with(it.as_str()));
    let before = &known.synced()?.only;
    let keeps_all = !before.is_empty() && !before.iter().any(|path| is_left(path.as_str()));
    if only.is_empty() || keeps_all {
        return Ok(());
    }
    // Files that are outside the selection already stay a risk in the status.
    let covers = |it: &Skipped| it.reason != Reason::NotSelected && is_left(&it.path);
    let Some(unsaved) = Unsaved::after_scan(node, known, covers).await else { return Ok(()) };
    let message = format!("cannot leave out files of {}: {}", known.label(), unsaved.reason());
    Err(ApiError::new(Problem::PRECONDITION, message).hint(unsaved.hint()))
}

pub(crate) async fn keep(caller: &Caller, request: KeepRequest) -> Result<FolderStatus, ApiError> {
    if !(1..=KEEP_DAYS_MAX).contains(&request.days) {
        let message = format!("the retention must be between 1 and {KEEP_DAYS_MAX} days");
        return Err(ApiError::new(Problem::INVALID, message));
    }
    let (node, known) = (caller.node(), catalog::find(caller, &request.folder)?);
    let replica = replica_of(node, &known)?;
    let folder = Folder { keep_days: Some(request.days), ..known.folder.clone() };
    save_folder(&*replica, &folder).await?;
    Known { folder, ..known }.status(node)
}

pub(crate) async fn expire(
    caller: &Caller,
    request: ExpireRequest,
) -> Result<ExpireAnswer, ApiError> {
    let known = lifecycle::find_any(caller, &request.folder)?;
    let replica = replica_of(caller.node(), &known)?;
    let ended_before_ms = request.older_than_ms.map(|ms| clock::now_ms().saturating_sub(ms));
    // A device that was offline may have added versions since the folder was purged.
    let whole_folder = known.folder.purged && check_owner(&replica).await.is_ok();
    let expiry =
        Expiry { confirmed_by: None, ended_before_ms, only_trash: request.trash, whole_folder };
    let versions = Versions::new(&*replica, known.folder.id());
    expire_now(&replica, versions, expiry, request.dry_run).await
}

fn replica_of(node: &Node, known: &Known) -> Result<Arc<Identity>, ApiError> {
    match &known.replica {
        Some(replica) => Ok(Arc::clone(replica)),
        None => worker::replica_of(node, known.synced()?, None),
    }
}

/// The named folder, or else all that this device syncs.
fn chosen(caller: &Caller, folder: Option<&str>) -> Result<Vec<Known>, ApiError> {
    match folder {
        Some(folder) => Ok(vec![catalog::find(caller, folder)?]),
        None => Ok(catalog::visible(caller)?.into_iter().filter(|it| it.entry.is_some()).collect()),
    }
}

fn statuses(node: &Node, known: &[Known]) -> Result<ListAnswer, ApiError> {
    let folders = known.iter().map(|it| it.status(node)).collect::<Result<_, _>>()?;
    Ok(ListAnswer { folders, deleted: Vec::new() })
}

fn selection(paths: &[String]) -> Result<Vec<RelPath>, ApiError> {
    let mut only = paths.iter().map(|path| parse_path(path)).collect::<Result<Vec<_>, _>>()?;
    only.sort();
    only.dedup();
    Ok(only)
}

/// The worker of a folder that can act on its held deletions, after one more round.
async fn running(node: &Node, known: &Known) -> Result<Arc<Worker>, ApiError> {
    let entry = known.synced()?;
    let worker = Folders::of(node).worker(node, entry.key);
    worker.catch_up().await;
    let view = worker.view();
    let message = format!("the folder {} is paused", known.folder.name);
    let (message, hint) = match view.obstacle(entry) {
        _ if entry.paused => (message, format!("rhizome folder resume {}", known.argument())),
        Some(obstacle) => (format!("{message}: {}", obstacle.reason), obstacle.hint),
        None => return Ok(worker),
    };
    Err(ApiError::new(Problem::PRECONDITION, message).hint(hint))
}
