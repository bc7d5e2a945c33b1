//! Retiring a browser that has signed out.
//!
//! The rules of the control log rarely let a browser remove itself, and it would know the keys that
//! its own removal creates. It therefore leaves a signed notice in the keyring, and the next admin
//! removes it. See `docs/decision/devices.md`.

use crate::KEYRING_APP;
use crate::keyring::from_hex;
use data_encoding::HEXLOWER;
use rhizome_api::ApiError;
use rhizome_api::data::Merge;
use rhizome_block::SharedSort;
use rhizome_doc::{Documents, Mutation};
use rhizome_identity::{Capability, DeviceId, DeviceKind, Signature, SigningKeys, verify};
use rhizome_log::Index;
use rhizome_replica::{Command, Replica, RevokeReason, Tick};
use serde_json::json;

const SIGN_DOMAIN: &str = "sign out";

/// The write to [`KEYRING_APP`] with which a device asks to be removed.
///
/// # Errors
///
/// Fails if the notice is not a valid document.
pub fn notice(signing: &SigningKeys) -> Result<Mutation, ApiError> {
    let device = signing.device_id();
    let signature = HEXLOWER.encode(&signing.sign(SIGN_DOMAIN, &device.0).0);
    rhizome_request::set(&path(&device), &json!({ "signature": signature }), &Merge::All(false))
}

/// The write that takes a notice back, because the device was not erased after all.
///
/// # Errors
///
/// Fails if the notice has no valid path.
pub fn withdrawal(device: &DeviceId) -> Result<Mutation, ApiError> {
    rhizome_request::delete(&path(device))
}

/// Whether the keyring has a notice that `device` itself signed.
#[must_use]
pub fn has_signed_out(index: &dyn Index, device: &DeviceId) -> bool {
    let verified = || {
        let path = rhizome_request::document(&path(device)).ok()?;
        let notice = Documents::new(KEYRING_APP).get(index, &path).ok()??;
        let signature =
            from_hex(rhizome_request::fields_json(&notice.fields)["signature"].as_str()?)?;
        verify(&device.0, SIGN_DOMAIN, &device.0, &Signature(signature)).ok()
    };
    verified().is_some()
}

/// The identity's other live browsers, least recently active first, and whether each is connected
/// to this device or to one of its peers.
#[must_use]
pub fn other_browsers(replica: &Replica) -> Vec<(DeviceId, bool)> {
    let (state, relayed) = (replica.control().state(), replica.relayed());
    let mut all = Vec::new();
    for (id, device) in state.devices().filter(|(id, it)| it.is_live() && *id != replica.device()) {
        if device.certificate.body().kind == DeviceKind::Browser {
            all.push((id, replica.is_peer_ready(&id) || relayed.contains_key(&id)));
        }
    }
    all.shared_sort_by_key(|(id, _)| {
        state.device(id).map(|it| (!it.dormant, replica.last_sealed_by(id), it.admitted.clock))
    });
    all
}

/// What this device can do about a signed-out one without the kit: remove it, or else stop waiting
/// for it. `None` if neither is possible, or a record would fork the control log now.
#[must_use]
pub fn retirement(replica: &Replica, tick: Tick, device: DeviceId) -> Option<Command> {
    let (control, state) = (replica.control(), replica.control().state());
    if !state.may(&replica.device(), Capability::Admin)
        || !replica.is_current()
        || control.head() != control.committed_head()
        || state.voters().contains(&device)
    {
        return None;
    }
    if replica.may_remove(tick, device).is_ok() {
        return Some(Command::Revoke { device, reason: RevokeReason::Retired });
    }
    (!state.device(&device)?.dormant).then_some(Command::Dormant { device, dormant: true })
}

fn path(device: &DeviceId) -> String {
    format!("signed-out/{device}")
}
