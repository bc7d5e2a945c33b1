//! Seals: what trusted devices say the state is at one place of the order.
//!
//! Each device derives the state by itself from the order it applied, and signs what it came to,
//! with the place. A place is *sealed* once a majority of the trusted devices that are not dormant
//! signed one state; two states at one place are an alarm, because folding is a pure function. The
//! state is a keyed hash, so that a cloud peer, which stores and brings seals like everybody,
//! learns nothing from it. Deriving it is the engine's, which knows the documents. Drawn in
//! `docs/format/seal.md`.

use crate::access::{Access, ReplicaError};
use crate::input::{Alarm, CloseReason, Effect};
use crate::order::seal_call::SealCall;
use crate::peers::message::Message;
use crate::replica::Replica;
use crate::rows::{self, space};
use crate::stage::Staged;
use rhizome_block::{Block, CborError, Cid, Codec, Gather, decode, encode, kind, peek_version};
use rhizome_identity::{DeviceId, Signature, SigningKeys, verify};
use rhizome_log::ChainPosition;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::collections::{BTreeMap, BTreeSet};

/// Most seals kept of one device: the newest. One is enough where all meet at one place; more are
/// for devices that are late, and to say of older checkpoints that they are sealed.
const SEALS_OF_ONE_MAX: usize = 16;

/// Most seals of one message: those of 64 devices, at some 250 bytes each.
const SEALS_SENT_MAX: usize = 64 * SEALS_OF_ONE_MAX;

/// Most places whose state is derived at once: each takes a thread that reads all documents.
const DERIVING_MAX: usize = 4;

/// The version says how the state was derived: in the first, texts counted as their saved bytes.
/// Both are read; states of two versions may differ without anybody being wrong.
const VERSION: u8 = 2;

const SIGN_DOMAIN: &str = "seal";

kind! {
    /// Kind of a seal.
    pub SealKind = "seal"
}

/// What a device says the state is at one place.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct Seal {
    /// Kind.
    pub k: SealKind,
    /// Version: 1 or 2.
    pub v: u8,
    /// The place.
    pub seen: ChainPosition,
    /// Keyed hash over the state there.
    #[serde(with = "serde_bytes")]
    pub state: [u8; 32],
    /// Who says so.
    pub author: DeviceId,
}

#[derive(Serialize, Deserialize)]
struct SignedSeal {
    k: SealKind,
    v: u8,
    seal: Seal,
    sig: Signature,
}

/// Why bytes are no seal.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SealError {
    /// Another version.
    #[error("unsupported attestation version {version}")]
    Version {
        /// Its version.
        version: u64,
    },
    /// Not the format.
    #[error("attestation is malformed")]
    Malformed {
        /// What the decoder said.
        source: CborError,
    },
    /// Its author did not sign it.
    #[error("attestation is not signed by its author")]
    Signature,
}

impl SignedSeal {
    fn read(bytes: &[u8]) -> Result<Self, SealError> {
        let is_unknown = |version: &u64| !(1..=u64::from(VERSION)).contains(version);
        if let Some(version) = peek_version(bytes).filter(is_unknown) {
            return Err(SealError::Version { version });
        }
        let signed: Self = decode(bytes).map_err(|source| SealError::Malformed { source })?;
        // Only the inner one is signed.
        if signed.v == signed.seal.v { Ok(signed) } else { Err(SealError::Signature) }
    }
}

impl Seal {
    /// A device's word for a state.
    #[must_use]
    pub fn sign(keys: &SigningKeys, seen: ChainPosition, state: [u8; 32]) -> Block {
        Self { k: SealKind, v: VERSION, seen, state, author: keys.device_id() }.signed(keys)
    }

    pub(crate) fn signed(self, keys: &SigningKeys) -> Block {
        let bytes = encode(&self).expect("a seal has a DAG-CBOR form");
        let sig = keys.sign(SIGN_DOMAIN, &bytes);
        let signed = SignedSeal { k: SealKind, v: self.v, seal: self, sig };
        Block::encode(&signed).expect("a seal has a DAG-CBOR form")
    }

    /// Reads a seal and checks its author's signature.
    pub fn read(bytes: &[u8]) -> Result<Self, SealError> {
        let SignedSeal { seal, sig, .. } = SignedSeal::read(bytes)?;
        let signed = encode(&seal).map_err(|source| SealError::Malformed { source })?;
        verify(&seal.author.0, SIGN_DOMAIN, &signed, &sig).map_err(|_| SealError::Signature)?;
        Ok(seal)
    }
}

/// Seals that are known, by author and place.
#[derive(Debug, Default)]
#[cfg_attr(feature = "fuzz", derive(Clone))]
pub(crate) struct Seals {
    known: BTreeMap<DeviceId, BTreeMap<u64, (Seal, Vec<u8>)>>,
    /// This device is to seal the next place at which everything held has taken effect.
    wanted: bool,
    /// The newest place at which each device called for seals.
    pub(super) calls: BTreeMap<DeviceId, ChainPosition>,
    pub(super) late: super::late_seal::LateSeals,
    /// Places whose state the driver is deriving.
    deriving: Vec<ChainPosition>,
    /// The last at which it began. Whatever came of it, only this device has it begin there again.
    begun: Option<ChainPosition>,
    /// Places at which an alarm was raised.
    disputed: BTreeSet<u64>,
}

/// How far the state is sealed, and who is missing for the newest place anybody signed.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct SealStatus {
    /// The newest place that is sealed, with the state there.
    pub sealed: Option<(ChainPosition, [u8; 32])>,
    /// The newest place that somebody signed.
    pub newest: Option<ChainPosition>,
    /// Whose word counts and is missing there.
    pub missing: BTreeSet<DeviceId>,
}

impl Seals {
    /// What earlier runs stored.
    pub(crate) fn open(access: &Access<'_, '_>) -> Result<Self, ReplicaError> {
        let mut seals = Self::default();
        let mut stored = Vec::new();
        access.index.scan_prefix(&[space::SEAL], &mut |_, bytes| {
            stored.push(bytes.to_vec());
            std::ops::ControlFlow::Continue(())
        })?;
        for bytes in stored {
            // Its signature was checked when the row was written; opening is to stay quick.
            if let Ok(SignedSeal { seal, .. }) = SignedSeal::read(&bytes) {
                seals.keep(seal, bytes);
            }
        }
        Ok(seals)
    }

    /// Keeps a seal, and lets go of the oldest of its author, which it returns.
    fn keep(&mut self, seal: Seal, bytes: Vec<u8>) -> Option<u64> {
        let of = self.known.entry(seal.author).or_default();
        of.insert(seal.seen.i, (seal, bytes));
        let oldest = of.values().map(|(seal, _)| seal.seen).min()?.i;
        (of.len() > SEALS_OF_ONE_MAX).then(|| of.remove(&oldest)).flatten().map(|_| oldest)
    }

    /// Whether a seal is news: of a place its author has not signed, and not older than all kept.
    /// A reform gives indexes anew, so a later generation is newer whatever its index.
    fn is_news(&self, author: &DeviceId, seen: &ChainPosition) -> bool {
        let Some(of) = self.known.get(author) else { return true };
        match of.get(&seen.i) {
            Some((kept, _)) => kept.seen.g < seen.g,
            None => of.len() < SEALS_OF_ONE_MAX || of.values().any(|(kept, _)| kept.seen < *seen),
        }
    }

    /// Whether somebody has sealed a place, or called for that.
    pub(super) fn is_asked_for(&self, at: &ChainPosition) -> bool {
        let mut seals = self.known.values().filter_map(|of| of.get(&at.i));
        seals.any(|(seal, _)| seal.seen == *at) || self.calls.values().any(|seen| seen == at)
    }

    /// Places that somebody signed, newest first.
    fn places(&self) -> BTreeSet<std::cmp::Reverse<u64>> {
        self.known.values().flat_map(|of| of.keys().map(|i| std::cmp::Reverse(*i))).collect()
    }
}

impl Replica {
    /// Asks this device to seal the next place at which everything it holds has taken effect.
    pub(crate) fn want_seal(&mut self) {
        self.seals.wanted = true;
        self.seals.begun.take_if(|begun| !self.seals.deriving.contains(begun));
    }

    /// The place this device is to seal now, if there is one. The driver derives the state as it is
    /// at this moment, and brings it as [`crate::Input::Seal`]; the replica may go on meanwhile.
    pub fn begin_seal(&mut self) -> Option<ChainPosition> {
        let at = self.order.applied;
        let asked = self.seals.wanted || self.seals.is_asked_for(&at);
        let is_free = self.seals.begun != Some(at) && self.seals.deriving.len() < DERIVING_MAX;
        let is_complete =
            || self.has_applied_all() || self.is_paused_for_seal() && self.has_applied_prefix();
        if !(asked && at.i > 0 && is_free && self.may_seal(&at) && is_complete()) {
            return None;
        }
        (self.seals.wanted, self.seals.begun) = (false, Some(at));
        self.seals.deriving.push(at);
        Some(at)
    }

    /// Whether the driver has yet to bring the state at a place.
    #[must_use]
    pub fn is_sealing(&self, seen: &ChainPosition) -> bool {
        self.seals.deriving.contains(seen)
    }

    /// Whether a word of this device for a place would count, and be news.
    pub(super) fn may_seal(&self, seen: &ChainPosition) -> bool {
        let me = self.device();
        self.control.committed_state().attests(&me)
            && self.keys.can_read()
            && self.keys.fixed_secret().is_some()
            && !self.folds_otherwise()
            && self.seals.is_news(&me, seen)
    }

    /// The state at a place, unless the driver could not derive it.
    pub(crate) fn seal_state(&mut self, seen: ChainPosition, state: Option<[u8; 32]>) {
        let was_begun = self.is_sealing(&seen);
        self.seals.deriving.retain(|other| *other != seen);
        if let Some(state) = state.filter(|_| was_begun && self.may_seal(&seen)) {
            self.stage_seal(Seal::sign(self.keys.signing(), seen, state));
        }
    }

    fn stage_seal(&mut self, block: Block) {
        self.staged.push(Staged::Seal { bytes: block.bytes.clone() });
        self.blocks.push(block);
    }

    /// Notes a seal that is durable. Returns whether it was news.
    pub(crate) fn note_seal(&mut self, access: &mut Access<'_, '_>, bytes: Vec<u8>) -> bool {
        let Ok(seal) = Seal::read(&bytes) else { return false };
        if !self.seals.is_news(&seal.author, &seal.seen) {
            return false;
        }
        access.index.put(rows::seal_key(seal.seen.i, &seal.author), bytes.clone());
        let author = seal.author;
        if let Some(old) = self.seals.keep(seal, bytes) {
            access.index.remove(rows::seal_key(old, &author));
        }
        true
    }

    /// Takes seals and calls of a peer, which may be of anybody.
    pub(crate) fn take_seals(
        &mut self,
        from: DeviceId,
        seals: &[ByteBuf],
        effects: &mut Vec<Effect>,
    ) {
        for bytes in seals.iter().take(SEALS_SENT_MAX) {
            let taken = match SealCall::is_one(bytes) {
                true => self.take_call(from, bytes, effects),
                false => self.take_seal(bytes),
            };
            match taken {
                Ok(()) => {}
                Err(SealError::Version { version }) => {
                    tracing::warn!(peer = %from.short(), version,
                        "unsupported attestation version");
                }
                Err(error) => {
                    tracing::warn!(peer = %from.short(), %error, "refused an attestation");
                    effects.push(Effect::Close(from, CloseReason::Misbehaved));
                    return;
                }
            }
        }
    }

    fn take_seal(&mut self, bytes: &[u8]) -> Result<(), SealError> {
        let seal = Seal::read(bytes)?;
        if self.has_voice(&seal.author) {
            self.expect_seal_at(seal.seen);
        }
        if self.has_voice(&seal.author) && self.seals.is_news(&seal.author, &seal.seen) {
            self.stage_seal(Block { cid: Cid::of(Codec::DagCbor, bytes), bytes: bytes.to_vec() });
        }
        Ok(())
    }

    /// Whether the word of a device counts, by the newest control record here.
    pub(super) fn has_voice(&self, device: &DeviceId) -> bool {
        self.control.state().attests(device)
    }

    /// Shows a peer that just said hello what is sealed.
    pub(crate) fn show_seals(&self, device: DeviceId, effects: &mut Vec<Effect>) {
        let all = self.seals.known.values().flat_map(BTreeMap::values);
        let seals: Vec<ByteBuf> =
            all.map(|(_, bytes)| ByteBuf::from(bytes.clone())).take(SEALS_SENT_MAX).collect();
        if !seals.is_empty() {
            effects.push(Effect::Send(device, Message::Seals { seals }));
        }
    }

    /// Tells every peer what is sealed newly.
    pub(crate) fn tell_seals(&self, news: &[Vec<u8>], effects: &mut Vec<Effect>) {
        if news.is_empty() {
            return;
        }
        let seals: Vec<ByteBuf> = news.iter().cloned().map(ByteBuf::from).collect();
        for (device, _) in self.peers.iter().filter(|(_, peer)| peer.greeted) {
            effects.push(Effect::Send(*device, Message::Seals { seals: seals.clone() }));
        }
    }

    /// Alarms where two devices came to two states at one place of one order, by one rule.
    pub(crate) fn compare_seals(&mut self, effects: &mut Vec<Effect>) {
        let mut at: BTreeMap<(u64, [u8; 32], u8), &Seal> = BTreeMap::new();
        let mut found = Vec::new();
        for (seal, _) in self.seals.known.values().flat_map(BTreeMap::values) {
            let first = at.entry((seal.seen.i, seal.seen.c, seal.v)).or_insert(seal);
            if first.state != seal.state {
                found.push((seal.seen, first.author, seal.author));
            }
        }
        for (seen, one, other) in found {
            if self.seals.disputed.insert(seen.i) {
                effects.push(Effect::Alarm(Alarm::SealsDiffer { seen, one, other }));
            }
        }
    }

    /// How far the state is sealed.
    #[must_use]
    pub fn seal_status(&self) -> SealStatus {
        let voices = self.voices();
        let mut status = SealStatus::default();
        for std::cmp::Reverse(i) in self.seals.places() {
            let mut words = voices.iter().filter_map(|voice| self.word(voice, i));
            if let (None, Some(first)) = (&status.newest, words.next()) {
                status.newest = Some(first.seen);
                status.missing = self.silent_at(&first.seen);
            }
            status.sealed = self.agreed(&voices, i);
            if status.sealed.is_some() {
                return status;
            }
        }
        status
    }

    /// The state that is sealed at a place, if it is.
    #[must_use]
    pub fn sealed_at(&self, seen: &ChainPosition) -> Option<[u8; 32]> {
        self.agreed(&self.voices(), seen.i).filter(|(at, _)| at == seen).map(|(_, state)| state)
    }

    /// Whether a position is attested by a majority of the devices that were enrolled before it.
    /// Later devices would otherwise count against the checkpoint that they are about to fetch.
    pub(crate) fn is_attested_by_earlier_devices(&self, seen: &ChainPosition) -> bool {
        let state = self.control.committed_state();
        let enrolled_at = |id: &DeviceId| {
            self.control.record(&state.device(id)?.admitted.record)?.seen().map(|at| at.i)
        };
        let mut voices = self.voices();
        voices.retain(|id| enrolled_at(id).is_none_or(|i| i < seen.i));
        self.agreed(&voices, seen.i).is_some_and(|(at, _)| at == *seen)
    }

    /// Whose word counts and is missing at a place.
    #[must_use]
    pub fn silent_at(&self, seen: &ChainPosition) -> BTreeSet<DeviceId> {
        let said = |voice: &DeviceId| self.word(voice, seen.i).map(|seal| seal.seen);
        self.voices().into_iter().filter(|voice| said(voice) != Some(*seen)).gather()
    }

    /// Whose word counts and who did not seal `seen` or a later place of the order that is held
    /// here: it may not have merged all that was ordered up to there.
    pub(crate) fn not_sealed_since(
        &self,
        access: &Access<'_, '_>,
        seen: &ChainPosition,
    ) -> Result<BTreeSet<DeviceId>, ReplicaError> {
        let mut missing = self.voices();
        for (seal, _) in self.seals.known.values().flat_map(BTreeMap::values) {
            if seal.seen.i >= seen.i && self.place(access, seal.seen.i)? == Some(seal.seen) {
                missing.remove(&seal.author);
            }
        }
        Ok(missing)
    }

    /// The highest order index that `device` has attested, or 0.
    #[must_use]
    pub fn last_sealed_by(&self, device: &DeviceId) -> u64 {
        self.seals.known.get(device).and_then(|of| of.keys().next_back().copied()).unwrap_or(0)
    }

    /// What a device said of the place `i`, unless a reform made that void.
    fn word(&self, author: &DeviceId, i: u64) -> Option<&Seal> {
        let (seal, _) = self.seals.known.get(author)?.get(&i)?;
        (!self.is_fenced(&seal.seen)).then_some(seal)
    }

    /// Whose word counts.
    fn voices(&self) -> BTreeSet<DeviceId> {
        let devices = self.control.committed_state().devices();
        devices.map(|(id, _)| id).filter(|id| self.control.committed_state().attests(id)).gather()
    }

    /// What most of those who count said of a place.
    fn agreed(&self, voices: &BTreeSet<DeviceId>, i: u64) -> Option<(ChainPosition, [u8; 32])> {
        let mut votes: BTreeMap<(ChainPosition, [u8; 32]), usize> = BTreeMap::new();
        for seal in voices.iter().filter_map(|voice| self.word(voice, i)) {
            *votes.entry((seal.seen, seal.state)).or_default() += 1;
        }
        votes.into_iter().find(|(_, count)| *count > voices.len() / 2).map(|(sealed, _)| sealed)
    }
}
