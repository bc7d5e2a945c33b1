//! `share.create`: approves a source, and finds its record and its folder in the space.

use super::record::{Share, Source};
use super::survey::Surveyor;
use super::target::Wanted;
use super::upgrade::known_anchor;
use crate::folders::Folders;
use crate::store::Condition;
use rhizome_api::link::LinkSource;
use rhizome_api::outgoing::Include;
use rhizome_api::share::{ShareCreateRequest, ShareCreated};
use rhizome_api::{ApiError, Problem};
use rhizome_files::{FileId, Folder, FolderId, Version, is_hidden};
use rhizome_handlers::files::{Versions, folders, parse_scope, stored_folder};
use rhizome_handlers::outgoing::{Anchor, Followed, Outgoing, anchor, approve, follow};
use rhizome_home::blocking::block_in_place;
use rhizome_node::{Caller, Identity};
use std::sync::Arc;

/// A source that the owner has approved.
struct Approved {
    folder: FolderId,
    anchor: Anchor,
    include: Vec<Include>,
    title: String,
}

struct Creation {
    identity: Arc<Identity>,
    space: Arc<Identity>,
    surveyor: Surveyor,
    /// The identity's shares with this space.
    shares: Vec<Share>,
}

pub(super) async fn create(
    caller: &Caller,
    request: ShareCreateRequest,
) -> Result<ShareCreated, ApiError> {
    let identity = caller.person()?;
    let space = rhizome_sharing::enter(caller, &request.space).await?.identity()?;
    let condition = Condition::of(&space).await?;
    if condition.is_read_only || condition.pause == Some(rhizome_folder::Pause::Removed) {
        let message = "cannot share with a space that you may only read";
        return Err(ApiError::new(Problem::NOT_PERMITTED, message));
    }
    // Two requests for one source must not create two records.
    let _editing = Folders::of(caller.node()).lock().await;
    let (mut shares, space_id) = (Share::all(&identity)?, space.id().to_string());
    shares.retain(|share| share.space == space_id);
    let surveyor = Surveyor::new(caller.node(), &identity);
    let mut creation = Creation { identity, space, surveyor, shares };
    let approved = creation.approve(&request).await?;
    let (id, target) = creation.record(&approved, &condition.device).await?;
    let listed = block_in_place(|| folders(&*creation.space))?;
    let name = listed.iter().find(|it| it.id() == target.id()).unwrap_or(&target).name.to_string();
    Ok(ShareCreated { id: id.to_string(), target: target.id().to_string(), name })
}

impl Creation {
    async fn approve(&mut self, request: &ShareCreateRequest) -> Result<Approved, ApiError> {
        let Surveyor { context, catalog, .. } = &mut self.surveyor;
        let approval = approve(context, &request.source, &request.include, catalog).await?;
        let outgoing = Outgoing::of(context, &approval.source, &approval.include, catalog).await?;
        outgoing.check_digest(request.digest.as_deref())?;
        if let LinkSource::Path { folder, path } = &approval.source
            && outgoing.items.is_empty()
            && outgoing.withheld.is_empty()
            && let Some((folder, path)) = folder.parse::<FolderId>().ok().zip(parse_scope(path)?)
            && !Versions::new(&*self.identity, folder).at(&path)?.iter().any(Version::is_current)
        {
            let message = format!("there is no file or directory `{path}`");
            return Err(ApiError::new(Problem::FILE_NOT_FOUND, message));
        }
        let Some((folder, anchor)) = anchor(context, &approval.source, catalog).await? else {
            let message = "this shares one folder, directory or file, and no notes of a vault: \
                share them from Notes in the console";
            return Err(ApiError::new(Problem::USAGE, message).hint("rhizome open"));
        };
        if is_hidden(&anchor.path) || !anchor.is_directory && outgoing.items.is_empty() {
            let path = anchor.path;
            let message = format!("cannot share {path}: a space syncs no hidden files or links");
            return Err(ApiError::new(Problem::USAGE, message));
        }
        let folder = folder.parse().expect("an approval has the folder's id");
        Ok(Approved { folder, anchor, include: approval.include, title: outgoing.title })
    }

    /// Renews the running share of the source, or else starts one.
    async fn record(&mut self, new: &Approved, member: &str) -> Result<(FileId, Folder), ApiError> {
        if let Some(running) = self.running(new).await? {
            if let Some(target) = self.target_of(&running)? {
                running.approve(&self.identity, &new.anchor, &new.include, None).await?;
                return Ok((running.id, target));
            }
            running.stop(&self.identity, None, true).await?;
        }
        let is_in_use = |it: &&Share| !it.stopped && !it.is_single();
        let used = self.shares.iter().filter(is_in_use).filter_map(|it| it.source.folders());
        let used = Vec::from_iter(used.map(|[_, target]| target));
        let earlier = self.stopped(new)?;
        let Approved { folder, anchor, title, .. } = new;
        let wanted = Wanted {
            identity: &self.identity,
            folder: *folder,
            anchor,
            title,
            member,
            used: &used,
        };
        let mut target = None;
        for share in earlier.iter().filter(|_| anchor.is_directory) {
            let Some(found) = self.target_of(share)?.filter(|it| !used.contains(&it.id())) else {
                continue;
            };
            // Version 1 found its folder by name, so it may be a member's.
            let survey = self.surveyor.survey(share, [*folder, found.id()], &self.space).await?;
            let is_ours = survey.plan.copies > 0 && survey.plan.others == survey.plan.adopted;
            if is_ours || found.origin != found.name && share.anchor.is_some() {
                target = Some(found);
            }
        }
        let target = match target {
            Some(target) => target,
            None => wanted.open(&self.space).await?,
        };
        let source =
            Source::Files { folder: *folder, path: anchor.path.clone(), target: target.id() };
        let earlier = earlier.iter().filter(|it| it.source.folders() == source.folders());
        let mut inherits =
            Vec::from_iter(earlier.flat_map(|it| it.inherits.iter().chain([&it.id])));
        inherits.sort();
        inherits.dedup();
        let fields = serde_json::json!({
            "title": title, "space": self.space.id().to_string(), "source": source,
            "anchor": anchor, "include": new.include, "inherits": inherits,
        });
        Ok((Share::create(&self.identity, fields).await?, target))
    }

    /// The running share that follows the source, or else one that has lost its source there.
    async fn running(&mut self, new: &Approved) -> Result<Option<Share>, ApiError> {
        let mut lost = None;
        for share in self.shares.iter().filter(|it| !it.stopped && it.is_from(new.folder)) {
            let known = known_anchor(share, &self.identity, new.folder, &mut self.surveyor)?;
            let Surveyor { context, catalog, .. } = &mut self.surveyor;
            match follow(context, &new.folder.to_string(), &known, catalog).await? {
                Followed::At(now) if is_same(&now, &new.anchor) => return Ok(Some(share.clone())),
                Followed::At(_) if share.question.is_none() => {}
                _ if known.path == new.anchor.path
                    && known.is_directory == new.anchor.is_directory =>
                {
                    lost = Some(share.clone());
                }
                _ => {}
            }
        }
        Ok(lost)
    }

    /// The stopped shares of the source.
    fn stopped(&mut self, new: &Approved) -> Result<Vec<Share>, ApiError> {
        let mut found = Vec::new();
        for share in self.shares.iter().filter(|it| it.stopped && it.is_from(new.folder)) {
            let known = known_anchor(share, &self.identity, new.folder, &mut self.surveyor)?;
            found.extend(is_same(&known, &new.anchor).then(|| share.clone()));
        }
        Ok(found)
    }

    /// A share's folder in the space, unless it is deleted.
    fn target_of(&self, share: &Share) -> Result<Option<Folder>, ApiError> {
        let Some([_, target]) = share.source.folders() else { return Ok(None) };
        Ok(stored_folder(&*self.space, target)?.filter(|folder| !folder.is_deleted()))
    }
}

fn is_same(one: &Anchor, other: &Anchor) -> bool {
    let identity = |it: &Anchor| it.file.map(|(file, _)| file).ok_or(it.deletions);
    identity(one) == identity(other)
}
