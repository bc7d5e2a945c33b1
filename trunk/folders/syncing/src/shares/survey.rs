//! Reads a share's private folder and its folder in the space, and plans. It writes nothing.

use super::ids::{Sources, Terms};
use super::plan::{Facts, Plan};
use super::record::Share;
use super::traces::Stored;
use rhizome_api::ApiError;
use rhizome_files::{APP, FolderId, RelPath, VersionId};
use rhizome_handlers::files::{Versions, stored_folder};
use rhizome_handlers::outgoing::{Anchor, Catalog, Followed, Item, Outgoing, follow, source_at};
use rhizome_home::blocking::block_in_place;
use rhizome_node::{Caller, Identity, Node};
use rhizome_request::walk::Walk;
use rhizome_service::PodContext;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Reads each private folder once. Replace it to see later changes.
pub(super) struct Surveyor {
    pub context: PodContext,
    pub catalog: Catalog,
    identity: Arc<Identity>,
    sources: BTreeMap<FolderId, Sources>,
}

pub(super) struct Survey {
    pub plan: Plan,
    /// `None` for a share that has stopped, or has a question already.
    pub followed: Option<Followed>,
    /// The listed files.
    pub items: BTreeMap<VersionId, Item>,
    /// Whether the list has notes of a vault.
    pub has_notes: bool,
    pub is_target_deleted: bool,
}

impl Surveyor {
    pub fn new(node: &Node, identity: &Arc<Identity>) -> Self {
        Self {
            context: PodContext(Caller::owner(node).bound_to(Arc::clone(identity))),
            catalog: Catalog::default(),
            identity: Arc::clone(identity),
            sources: BTreeMap::new(),
        }
    }

    /// The plan for a share that has stopped withdraws all its copies.
    pub async fn survey(
        &mut self,
        share: &Share,
        [folder, target]: [FolderId; 2],
        space: &Identity,
    ) -> Result<Survey, ApiError> {
        let (followed, listed) = match share.anchor.as_ref().filter(|_| !share.stopped) {
            Some(anchor) => self.list(share, &folder.to_string(), anchor).await?,
            None => (None, Vec::new()),
        };
        let (mut items, mut files, mut notes) = (BTreeMap::new(), Vec::new(), BTreeSet::new());
        for item in listed {
            let Ok(path) = RelPath::parse(&item.path) else { continue };
            match item.origin.as_ref().map(|origin| (*origin.version).clone()) {
                Some(version) => {
                    items.insert(version.id, item);
                    files.push((path, version));
                }
                None => notes.extend([path]),
            }
        }
        let sources = self.sources(folder)?;
        let plan = block_in_place(|| {
            let facts = Facts {
                shares: &[&[share.id], &share.inherits[..]].concat(),
                terms: Terms::of(&share.include),
                is_single: share.is_single(),
                is_frozen: !matches!(followed, Some(Followed::At(_))),
                listed: &files,
                notes: &notes,
                sources,
                stored: &stored(space, target)?,
            };
            Ok::<_, ApiError>(facts.plan())
        })?;
        let is_target_deleted = stored_folder(space, target)?.is_none_or(|it| it.is_deleted());
        Ok(Survey { plan, followed, items, has_notes: !notes.is_empty(), is_target_deleted })
    }

    /// Read them after a list, so that they include its versions.
    pub fn sources(&mut self, folder: FolderId) -> Result<&Sources, ApiError> {
        if !self.sources.contains_key(&folder) {
            let mut sources = Sources::default();
            for (id, version) in block_in_place(|| stored(&self.identity, folder))? {
                sources.add(id, version);
            }
            self.sources.insert(folder, sources);
        }
        Ok(&self.sources[&folder])
    }

    /// Where the source is, and its files. In doubt, those at its last known place.
    async fn list(
        &mut self,
        share: &Share,
        folder: &str,
        anchor: &Anchor,
    ) -> Result<(Option<Followed>, Vec<Item>), ApiError> {
        let followed = follow(&self.context, folder, anchor, &mut self.catalog).await?;
        let source = match &followed {
            Followed::At(now) => Some(source_at(folder, now)),
            Followed::Doubt(_) => Some(source_at(folder, anchor)),
            Followed::Gone => None,
        };
        let mut items = Vec::new();
        if let Some(source) = source {
            let listed = Outgoing::of(&self.context, &source, &share.include, &mut self.catalog);
            items = listed.await?.items;
        }
        Ok((share.question.is_none().then_some(followed), items))
    }
}

/// The versions and tombstones of a folder, without the documents that are no valid version.
fn stored(replica: &Identity, folder: FolderId) -> Result<Vec<Stored>, ApiError> {
    let (mut all, snapshot) = (Vec::new(), replica.handle.all_documents());
    Walk::new(&snapshot, APP, Some(&folder.versions()), None).each_record(|path, record| {
        let fields = record.value.as_deref().filter(|fields| !Versions::is_remnant(fields));
        let version = fields.map(|fields| Versions::decode(&path, fields)).transpose();
        all.extend(path.id().parse::<VersionId>().ok().zip(version.ok()));
        true
    })?;
    Ok(all)
}
