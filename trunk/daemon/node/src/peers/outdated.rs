//! Which devices need an update, because they speak an older protocol.
//!
//! A pod finds them by dialling. A host dials nobody, and browsers cannot be dialled, so the side
//! that refuses a device records it and reports it to the other devices with its addresses.

use crate::Node;
use crate::identity::Identity;
use crate::peers::addresses::tell_all;
use crate::peers::is_live;
use crate::peers::last_seen::Instead;
use rhizome_identity::{DeviceId, OtherProtocol};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The outdated devices that each peer last reported.
#[derive(Default)]
pub(crate) struct Reports(Mutex<BTreeMap<DeviceId, BTreeSet<DeviceId>>>);

impl Reports {
    /// Replaces the report of `peer`.
    pub(super) fn set(&self, peer: DeviceId, outdated: BTreeSet<DeviceId>) {
        self.lock().insert(peer, outdated);
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<DeviceId, BTreeSet<DeviceId>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Records that `device` proved its key for the server name `name` with an older protocol.
pub async fn note_refused(node: &Node, name: &str, device: DeviceId) {
    let Some(home) = node.by_name(name).filter(|it| !crate::limits::refuses(node, it)) else {
        return;
    };
    let Ok(identity) = node.open(&home) else { return };
    if is_live(&identity, device).await && set(&identity, device, true) {
        tracing::info!(peer = %device.short(), "refused a device that needs an update");
        tell_all(node, &identity);
    }
}

/// Forgets the refusal of a device that has now connected.
pub(super) fn note_connected(node: &Node, identity: &Arc<Identity>, device: DeviceId) {
    if set(identity, device, false) {
        tell_all(node, identity);
    }
}

/// The devices that this one has refused, and not seen since.
pub(super) fn refused(identity: &Identity) -> BTreeSet<DeviceId> {
    let meta = identity.home.meta().unwrap_or_default();
    meta.outdated.iter().filter_map(|id| id.parse().ok()).collect()
}

/// Every device that is outdated by this device's own evidence or a connected peer's.
pub(crate) fn all(identity: &Identity) -> BTreeSet<DeviceId> {
    let mut all = refused(identity);
    let older = Instead::OtherVersion(OtherProtocol::Older);
    all.extend(identity.missed().iter().filter(|it| it.1.instead == older).map(|it| *it.0));
    let connected = Vec::from_iter(identity.links().keys().copied());
    let reports = identity.outdated_reports.lock();
    all.extend(connected.iter().filter_map(|peer| reports.get(peer)).flatten());
    all
}

/// Returns whether that changed the record.
fn set(identity: &Identity, device: DeviceId, is_outdated: bool) -> bool {
    let id = device.to_string();
    if !identity.home.meta().is_ok_and(|meta| meta.outdated.contains(&id) != is_outdated) {
        return false;
    }
    let saved = identity.home.change_meta(|meta| match is_outdated {
        true => drop(meta.outdated.insert(id)),
        false => drop(meta.outdated.remove(&id)),
    });
    saved.inspect_err(|error| tracing::warn!(%error, "cannot save the outdated devices")).is_ok()
}
