//! Attestations (`Seal`): signed statements of the state at one position of the order.
//!
//! Each trusted device derives the state from the order that it applied, and signs the result with
//! the position. A position is attested once a majority of the trusted, non-dormant devices signed
//! the same state. Two states at one position raise an alarm, because the state is a pure function
//! of the order. The state is a keyed hash, so a cloud peer that stores and relays attestations
//! learns nothing. The engine derives it. See `docs/format/seal.md`.

pub(crate) mod call;
pub(crate) mod late;

use crate::rows::{self, space};
use crate::seals::late::LateSeals;
use crate::{Access, Alarm, Batch, Effect, Logs, Membership, Message, Order, ReplicaKeys, Result};
use rhizome_block::{Block, CborError, Cid, Codec, Gather, decode, encode, kind, peek_version};
use rhizome_identity::{DeviceId, Signature, SigningKeys, verify};
use rhizome_log::ChainPosition;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::collections::{BTreeMap, BTreeSet};

/// Most attestations kept per device: the newest. One suffices if all devices attest the same
/// position; the others serve late devices and older checkpoints.
const SEALS_OF_ONE_MAX: usize = 16;

/// Most attestations per message: those of 64 devices, at about 250 bytes each.
pub(crate) const SEALS_SENT_MAX: usize = 64 * SEALS_OF_ONE_MAX;

/// Most positions whose state is derived at once: each takes a thread that reads all documents.
const DERIVING_MAX: usize = 4;

/// The version says how the state was derived: the first hashed texts as their saved bytes. Both
/// are read, and honest devices may get different states with different versions.
const VERSION: u8 = 2;

const SIGN_DOMAIN: &str = "seal";

kind! {
    /// The format kind of an attestation.
    pub SealKind = "seal"
}

/// A device's attestation of the state at one position.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct Seal {
    /// Kind.
    pub k: SealKind,
    /// Version: 1 or 2.
    pub v: u8,
    /// The position.
    pub seen: ChainPosition,
    /// Keyed hash over the state there.
    #[serde(with = "serde_bytes")]
    pub state: [u8; 32],
    /// The attesting device.
    pub author: DeviceId,
}

#[derive(Serialize, Deserialize)]
struct SignedSeal {
    k: SealKind,
    v: u8,
    seal: Seal,
    sig: Signature,
}

/// Why bytes are not a valid attestation.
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
        /// The decoder's error.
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
    /// Signs an attestation.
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

    /// Reads an attestation and verifies its author's signature.
    pub fn read(bytes: &[u8]) -> Result<Self, SealError> {
        let SignedSeal { seal, sig, .. } = SignedSeal::read(bytes)?;
        let signed = encode(&seal).map_err(|source| SealError::Malformed { source })?;
        verify(&seal.author.0, SIGN_DOMAIN, &signed, &sig).map_err(|_| SealError::Signature)?;
        Ok(seal)
    }
}

/// The known attestations, by author and order index, and those in progress.
#[derive(Debug, Default)]
#[cfg_attr(feature = "fuzz", derive(Clone))]
pub(crate) struct Seals {
    known: BTreeMap<DeviceId, BTreeMap<u64, (Seal, Vec<u8>)>>,
    /// This device should attest the next position at which all stored events have taken effect.
    wanted: bool,
    /// The newest position for which each device called for attestations.
    calls: BTreeMap<DeviceId, ChainPosition>,
    late: LateSeals,
    /// Positions whose state the driver is deriving.
    deriving: Vec<ChainPosition>,
    /// The last position that it began. Whatever the result, only a local request begins it again.
    begun: Option<ChainPosition>,
    /// Order indexes for which an alarm was raised.
    disputed: BTreeSet<u64>,
}

/// How far the state is attested, and who has not attested the newest position.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct SealStatus {
    /// The newest attested position, with its state.
    pub sealed: Option<(ChainPosition, [u8; 32])>,
    /// The newest position that any device signed, up to the end of the local order.
    pub newest: Option<ChainPosition>,
    /// The attesters that have not signed it.
    pub missing: BTreeSet<DeviceId>,
}

impl Seals {
    /// Loads the stored attestations.
    pub(crate) fn open(access: &Access) -> Result<Self> {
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

    /// Keeps an attestation. Returns the index of its author's oldest one, if that was evicted.
    fn keep(&mut self, seal: Seal, bytes: Vec<u8>) -> Option<u64> {
        let of = self.known.entry(seal.author).or_default();
        of.insert(seal.seen.i, (seal, bytes));
        let oldest = of.values().map(|(seal, _)| seal.seen).min()?.i;
        (of.len() > SEALS_OF_ONE_MAX).then(|| of.remove(&oldest)).flatten().map(|_| oldest)
    }

    /// Whether an attestation is new: its author has not signed that position, and it is not older
    /// than all kept ones. A reform reassigns indexes, so a later generation is always newer.
    fn is_news(&self, author: &DeviceId, seen: &ChainPosition) -> bool {
        let Some(of) = self.known.get(author) else { return true };
        match of.get(&seen.i) {
            Some((kept, _)) => kept.seen.g < seen.g,
            None => of.len() < SEALS_OF_ONE_MAX || of.values().any(|(kept, _)| kept.seen < *seen),
        }
    }

    /// Whether a device has attested a position, or called for attestations of it.
    pub(super) fn is_asked_for(&self, at: &ChainPosition) -> bool {
        let mut seals = self.known.values().filter_map(|of| of.get(&at.i));
        seals.any(|(seal, _)| seal.seen == *at) || self.calls.values().any(|seen| seen == at)
    }

    /// The order indexes that any device signed, newest first.
    fn places(&self) -> BTreeSet<std::cmp::Reverse<u64>> {
        self.known.values().flat_map(|of| of.keys().map(|i| std::cmp::Reverse(*i))).collect()
    }

    /// Asks this device to attest the next position at which all stored events have taken effect.
    pub(crate) fn want_seal(&mut self) {
        self.wanted = true;
        self.begun.take_if(|begun| !self.deriving.contains(begun));
    }

    pub(crate) fn begin_seal(
        &mut self,
        keys: &ReplicaKeys,
        members: &Membership,
        logs: &Logs,
        order: &Order,
    ) -> Option<ChainPosition> {
        let at = order.applied();
        let asked = self.wanted || self.is_asked_for(&at);
        let is_free = self.begun != Some(at) && self.deriving.len() < DERIVING_MAX;
        let is_complete = || {
            logs.has_applied_all(members, order)
                || self.is_paused_for_seal() && logs.has_applied_prefix(members, order)
        };
        if !(asked && at.i > 0 && is_free && self.may_seal(keys, members, &at) && is_complete()) {
            return None;
        }
        (self.wanted, self.begun) = (false, Some(at));
        self.deriving.push(at);
        Some(at)
    }

    pub(crate) fn is_sealing(&self, seen: &ChainPosition) -> bool {
        self.deriving.contains(seen)
    }

    /// Whether this device's attestation of a position would count and be new.
    fn may_seal(&self, keys: &ReplicaKeys, members: &Membership, seen: &ChainPosition) -> bool {
        let me = members.device();
        members.committed_state().attests(&me)
            && keys.can_read()
            && keys.fixed_secret().is_some()
            && !members.folds_otherwise()
            && self.is_news(&me, seen)
    }

    /// Attests the state at a position, unless the driver could not derive it.
    pub(crate) fn seal_state(
        &mut self,
        keys: &ReplicaKeys,
        members: &Membership,
        batch: &mut Batch,
        seen: ChainPosition,
        state: Option<[u8; 32]>,
    ) {
        let was_begun = self.is_sealing(&seen);
        self.deriving.retain(|other| *other != seen);
        if let Some(state) = state.filter(|_| was_begun && self.may_seal(keys, members, &seen)) {
            batch.stage_seal(Seal::sign(keys.signing(), seen, state));
        }
    }

    /// Notes a durable attestation. Returns whether it was new.
    pub(crate) fn note_seal(&mut self, access: &mut Access, bytes: Vec<u8>) -> bool {
        let Ok(seal) = Seal::read(&bytes) else { return false };
        if !self.is_news(&seal.author, &seal.seen) {
            return false;
        }
        access.index.put(rows::seal_key(seal.seen.i, &seal.author), bytes.clone());
        let author = seal.author;
        if let Some(old) = self.keep(seal, bytes) {
            access.index.remove(rows::seal_key(old, &author));
        }
        true
    }

    pub(crate) fn take_seal(
        &mut self,
        members: &Membership,
        order: &Order,
        batch: &mut Batch,
        bytes: &[u8],
    ) -> Result<(), SealError> {
        let seal = Seal::read(bytes)?;
        if members.may_attest(&seal.author) {
            self.expect_seal_at(order, seal.seen);
        }
        if members.may_attest(&seal.author) && self.is_news(&seal.author, &seal.seen) {
            batch.stage_seal(Block { cid: Cid::of(Codec::DagCbor, bytes), bytes: bytes.to_vec() });
        }
        Ok(())
    }

    /// Sends the known attestations to a peer that has just connected.
    pub(crate) fn send_seals(&self, device: DeviceId, effects: &mut Vec<Effect>) {
        let all = self.known.values().flat_map(BTreeMap::values);
        let seals: Vec<ByteBuf> =
            all.map(|(_, bytes)| ByteBuf::from(bytes.clone())).take(SEALS_SENT_MAX).collect();
        if !seals.is_empty() {
            effects.push(Effect::Send(device, Message::Seals { seals }));
        }
    }

    /// Raises an alarm if two devices derived different states for the same position and version.
    pub(crate) fn compare_seals(&mut self, effects: &mut Vec<Effect>) {
        let mut at: BTreeMap<(u64, [u8; 32], u8), &Seal> = BTreeMap::new();
        let mut found = Vec::new();
        for (seal, _) in self.known.values().flat_map(BTreeMap::values) {
            let first = at.entry((seal.seen.i, seal.seen.c, seal.v)).or_insert(seal);
            if first.state != seal.state {
                found.push((seal.seen, first.author, seal.author));
            }
        }
        for (seen, one, other) in found {
            if self.disputed.insert(seen.i) {
                effects.push(Effect::Alarm(Alarm::SealsDiffer { seen, one, other }));
            }
        }
    }

    /// Positions past the end of the local order do not count yet. They may belong to a losing
    /// reform that started the same generation, which no fence reveals.
    pub(crate) fn seal_status(&self, members: &Membership, order: &Order) -> SealStatus {
        let attesters = members.attesters();
        let mut status = SealStatus::default();
        for &std::cmp::Reverse(i) in self.places().range(std::cmp::Reverse(order.end().i)..) {
            let mut attestations =
                attesters.iter().filter_map(|attester| self.attestation_of(members, attester, i));
            if let (None, Some(first)) = (&status.newest, attestations.next()) {
                status.newest = Some(first.seen);
                status.missing = self.silent_at(members, &first.seen);
            }
            status.sealed = self.agreed(members, &attesters, i);
            if status.sealed.is_some() {
                return status;
            }
        }
        status
    }

    /// Whether a position is attested by a majority of the devices that were enrolled before it.
    /// Later devices would otherwise count against the checkpoint that they are about to fetch.
    pub(crate) fn is_attested_by_earlier_devices(
        &self,
        members: &Membership,
        seen: &ChainPosition,
    ) -> bool {
        let state = members.committed_state();
        let enrolled_at = |id: &DeviceId| {
            members.control().record(&state.device(id)?.admitted.record)?.seen().map(|at| at.i)
        };
        let mut attesters = members.attesters();
        attesters.retain(|id| enrolled_at(id).is_none_or(|i| i < seen.i));
        self.agreed(members, &attesters, seen.i).is_some_and(|(at, _)| at == *seen)
    }

    pub(crate) fn silent_at(
        &self,
        members: &Membership,
        seen: &ChainPosition,
    ) -> BTreeSet<DeviceId> {
        let attested = |attester: &DeviceId| {
            self.attestation_of(members, attester, seen.i).map(|seal| seal.seen)
        };
        members
            .attesters()
            .into_iter()
            .filter(|attester| attested(attester) != Some(*seen))
            .gather()
    }

    /// Those of `missing` that signed neither `seen` nor a later position of this order. They may
    /// not have merged everything up to there.
    pub(crate) fn not_sealed_since(
        &self,
        members: &Membership,
        order: &Order,
        access: &Access,
        seen: &ChainPosition,
        mut missing: BTreeSet<DeviceId>,
    ) -> Result<BTreeSet<DeviceId>> {
        for (seal, _) in self.known.values().flat_map(BTreeMap::values) {
            if seal.seen.i >= seen.i
                && order.position_at(members, access, seal.seen.i)? == Some(seal.seen)
            {
                missing.remove(&seal.author);
            }
        }
        Ok(missing)
    }

    /// The newest position of this order that all of `awaited` have signed or passed.
    pub(crate) fn attested_by_all(
        &self,
        members: &Membership,
        order: &Order,
        access: &Access,
        awaited: &BTreeSet<DeviceId>,
    ) -> Result<Option<ChainPosition>> {
        for std::cmp::Reverse(i) in self.places() {
            if let Some(seen) = order.position_at(members, access, i)?
                && i <= order.applied().i
                && self.not_sealed_since(members, order, access, &seen, awaited.clone())?.is_empty()
            {
                return Ok(Some(seen));
            }
        }
        Ok(None)
    }

    pub(crate) fn last_sealed_by(&self, order: &Order, device: &DeviceId) -> u64 {
        let last = self.known.get(device).and_then(|of| of.range(..=order.end().i).next_back());
        last.map_or(0, |(i, _)| *i)
    }

    /// A device's attestation at order index `i`, unless a reform voided it.
    fn attestation_of(&self, members: &Membership, author: &DeviceId, i: u64) -> Option<&Seal> {
        let (seal, _) = self.known.get(author)?.get(&i)?;
        (!members.is_fenced(&seal.seen)).then_some(seal)
    }

    /// The position and state that a majority of the attesters signed at order index `i`.
    pub(crate) fn agreed(
        &self,
        members: &Membership,
        attesters: &BTreeSet<DeviceId>,
        i: u64,
    ) -> Option<(ChainPosition, [u8; 32])> {
        let mut votes: BTreeMap<(ChainPosition, [u8; 32]), usize> = BTreeMap::new();
        for seal in
            attesters.iter().filter_map(|attester| self.attestation_of(members, attester, i))
        {
            *votes.entry((seal.seen, seal.state)).or_default() += 1;
        }
        votes.into_iter().find(|(_, count)| *count > attesters.len() / 2).map(|(sealed, _)| sealed)
    }
}
