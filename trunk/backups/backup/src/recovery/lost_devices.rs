//! Devices that are lost, and those that come back with a branch that lost: who belongs to an
//! identity after it was recovered.

use super::copies::Found;
use rhizome_api::recovery::RestoreRequest;
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;
use rhizome_identity::{DeviceId, RecoveryKit};
use rhizome_node::identity::Identity;
use rhizome_node::identity::facts::{Facts, meant};
use rhizome_node::identity::handle::AskError;
use rhizome_node::identity::membership::{reform_by_kit, remove_by_kit};
use rhizome_replica::{Command, ReformPlan, ReplicaKeys, RevokeReason};
use std::collections::BTreeSet;
use std::time::Duration;

/// How long it waits for the place of the removals of lost devices before it answers without.
const PLACE_WAIT: Duration = Duration::from_secs(10);

/// The same if the voters that are left did not respond to the restore, and may not be running.
const ABSENT_WAIT: Duration = Duration::from_secs(2);

/// Fewest characters that stand for a device's id: a name is rarely so long by chance.
const ID_START_MIN: usize = 8;

/// The devices that are meant by names or ids, before anything is changed. Those that an earlier
/// attempt removed are among them; `me`, which it let in, may have the name of a lost one.
pub(super) fn named(
    found: &Found,
    keys: &ReplicaKeys,
    wanted: &[String],
    me: Option<DeviceId>,
) -> Result<Vec<(DeviceId, String)>, ApiError> {
    let state = found.control.state();
    let known: Vec<(DeviceId, String)> = state
        .devices()
        .filter(|(id, _)| Some(*id) != me)
        .map(|(id, one)| {
            (id, keys.open_name(&one.certificate.body().name_sealed).unwrap_or_default())
        })
        .collect();
    let mut named = Vec::new();
    for text in wanted {
        let mut found = meant(known.iter(), text, ID_START_MIN, |(id, name)| (id, name));
        // One that was removed and linked again goes by its old name.
        if found.iter().any(|(id, _)| state.is_live(id)) {
            found.retain(|(id, _)| state.is_live(id));
        }
        match found.as_slice() {
            [one] => named.push((*one).clone()),
            several => {
                let message = match several.len() {
                    0 => format!("no device named `{text}`"),
                    count => format!("{count} devices are named `{text}`; use the id"),
                };
                let hint = "use --dry-run without --retire to list the devices";
                return Err(ApiError::new(Problem::UNKNOWN_NAME, message).hint(hint));
            }
        }
    }
    Ok(named)
}

/// Removes the devices that are lost. The kit signs: an identity whose devices are lost may not
/// have the signatures that removing one of them takes. If too few that order are left, this device
/// orders from now on: nobody else could confirm anything, not even that they are gone.
pub(super) async fn retire(
    identity: &Identity,
    kit: &RecoveryKit,
    gone: Vec<(DeviceId, String)>,
    (found, request): (&Found, &RestoreRequest),
) -> Result<Vec<String>, ApiError> {
    let lost: BTreeSet<DeviceId> = gone.iter().map(|(device, _)| *device).collect();
    let me = identity.handle.device();
    let reform = identity.handle.look(move |replica, _| {
        if replica.may_order_without(&lost) {
            return None;
        }
        let state = replica.control().state();
        let revoked = lost.into_iter().filter(|device| state.is_live(device) && *device != me);
        Some(ReformPlan { voter: me, revoked: revoked.collect(), reason: RevokeReason::Lost })
    });
    let reform = reform.await?;
    let is_absent = reform.is_none() && found.host.is_none() && !found.loss.devices().is_empty();
    if let Some(plan) = reform {
        reform_by_kit(identity, plan, kit.clone()).await?;
    }
    let mut retired = Vec::new();
    for (device, name) in gone {
        let live = identity.handle.look(move |replica, _| {
            device != replica.device() && replica.control().state().is_live(&device)
        });
        if live.await? {
            remove_by_kit(identity, device, kit).await?;
        }
        retired.push(name);
    }
    if request.isolate && retired.is_empty() {
        // The earlier voters cannot confirm this device, so there is nothing to wait for.
        return Ok(retired);
    }
    let placed = identity.handle.until(|replica| replica.status().control_waiting == 0);
    let limit = if is_absent { ABSENT_WAIT } else { PLACE_WAIT };
    if !matches!(tokio::time::timeout(limit, placed).await, Ok(Ok(()))) {
        tracing::info!("device removal is not committed yet");
    }
    Ok(retired)
}

/// Makes keys known that only the kit opens. Nobody gets them who was removed on the branch that
/// they come from: such devices are removed once more, and named.
pub(super) async fn recall(
    identity: &Identity,
    kit: &RecoveryKit,
) -> Result<Vec<(DeviceId, String)>, ApiError> {
    let returned = identity.handle.look(|replica, _| match replica.waits_for_words() {
        true => replica.returned(),
        false => BTreeSet::new(),
    });
    let returned = returned.await?;
    for device in &returned {
        remove_by_kit(identity, *device, kit).await?;
    }
    loop {
        let kit = kit.clone();
        let next = identity.handle.look(move |replica, _| replica.recalled(clock::tick(), &kit));
        let Some(record) = next.await?.map_err(AskError::Refused)? else { break };
        identity.handle.command(Command::Take(Box::new(record))).await?;
    }
    let facts = Facts::of(identity).await?;
    Ok(returned.into_iter().map(|device| (device, facts.name(&device))).collect())
}

/// The devices that do not belong any more, as far as this one knows.
pub(super) async fn removed(identity: &Identity) -> Result<BTreeSet<DeviceId>, ApiError> {
    let look = identity.handle.look(|replica, _| {
        let devices = replica.control().state().devices();
        devices.filter(|(_, one)| !one.is_live()).map(|(id, _)| id).collect()
    });
    Ok(look.await?)
}

/// Those of them that belong again since a host was heard that did not know of their removal.
pub(super) async fn back(
    identity: &Identity,
    removed: BTreeSet<DeviceId>,
) -> Result<Vec<(DeviceId, String)>, ApiError> {
    let facts = Facts::of(identity).await?;
    let is_back = |device: &DeviceId| facts.members.get(device).is_some_and(|one| one.live);
    let back = removed.into_iter().filter(is_back);
    Ok(back.map(|device| (device, facts.name(&device))).collect())
}
