//! The local API methods that manage pins.

use crate::Events;
use crate::schedule::{self, Entries, Entry, INTERVAL_MS_MIN, run_pin, statuses};
use crate::targets::{self, Namespace, invalid, redact};
use futures_util::future::BoxFuture;
use rhizome_api::backup::BackupFailure;
use rhizome_api::pin::{
    PinAddRequest, PinListAnswer, PinLocation, PinRemoveRequest, PinRunRequest, PinScheduleRequest,
    PinUnscheduleRequest,
};
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;
use rhizome_node::{Caller, api_error};
use rhizome_pin::AUDIT_PAUSE_MS;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use tokio::task::block_in_place;

const NAME_BYTES_MAX: usize = 40;

/// Every run reads the inner nodes of all backups.
const KEEP_MAX: u32 = 1000;

type Response<'a> = BoxFuture<'a, Result<PinListAnswer, ApiError>>;

/// Stores a pin and runs it. If that run fails or is interrupted, the scheduler continues it.
///
/// # Errors
///
/// Fails, and stores nothing, if a setting is invalid or the target cannot be listed.
pub fn add(caller: &Caller, request: PinAddRequest, events: Events) -> Response<'_> {
    Box::pin(async move {
        let (node, identity, name) = (caller.node(), caller.person()?, request.name.clone());
        let mut entries = schedule::entries(node, &identity)?;
        // A pin reads the backups of all devices, so it replaces the one that a restore left.
        let address = request.location.address.clone();
        let is_kept = |it: &mut Entry| it.restored_ms.is_none() || it.location.address != address;
        entries.retain(|_, it| is_kept(it));
        let has_retention = request.keep.is_some() || entries.contains_key(&name);
        let mut entry = configure(entries, request)?;
        let folder = Path::new(&entry.location.address);
        if folder.is_absolute() {
            block_in_place(|| targets::create_folder(folder, node.dir()))?;
        }
        let target = targets::open(&entry.location, Namespace::of(&identity).await?)?;
        let backups = target.backups().await.map_err(|error| redact(error, &entry.location))?;
        if !has_retention {
            // Adding a pin again must not delete its history.
            let device = identity.handle.device().short();
            let own = backups.iter().filter(|backup| backup.device == device).count();
            entry.keep = u32::try_from(own).ok().filter(|keep| *keep > 1);
        }
        schedule::change(node, &identity, |entries| {
            entries.retain(|_, it| is_kept(it));
            entries.insert(name.clone(), entry)
        })?;
        run_selected(caller, Some(name), false, events).await
    })
}

/// Like [`add`], for the console, which must not make the pod contact a server.
///
/// # Errors
///
/// Also fails if the folder is not an absolute path.
pub fn schedule_folder(
    caller: &Caller,
    request: PinScheduleRequest,
    events: Events,
) -> Response<'_> {
    let PinScheduleRequest { name, folder, interval_ms, keep } = request;
    if !Path::new(&folder).is_absolute() {
        let error = ApiError::new(Problem::USAGE, "the backup folder must be an absolute path");
        return Box::pin(std::future::ready(Err(error)));
    }
    let address = Path::new(&folder).components().collect::<PathBuf>().display().to_string();
    let location = PinLocation { address, ..PinLocation::default() };
    let (interval_ms, keep) = (Some(interval_ms), Some(keep));
    add(caller, PinAddRequest { name, location, interval_ms, keep }, events)
}

/// Like [`remove`], for the console, which must not delete a target's backups.
///
/// # Errors
///
/// Fails if the pin is unknown.
pub fn unschedule(caller: &Caller, request: PinUnscheduleRequest) -> Response<'_> {
    remove(caller, PinRemoveRequest { name: request.name, delete: false })
}

/// Lists the caller's pins.
///
/// # Errors
///
/// Fails if `pins.json` is unreadable.
pub async fn list(caller: &Caller) -> Result<PinListAnswer, ApiError> {
    Ok(PinListAnswer { pins: statuses(caller.node(), &*caller.person()?)? })
}

/// The target of one of the caller's pins, with its credentials. No API response may contain it.
///
/// # Errors
///
/// Fails if the pin is unknown.
pub fn location(caller: &Caller, name: &str) -> Result<PinLocation, ApiError> {
    Ok(schedule::entry(caller.node(), &*caller.person()?, name)?.location)
}

/// Runs pins now, with a sampled audit. A failed run is reported in the response.
///
/// # Errors
///
/// Fails if no pin matches.
pub fn sync(caller: &Caller, request: PinRunRequest, events: Events) -> Response<'_> {
    Box::pin(run_selected(caller, request.name, false, events))
}

/// Like [`sync`], but reads every block back.
///
/// # Errors
///
/// Fails if no pin matches.
pub fn verify(caller: &Caller, request: PinRunRequest, events: Events) -> Response<'_> {
    Box::pin(run_selected(caller, request.name, true, events))
}

/// Removes a pin, and returns the remaining ones.
///
/// # Errors
///
/// Fails if the pin is unknown. If its backup cannot be deleted, the pin stays.
pub fn remove(caller: &Caller, request: PinRemoveRequest) -> Response<'_> {
    Box::pin(async move {
        let (node, identity) = (caller.node(), caller.person()?);
        let entry = schedule::entry(node, &identity, &request.name)?;
        if request.delete {
            let _lock = schedule::lock(node).await;
            let target = targets::open(&entry.location, Namespace::of(&identity).await?)?;
            target.retain(&BTreeSet::new()).await.map_err(|it| redact(it, &entry.location))?;
        }
        schedule::remove(node, &identity, &request.name)?;
        crate::source::close(node).await;
        list(caller).await
    })
}

async fn run_selected(
    caller: &Caller,
    name: Option<String>,
    is_full: bool,
    events: Events,
) -> Result<PinListAnswer, ApiError> {
    let (node, identity) = (caller.node(), caller.person()?);
    let mut pins = statuses(node, &identity)?;
    if let Some(name) = name {
        schedule::entry(node, &identity, &name)?;
        pins.retain(|pin| pin.name == name);
    }
    if pins.is_empty() {
        let none = ApiError::new(Problem::PRECONDITION, "this device has no pins");
        return Err(none.hint("rhizome pin add NAME ADDRESS"));
    }
    for pin in &mut pins {
        let lock = schedule::lock(node).await;
        let result = run_pin(&lock, node, &identity, &pin.name, is_full, &events).await;
        pin.last = schedule::entry(node, &identity, &pin.name).ok().and_then(|entry| entry.last);
        let message = result.err().as_ref().map(api_error::with_causes);
        pin.failure = message.map(|message| BackupFailure { at_ms: clock::now_ms(), message });
    }
    Ok(PinListAnswer { pins })
}

/// Validates a request, and fills in absent settings from the pin that it changes.
fn configure(mut entries: Entries, request: PinAddRequest) -> Result<Entry, ApiError> {
    let PinAddRequest { name, location: new, interval_ms, keep } = request;
    let refuse = |problem, why: &str| ApiError::new(problem, format!("cannot add the pin: {why}"));
    let is_name = name.len() <= NAME_BYTES_MAX
        && name.starts_with(|first: char| first.is_ascii_alphanumeric())
        && name.chars().all(|one| one.is_ascii_alphanumeric() || one == '-');
    if !is_name {
        return Err(refuse(Problem::USAGE, "a name has up to 40 letters, digits and hyphens"));
    }
    if interval_ms.is_some_and(|ms| ms < INTERVAL_MS_MIN) {
        return Err(refuse(Problem::USAGE, "the interval must be at least a minute"));
    }
    if keep.is_some_and(|keep| !(1..=KEEP_MAX).contains(&keep)) {
        return Err(refuse(Problem::USAGE, "it can keep from 1 to 1,000 backups"));
    }
    let current = entries.remove(&name);
    if current.as_ref().is_some_and(|it| it.location.address != new.address) {
        return Err(refuse(Problem::EXISTS, &format!("pin {name} has another address")));
    }
    let current = current.unwrap_or(Entry { interval_ms: AUDIT_PAUSE_MS, ..Entry::default() });
    let location = PinLocation {
        address: new.address,
        endpoint: new.endpoint.or(current.location.endpoint),
        region: new.region.or(current.location.region),
        kubo: new.kubo.or(current.location.kubo),
        gateway: new.gateway.or(current.location.gateway),
        credentials: new.credentials.or(current.location.credentials),
    };
    let PinLocation { address, endpoint, kubo, gateway, .. } = &location;
    entries.retain(|_, it| it.location.address == *address && it.location.endpoint == *endpoint);
    if let Some(other) = entries.keys().next() {
        return Err(refuse(Problem::EXISTS, &format!("pin {other} already uses that target")));
    }
    if address.starts_with("service:") && (kubo.is_none() || gateway.is_none()) {
        return Err(invalid("a pinning service needs --kubo URL and --gateway URL"));
    }
    let keep = keep.or(current.keep).filter(|keep| *keep > 1);
    Ok(Entry { location, keep, interval_ms: interval_ms.unwrap_or(current.interval_ms), ..current })
}
