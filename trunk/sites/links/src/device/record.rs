//! The owner's records of links, as documents of the identity's keyring. They sync and are
//! recovered like any other document, and are hidden from apps and exports.

use crate::cipher::{HeadKey, Key};
use crate::protocol::{LinkId, Status};
use data_encoding::BASE64URL_NOPAD;
use rhizome_api::data::Merge;
use rhizome_api::link::{Link, LinkSource, LinkState};
use rhizome_api::{ApiError, Durability, Secret};
use rhizome_doc::Batch;
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_node::Identity;
use rhizome_node::documents::writes;
use rhizome_request::walk::Walk;
use rhizome_request::{KEYRING_APP, fields_json};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;

const COLLECTION: &str = "links";
pub(super) const VERSION: u8 = 1;

/// How long a new record may take to reach another device.
const COPY_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct Record {
    pub(super) version: u8,
    pub(super) id: LinkId,
    /// The cloud peer's device id, and its web origin.
    pub(super) host: String,
    pub(super) origin: String,
    /// Gives the keys of all objects. Visitors never learn it.
    pub(super) secret: Key,
    pub(super) address_key: Key,
    pub(super) head_key: HeadKey,
    pub(super) title: String,
    pub(super) source: LinkSource,
    /// The `file` id of a shared directory, so that no later one with its path is shared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) directory: Option<String>,
    pub(super) space: Option<String>,
    pub(super) originals: bool,
    pub(super) snapshot: bool,
    pub(super) created_ms: u64,
    pub(super) expires_ms: u64,
    /// The two marks are only ever set, so concurrent writes cannot undo them.
    #[serde(default, skip_serializing)]
    pub(super) revoked: bool,
    /// Whether the host has confirmed that it has deleted the link.
    #[serde(default, skip_serializing)]
    pub(super) deleted: bool,
}

impl Record {
    /// All records of this version.
    pub(super) fn all(identity: &Identity) -> Result<Vec<Self>, ApiError> {
        let (mut all, collection) = (Vec::new(), rhizome_request::collection(COLLECTION)?);
        let walk = Walk::new(identity.handle.index(), KEYRING_APP, Some(&collection), None);
        block_in_place(|| {
            walk.each(|_, record| {
                all.extend(record.value.as_deref().map(fields_json).and_then(Self::from_json));
                true
            })
        })?;
        Ok(all)
    }

    pub(crate) fn from_json(fields: Value) -> Option<Self> {
        serde_json::from_value(fields).ok().filter(|it: &Self| it.version == VERSION)
    }

    /// Saves the record, and waits until it would survive the loss of this device.
    pub(super) async fn save(&self, identity: &Identity) -> Result<(), ApiError> {
        let done = writes::save(identity, KEYRING_APP, &self.merge(&json!(self))?).await?;
        identity.reached(&done, Durability::Copied, COPY_TIMEOUT).await
    }

    pub(super) async fn mark_revoked(&mut self, identity: &Identity) -> Result<(), ApiError> {
        if !std::mem::replace(&mut self.revoked, true) {
            writes::save(identity, KEYRING_APP, &self.merge(&json!({"revoked": true}))?).await?;
        }
        Ok(())
    }

    pub(super) async fn mark_deleted(&mut self, identity: &Identity) -> Result<(), ApiError> {
        if !std::mem::replace(&mut self.deleted, true) {
            writes::save(identity, KEYRING_APP, &self.merge(&json!({"deleted": true}))?).await?;
        }
        Ok(())
    }

    fn merge(&self, fields: &Value) -> Result<Batch, ApiError> {
        let path = format!("{COLLECTION}/{}", self.id);
        Ok(Batch::new(vec![rhizome_request::set(&path, fields, &Merge::All(true))?]))
    }

    pub(super) fn is_expired(&self) -> bool {
        self.expires_ms <= clock::now_ms()
    }

    /// Combines the record with the host's status. Without a status, `absent` is the state of a
    /// link that is neither revoked nor expired.
    pub(super) fn describe(&self, status: Option<Status>, absent: LinkState) -> Link {
        let state = match &status {
            None if self.revoked && self.deleted => LinkState::Revoked,
            None if self.is_expired() => LinkState::Expired,
            _ if self.revoked => LinkState::Revoking,
            Some(status) => status.state,
            None => absent,
        };
        let key = BASE64URL_NOPAD.encode(&self.address_key.0);
        let url = Secret(format!("{}/link/{}#{key}", self.origin, self.id));
        // The key of an incomplete link changes when it is resumed.
        let has_url = !self.revoked && state != LinkState::Incomplete;
        Link {
            id: self.id.to_string(),
            state,
            title: self.title.clone(),
            url: has_url.then_some(url),
            has_password: self.head_key.has_password(),
            originals: self.originals,
            snapshot: self.snapshot,
            created_ms: self.created_ms,
            expires_ms: self.expires_ms,
            ..status.map(Status::describe).unwrap_or_default()
        }
    }
}
