//! Maps URL paths to folders and the paths in them.

use crate::Session;
use dav_server::davpath::DavPath;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use rhizome_api::{ApiError, Problem};
use rhizome_files::{APP, Folder, FolderId, RelPath};
use rhizome_handlers::{Platform, files};

pub(crate) const PREFIX: &str = "/dav/files";

/// All but the unreserved characters of RFC 3986.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// A folder that the account may read, or a path in it.
#[derive(Clone)]
pub(super) struct Location {
    pub folder: FolderId,
    pub path: Option<RelPath>,
}

impl Location {
    /// Returns `None` for the list of folders.
    pub fn of(session: &Session, path: &DavPath) -> Result<Option<Self>, ApiError> {
        let text = str::from_utf8(path.as_bytes()).ok().and_then(|text| text.strip_prefix('/'));
        let text = text.ok_or_else(|| ApiError::new(Problem::INVALID, "invalid path"))?;
        if text.is_empty() {
            return Ok(None);
        }
        let (name, rest) = text.split_once('/').unwrap_or((text, ""));
        let folder = files::folder_id(session.context(), &**session.identity(), name)?;
        session.context().check_read(APP, &folder.versions())?;
        servable_folder(&**session.identity(), &folder.to_string())?;
        Ok(Some(Self { folder, path: files::parse_scope(rest)? }))
    }

    /// Like [`Location::of`], but refuses the list of folders.
    pub fn in_folder(session: &Session, path: &DavPath) -> Result<Self, ApiError> {
        Self::of(session, path)?.ok_or_else(|| forbidden("cannot change the list of folders"))
    }

    pub fn parent(&self) -> Self {
        Self { folder: self.folder, path: self.path.as_ref().and_then(RelPath::parent) }
    }

    /// The `folder` and `path` of a `files.*` request.
    pub fn names(&self) -> (String, String) {
        (self.folder.to_string(), self.path.as_ref().map_or("", RelPath::as_str).to_owned())
    }
}

/// Whether a URL path belongs to WebDAV.
pub(crate) fn serves(path: &str) -> bool {
    path.strip_prefix(PREFIX).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// The URL path of the only folder, or else of the list of folders.
pub(crate) fn url_path(folders: &[Folder]) -> String {
    match folders {
        [only] => format!("{PREFIX}/{}/", utf8_percent_encode(only.name.as_str(), ESCAPED)),
        _ => format!("{PREFIX}/"),
    }
}

/// Refuses a vault: its notes have no versions, so a client would take them for deleted.
pub(crate) fn servable_folder(replica: &dyn Platform, name: &str) -> Result<Folder, ApiError> {
    match files::find_folder(replica, name)? {
        Some(Folder { name, notes: true, .. }) => {
            Err(forbidden(&format!("cannot serve `{name}` over WebDAV: it holds the notes")))
        }
        Some(folder) => Ok(folder),
        None => {
            let message = format!("there is no folder `{name}`");
            Err(ApiError::new(Problem::UNKNOWN_NAME, message).hint("rhizome folder list"))
        }
    }
}

pub(super) fn forbidden(message: &str) -> ApiError {
    ApiError::new(Problem::NOT_PERMITTED, message)
}
