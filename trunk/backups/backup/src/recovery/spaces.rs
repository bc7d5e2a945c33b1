//! Restores an identity's spaces: from their voters if possible, and otherwise from their files.
//!
//! An unreachable voter may still be serving the other members, so a restore replaces it only if
//! the user has declared it lost.

use super::SpaceBackup;
use super::attachments::await_attachments;
use super::space_check::{UNSAVED, no_file, open};
use crate::listing::{self, Listed};
use crate::{mark_absent, spaces};
use futures_util::{StreamExt, stream};
use rhizome_api::backup::{HoldingReport, HoldingState};
use rhizome_api::recovery::{RestoreEvent, RestoreRequest};
use rhizome_api::{ApiError, Problem, word};
use rhizome_identity::DeviceId;
use rhizome_node::api_error::with_causes;
use rhizome_node::documents::quarantine::review;
use rhizome_node::documents::totals::Totals;
use rhizome_node::file_cache::missing_originals;
use rhizome_node::identity::facts::Facts;
use rhizome_node::{Identity, Node};
use rhizome_replica::{Replica, ReplicaKeys};
use rhizome_sharing::SpaceLoss;
use rhizome_sharing::restore::{SpaceSource, enroll, load_copy, next_step, refresh};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::block_in_place;

/// Spaces restored at once. Each unreachable voter costs a connection timeout.
const CONCURRENCY: usize = 16;

/// How long a voter may send nothing before the restore continues without it.
const SILENCE_MAX: Duration = Duration::from_secs(10);

const MISSING_HINT: &str =
    "wait for its cloud peer or owner, or find its file and run rhizome space restore FILE";
const DAMAGED_HINT: &str =
    "rhizome space restore FILE on a better copy, or restore into a new --dir with --incomplete";
const AHEAD: &str = "the backup has changes that the space's voter lacks";
const AHEAD_HINT: &str = "to export them, restore into another --dir with --offline";
const TAKEN_OVER: &str = "this device has replaced its lost cloud peer or device";

struct Restorer<'a> {
    node: &'a Node,
    identity: &'a Arc<Identity>,
    request: &'a RestoreRequest,
    /// The identity's devices and cloud peers that are permanently lost.
    lost: &'a BTreeSet<DeviceId>,
    events: &'a mpsc::Sender<RestoreEvent>,
}

/// Returns a report for each holding. One that fails does not affect the others.
pub(super) async fn restore(
    node: &Node,
    identity: &Arc<Identity>,
    keys: &ReplicaKeys,
    request: &RestoreRequest,
    lost: &BTreeSet<DeviceId>,
    events: &mpsc::Sender<RestoreEvent>,
) -> Result<Vec<HoldingReport>, ApiError> {
    refresh(node, identity)?;
    let current: Vec<_> =
        spaces::outside(node, identity).await?.into_iter().map(|it| it.0).collect();
    // Without the listing, the registry decides which holdings are required.
    let read = |path: &String| block_in_place(|| listing::read(Path::new(path), keys)).ok();
    let recorded = request.file.as_ref().and_then(read).unwrap_or_default();
    let restorer = Restorer { node, identity, request, lost, events };
    let mut steps = Vec::new();
    for listed in &current {
        let then = recorded.iter().find(|it| it.id() == listed.id());
        steps.push(restorer.holding(listed, then.unwrap_or(listed)));
    }
    let mut reports: Vec<_> = stream::iter(steps).buffered(CONCURRENCY).collect().await;
    for gone in recorded.iter().filter(|it| current.iter().all(|now| now.id() != it.id())) {
        let (state, detail) = if !gone.is_unsaved_folder() {
            (HoldingState::Excluded, "the restored identity no longer lists it")
        } else if is_restored(gone, &reports) {
            (HoldingState::Included, UNSAVED)
        } else {
            // The report of its space explains why.
            continue;
        };
        reports.push(HoldingReport { detail: Some(detail.to_owned()), ..gone.report(state) });
    }
    Ok(reports)
}

/// Whether the replica of a folder was restored. In a space, the folder's id is `SPACE/FOLDER`.
fn is_restored(folder: &Listed, reports: &[HoldingReport]) -> bool {
    use HoldingState::{Incomplete, ReadOnly, Synced};
    folder.id().split_once('/').is_none_or(|(space, _)| {
        reports
            .iter()
            .any(|it| it.id == space && matches!(it.state, Synced | ReadOnly | Incomplete))
    })
}

impl Restorer<'_> {
    /// `recorded` is the holding as the backup lists it.
    async fn holding(&self, listed: &Listed, recorded: &Listed) -> HoldingReport {
        if listed.is_unsaved_folder() {
            return listed.absent("its directory may have unsaved files");
        }
        if !listed.is_space() {
            return listed.absent("this device cannot read it");
        }
        let (mut report, mut file) = (listed.report(HoldingState::Missing), None);
        if let Some(backup) = self.request.file.as_ref().map(Path::new) {
            match open(backup, listed, self.request.incomplete) {
                Ok(None) => report = recorded.absent(&no_file(backup, listed)),
                Ok(opened) => file = opened,
                Err(error) => report.mark(HoldingState::Damaged, with_causes(&error)),
            }
        } else if listed.is_excluded() {
            report.state = HoldingState::Excluded;
        }
        if let Err(error) = self.space(file, &mut report).await {
            let state = match report.state {
                HoldingState::Synced | HoldingState::ReadOnly => HoldingState::Incomplete,
                _ if error.id == Problem::DAMAGED.id => HoldingState::Damaged,
                HoldingState::Missing if error.id == Problem::NOT_CONFIRMED.id => {
                    HoldingState::Syncing
                }
                state => state,
            };
            report.mark(state, with_causes(&error));
        }
        let hint = match report.state {
            HoldingState::Missing => MISSING_HINT,
            HoldingState::Damaged => DAMAGED_HINT,
            _ => return report,
        };
        HoldingReport { hint: Some(hint.to_owned()), ..report }
    }

    async fn space(
        &self,
        mut file: Option<SpaceBackup>,
        report: &mut HoldingReport,
    ) -> Result<(), ApiError> {
        let Self { node, identity, request, lost, events } = *self;
        let loss = SpaceLoss::of(node, identity, &report.id, lost).await?;
        let is_orphaned = loss.includes_voter(file.as_ref().map(SpaceBackup::control));
        let mut enrolled = None;
        if is_orphaned && file.is_none() {
            report.mark(report.state, "the cloud peer or device that ordered it is lost");
        } else if !request.offline && !is_orphaned {
            let device = format!("space {}", report.name);
            let _ = events.try_send(RestoreEvent::Waiting { device, changes: 0 });
            enrolled = Some(Box::pin(enroll(node, identity, &report.id)).await);
        }
        let (space, missing) = match (enrolled, &mut file) {
            (Some(Ok(space)), _) => (space, 0),
            (failure, Some(file)) => {
                report.detail = failure.and_then(Result::err).map(|error| error.message);
                Box::pin(load_copy(node, identity, file)).await?
            }
            (failure, None) => return failure.transpose().map(drop),
        };
        // An earlier date or a damaged copy must not replace what the other members have.
        let may_take_over = is_orphaned && missing == 0 && !request.isolate;
        if may_take_over && let Some(takeover) = Box::pin(loss.take_over()).await? {
            report.detail = Some(TAKEN_OVER.to_owned());
            report.hint = takeover.invite.map(|it| format!("send its members a new link: {it}"));
        }
        let is_enrolled =
            space.handle.look(|it, _| it.control().state().is_live(&it.device())).await?;
        if is_enrolled {
            sync(&space, file.as_mut(), report).await?;
        } else {
            report.state = HoldingState::ReadOnly;
            report.hint = Some(Box::pin(next_step(node, identity, &report.id)).await?);
        }
        let facts = Facts::of(&space).await?;
        let totals = block_in_place(|| Totals::of(&space, &facts))?;
        if report.state == HoldingState::Synced {
            await_attachments(&space, &totals, events).await?;
        }
        report.documents = totals.documents;
        mark_absent(report, missing, "document");
        let lacking = match &file {
            Some(file) => Box::pin(file.source().count_missing(&space)).await,
            None => block_in_place(|| missing_originals(&space, &totals)).map(|it| it.len() as u64),
        };
        mark_absent(report, lacking?, "attachment");
        let flag = format!("--space {}", word(&report.name));
        if review::summary(&*space, &facts).await?.waiting > 0 {
            report.mark(report.state, "it has quarantined changes");
            report.hint.get_or_insert(format!("rhizome quarantine list {flag}"));
        }
        let Some(mut file) = file else { return Ok(()) };
        file.report_damage(report);
        if let Some(deleted) = block_in_place(|| file.deletions(&space))? {
            let count = deleted.documents;
            report.mark(report.state, format!("later changes deleted {count} of its documents"));
            report.hint.get_or_insert(format!("{} {flag}", deleted.command()));
        }
        Ok(())
    }
}

/// Fetches the voter's changes, and sends it those that only the file has. They must be confirmed
/// before the member's next rekey cuts off their lost author.
async fn sync(
    space: &Identity,
    file: Option<&mut SpaceBackup>,
    report: &mut HoldingReport,
) -> Result<(), ApiError> {
    if std::mem::replace(&mut report.state, HoldingState::Synced) == HoldingState::Excluded {
        report.detail = None;
    }
    wait(space, Replica::is_current).await?;
    let Some(file) = file else { return Ok(()) };
    if file.is_ahead_of(space).await? {
        report.mark(HoldingState::Incomplete, AHEAD);
        report.hint = Some(AHEAD_HINT.to_owned());
    }
    file.add_to(space).await?;
    wait(space, Replica::all_committed).await
}

async fn wait(space: &Identity, is_done: fn(&Replica) -> bool) -> Result<(), ApiError> {
    tokio::select! {
        done = space.handle.until(is_done) => Ok(done?),
        () = space.inflow.silent_for(SILENCE_MAX) => {
            Err(ApiError::new(Problem::NOT_CONFIRMED, "it has not finished syncing"))
        }
    }
}
