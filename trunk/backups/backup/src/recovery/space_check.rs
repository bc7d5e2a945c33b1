//! Checks that spaces can be restored: from a backup's files, or from their voters.

use super::source::Source;
use super::{Referenced, SpaceBackup, kit_keys, pin_check};
use crate::listing::{self, Listed};
use crate::{mark_absent, spaces};
use futures_util::future::join_all;
use rhizome_api::backup::{HoldingReport, HoldingState};
use rhizome_api::recovery::{RestoreAnswer, RestoreRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_node::api_error::with_causes;
use rhizome_node::holdings::{Backup, Copies, Holding};
use rhizome_node::identity::membership::parse_kit;
use rhizome_node::{Identity, Node};
use rhizome_sharing::restore::probe_enrollment;
use std::path::Path;
use std::sync::Arc;
use tokio::task::block_in_place;

/// What a backup's listing records about a folder that had unsaved files, or was paused.
pub(super) const UNSAVED: &str =
    "it may have had unsaved files when the backup was created; only the saved ones are included";

/// Verifies each holding that the identity's backup at `path` lists.
pub(crate) async fn check_spaces(path: &Path, listing: &[Listed]) -> Vec<HoldingReport> {
    let mut reports = Vec::new();
    for listed in listing {
        reports.push(check(path, listed, None).await);
    }
    reports
}

/// Handles a dry run of `FILE.spaces/ID.car`, with the keys in `FILE`.
pub(super) async fn check_space_file(
    request: &RestoreRequest,
) -> Result<Option<RestoreAnswer>, ApiError> {
    let file = Path::new(
        request.file.as_deref().filter(|_| request.check && request.dry_run).unwrap_or_default(),
    );
    let folder = file.parent().filter(|it| it.extension().is_some_and(|end| end == "spaces"));
    let Some(path) = folder.map(|it| it.with_extension("")).filter(|it| it.is_file()) else {
        return Ok(None);
    };
    let kit = parse_kit(&request.words)?;
    let (_, found) = block_in_place(|| Source::in_file(&path, &kit, true))?;
    let keys = kit_keys(&kit, &found.control);
    let listing = block_in_place(|| listing::read(&path, &keys))?;
    let Some(listed) = listing.iter().find(|it| spaces::file(&path, it.id()) == file) else {
        return Ok(None);
    };
    let report = check(&path, listed, None).await;
    let mut answer =
        RestoreAnswer { documents: report.documents, holdings: vec![report], ..Default::default() };
    answer.identity.id = found.control.state().identity().to_string();
    answer.identity.name = found.name(&keys, found.of_backup.as_ref());
    answer.identity.kit_key_id = kit.key_id().to_string();
    Ok(Some(answer))
}

/// Tests each current holding with its voter, and then with the scheduled `backup`.
pub(super) async fn rehearse(
    node: &Node,
    identity: &Arc<Identity>,
    backup: Option<&Path>,
) -> Result<Vec<HoldingReport>, ApiError> {
    let holdings = spaces::outside(node, identity).await?;
    let probes: Vec<_> = holdings.iter().map(|it| probe(node, identity, &it.0, &it.1)).collect();
    let mut reports = join_all(probes).await;
    for (report, (listed, holding)) in reports.iter_mut().zip(&holdings) {
        if let Some(path) = backup.filter(|_| listed.is_space() && report.is_failure()) {
            let in_file = check(path, listed, holding.replica()).await;
            if !matches!(in_file.state, HoldingState::Missing | HoldingState::Excluded) {
                *report = in_file;
            }
        }
    }
    Ok(reports)
}

/// Tests each current holding with a pinned backup at `path`, which has no attachments. Those
/// that backups do not cover are tested with their voters.
pub(super) async fn check_pinned(
    node: &Node,
    identity: &Arc<Identity>,
    path: &Path,
    listing: &[Listed],
) -> Result<(Vec<HoldingReport>, Referenced), ApiError> {
    let (mut reports, mut referenced) = (Vec::new(), Referenced::new());
    for (listed, holding) in spaces::outside(node, identity).await? {
        if !listed.is_space() || listed.is_excluded() {
            reports.push(probe(node, identity, &listed, &holding).await);
            continue;
        }
        let mut report = listed.report(HoldingState::Included);
        let verified = async {
            // The keys come from the pin, as they do in a restore.
            let pinned = listing.iter().find(|it| it.is_space() && it.id() == listed.id());
            let Some(mut file) = pinned.map_or(Ok(None), |it| open(path, it, true))? else {
                report = listed.absent("the pin does not have it");
                return Ok(());
            };
            let mut attachments = file.verify_documents(&mut report).await?;
            if let Some(space) = holding.replica() {
                mark_absent(&mut report, file.lag(space).await?, "later change");
                attachments = pin_check::attachments(space).await?;
            }
            referenced.insert(listed.id().to_owned(), attachments);
            Ok::<_, ApiError>(())
        };
        if let Err(error) = verified.await {
            report.mark(HoldingState::Damaged, with_causes(&error));
        }
        reports.push(report);
    }
    for folder in listing.iter().filter(|it| it.is_unsaved_folder()) {
        if reports.iter().all(|report| report.id != folder.id()) {
            reports.push(folder.absent(UNSAVED));
        }
    }
    Ok((reports, referenced))
}

async fn probe(
    node: &Node,
    identity: &Arc<Identity>,
    listed: &Listed,
    holding: &Holding,
) -> HoldingReport {
    if !listed.is_space() {
        return listed.absent(match holding.backup() {
            Backup::Missing(why) => why.as_str(),
            _ => "this device cannot read it",
        });
    }
    let mut report = listed.report(HoldingState::Available);
    match (Box::pin(probe_enrollment(node, identity, listed.id())).await, holding.copies()) {
        (Err(error), _) => {
            report.mark(HoldingState::Missing, error.message);
            report.hint = error.hint;
        }
        (Ok(()), Copies::Single { changes, attachments }) => {
            mark_absent(&mut report, *changes, "later change");
            mark_absent(&mut report, *attachments, "attachment");
        }
        (Ok(()), Copies::Unknown(why)) => report.mark(HoldingState::Incomplete, why),
        (Ok(()), Copies::Elsewhere) => {}
    }
    report
}

/// Verifies a holding's file, and compares it with the `current` replica if one is given.
async fn check(backup: &Path, listed: &Listed, current: Option<&Arc<Identity>>) -> HoldingReport {
    let mut report = listed.report(HoldingState::Included);
    let verified = async {
        let Some(mut file) = open(backup, listed, true)? else {
            report = listed.absent(&no_file(backup, listed));
            return Ok(());
        };
        if let Some(space) = current {
            mark_absent(&mut report, file.lag(space).await?, "later change");
        }
        file.verify(&mut report).await
    };
    if let Err(error) = verified.await {
        report.mark(HoldingState::Damaged, with_causes(&error));
    }
    report
}

/// Opens a holding's file. Returns `None` only if it is known not to exist.
pub(super) fn open(
    backup: &Path,
    listed: &Listed,
    incomplete: bool,
) -> Result<Option<SpaceBackup>, ApiError> {
    let path = spaces::file(backup, listed.id());
    if !listed.is_space() || path.try_exists().is_ok_and(|exists| !exists) {
        return Ok(None);
    }
    let other = format!("{} is the backup of another space", path.display());
    let opened = block_in_place(|| {
        SpaceBackup::open(&path, incomplete, |id| match id.to_string() == listed.id() {
            true => Ok(listed.keys()),
            false => Err(ApiError::new(Problem::DAMAGED, other)),
        })
    });
    opened.map(Some)
}

pub(super) fn no_file(backup: &Path, listed: &Listed) -> String {
    match listed.is_space() {
        true => format!("{} does not exist", spaces::file(backup, listed.id()).display()),
        false if listed.is_unsaved_folder() => UNSAVED.to_owned(),
        false => "it was unreadable when the backup was created".to_owned(),
    }
}
