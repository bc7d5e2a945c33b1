//! Converts system errors to the errors of the `Disk` trait.

use crate::platform::{is_illegal_sequence, is_in_use};
use rhizome_folder::DiskError;
use std::io::{self, ErrorKind};

/// Converts the error of any operation.
pub(crate) fn failed(error: impl Into<io::Error>) -> DiskError {
    let error = error.into();
    match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => DiskError::Full,
        ErrorKind::FileTooLarge => DiskError::DoesNotFit("the file is too large".to_owned()),
        _ => DiskError::Other(message(&error)),
    }
}

/// Converts the error of an operation on an entry that existed a moment ago.
pub(crate) fn raced(error: io::Error) -> DiskError {
    if error.kind() == ErrorKind::NotFound { DiskError::Changed } else { failed(error) }
}

/// Converts the error of an operation that creates a name.
pub(crate) fn not_created(error: io::Error) -> DiskError {
    match error.kind() {
        ErrorKind::AlreadyExists => DiskError::Changed,
        // exfat-fuse reports a forbidden character as a missing file.
        kind if kind == ErrorKind::NotFound || is_invalid_name(&error) => invalid_name(),
        _ => failed(error),
    }
}

pub(crate) fn invalid_name() -> DiskError {
    DiskError::DoesNotFit("the name is too long or has a forbidden character".to_owned())
}

/// Whether the file system refuses the name itself.
pub(crate) fn is_invalid_name(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::InvalidFilename | ErrorKind::InvalidInput)
        || is_illegal_sequence(error)
}

/// Names the file of ours that an operation failed on.
pub(crate) fn about(action: &str, error: io::Error) -> DiskError {
    match failed(error) {
        DiskError::Other(cause) => DiskError::Other(format!("cannot {action}: {cause}")),
        other => other,
    }
}

/// The system's message without its error number.
pub(crate) fn message(error: &io::Error) -> String {
    if is_in_use(error) {
        return "it is in use by another program".to_owned();
    }
    // `EPERM` means that the user has not allowed access to Documents, Desktop or a volume.
    if cfg!(target_os = "macos") && error.raw_os_error() == Some(1) {
        return "macOS refused access; allow Rhizome in System Settings > Privacy & Security > \
                Files & Folders"
            .to_owned();
    }
    let text = error.to_string();
    text.split_once(" (os error").map_or(text.as_str(), |(message, _)| message).to_owned()
}
