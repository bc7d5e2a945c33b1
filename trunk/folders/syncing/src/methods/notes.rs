//! `folder.notes`: turns a vault on or off, and moves notes into and out of it.

use super::{replica_of, running};
use crate::catalog::{self, Known};
use crate::folders::Folders;
use crate::notes::is_movable;
use crate::{mode, unsaved};
use rhizome_api::folder::{FolderStatus, NotesRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{Batch, FieldOp, Mutation};
use rhizome_files::{Folder, IN_VAULT, NOTES, RelPath, VAULT_MARK};
use rhizome_folder::notes::is_note_path;
use rhizome_handlers::files::{
    FolderChange, change_folder, check_only_holder, check_vault, folders, save_folder,
    stored_folder,
};
use rhizome_handlers::write;
use rhizome_home::blocking::block_in_place;
use rhizome_node::{Caller, Identity, Node};
use rhizome_request::walk::Walk;
use rhizome_request::{DEFAULT_APP, field};
use rhizome_schema::{DocPath, Fields, Value};
use std::sync::Arc;

/// The most notes that are moved in one batch.
const BATCH_NOTES_MAX: usize = 200;

pub(crate) async fn notes(
    caller: &Caller,
    request: NotesRequest,
) -> Result<FolderStatus, ApiError> {
    let node = caller.node();
    let _editing = Folders::of(node).lock().await;
    let mut known = catalog::find(caller, &request.folder)?;
    let replica = replica_of(node, &known)?;
    let moves = request.add_all || !request.add.is_empty() || !request.remove.is_empty();
    if moves && !request.enabled.unwrap_or(known.folder.notes) {
        let message = format!("cannot move notes: the folder {} is not a vault", known.label());
        let hint = format!("rhizome folder notes {} --on", known.argument());
        return Err(ApiError::new(Problem::PRECONDITION, message).hint(hint));
    }
    if request.enabled.is_some_and(|enabled| enabled != known.folder.notes) {
        known.folder = switch(node, &replica, &known).await?;
    }
    let mutations = block_in_place(|| plan_moves(&replica, &known, &request))?;
    for mutations in mutations.chunks(BATCH_NOTES_MAX) {
        write::save(&*replica, DEFAULT_APP, &Batch::new(mutations.to_vec())).await?;
    }
    if let Some(entry) = &known.entry {
        Folders::of(node).worker(node, entry.key).catch_up().await;
    }
    known.status(node)
}

/// Makes `folder` a vault, which holds no note that exists.
pub(super) fn make_vault(replica: &Identity, folder: &mut Folder) -> Result<(), ApiError> {
    if folder.is_former_vault() {
        folder.notes_toggles = folder.notes_toggles.saturating_add(1);
    } else {
        folder.separate_notes = true;
    }
    folder.notes = true;
    check_vault(replica, folder)
}

/// Like [`save_folder`], and also stores that a vault was turned off or on again.
pub(super) async fn save_vault(replica: &Identity, folder: &Folder) -> Result<(), ApiError> {
    save_folder(replica, folder).await?;
    if folder.notes_toggles > 0 {
        change_folder(replica, folder.id(), FolderChange::NotesToggles(folder.notes_toggles))
            .await?;
    }
    if stored_folder(replica, folder.id())?.is_some_and(|now| now.notes == folder.notes) {
        return Ok(());
    }
    let message = format!("cannot change {}: another device's change overrides it", folder.name);
    Err(ApiError::new(Problem::PRECONDITION, message).hint("rhizome folder list"))
}

/// Turns a vault off, or a folder into one. Its worker converts the files, so it must be running.
async fn switch(node: &Node, replica: &Arc<Identity>, known: &Known) -> Result<Folder, ApiError> {
    let (entry, mut folder) = (known.synced()?, known.folder.clone());
    running(node, known).await?;
    if folder.notes {
        block_in_place(|| check_only_holder(&**replica, &folder))?;
        crate::shares::ask_about_notes(replica, folder.id()).await?;
        (folder.notes, folder.notes_toggles) = (false, folder.notes_toggles.saturating_add(1));
    } else {
        block_in_place(|| make_vault(replica, &mut folder))?;
        mode::check_folder(entry, &folder)?;
    }
    unsaved::save(node, std::slice::from_ref(entry), None).await;
    save_vault(replica, &folder).await?;
    Folders::of(node).update(entry.key, |entry| {
        (entry.notes, entry.separate_notes) = (folder.notes, folder.separate_notes);
    })?;
    Ok(folder)
}

fn plan_moves(
    replica: &Identity,
    known: &Known,
    request: &NotesRequest,
) -> Result<Vec<Mutation>, ApiError> {
    let (folder, mut mutations) = (&known.folder, Vec::new());
    let mut added: Vec<_> =
        request.add.iter().map(|name| read(replica, name)).collect::<Result<_, _>>()?;
    if request.add_all {
        let (all, notes) = (folders(replica)?, rhizome_request::collection(NOTES)?);
        Walk::new(replica.handle.index(), DEFAULT_APP, Some(&notes), None).each(
            |path, record| {
                let is_free =
                    |it: &Arc<Fields>| !all.iter().any(|one| one.holds_note(path.id(), it));
                let fields = record.value.filter(|it| is_movable(it) && is_free(it));
                added.extend(fields.map(|fields| (path, fields)));
                true
            },
        )?;
    }
    for (document, fields) in added {
        if !folder.holds_note(document.id(), &fields) {
            let is_usable = |path: &str| RelPath::parse(path).is_ok_and(|it| is_note_path(&it));
            let keeps_path = matches!(fields.get("path"), Some(Value::Text(it)) if is_usable(it));
            mutations.push(moved(document, folder.id().to_string().into(), keeps_path)?);
        }
    }
    for name in &request.remove {
        let (document, fields) = read(replica, name)?;
        if !folder.holds_note(document.id(), &fields) {
            let message = format!("cannot take out {document}: it is not in {}", known.label());
            return Err(ApiError::new(Problem::PRECONDITION, message));
        }
        mutations.push(moved(document, Value::Bool(false), false)?);
    }
    Ok(mutations)
}

/// The note with this id or document path.
fn read(replica: &Identity, name: &str) -> Result<(DocPath, Arc<Fields>), ApiError> {
    let id = name.strip_prefix("notes/").unwrap_or(name);
    let document = rhizome_request::collection(NOTES)?.doc(id).ok();
    let record = document.as_ref().map(|it| replica.handle.current_record(DEFAULT_APP, it));
    let fields = record.transpose()?.flatten().and_then(|it| it.value);
    document.zip(fields.filter(|it| is_movable(it))).ok_or_else(|| {
        let message = format!("there is no note `{name}`");
        ApiError::new(Problem::NOT_FOUND, message).hint("rhizome data query notes")
    })
}

fn moved(document: DocPath, vault: Value, keeps_path: bool) -> Result<Mutation, ApiError> {
    let mut ops = vec![
        (field(IN_VAULT)?, FieldOp::Assign(vault)),
        (field(VAULT_MARK)?, FieldOp::DeleteField),
    ];
    if !keeps_path {
        ops.push((field("path")?, FieldOp::DeleteField));
    }
    Ok(Mutation::update(document, ops))
}
