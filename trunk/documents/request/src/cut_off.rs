//! Why a device can no longer write, and what that means for its uncommitted writes.

use rhizome_api::{ApiError, Problem};
use rhizome_identity::{DeviceId, RevokeReason, Role};
use rhizome_log::LogId;
use rhizome_replica::Replica;

/// Why a device's key was revoked.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum CutOff {
    /// The device was removed from its identity.
    Identity,
    /// The device was removed from a space, and its member remains.
    Device,
    /// Its member left the space or was removed.
    Member,
    /// Its member was demoted to this role. The device enrolls again with a new key.
    Demoted(Role),
}

impl CutOff {
    /// `None` for a live or unknown device.
    #[must_use]
    pub fn of(replica: &Replica, device: &DeviceId) -> Option<Self> {
        let state = replica.control().state();
        let reason = state.device(device)?.revoked.as_ref()?.reason;
        let Some(space) = state.space() else { return Some(Self::Identity) };
        Some(match state.member_of(device).and_then(|id| space.member(&id)) {
            Some(member) if member.removed => Self::Member,
            Some(member) if reason == RevokeReason::Retired && member.role_serial > 0 => {
                Self::Demoted(member.role)
            }
            _ => Self::Device,
        })
    }

    /// The cause, as a clause for an error message.
    #[must_use]
    pub const fn cause(self) -> &'static str {
        match self {
            Self::Identity => "this device was removed from the identity",
            Self::Device => "this device was removed from the space",
            Self::Member => "this member has left the space or was removed from it",
            Self::Demoted(Role::Reader) => "an owner changed this member's role to reader",
            Self::Demoted(_) => "an owner changed this member's role",
        }
    }

    /// The error whose message is `effect`, followed by the cause.
    #[must_use]
    pub fn error(self, effect: &str) -> ApiError {
        let hint = match self {
            Self::Identity | Self::Device => "rhizome status",
            Self::Member => "ask an owner of the space for a new link",
            Self::Demoted(Role::Reader) => "ask an owner of the space for the writer role",
            Self::Demoted(_) => "repeat the write",
        };
        ApiError::new(Problem::NOT_PERMITTED, format!("{effect}: {}", self.cause())).hint(hint)
    }
}

/// Replaces the replica's refusal of a write to a space with its cause, if this device is cut off.
#[must_use]
pub fn explain_refusal(replica: &Replica, refusal: ApiError) -> ApiError {
    match CutOff::of(replica, &replica.device()) {
        Some(cut_off) if cut_off != CutOff::Identity && refusal.id == Problem::NOT_PERMITTED.id => {
            cut_off.error("cannot write")
        }
        _ => refusal,
    }
}

/// The error for a write whose commit this replica will not see, because its author is cut off.
#[must_use]
pub fn cut_off_write(replica: &Replica, (log, seq): (LogId, u64)) -> Option<ApiError> {
    let cut_off = CutOff::of(replica, &log.author).filter(|_| !replica.is_committed(&log, seq))?;
    let is_quarantined = replica.quarantined().iter().any(|it| it.log == log && seq > it.after);
    // A demoted member keeps syncing, and a write that precedes the demotion in the order counts.
    let is_final = is_quarantined && !replica.control().committed_state().is_live(&log.author);
    match cut_off {
        CutOff::Demoted(_) if !is_final => None,
        _ if is_quarantined => Some(cut_off.error("the write was rejected")),
        _ => Some(cut_off.error("cannot confirm the write")),
    }
}
