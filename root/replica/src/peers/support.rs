//! Capability negotiation: which optional formats each device of the identity can read.
//!
//! Every device signs a statement of its support level, and peers relay the statements, so devices
//! that only meet through a host learn them too. This is local knowledge: it may decide which
//! format to write, never how to fold an event. See `docs/format/support.md`.

use crate::rows::space;
use crate::{Access, Effect, Membership, Message, Peers, ReplicaKeys, Result};
use rhizome_block::{Version, decode, encode, kind};
use rhizome_identity::{DeviceId, Signature, SigningKeys, verify};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::collections::BTreeMap;
use std::ops::ControlFlow;

/// The support level of this build. A device without a statement has level 0.
pub const SUPPORT_LEVEL: u32 = 3;

/// Statements travel in [`Message::Seals`], where level 0 builds skip versions above 3.
pub(crate) const VERSION: u8 = 4;

const SIGN_DOMAIN: &str = "support";

/// Maximum number of statements from unknown devices. A statement can overtake the control record
/// that enrolls its author.
const UNKNOWN_AUTHORS_MAX: usize = 64;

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
    /// File sets that expire and are fetched on demand, and releases in spaces.
    FileSets,
    /// Fold version 3: write rules in spaces.
    WriteRules,
    /// Checkpoints created by admin browsers.
    AdminBrowsers,
    /// Deleted folders, whose versions expire without their files leaving any disk.
    FolderDeletion,
    /// Releases of version 3, with which an owner's browser frees the attachments of a space.
    AttachmentRelease,
    /// More requests per member and day than [`rhizome_identity::EARLIER_REQUESTS_MAX`].
    MoreRequests,
    /// Pruning and releases do not wait for browsers.
    AbsentBrowsers,
    /// Digests instead of the lists of sets, if both sides of a connection propose them.
    SetDigests,
    /// Further vaults, which hold only their own notes.
    SeparateVaults,
}

impl Feature {
    /// The first support level that includes the feature.
    const fn level(self) -> u32 {
        match self {
            Self::ManifestTree | Self::Release | Self::Fold2 => 1,
            Self::FileSets | Self::WriteRules | Self::AdminBrowsers => 2,
            Self::FolderDeletion
            | Self::AttachmentRelease
            | Self::MoreRequests
            | Self::AbsentBrowsers
            | Self::SetDigests
            | Self::SeparateVaults => 3,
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

    pub(crate) const fn has(&self, feature: Feature) -> bool {
        self.level >= feature.level()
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
    pub(crate) fn open(access: &Access) -> Result<Self> {
        let mut statements = BTreeMap::new();
        access.index.scan_prefix(&[space::SUPPORT], &mut |_, bytes| {
            statements.extend(decode::<Statement>(bytes).ok().map(|one| (one.author, one)));
            ControlFlow::Continue(())
        })?;
        Ok(Self { own_level: SUPPORT_LEVEL, statements })
    }
}

impl Peers {
    pub(crate) fn supports(&self, device: &DeviceId, feature: Feature) -> bool {
        self.support_level(device) >= feature.level()
    }

    pub(crate) fn lacking(&self, members: &Membership, feature: Feature) -> Vec<DeviceId> {
        let live = members.state().devices().filter(|(_, device)| device.is_live());
        live.map(|(id, _)| id).filter(|id| !self.supports(id, feature)).collect()
    }

    pub(crate) const fn set_support_level(&mut self, level: u32) {
        self.support.own_level = level;
    }

    pub(crate) fn support_level(&self, device: &DeviceId) -> u32 {
        if *device == self.device() {
            return self.support.own_level;
        }
        self.support.statements.get(device).map_or(0, |statement| statement.level)
    }

    /// Sends this device's statement, and those of other devices if the peer understands them.
    pub(crate) fn send_support(
        &self,
        keys: &ReplicaKeys,
        members: &Membership,
        device: DeviceId,
        effects: &mut Vec<Effect>,
    ) {
        if self.support.own_level == 0 {
            return;
        }
        let own = Statement::sign(keys.signing(), self.support.own_level);
        let (state, understands) = (members.state(), self.support_level(&device) > 0);
        let others = self.support.statements.values();
        let others = others.filter(|one| understands && state.is_live(&one.author));
        let seals = [&own].into_iter().chain(others).map(Statement::to_bytes).collect();
        effects.push(Effect::Send(device, Message::Seals { seals }));
    }

    pub(crate) fn wants_statement(
        &self,
        members: &Membership,
        Statement { author, level, .. }: &Statement,
    ) -> bool {
        let is_unknown = |device: &&DeviceId| members.state().device(device).is_none();
        let unknown = || self.support.statements.keys().filter(is_unknown).count();
        self.support.own_level > 0
            && *author != self.device()
            && *level > self.support_level(author)
            && (!is_unknown(&author) || unknown() < UNKNOWN_AUTHORS_MAX)
    }

    /// Stores a statement, and returns its author and encoding.
    pub(crate) fn save_statement(
        &mut self,
        access: &mut Access,
        statement: Statement,
    ) -> (DeviceId, ByteBuf) {
        let (author, bytes) = (statement.author, statement.to_bytes());
        access.index.put([&[space::SUPPORT], author.0.as_slice()].concat(), bytes.to_vec());
        self.support.statements.insert(author, statement);
        (author, bytes)
    }
}
