//! Evidence: what proves that a device lied, in a form that anybody can check.
//!
//! Holds what the device signed and nothing that a cloud peer may not see. Drawn in
//! `docs/format/evidence.md`. Where it is kept and whom it is shown is the pod's.

use crate::equivocation::forked_log::Fork;
use crate::equivocation::forked_order::Proof;
use crate::input::Alarm;
use rhizome_block::{Block, CborError, Gather, Version, decode, kind};
use rhizome_identity::DeviceId;
use rhizome_log::LogId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

const VERSION: u8 = 1;

kind! {
    /// Kind of evidence.
    pub EvidenceKind = "evidence"
}

/// What proves that a device lied.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub struct Evidence {
    /// Kind.
    pub k: EvidenceKind,
    /// Version.
    pub v: Version<VERSION>,
    /// The two things that it said.
    pub lie: Lie,
}

/// Two things that cannot both be true.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub enum Lie {
    /// Two orders that a voter confirmed.
    Order(Box<Proof>),
    /// Two events that an author signed for one place of its log.
    Log(Box<Fork>),
}

impl Evidence {
    /// What an alarm proves, if it proves that somebody lied.
    #[must_use]
    pub fn of(alarm: &Alarm) -> Option<Self> {
        let lie = match alarm {
            Alarm::Equivocation { proof, .. } => Lie::Order(proof.clone()),
            Alarm::ForkedLog { proof, .. } => Lie::Log(proof.clone()),
            Alarm::Misplaced { .. } | Alarm::SealsDiffer { .. } => return None,
        };
        let evidence = Self { k: EvidenceKind, v: Version, lie };
        (!evidence.liars().is_empty()).then_some(evidence)
    }

    /// Reads stored evidence. What it proves, [`Evidence::liars`] says.
    pub fn read(bytes: &[u8]) -> Result<Self, CborError> {
        decode(bytes)
    }

    /// What is stored.
    #[must_use]
    pub fn block(&self) -> Block {
        Block::encode(self).expect("evidence has a DAG-CBOR form")
    }

    /// The log that was forked, if that is the lie.
    pub(crate) fn fork(self) -> Option<(LogId, Box<Fork>)> {
        match self.lie {
            Lie::Log(fork) => Some((fork.ours.log, fork)),
            Lie::Order(_) => None,
        }
    }

    /// The generation of voters whose order is in dispute, if that is the lie.
    #[must_use]
    pub fn generation(&self) -> Option<u64> {
        match &self.lie {
            Lie::Order(proof) => Some(proof.ours.certificate.seen.g),
            Lie::Log(_) => None,
        }
    }

    /// Who signed both things; nobody if it proves nothing.
    #[must_use]
    pub fn liars(&self) -> BTreeSet<DeviceId> {
        match &self.lie {
            Lie::Order(proof) => proof.liars(),
            Lie::Log(fork) => fork.at().map(|_| fork.ours.log.author).into_iter().gather(),
        }
    }
}
