//! Taking an import back, as far as nothing was built on it.

use super::ledger::{self, BatchRow, ItemRow, Ledger};
use super::{LISTED_MAX, fields_of, fingerprint, is_contested};
use rhizome_api::import::{Item, UndoAnswer, UndoRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{Batch, Mutation};
use rhizome_node::Identity;
use rhizome_node::api_error;
use rhizome_request::DEFAULT_APP;
use rhizome_schema::{DocPath, json};
use std::sync::Arc;
use tokio::sync::oneshot;

/// Most items taken back in one event.
const ITEMS_PER_EVENT: usize = 100;

/// Bytes of restored documents from which on an event is written.
const EVENT_BYTES: usize = rhizome_doc::BATCH_BYTES_MAX / 2;

/// Takes a batch back, until it is done or nobody is `asking` any more. What somebody changed since
/// stays.
pub fn undo(
    identity: &Arc<Identity>,
    request: &UndoRequest,
    asking: &oneshot::Sender<()>,
) -> Result<UndoAnswer, ApiError> {
    let id = request.batch.as_str();
    let write = |ops| if request.dry_run { Ok(()) } else { write(identity, ops) };
    let Some(row) = ledger::batch(identity, id)? else {
        let message = format!("cannot undo import `{id}`: no such batch");
        return Err(ApiError::new(Problem::UNKNOWN_NAME, message).hint("rhizome import list"));
    };
    let ledger = Ledger::read(identity, row.kind, &row.scope)?;
    let mut answer = UndoAnswer { batch: id.to_owned(), ..UndoAnswer::default() };
    super::surplus::restore(identity, request, &mut answer)?;
    super::takeout::undo(identity, request, asking, &mut answer)?;
    let (mut ops, mut bytes) = (Vec::new(), 0);
    for (note, item) in ledger::items_of(identity, id)? {
        let before = item.before.as_ref().map_or(0, String::len);
        if ops.len() >= ITEMS_PER_EVENT * 2 || bytes + before > EVENT_BYTES && !ops.is_empty() {
            write(std::mem::take(&mut ops))?;
            bytes = 0;
            if asking.is_closed() {
                let message = "undo interrupted; run it again to resume";
                return Err(ApiError::new(Problem::INTERRUPTED, message));
            }
        }
        match step(identity, &ledger, &row, &item)? {
            Step::Gone => ops.push(Mutation::delete(note)),
            Step::Remove => {
                answer.removed += 1;
                ops.extend([Mutation::delete(item.document), Mutation::delete(note)]);
            }
            Step::Restore(mutation) => {
                answer.restored += 1;
                bytes += before;
                ops.extend([*mutation, Mutation::delete(note)]);
            }
            Step::Keep(reason) if answer.kept.len() < LISTED_MAX => {
                answer.kept.push(Item { path: item.document.as_str().to_owned(), reason });
            }
            Step::Keep(_) => answer.kept_unlisted += 1,
        }
    }
    if !request.dry_run {
        super::layout::delete_from(identity, &row, 0)?;
        super::calendars::delete(identity, &row)?;
    }
    let document: DocPath = row.document()?;
    let done = BatchRow { undone: true, finished: true, ..row };
    ops.push(Mutation::set(document, done.to_fields()));
    write(ops)?;
    Ok(answer)
}

enum Step {
    /// Somebody removed the document.
    Gone,
    /// The import made the document, and nobody changed it.
    Remove,
    /// The import changed the document, and nobody since.
    Restore(Box<Mutation>),
    /// It stays, and why.
    Keep(String),
}

fn step(
    identity: &Identity,
    ledger: &Ledger,
    batch: &BatchRow,
    item: &ItemRow,
) -> Result<Step, ApiError> {
    let Some(now) = fields_of(identity, &item.document)? else { return Ok(Step::Gone) };
    if ledger.is_newer(batch, &item.document) {
        return Ok(Step::Keep("updated by a later import; undo that import first".into()));
    }
    if fingerprint(&now) != item.fingerprint || is_contested(identity, &item.document)? {
        return Ok(Step::Keep("edited after the import".to_owned()));
    }
    if item.new {
        return Ok(Step::Remove);
    }
    let before = item.before.as_deref().and_then(|before| json::fields_from_json(before).ok());
    let has_files = |restore: &Mutation| {
        let documents = identity.handle.documents(DEFAULT_APP);
        identity.handle.admit(&documents, &Batch::new(vec![restore.clone()])).is_ok()
    };
    Ok(match before.map(|before| Mutation::set(item.document.clone(), before)) {
        Some(restore) if has_files(&restore) => Step::Restore(Box::new(restore)),
        Some(_) => Step::Keep("an attachment of the previous version is not stored here".into()),
        None => Step::Keep("previous version is too large; see rhizome data history".into()),
    })
}

pub fn write(identity: &Identity, ops: Vec<Mutation>) -> Result<(), ApiError> {
    let body = Batch::new(ops).to_body().map_err(|error| api_error::write(&error.into()))?;
    let runtime = tokio::runtime::Handle::current();
    runtime.block_on(identity.handle.write(DEFAULT_APP, None, body))?;
    Ok(())
}
