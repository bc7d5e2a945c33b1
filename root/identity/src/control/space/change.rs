//! The control record bodies that only spaces have.

use super::{MemberId, PublicKeys, Role, SpaceRequest};
use crate::{DeviceId, EpochChange, EpochId, LogHead, Wrap};
use serde::{Deserialize, Serialize};

/// A change to a space. Except for [`Self::Request`], its author is an owner's device.
#[derive(Clone, Debug, Eq, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SpaceChange {
    /// Applies a request of an invite, member or rescue key.
    Request(Box<SpaceRequest>),
    /// Opens an invite.
    Invite {
        /// The invite key.
        key: PublicKeys,
        /// The role of new members: reader or writer.
        role: Role,
        /// How many members can join with it.
        uses: u32,
        /// Expiry time, in milliseconds since 1970.
        expires_ms: u64,
        /// The current epoch secret, wrapped to the invite key.
        wraps: Vec<Wrap>,
    },
    /// Revokes an invite.
    CloseInvite {
        /// The invite's signing key.
        key: DeviceId,
    },
    /// Changes a role. A demotion cuts off the member's devices.
    SetRole {
        /// The member.
        member: MemberId,
        /// The new role.
        role: Role,
        /// One more than [`super::Member::role_serial`], so a reissue cannot undo a later change.
        serial: u32,
        /// For a demotion, the last accepted events of the member's devices.
        last: Vec<LogHead>,
    },
    /// Removes a member, closes all invites and rotates the keys.
    Remove {
        /// The member.
        member: MemberId,
        /// The last accepted events of the member's devices.
        last: Vec<LogHead>,
        /// The first epoch without the member.
        epoch: EpochChange,
    },
    /// Publishes an epoch of a losing branch, so that replicas accept its events.
    Carry {
        /// The epoch.
        epoch: EpochId,
        /// Its secret, encrypted under the current epoch.
        #[serde(with = "serde_bytes")]
        secret: Vec<u8>,
    },
}
