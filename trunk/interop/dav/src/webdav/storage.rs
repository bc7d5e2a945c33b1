//! File operations, through the `files.*` handlers. Those check the grant.

use super::location::Location;
use crate::Session;
use rhizome_api::files::{
    DeleteRequest, Entry, Kind, ListRequest, MoveRequest, PutRequest, StatRequest,
};
use rhizome_api::{ApiError, Problem};
use rhizome_files::{APP, Folder};
use rhizome_handlers::files::{self, Chunks};

/// The folders that the account may read, as directories.
pub(crate) fn folders(session: &Session) -> Result<Vec<Entry>, ApiError> {
    let is_granted = |it: &&Folder| session.context().check_read(APP, &it.id().versions()).is_ok();
    let all = files::folders(&**session.identity())?;
    Ok(all.iter().filter(is_granted).map(|folder| directory(folder.name.as_str())).collect())
}

pub(super) fn directory(path: &str) -> Entry {
    Entry { path: path.to_owned(), kind: Kind::Directory, ..Entry::default() }
}

pub(super) async fn stat(session: &Session, at: &Location) -> Result<Option<Entry>, ApiError> {
    let (folder, path) = at.names();
    match files::stat(session.context(), StatRequest { folder, path, ..Default::default() }).await {
        Err(error) if error.id == Problem::FILE_NOT_FOUND.id => Ok(None),
        found => found.map(Some),
    }
}

/// The children of a directory, without symbolic links.
pub(super) async fn list(session: &Session, at: &Location) -> Result<Vec<Entry>, ApiError> {
    let ((folder, path), mut entries) = (at.names(), Vec::new());
    let mut request = ListRequest { folder, path, ..ListRequest::default() };
    loop {
        let page = files::list(session.context(), request.clone()).await?;
        entries.extend(page.entries);
        request.after = page.next;
        if request.after.is_none() {
            break;
        }
    }
    // Of concurrent versions, `stat` also returns the first.
    entries.sort_by(|a, b| a.path.cmp(&b.path));
    entries.dedup_by(|a, b| a.path == b.path);
    entries.retain(|entry| entry.kind != Kind::Symlink);
    Ok(entries)
}

pub(super) async fn put(
    session: &Session,
    at: &Location,
    base: Option<String>,
    contents: Option<Chunks>,
    mtime_ms: Option<i64>,
) -> Result<Entry, ApiError> {
    let (folder, path) = at.names();
    let request = PutRequest { folder, path, base, mtime_ms, ..PutRequest::default() };
    let entry = files::put_chunks(session.context(), request, contents).await?;
    match mtime_ms {
        // The contents were the same, so no version was added.
        Some(ms) if ms != entry.mtime_ms => set_modified(session, at, &entry, ms).await,
        _ => Ok(entry),
    }
}

pub(super) async fn set_modified(
    session: &Session,
    at: &Location,
    entry: &Entry,
    mtime_ms: i64,
) -> Result<Entry, ApiError> {
    files::set_modified(session.context(), &at.folder.to_string(), &entry.version, mtime_ms).await
}

pub(super) async fn create_directory(session: &Session, at: &Location) -> Result<Entry, ApiError> {
    let (folder, path) = at.names();
    let request = PutRequest { folder, path, directory: true, ..PutRequest::default() };
    files::put_chunks(session.context(), request, None).await
}

/// Deletes the version `base` of a file, or a directory.
pub(super) async fn delete(
    session: &Session,
    at: &Location,
    base: Option<String>,
    recursive: bool,
) -> Result<(), ApiError> {
    let (folder, path) = at.names();
    keep_parent(session, at).await?;
    files::delete(session.context(), DeleteRequest { folder, path, base, recursive }).await?;
    Ok(())
}

pub(super) async fn rename(
    session: &Session,
    at: &Location,
    to: &Location,
) -> Result<(), ApiError> {
    let ((folder, path), (_, to)) = (at.names(), to.names());
    keep_parent(session, at).await?;
    files::rename(session.context(), MoveRequest { folder, path, to }).await.map(drop)
}

/// A directory without a version would vanish with its last file, which clients do not expect.
async fn keep_parent(session: &Session, at: &Location) -> Result<(), ApiError> {
    let parent = at.parent();
    if parent.path.is_some()
        && stat(session, &parent).await?.is_some_and(|it| it.version.is_empty())
    {
        create_directory(session, &parent).await?;
    }
    Ok(())
}
