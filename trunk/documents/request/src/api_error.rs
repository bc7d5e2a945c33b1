//! What documents and replicas refuse, in the words of the local API.

use crate::DEFAULT_APP;
use rhizome_api::{ApiError, ErrorCode, Problem, word};
use rhizome_doc::{AnswerError, DocumentError, SharedError, WriteError};
use rhizome_replica::CommandError;
use rhizome_schema::DocPath;
use std::error::Error;

/// What rebuilds an index.
const REBUILD: &str = "rhizome doctor --rebuild";

/// What helps against records of a later version.
pub const UPDATE: &str = "update rhizome on this device";

/// Text or JSON that is not what it should be.
pub fn invalid(error: &(dyn Error + 'static)) -> ApiError {
    ApiError::from_error(Problem::INVALID, error)
}

/// Documents that cannot be read.
pub fn documents(error: &DocumentError) -> ApiError {
    match error {
        DocumentError::Damaged { .. } => {
            ApiError::from_error(Problem::DAMAGED, error).hint(REBUILD)
        }
        DocumentError::Index(error) if error.is_expired() => index(error),
        _ => ApiError::from_error(Problem::DISK, error),
    }
}

/// A query that has no answer.
pub fn query(error: &AnswerError) -> ApiError {
    match error {
        AnswerError::Document(error) => documents(error),
        error => {
            // What is wrong with it says more than that it cannot be asked.
            let told = match error.source() {
                Some(cause) => ApiError::from_error(Problem::INVALID, cause),
                None => ApiError::from_error(Problem::INVALID, error),
            };
            ApiError { code: error.code(), ..told }
        }
    }
}

/// A batch that may not be written.
pub fn write(error: &WriteError) -> ApiError {
    let problem = match error.code() {
        ErrorCode::NotFound => Problem::NOT_FOUND,
        ErrorCode::AlreadyExists => Problem::EXISTS,
        ErrorCode::PermissionDenied => Problem::WRITE_DENIED,
        ErrorCode::Aborted => Problem::ABORTED,
        ErrorCode::ResourceExhausted => Problem::TOO_LARGE,
        ErrorCode::InvalidArgument => Problem::INVALID,
        ErrorCode::DataLoss => Problem::DAMAGED,
        _ => Problem::DISK,
    };
    // What it breaks says more than that it breaks something.
    match error.source() {
        Some(cause) => ApiError::from_error(problem, cause),
        None => ApiError::from_error(problem, error),
    }
}

/// The index cannot be read.
pub fn index(error: &rhizome_log::IndexError) -> ApiError {
    match error.is_expired() {
        true => ApiError::from_error(Problem::ABORTED, error),
        false => ApiError::from_error(Problem::DISK, error).hint(REBUILD),
    }
}

/// A command about documents of an app, as a person types it.
#[must_use]
pub fn command_for(app: &str, command: &str) -> String {
    if app == DEFAULT_APP { command.to_owned() } else { format!("{command} --app {}", word(app)) }
}

/// There is no such document.
#[must_use]
pub fn missing(app: &str, path: &DocPath) -> ApiError {
    let hint = command_for(app, &format!("rhizome data ls {}", word(path.collection().as_str())));
    ApiError::new(Problem::NOT_FOUND, format!("document `{}` does not exist", path.as_str()))
        .hint(hint)
}

/// A text or a list that cannot be read or edited.
#[must_use]
pub fn shared(error: &SharedError) -> ApiError {
    let problem = match error {
        SharedError::Replaced => Problem::ABORTED,
        SharedError::Stored => Problem::DAMAGED,
        _ => Problem::INVALID,
    };
    ApiError::from_error(problem, error)
}

/// A write or command that the replica refused.
pub fn command(error: &CommandError) -> ApiError {
    let problem = match error {
        CommandError::NoKeys
        | CommandError::ReadOnly
        | CommandError::Removed
        | CommandError::NoAdmin => Problem::NOT_PERMITTED,
        CommandError::NotAdmitted => Problem::NOT_ADMITTED,
        CommandError::OtherKit => Problem::KIT_OTHER,
        CommandError::Outdated => Problem::PEER_VERSION,
        CommandError::Gaps => Problem::DAMAGED,
        CommandError::Event { .. } | CommandError::TooManyBlocks { .. } => Problem::TOO_LARGE,
        _ => Problem::PRECONDITION,
    };
    let told = ApiError::from_error(problem, error);
    match error {
        CommandError::Removed | CommandError::NotAdmitted | CommandError::Gaps => {
            told.hint("rhizome status")
        }
        CommandError::Outdated => told.hint(UPDATE),
        _ => told,
    }
}

/// The longest text from a peer that is passed on, in characters.
const QUOTED_MAX: usize = 400;

/// A peer's text, short and on one line: a line of its own could look like our advice.
#[must_use]
pub fn quoted(text: &str) -> String {
    text.chars().take(QUOTED_MAX).map(|one| if one.is_control() { ' ' } else { one }).collect()
}

/// The message and its causes on one line, for reporting a background failure later.
#[must_use]
pub fn with_causes(error: &ApiError) -> String {
    [std::slice::from_ref(&error.message), &error.causes[..]].concat().join(": ")
}
