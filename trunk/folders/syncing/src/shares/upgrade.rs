//! Turns the running share of files of a version 1 record into one of version 2.

use super::files::Turn;
use super::ids::Sources;
use super::record::Share;
use super::survey::Surveyor;
use rhizome_api::link::LinkSource;
use rhizome_api::{ApiError, Problem};
use rhizome_files::{FolderId, VersionId};
use rhizome_handlers::files::stored_folder;
use rhizome_handlers::outgoing::{Anchor, Followed, anchor, approve, follow, source_at};
use rhizome_node::Identity;

const DETACHED: &str = "its original was moved or deleted";

pub(super) async fn run(turn: Turn<'_>) -> Result<(), ApiError> {
    let Turn { node, identity, share, folders: [folder, _], .. } = turn;
    let (mut surveyor, id) = (Surveyor::new(node, identity), folder.to_string());
    let mut known = known_anchor(share, identity, folder, &mut surveyor)?;
    let Surveyor { context, catalog, .. } = &mut surveyor;
    let mut question = (share.pinned == Some(share.id)).then_some(DETACHED);
    if share.pinned.is_none() && !known.path.is_empty() {
        // It had not started, or its directory has no version.
        let source = LinkSource::Path { folder: id.clone(), path: known.path.clone() };
        let found = match approve(context, &source, &[], catalog).await {
            Ok(approval) => anchor(context, &approval.source, catalog).await,
            Err(error) => Err(error),
        };
        match found {
            Ok(Some((_, found))) => known = found,
            Err(error) if error.id != Problem::FILE_NOT_FOUND.id => return Err(error),
            _ => question = Some(DETACHED),
        }
    }
    // It includes what choosing its source by name would include today.
    let mut include = Vec::new();
    if let Followed::At(now) = follow(context, &id, &known, catalog).await?
        && now.path == known.path
    {
        include = approve(context, &source_at(&id, &now), &[], catalog).await?.include;
    }
    share.approve(identity, &known, &include, question).await
}

/// The record's anchor, or else the one that its version 1 fields stand for.
pub(super) fn known_anchor(
    share: &Share,
    identity: &Identity,
    folder: FolderId,
    surveyor: &mut Surveyor,
) -> Result<Anchor, ApiError> {
    if let Some(anchor) = &share.anchor {
        return Ok(anchor.clone());
    }
    // An odd count means that the folder is deleted, so a later one of its name is another.
    let deletions = stored_folder(identity, folder)?.map_or(0, |it| it.deletions & !1);
    Ok(of_version_1(share, deletions, surveyor.sources(folder)?))
}

fn of_version_1(share: &Share, deletions: u32, sources: &Sources) -> Anchor {
    let path = share.source.path().to_owned();
    if path.is_empty() {
        return Anchor::new(deletions, None);
    }
    // No file has the share's own id.
    let file = share.pinned.unwrap_or(share.id);
    let versions = sources.versions().filter(|version| version.file == file);
    match versions.max_by_key(|version| (version.until_ms, version.from_ms)) {
        Some(version) => Anchor { path, ..Anchor::new(deletions, Some(version)) },
        None => {
            Anchor { file: Some((file, VersionId(file.0))), path, ..Anchor::new(deletions, None) }
        }
    }
}
