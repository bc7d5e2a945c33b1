//! Whether the logs of an identity make the same documents in another one.
//!
//! Grafted events get new places, and their authors' removals do not go along. So whatever was
//! decided by the earlier order or control log would be decided anew, and otherwise.

use crate::api_error;
use crate::documents::quarantine;
use crate::documents::totals::count;
use crate::identity::Identity;
use rhizome_api::ApiError;
use rhizome_doc::{Batch, Documents};
use rhizome_log::{LogId, Payload};
use rhizome_replica::Replica;
use rhizome_request::walk::apps;

/// Events that are opened at once: the identity does nothing else meanwhile.
const AT_ONCE: usize = 256;

/// Why they do not, if so. Its documents are written anew then.
pub async fn obstacle(earlier: &Identity) -> Result<Option<&'static str>, ApiError> {
    let standing = earlier.handle.look(Replica::standing).await?;
    if standing.map_err(|error| api_error::internal(&error))?.is_some() {
        return Ok(Some("it began at a checkpoint, and logs are grafted from their first event"));
    }
    if count(earlier.handle.index())? == 0 {
        return Ok(Some("it has no documents, so nobody was asked whether its history may go"));
    }
    if !earlier.handle.look(|replica, _| replica.quarantined().is_empty()).await? {
        return Ok(Some("what a removed device wrote would count"));
    }
    if has_refusals(earlier)? {
        return Ok(Some("what did not count might"));
    }
    for log in earlier.handle.look(|replica, _| replica.status().logs).await? {
        if has_transactions(earlier, log.log, log.held).await? {
            return Ok(Some("transactions name places of its order, and would fail"));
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

async fn has_transactions(earlier: &Identity, log: LogId, held: u64) -> Result<bool, ApiError> {
    let has_terms =
        |payload: Payload| Batch::from_body(&payload.body).is_ok_and(|it| it.terms.is_some());
    for first in (1..=held).step_by(AT_ONCE) {
        let opened = quarantine::open(earlier, log, (first..=held).take(AT_ONCE).collect()).await?;
        if opened.into_iter().filter_map(|(_, payload)| payload).any(has_terms) {
            return Ok(true);
        }
    }
    Ok(false)
}
