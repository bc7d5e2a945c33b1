//! `folder.add`: checks a directory, then previews or starts its sync.

use super::lifecycle::forget_deleted;
use super::mark::mark;
use super::notes::{make_vault, save_vault};
use super::{forget, selection};
use crate::catalog::{self, Known};
use crate::folders::Folders;
use crate::list::{Entry, Key, List};
use crate::mode;
use crate::notes::VaultSettings;
use crate::store::Condition;
use crate::unsaved;
use crate::worker::{self, Blocked};
use rhizome_api::folder::{AddAnswer, AddRequest, FolderStatus, Mode, Preview};
use rhizome_api::{ApiError, Problem, word};
use rhizome_directory::{Directory, read_marker};
use rhizome_files::FolderId;
use rhizome_folder::{Action, Config, Engine, Observer, Pause};
use rhizome_handlers::files::{folder_name, folder_named, stored_folder};
use rhizome_home::blocking::block_in_place;
use rhizome_node::{Caller, Identity, Node, api_error};
use rhizome_replica::Replica;
use rhizome_space::keyring;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// How long a device that is new or behind waits for its identity's documents, which say whether
/// the folder exists.
const COMPLETE_WAIT: Duration = Duration::from_secs(10);

/// How much longer a preview waits while a connected peer sends history. It would fail without it.
const PREVIEW_WAIT: Duration = Duration::from_secs(600);

pub(crate) async fn add(caller: &Caller, request: AddRequest) -> Result<AddAnswer, ApiError> {
    let (node, target) = (caller.node(), caller.identity()?);
    let (folders, wanted) = (Folders::of(node), entry_of(caller, &request)?);
    drop(tokio::time::timeout(COMPLETE_WAIT, Box::pin(catch_up(&target))).await);
    if request.dry_run {
        let has_history = Box::pin(target.handle.until(|it: &Replica| !it.is_behind_a_peer()));
        drop(tokio::time::timeout(PREVIEW_WAIT, has_history).await);
    }

    if !request.dry_run && request.mode.is_some_and(|mode| mode != Mode::UploadOnly) {
        forget_local_deletions(node, &wanted).await?;
    }

    let editing = folders.lock().await;
    forget_deleted(caller).await?;
    let (mut entry, moved) = block_in_place(|| identify(caller, wanted, &request))?;
    let replica = worker::replica_of(node, &entry, None)?;
    let (stored, condition) =
        (stored_folder(&*replica, entry.id())?, Condition::of(&replica).await?);
    let mut folder = stored.clone().unwrap_or_else(|| entry.new_folder());
    if entry.notes && !folder.notes {
        block_in_place(|| make_vault(&replica, &mut folder))?;
    }
    let is_new = stored.as_ref() != Some(&folder);
    check_allowed(&entry, &condition, is_new)?;
    mode::check_folder(&entry, &folder)?;
    (entry.notes, entry.separate_notes) = (folder.notes, folder.separate_notes);

    let spaces = keyring::entries(caller.person()?.handle.index())?;
    let (config, joined) = (worker::config(&entry, &folder, &condition), stored.is_some());
    let vault = VaultSettings::of(&folder, &entry.dir);
    let known = Known { folder, ..Known::undocumented(&entry, &spaces) };
    if request.dry_run {
        drop(editing);
        let folder = Known { entry: None, ..known }.status(node)?;
        let disk_warning = block_in_place(|| worker::disk_warning(&entry.dir));
        let dir = entry.dir.to_str().map(str::to_owned);
        let folder = FolderStatus { dir, disk_warning, mode: entry.mode, ..folder };
        let (pod, settings) = (node.clone(), (config, vault));
        let preview =
            tokio::task::spawn_blocking(move || dry_run(&pod, &replica, &entry, settings));
        let preview = preview.await.map_err(|error| api_error::internal(&error))??;
        return Ok(AddAnswer { folder, joined, preview: Some(preview) });
    }
    block_in_place(|| mark(node, &mut entry))?;
    if is_new {
        save_vault(&replica, &known.folder).await?;
    }
    if let Some(moved) = &moved {
        forget(node, moved).await?;
    }
    folders.change(|entries| {
        entries.retain(|other| other.key != entry.key);
        entries.push(entry.clone());
    })?;
    folders.worker(node, entry.key).rescan();
    // The worker may not have scanned yet.
    let disk_warning = block_in_place(|| worker::disk_warning(&entry.dir));
    let folder = FolderStatus { disk_warning, ..known.status(node)? };
    Ok(AddAnswer { folder, joined, preview: None })
}

/// Scans a directory that is about to stop being upload-only. A deletion that no scan has seen
/// would spread in the new mode.
async fn forget_local_deletions(node: &Node, wanted: &Entry) -> Result<(), ApiError> {
    let (folders, list) = (Folders::of(node), Folders::of(node).list());
    let is_it = |it: &&Entry| it.dir == wanted.dir && it.mode == Mode::UploadOnly;
    let Some(old) = list.folders.iter().find(is_it) else { return Ok(()) };
    let worker = folders.worker(node, old.key);
    let earlier = worker.last_rescan();
    unsaved::save(node, std::slice::from_ref(old), None).await;
    if worker.view().saved > earlier {
        return Ok(());
    }
    let message = format!(
        "cannot change the mode of the folder {}: it is paused or busy, so deletions in it could \
         still spread",
        old.name
    );
    let hint = format!("let it finish syncing, or first: {}", old.remove_command());
    Err(ApiError::new(Problem::PRECONDITION, message).hint(hint))
}

/// Resolves once the replica has the history that its admin and its connected peers had.
async fn catch_up(replica: &Identity) -> Result<(), ApiError> {
    replica.connections().settled().await;
    let is_complete = |it: &Replica| it.is_as_far_as_its_admission() && !it.is_behind_a_peer();
    replica.handle.until(is_complete).await?;
    Ok(())
}

fn entry_of(caller: &Caller, request: &AddRequest) -> Result<Entry, ApiError> {
    let given = Path::new(&request.dir);
    if !given.is_absolute() {
        let message = format!("`{}` is not an absolute path", request.dir);
        return Err(ApiError::new(Problem::USAGE, message));
    }
    let dir = resolve(given).map_err(|error| unusable(given, &error))?;
    if dir.exists() && !dir.is_dir() {
        let message = format!("cannot sync {}: it is not a directory", given.display());
        return Err(ApiError::new(Problem::INVALID, message));
    }
    if dir.to_str().is_none() {
        let message = format!("cannot sync {}: its path is not valid UTF-8", dir.display());
        return Err(ApiError::new(Problem::INVALID, message));
    }
    let last = given.file_name().or(dir.file_name()).and_then(|name| name.to_str());
    let name = folder_name(request.name.as_deref().or(last).unwrap_or_default());
    let replica = caller.identity()?;
    Ok(Entry {
        key: Key::random(),
        identity: caller.person()?.id().to_string(),
        space: replica.is_space().then(|| replica.id().to_string()),
        name: name.map_err(|error| error.hint("choose a name with --name"))?,
        label: None,
        dir,
        notes: request.notes,
        separate_notes: false,
        only: selection(&request.only)?,
        paused: false,
        mode: request.mode.unwrap_or_default(),
        read_only: false,
    })
}

/// Decides which folder a directory belongs to. Returns its entry, and the entry that this replaces
/// if the directory was moved. A moved directory joins afresh, because it may be a partial copy.
fn identify(
    caller: &Caller,
    mut entry: Entry,
    request: &AddRequest,
) -> Result<(Entry, Option<Entry>), ApiError> {
    let (node, is_named) = (caller.node(), request.name.is_some());
    let mut list = List::clone(&*Folders::of(node).checked_list()?);
    // Without `--name`, a directory stays with its folder after that was renamed.
    let is_synced = |old: &&Entry| !is_named && old.is_same_folder(&entry) && old.dir == entry.dir;
    let folder = match list.folders.iter().find(is_synced) {
        Some(old) => old.new_folder(),
        None => folder_named(&*caller.identity()?, &entry.name)?,
    };
    entry.set_folder(&folder);
    let marked = |dir: &Path| read_marker(dir).ok().flatten().map(|marker| marker.folder);
    let marker = marked(&entry.dir);
    let has_moved = |old: &Entry| {
        (old.identity == entry.identity && Some(old.id()) == marker && marked(&old.dir) != marker)
            && (!is_named || old.name == entry.name)
            && (entry.space.is_none() || old.space == entry.space)
    };
    let moved = list.folders.iter().position(has_moved).map(|at| list.folders.remove(at));
    let pod = resolve(node.dir()).map_err(|error| unusable(node.dir(), &error))?;
    if let Some(old) = &moved {
        entry.set_folder(&old.new_folder());
        entry.space.clone_from(&old.space);
    }
    let repeated = list.check(&entry, &pod)?;
    match repeated.or(moved.as_ref()) {
        Some(old) if entry.only.is_empty() => entry.only.clone_from(&old.only),
        None if !is_named => check_unambiguous(caller, &entry, marker)?,
        _ => {}
    }
    if let Some(old) = repeated.or(moved.as_ref()) {
        entry.mode = request.mode.unwrap_or(old.mode);
    }
    if let Some(same) = repeated {
        (entry.key, entry.paused, entry.read_only) = (same.key, same.paused, same.read_only);
    }
    Ok((entry, moved))
}

/// Refuses to create a folder from a directory's name if the user probably means an existing one.
fn check_unambiguous(
    caller: &Caller,
    entry: &Entry,
    marker: Option<FolderId>,
) -> Result<(), ApiError> {
    let known = catalog::all(caller.node(), &caller.person()?)?;
    let is_it =
        |it: &Known| it.folder.origin == entry.name && it.space_id() == entry.space.as_deref();
    if known.iter().any(is_it) {
        return Ok(());
    }
    let is_meant = |it: &&Known| {
        let was_renamed =
            it.folder.origin.as_str() == entry.shown() && it.space_id() == entry.space.as_deref();
        let is_in_space = entry.space.is_none() && it.folder.name.as_str() == entry.shown();
        Some(it.folder.id()) == marker || was_renamed || is_in_space
    };
    let Some(meant) = known.iter().find(is_meant) else { return Ok(()) };
    let (dir, name) = (entry.dir.to_string_lossy(), entry.shown());
    let message = format!("cannot tell whether {dir} should join the folder {}", meant.label());
    let hint = format!(
        "to create a separate folder, add --name {}; to join: rhizome folder add {} --name {}",
        word(name),
        word(&dir),
        meant.argument()
    );
    Err(ApiError::new(Problem::USAGE, message).hint(hint))
}

/// The canonical form of a path whose last components need not exist.
fn resolve(path: &Path) -> io::Result<PathBuf> {
    match (rhizome_home::platform::real_path(path), path.parent().zip(path.file_name())) {
        // A dangling link could later lead into another folder.
        (Err(error), Some((parent, name)))
            if error.kind() == ErrorKind::NotFound && !path.is_symlink() =>
        {
            Ok(resolve(parent)?.join(name))
        }
        (resolved, _) => resolved,
    }
}

fn check_allowed(entry: &Entry, condition: &Condition, is_new: bool) -> Result<(), ApiError> {
    let message = match condition.pause {
        Some(Pause::Removed) => Pause::Removed.to_string(),
        _ if is_new && condition.is_read_only => {
            "a reader of the space can only join an existing folder".to_owned()
        }
        _ if entry.mode.only_sends() && condition.is_read_only => {
            "a reader of the space cannot send changes".to_owned()
        }
        _ => return Ok(()),
    };
    let message = format!("cannot add the folder {}: {message}", entry.shown());
    Err(ApiError::new(Problem::NOT_PERMITTED, message).hint("rhizome folder list"))
}

pub(super) fn unusable(dir: &Path, error: &(dyn std::error::Error + 'static)) -> ApiError {
    let message = format!("cannot use the directory {}", dir.display());
    ApiError::new(Problem::LOCAL_FILE, message).caused_by(error)
}

/// Ends a dry run when the pod stops or the replica closes.
struct WhileOpen<'a>(&'a Node, &'a Identity);

impl Observer for WhileOpen<'_> {
    fn is_cancelled(&self) -> bool {
        self.0.is_stopping() || self.1.is_closed()
    }
}

fn dry_run(
    node: &Node,
    replica: &Arc<Identity>,
    entry: &Entry,
    (config, vault): (Config, Option<VaultSettings>),
) -> Result<Preview, ApiError> {
    let mut opened = worker::open_store(replica, config.folder, vault, &Arc::default(), None)?;
    // A directory that does not exist yet would be created empty.
    let empty = (!entry.dir.exists()).then(tempfile::tempdir).transpose();
    let empty = empty.map_err(|error| unusable(&std::env::temp_dir(), &error))?;
    let dir = empty.as_ref().map_or(entry.dir.as_path(), tempfile::TempDir::path);
    let directory = Directory::new(dir.to_owned(), entry.key.tree_file(node.dir()));
    let mut directory = directory.excluding(node.dir().to_owned());
    let observer = &mut WhileOpen(node, replica);
    let plan = Engine::preview(config, &mut directory, &mut *opened.store, observer);
    let plan = plan.map_err(|pause| {
        let Blocked { reason, hint, .. } = Blocked::of(&pause, entry);
        ApiError::new(Problem::PRECONDITION, format!("cannot preview the sync: {reason}"))
            .hint(format!("{hint}; `rhizome folder add` needs no preview if you give --name"))
    })?;
    let mut preview = Preview { equal: plan.unchanged, ..Preview::default() };
    for planned in plan.actions {
        match planned.action {
            Action::Upload => {
                preview.upload += 1;
                preview.upload_bytes += planned.bytes;
            }
            Action::Download => {
                preview.download += 1;
                preview.download_bytes = preview.download_bytes.saturating_add(planned.bytes);
            }
            Action::Update => preview.stale += 1,
            Action::Conflict => preview.conflicts += 1,
            Action::Hold => preview.deleted += 1,
        }
    }
    let was_synced = matches!(read_marker(&entry.dir), Ok(Some(it)) if it.folder == entry.id());
    let unrelated = !was_synced && shares_no_file(&preview);
    Ok(mode::restrict(Preview { unrelated, ..preview }, entry.mode))
}

/// Whether both sides have files, and none on the disk equals a version in the folder.
fn shares_no_file(preview: &Preview) -> bool {
    let Preview { upload, download, equal, stale, deleted, conflicts, .. } = *preview;
    equal + stale + deleted == 0 && upload + conflicts > 0 && download + conflicts > 0
}
