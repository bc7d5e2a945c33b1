//! Changing who belongs to an identity, and who orders: by this device's own signature where that
//! is enough, else by the recovery kit.

use crate::identity::Identity;
use crate::identity::facts::Facts;
use crate::identity::handle::AskError;
use rhizome_api::{ApiError, Problem, Secret};
use rhizome_cluster::Ready;
use rhizome_home::clock;
use rhizome_identity::{Capability, DeviceId, RecoveryKit};
use rhizome_replica::{Command, ReformPlan, RevokeReason};
use rhizome_request::device_error::kit_needed;
use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

/// What people are told where the words remove the last admin.
pub const SUCCEEDS: &str = "this device becomes an admin, because no other admin remains";

/// A device that others counted as away says that it is back.
pub async fn come_back(identity: &Identity) {
    if identity.is_replaced.load(Ordering::Relaxed) {
        // That was before its removal. A record would begin a branch, beside which only so many fit
        // of those that follow.
        return;
    }
    let device = identity.handle.device;
    let away = identity.handle.look(move |replica, _| {
        replica.control().state().device(&device).is_some_and(|one| one.is_live() && one.dormant)
    });
    if away.await.unwrap_or(false) {
        let back = Command::Dormant { device, dormant: false };
        if let Err(error) = identity.handle.command(back).await {
            tracing::warn!(%error, "cannot mark this device as active again");
        }
    }
}

/// Gives up on removed devices that keep the same events from taking effect as at the look
/// `before`, if this device administers. Returns who does so now.
pub async fn give_up(identity: &Identity, before: &[(DeviceId, Ready)]) -> Vec<(DeviceId, Ready)> {
    let now = identity.handle.look(|replica, access| {
        let may = replica.control().state().may(&replica.device(), Capability::Admin);
        if may { replica.holding_up(access).unwrap_or_default() } else { Vec::new() }
    });
    let now = now.await.unwrap_or_default();
    let lasting = now.iter().filter(|one| before.contains(one));
    for device in lasting.map(|(device, _)| *device).collect::<BTreeSet<_>>() {
        let said = identity.handle.command(Command::Dormant { device, dormant: true }).await;
        tracing::warn!(device = %device.short(), ?said, "stopped waiting for a removed device");
    }
    now
}

/// Refuses what only a device that administers can do, and says which ones do.
pub async fn only_admins(identity: &Identity) -> Result<(), ApiError> {
    let me = identity.handle.device;
    let may = identity
        .handle
        .look(move |replica, _| replica.control().state().may(&me, Capability::Admin));
    if may.await? {
        Ok(())
    } else {
        Err(only_others_may(identity, &Facts::of(identity).await?).await?)
    }
}

/// This device may not change what devices are; others may.
pub async fn only_others_may(identity: &Identity, facts: &Facts) -> Result<ApiError, ApiError> {
    let admins = identity
        .handle
        .look(|replica, _| replica.control().state().admins().collect::<Vec<_>>())
        .await?;
    let names: Vec<String> = admins.iter().map(|id| facts.name(id)).collect();
    let error =
        ApiError::new(Problem::NOT_PERMITTED, "this device is not an admin of the identity");
    Ok(error.hint(match names.is_empty() {
        true => "no admin remains; create one with the kit: rhizome device promote".into(),
        false => format!(
            "run this command on {}, or use the recovery kit: rhizome device promote",
            names.join(" or ")
        ),
    }))
}

/// Whether this device may remove another by its own signature; if not, why it takes the kit.
pub async fn may_remove_alone(
    identity: &Identity,
    device: DeviceId,
) -> Result<Result<(), ApiError>, ApiError> {
    let may = identity.handle.look(move |replica, _| replica.may_remove(clock::tick(), device));
    kit_needed(may.await?, "this device may not remove other devices")
}

/// Reads the words or the code of a kit.
///
/// # Errors
///
/// Fails if they are not a valid kit.
pub fn parse_kit(words: &Secret) -> Result<RecoveryKit, ApiError> {
    RecoveryKit::parse(words.expose())
        .map_err(|error| ApiError::from_error(Problem::KIT_WORDS, &error))
}

/// Removes a device with the recovery kit, which needs nobody else's signature.
pub async fn remove_by_kit(
    identity: &Identity,
    device: DeviceId,
    kit: &RecoveryKit,
) -> Result<(), ApiError> {
    if succeed_last_admins(identity, [device].into(), kit).await?.is_empty() {
        return Ok(());
    }
    let kit = kit.clone();
    let signed = identity.handle.look(move |replica, _| {
        replica.removal_by_kit(clock::tick(), device, RevokeReason::Lost, &kit)
    });
    let record = signed.await?.map_err(AskError::Refused)?;
    identity.handle.command(Command::Take(Box::new(record))).await?;
    Ok(())
}

/// Reforms with the recovery kit, which needs nobody else's signature.
pub async fn reform_by_kit(
    identity: &Identity,
    mut plan: ReformPlan,
    kit: RecoveryKit,
) -> Result<(), ApiError> {
    plan.revoked = succeed_last_admins(identity, plan.revoked, &kit).await?;
    let signed = identity
        .handle
        .look(move |replica, access| replica.reform_by_kit(clock::tick(), access, &plan, &kit));
    let record = signed.await?.map_err(AskError::Refused)?;
    identity.handle.command(Command::Take(Box::new(record))).await?;
    Ok(())
}

/// Has the kit let this device administer, if no other one will once these have left: nobody could
/// link a device or plan voters any more. Returns those that are still to be removed: an admin at
/// once says a removal again that has lost.
async fn succeed_last_admins(
    identity: &Identity,
    mut leaving: BTreeSet<DeviceId>,
    kit: &RecoveryKit,
) -> Result<BTreeSet<DeviceId>, ApiError> {
    let (kit, admins) = (kit.clone(), leaving.clone());
    let signed = identity.handle.look(move |replica, _| {
        replica.are_last_admins(&admins).then(|| replica.promotion_by_kit(clock::tick(), &kit))
    });
    let Some(record) = signed.await?.transpose().map_err(AskError::Refused)? else {
        return Ok(leaving);
    };
    identity.handle.command(Command::Take(Box::new(record))).await?;
    let left = identity.handle.look(move |replica, _| {
        leaving.retain(|device| replica.control().state().is_live(device));
        leaving
    });
    Ok(left.await?)
}

/// Whether this device may reform by its own signature; if not, why it takes the kit.
pub async fn may_reform_alone(
    identity: &Identity,
    plan: &ReformPlan,
) -> Result<Result<(), ApiError>, ApiError> {
    let plan = plan.clone();
    let may = identity
        .handle
        .look(move |replica, access| replica.may_reform(clock::tick(), access, &plan));
    kit_needed(may.await?, "this device is not an admin of the identity")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Node, PodOptions};
    use rhizome_block::{Cid, Codec, Version};
    use rhizome_identity::{Acceptance, DeviceKeys, DeviceKind};
    use rhizome_log::{
        Clock, Dep, EventId, Head, LogId, Payload, PayloadKind, Run, RunSignature, Slot,
    };
    use rhizome_replica::Replica;
    use rhizome_request::DEFAULT_APP;
    use rhizome_seal::EventKey;

    /// An event of the device with these keys, which depends on one that never was.
    fn built_on_nothing(replica: &Replica, keys: &DeviceKeys) -> Run {
        let (author, tag) = (keys.signing.device_id(), replica.keys().log_tag(DEFAULT_APP));
        let log = LogId { author, tag, incarnation: 0 };
        let id = EventId(Cid::of(Codec::DagCbor, b"never"));
        let deps = vec![Dep { log: LogId { incarnation: 1, ..log }, seq: 1, id }];
        let (k, v, app, hlc) = (PayloadKind, Version, Some(DEFAULT_APP.to_owned()), Clock(1));
        let payload = Payload { k, v, app, after: None, deps, hlc, schema: None, body: Vec::new() };
        let epoch = replica.control().state().epoch().id;
        let slot = Slot { log, seq: 1, prev: None, epoch, seen: replica.applied() };
        let key = EventKey::derive(replica.keys().newest_secret().unwrap(), &tag.0);
        let event = slot.seal(&key, [7; 24], &payload).unwrap();
        let signature = RunSignature::sign(&keys.signing, log, Head { seq: 1, id: event.id });
        Run::pack(vec![event], signature)
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_removed_device_that_holds_checkpoints_up_is_given_up_at_the_second_look() {
        let dir = tempfile::tempdir().unwrap();
        let options = PodOptions { dir: dir.path().to_owned(), ..PodOptions::default() };
        let node = Node::start(options, |_, _| ()).await.unwrap();
        let identity = node.create_identity("mine", "laptop", DeviceKind::Laptop).unwrap();
        let (handle, keys) = (&identity.handle, DeviceKeys::from_bytes(&[9; DeviceKeys::BYTES]));
        let root = handle.look(|replica, _| replica.control().state().root()).await.unwrap();
        let acceptance = Acceptance::of(&keys, root, DeviceKind::Phone);
        let (device, signature) = (keys.signing.device_id(), acceptance.sign(&keys.signing));
        handle
            .command(Command::Admit { acceptance, signature, name: "phone".into() })
            .await
            .unwrap();
        let run = handle.look(move |replica, _| built_on_nothing(replica, &keys)).await.unwrap();
        handle.graft(run).await.unwrap();
        let is_stuck = |replica: &Replica| replica.all_committed() && !replica.has_applied_all();
        handle.until(is_stuck).await.unwrap();
        handle.command(Command::Revoke { device, reason: RevokeReason::Lost }).await.unwrap();
        handle.until(is_stuck).await.unwrap();

        let first = give_up(&identity, &[]).await;
        assert_eq!(first.len(), 2, "it is the author of the event, and of what that waits for");
        assert_eq!(give_up(&identity, &first).await, first, "one look does nothing");
        crate::snapshot::cut(&identity).await.unwrap();
        assert_eq!(give_up(&identity, &first).await, []);
        drop(identity);
        node.stop().await;
    }
}
