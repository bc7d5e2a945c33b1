//! Changing who belongs to an identity, and who orders: by this device's own signature where that
//! is enough, else by the recovery kit.

use crate::clock;
use crate::identity::Identity;
use crate::identity::facts::Facts;
use crate::identity::handle::AskError;
use rhizome_api::{ApiError, Problem};
use rhizome_identity::{Capability, ControlError, DeviceId, RecoveryKit};
use rhizome_replica::{Command, CommandError, ReformPlan, RevokeReason};
use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

/// What people are told where the words remove the last admin.
pub const SUCCEEDS: &str = "this device administers from now on, for no other one would";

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
            tracing::warn!(%error, "cannot say that this device is back");
        }
    }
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
        ApiError::new(Problem::NOT_PERMITTED, "this device does not administer the identity");
    Ok(error.hint(match names.is_empty() {
        true => {
            "none does; one that the words restore will: rhizome --dir NEW recovery restore".into()
        }
        false => format!("do it on {}", names.join(" or ")),
    }))
}

/// Whether this device may remove another by its own signature; if not, why it takes the kit.
pub async fn may_remove_alone(
    identity: &Identity,
    device: DeviceId,
) -> Result<Result<(), ApiError>, ApiError> {
    let may = identity.handle.look(move |replica, _| replica.may_remove(clock::tick(), device));
    kit_needed(may.await?, "this device may not remove others")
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
    kit_needed(may.await?, "this device does not administer the identity")
}

/// What a device may not do by its own signature takes the kit: why. `no_admin` says so of one that
/// does not administer the identity. Other refusals are errors.
fn kit_needed(
    may: Result<(), CommandError>,
    no_admin: &str,
) -> Result<Result<(), ApiError>, ApiError> {
    let Err(error) = may else { return Ok(Ok(())) };
    let why = match &error {
        CommandError::NoAdmin => no_admin,
        CommandError::Control { source } => match &**source {
            ControlError::SignaturesNeeded { .. } => {
                "of three or more devices that administer, none may remove another by itself"
            }
            ControlError::Newcomer { .. } => {
                "this device joined less than a day ago, by its clock and the one that let it in"
            }
            ControlError::LastAdmin => "no device would be left to administer the identity",
            ControlError::NotAdmin { .. } => no_admin,
            _ => return Err(AskError::Refused(error).into()),
        },
        _ => return Err(AskError::Refused(error).into()),
    };
    let message = format!("{why}: use the words of the recovery kit");
    Ok(Err(ApiError::new(Problem::NEEDS_KIT, message)))
}
