//! The host's record of one link.

use super::traffic;
use crate::protocol::{LIFETIME_S_MAX, LinkId, Status};
use rhizome_api::link::LinkState;
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;
use rhizome_host::records;
use rhizome_identity::IdentityId;
use rhizome_node::Node;
use serde::{Deserialize, Serialize};

pub(super) const PREFIX: &str = "links/";

#[derive(Clone, Default, Deserialize, Serialize)]
pub(crate) struct Entry {
    pub(super) tenant: String,
    pub(super) created_ms: u64,
    pub(super) expires_ms: u64,
    pub(super) traffic_bytes_max: u64,
    pub(super) served_bytes: u64,
    /// Absent until the first upload is complete.
    pub(super) head: Option<String>,
    pub(super) revision: String,
    /// The operator's reason, which may be empty.
    pub(super) disabled: Option<String>,
}

impl Entry {
    pub(super) fn key(id: &LinkId) -> String {
        format!("{PREFIX}{id}")
    }

    /// Never cached, so that a revocation applies at once on all nodes.
    pub(super) fn read(node: &Node, id: &LinkId) -> Result<Option<Self>, ApiError> {
        records::read(node, &Self::key(id))
    }

    /// Changes a link that exists.
    pub(super) fn change(
        node: &Node,
        id: &LinkId,
        change: impl Fn(&mut Self),
    ) -> Result<Self, ApiError> {
        records::update(node, &Self::key(id), |old: Option<Self>| {
            let mut entry = old.ok_or_else(|| crate::unknown(id.as_str()))?;
            change(&mut entry);
            Ok((entry.clone(), entry))
        })
    }

    pub(super) fn tenant(&self) -> Result<IdentityId, ApiError> {
        let parsed = self.tenant.parse().map(IdentityId);
        parsed.map_err(|error| ApiError::from_error(Problem::DAMAGED, &error))
    }

    pub(super) fn is_expired(&self) -> bool {
        self.expires_ms <= clock::now_ms()
    }

    /// Both clocks must agree, because either may have jumped ahead.
    pub(super) fn may_be_deleted(&self, host_ms: u64, device_ms: u64) -> bool {
        self.expires_ms <= host_ms.min(device_ms)
    }

    /// Its `damaged` is zero: other records hold the damage.
    pub(super) fn status(&self, node: &Node, id: &LinkId, stored_bytes: u64) -> Status {
        let served_bytes = traffic::served(node, id, self.served_bytes);
        let state = match self {
            _ if self.is_expired() => LinkState::Expired,
            Self { disabled: Some(_), .. } => LinkState::Disabled,
            Self { head: None, .. } => LinkState::Incomplete,
            _ if served_bytes >= self.traffic_bytes_max => LinkState::Exhausted,
            _ => LinkState::Active,
        };
        Status {
            id: id.clone(),
            state,
            reason: self.disabled.clone().filter(|reason| !reason.is_empty()),
            revision: self.revision.clone(),
            created_ms: self.created_ms,
            expires_ms: self.expires_ms,
            stored_bytes,
            served_bytes,
            traffic_bytes_max: self.traffic_bytes_max,
            damaged: 0,
        }
    }
}

/// When a link that is registered at `now_ms` expires. `None` if it already has.
pub(super) fn expiry_ms(now_ms: u64, lifetime_s: u64, original_ms: Option<u64>) -> Option<u64> {
    let after = |seconds: u64| now_ms + seconds.min(LIFETIME_S_MAX) * 1000;
    match original_ms {
        Some(original_ms) => (original_ms > now_ms).then(|| original_ms.min(after(u64::MAX))),
        None => Some(after(lifetime_s)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_that_is_registered_again_keeps_its_expiry() {
        assert_eq!(expiry_ms(5000, 60, None), Some(65_000));
        assert_eq!(expiry_ms(5000, 60, Some(7000)), Some(7000));
        assert_eq!(expiry_ms(5000, 60, Some(5000)), None);
        assert_eq!(expiry_ms(0, 60, Some(u64::MAX)), Some(LIFETIME_S_MAX * 1000));
        assert_eq!(expiry_ms(0, u64::MAX, None), Some(LIFETIME_S_MAX * 1000));
    }

    #[test]
    fn one_clock_that_is_ahead_deletes_no_link() {
        let entry = Entry { expires_ms: 5000, ..Entry::default() };
        assert!(!entry.may_be_deleted(9000, 4999) && !entry.may_be_deleted(4999, 9000));
        assert!(entry.may_be_deleted(5000, 5000));
    }
}
