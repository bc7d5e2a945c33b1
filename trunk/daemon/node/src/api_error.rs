//! What went wrong, in the words of the local API.

use crate::PodError;
use crate::identity::OpenIdentityError;
use crate::identity::actor::CLOSING;
use crate::identity::handle::AskError;
use rhizome_api::{ApiError, Problem};
use rhizome_identity::OtherProtocol;
use rhizome_identity::RecordError;
use rhizome_net::ConnectError;
use rhizome_replica::ReplicaError;
pub use rhizome_request::api_error::{
    UPDATE, command, documents, index, invalid, missing, query, quoted, with_causes, write,
};
use rhizome_store::FolderError;

/// What rebuilds an index.
const REBUILD: &str = "rhizome doctor --rebuild";

impl From<PodError> for ApiError {
    fn from(error: PodError) -> Self {
        match error {
            PodError::NoIdentity => {
                Self::new(Problem::NO_IDENTITY, "this pod has no identity yet").hint("rhizome init")
            }
            PodError::UnknownIdentity { .. } => Self::from_error(Problem::UNKNOWN_NAME, &error),
            PodError::Ask(ask) => ask.into(),
            PodError::Identity(open) => open.into(),
            PodError::Home(home) => home.into(),
            PodError::Crowded | PodError::Storage(_) | PodError::OnOtherNode => error.told(),
            other => Self::from_error(Problem::INTERNAL, &other),
        }
    }
}

/// What helps where the store of a lone device is gone.
pub const STORE_GONE: &str =
    "restore the `store` folder, or run rhizome recovery restore with another --dir";

impl From<OpenIdentityError> for ApiError {
    fn from(error: OpenIdentityError) -> Self {
        let error = match error {
            OpenIdentityError::Home(error) => return error.into(),
            OpenIdentityError::Gone => {
                return Self::from_error(Problem::DAMAGED, &error).hint(STORE_GONE);
            }
            error if error.is_newer() => return PodError::Identity(error).told(),
            error => error,
        };
        let problem = match &error {
            OpenIdentityError::Folder(FolderError::TooOld { .. }) => Problem::FORMAT,
            OpenIdentityError::Folder(FolderError::Locked { .. }) => Problem::DIR_BUSY,
            OpenIdentityError::Folder(_)
            | OpenIdentityError::Disk(_)
            | OpenIdentityError::Segments(_) => Problem::DISK,
            _ => Problem::DAMAGED,
        };
        let rebuilds = problem == Problem::DAMAGED;
        let error = Self::from_error(problem, &error);
        if rebuilds { error.hint(REBUILD) } else { error }
    }
}

impl From<AskError> for ApiError {
    fn from(error: AskError) -> Self {
        match error {
            AskError::Refused(refused) => command(&refused),
            AskError::Moved => Self::from_error(Problem::ABORTED, &error),
            AskError::Closed { ref why } if **why == *CLOSING => {
                Self::from_error(Problem::POD_UNREACHABLE, &error).hint("rhizome run")
            }
            AskError::Closed { .. } | AskError::Disk { .. } => {
                Self::from_error(Problem::DISK, &error).hint("rhizome doctor")
            }
        }
    }
}

/// A host could not be dialled. `unreachable` says so where nothing more is known.
pub fn undialled(error: &ConnectError, unreachable: ApiError) -> ApiError {
    match error {
        ConnectError::Protocol { protocol, .. } => {
            ApiError::from_error(Problem::PEER_VERSION, error).hint(match protocol {
                OtherProtocol::Older => "update Rhizome there, or ask its operator to",
                OtherProtocol::Newer => UPDATE,
            })
        }
        _ => unreachable.caused_by(error),
    }
}

/// An error of the pod itself.
pub fn internal(error: &(dyn std::error::Error + 'static)) -> ApiError {
    ApiError::from_error(Problem::INTERNAL, error)
}

/// A control record that somebody handed over cannot be read: it is of a later version, or else
/// what `problem` says.
pub fn record(error: &RecordError, problem: Problem) -> ApiError {
    match error {
        RecordError::Unknown { .. } => {
            ApiError::from_error(Problem::PEER_VERSION, error).hint(UPDATE)
        }
        _ => ApiError::from_error(problem, error),
    }
}

/// Rows of the replica that cannot be read.
pub fn replica(error: &ReplicaError) -> ApiError {
    match error {
        ReplicaError::Index(error) => index(error),
        ReplicaError::Row(_) => ApiError::from_error(Problem::DAMAGED, error).hint(REBUILD),
        _ => ApiError::from_error(Problem::DISK, error),
    }
}
