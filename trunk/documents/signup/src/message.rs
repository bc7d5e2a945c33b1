//! The account conversation: one response for each request. The key that the caller proved in the
//! channel handshake is its credential: a device key, or the kit's recovery key.

use crate::envelope::{from_frame, to_frame};
use rhizome_api::{ApiError, Problem};
use rhizome_block::kind;
use rhizome_identity::{DeviceId, IdentityId, Signature, SigningPublic};
use serde::{Deserialize, Serialize};
use serde_bytes::{ByteArray, ByteBuf};

/// Longest reason from a host that is shown to the user.
const REASON_CHARS_MAX: usize = 400;

/// The problems that a host can report. Others would be mistaken for faults of this device.
const REPORTED: [Problem; 8] = [
    Problem::TOO_LARGE,
    Problem::KIT_OTHER,
    Problem::PEER_VERSION,
    Problem::SIGNUP_ENDED,
    Problem::SIGNUP_EXHAUSTED,
    Problem::SIGNUP_THROTTLED,
    Problem::PASSKEY_UNKNOWN,
    Problem::HOST_STORAGE,
];

kind! {
    /// Kind of the messages of the account conversation.
    pub MessageKind = "account-call"
}

/// The lookup id that is derived from a passkey's PRF output.
pub type PasskeyId = ByteArray<32>;

/// A request to a host.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum Request {
    /// Spends one use of a link and asks for the host's device key. Needs a device's key.
    /// Repeating it spends nothing and returns the same key.
    SignUp {
        /// The link's code.
        code: String,
        /// The identity's genesis.
        genesis: ByteBuf,
        /// Its control log.
        records: Vec<ByteBuf>,
    },
    /// Starts hosting. Needs a device's key, and can be repeated.
    Host {
        /// The identity's genesis.
        genesis: ByteBuf,
        /// Its control log, which admits the offered key.
        records: Vec<ByteBuf>,
    },
    /// Looks up the kit's identity. Needs the recovery key.
    Find {
        /// The kit's root key: anyone can found an identity that names the recovery key.
        root: SigningPublic,
    },
    /// Reads the control log. Needs the recovery key.
    Recover,
    /// Appends a control record. Needs the recovery key.
    Admit {
        /// The record.
        record: ByteBuf,
    },
    /// Stores or replaces a passkey's copy of the kit. Needs the recovery key.
    AddPasskey {
        /// The lookup id.
        id: PasskeyId,
        /// The encrypted kit.
        kit: ByteBuf,
        /// Opaque to the host, and returned in listings.
        label: ByteBuf,
    },
    /// Lists the passkeys. Needs the recovery key or a trusted device's key.
    ListPasskeys,
    /// Deletes a passkey's copy of the kit, if it exists. Needs the recovery key or an admin's key.
    RemovePasskey {
        /// The lookup id.
        id: PasskeyId,
    },
    /// Reads a passkey's copy of the kit. Any key will do.
    FetchKit {
        /// The lookup id.
        id: PasskeyId,
    },
    /// Reads the account's use of its quota. Needs the recovery key or a trusted device's key.
    Usage,
}

/// The response to a [`Request`].
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum Response {
    /// To `SignUp`.
    Offer {
        /// The host's device key for this identity.
        device: DeviceId,
        /// Its signature of the acceptance as a cloud peer.
        signature: Signature,
    },
    /// To `Find`.
    Identity(IdentityId),
    /// To `Recover`.
    Found {
        /// The identity's genesis.
        genesis: ByteBuf,
        /// Its control log.
        records: Vec<ByteBuf>,
        /// The host's device key for this identity.
        device: DeviceId,
    },
    /// To `ListPasskeys`, oldest first.
    Passkeys(Vec<Passkey>),
    /// To `FetchKit`: the encrypted kit.
    Kit(ByteBuf),
    /// To `Usage`.
    Usage {
        /// The bytes that the account and its spaces use.
        used_bytes: u64,
        /// The limit, if there is one.
        quota_bytes: Option<u64>,
        /// Whether the host refuses new attachments, or is about to.
        full: bool,
    },
    /// To any other request.
    Done,
    /// The request failed.
    Failed {
        /// The error id, such as `RZ-0221`.
        id: String,
        /// The reason, for the user.
        reason: String,
    },
}

/// A stored passkey.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Passkey {
    /// The lookup id.
    pub id: PasskeyId,
    /// The label that it was added with.
    pub label: ByteBuf,
    /// When it was added, in Unix milliseconds by the host's clock.
    pub created_ms: u64,
}

impl Request {
    /// Encodes a frame.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        to_frame(MessageKind, self)
    }

    /// Decodes a frame.
    ///
    /// # Errors
    ///
    /// Fails if it is too large, malformed or has an unknown version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, ApiError> {
        if bytes.len() > crate::REQUEST_BYTES_MAX {
            let message = format!("the request exceeds {} KiB", crate::REQUEST_BYTES_MAX >> 10);
            return Err(ApiError::new(Problem::TOO_LARGE, message));
        }
        from_frame::<MessageKind, _>(bytes)
    }
}

impl Response {
    /// The error for a response that the caller did not want.
    #[must_use]
    pub fn into_error(self) -> ApiError {
        let Self::Failed { id, reason } = self else {
            return ApiError::new(Problem::PEER_REFUSED, "unexpected response from the host");
        };
        let problem = REPORTED.into_iter().find(|problem| problem.id == id);
        let visible = reason.chars().filter(|one| !one.is_control());
        let reason: String = visible.take(REASON_CHARS_MAX).collect();
        ApiError::new(
            problem.unwrap_or(Problem::PEER_REFUSED),
            format!("the host refused: {reason}"),
        )
    }

    /// Encodes a frame.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        to_frame(MessageKind, self)
    }

    /// Decodes a frame.
    ///
    /// # Errors
    ///
    /// Fails if it is malformed or has an unknown version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, ApiError> {
        from_frame::<MessageKind, _>(bytes)
    }
}
