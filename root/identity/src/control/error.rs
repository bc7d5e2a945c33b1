//! Why a well-formed control record does not count.

use crate::{CertificateError, DeviceId, GenesisError, RecordError, SignatureError, SpaceRule};
use rhizome_block::Cid;

/// A rule about sets of voters that one of them breaks.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum VoterRule {
    /// Even numbers add failures without adding safety, and more than five only add work.
    #[error("the number of voters must be 1, 3 or 5, not {count}")]
    Count {
        /// How many.
        count: usize,
    },
    /// One is named twice.
    #[error("a voter is listed twice")]
    Repeated,
    /// One is unknown, removed or dormant.
    #[error("voter {device} is not an active device")]
    NotLive {
        /// Which.
        device: DeviceId,
    },
    /// One may not order.
    #[error("voter {device} lacks the sequence capability")]
    NotSequencer {
        /// Which.
        device: DeviceId,
    },
    /// A phone or browser is one of several, although its system puts it to sleep.
    #[error("device {device} is a phone or browser, so it can only be the sole voter")]
    Sleeps {
        /// Which.
        device: DeviceId,
    },
    /// A reform names one voter; more follow by a change of voters, which both groups sign.
    #[error("a reform must name exactly one voter, not {count}")]
    ReformedBySeveral {
        /// How many.
        count: usize,
    },
    /// Cloud peers could outvote the trusted devices.
    #[error("cloud peers would outnumber trusted voters")]
    UntrustedMajority,
}

/// Why a control record does not count.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ControlError {
    /// It belongs to another identity.
    #[error("control record belongs to another identity")]
    Identity,
    /// It is larger than a block.
    #[error("control record of {bytes} bytes exceeds the block size limit")]
    Size {
        /// Its size.
        bytes: usize,
    },
    /// Its height is not one more than its parent's.
    #[error("control record has height {found}, but its parent has height {parent}")]
    Height {
        /// What it says.
        found: u64,
        /// The height of its parent.
        parent: u64,
    },
    /// Another record of its height is committed already, or one below it.
    #[error("control record at height {height} was superseded by a committed record")]
    Superseded {
        /// Its height.
        height: u64,
    },
    /// Too much is tentative or waiting; commit or drop something first.
    #[error("control log has reached its {limit}; earlier records must be committed first")]
    Full {
        /// The limit that was reached.
        limit: &'static str,
    },
    /// Signatures are missing, too many, repeated, beside the kit's, or the author's is not first.
    #[error(
        "invalid signature list: the author must be first, signers must be unique, and the \
         recovery kit must sign alone"
    )]
    SignatureList,
    /// A signature does not verify.
    #[error("control record has an invalid signature")]
    Signature {
        /// What the check said.
        source: SignatureError,
    },
    /// A signer is not a live device that may administer.
    #[error("device {device} is not authorized to sign this control record")]
    NotAdmin {
        /// Which.
        device: DeviceId,
    },
    /// A signer joined less than 24 hours before, by the clocks of the two records.
    #[error("device {device} was linked too recently to remove other devices")]
    Newcomer {
        /// Which.
        device: DeviceId,
    },
    /// Too few admin devices agreed.
    #[error("control record needs {needed} admin signatures but has {found}")]
    SignaturesNeeded {
        /// How many are needed.
        needed: usize,
        /// How many count.
        found: usize,
    },
    /// The device was part of the identity before; ids never return.
    #[error("device {device} was removed and cannot be enrolled again")]
    Returned {
        /// Which.
        device: DeviceId,
    },
    /// The certificate does not hold.
    #[error("control record contains an invalid certificate")]
    Certificate {
        /// What the check said.
        source: CertificateError,
    },
    /// The certificate names another signer than the author of the record.
    #[error("certificate was not issued by the control record's author")]
    Issuer,
    /// A next certificate does not have the next serial, or changes the sealing key.
    #[error("certificate is not a valid successor of the device's previous certificate")]
    Serial,
    /// The keys belong to somebody else already.
    #[error("certificate keys are already in use")]
    KeysInUse,
    /// A secret is not wrapped to exactly those who should have it.
    #[error("epoch secret is not wrapped for exactly the required recipients")]
    Wraps,
    /// The epoch is not the next one.
    #[error("epoch {found} does not follow {current}")]
    Epoch {
        /// What the record says.
        found: u32,
        /// The epoch before.
        current: u32,
    },
    /// The record names a device that is not live.
    #[error("device {device} is not an active member of the identity")]
    NotLive {
        /// Which.
        device: DeviceId,
    },
    /// Heads are too many, out of order, or of somebody else's logs.
    #[error("log heads are unsorted or refer to the wrong logs")]
    Heads,
    /// Nobody would be left to administer the identity.
    #[error("no admin device would be left")]
    LastAdmin,
    /// The generation does not follow.
    #[error("generation {found} does not follow {current}")]
    Generation {
        /// What the record says.
        found: u64,
        /// The current one.
        current: u64,
    },
    /// The voters break a rule.
    #[error("invalid voter set")]
    Voters {
        /// Which one.
        source: VoterRule,
    },
    /// The policy changes nothing, or lowers the fold version.
    #[error("policy does not raise the fold version")]
    Policy,
    /// The device is in that state already.
    #[error("control record makes no change to device {device}")]
    Unchanged {
        /// Which.
        device: DeviceId,
    },
    /// The adopted genesis does not hold.
    #[error("adopted identity has an invalid genesis record")]
    AdoptGenesis {
        /// What the check said.
        source: GenesisError,
    },
    /// An adopted record cannot be read.
    #[error("adopted control record cannot be read")]
    AdoptRecord {
        /// What the decoder said.
        source: RecordError,
    },
    /// An adopted record does not hold in the adopted chain.
    #[error("adopted identity has an invalid control log")]
    AdoptChain {
        /// What the check said.
        source: Box<ControlError>,
    },
    /// The adopted identity is this one, is adopted already, or nests too deep.
    #[error("identity cannot be adopted here")]
    Adopt,
    /// It violates a rule of spaces.
    #[error(transparent)]
    Space {
        /// The rule.
        #[from]
        source: SpaceRule,
    },
}

/// Why a record could not be committed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CommitError {
    /// The log has no such record; it may wait for its parent, or have lost.
    #[error("control record {cid} is not attached to the control log")]
    NotPlaced {
        /// Which.
        cid: Cid,
    },
}
