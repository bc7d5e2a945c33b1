//! Why a space refuses a record, request or write.

use super::{INVITES_MAX, MEMBER_DEVICES_MAX, MEMBERS_MAX, SPACE_DEVICES_MAX};
use serde::{Deserialize, Serialize};

/// A violated rule of a space.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum SpaceRule {
    /// The control log belongs to an identity.
    #[error("this operation needs a space, not an identity")]
    NotASpace,
    /// The operation exists only for identities.
    #[error("spaces do not support this operation")]
    Unsupported,
    /// A field is out of range.
    #[error("the request has an invalid role, name, number of uses or device")]
    Malformed,
    /// The signing key is unknown, or of the wrong kind.
    #[error("the space does not know this invite or member key")]
    UnknownKey,
    /// A rekey replaced the signing key.
    #[error("this member key was replaced")]
    RetiredKey,
    /// The invite is past its expiry time.
    #[error("the invite has expired")]
    InviteExpired,
    /// The invite has no uses left.
    #[error("the invite has already been used")]
    InviteUsed,
    /// An owner, a removal or a rekey closed the invite.
    #[error("the invite was revoked")]
    InviteClosed,
    /// See [`MEMBERS_MAX`].
    #[error("the space is full: it has {MEMBERS_MAX} members")]
    TooManyMembers,
    /// See [`MEMBER_DEVICES_MAX`] and [`SPACE_DEVICES_MAX`].
    #[error(
        "a space allows {MEMBER_DEVICES_MAX} devices per member and {SPACE_DEVICES_MAX} in all"
    )]
    TooManyDevices,
    /// See [`INVITES_MAX`].
    #[error("the space already has {INVITES_MAX} open invites")]
    TooManyInvites,
    /// See [`super::REQUESTS_MAX`].
    #[error("this member has reached the daily limit of device and key changes")]
    TooManyRequests,
    /// The member may start no further log.
    #[error("this member has written from too many combinations of device and app")]
    TooManyLogs,
    /// The request must be built again from the current control log.
    #[error("the space's keys were rotated during the request; try again")]
    StaleEpoch,
    /// The request was submitted to the wrong device.
    #[error("only the space's voter or an owner's device accepts requests")]
    NotVoter,
    /// The author is not a live device of an owner.
    #[error("only an owner of the space can do this")]
    NotOwner,
    /// The member is unknown, has left or was removed.
    #[error("not a member of the space")]
    NotMember,
    /// The target is the acting owner or a more senior one.
    #[error("owners cannot remove or demote themselves or a more senior owner")]
    Seniority,
    /// The space would have no owner.
    #[error("the last owner cannot leave the space; make another member an owner first")]
    LastOwner,
    /// The member key is not enough, because a stolen device holds it too.
    #[error("the most senior owner can leave only with the recovery kit")]
    RescueKeyNeeded,
    /// No device would be left to commit the change.
    #[error("this would remove the space's voter; choose another voter first")]
    RemovesVoter,
    /// The record would have no effect.
    #[error("the change is already in effect")]
    Unchanged,
}
