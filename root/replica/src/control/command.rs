//! Changes of the identity that a person or the pod asks for.

use crate::control::reissue::EPOCHS_ALONG_MAX;
use crate::control::sharing::placeholder::withhold_secret;
use crate::{
    Access, Batch, Membership, Order, Peers, ReformPlan, Release, ReplicaError, ReplicaKeys,
    Source, SpaceCommand, Tick,
};
use rhizome_block::{Cid, Gather};
use rhizome_cluster::VoterPolicy;
use rhizome_identity::{
    ADMINS_GUARDED, Acceptance, AddDevice, Adopt, Author, Capability, CertificateBody, ControlBody,
    ControlError, ControlRecord, DeviceCertificate, DeviceId, DeviceKind, EpochChange, EpochId,
    RecoveryKit, SealingPublic, Signature,
};
use rhizome_log::EventError;
use rhizome_seal::EpochSecret;
use std::collections::BTreeSet;
use std::sync::Arc;

pub use rhizome_identity::RevokeReason;

/// While an identity has fewer admin pods than this, a newly linked one becomes admin: losing
/// one device must not lose the power to remove it. From three on, changing an admin needs two.
const ADMINS_WANTED: usize = 2;

/// A change of the identity.
#[derive(Clone, Debug, PartialEq)]
pub enum Command {
    /// Let a device in that accepted with its own signature.
    Admit {
        /// What it accepted.
        acceptance: Acceptance,
        /// Its signature.
        signature: Signature,
        /// Its name.
        name: String,
    },
    /// Remove a device and change the keys.
    Revoke {
        /// The device.
        device: DeviceId,
        /// Why.
        reason: RevokeReason,
    },
    /// Give a device another name, which every device shows.
    Rename {
        /// The device.
        device: DeviceId,
        /// Its name from now on.
        name: String,
    },
    /// Change the keys.
    Rotate,
    /// Choose voters for the devices that are present, if others than now would be better.
    PlanVoters {
        /// Devices heard from recently.
        present: BTreeSet<DeviceId>,
        /// Hosts that have no room for what is to be ordered. They can hand their vote over.
        full: BTreeSet<DeviceId>,
        /// Hosts that have not said yet whether they are full. Those that vote keep their vote; no
        /// other gets one that would be taken back a moment later.
        unheard: BTreeSet<DeviceId>,
        /// What the person prefers.
        policy: VoterPolicy,
    },
    /// The voters are lost for good: begin the next generation without them.
    Reform(ReformPlan),
    /// Graft another identity of this person onto this one, with all its logs.
    Adopt(Box<Adopt>),
    /// Change the members, invites or voter of a space.
    Space(SpaceCommand),
    /// Count a device as absent for long, or as back: it does not vote, and nobody waits for what
    /// it has not seen or sealed. A removed device is given up that way
    /// ([`crate::Replica::holding_up`]).
    Dormant {
        /// Which.
        device: DeviceId,
        /// Whether it is absent from here on.
        dormant: bool,
    },
    /// Evict file sets, or change whether they are fetched on demand.
    Cache(Box<crate::CacheChange>),
    /// Store blocks whose manifest comes later. This device has just encrypted them and computed
    /// their CIDs, so they are not hashed again.
    KeepEncrypted(Vec<rhizome_block::Block>),
    /// Say what the state is, at the next place at which everything held has taken effect.
    Seal,
    /// Sign a release. The engine has checked that nothing refers to its sets.
    Release(Box<Release>),
    /// Forget sets and blocks on this replica only.
    Discard(Box<crate::Discard>),
    /// Take a control record that somebody else signed (the recovery kit, say).
    Take(Box<ControlRecord>),
}

/// What a command did.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Outcome {
    /// A control record now says so.
    Recorded {
        /// The record.
        record: Cid,
    },
    /// A set of blocks is whole and durable.
    Pinned {
        /// Its manifest.
        manifest: Cid,
    },
    /// A repair ended.
    Repaired {
        /// Who had a good copy of each that was lost, in their order.
        from: Vec<Option<Source>>,
    },
    /// There was nothing to do.
    Unchanged,
}

/// Why a write or command was refused.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CommandError {
    /// This device holds no keys.
    #[error("cannot write: this device only stores encrypted data and has no keys")]
    NoKeys,
    /// This device belongs to a reader of a space.
    #[error("cannot write: this member has the reader role in the space")]
    ReadOnly,
    /// The keys that count are of a change that this device was not there for.
    #[error(
        "this device does not have the current keys yet; connect another device or use the \
         recovery kit"
    )]
    NewerKeys,
    /// This device was removed from the identity.
    #[error("this device was removed from the identity")]
    Removed,
    /// Nothing here lets this device in: the record that did is damaged, or lost to another.
    #[error("the control record that enrolled this device is missing")]
    NotAdmitted,
    /// The identity was changed by a later version of this program.
    #[error("the identity was changed by a newer version of Rhizome")]
    Outdated,
    /// Records of the control log went bad on this disk, and others follow on them.
    #[error("a membership record is damaged on this disk; connect another device to repair it")]
    Gaps,
    /// A reform goes on from before the checkpoint at which this journal begins.
    #[error("a reform is based on history that this device has already pruned")]
    Overrules,
    /// A space's replica has just received a reform, and must roll back before it starts another.
    #[error("cannot reform while this device applies another reform; retry the operation")]
    RollbackPending,
    /// This device may not administer.
    #[error("cannot change the identity's devices: this device is not an admin")]
    NoAdmin,
    /// The recovery kit is of another identity.
    #[error("the recovery kit belongs to another identity")]
    OtherKit,
    /// Events to be written again are not set aside any more, or do not open here.
    #[error(
        "cannot restore events: they are no longer quarantined, or this device cannot decrypt them"
    )]
    NotQuarantined,
    /// The event could not be made.
    #[error("write is too large for one event")]
    Event {
        /// Why.
        source: Arc<EventError>,
    },
    /// The rules of the control log forbid it.
    #[error("{}", control_message(source))]
    Control {
        /// Which rule.
        source: Arc<ControlError>,
    },
    /// The certificate could not be made.
    #[error("invalid certificate: {what}")]
    Certificate {
        /// What is wrong with it.
        what: String,
    },
    /// Rows of the index could not be read.
    #[error("cannot read the index: {what}")]
    Unreadable {
        /// Why.
        what: String,
    },
    /// This replica holds something already.
    #[error("cannot bootstrap from a checkpoint: the replica is not empty")]
    NotEmpty,
    /// The first blocks of a set went with the history, before its last ones came.
    #[error("history was pruned while the blocks were being stored; retry the operation")]
    BlocksDropped,
    /// More blocks than a manifest may list.
    #[error("manifest is too large: {blocks} blocks, or their app names, exceed the limit")]
    TooManyBlocks {
        /// How many.
        blocks: usize,
    },
}

impl PartialEq for CommandError {
    fn eq(&self, other: &Self) -> bool {
        self.to_string() == other.to_string()
    }
}

impl Membership {
    /// Checks that this device is an admin and knows every committed control record.
    pub(crate) fn check_admin(
        &self,
        order: &Order,
        peers: &Peers,
        access: &Access,
    ) -> Result<(), CommandError> {
        if !self.control.state().may(&self.device(), Capability::Admin) {
            return Err(CommandError::NoAdmin);
        }
        self.check_log_complete(order, peers, access)
    }

    /// Checks that this device holds and understands every committed control record.
    pub(crate) fn check_log_complete(
        &self,
        order: &Order,
        peers: &Peers,
        access: &Access,
    ) -> Result<(), CommandError> {
        if self.is_overtaken(order, access).map_err(|error| unreadable(&error))? {
            return Err(CommandError::Outdated);
        }
        if self.has_gaps(order, peers) { Err(CommandError::Gaps) } else { Ok(()) }
    }

    /// Whether a device of this kind becomes an admin when it is linked. Only the recovery kit
    /// makes a browser an admin, and one signature cannot add to [`ADMINS_GUARDED`] admins.
    pub(crate) fn links_as_admin(&self, kind: DeviceKind) -> bool {
        let admins = || self.control.state().admins();
        kind != DeviceKind::Browser
            && admins().count() < ADMINS_GUARDED
            && admins().filter(|admin| !self.is_browser(admin)).count() < ADMINS_WANTED
    }

    pub(crate) fn add_device(
        &self,
        keys: &ReplicaKeys,
        tick: Tick,
        acceptance: &Acceptance,
        signature: Signature,
        name: &str,
    ) -> Result<ControlBody, CommandError> {
        let body = CertificateBody {
            root: acceptance.root,
            signing: acceptance.signing,
            sealing: acceptance.sealing,
            name_sealed: keys.seal_name(name, &tick.entropy).ok_or(CommandError::NoKeys)?,
            kind: acceptance.kind,
            capabilities: capabilities(acceptance.kind, self.links_as_admin(acceptance.kind)),
            serial: 1,
            made_ms: tick.now_ms,
        };
        let certificate = issue_certificate(keys, body, signature)?;
        let wraps = keys.wrap(&self.current_secret(keys, None)?, acceptance.sealing, &tick.entropy);
        let wraps = wraps.ok_or(CommandError::NoKeys)?;
        Ok(ControlBody::AddDevice(AddDevice { certificate, wraps }))
    }

    /// A device's next certificate with a new name. Names are stored only in certificates.
    pub(crate) fn renamed(
        &self,
        keys: &ReplicaKeys,
        tick: Tick,
        device: DeviceId,
        name: &str,
    ) -> Result<Option<ControlBody>, CommandError> {
        let known = self.control.state().device(&device).filter(|one| one.is_live());
        let known = known.ok_or_else(|| CommandError::Control {
            source: Arc::new(ControlError::NotLive { device }),
        })?;
        let before = known.certificate.body();
        if keys.open_name(&before.name_sealed).as_deref() == Some(name) {
            return Ok(None);
        }
        let name_sealed = keys.seal_name(name, &tick.entropy).ok_or(CommandError::NoKeys)?;
        let serial = before.serial.saturating_add(1);
        let body = CertificateBody { name_sealed, serial, made_ms: tick.now_ms, ..before.clone() };
        let certificate = issue_certificate(keys, body, known.certificate.acceptance())?;
        let next = AddDevice { certificate, wraps: Vec::new() };
        Ok(Some(ControlBody::AddDevice(next)))
    }

    pub(crate) fn epoch_change(
        &self,
        keys: &ReplicaKeys,
        tick: Tick,
        without: &[DeviceId],
    ) -> Result<EpochChange, CommandError> {
        self.epoch_change_by(keys, None, tick, without)
    }

    /// A key rotation in which the recovery kit may decrypt what this device cannot.
    pub(crate) fn epoch_change_by(
        &self,
        keys: &ReplicaKeys,
        kit: Option<&RecoveryKit>,
        tick: Tick,
        without: &[DeviceId],
    ) -> Result<EpochChange, CommandError> {
        let lost = self.lost_epochs(keys).into_iter().chain(keys.belied()).take(EPOCHS_ALONG_MAX);
        let along = lost.filter_map(|id| Some((id, keys.secret_of(&id)?.clone())));
        self.epoch_change_with(keys, kit, tick, without, &along.collect::<Vec<_>>())
    }

    /// The secret of the current epoch. With any other, new events and wrapped older secrets would
    /// be encrypted under a key that no other device has.
    pub(crate) fn current_secret(
        &self,
        keys: &ReplicaKeys,
        kit: Option<&RecoveryKit>,
    ) -> Result<EpochSecret, CommandError> {
        if !keys.can_read() {
            return Err(CommandError::NoKeys);
        }
        let state = self.control.state();
        let epoch = &state.epoch().id;
        let of =
            |keys: &ReplicaKeys| keys.secret_of(epoch).filter(|_| keys.is_proven(epoch)).cloned();
        let (known, opened) = (of(keys), || of(&ReplicaKeys::of_kit(kit?, state)));
        known.or_else(opened).ok_or(CommandError::NewerKeys)
    }

    /// The newest decryptable epoch, if the current one should be decryptable and is not. Its
    /// author then cheated, which must not prevent key rotations.
    fn last_valid_epoch(
        &self,
        keys: &ReplicaKeys,
        kit: Option<&RecoveryKit>,
    ) -> Option<(EpochId, EpochSecret)> {
        let wraps = &self.control.state().epoch().wraps;
        let is_given = kit.is_some() || keys.recipients().any(|key| wraps.contains_key(&key));
        let known = keys.newest_epoch().filter(|_| is_given)?;
        Some((known, keys.secret_of(&known)?.clone()))
    }

    /// A key rotation that carries over the secrets of lost epochs.
    pub(crate) fn epoch_change_with(
        &self,
        keys: &ReplicaKeys,
        kit: Option<&RecoveryKit>,
        tick: Tick,
        without: &[DeviceId],
        along: &[(EpochId, EpochSecret)],
    ) -> Result<EpochChange, CommandError> {
        self.epoch_change_for(keys, kit, tick, self.control.state().recipients(without), along)
    }

    /// A key rotation for explicit recipients.
    pub(super) fn epoch_change_for(
        &self,
        keys: &ReplicaKeys,
        kit: Option<&RecoveryKit>,
        tick: Tick,
        recipients: BTreeSet<SealingPublic>,
        along: &[(EpochId, EpochSecret)],
    ) -> Result<EpochChange, CommandError> {
        let state = self.control.state();
        let (current, along) =
            match (self.current_secret(keys, kit), self.last_valid_epoch(keys, kit)) {
                // Earlier secrets could not be found otherwise: no chain leads to them.
                (Err(CommandError::NewerKeys), Some(known)) => (known.1.clone(), vec![known]),
                (current, _) => (current?, along.to_vec()),
            };
        let rotated = keys.rotate(&current, recipients, &tick.entropy, &along);
        let (mut wraps, previous) = rotated.ok_or(CommandError::NoKeys)?;
        withhold_secret(state, &mut wraps);
        Ok(EpochChange { n: state.epoch().id.n + 1, wraps, previous })
    }

    pub(crate) fn append_signed(
        &mut self,
        keys: &mut ReplicaKeys,
        order: &mut Order,
        batch: &mut Batch,
        tick: Tick,
        body: ControlBody,
    ) -> Result<Cid, CommandError> {
        self.stage_control(keys, order, batch, self.sign_record(keys, order, tick, body), None)
    }

    /// The record that follows the head, signed by this device.
    pub(crate) fn sign_record(
        &self,
        keys: &ReplicaKeys,
        order: &Order,
        tick: Tick,
        body: ControlBody,
    ) -> ControlRecord {
        let (clock, seen) = (tick.now_ms << 16, Some(order.applied()));
        let author = Author::Device(self.device());
        self.control.draft(author, clock, seen, body).sign(keys.signing())
    }
}

pub(crate) fn issue_certificate(
    keys: &ReplicaKeys,
    body: CertificateBody,
    acceptance: Signature,
) -> Result<DeviceCertificate, CommandError> {
    let by = Author::Device(keys.device());
    DeviceCertificate::issue(body, acceptance, by, keys.signing())
        .map_err(|error| CommandError::Certificate { what: error.to_string() })
}

fn control_message(source: &ControlError) -> &'static str {
    match source {
        ControlError::Space { .. } => "the space refused the change",
        _ => "cannot change the identity",
    }
}

fn unreadable(error: &ReplicaError) -> CommandError {
    CommandError::Unreadable { what: error.to_string() }
}

/// What a new device may do.
pub(crate) fn capabilities(kind: DeviceKind, admin: bool) -> BTreeSet<Capability> {
    if kind == DeviceKind::CloudPeer {
        return [Capability::Sequencer].gather();
    }
    let mut all: BTreeSet<_> =
        [Capability::Writer, Capability::Reader, Capability::Sequencer].gather();
    if admin {
        all.insert(Capability::Admin);
    }
    all
}
