//! A call for seals: a device says which place it is about to seal.
//!
//! Others can seal a place only while they stand at it, and a seal takes its author as long as
//! reading all documents: under steady writes they would have moved on. A call goes out at once.
//! It is signed, or a cloud peer could keep every device reading; it is passed on, and never
//! stored. Drawn in `docs/format/seal.md`.

use crate::{Effect, Membership, Message, Peers, ReplicaKeys, SealError, Seals};
use rhizome_block::{Version, decode, encode, kind, peek_kind, peek_version};
use rhizome_identity::{DeviceId, Signature, SigningKeys, verify};
use rhizome_log::ChainPosition;
use serde::{Deserialize, Serialize};

/// Calls travel among seals, and a program that knows no calls skips what is newer than its seals.
const VERSION: u8 = 3;

const SIGN_DOMAIN: &str = "seal-call";

kind! {
    /// Kind of a call for seals.
    pub SealCallKind = "seal-call"
}

/// A device's word that it seals a place.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub(crate) struct SealCall {
    k: SealCallKind,
    v: Version<VERSION>,
    pub(crate) seen: ChainPosition,
    pub(crate) author: DeviceId,
    sig: Signature,
}

impl SealCall {
    pub(crate) fn sign(keys: &SigningKeys, seen: ChainPosition) -> Vec<u8> {
        let (author, sig) = (keys.device_id(), keys.sign(SIGN_DOMAIN, &signed_bytes(&seen)));
        let call = Self { k: SealCallKind, v: Version, seen, author, sig };
        encode(&call).expect("a call has a DAG-CBOR form")
    }

    /// Whether an item among attestations is a call of a supported version.
    pub(crate) fn is_one(bytes: &[u8]) -> bool {
        peek_kind(bytes) == Some("seal-call") && peek_version(bytes) == Some(VERSION.into())
    }

    /// Reads a call and checks its author's signature.
    pub(crate) fn read(bytes: &[u8]) -> Result<Self, SealError> {
        let call: Self = decode(bytes).map_err(|source| SealError::Malformed { source })?;
        verify(&call.author.0, SIGN_DOMAIN, &signed_bytes(&call.seen), &call.sig)
            .map_err(|_| SealError::Signature)?;
        Ok(call)
    }
}

fn signed_bytes(seen: &ChainPosition) -> Vec<u8> {
    encode(seen).expect("a place has a DAG-CBOR form")
}

impl Seals {
    pub(crate) fn call_for_seals(
        &self,
        keys: &ReplicaKeys,
        peers: &Peers,
        seen: ChainPosition,
    ) -> Vec<Effect> {
        let mut effects = Vec::new();
        if !self.is_asked_for(&seen) {
            peers.broadcast_seals(&[SealCall::sign(keys.signing(), seen)], &mut effects);
        }
        effects
    }

    /// Handles a call, and forwards it if it is its author's newest.
    pub(crate) fn take_call(
        &mut self,
        members: &Membership,
        peers: &Peers,
        from: DeviceId,
        bytes: &[u8],
        effects: &mut Vec<Effect>,
    ) -> Result<(), SealError> {
        let SealCall { seen, author, .. } = SealCall::read(bytes)?;
        let is_news = self.calls.get(&author).is_none_or(|newest| *newest < seen);
        if !is_news || !members.may_attest(&author) {
            return Ok(());
        }
        self.calls.insert(author, seen);
        for (device, peer) in peers.iter() {
            if peer.greeted && *device != from && *device != author {
                let seals = vec![bytes.to_vec().into()];
                effects.push(Effect::Send(*device, Message::Seals { seals }));
            }
        }
        Ok(())
    }
}
