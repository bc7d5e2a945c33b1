//! Reads what a link's source is now.

use super::client::Client;
use super::list::{Mode, Presence};
use super::record::{Anchors, Record};
use super::rows::{contents_tag, identity_tag};
use crate::cipher::Key;
use crate::listing::Layout;
use futures_util::future::select_all;
use rhizome_api::link::{LinkSource, LinkedFile};
use rhizome_api::space::SpaceState;
use rhizome_api::{ApiError, Problem};
use rhizome_files::{Digest, FileId, Kind, Version, VersionId};
use rhizome_handlers::outgoing::{self, Anchor, Catalog, Contents, Followed, Item, Outgoing};
use rhizome_handlers::space::Spaces;
use rhizome_node::identity::handle::Pulse;
use rhizome_node::{Caller, Identity};
use rhizome_request::DEFAULT_APP;
use rhizome_service::PodContext;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::sync::watch;

const SPACE_GONE: &str = "you are no longer a member of its space";

/// Of the replicas that were read.
pub(super) type Pulses = Vec<watch::Receiver<Pulse>>;

/// The replicas that hold a source. They stay open as long as this exists.
pub(super) struct Holders {
    /// Acts on the replica of the source.
    pub(super) context: PodContext,
    /// The identity, and the spaces that are read.
    replicas: Vec<Arc<Identity>>,
    /// The source without the parts that are in spaces of which the user is no longer a member.
    pub(super) source: Option<LinkSource>,
}

/// A link's source as it is now.
pub(super) struct Current {
    pub(super) holders: Holders,
    pub(super) outgoing: Outgoing,
    /// Other files that approved ones may have become. They keep entries with their contents.
    pub(super) lookalikes: Vec<Item>,
    pub(super) anchors: Anchors,
    /// Why something else may have taken the source's place.
    pub(super) doubt: Option<String>,
}

impl Holders {
    pub(super) async fn open(
        client: &Client,
        space: Option<&str>,
        source: &LinkSource,
    ) -> Result<Self, ApiError> {
        let Client { node, identity, .. } = client;
        let owner = Caller::owner(node).bound_to(Arc::clone(identity));
        let (mut source, mut replicas) = (source.clone(), vec![Arc::clone(identity)]);
        let mut space = space.map(str::to_owned);
        if let (None, LinkSource::Note { note }) = (&space, &source) {
            let paths = [note.as_str()];
            let holder = rhizome_sharing::binding::holder(node, identity, DEFAULT_APP, &paths);
            space = Some(holder.await?).filter(|it| it.is_space()).map(|it| it.id().to_string());
        }
        if let LinkSource::Notes { notes, .. } = &mut source {
            let spaces: BTreeSet<String> = notes.iter().filter_map(|it| it.space.clone()).collect();
            for id in spaces {
                match enter(client, &owner, &id).await? {
                    Some(caller) => replicas.push(caller.identity()?),
                    None => notes.retain(|note| note.space.as_ref() != Some(&id)),
                }
            }
        }
        let caller = match space {
            Some(space) => enter(client, &owner, &space).await?,
            None => Some(owner.clone()),
        };
        let source = caller.is_some().then_some(source);
        let context = PodContext(caller.unwrap_or(owner));
        replicas.push(context.0.identity()?);
        Ok(Self { context, replicas, source })
    }

    /// A device that is catching up would bring back files that were deleted, drop new ones, or
    /// miss an approval or a device's removal.
    pub(super) async fn check_current(&self, pulses: &mut Pulses) -> Result<(), ApiError> {
        for replica in &self.replicas {
            check_current(replica, pulses).await?;
        }
        Ok(())
    }

    /// Gives up when one of the replicas is being closed, which waits for its holders.
    pub(super) async fn while_open<T>(
        &self,
        work: impl Future<Output = Result<T, ApiError>>,
    ) -> Result<T, ApiError> {
        let mut closed = Vec::new();
        for replica in &self.replicas {
            closed.push(Box::pin(replica.handle.while_open(std::future::pending::<T>())));
        }
        tokio::select! {
            done = work => done,
            (ended, ..) = select_all(closed) => ended,
        }
    }
}

pub(super) async fn check_current(replica: &Identity, pulses: &mut Pulses) -> Result<(), ApiError> {
    replica.connections().settled().await;
    let mut pulse = replica.handle.pulse();
    let is_current = pulse.borrow_and_update().current;
    pulses.push(pulse);
    match is_current && !replica.is_half_restored() {
        true => Ok(()),
        false => Err(ApiError::new(Problem::ABORTED, "this device is still syncing")),
    }
}

/// `None` if the user has left the space or was removed, and so no longer learns of its deletions.
async fn enter(client: &Client, owner: &Caller, space: &str) -> Result<Option<Caller>, ApiError> {
    let entered = rhizome_sharing::enter(owner, space).await;
    if let Ok(caller) = &entered {
        caller.identity()?.connections().settled().await;
    }
    // The replica of a former member can stay open.
    let spaces = Spaces::new(rhizome_sharing::platform(&client.node, &client.identity), None);
    let membership = spaces.lookup(space, &|_| true)?;
    if membership.entry()?.left || membership.describe().await?.state == SpaceState::Removed {
        return Ok(None);
    }
    entered.map(Some)
}

impl Current {
    pub(super) async fn read(
        holders: Holders,
        record: &Record,
        catalog: &mut Catalog,
    ) -> Result<Self, ApiError> {
        let (anchors, outgoing) = (record.anchors().to_vec(), Outgoing::default());
        let mut current = Self { holders, outgoing, lookalikes: Vec::new(), anchors, doubt: None };
        match (current.holders.source.clone(), record.anchors()) {
            (None, _) => {}
            (Some(LinkSource::Path { folder, .. }), [anchor]) => {
                current.read_directory(record, &folder, anchor, catalog).await?;
            }
            (Some(LinkSource::Files { files }), _) => {
                current.read_files(record, &files, catalog).await?;
            }
            (Some(source), _) => current.outgoing = current.list(record, &source, catalog).await?,
        }
        Ok(current)
    }

    /// Why it is empty, if that is known.
    pub(super) fn absence(&self) -> Option<&'static str> {
        self.holders.source.is_none().then_some(SPACE_GONE)
    }

    pub(super) fn presence(&self, secret: Key) -> Presence {
        Presence {
            identities: self.outgoing.items.iter().map(|it| identity_tag(secret, it)).collect(),
            contents: self.lookalikes.iter().map(|it| contents_tag(secret, it)).collect(),
        }
    }

    /// Changes with everything that affects a link.
    pub(super) fn fingerprint(&self) -> Digest {
        let Self { outgoing, anchors, doubt, .. } = self;
        let mut text = format!("{:?} {:?} {anchors:?} {doubt:?}", outgoing.title, self.absence());
        for (at, item) in outgoing.items.iter().chain(&self.lookalikes).enumerate() {
            let pictures = [&item.thumbnail, &item.preview].map(|it| it.as_ref().map(Contents::id));
            let names = (&item.path, &item.identity, &item.caption, &item.target);
            let is_listed = at < outgoing.items.len();
            text += &format!("\n{is_listed} {names:?} {} {pictures:?}", item.contents.id());
        }
        Digest::of(text.as_bytes())
    }

    async fn list(
        &self,
        record: &Record,
        source: &LinkSource,
        catalog: &mut Catalog,
    ) -> Result<Outgoing, ApiError> {
        Outgoing::of(&self.holders.context, source, &record.include(), catalog).await
    }

    async fn read_directory(
        &mut self,
        record: &Record,
        folder: &str,
        anchor: &Anchor,
        catalog: &mut Catalog,
    ) -> Result<(), ApiError> {
        match outgoing::follow(&self.holders.context, folder, anchor, catalog).await? {
            Followed::At(now) => {
                let source = outgoing::source_at(folder, &now);
                self.outgoing = self.list(record, &source, catalog).await?;
                (self.holders.source, self.anchors) = (Some(source), vec![now]);
            }
            Followed::Gone => {}
            Followed::Doubt(doubt) => {
                let source = outgoing::source_at(folder, anchor);
                self.lookalikes = self.list(record, &source, catalog).await?.items;
                self.doubt = Some(doubt);
            }
        }
        Ok(())
    }

    async fn read_files(
        &mut self,
        record: &Record,
        approved: &[LinkedFile],
        catalog: &mut Catalog,
    ) -> Result<(), ApiError> {
        // An editor's save gives a file a new id. Its item keeps the approved identity.
        let (mut files, mut identities) = (Vec::new(), BTreeMap::new());
        for (at, LinkedFile { folder, file }) in approved.iter().enumerate() {
            if let Some(anchor) = self.anchors.get(at) {
                match outgoing::follow(&self.holders.context, folder, anchor, catalog).await? {
                    Followed::At(now) => self.anchors[at] = now,
                    Followed::Gone if record.mode() == Mode::Follow => continue,
                    Followed::Gone => {}
                    Followed::Doubt(doubt) => self.doubt = Some(doubt),
                }
            }
            let now = self.anchors.get(at).and_then(|anchor| anchor.file);
            let now = now.map_or_else(|| file.clone(), |(id, _)| id.to_string());
            identities.insert(format!("file {now}"), format!("file {file}"));
            files.push(LinkedFile { folder: folder.clone(), file: now });
        }
        self.outgoing = self.list(record, &LinkSource::Files { files }, catalog).await?;
        for item in &mut self.outgoing.items {
            item.identity = identities.get(&item.identity).unwrap_or(&item.identity).clone();
        }
        if approved.len() > 1 {
            (self.outgoing.layout, self.outgoing.title) = (Layout::Folder, record.title.clone());
        }
        if self.outgoing.items.len() + self.outgoing.withheld.len() < approved.len() {
            let folders: BTreeSet<String> = approved.iter().map(|it| it.folder.clone()).collect();
            let (mut files, since_ms) = (Vec::new(), record.approval.at_ms);
            for folder in folders {
                let context = &self.holders.context;
                let ids = catalog.inspect(context, &folder, |_, all| created_since(all, since_ms));
                for id in ids.await? {
                    files.push(LinkedFile { folder: folder.clone(), file: id.to_string() });
                }
            }
            self.lookalikes = self.list(record, &LinkSource::Files { files }, catalog).await?.items;
        }
        Ok(())
    }
}

/// The current files that did not exist at this time. An older copy of an approved file is not that
/// file under another name, so deleting the approved one withdraws it.
fn created_since(versions: &[Version], time_ms: u64) -> Vec<FileId> {
    let older = versions.iter().filter(|it| it.from_ms < time_ms).map(|it| it.file);
    let older = BTreeSet::from_iter(older);
    let current = versions.iter().filter(|it| it.is_current() && it.kind == Kind::File);
    current.map(|it| it.file).filter(|file| !older.contains(file)).collect()
}

/// An anchor for each file: at its newest version that is preferred, or else at its current one.
pub(super) async fn anchor_files(
    context: &PodContext,
    files: &[LinkedFile],
    is_preferred: &(dyn Fn(&Version) -> bool + Sync),
    catalog: &mut Catalog,
) -> Result<Anchors, ApiError> {
    let mut anchors = Vec::new();
    for LinkedFile { folder, file } in files {
        let id = file.parse::<FileId>().ok();
        let found = catalog.inspect(context, folder, |folder, versions| {
            let own = || versions.iter().filter(|it| Some(it.file) == id);
            let version = own().rfind(|it| is_preferred(it));
            let version = version.or_else(|| own().rfind(|it| it.is_current()))?;
            Some(Anchor::new(folder?.deletions, Some(version)))
        });
        anchors.push(found.await?.unwrap_or_else(|| lost_anchor(FileId([0; 16]), "", false)));
    }
    Ok(anchors)
}

/// The anchor of a file or directory without a version.
pub(super) fn lost_anchor(file: FileId, path: &str, is_directory: bool) -> Anchor {
    let file = Some((file, VersionId([0; 16])));
    Anchor { file, path: path.to_owned(), is_directory, ..Anchor::new(0, None) }
}
