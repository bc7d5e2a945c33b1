//! Whether the verdict on a write is still known.
//!
//! A rejection is a row beside its event. A checkpoint keeps only some of those rows, so the
//! absence of a rejection proves nothing about a pruned write.

use crate::api_error;
use rhizome_api::{ApiError, Problem};
use rhizome_doc::Documents;
use rhizome_log::{Index, LogId};
use rhizome_replica::is_pruned;

/// Checks that a write's rejection, if it had one, would still be stored. `is_conditional` says
/// whether the write has a read set or a precondition; write rules can reject any other write.
///
/// # Errors
///
/// Fails if the write may have been rejected and its history is pruned, or on a read error.
pub fn check_verdict_known(
    documents: &Documents,
    index: &dyn Index,
    (log, seq): (LogId, u64),
    is_conditional: bool,
) -> Result<(), ApiError> {
    let unreadable = |error| ApiError::from_error(Problem::DISK, &error);
    if !is_pruned(index, &log, seq).map_err(unreadable)? {
        return Ok(());
    }
    let rules = documents.write_rules(index).map_err(|error| api_error::documents(&error))?;
    if !is_conditional && rules.is_empty() {
        return Ok(());
    }
    let message = "write outcome is unknown: its history was pruned before this device read the \
                   result; read the documents before retrying";
    Err(ApiError::new(Problem::NOT_CONFIRMED, message).saved())
}
