//! The turns of a share of files: when to plan, and how much to do at once. It never changes a
//! private file.

use super::plan::Step;
use super::record::Share;
use super::survey::{Survey, Surveyor};
use super::transfer::Transfer;
use super::worker::RETRY_INTERVAL;
use super::{Progress, origin, stall, upgrade};
use crate::store::Condition;
use rhizome_api::ApiError;
use rhizome_doc::Doc;
use rhizome_files::{APP, FileId, FolderId, Kind, NOTES, VersionId};
use rhizome_handlers::files::Versions;
use rhizome_handlers::outgoing::{DETAILS, Followed, Item};
use rhizome_home::blocking::{block_in_place, on_pool};
use rhizome_node::listeners::changes::{Changed, Changes};
use rhizome_node::{Identity, Node};
use rhizome_request::DEFAULT_APP;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::runtime;
use tokio::time::{sleep, sleep_until, timeout};

/// A turn ends at these limits, so that other shares get theirs, and a stop takes effect.
const TURN_STEPS_MAX: usize = 256;
const TURN_BYTES_MAX: u64 = 32 << 20;

/// Reading the versions takes at most one part in this many of the time.
const PAUSE_FACTOR: u32 = 20;

/// A rename or an editor's save may arrive in several batches. It counts as complete once the
/// folder has not changed for this long.
const QUIET: Duration = Duration::from_secs(1);

/// A folder that keeps changing delays a withdrawal by at most this long.
const SETTLING_MAX: Duration = Duration::from_secs(10);

pub(super) const TARGET_DELETED: &str = "its folder in the space was deleted; share it again";

/// What a turn acts on.
#[derive(Clone, Copy)]
pub(super) struct Turn<'a> {
    pub node: &'a Node,
    pub identity: &'a Arc<Identity>,
    pub space: &'a Arc<Identity>,
    pub share: &'a Share,
    /// The private folder, and that in the space.
    pub folders: [FolderId; 2],
    pub is_in_charge: bool,
}

/// The work of one share. It plans again only after something that the list depends on has changed.
pub(super) struct Copier {
    /// What the plan was made for: the approval, a question, a stop, and being in charge.
    basis: (Option<FileId>, bool, bool, bool),
    /// Of the versions, the folders, the photos' details and the notes.
    changes: [Changes; 4],
    has_notes: bool,
    is_changed: bool,
    queue: VecDeque<Step>,
    items: Arc<BTreeMap<VersionId, Item>>,
    /// Whether the space may have thumbnails or text of deleted copies.
    has_deleted: bool,
    /// A change to the record that awaits the pod in charge.
    is_record_outdated: bool,
    failure: Option<ApiError>,
    /// When the last plan ended, and the earliest time for the next.
    planned: [Instant; 2],
}

impl Copier {
    pub fn new(identity: &Identity, folder: FolderId) -> Self {
        let own = |name| (DEFAULT_APP, rhizome_request::collection(name).expect("it is valid"));
        let watched = [
            (APP, folder.versions()),
            (APP, folder.document().collection()),
            own(DETAILS),
            own(NOTES),
        ];
        Self {
            basis: <_>::default(),
            changes: watched.map(|(app, of)| Changes::open(identity, app, of, Arc::default())),
            has_notes: false,
            is_changed: true,
            queue: VecDeque::new(),
            items: Arc::default(),
            has_deleted: false,
            is_record_outdated: false,
            failure: None,
            planned: [Instant::now(); 2],
        }
    }

    pub async fn turn(&mut self, turn: Turn<'_>) -> Result<Progress, ApiError> {
        let Turn { share, is_in_charge, .. } = turn;
        if share.anchor.is_none() && !share.stopped {
            if !is_in_charge {
                return Ok(Progress::Awaited("its upgrade".to_owned()));
            }
            return upgrade::run(turn).await.map(|()| Progress::More);
        }
        let is_retry = self.planned[0].elapsed() >= RETRY_INTERVAL;
        let basis = (share.approval, share.question.is_some(), share.stopped, is_in_charge);
        if std::mem::replace(&mut self.basis, basis) != basis
            || is_retry && !is_in_charge && !self.queue.is_empty()
        {
            (self.queue, self.is_changed) = (VecDeque::new(), true);
        }
        if !share.stopped {
            self.take_changes();
        }
        if self.queue.is_empty() && (self.is_changed || is_retry && self.failure.is_some()) {
            sleep_until(self.planned[1].min(self.planned[0] + RETRY_INTERVAL).into()).await;
            let planned = self.plan(turn).await;
            self.failure = planned.as_ref().err().cloned();
            if planned.is_ok_and(|has_asked| has_asked) {
                return Ok(Progress::More);
            }
        }
        match self.queue.front() {
            _ if self.is_record_outdated => return Ok(Progress::Awaited("its record".to_owned())),
            Some(step) if !is_in_charge => return Ok(Progress::Awaited(name(step).to_string())),
            Some(_) => {
                let failure = self.perform(turn).await.err();
                self.failure = self.failure.take().or(failure);
            }
            None => {}
        }
        if !self.queue.is_empty() || self.is_changed {
            return Ok(Progress::More);
        }
        self.items = Arc::default();
        self.failure.clone().map_or(Ok(Progress::Done), Err)
    }

    /// Returns whether anything has changed since the last call. It drops the queue after a change
    /// that may withhold files whose own versions stay current.
    fn take_changes(&mut self) -> bool {
        let take = |changes: &Changes| {
            changes.take().or_else(|| {
                block_in_place(|| drop(changes.snapshot()));
                None
            })
        };
        let [versions, folders, details, notes] = self.changes.each_ref().map(take);
        let has_any = |it: &Option<Changed>| it.as_ref().is_none_or(|it| !it.is_empty());
        let has_rules = |changed: &Changed| changed.values().flatten().any(|it| is_rule(it));
        let is_urgent =
            versions.as_ref().is_none_or(has_rules) || has_any(&folders) || has_any(&details);
        if is_urgent {
            self.queue.clear();
        }
        let is_changed = is_urgent || has_any(&versions) || self.has_notes && has_any(&notes);
        self.is_changed |= is_changed;
        is_changed
    }

    /// Fills the queue, and records where the source is. Returns whether it has stored a question.
    async fn plan(&mut self, turn: Turn<'_>) -> Result<bool, ApiError> {
        let Turn { identity, share, is_in_charge, .. } = turn;
        let mut survey = self.survey(turn).await?;
        if is_in_charge && !share.stopped && may_be_premature(share, &survey) {
            self.settle(turn).await;
            survey = self.survey(turn).await?;
        }
        let Survey { mut plan, followed, items, has_notes, is_target_deleted } = survey;
        plan.steps.retain(|step| !is_target_deleted || !matches!(step, Step::Copy(_)));
        (self.queue, self.items, self.has_notes) = (plan.steps.into(), Arc::new(items), has_notes);
        match followed {
            Some(Followed::Doubt(_)) if !is_in_charge => self.is_record_outdated = true,
            Some(Followed::Doubt(question)) => {
                share.ask(identity, &question).await?;
                return Ok(true);
            }
            Some(Followed::At(now)) if is_in_charge && share.anchor.as_ref() != Some(&now) => {
                share.follow(identity, &now).await?;
            }
            _ => {}
        }
        if is_target_deleted && !share.stopped { Err(stall(TARGET_DELETED)) } else { Ok(false) }
    }

    async fn survey(&mut self, turn: Turn<'_>) -> Result<Survey, ApiError> {
        self.take_changes();
        (self.is_changed, self.is_record_outdated) = (false, false);
        let (started, mut surveyor) = (Instant::now(), Surveyor::new(turn.node, turn.identity));
        let survey = surveyor.survey(turn.share, turn.folders, turn.space).await;
        let now = Instant::now();
        self.planned = [now, now + (now - started) * PAUSE_FACTOR];
        survey
    }

    /// Waits until this pod has saved its directory, and the folder is quiet.
    async fn settle(&mut self, Turn { node, identity, share, folders, .. }: Turn<'_>) {
        let started = Instant::now();
        // The earlier contents of a single file must be found, however long they take to save.
        let limit = if share.is_single() { Duration::MAX } else { SETTLING_MAX };
        loop {
            drop(timeout(limit, origin::save(node, identity, folders[0])).await);
            self.take_changes();
            sleep(QUIET).await;
            if !self.take_changes() || started.elapsed() > SETTLING_MAX {
                return;
            }
        }
    }

    /// Performs the next steps.
    async fn perform(&mut self, turn: Turn<'_>) -> Result<(), ApiError> {
        let Turn { node, identity, space, share, folders: [_, target], .. } = turn;
        let (mut steps, mut bytes) = (Vec::new(), 0);
        while steps.len() < TURN_STEPS_MAX
            && bytes < TURN_BYTES_MAX
            && let Some(step) = self.queue.pop_front()
        {
            bytes += if let Step::Copy(delivery) = &step { delivery.bytes } else { 0 };
            self.has_deleted |= match &step {
                Step::Mark(_) => false,
                Step::Delete(_) => true,
                Step::Copy(delivery) => delivery.replaces.is_some() && !delivery.is_reusable,
            };
            steps.push(step);
        }
        let transfer = Transfer {
            share: share.clone(),
            context: Surveyor::new(node, identity).context,
            identity: Arc::clone(identity),
            space: Arc::clone(space),
            target,
            device: Condition::of(space).await?.device,
            items: Arc::clone(&self.items),
            runtime: runtime::Handle::current(),
        };
        let performed = on_pool(move || transfer.run(steps)).await;
        let is_copying = !matches!(self.queue.front(), Some(Step::Mark(_) | Step::Delete(_)));
        if is_copying && std::mem::take(&mut self.has_deleted) {
            for hook in node.hooks() {
                hook.versions_expired(space, target).await?;
            }
        }
        performed
    }
}

/// Whether a change that is still being saved could turn the plan into another.
fn may_be_premature(share: &Share, Survey { plan, followed, .. }: &Survey) -> bool {
    let is_new = |step: &Step| matches!(step, Step::Copy(it) if !it.is_reusable);
    matches!(followed, Some(Followed::Doubt(_)))
        || plan.steps.iter().any(|step| step.is_withdrawal() || share.is_single() && is_new(step))
}

/// Whether a version can decide about other files: a directory, or the ignore rules.
fn is_rule(document: &Doc) -> bool {
    let version = Versions::decode(&document.path, &document.fields);
    version.is_ok_and(|it| it.kind == Kind::Directory || it.path.as_str() == ".rhizomeignore")
}

fn name(step: &Step) -> VersionId {
    match step {
        Step::Mark(id) => *id,
        Step::Delete(copy) => copy.id,
        Step::Copy(delivery) => delivery.id,
    }
}
