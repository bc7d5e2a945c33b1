//! The private document `shares/ID`. It is in the files app, which no app may write directly.

use rhizome_api::ApiError;
use rhizome_doc::Batch;
use rhizome_files::{APP, FileId, FolderId, RelPath};
use rhizome_home::blocking::block_in_place;
use rhizome_node::Identity;
use rhizome_node::documents::writes;
use rhizome_request::fields_json;
use rhizome_request::walk::Walk;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(super) const COLLECTION: &str = "shares";
const VERSION: u8 = 1;

#[derive(Clone, Debug, Deserialize)]
pub(super) struct Share {
    v: u8,
    /// The document id. It is random, and members never learn it.
    pub id: FileId,
    pub title: String,
    pub space: String,
    pub source: Source,
    /// The `file` of the shared directory or file, so that no later one with its path is shared.
    pub pinned: Option<FileId>,
    /// A term in the upper bits, and the start of the id of the device in charge in the lower 32.
    #[serde(default)]
    claim: u64,
    #[serde(default)]
    pub state: State,
    pub problem: Option<String>,
    /// Only ever set, so a concurrent write cannot undo it.
    #[serde(default)]
    stopped: bool,
}

#[derive(Clone, Debug, Deserialize, Eq, PartialEq)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub(super) enum Source {
    /// A path in a private folder, and the folder in the space.
    Files { folder: FolderId, path: String, target: FolderId },
    /// The document paths of a private note, and of its copy in the space.
    Note { note: String, copy: String },
}

#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum State {
    #[default]
    Waiting,
    Copying,
    Active,
    Stalled,
}

impl Share {
    /// The shares of this version that are not stopped.
    pub fn live(identity: &Identity) -> Result<Vec<Self>, ApiError> {
        Ok(Self::all(identity)?.into_iter().filter(|it| !it.stopped).collect())
    }

    /// The ids of the stopped shares into the same folder of the space.
    pub fn predecessors(&self, identity: &Identity) -> Result<Vec<FileId>, ApiError> {
        let is_earlier =
            |it: &Self| it.stopped && it.space == self.space && it.target() == self.target();
        Ok(Self::all(identity)?.into_iter().filter(is_earlier).map(|it| it.id).collect())
    }

    const fn target(&self) -> Option<FolderId> {
        match self.source {
            Source::Files { target, .. } => Some(target),
            Source::Note { .. } => None,
        }
    }

    fn all(identity: &Identity) -> Result<Vec<Self>, ApiError> {
        let (mut all, collection) = (Vec::new(), rhizome_request::collection(COLLECTION)?);
        let walk = Walk::new(identity.handle.index(), APP, Some(&collection), None);
        block_in_place(|| {
            walk.each(|path, record| {
                let fields = record.value.as_deref().map(fields_json);
                all.extend(fields.and_then(|it| Self::from_json(path.id(), it)));
                true
            })
        })?;
        Ok(all)
    }

    fn from_json(id: &str, mut fields: Value) -> Option<Self> {
        fields.as_object_mut()?.insert("id".to_owned(), id.into());
        serde_json::from_value(fields).ok().filter(|it: &Self| it.v == VERSION)
    }

    pub fn path(&self) -> String {
        format!("{COLLECTION}/{}", self.id)
    }

    pub const fn is_claimed(&self) -> bool {
        self.claim != 0
    }

    pub const fn is_claimed_by(&self, device: &[u8; 32]) -> bool {
        self.is_claimed() && self.claim as u32 == tag(device)
    }

    /// Puts a device in charge. Of concurrent claims the greatest wins, without a conflict.
    pub async fn claim(&self, identity: &Identity, device: &[u8; 32]) -> Result<(), ApiError> {
        let claim = ((self.claim >> 32) + 1) << 32 | u64::from(tag(device));
        update(identity, &self.path(), json!({"claim": {"$maximum": claim}})).await
    }

    pub async fn pin(&self, identity: &Identity, file: FileId) -> Result<(), ApiError> {
        update(identity, &self.path(), json!({"pinned": file})).await
    }

    /// Pins an id that no file has, so that the share never selects anything again.
    pub async fn detach(&self, identity: &Identity) -> Result<(), ApiError> {
        self.pin(identity, self.id).await
    }

    /// Records the new path of the pinned file, by which clients find the share.
    pub async fn follow(&self, identity: &Identity, path: &RelPath) -> Result<(), ApiError> {
        let fields = json!({"source.path": path.as_str(), "title": path.name()});
        update(identity, &self.path(), fields).await
    }

    /// Writes the state, if it has changed.
    pub async fn report(
        &self,
        identity: &Identity,
        state: State,
        problem: Option<String>,
    ) -> Result<(), ApiError> {
        if (state, &problem) == (self.state, &self.problem) {
            return Ok(());
        }
        update(identity, &self.path(), json!({"state": state, "problem": problem})).await
    }

    pub async fn stop(&self, identity: &Identity, reason: &str) -> Result<(), ApiError> {
        update(identity, &self.path(), json!({"stopped": true, "reason": reason})).await
    }
}

/// Changes fields of an existing document of the files app.
pub(super) async fn update(identity: &Identity, path: &str, fields: Value) -> Result<(), ApiError> {
    let fields = fields.as_object().into_iter().flatten().map(|(k, v)| (k.clone(), v.clone()));
    let batch = Batch::new(vec![rhizome_request::update(path, &fields.collect())?]);
    writes::save(identity, APP, &batch).await.map(drop)
}

const fn tag(device: &[u8; 32]) -> u32 {
    u32::from_be_bytes([device[0], device[1], device[2], device[3]])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_running_shares_of_version_1_are_read() {
        let fixture = include_str!("../../fixtures/shares-v1.json");
        let all: serde_json::Map<String, Value> = serde_json::from_str(fixture).unwrap();
        let read = all.into_iter().filter_map(|(id, fields)| Share::from_json(&id, fields));
        let read = read.filter(|it| !it.stopped);
        let [files, note] = &read.collect::<Vec<_>>()[..] else { panic!("expected two shares") };
        assert!(matches!(&files.source, Source::Files { path, .. } if path == "Trip"));
        assert!(files.is_claimed_by(&[1; 32]) && !files.is_claimed_by(&[2; 32]));
        assert_eq!((files.state, note.state), (State::Stalled, State::Waiting));
        assert!(!note.is_claimed_by(&[0; 32]));
    }
}
