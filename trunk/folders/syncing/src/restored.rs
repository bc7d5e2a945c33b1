//! Syncs each folder of a restored identity with a new directory, and waits for its files.

use crate::catalog::{self, Known};
use crate::folders::Folders;
use crate::list::Entry;
use crate::methods;
use crate::worker::View;
use rhizome_api::folder::AddRequest;
use rhizome_api::format::counted;
use rhizome_api::recovery::{RestoreEvent, RestoredFolder};
use rhizome_api::{ApiError, Problem};
use rhizome_directory::read_marker;
use rhizome_files::STATE_DIRECTORY;
use rhizome_folder::Reason;
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_node::api_error::with_causes;
use rhizome_node::timing::Timing;
use rhizome_node::{Caller, Identity};
use rhizome_sharing::restore::is_loaded_copy;
use rhizome_space::keyring;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc::Sender;
use tokio::time::timeout;

/// How long contents are awaited while no peer is connected and there is no pin.
const ALONE_WAIT: Duration = Duration::from_secs(1);

/// How often a folder that publishes nothing is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The most missing files that a report names.
const MISSING_MAX: usize = 100;

/// Leaves space for a number within the 255 bytes of a file name.
const NAME_BYTES_MAX: usize = 240;

/// Syncs each folder with a subdirectory of `parent`. One that fails does not affect the others.
pub(crate) async fn write_all(
    caller: &Caller,
    parent: &Path,
    events: &Sender<RestoreEvent>,
) -> Result<Vec<RestoredFolder>, ApiError> {
    let (node, identity) = (caller.node(), caller.person()?);
    let (mut taken, mut added) = (BTreeSet::new(), Vec::new());
    for known in catalog::all(node, &identity)? {
        let space = known.space.as_ref().map(|(_, name)| name.as_str());
        let dir = parent.join(directory_name(known.folder.name.as_str(), space, &mut taken));
        added.push((Box::pin(add(caller, &known, &dir)).await, known));
    }
    let mut reports = Vec::new();
    for (entry, known) in added {
        let mut report = RestoredFolder { name: known.label(), ..RestoredFolder::default() };
        match (entry, &known.replica) {
            (Ok(entry), Some(replica)) => {
                let view = settle(caller, replica, &entry, &report.name, events).await;
                describe(&mut report, &view, &entry, &known);
                report.read_only = is_loaded_copy(replica);
            }
            (failed, _) => {
                let why = failed.err().map(|error| with_causes(&error));
                report.problem = Some(why.unwrap_or_else(|| "its space is unavailable".to_owned()));
                report.hint = Some(format!("rhizome folder add DIR --name {}", known.argument()));
            }
        }
        reports.push(report);
    }
    let spaces = block_in_place(|| keyring::entries(identity.handle.index()))?;
    for space in spaces.iter().filter(|space| space.is_listed()) {
        if rhizome_sharing::open_now(node, &identity, space.id()).is_err() {
            reports.push(RestoredFolder {
                name: format!("{}/*", space.name),
                problem: Some("the space is not on this device, and may have folders".to_owned()),
                hint: Some("once it has synced: rhizome folder list".to_owned()),
                ..RestoredFolder::default()
            });
        }
    }
    Ok(reports)
}

/// `NAME`, or `NAME (SPACE)`, and a number if that is `taken` in any letter case.
fn directory_name(folder: &str, space: Option<&str>, taken: &mut BTreeSet<String>) -> String {
    let name = space.map_or_else(|| folder.to_owned(), |space| format!("{folder} ({space})"));
    // Another person may have chosen these names, so they must not act as a path, or be hidden.
    let is_unsafe = |it: char| it.is_control() || matches!(it, '/' | '\\' | ':');
    let mut wanted = rhizome_files::nfc(&name.replace(is_unsafe, "_"));
    if space.is_some() && wanted.starts_with('.') {
        wanted.replace_range(..1, "_");
    }
    while wanted.len() > NAME_BYTES_MAX {
        wanted.pop();
    }
    let (mut name, mut number) = (wanted.clone(), 1);
    while !taken.insert(name.to_lowercase()) {
        number += 1;
        name = format!("{wanted} {number}");
    }
    name
}

/// Starts to sync a folder with `dir`, unless an earlier attempt has given it a directory.
async fn add(caller: &Caller, known: &Known, dir: &Path) -> Result<Entry, ApiError> {
    if let Some(entry) = &known.entry {
        return Ok(entry.clone());
    }
    if !block_in_place(|| is_vacant(dir, known)) {
        let message = format!("{} exists and is not an empty directory", dir.display());
        return Err(ApiError::new(Problem::EXISTS, message));
    }
    let caller = match known.replica.as_ref().filter(|it| it.is_space()) {
        Some(space) => caller.clone().in_space(Arc::clone(space)),
        None => caller.clone(),
    };
    let (dir, name) = (dir.to_string_lossy().into_owned(), Some(known.folder.name.to_string()));
    let added = methods::add(&caller, AddRequest { dir, name, ..AddRequest::default() }).await?;
    catalog::find(&caller, &added.folder.dir.unwrap_or_default())?.synced().cloned()
}

/// Whether a sync with `dir` would merge nothing into the folder. An interrupted attempt may have
/// left `.rhizome` there.
fn is_vacant(dir: &Path, known: &Known) -> bool {
    let is_foreign = matches!(read_marker(dir), Ok(Some(it)) if it.folder != known.folder.id());
    match std::fs::read_dir(dir) {
        _ if dir.is_symlink() || is_foreign => false,
        Ok(mut entries) => entries.all(|it| it.is_ok_and(|it| it.file_name() == STATE_DIRECTORY)),
        Err(error) => error.kind() == std::io::ErrorKind::NotFound,
    }
}

/// Returns the folder's state once its files are written, it is paused, or no more contents arrive.
async fn settle(
    caller: &Caller,
    replica: &Identity,
    entry: &Entry,
    name: &str,
    events: &Sender<RestoreEvent>,
) -> View {
    let worker = Folders::of(caller.node()).worker(caller.node(), entry.key);
    let (mut views, mut last) = (worker.watch(), (None, Instant::now()));
    let (request, node) = (worker.rescan(), caller.node());
    let has_pin = caller
        .person()
        .is_ok_and(|person| node.hooks().any(|hook| hook.backed_up_ms(node, &person).is_some()));
    loop {
        let view = views.borrow_and_update().clone();
        let report = view.report.clone().unwrap_or_default();
        if last.0 != Some((report.to_write, view.progress)) {
            last = (Some((report.to_write, view.progress)), Instant::now());
            if let Some(progress) = view.progress {
                drop(events.try_send(RestoreEvent::Files { folder: name.to_owned(), progress }));
            }
        }
        let obstacle = view.obstacle(entry);
        let is_final = obstacle.as_ref().map_or_else(|| view.is_settled(), |it| !it.is_transient);
        if view.has_ended || view.served >= request && (is_final || entry.paused) {
            return view;
        }
        let is_alone =
            obstacle.is_none() && !has_pin && replica.connections().expected().is_empty();
        if replica.inflow.silence(last.1) > if is_alone { ALONE_WAIT } else { Timing::get().stall }
        {
            // A slow round publishes nothing, so only a completed one shows that nothing is left.
            worker.catch_up().await;
            let after = worker.view();
            let is_busy = after.report.as_ref().is_some_and(|it| {
                it.to_write != report.to_write
                    || it.done.written > 0
                    || it.next_ms <= clock::now_ms()
            });
            if !is_busy || after.obstacle(entry).is_some() {
                return after;
            }
            last.1 = Instant::now();
        }
        drop(timeout(POLL_INTERVAL, views.changed()).await);
    }
}

fn describe(report: &mut RestoredFolder, view: &View, entry: &Entry, known: &Known) {
    let round = view.report.clone().unwrap_or_default();
    (report.dir, report.files) = (Some(entry.dir.to_string_lossy().into_owned()), round.files);
    let awaited = Reason::ContentMissing.to_string();
    let missing = view.skipped.iter().filter(|it| it.failed || it.reason == awaited);
    report.missing = missing.take(MISSING_MAX).cloned().collect();
    let status = format!("rhizome folder status {}", known.argument());
    let (problem, hint) = match (view.obstacle(entry), round.to_write + round.failed) {
        (Some(obstacle), _) => (obstacle.reason, obstacle.hint),
        _ if !view.is_current => ("it is paused or was removed".to_owned(), status),
        (None, 0) => return,
        (None, count) => {
            (format!("{} not written", counted(count, "file is", "files are")), status)
        }
    };
    (report.problem, report.hint) = (Some(problem), Some(hint));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directory_names_are_unique_and_stay_below_their_parent() {
        let mut taken = BTreeSet::new();
        let mut name = |folder: &str, space| directory_name(folder, space, &mut taken);
        assert_eq!(name("Docs", None), "Docs");
        assert_eq!(name("docs", None), "docs 2");
        assert_eq!(name(".ssh", Some("../..")), "_ssh (.._..)");
        assert_eq!(name(&"é".repeat(200), Some("Trip")).len(), NAME_BYTES_MAX);
    }
}
