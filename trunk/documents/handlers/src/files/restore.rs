//! Restores earlier contents as new versions. No path disappears, and history only grows.

use super::browse::version_and_time;
use super::edit::{Author, at_path};
use super::folders::{Use, check_changeable, open};
use super::{Versions, Writer, lineage, no_such_path, note_change, notes, parse_scope};
use crate::write::{self, Wait};
use crate::{Context, Platform};
use rhizome_api::files::{Changed, RestoreRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_block::SharedSort;
use rhizome_doc::Batch;
use rhizome_files::{BlobRef, Kind, PARENTS_MAX, RelPath, Version};
use rhizome_request::DEFAULT_APP;

pub(crate) async fn restore(
    context: &dyn Context,
    request: RestoreRequest,
) -> Result<Changed, ApiError> {
    let replica = &*context.replica()?;
    let usage = if request.dry_run { Use::Read } else { Use::Write };
    let versions = open(context, replica, &request.folder, usage)?;
    let scope = parse_scope(&request.path)?;
    let rewind = match request.at_ms.filter(|_| request.version.is_none()) {
        Some(at_ms) => notes::rewind(versions, scope.as_ref(), at_ms).await?,
        None => notes::Rewind::default(),
    };
    let has_notes = rewind.unchanged > 0 || !rewind.changes.is_empty();
    let mut wanted = match wanted(versions, scope.as_ref(), &request) {
        Err(error) if has_notes && error.id == Problem::FILE_NOT_FOUND.id => Vec::new(),
        other => other?,
    };
    wanted.retain(|version| rewind.files.binary_search(&version.file).is_err());

    let (mut current, mut files) = (Vec::new(), Vec::new());
    versions.each(&mut |version| {
        let Some(version) = version.ok().filter(Version::is_current) else { return };
        files.push(version.file);
        if !at_path(&wanted, &version.path).is_empty() {
            current.push(version);
        }
    })?;
    files.shared_sort_by(Ord::cmp);
    current.shared_sort_by(|a, b| a.path.cmp(&b.path));

    let mut changed = Changed { dry_run: request.dry_run, ..Changed::default() };
    let mut outdated = Vec::new();
    for old in &wanted {
        let there = at_path(&current, &old.path);
        if there.iter().any(|it| it.has_same_contents(old) && it.executable == old.executable) {
            changed.unchanged += u64::from(old.kind != Kind::Directory);
        } else {
            check_changeable(context, &old.path)?;
            note_change(&mut changed, &old.path);
            outdated.push((old, there));
        }
    }
    changed.unchanged += rewind.unchanged;
    for (path, _) in &rewind.changes {
        check_changeable(context, path)?;
        note_change(&mut changed, path);
    }
    if request.dry_run {
        return Ok(changed);
    }

    let olds: Vec<&Version> = outdated.iter().map(|(old, _)| *old).collect();
    fetch(context, replica, &olds).await?;
    for (_, mutation) in rewind.changes {
        let batch = Batch::new(vec![mutation]);
        write::write_own(replica, DEFAULT_APP, &batch, Wait::of(None, None)).await?;
    }
    let author = Author::of(replica).await?;
    let mut writer = Writer::new(versions, author.now_ms);
    for (old, there) in outdated {
        let version = restored(&author, old, there, files.binary_search(&old.file).is_ok());
        writer.push(std::slice::from_ref(&version), &version.parents).await?;
    }
    writer.finish(Wait::of(None, None)).await.map(|()| changed)
}

/// Fails unless all of these contents can be read: a version without them would end a good one.
async fn fetch(
    context: &dyn Context,
    replica: &dyn Platform,
    versions: &[&Version],
) -> Result<(), ApiError> {
    let files: Vec<BlobRef> = versions.iter().filter_map(|it| it.content.clone()).collect();
    if files.is_empty() {
        return Ok(());
    }
    let platform = context.spaces()?;
    let unavailable = platform.fetch_files(replica, &files).await?;
    let is_unavailable = |content: &BlobRef| unavailable.contains(&content.link);
    let mut paths = versions.iter().filter(|it| it.content.as_ref().is_some_and(is_unavailable));
    let Some(first) = paths.next() else { return Ok(()) };
    let others = match paths.count() {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    let message = format!(
        "nothing was restored: no connected device has the contents of `{}`{others}",
        first.path
    );
    let hint = "bring your other devices online, or restore another version or path";
    Err(ApiError::new(Problem::FILE_UNAVAILABLE, message).hint(hint))
}

/// The versions to restore, one per path and sorted by the path to which they return.
fn wanted(
    versions: Versions<'_>,
    scope: Option<&RelPath>,
    request: &RestoreRequest,
) -> Result<Vec<Version>, ApiError> {
    match (&request.version, request.at_ms) {
        (Some(_), Some(_)) => Err(version_and_time()),
        (Some(id), None) => {
            let version = lineage::find(versions, scope, id)?;
            Ok(vec![Version { path: scope.unwrap_or(&version.path).clone(), ..version }])
        }
        (None, Some(at_ms)) => at_time(versions, scope, at_ms),
        (None, None) => match (lineage::deleted(versions, scope)?, scope) {
            (deleted, Some(path))
                if deleted.is_empty() && versions.current_within(path)?.is_empty() =>
            {
                Err(no_such_path(path.as_str()).hint("rhizome folder trash FOLDER"))
            }
            (deleted, _) => Ok(deleted),
        },
    }
}

/// The versions within `scope` that were current at a time. A file that had another name then
/// returns under the name that `scope` gives it.
fn at_time(
    versions: Versions<'_>,
    scope: Option<&RelPath>,
    at_ms: u64,
) -> Result<Vec<Version>, ApiError> {
    let mut found = Vec::new();
    versions.each(&mut |version| {
        found.extend(version.ok().filter(|version| {
            version.was_current_at(at_ms) && scope.is_none_or(|it| version.path.starts_with(it))
        }));
    })?;
    if let Some(path) = scope.filter(|_| found.is_empty())
        && !versions.at(path)?.is_empty()
    {
        let history = lineage::history(versions, path)?.into_iter();
        let mut earlier = history.filter(|it| it.kind != Kind::Directory);
        let earlier = earlier.find(|version| version.was_current_at(at_ms));
        found.extend(earlier.map(|version| Version { path: path.clone(), ..version }));
    }
    if found.is_empty() {
        let message = match scope {
            Some(path) if notes::at(versions, path)?.is_some() => {
                format!("this device has no text of the note `{path}` from that time")
            }
            Some(path) => format!("`{path}` did not exist at that time"),
            None => "the folder had no files at that time".to_owned(),
        };
        let hint = "rhizome folder history PATH";
        return Err(ApiError::new(Problem::FILE_NOT_FOUND, message).hint(hint));
    }
    found.shared_sort_by(|a, b| a.path.cmp(&b.path).then(b.from_ms.cmp(&a.from_ms)));
    found.dedup_by(|older, newer| older.path == newer.path);
    Ok(found)
}

/// The version that brings `old` back to a path that holds `there`. It replaces the file at that
/// path, or else continues its own file, unless that now has another path.
fn restored(author: &Author<'_>, old: &Version, there: &[Version], is_in_use: bool) -> Version {
    let mut version = author.child(old, old.path.clone());
    version.private |= there.iter().any(|it| it.private && it.kind == old.kind);
    let is_file = |version: &&Version| version.kind != Kind::Directory;
    let replaced = there.iter().find(is_file).filter(|_| is_file(&old));
    if let Some(&Version { file, .. }) = replaced {
        let heads = there.iter().filter(|version| version.file == file).take(PARENTS_MAX);
        (version.file, version.parents) = (file, heads.map(|version| version.id).collect());
    } else if is_in_use || old.is_current() {
        (version.file, version.parents) = (author.create(old.path.clone()).file, Vec::new());
    }
    version
}
