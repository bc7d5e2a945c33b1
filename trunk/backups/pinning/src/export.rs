//! Downloads a pinned backup as ordinary backup files, with their Filecoin piece CIDs.

use crate::audit::{Walk, fetch_all, links};
use crate::choice::{self, candidates, damaged};
use crate::history::{self, Candidate};
use crate::targets::{Namespace, Target, redact};
use crate::{Events, schedule};
use futures_util::TryStreamExt;
use futures_util::future::BoxFuture;
use rhizome_api::pin::{
    PinCar, PinEvent, PinExportAnswer, PinExportRequest, PinHistoryRequest, PinLocation,
};
use rhizome_api::{ApiError, Problem};
use rhizome_backup::{Contents, left_marker, whole_marker, write_error};
use rhizome_block::{Cid, Codec, car};
use rhizome_home::atomic_file::Draft;
use rhizome_node::{Caller, Node};
use rhizome_pin::PieceHasher;
use rhizome_replica::Manifest;
use std::collections::BTreeSet;
use std::io::{ErrorKind, Write};
use std::path::Path;
use tokio::task::block_in_place;

/// Writes the identity's backup to a file, and each space to `FILE.spaces/ID.car`.
///
/// # Errors
///
/// Fails if the file exists, or the target has no whole backup. No partial file is left behind.
pub fn export(
    caller: &Caller,
    request: PinExportRequest,
    events: Events,
) -> BoxFuture<'_, Result<PinExportAnswer, ApiError>> {
    Box::pin(async move {
        let (usage, path) = (|why| ApiError::new(Problem::USAGE, why), Path::new(&request.to));
        if !path.is_absolute() {
            return Err(usage("`to` is not an absolute path"));
        }
        if path.symlink_metadata().is_ok() {
            return Err(write_error(path, &ErrorKind::AlreadyExists.into()));
        }
        let PinExportRequest { name, location, words, .. } = request.clone();
        let (schedule::Entry { location, .. }, namespace) =
            history::locate(caller, PinHistoryRequest { name, location, words }).await?;
        let _lock = schedule::lock(caller.node()).await;
        let downloaded = async {
            let all = history::read(&location, &namespace).await?;
            let scope = if request.for_restore { Scope::fitting(path) } else { Scope::Everything };
            let answer =
                download(&location, &namespace, all.clone(), &request, scope, &events).await?;
            if answer.bytes_left > 0 {
                keep_as_source(caller.node(), &location, &all, &answer)?;
            }
            Ok(answer)
        };
        downloaded.await.map_err(|it| redact(it, &location))
    })
}

/// What a download contains.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(crate) enum Scope {
    Everything,
    /// No attachments, and so no contents of synced files.
    Documents,
    /// Synced files only up to this many bytes. A restore lists the others.
    FilesUpTo(u64),
}

impl Scope {
    /// Files are stored twice during a restore, and perhaps a third time in their directory.
    fn fitting(path: &Path) -> Self {
        let free = fs4::available_space(path.parent().unwrap_or(path)).unwrap_or(u64::MAX);
        Self::FilesUpTo(free.saturating_sub(RESERVE_BYTES) / 4)
    }
}

/// The space that a restore leaves for the documents.
const RESERVE_BYTES: u64 = 64 << 20;

/// Has the restored identity read the files that were left at the target.
fn keep_as_source(
    node: &Node,
    location: &PinLocation,
    all: &[Candidate],
    answer: &PinExportAnswer,
) -> Result<(), ApiError> {
    let chosen = all.iter().find(|it| it.backup.root == answer.backup.root);
    let chosen = chosen.expect("the download is one of the candidates");
    let head = chosen.head.clone()?;
    let summary = choice::summarize(&*chosen.target, head.backup)?;
    let identity = summary.ok_or_else(|| damaged(head.backup))?.genesis().identity_id();
    let complete_ms = if head.left_out == 0 { head.created_ms } else { 0 };
    schedule::add_restored(node, identity, location, complete_ms)
}

/// Downloads the backup among `all` that the request selects.
pub(crate) async fn download(
    location: &PinLocation,
    namespace: &Namespace,
    all: Vec<Candidate>,
    request: &PinExportRequest,
    scope: Scope,
    events: &Events,
) -> Result<PinExportAnswer, ApiError> {
    let has_backups = !all.is_empty();
    let mut found = candidates(all, namespace, request);
    if has_backups && found.is_empty() {
        let message = format!("{} has no backup from that time or earlier", location.address);
        return Err(ApiError::new(Problem::NOT_FOUND, message).hint("rhizome pin history --help"));
    }
    let wanted = request.root.as_ref();
    let Some(at) = found.iter().position(|it| wanted.is_none_or(|root| *root == it.backup.root))
    else {
        let which = if found.is_empty() { "for this recovery kit" } else { "with that root" };
        let message = format!("{} has no backup {which}", location.address);
        return Err(ApiError::new(Problem::KIT_OTHER, message));
    };
    let mut others: Vec<_> = found.iter().map(|it| it.backup.clone()).collect();
    let backup = others.remove(at);
    if wanted.is_some() {
        found = vec![found.swap_remove(at)];
    }
    let suggest_other = |error: ApiError| match others.iter().find(|it| it.position.is_some()) {
        Some(other) if error.id == Problem::PIN_DAMAGED.id => {
            let skip = error.hint.as_ref().map(|hint| format!(", or {hint}")).unwrap_or_default();
            error.hint(format!("choose another backup with --root {}{skip}", other.root))
        }
        _ => error,
    };
    let mut download =
        Download { request, scope, events, blocks: 0, bytes: 0, damaged: 0, bytes_left: 0 };
    let files = download.all(&found).await.map_err(suggest_other)?;
    Ok(PinExportAnswer {
        backup,
        others,
        files,
        blocks_damaged: download.damaged,
        bytes_left: download.bytes_left,
    })
}

struct Download<'a> {
    request: &'a PinExportRequest,
    scope: Scope,
    events: &'a Events,
    blocks: u64,
    bytes: u64,
    damaged: u64,
    bytes_left: u64,
}

impl Download<'_> {
    /// Takes the identity from the first candidate.
    /// The files get their names only after all are downloaded.
    async fn all(&mut self, found: &[Candidate]) -> Result<Vec<PinCar>, ApiError> {
        let head = found[0].head.clone()?;
        let path = Path::new(&self.request.to);
        let is_whole = head.left_out == 0;
        let mut drafts = vec![self.car(&*found[0].target, head.backup, is_whole, path).await?];
        let folder = path.with_added_extension("spaces");
        for (id, root, target) in choice::spaces(&head, found)? {
            std::fs::create_dir_all(&folder).map_err(|error| write_error(&folder, &error))?;
            let is_whole = is_whole && head.spaces.values().any(|own| *own == root);
            drafts.push(self.car(target, root, is_whole, &folder.join(format!("{id}.car"))).await?);
        }
        let keep = |(draft, car): (Draft, PinCar)| {
            let path = Path::new(&car.path);
            draft.keep([path.to_owned()]).map_err(|error| write_error(path, &error))?;
            Ok(car)
        };
        block_in_place(|| drafts.into_iter().map(keep).collect())
    }

    /// Whether a block is the manifest of a file set that stays at the target. A set of which the
    /// target lacks a block is downloaded, which reports the damage.
    async fn leaves(
        &mut self,
        target: &dyn Target,
        (cid, block): (Cid, &[u8]),
        listed: &mut Option<BTreeSet<Cid>>,
    ) -> Result<bool, ApiError> {
        let Scope::FilesUpTo(room) = &mut self.scope else { return Ok(false) };
        let set = (cid.codec() == Codec::DagCbor).then(|| Manifest::of_row(block)).flatten();
        let Some(set) = set.filter(Manifest::is_file_set) else { return Ok(false) };
        if let Some(rest) = room.checked_sub(set.estimated_bytes()) {
            *room = rest;
            return Ok(false);
        }
        if listed.is_none() {
            *listed = target.list().await?;
        }
        let is_there =
            listed.as_ref().is_none_or(|it| set.blocks.iter().all(|cid| it.contains(cid)));
        self.bytes_left += if is_there { set.estimated_bytes() } else { 0 };
        Ok(is_there)
    }

    /// The block order depends only on the DAG, so a backup always has the same piece CID.
    async fn car(
        &mut self,
        target: &dyn Target,
        root: Cid,
        is_whole: bool,
        path: &Path,
    ) -> Result<(Draft, PinCar), ApiError> {
        let failed = |error| write_error(path, &error);
        let mut draft = Draft::begin(path.parent().unwrap_or(path)).map_err(failed)?;
        let mut hasher = (!self.request.skip_pieces).then(PieceHasher::default);
        let mut file_bytes = 0;
        let mut append = |bytes: &[u8]| {
            file_bytes += bytes.len() as u64;
            hasher.iter_mut().for_each(|hasher| hasher.update(bytes));
            draft.write_all(bytes).map_err(failed)
        };
        append(&car::header(&[root]))?;
        let mut walk = Walk::new(&[root]);
        if self.scope == Scope::Documents {
            // If the root is damaged, the walk reports it.
            let contents = choice::parse(target, |read| Contents::read_intact(root, read))?;
            walk.skip(contents.map(|it| it.attachments).unwrap_or_default());
        }
        let mut listed = None;
        while let Some(level) = walk.next_level() {
            let mut fetched = fetch_all(target, level);
            while let Some((cid, block)) = fetched.try_next().await? {
                let Some(block) = block else {
                    if !self.request.incomplete {
                        return Err(damaged(cid).hint("skip damaged blocks with --incomplete"));
                    }
                    self.damaged += 1;
                    continue;
                };
                let mut section = Vec::new();
                if self.leaves(target, (cid, &block), &mut listed).await? {
                    let marker = left_marker(cid);
                    car::write_section(&mut section, &marker.cid, &marker.bytes);
                } else {
                    walk.add(&links(cid, &block)?)?;
                }
                car::write_section(&mut section, &cid, &block);
                block_in_place(|| append(&section))?;
                self.blocks += 1;
                self.bytes += block.len() as u64;
                let progress = PinEvent::Reading { blocks: self.blocks, bytes: self.bytes };
                let _ = self.events.try_send(progress);
            }
        }
        if self.request.for_restore && is_whole && self.damaged == 0 {
            let (marker, mut section) = (whole_marker(), Vec::new());
            car::write_section(&mut section, &marker.cid, &marker.bytes);
            block_in_place(|| append(&section))?;
        }
        let piece = hasher.map(PieceHasher::finish);
        let car = PinCar {
            path: path.display().to_string(),
            root: root.to_string(),
            bytes: file_bytes,
            piece_cid: piece.map(|it| it.cid()).unwrap_or_default(),
            piece_cid_v1: piece.map(|it| it.cid_v1()).unwrap_or_default(),
            piece_bytes: piece.map_or(0, |it| it.padded_bytes()),
        };
        Ok((draft, car))
    }
}
