//! Placeholder members, through which a stranded device enters the control log as removed.
//!
//! An owner writes an invite, a join and a departure in one batch, with throwaway keys and empty
//! wraps. Every release that has spaces accepts these records. See `docs/format/space.md`.

use crate::{Batch, CommandError, Membership, Order, ReplicaKeys, Tick};
use rhizome_identity::{
    Author, ControlBody, ControlRecord, ControlState, DeviceCertificate, DeviceKeys, MemberId,
    PublicKeys, RequestBody, Role, SealingPublic, SpaceChange, SpaceRequest, SpaceRule, SpaceState,
    Wrap,
};
use rhizome_seal::keyed_hash;
use std::sync::Arc;

/// Whether an invite key is a placeholder's: both halves have the same bytes.
pub(super) fn is_invite(key: &PublicKeys) -> bool {
    key.signing.0 == key.sealing.0
}

/// Empties the wraps for placeholders' devices. Such a device is live only while a crash, a fork or
/// a hostile relay has separated the join from the departure.
pub(crate) fn withhold_secret(state: &ControlState, wraps: &mut [Wrap]) {
    let Some(space) = state.space() else { return };
    for device in unfinished(space).flat_map(|member| space.devices_of(member)) {
        let key = state.device(&device).and_then(|known| known.certificate.body().sealing);
        wraps.iter_mut().filter(|it| Some(it.recipient) == key).for_each(|it| it.bytes.clear());
    }
}

/// The placeholders that have joined and not left.
fn unfinished(space: &SpaceState) -> impl Iterator<Item = MemberId> {
    space
        .members()
        .filter(|(_, member)| !member.removed)
        .filter_map(|(id, member)| is_invite(&space.invite(&member.invite?)?.key).then_some(id))
}

/// The records that add and remove the device of a `lost` request. Fails unless all are valid.
pub(super) fn records(
    control: &rhizome_identity::ControlLog,
    keys: &ReplicaKeys,
    applied: rhizome_log::ChainPosition,
    tick: Tick,
    lost: &SpaceRequest,
    name_sealed: Vec<u8>,
) -> Result<Vec<ControlRecord>, CommandError> {
    let (mut trial, mut records) = (control.clone(), Vec::new());
    let (author, seen) = (Author::Device(keys.device()), Some(applied));
    let certificate = lost.device().ok_or(SpaceRule::Malformed)?;
    for change in changes(control.state(), tick, certificate, name_sealed)? {
        let draft = trial.draft(author, tick.now_ms << 16, seen, ControlBody::Space(change));
        let record = draft.sign(keys.signing());
        let inserted = trial.insert(record.clone());
        inserted.map_err(|source| CommandError::Control { source: Arc::new(source) })?;
        records.push(record);
    }
    Ok(records)
}

fn changes(
    state: &ControlState,
    tick: Tick,
    lost: &DeviceCertificate,
    name_sealed: Vec<u8>,
) -> Result<[SpaceChange; 3], CommandError> {
    let seed = keyed_hash(&tick.entropy, "rhizome placeholder v1", &lost.device().0);
    let [invite, member, rescue] = [0, 1, 2].map(|index| throwaway_keys(&seed, index));
    let issuer = Author::Device(member.device_id());
    let device =
        DeviceCertificate::issue(lost.body().clone(), lost.acceptance(), issuer, &member.signing)
            .map_err(|error| CommandError::Certificate { what: error.to_string() })?;
    let empty_wraps = |keys: &[SealingPublic]| -> Vec<Wrap> {
        keys.iter().map(|key| Wrap { recipient: *key, bytes: Vec::new() }).collect()
    };
    let request = |body, wraps, signer: &DeviceKeys| {
        let (space, epoch) = (state.identity(), state.epoch().id);
        SpaceChange::Request(SpaceRequest::sign(space, body, epoch, wraps, &signer.signing).into())
    };
    let marker = SealingPublic(invite.device_id().0);
    let (key, rescue) = (PublicKeys::of(&member), PublicKeys::of(&rescue));
    let joined = [key.sealing, rescue.sealing, lost.body().sealing.ok_or(SpaceRule::Malformed)?];
    let join = RequestBody::Join { key, rescue, name_sealed, device };
    Ok([
        SpaceChange::Invite {
            key: PublicKeys { signing: invite.device_id(), sealing: marker },
            role: Role::Writer,
            uses: 1,
            expires_ms: tick.now_ms + 1,
            wraps: empty_wraps(&[marker]),
        },
        request(join, empty_wraps(&joined), &invite),
        request(RequestBody::Leave, Vec::new(), &member),
    ])
}

fn throwaway_keys(seed: &[u8; 32], index: u8) -> DeviceKeys {
    let halves = [0, 1].map(|half| keyed_hash(seed, "rhizome placeholder key v1", &[index, half]));
    DeviceKeys::from_bytes(halves.as_flattened().try_into().expect("two hashes are 64 bytes"))
}

impl Membership {
    /// Removes placeholders whose departure is missing: all if on duty, or else this device's.
    pub(crate) fn remove_placeholders(
        &mut self,
        keys: &mut ReplicaKeys,
        order: &mut Order,
        batch: &mut Batch,
        tick: Tick,
        is_on_duty: bool,
    ) {
        let state = self.control.state();
        let Some(space) = state.space() else { return };
        let is_own = |member: &MemberId| {
            let mut devices = space.devices_of(*member).filter_map(|id| state.device(&id));
            devices.any(|device| self.admitter_of(device) == Some(self.device()))
        };
        let due: Vec<_> = unfinished(space).filter(|it| is_on_duty || is_own(it)).collect();
        for member in due {
            let removal = self.member_removal(keys, self.next_tick(tick), member, Vec::new());
            self.append_record(keys, order, batch, tick, removal.map(ControlBody::Space));
        }
    }
}
