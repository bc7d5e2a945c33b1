//! Why a request is refused, and the response for it.

use super::xml::{document, escape, tag};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use rhizome_api::ApiError;

pub(super) type Result<T> = std::result::Result<T, Failure>;

#[derive(Debug)]
pub(crate) enum Failure {
    Plain(StatusCode, String),
    /// The content of a `DAV:error` element, sent with status 403.
    Condition(String),
    /// The same with status 409, after which clients continue with their other resources.
    Conflict(String),
    Api(ApiError),
}

impl Failure {
    pub fn plain(status: StatusCode, message: impl Into<String>) -> Self {
        Self::Plain(status, message.into())
    }

    pub fn bad_request(message: impl Into<String>) -> Self {
        Self::plain(StatusCode::BAD_REQUEST, message)
    }

    pub fn not_found() -> Self {
        Self::plain(StatusCode::NOT_FOUND, "no such resource")
    }

    /// A failed precondition, by its prefixed name.
    pub fn condition(name: &str) -> Self {
        Self::Condition(tag(name, ""))
    }

    /// A failed precondition and its cause.
    pub fn explained(name: &str, cause: &str) -> Self {
        Self::Condition(tag(name, "") + &tag("D:responsedescription", &escape(cause)))
    }
}

impl From<ApiError> for Failure {
    fn from(error: ApiError) -> Self {
        Self::Api(error)
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        match self {
            Self::Plain(status, message) => crate::response::plain(status, &message),
            Self::Condition(content) => document(StatusCode::FORBIDDEN, "D:error", content),
            Self::Conflict(content) => document(StatusCode::CONFLICT, "D:error", content),
            // A client deletes its copy after a 404, so an error must never look like one.
            Self::Api(error) if crate::response::status_of(&error) == StatusCode::NOT_FOUND => {
                crate::response::plain(StatusCode::SERVICE_UNAVAILABLE, &error.message)
            }
            Self::Api(error) => crate::response::from_error(&error),
        }
    }
}
