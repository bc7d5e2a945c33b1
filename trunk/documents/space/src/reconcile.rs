//! Reconciles one device's replica of a space with the keyring and the identity's devices.
//!
//! The caller performs one step and plans again. Every step can be repeated after a crash.

use crate::keyring::Entry;
use crate::{Intent, derive_keys};
use rhizome_identity::{
    ControlBody, ControlLog, ControlRecord, ControlState, DeviceId, DeviceKeys, DeviceKind,
    MEMBER_DEVICES_MAX, MemberId, PublicKeys, RevokeReason, SealingPublic, SigningKeys, SpaceState,
};
use rhizome_replica::Tick;
use std::collections::BTreeSet;

/// How long the rekey after a sign-out may wait: the default lifetime of an invite.
const REKEY_DELAY_MS_MAX: u64 = 7 * 24 * 60 * 60 * 1000;

/// After so many requests in a day, such a rekey leaves the remaining ones to enrollments.
const SPARE_REQUESTS: u32 = 8;

/// The member's own identity, as this device knows it.
#[derive(Clone)]
pub struct Person {
    /// This device's key in the identity.
    pub signing: SigningKeys,
    /// The kind of this device.
    pub kind: DeviceKind,
    /// The identity's cloud peers.
    pub hosts: Vec<DeviceId>,
    pub(crate) devices: BTreeSet<DeviceId>,
    pub(crate) recovery: SealingPublic,
    pub(crate) epoch: String,
    /// The earlier epochs since which only browsers that signed out have been removed, recently.
    pub(crate) signed_out_epochs: Vec<String>,
    pub(crate) defers_rekey: bool,
}

impl Person {
    /// Reads the identity's control state. Returns `None` unless this device is live in it.
    #[must_use]
    pub fn of(identity: &ControlState, signing: &SigningKeys) -> Option<Self> {
        let own = identity.device(&signing.device_id()).filter(|own| own.is_live())?;
        let live = |trusted| {
            let all = identity.devices();
            all.filter(move |(_, one)| one.is_live() && one.holds_keys() == trusted)
                .map(|(id, _)| id)
        };
        Some(Self {
            signing: signing.clone(),
            kind: own.certificate.body().kind,
            hosts: live(false).collect(),
            devices: live(true).collect(),
            recovery: identity.recovery_seal(),
            epoch: identity.epoch().id.record.to_string(),
            signed_out_epochs: Vec::new(),
            defers_rekey: false,
        })
    }

    /// Takes the reasons for the identity's latest key rotations into account.
    #[must_use]
    pub fn with_sign_outs(mut self, identity: &ControlLog, now_ms: u64) -> Self {
        let state = identity.state();
        for (epoch, before) in state.epochs().rev().zip(state.epochs().rev().skip(1)) {
            let Some(record) = identity.record(&epoch.id.record) else { break };
            let ControlBody::RevokeDevice(removal) = record.body() else { break };
            let kind = state.device(&removal.device).map(|it| it.certificate.body().kind);
            if (removal.reason, kind) != (RevokeReason::Retired, Some(DeviceKind::Browser))
                || now_ms.abs_diff(record.clock() >> 16) > REKEY_DELAY_MS_MAX
            {
                break;
            }
            self.signed_out_epochs.push(before.id.record.to_string());
        }
        self
    }

    /// Takes this device's connections within the identity into account.
    ///
    /// A browser that reaches none of its devices replaces no member key. After a change of
    /// provider it can still reach a space, but may never deliver the new key to the keyring.
    #[must_use]
    pub fn with_connections(self, connected: &[DeviceId]) -> Self {
        let is_live = |id: &DeviceId| self.hosts.contains(id) || self.devices.contains(id);
        let is_isolated = !self.hosts.is_empty() && !connected.iter().any(is_live);
        Self { defers_rekey: self.kind == DeviceKind::Browser && is_isolated, ..self }
    }
}

/// The next thing to do for a membership.
pub enum Step {
    /// Petition [`Intent::Enroll`] with each of [`Entry::keys`] until one is accepted.
    Enroll {
        /// Whether the device needs new keys. If not, only its control log is incomplete.
        new_keys: bool,
    },
    /// Save this entry.
    Save(Box<Entry>),
    /// Submit a rekey with this credential: an owner to its own replica, others by petition.
    Rekey(Box<(DeviceKeys, Intent)>),
}

/// Plans the next step. `local` is the control state of this device's replica and its device id.
#[must_use]
pub fn plan(
    person: &Person,
    entry: &Entry,
    local: Option<(&ControlState, DeviceId)>,
    tick: Tick,
) -> Option<Step> {
    let Some((state, device)) = local else { return Some(Step::Enroll { new_keys: true }) };
    let member = state.space()?.member(&entry.member());
    if member.is_some_and(|member| member.removed) {
        return None;
    }
    if !state.is_live(&device) || state.member_of(&device) != Some(entry.member()) {
        return Some(Step::Enroll { new_keys: state.device(&device).is_some() });
    }
    let mut changed = entry.clone();
    changed.register(person, device);
    if changed != *entry {
        return Some(Step::Save(Box::new(changed)));
    }
    // Without the current key, the keyring is behind or a thief has replaced the key.
    let current = entry.key(&member?.key.signing)?;
    let is_fresh = entry.fresh_keys(person).any(|key| key.device_id() == current.device_id());
    let may_wait = entry.is_known_to_signed_out(person, &current.device_id())
        && is_rekey_costly(state.space()?, entry.member(), tick.now_ms);
    if is_fresh || may_wait || person.defers_rekey {
        return None;
    }
    let Some(new) = entry.fresh_keys(person).next() else {
        changed.add_key(person, &derive_keys(&tick.entropy, "member"), tick.now_ms);
        return Some(Step::Save(Box::new(changed)));
    };
    let intent = Intent::Rekey { new: PublicKeys::of(&new), keep: entry.trusted_devices(person) };
    Some(Step::Rekey(Box::new((current, intent))))
}

/// Whether `device` has been enrolled and then removed.
#[must_use]
pub fn is_cut_off(state: &ControlState, device: &DeviceId) -> bool {
    state.device(device).is_some_and(|known| !known.is_live())
}

/// Whether the voter may have cut off `device` on a branch that loses in the device's own `log`.
///
/// Only the order overrules the fork rule, and the voter sends none to a device that it has cut
/// off. A pending removal or reform excludes this case, because enrolling again would discard it.
#[must_use]
pub fn may_be_cut_off(log: &ControlLog, device: &DeviceId) -> bool {
    let cuts_off = |record: &ControlRecord| {
        log.state_after(&record.cid()).is_some_and(|state| is_cut_off(state, device))
    };
    let must_survive = |record: &ControlRecord| {
        record.body().revocations() > 0 || matches!(record.body(), ControlBody::Reform(_))
    };
    log.state().is_live(device)
        && log.side_records().into_iter().any(cuts_off)
        && !log.iter_from(log.committed_state().height() + 1).any(must_survive)
}

/// Whether a rekey would close an open invite, or use a request that a sign-in may need.
fn is_rekey_costly(space: &SpaceState, id: MemberId, now_ms: u64) -> bool {
    let Some(member) = space.member(&id) else { return false };
    let mut open = space.invites().filter(|it| it.is_open() && it.expires_ms > now_ms);
    member.requests_on(now_ms) >= SPARE_REQUESTS
        || open.any(|it| it.by == id || Some(it.key.signing) == member.invite)
}

/// Plans a rekey that makes room for one more device of a member who has the maximum.
///
/// It cuts off the devices that have left the identity or, if there are none, the first of the
/// `idle` ones that is in the space. That device enrolls again if it returns. Save the returned
/// entry first, because it has the new key.
#[must_use]
pub fn plan_eviction(
    person: &Person,
    entry: &Entry,
    space: &SpaceState,
    idle: &[DeviceId],
    now_ms: u64,
) -> Option<(Entry, Intent)> {
    let live: Vec<DeviceId> = space.devices_of(entry.member()).collect();
    if live.len() < MEMBER_DEVICES_MAX || person.defers_rekey {
        return None;
    }
    let (mut holders, mut idle) = (person.devices.clone(), idle.iter());
    let keep = loop {
        let mut keep = entry.devices_of(&holders);
        keep.retain(|device| live.contains(device));
        if keep.len() < MEMBER_DEVICES_MAX {
            break keep;
        }
        holders.remove(idle.next()?);
    };
    // Derived, so that repeating a failed attempt adds no further key.
    let current = space.member(&entry.member())?.key.signing;
    let new = derive_keys(&person.signing.secret(), &format!("member {current} {}", person.epoch));
    let mut changed = entry.clone();
    if entry.key(&new.device_id()).is_none() {
        changed.add_key(person, &new, now_ms);
    }
    Some((changed, Intent::Rekey { new: PublicKeys::of(&new), keep }))
}
