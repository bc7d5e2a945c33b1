//! Capability negotiation: which optional formats each device of the identity can read.
//!
//! Every device signs a statement of its support level, and peers relay the statements, so devices
//! that only meet through a host learn them too. This is local knowledge: it may decide which
//! format to write, never how to fold an event. See `docs/format/support.md`.

use crate::access::{Access, ReplicaError};
use crate::input::{CloseReason, Effect};
use crate::peers::message::Message;
use crate::replica::Replica;
use crate::rows::space;
use rhizome_block::{Version, decode, encode, kind, peek_kind, peek_version};
use rhizome_identity::{DeviceId, Signature, SigningKeys, verify};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::collections::BTreeMap;
use std::ops::ControlFlow;

/// The support level of this build. A device without a statement has level 0.
pub const SUPPORT_LEVEL: u32 = 1;

/// Statements travel in [`Message::Seals`], where level 0 builds skip versions above 3.
const VERSION: u8 = 4;

const SIGN_DOMAIN: &str = "support";

/// Maximum number of statements from unknown devices. A statement can overtake the control record
/// that enrolls its author.
const UNKNOWN_AUTHORS_MAX: usize = 64;

/// Maximum number of statements that are verified per message.
const STATEMENTS_MAX: usize = 1024;

kind! {
    /// Kind of a support statement.
    pub SupportKind = "support"
}

/// A format or protocol that older builds do not understand.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Feature {
    /// Manifests of version 2, which list their blocks in a tree.
    ManifestTree,
    /// Releases of block sets, and checkpoints served by hosts.
    Release,
    /// Version 2 of the merge rules.
    Fold2,
}

impl Feature {
    /// The first support level that includes the feature.
    const fn level(self) -> u32 {
        match self {
            Self::ManifestTree | Self::Release | Self::Fold2 => 1,
        }
    }
}

/// A device's signed support level.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
pub(crate) struct Statement {
    k: SupportKind,
    v: Version<VERSION>,
    pub(crate) level: u32,
    pub(crate) author: DeviceId,
    sig: Signature,
}

impl Statement {
    pub(crate) fn sign(keys: &SigningKeys, level: u32) -> Self {
        let sig = keys.sign(SIGN_DOMAIN, &level.to_be_bytes());
        Self { k: SupportKind, v: Version, level, author: keys.device_id(), sig }
    }

    pub(crate) fn is_authentic(&self) -> bool {
        verify(&self.author.0, SIGN_DOMAIN, &self.level.to_be_bytes(), &self.sig).is_ok()
    }

    pub(crate) fn to_bytes(&self) -> ByteBuf {
        encode(self).expect("a statement has a DAG-CBOR form").into()
    }
}

/// This device's level, and the highest statement of each other device.
#[derive(Clone, Debug)]
pub(crate) struct Support {
    own_level: u32,
    statements: BTreeMap<DeviceId, Statement>,
}

impl Support {
    /// Loads the stored statements, whose signatures were verified on receipt.
    pub(crate) fn open(access: &Access<'_, '_>) -> Result<Self, ReplicaError> {
        let mut statements = BTreeMap::new();
        access.index.scan_prefix(&[space::SUPPORT], &mut |_, bytes| {
            statements.extend(decode::<Statement>(bytes).ok().map(|one| (one.author, one)));
            ControlFlow::Continue(())
        })?;
        Ok(Self { own_level: SUPPORT_LEVEL, statements })
    }
}

impl Replica {
    /// Whether `device` is known to support `feature`.
    #[must_use]
    pub fn supports(&self, device: &DeviceId, feature: Feature) -> bool {
        self.support_level(device) >= feature.level()
    }

    /// Whether every live device and host, dormant or not, is known to support `feature`. It
    /// becomes false again when a device is enrolled, until that device's statement arrives.
    #[must_use]
    pub fn all_support(&self, feature: Feature) -> bool {
        self.lacking(feature).is_empty()
    }

    /// The live devices and hosts that are not known to support `feature`.
    #[must_use]
    pub fn lacking(&self, feature: Feature) -> Vec<DeviceId> {
        let live = self.control.state().devices().filter(|(_, device)| device.is_live());
        live.map(|(id, _)| id).filter(|id| !self.supports(id, feature)).collect()
    }

    /// Announces `level` until the replica is reopened, to test mixed versions. At level 0 it
    /// neither sends nor stores statements.
    pub const fn set_support_level(&mut self, level: u32) {
        self.support.own_level = level;
    }

    fn support_level(&self, device: &DeviceId) -> u32 {
        if *device == self.device() {
            return self.support.own_level;
        }
        self.support.statements.get(device).map_or(0, |statement| statement.level)
    }

    /// Sends this device's statement, and those of other devices if the peer understands them.
    pub(crate) fn send_support(&self, device: DeviceId, effects: &mut Vec<Effect>) {
        if self.support.own_level == 0 {
            return;
        }
        let own = Statement::sign(self.keys.signing(), self.support.own_level);
        let (state, understands) = (self.control.state(), self.support_level(&device) > 0);
        let others = self.support.statements.values();
        let others = others.filter(|one| understands && state.is_live(&one.author));
        let seals = [&own].into_iter().chain(others).map(Statement::to_bytes).collect();
        effects.push(Effect::Send(device, Message::Seals { seals }));
    }

    /// Stores and relays the statements in a [`Message::Seals`], and returns its other items.
    pub(crate) fn take_support(
        &mut self,
        access: &mut Access<'_, '_>,
        from: DeviceId,
        items: Vec<ByteBuf>,
        effects: &mut Vec<Effect>,
    ) -> Result<Vec<ByteBuf>, ReplicaError> {
        let (statements, others): (Vec<_>, Vec<_>) = items.into_iter().partition(|bytes| {
            peek_kind(bytes) == Some("support") && peek_version(bytes) == Some(VERSION.into())
        });
        for bytes in statements.into_iter().take(STATEMENTS_MAX) {
            match decode::<Statement>(&bytes) {
                Ok(statement) if !self.wants_statement(&statement) => {}
                Ok(statement) if statement.is_authentic() => {
                    self.store_statement(access, from, statement, effects)?;
                }
                _ => {
                    effects.push(Effect::Close(from, CloseReason::Misbehaved));
                    return Ok(Vec::new());
                }
            }
        }
        Ok(others)
    }

    fn wants_statement(&self, Statement { author, level, .. }: &Statement) -> bool {
        let is_unknown = |device: &&DeviceId| self.control.state().device(device).is_none();
        let unknown = || self.support.statements.keys().filter(is_unknown).count();
        self.support.own_level > 0
            && *author != self.device()
            && *level > self.support_level(author)
            && (!is_unknown(&author) || unknown() < UNKNOWN_AUTHORS_MAX)
    }

    fn store_statement(
        &mut self,
        access: &mut Access<'_, '_>,
        from: DeviceId,
        statement: Statement,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        let (author, bytes) = (statement.author, statement.to_bytes());
        access.index.put([&[space::SUPPORT], author.0.as_slice()].concat(), bytes.to_vec());
        self.support.statements.insert(author, statement);
        for peer in self.greeted() {
            if peer == author {
                self.support_learned(access, peer, effects)?;
            } else if peer != from && self.support_level(&peer) > 0 {
                effects.push(Effect::Send(peer, Message::Seals { seals: vec![bytes.clone()] }));
            }
        }
        Ok(())
    }

    /// Sends a connected peer the messages that were withheld while its level was unknown.
    fn support_learned(
        &mut self,
        access: &mut Access<'_, '_>,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) -> Result<(), ReplicaError> {
        self.send_support(device, effects);
        self.announce_releases(device, effects);
        self.hand_out(access, device, effects)?;
        self.offer(access, device, &self.pins_held(access)?, effects)
    }
}
