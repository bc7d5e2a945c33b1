//! Whether the logs of an identity make the same documents in another one.
//!
//! Grafted events get new places, and their authors' removals do not go along. So whatever was
//! decided by the earlier order or control log would be decided anew, and otherwise; and among
//! documents that its author never saw.

use rhizome_api::ApiError;
use rhizome_doc::{Batch, Documents};
use rhizome_node::api_error;
use rhizome_node::documents::quarantine;
use rhizome_node::documents::totals::count;
use rhizome_node::identity::Identity;
use rhizome_replica::{LogStatus, Replica};
use rhizome_request::walk::{Walk, apps};
use rhizome_schema::DocPath;

/// Events that are opened at once: the identity does nothing else meanwhile.
const AT_ONCE: usize = 256;

/// Why they do not, if so. Its documents are written anew then.
pub async fn obstacle(earlier: &Identity, to: &Identity) -> Result<Option<&'static str>, ApiError> {
    let standing = earlier.handle.look(Replica::standing).await?;
    if standing.map_err(|error| api_error::internal(&error))?.is_some() {
        return Ok(Some("its history starts at a checkpoint, and only full logs can be migrated"));
    }
    if count(earlier.handle.index())? == 0 {
        return Ok(Some("it has no documents, so the user was not asked to share its history"));
    }
    if !earlier.handle.look(|replica, _| replica.quarantined().is_empty()).await? {
        return Ok(Some("writes from a removed device would be applied"));
    }
    let gave_up = earlier
        .handle
        .look(|replica, _| replica.control().state().devices().any(|(_, one)| one.is_given_up()));
    if gave_up.await? {
        return Ok(Some("writes from an abandoned device would stay pending forever"));
    }
    if has_refusals(earlier)? {
        return Ok(Some("rejected changes might be applied"));
    }
    if deletes_theirs(earlier, to)? {
        return Ok(Some("its deletions would delete documents on the other devices"));
    }
    for log in earlier.handle.look(|replica, _| replica.status().logs).await? {
        if may_fail(earlier, &log, to).await? {
            return Ok(Some("an applied change would be rejected"));
        }
    }
    Ok(None)
}

/// Whether any event changed nothing.
fn has_refusals(earlier: &Identity) -> Result<bool, ApiError> {
    for app in apps(earlier.handle.index())? {
        let outcomes = Documents::new(&app).outcomes(earlier.handle.index());
        if !outcomes.map_err(|error| api_error::internal(&error))?.is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether a document that was deleted in one is there in the other: the deletion would take it,
/// and without a conflict if both had been the same.
fn deletes_theirs(earlier: &Identity, to: &Identity) -> Result<bool, ApiError> {
    let mut deleted = Vec::new();
    for app in apps(earlier.handle.index())? {
        Walk::new(earlier.handle.index(), &app, None, None).each_record(|path, record| {
            deleted.extend(record.value.is_none().then(|| (app.clone(), path)));
            true
        })?;
    }
    for (app, path) in deleted {
        if exists(to, &app, &path)? == Some(true) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether a change of a log was made on a condition that may not hold in the other identity. A
/// transaction names places of the earlier order.
async fn may_fail(earlier: &Identity, log: &LogStatus, to: &Identity) -> Result<bool, ApiError> {
    let Some(app) = &log.app else { return Ok(false) };
    for first in (1..=log.held).step_by(AT_ONCE) {
        let places = (first..=log.held).take(AT_ONCE).collect();
        let opened = quarantine::open(earlier, log.log, places).await?.into_iter();
        for batch in opened.filter_map(|(_, payload)| Batch::from_body(&payload?.body).ok()) {
            if batch.terms.is_some() {
                return Ok(true);
            }
            for (path, wanted) in batch.ops.iter().filter_map(|op| Some((&op.path, op.exists?))) {
                if exists(to, app, path)? == Some(!wanted) {
                    return Ok(true);
                }
            }
        }
    }
    Ok(false)
}

/// Whether a document is there or was deleted; `None` if there never was one.
fn exists(identity: &Identity, app: &str, path: &DocPath) -> Result<Option<bool>, ApiError> {
    let record = Documents::new(app).record(identity.handle.index(), path);
    let record = record.map_err(|error| api_error::internal(&error))?;
    Ok(record.map(|record| record.value.is_some()))
}
