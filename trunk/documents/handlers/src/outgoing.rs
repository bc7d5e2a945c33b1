//! The one function that decides what leaves through a link, a share or a copy into a space.
//! See `docs/decision/publishing.md`.
//!
//! 1. [`approve`] turns the owner's choice into ids.
//! 2. [`Outgoing::of`] lists its files.
//! 3. [`Reader`] returns their bytes without locations, comments and front matter.
//!
//! A caller that follows later changes keeps the result of [`anchor`], and asks [`follow`] for the
//! source before each list.

mod albums;
mod catalog;
pub(crate) mod copy;
mod documents;
mod item;
mod notes;
mod reader;
mod source;

pub use catalog::Catalog;
pub use documents::DETAILS;
pub use item::{Contents, Item, Origin};
pub use reader::{Cleaning, Reader, Refusal, clean};
pub use rhizome_publish::policy::IgnoreRules;
pub use rhizome_publish::text::hidden;
pub use rhizome_publish::{Anchor, Followed, Include, Withheld};
pub use source::{Approval, anchor, approve, follow, source_at};

use crate::{Context, Platform};
use rhizome_api::link::{LinkSource, LinkedFile};
use rhizome_api::outgoing::{OutgoingAnswer, OutgoingFile, OutgoingRequest, WithheldFile};
use rhizome_api::{ApiError, Problem};
use rhizome_files::{Digest, FileId, Kind};
use rhizome_publish::text;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The most files of each kind that an answer names.
const LISTED_MAX: usize = 2_000;

/// How recipients are shown a list.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Layout {
    /// One file.
    File,
    /// Files with paths.
    #[default]
    Folder,
    /// The first file is the note, and the others are its attachments.
    Note,
    /// Photos with captions.
    Album,
}

/// The files that a source has now. A source that was deleted has none.
#[derive(Clone, Default)]
pub struct Outgoing {
    /// How to show them.
    pub layout: Layout,
    /// The name of the source.
    pub title: String,
    /// The files that leave, each with a path of its own.
    pub items: Vec<Item>,
    /// The paths of those that stay behind.
    pub withheld: Vec<(String, Withheld)>,
}

impl Outgoing {
    /// Lists a source of the context's replica. `source` and `include` must be an [`Approval`]'s.
    ///
    /// # Errors
    ///
    /// Fails if the index, a folder's ignore rules or a note's text cannot be read.
    pub async fn of(
        context: &dyn Context,
        source: &LinkSource,
        include: &[Include],
        catalog: &mut Catalog,
    ) -> Result<Self, ApiError> {
        let replica = context.replica()?;
        let mut lister = Lister { context, replica, include, catalog };
        let mut outgoing = match source {
            LinkSource::Path { folder, path } => lister.directory(folder, path).await,
            LinkSource::Files { files } => lister.chosen(files).await,
            LinkSource::Note { note } => lister.note(note).await,
            LinkSource::Notes { notes, title } => lister.notes(notes, title).await,
            LinkSource::Album { album } => lister.album(album).await,
        }?;
        outgoing.number_equal_paths();
        Ok(outgoing)
    }

    /// Changes with the list, so that an approval can name the list that the owner saw.
    #[must_use]
    pub fn digest(&self) -> String {
        let mut hash = Sha256::new();
        for Item { path, contents, caption, .. } in &self.items {
            hash.update(format!("{path:?} {} {caption:?}\n", contents.id()));
        }
        Digest(hash.finalize().into()).to_string()
    }

    /// Checks that this is the list that the owner saw, if the request names one.
    ///
    /// # Errors
    ///
    /// Fails with `ABORTED` if it is not.
    pub fn check_digest(&self, approved: Option<&str>) -> Result<(), ApiError> {
        if approved.is_none_or(|digest| digest == self.digest()) {
            return Ok(());
        }
        let error =
            ApiError::new(Problem::ABORTED, "the files have changed since they were listed");
        Err(error.hint("review them again"))
    }

    /// The list as the owner sees it.
    #[must_use]
    pub fn describe(&self, include: &[Include]) -> OutgoingAnswer {
        let file = |item: &Item| OutgoingFile {
            path: item.path.clone(),
            bytes: item.contents.bytes(),
            folder: item.origin.as_ref().map(|origin| origin.folder.to_string()),
            version: item.origin.as_ref().map(|origin| origin.version.id.to_string()),
            source_path: item.origin.as_ref().map(|origin| origin.version.path.to_string()),
            target: item.target.clone(),
        };
        let withheld = |(path, why): &(String, Withheld)| WithheldFile {
            path: path.clone(),
            reason: why.reason().to_owned(),
            include: why.include(),
        };
        let pairs =
            [(Include::Comments, Include::Properties), (Include::Properties, Include::Comments)];
        let removed = pairs.into_iter().filter(|(part, other)| {
            let mut texts = self.items.iter().filter_map(Item::markdown);
            !include.contains(part) && texts.any(|it| text::visible(it, &[*other]) != it)
        });
        OutgoingAnswer {
            title: self.title.clone(),
            files: self.items.iter().take(LISTED_MAX).map(file).collect(),
            count: self.items.len() as u64,
            bytes: self.items.iter().map(|it| it.contents.bytes()).fold(0, u64::saturating_add),
            withheld: self.withheld.iter().take(LISTED_MAX).map(withheld).collect(),
            withheld_count: self.withheld.len() as u64,
            include: include.to_vec(),
            removed: removed.map(|(part, _)| part).collect(),
            digest: self.digest(),
        }
    }

    /// Adds an item, or the reason for which it stays behind.
    fn add(&mut self, item: Item, why: Option<Withheld>) {
        match why {
            Some(why) => self.withheld.push((item.path, why)),
            None => self.items.push(item),
        }
    }

    fn number_equal_paths(&mut self) {
        let (mut taken, mut numbers) = (BTreeSet::new(), BTreeMap::new());
        for item in &mut self.items {
            let wanted = item.path.clone();
            let dot = wanted.rfind('.').filter(|at| !wanted[*at..].contains('/'));
            let (stem, extension) = wanted.split_at(dot.unwrap_or(wanted.len()));
            while !taken.insert(item.path.clone()) {
                let number = numbers.entry(wanted.clone()).and_modify(|it| *it += 1).or_insert(2);
                item.path = format!("{stem} ({number}){extension}");
            }
        }
    }
}

/// `files.outgoing`.
pub(crate) async fn preview(
    context: &dyn Context,
    request: OutgoingRequest,
) -> Result<OutgoingAnswer, ApiError> {
    let mut catalog = Catalog::default();
    let Approval { source, include } =
        approve(context, &request.source, &request.include, &mut catalog).await?;
    Ok(Outgoing::of(context, &source, &include, &mut catalog).await?.describe(&include))
}

/// Lists the sources of one replica.
struct Lister<'a> {
    context: &'a dyn Context,
    replica: Arc<dyn Platform>,
    include: &'a [Include],
    catalog: &'a mut Catalog,
}

impl Lister<'_> {
    async fn directory(&mut self, folder: &str, path: &str) -> Result<Outgoing, ApiError> {
        let files = self.catalog.files(self.context, &self.replica, folder).await?;
        let (Some(folder), root) = (&files.folder, crate::files::parse_scope(path)?) else {
            return Ok(Outgoing::default());
        };
        let policy = files.policy(self.include, root.as_ref(), false);
        let inside = |path: &rhizome_files::RelPath| match &root {
            Some(root) => path.below(root).map(str::to_owned),
            None => Some(path.to_string()),
        };
        // Of concurrent versions at one path, the newest counts.
        let mut by_path = BTreeMap::new();
        for version in files.current().filter(|version| version.kind != Kind::Directory) {
            let Some(path) = inside(&version.path) else { continue };
            let item = files.item(&self.replica, &path, version);
            by_path.insert(path, (item, policy.of_version(version)));
        }
        notes::each_in_vault(&*self.replica, folder, &mut |document, full_path, fields| {
            let Some(path) = inside(&full_path) else { return };
            let item = notes::item(&self.replica, &path, &document.to_string(), fields);
            by_path.insert(path, (item, notes::withheld(policy, &full_path, fields)));
        })?;
        let title = root.as_ref().map_or(folder.name.as_str(), |root| root.name()).to_owned();
        let mut outgoing = Outgoing { title, ..Outgoing::default() };
        by_path.into_values().for_each(|(item, why)| outgoing.add(item, why));
        Ok(outgoing)
    }

    async fn chosen(&mut self, chosen: &[LinkedFile]) -> Result<Outgoing, ApiError> {
        let mut outgoing = Outgoing { title: "Shared files".to_owned(), ..Outgoing::default() };
        for folder in BTreeSet::from_iter(chosen.iter().map(|file| &file.folder)) {
            let files = self.catalog.files(self.context, &self.replica, folder).await?;
            let (policy, mut by_id) = (files.policy(self.include, None, true), files.by_id());
            let ids = chosen.iter().filter(|file| file.folder == *folder);
            let mut absent = BTreeSet::new();
            for id in ids.filter_map(|chosen| chosen.file.parse().ok()) {
                let Some(version) = by_id.remove(&id) else {
                    absent.insert(id);
                    continue;
                };
                let item = files.item(&self.replica, version.path.name(), version);
                outgoing.add(item, policy.of_version(version));
            }
            // A Markdown file becomes a note when its folder becomes a vault.
            let Some(vault) = files.folder.as_ref().filter(|_| !absent.is_empty()) else {
                continue;
            };
            notes::each_in_vault(&*self.replica, vault, &mut |document, path, fields| {
                let id = FileId::of_note(document.id());
                if absent.remove(&id) {
                    let note = notes::item(&self.replica, path.name(), "", fields);
                    let item = Item { identity: format!("file {id}"), ..note };
                    outgoing.add(item, notes::withheld(policy, &path, fields));
                }
            })?;
        }
        if let ([_], [item]) = (chosen, &outgoing.items[..]) {
            (outgoing.layout, outgoing.title) = (Layout::File, item.path.clone());
        }
        Ok(outgoing)
    }
}
