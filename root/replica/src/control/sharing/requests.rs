//! Founds spaces and builds requests. This needs keys and a control state, but no replica.

use crate::control::command::capabilities;
use crate::keys::{seal_name, wrap_all};
use crate::{CommandError, FOLD_VERSION, ReplicaKeys, Tick};
use rhizome_identity::{
    Acceptance, Author, CertificateBody, CertificateError, ControlBody, ControlLog, ControlRecord,
    ControlState, DeviceCertificate, DeviceId, DeviceKeys, DeviceKind, Genesis, GenesisError,
    NewSpace, PublicKeys, RequestBody, SealingPublic, SigningPublic, SpaceChange, SpaceRequest,
    SpaceRule,
};
use rhizome_seal::{EpochSecret, Secret, keyed_hash};

/// A device that enters a space.
#[derive(Clone, Copy, Debug)]
pub struct NewDevice<'a> {
    /// Keys that it uses only in this space.
    pub keys: &'a DeviceKeys,
    /// Any kind except a cloud peer.
    pub kind: DeviceKind,
    /// Its name, visible to all members.
    pub name: &'a str,
}

/// A person who enters a space.
#[derive(Clone, Copy, Debug)]
pub struct NewMember<'a> {
    /// The member key.
    pub keys: &'a DeviceKeys,
    /// The rescue key.
    pub rescue: PublicKeys,
    /// The name, visible to all members.
    pub name: &'a str,
}

/// Founds a space with `owner` as its only member and `device` as its voter.
///
/// # Errors
///
/// Fails if keys are invalid or repeated, or a name is too long.
pub fn found_space(
    name: &str,
    owner: &NewMember<'_>,
    device: &NewDevice<'_>,
    tick: Tick,
) -> Result<Genesis, GenesisError> {
    let draw = |context: &str| keyed_hash(&tick.entropy, context, &[]);
    let secret = EpochSecret::from_bytes(draw("rhizome first epoch v1"));
    let fixed = Secret::from_bytes(draw("rhizome fixed secret v1"));
    let root = owner.keys.signing.public();
    let epoch_wraps = wrap_all(&root, &secret, &fixed, recipients(owner, device), &tick.entropy);
    Genesis::found_space(NewSpace {
        name_sealed: seal_name(&secret, name, &draw("rhizome space name v1")),
        owner: owner.keys,
        owner_name_sealed: member_name(owner, &secret, tick),
        rescue: owner.rescue,
        device: certify(device, root, (Author::Root, owner.keys), &secret, tick)
            .map_err(|source| GenesisError::Certificate { source })?,
        fold: FOLD_VERSION,
        epoch_wraps: epoch_wraps.ok_or(GenesisError::Wraps)?,
        salt: draw("rhizome salt v1"),
    })
}

/// Builds the request to join with an invite key.
///
/// # Errors
///
/// Fails if the invite is unknown, used or closed. The voter checks expiry, by its own clock.
pub fn join_request(
    state: &ControlState,
    invite: &DeviceKeys,
    member: &NewMember<'_>,
    device: &NewDevice<'_>,
    tick: Tick,
) -> Result<SpaceRequest, CommandError> {
    let signer = Signer::open(state, invite, tick)?;
    let body = RequestBody::Join {
        key: PublicKeys::of(member.keys),
        rescue: member.rescue,
        name_sealed: member_name(member, &signer.secret, tick),
        device: signer.certify(device, member.keys)?,
    };
    signer.sign(body, &recipients(member, device))
}

/// Builds the request to add a device with the member key.
///
/// # Errors
///
/// Fails if the key is no longer valid or cannot decrypt the space.
pub fn enroll_request(
    state: &ControlState,
    member: &DeviceKeys,
    device: &NewDevice<'_>,
    tick: Tick,
) -> Result<SpaceRequest, CommandError> {
    let signer = Signer::open(state, member, tick)?;
    let body = RequestBody::Enroll { device: signer.certify(device, member)? };
    signer.sign(body, &[device.keys.sealing_public()])
}

/// Builds the request to replace the member key and cut off all devices except `keep`.
///
/// # Errors
///
/// Fails if `keys`, the member key or rescue key, is no longer valid or cannot decrypt the space.
pub fn rekey_request(
    state: &ControlState,
    keys: &DeviceKeys,
    new: PublicKeys,
    keep: Vec<DeviceId>,
    tick: Tick,
) -> Result<SpaceRequest, CommandError> {
    Signer::open(state, keys, tick)?.sign(RequestBody::Rekey { key: new, keep }, &[new.sealing])
}

/// Builds the request to leave the space.
///
/// # Errors
///
/// Fails if `keys`, the member key or rescue key, is no longer valid.
pub fn leave_request(
    state: &ControlState,
    keys: &DeviceKeys,
) -> Result<SpaceRequest, CommandError> {
    state.space().ok_or(SpaceRule::NotASpace)?.check_key(&keys.device_id(), 0)?;
    let (space, epoch) = (state.identity(), state.epoch().id);
    Ok(SpaceRequest::sign(space, RequestBody::Leave, epoch, Vec::new(), &keys.signing))
}

/// Records an owner's request without the voter. `keys` must have signed the request.
#[must_use]
pub fn self_signed_record(
    control: &ControlLog,
    request: SpaceRequest,
    keys: &DeviceKeys,
    now_ms: u64,
) -> ControlRecord {
    let body = ControlBody::Space(SpaceChange::Request(Box::new(request)));
    control.draft(Author::Device(keys.device_id()), now_ms << 16, None, body).sign(&keys.signing)
}

/// An invite, member or rescue key, with the secrets that it unwraps.
struct Signer<'a> {
    state: &'a ControlState,
    keys: ReplicaKeys,
    secret: EpochSecret,
    tick: Tick,
}

impl<'a> Signer<'a> {
    fn open(state: &'a ControlState, keys: &DeviceKeys, tick: Tick) -> Result<Self, CommandError> {
        state.space().ok_or(SpaceRule::NotASpace)?.check_key(&keys.device_id(), 0)?;
        let mut keys = ReplicaKeys::trusted(state.root(), keys.clone());
        keys.learn(state);
        // Falls back to an earlier epoch, so a thief cannot block a rescue with invalid wraps.
        let secret = keys.newest_secret().ok_or(CommandError::NewerKeys)?.clone();
        Ok(Self { state, keys, secret, tick })
    }

    fn certify(
        &self,
        device: &NewDevice<'_>,
        member: &DeviceKeys,
    ) -> Result<DeviceCertificate, CommandError> {
        let issuer = (Author::Device(member.device_id()), member);
        certify(device, self.state.root(), issuer, &self.secret, self.tick)
            .map_err(|error| CommandError::Certificate { what: error.to_string() })
    }

    fn sign(&self, body: RequestBody, to: &[SealingPublic]) -> Result<SpaceRequest, CommandError> {
        let wraps = self.keys.wrap(&self.secret, to.iter().copied(), &self.tick.entropy);
        let wraps = wraps.ok_or(SpaceRule::Malformed)?;
        let (space, epoch) = (self.state.identity(), self.state.epoch().id);
        Ok(SpaceRequest::sign(space, body, epoch, wraps, self.keys.signing()))
    }
}

fn recipients(member: &NewMember<'_>, device: &NewDevice<'_>) -> [SealingPublic; 3] {
    [member.keys.sealing_public(), member.rescue.sealing, device.keys.sealing_public()]
}

fn member_name(member: &NewMember<'_>, secret: &EpochSecret, tick: Tick) -> Vec<u8> {
    // The device name uses the same key, so this one needs another nonce.
    seal_name(secret, member.name, &keyed_hash(&tick.entropy, "rhizome member name v1", &[]))
}

fn certify(
    device: &NewDevice<'_>,
    root: SigningPublic,
    (by, issuer): (Author, &DeviceKeys),
    secret: &EpochSecret,
    tick: Tick,
) -> Result<DeviceCertificate, CertificateError> {
    let acceptance = Acceptance::of(device.keys, root, device.kind);
    let body = CertificateBody {
        root,
        signing: acceptance.signing,
        sealing: acceptance.sealing,
        name_sealed: seal_name(secret, device.name, &tick.entropy),
        kind: device.kind,
        // The format requires capabilities, but the member's role overrides them.
        capabilities: capabilities(device.kind, false),
        serial: 1,
        made_ms: tick.now_ms,
    };
    DeviceCertificate::issue(body, acceptance.sign(&device.keys.signing), by, &issuer.signing)
}
