//! Checks whether a saved write took effect or was rejected because of a concurrent write.

use crate::api_error;
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{DocumentError, Documents};
use rhizome_log::{Index, LogId};

/// Why [`check_outcome`] failed.
#[derive(Debug)]
pub enum OutcomeError {
    /// The write is in the log, but the documents rejected it.
    Rejected(ApiError),
    /// The outcome could not be read from the index.
    Unreadable(DocumentError),
}

impl From<OutcomeError> for ApiError {
    fn from(error: OutcomeError) -> Self {
        match error {
            OutcomeError::Rejected(error) => error,
            OutcomeError::Unreadable(error) => api_error::documents(&error),
        }
    }
}

/// Checks that the write at `seq` of `log` has not been rejected. Pruning drops rejections, so a
/// committed write also needs [`crate::check_verdict_known`].
///
/// # Errors
///
/// Fails with `problem` if the write was rejected, or if the index cannot be read.
pub fn check_outcome(
    documents: &Documents,
    index: &dyn Index,
    (log, seq): (LogId, u64),
    problem: Problem,
) -> Result<(), OutcomeError> {
    match documents.outcome(index, &log, seq).map_err(OutcomeError::Unreadable)? {
        None => Ok(()),
        Some(outcome) if outcome.is_denial() => {
            Err(OutcomeError::Rejected(ApiError::new(Problem::WRITE_DENIED, outcome.reason)))
        }
        Some(outcome) => Err(OutcomeError::Rejected(write_conflict(problem, &outcome.reason))),
    }
}

/// The error for a write that a concurrent write invalidated.
#[must_use]
pub fn write_conflict(problem: Problem, reason: &str) -> ApiError {
    ApiError::new(problem, format!("write conflicts with a concurrent change: {reason}"))
}
