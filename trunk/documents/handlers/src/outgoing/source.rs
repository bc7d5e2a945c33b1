//! Turns the owner's choice into ids, and follows them.

use super::{Anchor, Catalog, Followed, Include, Withheld, albums, documents, notes};
use crate::Context;
use crate::files::{find_folder, parse_scope, put_chunks};
use rhizome_api::files::PutRequest;
use rhizome_api::link::{LinkSource, LinkedFile};
use rhizome_api::{ApiError, Problem};
use rhizome_block::SharedSort;
use rhizome_files::{FileId, Folder, Kind, Version};
use rhizome_publish::policy::implied_by_directory;

/// Keeps the record of a selection within the size of a document.
const FILES_MAX: usize = 2_000;

/// What the owner has chosen, in the form that records store.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Approval {
    /// The source by ids. A `Path` is a directory or a whole folder: the path of a file has become
    /// `Files`, and that of a vault's note `Note`.
    pub source: LinkSource,
    /// The request's choices and those that choosing the source by name implies, sorted.
    pub include: Vec<Include>,
}

/// Replaces names with ids. It writes nothing.
///
/// # Errors
///
/// Fails if a folder or album is unknown, or too many files are named.
pub async fn approve(
    context: &dyn Context,
    source: &LinkSource,
    include: &[Include],
    catalog: &mut Catalog,
) -> Result<Approval, ApiError> {
    let (replica, mut include) = (context.replica()?, include.to_vec());
    let source = match source {
        LinkSource::Path { folder, path } => pin_path(context, folder, path, catalog).await?,
        LinkSource::Files { files } if files.len() > FILES_MAX => return Err(too_many()),
        LinkSource::Notes { notes, .. } if notes.len() > FILES_MAX => return Err(too_many()),
        LinkSource::Files { files } => {
            let pin = |LinkedFile { folder, file }: &LinkedFile| {
                Ok(LinkedFile {
                    folder: find(context, folder)?.id().to_string(),
                    file: file.clone(),
                })
            };
            LinkSource::Files { files: files.iter().map(pin).collect::<Result<_, ApiError>>()? }
        }
        LinkSource::Note { .. } | LinkSource::Notes { .. } => source.clone(),
        LinkSource::Album { album } => LinkSource::Album { album: albums::id(&*replica, album)? },
    };
    match &source {
        LinkSource::Path { path, .. } => {
            include.extend(parse_scope(path)?.iter().flat_map(implied_by_directory));
        }
        // Among many files, a private one may have been selected by accident.
        LinkSource::Files { files } if let [LinkedFile { folder, file }] = &files[..] => {
            let files = catalog.files(context, &replica, folder).await?;
            let found = files.current().rfind(|version| file.parse() == Ok(version.file));
            let policy = files.policy(&[], None, true);
            let reasons = found.into_iter().flat_map(|version| policy.of_version_all(version));
            include.extend(reasons.filter_map(Withheld::include));
        }
        LinkSource::Note { note } if let Some(fields) = documents::get(&*replica, note)? => {
            let reasons = notes::reasons(context, &replica, (note, &fields), catalog).await?;
            include.extend(reasons.into_iter().filter_map(Withheld::include));
        }
        _ => {}
    }
    include.shared_sort();
    include.dedup();
    Ok(Approval { source, include })
}

/// The identity of an approved directory, folder or single file, with the id of its folder. Other
/// sources are documents, whose ids are enough. A directory without a version gets one.
///
/// # Errors
///
/// Fails if the source does not exist, or the caller may not write that version.
pub async fn anchor(
    context: &dyn Context,
    source: &LinkSource,
    catalog: &mut Catalog,
) -> Result<Option<(String, Anchor)>, ApiError> {
    let (folder, path, file) = match source {
        LinkSource::Path { folder, path } => (folder, path.as_str(), None),
        LinkSource::Files { files } if let [LinkedFile { folder, file }] = &files[..] => {
            (folder, "", Some(file))
        }
        _ => return Ok(None),
    };
    let is_source = |version: &&Version| match file {
        Some(file) => file.parse() == Ok(version.file),
        None => version.kind == Kind::Directory && version.path.as_str() == path,
    };
    let replica = context.replica()?;
    let mut files = catalog.files(context, &replica, folder).await?;
    let root = parse_scope(path)?;
    let has_files = root.is_some_and(|root| files.current().any(|it| it.path.starts_with(&root)));
    if (has_files || is_in_vault(&files, path)) && files.current().rfind(is_source).is_none() {
        let (folder, path) = (folder.clone(), path.to_owned());
        let request = PutRequest { folder, path, directory: true, ..PutRequest::default() };
        put_chunks(context, request, None).await?;
        catalog.forget(&*replica, files.id);
        files = catalog.files(context, &replica, &files.id.to_string()).await?;
    }
    let (version, is_whole) = (files.current().rfind(is_source), path.is_empty() && file.is_none());
    let Some(found) = files.folder.as_ref().filter(|_| is_whole || version.is_some()) else {
        return Err(ApiError::new(Problem::FILE_NOT_FOUND, "the file or directory does not exist"));
    };
    let anchor = Anchor::new(found.deletions, version);
    // Following it records whether it is in a private directory now.
    let Followed::At(anchor) = anchor.follow(found.deletions, &files.versions) else {
        return Ok(Some((folder.clone(), anchor)));
    };
    Ok(Some((folder.clone(), anchor)))
}

/// A vault's directory may hold only notes, which have no current version.
fn is_in_vault(files: &super::catalog::Files, path: &str) -> bool {
    !path.is_empty() && files.folder.as_ref().is_some_and(|folder| folder.notes)
}

/// Where an anchored source is now. Folder sync should have saved its pending changes.
///
/// # Errors
///
/// Fails if the folder cannot be read.
pub async fn follow(
    context: &dyn Context,
    folder: &str,
    anchor: &Anchor,
    catalog: &mut Catalog,
) -> Result<Followed, ApiError> {
    let replica = context.replica()?;
    let files = catalog.files(context, &replica, folder).await?;
    let Some(found) = &files.folder else { return Ok(Followed::Gone) };
    let mut followed = anchor.follow(found.deletions, &files.versions);
    // A Markdown file becomes a note when its folder becomes a vault.
    if let (Followed::Gone, Some((file, _)), false) = (&followed, anchor.file, anchor.is_directory)
    {
        notes::each_in_vault(&*replica, found, &mut |document, path, _| {
            if FileId::of_note(document.id()) == file {
                followed = Followed::At(Anchor { path: path.to_string(), ..anchor.clone() });
            }
        })?;
    }
    Ok(followed)
}

/// The source to list for the anchor in [`Followed::At`], with the same catalog.
#[must_use]
pub fn source_at(folder: &str, anchor: &Anchor) -> LinkSource {
    let folder = folder.to_owned();
    match anchor.file.filter(|_| !anchor.is_directory) {
        Some((file, _)) => {
            LinkSource::Files { files: vec![LinkedFile { folder, file: file.to_string() }] }
        }
        None => LinkSource::Path { folder, path: anchor.path.clone() },
    }
}

async fn pin_path(
    context: &dyn Context,
    folder: &str,
    path: &str,
    catalog: &mut Catalog,
) -> Result<LinkSource, ApiError> {
    let (replica, found, wanted) = (context.replica()?, find(context, folder)?, parse_scope(path)?);
    let (folder, mut note) = (found.id().to_string(), None);
    notes::each_in_vault(&*replica, &found, &mut |document, path, _| {
        if Some(path) == wanted {
            note = Some(document.to_string());
        }
    })?;
    let files = catalog.files(context, &replica, &folder).await?;
    let is_file = |it: &&Version| Some(&it.path) == wanted.as_ref() && it.kind != Kind::Directory;
    Ok(match (note, files.current().rfind(is_file)) {
        (Some(note), _) => LinkSource::Note { note },
        (None, Some(version)) => {
            LinkSource::Files { files: vec![LinkedFile { folder, file: version.file.to_string() }] }
        }
        (None, None) => {
            LinkSource::Path { folder, path: wanted.map(|it| it.to_string()).unwrap_or_default() }
        }
    })
}

fn find(context: &dyn Context, name: &str) -> Result<Folder, ApiError> {
    let error = || ApiError::new(Problem::FILE_NOT_FOUND, format!("no folder is named `{name}`"));
    find_folder(&*context.replica()?, name)?.ok_or_else(|| error().hint("rhizome folder list"))
}

fn too_many() -> ApiError {
    let message = format!("at most {FILES_MAX} files or notes can be selected");
    ApiError::new(Problem::TOO_LARGE, message).hint("share a directory or an album instead")
}
