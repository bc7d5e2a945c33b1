//! Moves the files of a batch to the trash, unless they were edited or moved since.

use super::record::{self, Record};
use super::store;
use crate::LISTED_MAX;
use rhizome_api::import::{Item, UndoAnswer, UndoRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_doc::Mutation;
use rhizome_files::{FileId, FolderId, RelPath, Version, VersionId};
use rhizome_handlers::files::{Versions, device_name, stored_folder};
use rhizome_node::Identity;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use tokio::sync::oneshot;

/// The current versions of a folder.
#[derive(Default)]
struct Current {
    name: String,
    files: BTreeMap<FileId, Vec<Version>>,
    paths: BTreeSet<RelPath>,
}

/// What undoes one record.
#[derive(Default)]
struct Reversal {
    added: Vec<Version>,
    ended: Vec<VersionId>,
    kept: Vec<Item>,
}

/// Undoes the batch's file records, newest first, and counts the effects in `answer`.
pub fn undo(
    identity: &Identity,
    request: &UndoRequest,
    asking: &oneshot::Sender<()>,
    answer: &mut UndoAnswer,
) -> Result<(), ApiError> {
    let device = tokio::runtime::Handle::current().block_on(device_name(identity))?;
    let mut folders = BTreeMap::new();
    for (path, record) in record::read(identity, &request.batch)?.into_iter().rev() {
        if asking.is_closed() {
            let message = "undo interrupted; run it again to resume";
            return Err(ApiError::new(Problem::INTERRUPTED, message));
        }
        let current = match folders.entry(record.folder) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(place) => place.insert(Current::read(identity, record.folder)?),
        };
        let Reversal { added, ended, kept } = current.reverse(&record, &device);
        if !request.dry_run {
            store::commit(identity, record.folder, &added, &ended)?;
            // A later undo can still remove a kept file.
            if kept.is_empty() {
                crate::undo::write(identity, vec![Mutation::delete(path)])?;
            }
        }
        answer.files_removed += ended.len() as u64;
        answer.restored += added.len() as u64;
        let room = LISTED_MAX.saturating_sub(answer.kept.len());
        answer.kept_unlisted += kept.len().saturating_sub(room) as u64;
        answer.kept.extend(kept.into_iter().take(room));
    }
    Ok(())
}

impl Current {
    /// A deleted folder has no current files.
    fn read(identity: &Identity, id: FolderId) -> Result<Self, ApiError> {
        let Some(folder) = stored_folder(identity, id)?.filter(|it| !it.is_deleted()) else {
            return Ok(Self::default());
        };
        let mut current = Self { name: folder.name.to_string(), ..Self::default() };
        Versions::new(identity, id).each(&mut |version| {
            if let Some(version) = version.ok().filter(Version::is_current) {
                current.paths.insert(version.path.clone());
                current.files.entry(version.file).or_default().push(version);
            }
        })?;
        Ok(current)
    }

    fn reverse(&mut self, record: &Record, device: &str) -> Reversal {
        let mut reversal = Reversal::default();
        for written in &record.files {
            let Some(versions) = self.files.get_mut(&written.file) else { continue };
            let now = versions[0].clone();
            let is_same = (&now.path, now.sha256) == (&written.path, written.sha256);
            let reason = match &written.before {
                Some((path, _)) if *path == now.path => continue,
                _ if !is_same || versions.len() > 1 => "edited or moved after the import",
                Some((path, _)) if self.paths.contains(path) => "its earlier path is taken",
                Some((path, mtime_ms)) => {
                    versions[0] = store::moved(&now, path, *mtime_ms, device);
                    reversal.added.push(versions[0].clone());
                    continue;
                }
                None => {
                    reversal.ended.push(now.id);
                    continue;
                }
            };
            let path = format!("{}/{}", self.name, now.path);
            reversal.kept.push(Item { path, reason: reason.to_owned() });
        }
        reversal
    }
}
