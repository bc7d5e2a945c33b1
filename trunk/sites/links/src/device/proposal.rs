//! A source as the owner is about to approve it, for `link.create` and `link.update`.

use super::client::Client;
use super::list::{List, Mode};
use super::publish::Draft;
use super::record::{Anchors, Approval, Record, VERSION};
use super::rows::{Encoder, Texts};
use super::source::{Holders, anchor_files};
use crate::cipher::Key;
use rhizome_api::import::Item as Omitted;
use rhizome_api::link::LinkSource;
use rhizome_api::safety::RiskKind;
use rhizome_api::{ApiError, Problem};
use rhizome_handlers::outgoing::{self, Catalog, Include, Outgoing};
use rhizome_home::clock;
use rhizome_node::holdings::{Backup, FOLDER};

const NOTHING_FOUND: &str = "found no file to share there; hidden files are never shared";

/// An error names this many withheld files.
const CAUSES_MAX: usize = 10;

pub(super) struct Proposal {
    pub(super) holders: Holders,
    /// By ids.
    pub(super) source: LinkSource,
    pub(super) space: Option<String>,
    pub(super) include: Vec<Include>,
    pub(super) outgoing: Outgoing,
    pub(super) follow: bool,
    pub(super) anchors: Anchors,
    /// The caller sets it, because [`unsaved`] needs the path of a file.
    pub(super) unsaved: Vec<Omitted>,
}

impl Proposal {
    /// Lists a source by ids. Files and notes follow only if `follow` is set. It writes nothing.
    pub(super) async fn new(
        client: &Client,
        (space, follow): (Option<String>, bool),
        outgoing::Approval { source, include }: outgoing::Approval,
        catalog: &mut Catalog,
    ) -> Result<Self, ApiError> {
        let holders = Holders::open(client, space.as_deref(), &source).await?;
        let source = holders.source.clone().ok_or_else(|| {
            ApiError::new(Problem::NOT_PERMITTED, "you are no longer a member of the link's space")
        })?;
        let outgoing = Outgoing::of(&holders.context, &source, &include, catalog).await?;
        let (follow, anchors, unsaved) = (follow || is_collection(&source), Vec::new(), Vec::new());
        Ok(Self { holders, source, space, include, outgoing, follow, anchors, unsaved })
    }

    pub(super) fn require_files(&self) -> Result<(), ApiError> {
        if !self.outgoing.items.is_empty() {
            return Ok(());
        }
        let withheld = self.outgoing.withheld.iter().take(CAUSES_MAX);
        let causes = withheld.clone().map(|(path, why)| format!("{path}: {}", why.reason()));
        let unsaved = self.unsaved.iter().map(|it| format!("{}: {}", it.path, it.reason));
        let causes = causes.chain(unsaved).collect();
        let error = ApiError { causes, ..ApiError::new(Problem::FILE_NOT_FOUND, NOTHING_FOUND) };
        Err(match withheld.filter_map(|(_, why)| why.include()).min() {
            Some(kind) => error.hint(format!("… --include {kind:?}").to_lowercase()),
            None => error,
        })
    }

    /// Checks that this is the list that the owner saw.
    pub(super) async fn check_digest(&self, digest: Option<&str>) -> Result<(), ApiError> {
        let checked = self.outgoing.check_digest(digest);
        if checked.is_ok() || !matches!(self.source, LinkSource::Album { .. }) {
            return checked;
        }
        // `files.outgoing` reads no dates from the photos, and so may order them differently.
        let (context, mut catalog) = (&self.holders.context, Catalog::default());
        Outgoing::of(context, &self.source, &self.include, &mut catalog).await?.check_digest(digest)
    }

    /// Records the source's identity, which may write a directory's version.
    pub(super) async fn anchor(&mut self, catalog: &mut Catalog) -> Result<(), ApiError> {
        let context = &self.holders.context;
        match &self.source {
            LinkSource::Files { files } if self.follow || files.len() == 1 => {
                self.anchors = anchor_files(context, files, &|_| false, catalog).await?;
            }
            LinkSource::Path { .. } if self.follow => {
                match outgoing::anchor(context, &self.source, catalog).await {
                    // A reader of a space cannot give the directory an identity to follow.
                    Err(error) if error.id == Problem::NOT_PERMITTED.id => self.follow = false,
                    found => self.anchors.extend(found?.map(|(_, anchor)| anchor)),
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Makes this the approval of `record`. Returns what it should serve, and its whole list.
    pub(super) async fn apply(
        &self,
        client: &Client,
        record: &mut Record,
    ) -> Result<(Draft, List), ApiError> {
        let Outgoing { layout, title, items, .. } = &self.outgoing;
        (record.version, record.title) = (VERSION, title.clone());
        (record.source, record.space) = (self.source.clone(), self.space.clone());
        record.originals = self.include.contains(&Include::Locations);
        record.approval = Approval {
            id: Key(clock::random()).name(),
            at_ms: clock::now_ms(),
            follow: self.follow,
            include: self.include.clone(),
            anchors: self.anchors.clone(),
            ..record.approval.clone()
        };
        let mut encoder = Encoder::new(record, &self.holders.context, client.node.state::<Texts>());
        let rows = encoder.rows(items).await;
        let mut list = List { layout: *layout, title: title.clone(), ..List::default() };
        for row in &rows {
            list.files.push(encoder.entry(row, record.mode() != Mode::Follow).await);
        }
        if let Some(error) = encoder.failure {
            return Err(error);
        }
        record.list = list.clone().for_record(record.mode());
        Ok((Draft::of(&self.outgoing, rows), list))
    }
}

/// Whether it is a directory or an album, whose links follow without being asked to.
pub(super) const fn is_collection(source: &LinkSource) -> bool {
    matches!(source, LinkSource::Path { .. } | LinkSource::Album { .. })
}

/// The selected files whose current contents are only in a synced directory.
pub(super) async fn unsaved(
    client: &Client,
    space: Option<&str>,
    source: &LinkSource,
) -> Vec<Omitted> {
    let LinkSource::Path { folder, path } = source else { return Vec::new() };
    let holdings = client.node.holdings(&client.identity).await;
    let id = space.map_or_else(|| folder.clone(), |space| format!("{space}/{folder}"));
    let mut folders = holdings.iter().filter(|it| it.kind() == FOLDER);
    let Some(holding) = folders.find(|it| it.id() == id || it.name() == id) else {
        return Vec::new();
    };
    let omit = |path: &str, reason: &str| Omitted { path: path.into(), reason: reason.into() };
    if let (Backup::Missing(reason), []) = (holding.backup(), holding.risks()) {
        return vec![omit(holding.name(), reason)];
    }
    let is_selected = |unsaved: &&String| {
        let (selected, unsaved) = (format!("{path}/"), format!("{unsaved}/"));
        path.is_empty() || unsaved.starts_with(&selected) || selected.starts_with(&unsaved)
    };
    let risks = holding.risks().iter().filter(|risk| risk.kind == RiskKind::Unsaved);
    let paths = risks.flat_map(|risk| &risk.paths).filter(is_selected);
    paths.map(|path| omit(path, "its current contents are not synced yet")).collect()
}
