//! The owner's records of links, as documents of the identity's keyring. They sync and are
//! recovered like any other document, and are hidden from apps and exports.

use super::list::{Basis, List, Mode, Recorded};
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
use rhizome_publish::{Anchor, Include};
use rhizome_request::walk::Walk;
use rhizome_request::{KEYRING_APP, api_error, fields_json};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;

const COLLECTION: &str = "links";
pub(super) const VERSION: u8 = 2;

/// How long a new approval may take to reach another device.
const COPY_TIMEOUT: Duration = Duration::from_secs(60);

/// A revocation does not wait longer for that.
const REVOKE_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) const EXPOSED: &str = "a removed device knows its address";

/// Pods write `followed`, `question` and `published` without the user. Each names the approval that
/// it belongs to, so a concurrent `link.update` voids it.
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
    /// Version 1: the `file` id of a shared directory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) directory: Option<String>,
    pub(super) space: Option<String>,
    pub(super) originals: bool,
    pub(super) snapshot: bool,
    pub(super) created_ms: u64,
    pub(super) expires_ms: u64,
    /// Empty in version 1.
    #[serde(default, skip_serializing_if = "Approval::is_empty")]
    pub(super) approval: Approval,
    /// The approved list, unless the link follows its source or the list is too long.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) list: Option<List>,
    /// Replaces the approval's anchors.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) followed: Option<Dated<Anchors>>,
    /// Why it has stopped following.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) question: Option<Dated<String>>,
    /// A revision that the host has served.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) published: Option<Dated<String>>,
    /// The two marks are only ever set, so concurrent writes cannot undo them.
    #[serde(default, skip_serializing)]
    pub(super) revoked: bool,
    /// Whether the host has confirmed that it has deleted the link.
    #[serde(default, skip_serializing)]
    pub(super) deleted: bool,
}

/// One for a directory, or one for each file of the source, in its order.
pub(super) type Anchors = Vec<Anchor>;

/// What the owner has agreed to.
#[derive(Clone, Default, Deserialize, Serialize)]
pub(super) struct Approval {
    pub(super) id: String,
    pub(super) at_ms: u64,
    pub(super) follow: bool,
    pub(super) include: Vec<Include>,
    pub(super) anchors: Anchors,
    /// The devices that were removed before the link's keys were made.
    pub(super) removed_devices: Vec<String>,
    /// For registering a lost link again.
    pub(super) traffic_bytes_max: u64,
}

/// A value that holds for one approval.
#[derive(Clone, Deserialize, Serialize)]
pub(super) struct Dated<T> {
    approval: String,
    value: T,
}

impl Approval {
    const fn is_empty(&self) -> bool {
        self.id.is_empty()
    }

    fn date<T>(&self, value: T) -> Dated<T> {
        Dated { approval: self.id.clone(), value }
    }

    fn value<'a, T>(&self, dated: Option<&'a Dated<T>>) -> Option<&'a T> {
        dated.filter(|it| it.approval == self.id).map(|it| &it.value)
    }
}

impl Record {
    #[cfg(test)]
    pub(crate) const FIXTURE: &str = include_str!("../../fixtures/record-v2.json");

    /// All records of a known version.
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

    /// The record as it is stored now.
    pub(super) fn reload(&self, identity: &Identity) -> Result<Self, ApiError> {
        let (handle, path) = (&identity.handle, rhizome_request::document(&path(&self.id))?);
        let found = block_in_place(|| handle.documents(KEYRING_APP).get(handle.index(), &path));
        let found = found.map_err(|error| api_error::documents(&error))?;
        let record = found.and_then(|it| Self::from_json(fields_json(&it.fields)));
        record.ok_or_else(|| crate::unknown(self.id.as_str()))
    }

    pub(crate) fn from_json(fields: Value) -> Option<Self> {
        serde_json::from_value(fields).ok().filter(|it: &Self| (1..=VERSION).contains(&it.version))
    }

    pub(super) const fn is_legacy(&self) -> bool {
        self.version < VERSION
    }

    pub(super) fn is_expired(&self) -> bool {
        self.expires_ms <= clock::now_ms()
    }

    pub(super) fn has_ended(&self) -> bool {
        self.revoked || self.is_expired()
    }

    pub(super) const fn mode(&self) -> Mode {
        match self.source {
            _ if self.snapshot => Mode::Snapshot,
            _ if !self.approval.follow && !self.is_legacy() => Mode::Fixed,
            LinkSource::Note { .. } | LinkSource::Notes { .. } => Mode::Text,
            _ => Mode::Follow,
        }
    }

    pub(super) fn include(&self) -> Vec<Include> {
        match self.is_legacy() {
            true => Vec::from_iter(self.originals.then_some(Include::Locations)),
            false => self.approval.include.clone(),
        }
    }

    pub(super) fn anchors(&self) -> &[Anchor] {
        self.approval.value(self.followed.as_ref()).unwrap_or(&self.approval.anchors)
    }

    pub(super) fn question(&self) -> Option<&String> {
        self.approval.value(self.question.as_ref())
    }

    /// A revision of the current approval that the host has served.
    pub(super) fn published(&self) -> Option<&String> {
        self.approval.value(self.published.as_ref())
    }

    /// Whether visitors may have its address.
    pub(super) const fn was_published(&self) -> bool {
        self.published.is_some()
    }

    pub(super) fn basis(&self, is_frozen: bool) -> Basis {
        let recorded = match (&self.list, self.published()) {
            (None, _) => Recorded::Nothing,
            (Some(_), None) => Recorded::Approved,
            (Some(_), Some(_)) => Recorded::Published,
        };
        self.mode().basis(is_frozen, recorded)
    }

    /// Saves all but the two marks, and waits until that would survive the loss of this device.
    pub(super) async fn save(&self, identity: &Identity) -> Result<(), ApiError> {
        let mut fields = json!(self);
        fields["list"] = json!(self.list);
        let done = writes::save(identity, KEYRING_APP, &batch(&self.id, &fields)?).await?;
        identity.reached(&done, Durability::Copied, COPY_TIMEOUT).await
    }

    /// Sets the marks of a record that is about to be saved.
    pub(super) fn assume_published(&mut self, question: Option<String>) {
        self.published = Some(self.approval.date(String::new()));
        self.question = question.map(|text| self.approval.date(text));
    }

    pub(super) async fn mark_followed(
        &mut self,
        identity: &Identity,
        anchors: &[Anchor],
    ) -> Result<(), ApiError> {
        if self.anchors() == anchors {
            return Ok(());
        }
        self.followed = Some(self.approval.date(anchors.to_vec()));
        write(identity, &self.id, &json!({"followed": self.followed})).await
    }

    pub(super) async fn ask(&mut self, identity: &Identity, text: &str) -> Result<(), ApiError> {
        self.question = Some(self.approval.date(text.to_owned()));
        write(identity, &self.id, &json!({"question": self.question})).await
    }

    /// Only a snapshot's revision is compared later, so other links write it once per approval.
    pub(super) async fn mark_published(
        &mut self,
        identity: &Identity,
        revision: &str,
    ) -> Result<(), ApiError> {
        if self.published().is_some_and(|known| !self.snapshot || known == revision) {
            return Ok(());
        }
        self.published = Some(self.approval.date(revision.to_owned()));
        write(identity, &self.id, &json!({"published": self.published})).await
    }

    pub(super) async fn mark_revoked(&mut self, identity: &Identity) -> Result<(), ApiError> {
        match std::mem::replace(&mut self.revoked, true) {
            true => Ok(()),
            false => mark_revoked(identity, &self.id).await,
        }
    }

    pub(super) async fn mark_deleted(&mut self, identity: &Identity) -> Result<(), ApiError> {
        if std::mem::replace(&mut self.deleted, true) {
            return Ok(());
        }
        self.list = None;
        write(identity, &self.id, &json!({"deleted": true, "list": null})).await
    }

    /// Combines the record with the host's status. Without a status, `absent` is the state of a
    /// link that is neither revoked nor expired.
    pub(super) fn describe(
        &self,
        status: Option<Status>,
        absent: LinkState,
        is_exposed: bool,
    ) -> Link {
        let state = match &status {
            None if self.revoked && self.deleted => LinkState::Revoked,
            None if self.is_expired() => LinkState::Expired,
            _ if self.revoked => LinkState::Revoking,
            Some(it) if it.state == LinkState::Incomplete && self.was_published() => {
                LinkState::Lost
            }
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
            follow: self.mode().follows(),
            source: Some(self.source.clone()),
            space: self.space.clone(),
            include: self.include(),
            question: self.why_frozen(is_exposed),
            needs_new_address: is_exposed && !self.has_ended(),
            damaged: status.as_ref().map_or(0, |status| status.damaged),
            created_ms: self.created_ms,
            expires_ms: self.expires_ms,
            ..status.map(Status::describe).unwrap_or_default()
        }
    }

    /// Why a link that should follow its source does not.
    pub(super) fn why_frozen(&self, is_exposed: bool) -> Option<String> {
        let reason = self.question().cloned().or_else(|| is_exposed.then(|| EXPOSED.to_owned()));
        reason.filter(|_| self.mode().follows() && !self.has_ended())
    }
}

/// Also for a link whose record has not arrived. The mark should reach the host before the
/// revocation does, or another pod would take the link for lost.
pub(super) async fn mark_revoked(identity: &Identity, id: &LinkId) -> Result<(), ApiError> {
    let done = writes::save(identity, KEYRING_APP, &batch(id, &json!({"revoked": true}))?).await?;
    let _ = identity.reached(&done, Durability::Copied, REVOKE_TIMEOUT).await;
    Ok(())
}

async fn write(identity: &Identity, id: &LinkId, fields: &Value) -> Result<(), ApiError> {
    writes::save(identity, KEYRING_APP, &batch(id, fields)?).await.map(drop)
}

/// Replaces each of these fields whole, and keeps the others.
fn batch(id: &LinkId, fields: &Value) -> Result<Batch, ApiError> {
    let names = fields.as_object().into_iter().flat_map(|it| it.keys().cloned()).collect();
    Ok(Batch::new(vec![rhizome_request::set(&path(id), fields, &Merge::Fields(names))?]))
}

fn path(id: &LinkId) -> String {
    format!("{COLLECTION}/{id}")
}
