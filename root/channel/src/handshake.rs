//! The three messages after which both devices know each other.

use crate::channel::{Channel, MESSAGE_BYTES_MAX};
use crate::primitives::{Primitives, public_of};
use rhizome_block::{CborError, decode, encode, kind};
use rhizome_identity::{
    DeviceId, OtherProtocol, PROTOCOL, Signature, SignatureError, SigningKeys, verify,
};
use serde::{Deserialize, Serialize};
use snow::{Builder, HandshakeState};
use zeroize::Zeroizing;

/// What is spoken (Noise, revision 34).
const PATTERN: &str = "Noise_XX_25519_ChaChaPoly_SHA256";

/// Both sides hash this first, so that nothing else that speaks Noise is taken for a channel.
const PROLOGUE: &[u8] = b"rhizome channel v1";

/// What each side signs for.
const DIALS: &str = "channel dials";
const ANSWERS: &str = "channel answers";

/// Most characters of a name: that of an identity, or of a service.
const NAME_BYTES_MAX: usize = 128;

kind! {
    /// Kind of what a channel begins with.
    pub ChannelKind = "channel"
}

/// Why there is no channel, or no more.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ChannelError {
    /// The other side does not speak the protocol, or bytes were changed on their way.
    #[error("cannot decrypt or authenticate channel message")]
    Noise {
        /// What the protocol says.
        #[from]
        source: snow::Error,
    },
    /// What it says of itself cannot be read.
    #[error("handshake failed: peer sent an unsupported greeting")]
    Form {
        /// What the decoder says.
        #[from]
        source: CborError,
    },
    /// It did not prove its key.
    #[error("handshake failed: peer did not prove ownership of its key")]
    Proof {
        /// What is wrong with its signature.
        #[from]
        source: SignatureError,
    },
    /// Another device answers there.
    #[error("handshake failed: reached device {found}, expected {expected}")]
    WrongKey {
        /// Who was dialled.
        expected: DeviceId,
        /// Who answered.
        found: DeviceId,
    },
    /// The caller proved its key, and speaks another version of the protocol.
    #[error("device {device} {protocol}")]
    Protocol {
        /// The caller.
        device: DeviceId,
        /// Which side needs an update.
        protocol: OtherProtocol,
    },
    /// A frame is, or claims to be, too long.
    #[error("frame is larger than {} bytes", crate::FRAME_BYTES_MAX)]
    TooLong,
}

/// The first message, which everybody can read.
#[derive(Serialize, Deserialize)]
struct Call {
    k: ChannelKind,
    /// The protocol number. The other fields are the same in every protocol.
    v: u32,
    name: String,
}

/// Who is speaking: the signature covers the keys and all that was said before.
#[derive(Serialize, Deserialize)]
struct Proof {
    device: DeviceId,
    signature: Signature,
}

/// One side until the channel is open.
struct Side {
    noise: HandshakeState,
    /// The public key of this connection.
    public: [u8; 32],
}

impl Side {
    fn new(entropy: &[u8; 32], dials: bool) -> Self {
        let secret = Zeroizing::new(blake3::derive_key("rhizome 2026 channel static", entropy));
        let seed = blake3::derive_key("rhizome 2026 channel ephemeral", entropy);
        let params = PATTERN.parse().expect("the protocol has a name that is known");
        let builder = Builder::with_resolver(params, Box::new(Primitives::new(seed)));
        let built = builder.prologue(PROLOGUE).and_then(|one| one.local_private_key(&*secret));
        let noise = built.and_then(|one| match dials {
            true => one.build_initiator(),
            false => one.build_responder(),
        });
        let noise = noise.expect("all that the protocol needs is there");
        Self { noise, public: public_of(&secret) }
    }

    fn say(&mut self, payload: &[u8]) -> Vec<u8> {
        let mut message = vec![0; MESSAGE_BYTES_MAX];
        let length = self.noise.write_message(payload, &mut message);
        message.truncate(length.expect("it is this side's turn, and what it says is short"));
        message
    }

    fn hear(&mut self, message: &[u8]) -> Result<Vec<u8>, ChannelError> {
        let mut payload = vec![0; message.len()];
        let length = self.noise.read_message(message, &mut payload)?;
        payload.truncate(length);
        Ok(payload)
    }

    /// Introduces this device.
    fn prove(&mut self, domain: &'static str, keys: &SigningKeys) -> Vec<u8> {
        let covered = [&self.public[..], self.noise.get_handshake_hash()].concat();
        let signature = keys.sign(domain, &covered);
        let proof = Proof { device: keys.device_id(), signature };
        self.say(&encode(&proof).expect("a proof has a DAG-CBOR form"))
    }

    /// Hears who the other one is.
    fn learn(&mut self, domain: &'static str, message: &[u8]) -> Result<DeviceId, ChannelError> {
        let said = self.noise.get_handshake_hash().to_vec();
        let Proof { device, signature } = decode(&self.hear(message)?)?;
        let public = self.noise.get_remote_static().expect("its key came with the message");
        verify(&device.0, domain, &[public, &said].concat(), &signature)?;
        Ok(device)
    }

    fn open(self, peer: DeviceId) -> Channel {
        let state = self.noise.into_transport_mode().expect("all three messages were said");
        Channel::new(state, peer)
    }
}

/// The side that dials, until it is answered.
pub struct Dialling {
    side: Side,
    expected: Option<DeviceId>,
}

impl Dialling {
    /// Begins with the name of what is wanted, an identity or a service, and with whom is expected
    /// to answer if that is known. Returns the first message.
    #[must_use]
    pub fn begin(name: &str, expected: Option<DeviceId>, entropy: &[u8; 32]) -> (Self, Vec<u8>) {
        let mut side = Side::new(entropy, true);
        let call = Call { k: ChannelKind, v: PROTOCOL, name: name.to_owned() };
        let message = side.say(&encode(&call).expect("a call has a DAG-CBOR form"));
        (Self { side, expected }, message)
    }

    /// Takes the answer. Returns the channel, and the last message, which introduces this device.
    pub fn finish(
        mut self,
        answer: &[u8],
        keys: &SigningKeys,
    ) -> Result<(Channel, Vec<u8>), ChannelError> {
        let found = self.side.learn(ANSWERS, answer)?;
        if let Some(expected) = self.expected.filter(|expected| *expected != found) {
            return Err(ChannelError::WrongKey { expected, found });
        }
        let message = self.side.prove(DIALS, keys);
        Ok((self.side.open(found), message))
    }
}

/// The side that is called, before it answers.
pub struct Called {
    side: Side,
    name: String,
    other_protocol: Option<OtherProtocol>,
}

impl Called {
    /// Hears the first message.
    pub fn hear(message: &[u8], entropy: &[u8; 32]) -> Result<Self, ChannelError> {
        let mut side = Side::new(entropy, false);
        let Call { name, v, .. } = decode(&side.hear(message)?)?;
        if name.len() > NAME_BYTES_MAX {
            return Err(ChannelError::TooLong);
        }
        Ok(Self { side, name, other_protocol: OtherProtocol::of(v) })
    }

    /// What is wanted: it says whose key must answer.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Present if the caller speaks another protocol. An answer then only learns its key.
    #[must_use]
    pub const fn other_protocol(&self) -> Option<OtherProtocol> {
        self.other_protocol
    }

    /// Answers with a device's key. Returns the message to send.
    #[must_use]
    pub fn answer(mut self, keys: &SigningKeys) -> (Answered, Vec<u8>) {
        let message = self.side.prove(ANSWERS, keys);
        (Answered { side: self.side, other_protocol: self.other_protocol }, message)
    }
}

/// The side that was called, until it knows who calls.
pub struct Answered {
    side: Side,
    other_protocol: Option<OtherProtocol>,
}

impl Answered {
    /// Takes the last message.
    pub fn finish(mut self, message: &[u8]) -> Result<Channel, ChannelError> {
        let device = self.side.learn(DIALS, message)?;
        match self.other_protocol {
            Some(protocol) => Err(ChannelError::Protocol { device, protocol }),
            None => Ok(self.side.open(device)),
        }
    }
}
