//! The folders that an identity can see, in itself and in its spaces, and their status.

use crate::conflicts::Conflicts;
use crate::folders::Folders;
use crate::list::Entry;
use crate::store::is_conflict_copy;
use crate::worker::View;
use rhizome_api::folder::{FolderStatus, HeldDeletions, Phase, State};
use rhizome_api::{ApiError, Problem, word};
use rhizome_files::{Folder, Kind, NOTES};
use rhizome_handlers::files::{Versions, all_folders, folder_info};
use rhizome_home::blocking::block_in_place;
use rhizome_node::collection::expiry;
use rhizome_node::{Caller, Identity, Node};
use rhizome_request::DEFAULT_APP;
use rhizome_request::walk::Walk;
use rhizome_schema::Value;
use rhizome_space::keyring;
use std::path::Path;
use std::sync::Arc;

/// The most held paths that a status names.
const HELD_MAX: usize = 100;

/// A folder that has a document, or that this device syncs, or both.
#[derive(Clone)]
pub(crate) struct Known {
    pub folder: Folder,
    /// The id and name of its space.
    pub space: Option<(String, String)>,
    /// The identity or space that holds it, unless that is unavailable.
    pub replica: Option<Arc<Identity>>,
    pub entry: Option<Entry>,
}

/// The identity's folders, then those of its spaces, each sorted by name.
pub(crate) fn all(node: &Node, identity: &Arc<Identity>) -> Result<Vec<Known>, ApiError> {
    let mut known = with_deleted(node, identity)?;
    known.retain(|it| !it.folder.is_deleted());
    Ok(known)
}

/// Like [`all`], with the deleted folders.
pub(crate) fn with_deleted(node: &Node, identity: &Arc<Identity>) -> Result<Vec<Known>, ApiError> {
    block_in_place(|| {
        let mut known = documented(identity, None)?;
        let spaces = keyring::entries(identity.handle.index())?;
        for space in spaces.iter().filter(|space| space.is_listed()) {
            // The space's own holding reports why it is unavailable.
            if let Ok(replica) = rhizome_sharing::open_now(node, identity, space.id()) {
                known.extend(documented(&replica, Some((space.id(), &space.name)))?);
            }
        }
        let (list, id) = (Folders::of(node).list(), identity.id().to_string());
        for entry in list.folders.iter().filter(|entry| entry.identity == id) {
            let is_same = |it: &&mut Known| {
                it.folder.origin == entry.name && it.space_id() == entry.space.as_deref()
            };
            match known.iter_mut().find(is_same) {
                Some(found) if found.entry.is_none() => {
                    found.entry = Some(entry.clone());
                    // A paused worker does not watch its folder's document.
                    if entry.paused && found.folder.is_deleted() {
                        Folders::of(node).worker(node, entry.key).wake();
                    }
                }
                _ => known.push(Known::undocumented(entry, &spaces)),
            }
        }
        known.sort_by_cached_key(|it| (it.space.clone().map(|it| it.1), it.folder.name.clone()));
        Ok(known)
    })
}

fn documented(
    replica: &Arc<Identity>,
    space: Option<(&str, &str)>,
) -> Result<Vec<Known>, ApiError> {
    let known = |folder| Known {
        folder,
        space: space.map(|(id, name)| (id.to_owned(), name.to_owned())),
        replica: Some(Arc::clone(replica)),
        entry: None,
    };
    Ok(all_folders(&**replica)?.into_iter().map(known).collect())
}

/// The folders that a request covers: those of its space, if it names one.
pub(crate) fn visible(caller: &Caller) -> Result<Vec<Known>, ApiError> {
    covered(caller, |folder| !folder.is_deleted())
}

/// Like [`visible`], but `is_wanted` chooses among the existing and the deleted folders.
pub(crate) fn covered(
    caller: &Caller,
    is_wanted: fn(&Folder) -> bool,
) -> Result<Vec<Known>, ApiError> {
    Folders::of(caller.node()).checked_list()?;
    let (mut known, replica) =
        (with_deleted(caller.node(), &caller.person()?)?, caller.identity()?);
    known.retain(|it| is_wanted(&it.folder));
    if replica.is_space() {
        let space = replica.id().to_string();
        known.retain(|it| it.space_id() == Some(&space));
    }
    Ok(known)
}

/// The folder with this name, id or directory. One that this device syncs takes precedence.
pub(crate) fn find(caller: &Caller, wanted: &str) -> Result<Known, ApiError> {
    let mut known = visible(caller)?;
    let name = rhizome_files::FolderName::parse(wanted).ok();
    known.retain(|it| {
        Some(&it.folder.name) == name.as_ref()
            || it.folder.id().to_string() == wanted
            || it.entry.as_ref().is_some_and(|entry| is_directory_of(entry, wanted))
    });
    // A renamed folder shares its id with unrelated folders in spaces, which `space` selects.
    if known.iter().any(|it| it.folder.name != known[0].folder.name) && known[0].space.is_none() {
        known.truncate(1);
    }
    if known.iter().any(|it| it.entry.is_some()) {
        known.retain(|it| it.entry.is_some());
    }
    match &known[..] {
        [one] => Ok(one.clone()),
        [] => Err(ApiError::new(Problem::FILE_NOT_FOUND, format!("there is no folder `{wanted}`"))
            .hint("rhizome folder list")),
        _ => Err(ApiError::new(Problem::USAGE, format!("several folders are named `{wanted}`"))
            .hint("name its directory instead, or add --space")),
    }
}

pub(crate) fn is_directory_of(entry: &Entry, text: &str) -> bool {
    let path = Path::new(text);
    let dir = rhizome_home::platform::plain_path(entry.dir.clone());
    path.is_absolute()
        && (path == dir || rhizome_home::platform::real_path(path).is_ok_and(|it| it == dir))
}

impl Known {
    /// A synced folder whose document or replica is missing.
    pub fn undocumented(entry: &Entry, spaces: &[keyring::Entry]) -> Self {
        let named = |id: &String| {
            let space = spaces.iter().find(|space| space.id() == id);
            (id.clone(), space.map_or(id, |space| &space.name).clone())
        };
        Self {
            folder: Folder {
                notes: entry.notes,
                separate_notes: entry.separate_notes,
                ..entry.new_folder()
            },
            space: entry.space.as_ref().map(named),
            replica: None,
            entry: Some(entry.clone()),
        }
    }

    pub fn space_id(&self) -> Option<&str> {
        self.space.as_ref().map(|(id, _)| id.as_str())
    }

    /// Its name for messages: `NAME`, or `SPACE/NAME`.
    pub fn label(&self) -> String {
        let space = self.space.as_ref().map(|(_, name)| format!("{name}/"));
        format!("{}{}", space.unwrap_or_default(), self.folder.name)
    }

    /// The arguments that name it in a command.
    pub fn argument(&self) -> String {
        let space = self.space.as_ref().map(|(_, name)| format!(" --space {}", word(name)));
        format!("{}{}", word(self.folder.name.as_str()), space.unwrap_or_default())
    }

    /// Its entry, or an error if this device does not sync it.
    pub fn synced(&self) -> Result<&Entry, ApiError> {
        self.entry.as_ref().ok_or_else(|| {
            let message = format!("this device does not sync the folder {}", self.folder.name);
            let hint = format!("rhizome folder add DIR --name {}", self.argument());
            ApiError::new(Problem::PRECONDITION, message).hint(hint)
        })
    }

    /// Its status. Unless a round has counted its files, this reads all of its versions.
    pub fn status(&self, node: &Node) -> Result<FolderStatus, ApiError> {
        let info = folder_info(&self.folder);
        let (space, space_name) = self.space.clone().unzip();
        let mut status = FolderStatus {
            id: info.id,
            name: info.name,
            space,
            space_name,
            notes: info.notes,
            keep_days: info.keep_days,
            expiry_waits: self.replica.as_deref().and_then(expiry::obstacle),
            ..FolderStatus::default()
        };
        let mut is_counted = false;
        if let Some(entry) = &self.entry {
            // The entry may have changed since the folder was looked up.
            let list = Folders::of(node).list();
            let view = Folders::of(node).worker(node, entry.key).view();
            describe(&mut status, list.get(entry.key).unwrap_or(entry), &view);
            is_counted = status.state != State::Paused || status.files > 0;
        }
        if let Some(replica) = self.replica.as_ref().filter(|_| !is_counted) {
            let mut conflicts = Conflicts::default();
            Versions::new(&**replica, self.folder.id()).each(&mut |version| {
                let is_file = |it: &rhizome_files::Version| it.kind != Kind::Directory;
                if let Some(version) = version.ok().filter(|it| it.is_current() && is_file(it)) {
                    status.files += 1;
                    status.bytes = status.bytes.saturating_add(version.size);
                    if is_conflict_copy(&version) {
                        conflicts.add(&version.path);
                    }
                }
            })?;
            conflicts.describe(&mut status);
            if self.folder.note_scope().is_some() {
                block_in_place(|| count_notes(replica, &self.folder, &mut status))?;
            }
        }
        Ok(status)
    }
}

/// Adds a vault's notes, which have no current versions.
fn count_notes(
    replica: &Identity,
    folder: &Folder,
    status: &mut FolderStatus,
) -> Result<(), ApiError> {
    let notes = rhizome_request::collection(NOTES)?;
    Walk::new(replica.handle.index(), DEFAULT_APP, Some(&notes), None).each(|path, record| {
        if record.value.as_deref().is_none_or(|fields| !folder.holds_note(path.id(), fields)) {
            return true;
        }
        let length = |name: &str| match record.value.as_ref().and_then(|fields| fields.get(name)) {
            Some(Value::Text(text)) => text.len() as u64,
            _ => 0,
        };
        status.files += 1;
        status.bytes = status.bytes.saturating_add(length("frontMatter") + length("body"));
        true
    })
}

/// Fills in what this device's worker knows.
fn describe(status: &mut FolderStatus, entry: &Entry, view: &View) {
    let (report, obstacle) = (view.report.clone().unwrap_or_default(), view.obstacle(entry));
    status.state = match view.progress {
        _ if entry.paused || obstacle.is_some() => State::Paused,
        Some(progress) if progress.phase == Phase::Scanning => State::Scanning,
        Some(_) => State::Syncing,
        None if !view.is_current => State::Scanning,
        None if view.is_settled() => State::Idle,
        None => State::Syncing,
    };
    (status.reason, status.hint) = obstacle.map(|it| (it.reason, it.hint)).unzip();
    status.dir = Some(entry.dir.to_string_lossy().into_owned());
    status.mode = entry.mode;
    status.only = entry.only.iter().map(ToString::to_string).collect();
    (status.files, status.bytes) = (report.files, report.bytes);
    (status.progress, status.pending) = (view.progress, report.to_save + report.to_write);
    if report.files > 0 {
        view.conflicts.describe(status);
    }
    status.held = (report.held_local + report.held_incoming > 0).then(|| HeldDeletions {
        outgoing: report.held_local,
        incoming: report.held_incoming,
        paths: view.held.iter().take(HELD_MAX).map(|held| held.path.to_string()).collect(),
    });
    (status.skipped, status.skipped_count) = (view.skipped.to_vec(), view.skipped_count);
    (status.watching, status.scanned_ms) = (view.is_watching, view.scanned_ms);
    status.disk_warning.clone_from(&view.disk_warning);
}
