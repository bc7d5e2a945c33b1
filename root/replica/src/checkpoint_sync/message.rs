//! The frames of checkpoint sync. Specified in `docs/format/checkpoint-sync.md`.

use crate::peers::message::{MESSAGE_BYTES_MAX, MessageError};
use rhizome_block::{CborError, Cid, Version, decode, encode, kind};
use rhizome_cluster::Certificate;
use rhizome_log::{LogId, Run};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

const VERSION: u8 = 1;

kind! {
    /// Kind of a checkpoint sync frame.
    pub FrameKind = "checkpoint-sync"
}

/// A checkpoint's manifest, with the certificate of its position.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct CertifiedCheckpoint {
    /// The manifest's block.
    pub manifest: ByteBuf,
    /// Proves the order up to the checkpoint.
    pub certificate: Certificate,
}

/// A checkpoint to start from, and the extent of the history before it.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct Offer {
    /// The sender's newest attested checkpoint.
    pub checkpoint: CertifiedCheckpoint,
    /// The older checkpoint at which the sender's history starts, if it has pruned.
    pub origin: Option<CertifiedCheckpoint>,
}

/// A request of the new device.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub enum Request {
    /// A checkpoint to start from.
    Offer,
    /// The control records above a height.
    Control {
        /// The height of the requester's newest record.
        after: u64,
    },
    /// Blocks of a checkpoint.
    Blocks {
        /// Their CIDs.
        cids: Vec<Cid>,
    },
    /// The next order entries.
    Order {
        /// The index of the last entry that the requester has.
        after: u64,
    },
    /// The next events of a log.
    Run {
        /// The log.
        log: LogId,
        /// The last event that the requester has.
        after: u64,
        /// The run ends no later than the first signature that covers this event.
        until: u64,
    },
    /// The oldest checkpoint after which the peer has all history. The response is an offer.
    Origin {
        /// The lowest acceptable order index.
        from: u64,
    },
}

/// The response to one [`Request`].
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub enum Response {
    /// The sender does not have the data, or has no checkpoint worth starting from.
    Unavailable,
    /// A checkpoint to start from.
    Offer(Box<Offer>),
    /// Control records.
    Control {
        /// The next records, oldest first; empty if there are no more.
        records: Vec<ByteBuf>,
    },
    /// Blocks of a checkpoint.
    Blocks {
        /// The first of the requested blocks, in the order of the request.
        blocks: Vec<ByteBuf>,
    },
    /// Order entries.
    Order {
        /// The control records of losing branches that the entries name.
        records: Vec<ByteBuf>,
        /// Consecutive entries.
        entries: Vec<ByteBuf>,
        /// Covers the last entry.
        certificate: Certificate,
    },
    /// Events.
    Run(Box<Run>),
}

#[derive(Serialize, Deserialize)]
struct Frame<T> {
    k: FrameKind,
    v: Version<VERSION>,
    body: T,
}

impl Request {
    /// Encodes the frame.
    ///
    /// # Errors
    ///
    /// Fails if it exceeds the frame size limit.
    pub fn to_bytes(&self) -> Result<Vec<u8>, MessageError> {
        write(self)
    }

    /// Decodes a frame.
    ///
    /// # Errors
    ///
    /// Fails if it is too long, malformed or of another version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, MessageError> {
        read(bytes)
    }
}

impl Response {
    /// Encodes the frame.
    ///
    /// # Errors
    ///
    /// Fails if it exceeds the frame size limit.
    pub fn to_bytes(&self) -> Result<Vec<u8>, MessageError> {
        write(self)
    }

    /// Decodes a frame.
    ///
    /// # Errors
    ///
    /// Fails if it is too long, malformed or of another version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, MessageError> {
        read(bytes)
    }
}

fn write(body: &impl Serialize) -> Result<Vec<u8>, MessageError> {
    let frame = Frame { k: FrameKind, v: Version, body };
    let bytes = encode(&frame).map_err(|source| MessageError::Malformed { source })?;
    check_size(&bytes).map(|()| bytes)
}

fn read<T: DeserializeOwned + Serialize>(bytes: &[u8]) -> Result<T, MessageError> {
    check_size(bytes)?;
    let frame: Frame<T> = decode(bytes).map_err(|source| match source {
        CborError::Version { version } => MessageError::Version { version },
        source => MessageError::Malformed { source },
    })?;
    Ok(frame.body)
}

const fn check_size(bytes: &[u8]) -> Result<(), MessageError> {
    if bytes.len() > MESSAGE_BYTES_MAX {
        return Err(MessageError::TooLong { bytes: bytes.len() });
    }
    Ok(())
}
