//! Creates a backup, and decides what it contains.

use super::{Events, LiveBackup, Plan, absolute, no_events, schedule, spaces, unconfirmed, write};
use rhizome_api::backup::CreateRequest;
use rhizome_api::snapshot::{ExportAnswer, ExportRequest};
use rhizome_api::{ApiError, Problem, word};
use rhizome_home::clock;
use rhizome_log::Run;
use rhizome_node::documents::quarantine::review;
use rhizome_node::identity::facts::Facts;
use rhizome_node::peers::hosts;
use rhizome_node::{Caller, Identity, api_error, snapshot};
use rhizome_replica::Replica;
use rhizome_schema::Timestamp;
use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// How long changes in flight may take to be confirmed before they are stored as unconfirmed.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(2);

/// Backs up to a file or folder, or runs the scheduled backup now.
///
/// # Errors
///
/// Fails if the file exists, cannot be written or fails verification. No file is left behind.
pub async fn create(
    caller: &Caller,
    request: CreateRequest,
    events: Events,
) -> Result<ExportAnswer, ApiError> {
    let identity = caller.identity()?;
    let Some(to) = request.to else {
        return schedule::run(caller.node(), &identity, &events).await;
    };
    let path = absolute(&to)?;
    match to.ends_with(std::path::is_separator) || path.is_dir() {
        true => {
            spaces::back_up_all(caller.node(), &identity, &new_file_in(path, &identity), &events)
                .await
        }
        false => spaces::back_up_all(caller.node(), &identity, path, &events).await,
    }
}

/// Backs up the current state, or only the named checkpoint.
///
/// # Errors
///
/// Fails as [`create`] does, and if the checkpoint is not on this device.
pub async fn export(caller: &Caller, request: ExportRequest) -> Result<ExportAnswer, ApiError> {
    let (identity, path) = (caller.identity()?, Path::new(&request.to));
    let Some(id) = request.id else {
        return spaces::back_up_all(caller.node(), &identity, path, &no_events()).await;
    };
    check_preconditions(&identity, path)?;
    let plan = Plan::of(caller.node(), &identity).await?;
    let written = write_checkpoint(&identity, id, (Vec::new(), None), path, &no_events()).await?;
    Ok(ExportAnswer { holdings: plan.exclude_all("--id exports only that checkpoint"), ..written })
}

pub(super) async fn back_up(
    identity: &Arc<Identity>,
    listing: Option<&[u8]>,
    path: &Path,
    events: &Events,
) -> Result<ExportAnswer, ApiError> {
    check_preconditions(identity, path)?;
    rhizome_node::identity::repair::refuse_hidden_documents(identity).await?;
    let runs = settled_runs(identity).await?;
    if !may_publish_checkpoint(identity).await? {
        return write_detached(identity, (runs, listing), path, events).await;
    }
    if let Some(id) = snapshot::current(identity).await? {
        match write_checkpoint(identity, id, (runs.clone(), listing), path, events).await {
            Err(error) if error.id == Problem::DAMAGED.id => {
                tracing::warn!(%error, "retrying the backup with a new checkpoint");
            }
            written => return written,
        }
    }
    match snapshot::cut_confirmed(identity).await {
        Ok(cut) => write_checkpoint(identity, cut.snapshot.id, (runs, listing), path, events).await,
        Err(error) if error.id == Problem::DISK.id => {
            write_detached(identity, (runs, listing), path, events).await
        }
        Err(error) => Err(match snapshot::newest_own(identity).await {
            Ok(Some(last)) => error.hint(format!(
                "to back up the last checkpoint instead: rhizome snapshot export {} --id {last}",
                word(&path.to_string_lossy())
            )),
            _ => error,
        }),
    }
}

fn check_preconditions(identity: &Identity, path: &Path) -> Result<(), ApiError> {
    snapshot::refuse_half_restored(identity)?;
    // Checked early, so that retries against an unplugged disk create no checkpoints.
    if let Some(folder) = path.parent().filter(|folder| !folder.as_os_str().is_empty()) {
        folder.metadata().map_err(|error| write::write_error(folder, &error))?;
    }
    match path.symlink_metadata() {
        Ok(_) => Err(write::write_error(path, &ErrorKind::AlreadyExists.into())),
        Err(_) => Ok(()),
    }
}

/// Writes the checkpoint `id`, the events of `runs` that follow it, and the attachments.
async fn write_checkpoint(
    identity: &Arc<Identity>,
    id: String,
    (runs, listing): (Vec<Run>, Option<&[u8]>),
    path: &Path,
    events: &Events,
) -> Result<ExportAnswer, ApiError> {
    let (backup, manifest) = LiveBackup::at(identity, id, runs, listing, &BTreeSet::new()).await?;
    let written = write_file(identity, backup, path, events).await;
    let is_damaged = written.as_ref().is_err_and(|error| error.id == Problem::DAMAGED.id);
    if is_damaged && snapshot::is_outlived(identity, &manifest).await? {
        let message = "cannot export the checkpoint: it was pruned from this device";
        return Err(ApiError::new(Problem::PRECONDITION, message).hint("retry without --id"));
    }
    written
}

/// Writes a new checkpoint without storing it on the pod's disk.
async fn write_detached(
    identity: &Arc<Identity>,
    (runs, listing): (Vec<Run>, Option<&[u8]>),
    path: &Path,
    events: &Events,
) -> Result<ExportAnswer, ApiError> {
    let scratch = path.parent().unwrap_or(path);
    let backup = LiveBackup::detached(identity, runs, listing, &BTreeSet::new(), scratch).await?;
    write_file(identity, backup, path, events).await
}

async fn write_file(
    identity: &Identity,
    backup: LiveBackup,
    path: &Path,
    events: &Events,
) -> Result<ExportAnswer, ApiError> {
    let facts = Facts::of(identity).await?;
    let unconfirmed = unconfirmed::count(&backup.contents.unconfirmed);
    let written = write::write(identity, backup, path, events).await?;
    Ok(ExportAnswer {
        unconfirmed,
        set_aside: review::summary(identity, &facts).await?.waiting,
        kit_unwritten: identity.home.kit()?.is_some(),
        ..written
    })
}

/// The events that remain unconfirmed after a short wait. Call it before choosing the checkpoint.
pub(super) async fn settled_runs(identity: &Identity) -> Result<Vec<Run>, ApiError> {
    let settled = identity.handle.until(Replica::is_settled);
    let _ = tokio::time::timeout(CONFIRMATION_TIMEOUT, settled).await;
    // Collected first: an event that is confirmed meanwhile is then in both, not in neither.
    identity.handle.look(unconfirmed::collect).await?
}

/// False in a space, unless this device belongs to an owner.
pub(super) async fn may_publish_checkpoint(identity: &Identity) -> Result<bool, ApiError> {
    let is_owner = identity.handle.look(|it, _| it.control().state().is_custodian(&it.device()));
    Ok(!identity.is_space() || is_owner.await?)
}

/// The control log, the cloud peers' addresses, and the certificate for the order index `at`.
pub(super) async fn records(identity: &Identity, at: u64) -> Result<Vec<Vec<u8>>, ApiError> {
    let hosts = hosts::known(identity).await?;
    let read = identity.handle.look(move |replica, access| {
        let control = replica.control();
        let mut records = vec![control.genesis().to_bytes()];
        records.extend(control.chain_from(1).iter().map(|record| record.to_bytes()));
        let sealed = hosts::seal(replica.keys(), &hosts).filter(|_| !hosts.is_empty());
        records.extend(sealed.map(|block| block.bytes));
        records.extend(replica.certificate_at(access, at)?.map(|proof| proof.block().bytes));
        Ok(records)
    });
    read.await?.map_err(|error| api_error::replica(&error))
}

/// An unused file name with the UTC time. It includes the device, which is unique to an identity,
/// so that several pods can share a folder.
pub(super) fn new_file_in(folder: &Path, identity: &Identity) -> PathBuf {
    let time = Timestamp::at_ms(clock::now_ms() / 1000 * 1000).to_string().replace(':', "");
    let stem = format!("rhizome-{time}-{}", identity.handle.device().short());
    let names = (1_u32..).map(|n| if n == 1 { stem.clone() } else { format!("{stem}-{n}") });
    let mut paths = names.map(|name| folder.join(name + ".car"));
    paths.find(|path| path.symlink_metadata().is_err()).expect("a folder has finitely many files")
}
