//! The host's record of one link.

use super::traffic;
use crate::protocol::{LinkId, Status};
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
        }
    }
}
