//! Listings, single entries, history and trash.

use super::folders::{Use, open};
use super::versions::{Next, end_of, is_live};
use super::{Versions, entry, invalid, lineage, no_such_path, parse_path, parse_scope};
use crate::{Context, Platform};
use rhizome_api::files::{Entry, Kind as EntryKind, ListRequest, Page, PageRequest, StatRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_block::SharedSort;
use rhizome_files::{BlobRef, Kind, RelPath, Version};

const LIMIT_DEFAULT: u64 = 1_000;

/// A page of this many entries has about 4 MB.
const LIMIT_MAX: u64 = 10_000;

/// Serves `files.list`.
///
/// # Errors
///
/// Fails outside the grant, or if the path is not a directory.
pub async fn list(context: &dyn Context, request: ListRequest) -> Result<Page, ApiError> {
    let replica = context.replica()?;
    let versions = open(context, &*replica, &request.folder, Use::Read)?;
    let (directory, limit) = (parse_scope(&request.path)?, limit(request.limit)?);
    if let Some(path) = &directory
        && !versions.has_children(path, request.at_ms)?
        && stat_path(versions, path, request.at_ms)?.kind != EntryKind::Directory
    {
        return Err(invalid(format!("cannot list `{path}`: it is not a directory")));
    }
    let prefix = directory.as_ref().map_or_else(String::new, |path| format!("{path}/"));
    let end = directory.as_ref().map(|path| end_of(path.as_str()));
    // The cursor is the first path of the page.
    let start = request.after.as_deref().unwrap_or_default().max(prefix.as_str());
    let mut page = Page::default();
    versions.scan(start, end.as_deref(), request.at_ms.is_none(), &mut |version| {
        if !is_live(&version, request.at_ms) {
            return Ok(Next::Continue);
        }
        let path = version.path.as_str();
        let slash = path[prefix.len()..].find('/').filter(|_| !request.recursive);
        let (found, next) = match slash.map(|at| &path[..prefix.len() + at]) {
            None => (entry(&version), Next::Continue),
            Some(child) => {
                let own = versions.live_at(&parse_path(child)?, request.at_ms)?;
                if own.iter().any(|version| version.kind == Kind::Directory) {
                    return Ok(Next::SkipTo(end_of(child)));
                }
                (implied_directory(child), Next::SkipTo(end_of(child)))
            }
        };
        // The versions of one path stay on one page.
        if page.entries.len() >= limit && page.entries.last().is_some_and(|it| it.path != path) {
            page.next = Some(path.to_owned());
            return Ok(Next::Stop);
        }
        if version.private && !found.version.is_empty() {
            page.private.push(found.version.clone());
        }
        page.entries.push(found);
        Ok(next)
    })?;
    Ok(page)
}

/// Serves `files.stat`.
///
/// # Errors
///
/// Fails outside the grant, or with `FILE_NOT_FOUND`.
pub async fn stat(context: &dyn Context, request: StatRequest) -> Result<Entry, ApiError> {
    let replica = context.replica()?;
    let versions = open(context, &*replica, &request.folder, Use::Read)?;
    match (parse_scope(&request.path)?, &request.version) {
        (_, Some(_)) if request.at_ms.is_some() => Err(version_and_time()),
        (path, Some(id)) => Ok(entry(&lineage::find(versions, path.as_ref(), id)?)),
        (Some(path), None) => stat_path(versions, &path, request.at_ms),
        (None, None) => Ok(implied_directory("")),
    }
}

pub(crate) async fn history(context: &dyn Context, request: PageRequest) -> Result<Page, ApiError> {
    let replica = context.replica()?;
    let versions = open(context, &*replica, &request.folder, Use::Read)?;
    let history = lineage::history(versions, &parse_path(&request.path)?)?;
    page(context, &*replica, &history, &request).await
}

pub(crate) async fn trash(context: &dyn Context, request: PageRequest) -> Result<Page, ApiError> {
    let replica = context.replica()?;
    let versions = open(context, &*replica, &request.folder, Use::Read)?;
    let mut deleted = lineage::deleted(versions, parse_scope(&request.path)?.as_ref())?;
    deleted.retain(|version| version.kind != Kind::Directory);
    deleted.shared_sort_by(|a, b| b.until_ms.cmp(&a.until_ms));
    page(context, &*replica, &deleted, &request).await
}

pub(super) fn version_and_time() -> ApiError {
    invalid("pass either a version or a time, not both")
}

/// Of several concurrent versions, returns the one that keeps the path: the lowest id.
fn stat_path(
    versions: Versions<'_>,
    path: &RelPath,
    at_ms: Option<u64>,
) -> Result<Entry, ApiError> {
    match versions.live_at(path, at_ms)?.first() {
        Some(version) => Ok(entry(version)),
        None if versions.has_children(path, at_ms)? => Ok(implied_directory(path.as_str())),
        None => Err(no_such_path(path.as_str())),
    }
}

fn implied_directory(path: &str) -> Entry {
    Entry { path: path.to_owned(), kind: EntryKind::Directory, ..Entry::default() }
}

/// One page of `all`. The cursor is the id of the page's first version.
async fn page(
    context: &dyn Context,
    replica: &dyn Platform,
    all: &[Version],
    request: &PageRequest,
) -> Result<Page, ApiError> {
    let start = match &request.after {
        None => 0,
        Some(id) => all.iter().position(|it| id.parse() == Ok(it.id)).ok_or_else(|| {
            ApiError::new(Problem::ABORTED, "the list has changed since the previous page")
                .hint("start again from the first page")
        })?,
    };
    let (rest, limit) = (&all[start..], limit(request.limit)?);
    let next = rest.get(limit).map(|version| version.id.to_string());
    let shown = &rest[..limit.min(rest.len())];
    let files: Vec<BlobRef> = shown.iter().filter_map(|it| it.content.clone()).collect();
    let platform = context.spaces()?;
    let roots = platform.lost_files(replica, &files).await?;
    let is_lost = |it: &&Version| it.content.as_ref().is_some_and(|it| roots.contains(&it.link));
    let lost = shown.iter().filter(is_lost).map(|it| it.id.to_string()).collect();
    let private = shown.iter().filter(|it| it.private).map(|it| it.id.to_string()).collect();
    Ok(Page { entries: shown.iter().map(entry).collect(), next, lost, private })
}

fn limit(requested: Option<u64>) -> Result<usize, ApiError> {
    match requested.unwrap_or(LIMIT_DEFAULT).min(LIMIT_MAX) {
        0 => Err(invalid("limit must be at least 1")),
        limit => Ok(limit as usize),
    }
}
