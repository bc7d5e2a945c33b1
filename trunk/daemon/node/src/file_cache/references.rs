//! Finds the versions of synced files that refer to given attachments.

use crate::Identity;
use crate::documents::totals::Totals;
use crate::identity::pins::kept_of;
use rhizome_api::ApiError;
use rhizome_block::Cid;
use rhizome_files::pack::Pack;
use rhizome_files::{APP, Folder};
use rhizome_handlers::files::{Versions, all_folders, folders};
use rhizome_schema::DocPath;
use std::collections::BTreeSet;

/// The matching versions of one folder.
pub struct References {
    /// The folder's id.
    pub id: String,
    /// The folder's name.
    pub name: String,
    /// The paths of the current versions.
    pub current: BTreeSet<String>,
    /// Number of replaced or deleted versions.
    pub old: u64,
}

/// The folders that have versions whose contents start at one of the `roots`. It blocks.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn references(identity: &Identity, roots: &BTreeSet<Cid>) -> Result<Vec<References>, ApiError> {
    let mut found = Vec::new();
    for folder in folders(identity)? {
        let (mut current, mut old) = (BTreeSet::new(), 0_u64);
        Versions::new(identity, folder.id()).each(&mut |version| {
            let Ok(version) = version else { return };
            if version.content.as_ref().is_some_and(|it| roots.contains(&it.link)) {
                if version.is_current() {
                    current.insert(version.path.to_string());
                } else {
                    old += 1;
                }
            }
        })?;
        if old > 0 || !current.is_empty() {
            let (id, name) = (folder.id().to_string(), folder.name.to_string());
            found.push(References { id, name, current, old });
        }
    }
    Ok(found)
}

/// The `roots` that a deleted folder refers to, and no other folder does. It blocks.
pub(super) fn only_in_deleted_folders(
    identity: &Identity,
    roots: &BTreeSet<Cid>,
) -> Result<BTreeSet<Cid>, ApiError> {
    let (all, mut deleted, mut used) = (all_folders(identity)?, BTreeSet::new(), BTreeSet::new());
    if all.iter().all(|folder| !folder.is_deleted()) {
        return Ok(deleted);
    }
    for folder in all {
        let found = if folder.is_deleted() { &mut deleted } else { &mut used };
        Versions::new(identity, folder.id()).each(&mut |version| {
            let root = version.ok().and_then(|it| it.content).map(|it| it.link);
            found.extend(root.filter(|root| roots.contains(root)));
        })?;
    }
    Ok(&deleted - &used)
}

/// The `roots` that hold thumbnails or text, which a pod can derive again. It blocks.
pub(super) fn in_packs(
    identity: &Identity,
    roots: &BTreeSet<Cid>,
) -> Result<BTreeSet<Cid>, ApiError> {
    let mut found = BTreeSet::new();
    for folder in if roots.is_empty() { Vec::new() } else { all_folders(identity)? } {
        Versions::new(identity, folder.id()).each_part(&mut |part| {
            found.extend(Some(part.link).filter(|it| roots.contains(it)));
        })?;
    }
    Ok(found)
}

/// Whether the attachments of a document are thumbnails or text, which a pod can derive again.
#[must_use]
pub fn is_pack(app: &str, path: &DocPath) -> bool {
    app == APP && Pack::is_path(path)
}

/// The attachments that no device stores, except thumbnails and text. It blocks.
///
/// # Errors
///
/// Fails if the index is unreadable.
pub fn missing_originals(identity: &Identity, totals: &Totals) -> Result<BTreeSet<Cid>, ApiError> {
    let roots = BTreeSet::from_iter(totals.each_attachment().map(|(root, _)| root));
    let missing = &roots - &kept_of(identity.handle.index(), roots.iter().copied())?;
    Ok(&missing - &in_packs(identity, &missing)?)
}

/// The deleted folders of an identity or space, each as `REPLICA/FOLDER`. It blocks.
#[must_use]
pub fn deleted_folders(replica: &Identity) -> Vec<String> {
    let deleted = all_folders(replica).into_iter().flatten().filter(Folder::is_deleted);
    deleted.map(|folder| format!("{}/{}", replica.id(), folder.id())).collect()
}
