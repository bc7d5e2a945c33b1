//! Identities and devices: keys, certificates, the control log, the recovery kit, linking.
//!
//! This crate decides who belongs to an identity and what each device may do. It leaves contents to
//! `root/log`, the order of records to `root/cluster`, and disks and sockets to the IO crates.

mod certificate;
mod control;
mod format;
mod genesis;
mod ids;
mod key_file;
mod keys;
mod kit;
pub mod link;
mod protocol;
mod words;

pub use certificate::{
    Acceptance, Capability, CertificateBody, CertificateError, CertificateRule, DeviceCertificate,
    DeviceKind, NAME_SEALED_BYTES_MAX,
};
pub use control::space::{
    INVITES_MAX, Invite, MEMBER_DEVICES_MAX, MEMBERS_MAX, Member, MemberId, PublicKeys,
    REQUESTS_MAX, RequestBody, Role, SPACE_DEVICES_MAX, SPACE_REQUEST_BYTES_MAX, SpaceChange,
    SpaceRequest, SpaceRule, SpaceState,
};
pub use control::{
    ADMIN_SIGNATURES, ADMINS_GUARDED, ADOPT_DEPTH_MAX, ADOPT_KEYS_BYTES_MAX, AddDevice, Admission,
    Adopt, Adopted, CHAIN_MAX, ChangeVoters, CommitError, Committed, ControlBody, ControlError,
    ControlLog, ControlRecord, ControlState, Device, Dormant, Draft, Epoch, EpochChange,
    GENERATION_FIRST, HeadChange, Inserted, KIT_WEIGHT, LOG_HEADS_MAX, LONG_CHAIN_MAX, LogHead,
    NEWCOMER_WAIT_MS, PREVIOUS_BYTES_MAX, Policy, RECORD_BYTES_MAX, RECORD_SIGNATURES_MAX,
    RecordError, Reform, Removal, RevokeDevice, RevokeReason, Revoked, SignedBy, TENTATIVE_MAX,
    VoterRule, WAITING_BYTES_MAX, WAITING_MAX,
};
pub use genesis::{
    GENESIS_BYTES_MAX, Genesis, GenesisError, NewIdentity, NewSpace, RETENTION_SALT_SUFFIX,
};
pub use ids::{
    Author, ChainPosition, DeviceId, DeviceIdError, EpochId, IdentityId, SealingPublic,
    SigningPublic, Wrap,
};
pub use key_file::{KeyFile, KeyFileError};
pub use keys::{DeviceKeys, Signature, SignatureError, SigningKeys, verify};
pub use kit::{KIT_CHECK_WORDS, KIT_CODE_CHARACTERS, KIT_WORDS, KeyId, KitError, RecoveryKit};
pub use protocol::{OtherProtocol, PROTOCOL};
pub use words::UnknownWord;
