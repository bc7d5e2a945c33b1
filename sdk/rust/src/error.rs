//! The one error of this library: a code applications compare with, a message for people, a cause.

use rhizome_api::ApiError;
use rhizome_doc::{AnswerError, BatchError, DocumentError, SharedError, WriteError};
use rhizome_replica::CommandError;
use rhizome_request::{OutcomeError, api_error};
use rhizome_runtime::{AskError, PodError};
use rhizome_schema::json::JsonError;
use rhizome_schema::{Code, PathError};
use std::error::Error as StdError;

/// Why something was not done.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    code: Code,
    message: String,
    hint: Option<String>,
    /// Whether a document and the type it is read as do not fit each other.
    is_of_form: bool,
    #[source]
    source: Option<Box<dyn StdError + Send + Sync>>,
}

impl Error {
    /// What an app says itself, for example to give up a transaction.
    pub fn new(code: Code, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), hint: None, is_of_form: false, source: None }
    }

    /// A document does not have the form of its type.
    pub(crate) fn of_form(message: String) -> Self {
        Self { is_of_form: true, ..Self::new(Code::FailedPrecondition, message) }
    }

    pub(crate) fn caused(
        code: Code,
        message: impl Into<String>,
        source: impl StdError + Send + Sync + 'static,
    ) -> Self {
        Self { source: Some(Box::new(source)), ..Self::new(code, message) }
    }

    /// Whether a document and the type it is read as do not fit each other.
    pub(crate) const fn is_of_form(&self) -> bool {
        self.is_of_form
    }

    /// The same, said with another code.
    pub(crate) fn with_code(self, code: Code) -> Self {
        Self { code, ..self }
    }

    /// One of the sixteen codes that every face of the document API speaks.
    #[must_use]
    pub fn code(&self) -> Code {
        self.code
    }

    /// A command that helps, for whoever has the command line: `rhizome status`.
    #[must_use]
    pub fn hint(&self) -> Option<&str> {
        self.hint.as_deref()
    }
}

/// A cause that a pod told.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
struct Cause {
    message: String,
    source: Option<Box<Self>>,
}

impl Error {
    /// A transaction may have been written, and take effect later: nobody may do it again unasked.
    pub(crate) fn undecided() -> Self {
        let message = "the pod stopped while the write was in progress; it may still take effect";
        Self::new(Code::DeadlineExceeded, message)
    }
}

impl From<ApiError> for Error {
    fn from(mut error: ApiError) -> Self {
        // Most programs show the text alone, and the rule that was broken is what helps.
        if error.code == Code::InvalidArgument {
            error.causes.drain(..).for_each(|cause| error.message += &format!(": {cause}"));
        }
        let below = |source, message| Some(Box::new(Cause { message, source }));
        let cause: Option<Box<Cause>> = error.causes.into_iter().rev().fold(None, below);
        let source = cause.map(|cause| cause as Box<dyn StdError + Send + Sync>);
        Self { hint: error.hint, source, ..Self::new(error.code, error.message) }
    }
}

/// What a pod of another process would say of `$source`, so that both say it in the same words.
macro_rules! as_told {
    ($($source:ty => $told:expr,)*) => {$(
        impl From<$source> for Error {
            fn from(error: $source) -> Self {
                let told: fn(&$source) -> ApiError = $told;
                told(&error).into()
            }
        }
    )*};
}

as_told! {
    PathError => |error| api_error::invalid(error),
    JsonError => |error| api_error::invalid(error),
    WriteError => |error| ApiError { code: error.code(), ..api_error::write(error) },
    DocumentError => |error| ApiError { code: error.code(), ..api_error::documents(error) },
    AnswerError => |error| ApiError { code: error.code(), ..api_error::query(error) },
    SharedError => api_error::shared,
}

impl From<BatchError> for Error {
    fn from(error: BatchError) -> Self {
        WriteError::from(error).into()
    }
}

impl From<OutcomeError> for Error {
    fn from(error: OutcomeError) -> Self {
        match error {
            OutcomeError::Rejected(error) => error.into(),
            OutcomeError::Unreadable(error) => error.into(),
        }
    }
}

impl From<AskError> for Error {
    fn from(error: AskError) -> Self {
        let code = match &error {
            AskError::Refused(CommandError::Event { .. }) => Code::ResourceExhausted,
            AskError::Refused(
                CommandError::NoKeys | CommandError::ReadOnly | CommandError::Removed,
            ) => Code::PermissionDenied,
            AskError::Refused(_) => Code::FailedPrecondition,
            _ => Code::Unavailable,
        };
        Self { code, ..ApiError::from(error).into() }
    }
}

impl From<PodError> for Error {
    fn from(error: PodError) -> Self {
        let code = match &error {
            PodError::NoIdentity | PodError::UnknownIdentity { .. } => Code::FailedPrecondition,
            _ => Code::Unavailable,
        };
        Self { code, ..ApiError::from(error).into() }
    }
}
