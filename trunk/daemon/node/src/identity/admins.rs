//! Keeps an identity administrable: notices when all admins are absent, and promotes a device.

use crate::identity::Identity;
use crate::identity::facts::Facts;
use crate::timing::Timing;
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock::{self, SKEW_MS_MAX};
use rhizome_identity::{
    AddDevice, Author, Capability, CertificateBody, ControlBody, ControlRecord, DeviceCertificate,
    DeviceId, RecoveryKit,
};
use rhizome_replica::{Access, Command, CommandError, Replica};

/// The admins, if none has shown any activity for [`Timing::absent_admin`].
///
/// # Errors
///
/// Fails if the replica is closed.
pub async fn all_absent(
    identity: &Identity,
    facts: &Facts,
) -> Result<Option<Vec<DeviceId>>, ApiError> {
    let admins = identity.handle.look(|it, _| Vec::from_iter(it.control().state().admins()));
    let (admins, now_ms) = (admins.await?, clock::now_ms());
    let limit = Timing::get().absent_admin.as_millis();
    let is_recent =
        move |ms: u64| ms <= now_ms + SKEW_MS_MAX && u128::from(now_ms.saturating_sub(ms)) <= limit;
    let is_seen =
        |admin: &DeviceId| *admin == facts.me || facts.there_ms(admin).is_some_and(is_recent);
    if facts.removed.is_some() || admins.iter().any(is_seen) {
        return Ok(None);
    }
    let look = identity.handle.look(move |replica, access| {
        let is_active = activity_ms(replica, access, &admins).into_iter().any(is_recent);
        (!is_active).then_some(admins)
    });
    Ok(look.await?)
}

/// When the admins enrolled a device or last wrote. Devices that take turns never see each other.
fn activity_ms(replica: &Replica, access: &Access, admins: &[DeviceId]) -> Vec<u64> {
    let enrolled = replica.control().state().devices().map(|(_, it)| it.admitted.clock);
    let logs = replica.status().logs.into_iter().filter(|it| admins.contains(&it.log.author));
    let written = logs.filter_map(|it| replica.payload(access, &it.log, it.held).ok()?);
    enrolled.chain(written.map(|payload| payload.hlc.0)).map(|clock| clock >> 16).collect()
}

/// Whether `device` is an admin.
///
/// # Errors
///
/// Fails if the replica is closed.
pub async fn is_admin(identity: &Identity, device: DeviceId) -> Result<bool, ApiError> {
    let look =
        identity.handle.look(move |it, _| it.control().state().may(&device, Capability::Admin));
    Ok(look.await?)
}

/// Makes `device` an admin, signed by the recovery kit or else by this device. The promotion is
/// tentative until [`is_confirmed`].
///
/// # Errors
///
/// Fails if the kit belongs to another identity, the signer lacks the authority, or `device` is not
/// a live device with keys.
pub async fn promote(
    identity: &Identity,
    device: DeviceId,
    kit: Option<RecoveryKit>,
) -> Result<(), ApiError> {
    let signed = identity.handle.look(move |replica, _| promotion(replica, device, kit.as_ref()));
    let signed = signed.await?.map_err(|it| ApiError::from_error(Problem::NOT_PERMITTED, &it))?;
    if let Some(record) = signed {
        identity.handle.command(Command::Take(Box::new(record))).await?;
    }
    match is_admin(identity, device).await? {
        true => Ok(()),
        false => Err(ApiError::new(Problem::ABORTED, "a concurrent change overrode the promotion")),
    }
}

/// Waits briefly until the voters have confirmed that `device` is an admin, and returns whether
/// they have. Until then, a concurrent control record can override the promotion.
pub async fn is_confirmed(identity: &Identity, device: DeviceId) -> bool {
    let is_committed =
        move |it: &Replica| it.control().committed_state().may(&device, Capability::Admin);
    let waited =
        tokio::time::timeout(Timing::get().lost_voter, identity.handle.until(is_committed));
    matches!(waited.await, Ok(Ok(())))
}

/// The record with the device's next certificate. `None` if it is an admin already.
fn promotion(
    replica: &Replica,
    device: DeviceId,
    kit: Option<&RecoveryKit>,
) -> Result<Option<ControlRecord>, CommandError> {
    let (control, now_ms) = (replica.control(), clock::now_ms());
    let (author, keys) = match kit {
        Some(kit) if kit.root().public() != control.state().root() => {
            return Err(CommandError::OtherKit);
        }
        Some(kit) => (Author::Recovery, kit.recovery()),
        None => (Author::Device(replica.device()), replica.keys().signing().clone()),
    };
    let known = control.state().device(&device).filter(|it| it.is_live() && it.holds_keys());
    let before = &known.ok_or(CommandError::Removed)?.certificate;
    let serial = before.body().serial.saturating_add(1);
    let mut body = CertificateBody { serial, made_ms: now_ms, ..before.body().clone() };
    if !body.capabilities.insert(Capability::Admin) {
        return Ok(None);
    }
    let certificate = DeviceCertificate::issue(body, before.acceptance(), author, &keys)
        .map_err(|error| CommandError::Certificate { what: error.to_string() })?;
    let body = ControlBody::AddDevice(AddDevice { certificate, wraps: Vec::new() });
    Ok(Some(control.draft(author, now_ms << 16, Some(replica.applied()), body).sign(&keys)))
}
