//! The private document `shares/ID`. It is in the files app, which no app may write directly.

use rhizome_api::outgoing::Include;
use rhizome_api::{ApiError, Problem};
use rhizome_doc::{Batch, Documents, Mutation};
use rhizome_files::{APP, FileId, FolderId};
use rhizome_handlers::outgoing::Anchor;
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_node::Identity;
use rhizome_node::documents::writes;
use rhizome_request::walk::Walk;
use rhizome_request::{api_error, document, fields_json};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(super) const COLLECTION: &str = "shares";
const VERSION: u8 = 2;

/// For this long after a withdrawal, a pod that was offline may still send copies of its own.
const WITHDRAWN_WATCH_MS: u64 = 30 * 24 * 3_600_000;

#[derive(Clone, Debug, Deserialize)]
pub(super) struct Share {
    v: u8,
    /// The document id. It is random, and members never learn it.
    pub id: FileId,
    pub title: String,
    pub space: String,
    pub source: Source,
    /// The name of a note's file when its copy last followed it.
    pub file: Option<String>,
    /// In version 1, the `file` of the shared directory or file.
    pub pinned: Option<FileId>,
    /// The identity of the source. Version 1 and notes have none.
    pub anchor: Option<Anchor>,
    #[serde(default)]
    pub include: Vec<Include>,
    /// Changes with each approval, so that work for an earlier one is dropped.
    pub approval: Option<FileId>,
    /// Why nothing new leaves until the next approval.
    pub question: Option<String>,
    /// The stopped shares of the same source, whose copies this one takes over.
    #[serde(default)]
    pub inherits: Vec<FileId>,
    /// A term in the upper bits, and the start of the id of the device in charge in the lower 32.
    #[serde(default)]
    claim: u64,
    #[serde(default)]
    pub state: State,
    pub problem: Option<String>,
    /// Only ever set, so a concurrent write cannot undo it.
    #[serde(default)]
    pub stopped: bool,
    pub reason: Option<String>,
    /// Whether the copies are to be deleted.
    #[serde(default)]
    withdraw: bool,
    /// When the space confirmed that.
    pub withdrawn_ms: Option<u64>,
}

#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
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

impl Source {
    /// The private folder, and that in the space.
    pub const fn folders(&self) -> Option<[FolderId; 2]> {
        match self {
            Self::Files { folder, target, .. } => Some([*folder, *target]),
            Self::Note { .. } => None,
        }
    }

    pub fn path(&self) -> &str {
        match self {
            Self::Files { path, .. } | Self::Note { note: path, .. } => path,
        }
    }
}

impl Share {
    /// The shares that pods have to look after.
    pub fn tended(identity: &Identity) -> Result<Vec<Self>, ApiError> {
        let is_recent = |ms: u64| clock::now_ms().saturating_sub(ms) < WITHDRAWN_WATCH_MS;
        let is_tended =
            |it: &Self| !it.stopped || it.withdraw && it.withdrawn_ms.is_none_or(is_recent);
        Ok(Self::all(identity)?.into_iter().filter(is_tended).collect())
    }

    pub fn all(identity: &Identity) -> Result<Vec<Self>, ApiError> {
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
        serde_json::from_value(fields).ok().filter(|it: &Self| (1..=VERSION).contains(&it.v))
    }

    /// Stores a new record of these fields, with this pod in charge.
    pub async fn create(identity: &Identity, mut fields: Value) -> Result<FileId, ApiError> {
        let id = FileId(clock::random());
        fields["v"] = VERSION.into();
        fields["approval"] = json!(FileId(clock::random()));
        fields["claim"] = (1 << 32 | u64::from(tag(&device(identity).await?))).into();
        let fields = rhizome_schema::json::fields_from_tree(&fields).expect("they are plain");
        let set = Mutation::set(document(&format!("{COLLECTION}/{id}"))?, fields);
        writes::save(identity, APP, &Batch::new(vec![set])).await.map(|_| id)
    }

    pub fn reread(&self, identity: &Identity) -> Result<Self, ApiError> {
        let found = Documents::new(APP).get(identity.handle.index(), &document(&self.path())?);
        let found = found.map_err(|error| api_error::documents(&error))?;
        let found = found.and_then(|it| Self::from_json(it.path.id(), fields_json(&it.fields)));
        found.ok_or_else(|| ApiError::new(Problem::NOT_FOUND, "the share's record was deleted"))
    }

    /// Whether it has not been stopped or approved again since it was read.
    pub fn is_unchanged(&self, identity: &Identity) -> Result<bool, ApiError> {
        let now = self.reread(identity)?;
        Ok((now.stopped, now.approval) == (self.stopped, self.approval))
    }

    pub fn is_single(&self) -> bool {
        self.anchor.as_ref().is_some_and(|anchor| !anchor.is_directory)
    }

    pub fn is_from(&self, folder: FolderId) -> bool {
        self.source.folders().is_some_and(|[own, _]| own == folder)
    }

    pub const fn is_withdrawing(&self) -> bool {
        self.withdraw && self.withdrawn_ms.is_none()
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
        update(identity, &self.path(), json!({"claim": self.next_claim(device)})).await
    }

    fn next_claim(&self, device: &[u8; 32]) -> Value {
        json!({"$maximum": ((self.claim >> 32) + 1) << 32 | u64::from(tag(device))})
    }

    /// Records an approval in version 2, and puts this pod in charge.
    pub async fn approve(
        &self,
        identity: &Identity,
        anchor: &Anchor,
        include: &[Include],
        question: Option<&str>,
    ) -> Result<(), ApiError> {
        let mut fields = placed(anchor);
        let rest = json!({
            "v": VERSION, "approval": FileId(clock::random()), "include": include,
            "question": question, "state": State::Copying, "problem": null,
            "claim": self.next_claim(&device(identity).await?),
        });
        rest.as_object().into_iter().flatten().for_each(|(name, it)| fields[name] = it.clone());
        update(identity, &self.path(), fields).await
    }

    /// Records where the source is now.
    pub async fn follow(&self, identity: &Identity, anchor: &Anchor) -> Result<(), ApiError> {
        self.update_unchanged(identity, placed(anchor)).await
    }

    pub async fn ask(&self, identity: &Identity, question: &str) -> Result<(), ApiError> {
        self.update_unchanged(identity, json!({"question": question})).await
    }

    pub async fn note_withdrawn(&self, identity: &Identity) -> Result<(), ApiError> {
        let fields = json!({"withdrawn_ms": {"$maximum": clock::now_ms()}});
        self.update_unchanged(identity, fields).await
    }

    async fn update_unchanged(&self, identity: &Identity, fields: Value) -> Result<(), ApiError> {
        if !self.is_unchanged(identity)? {
            return Ok(());
        }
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
        self.update_unchanged(identity, json!({"state": state, "problem": problem})).await
    }

    /// A pod that ends a share, or gives up its withdrawal, passes a `reason`.
    pub async fn stop(
        &self,
        identity: &Identity,
        reason: Option<&str>,
        withdraw: bool,
    ) -> Result<(), ApiError> {
        let mut fields = json!({"stopped": true, "reason": reason, "problem": null});
        if withdraw != self.withdraw {
            fields["withdraw"] = withdraw.into();
        }
        if withdraw {
            // Repeating a withdrawal makes the pods look for copies again.
            fields["approval"] = json!(FileId(clock::random()));
            fields["withdrawn_ms"] = Value::Null;
        }
        update(identity, &self.path(), fields).await
    }
}

/// The fields that say where a source is. A whole folder keeps its title.
fn placed(anchor: &Anchor) -> Value {
    let mut fields = json!({"anchor": anchor, "source.path": anchor.path});
    if let Some(name) = anchor.path.rsplit('/').next().filter(|name| !name.is_empty()) {
        fields["title"] = name.into();
    }
    fields
}

pub(super) async fn device(identity: &Identity) -> Result<[u8; 32], ApiError> {
    Ok(identity.handle.look(|replica, _| replica.device()).await?.0)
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

    fn read(fixture: &str) -> Vec<Share> {
        let all: serde_json::Map<String, Value> = serde_json::from_str(fixture).unwrap();
        all.into_iter().filter_map(|(id, fields)| Share::from_json(&id, fields)).collect()
    }

    #[test]
    fn version_1_is_read() {
        let all = read(include_str!("../../fixtures/shares-v1.json"));
        let [files, note, ended, ..] = &all[..] else { panic!("expected three shares") };
        assert!(files.source.path() == "Trip" && files.pinned.is_some() && files.anchor.is_none());
        assert!(files.is_claimed_by(&[1; 32]) && !files.is_claimed_by(&[2; 32]));
        assert_eq!((files.state, note.state), (State::Stalled, State::Waiting));
        assert!(!note.is_claimed_by(&[0; 32]) && !note.stopped);
        assert!(ended.stopped && !ended.is_withdrawing());
    }

    #[test]
    fn version_2_is_read_and_a_later_one_is_skipped() {
        let all = read(include_str!("../../fixtures/shares-v2.json"));
        let [directory, file, withdrawing, withdrawn] = &all[..] else { panic!("expected four") };
        assert_eq!(directory.include, [Include::Locations]);
        assert_eq!(directory.inherits, [withdrawn.id]);
        assert!(!directory.is_single() && file.is_single() && file.question.is_some());
        assert!(withdrawing.is_withdrawing() && !withdrawn.is_withdrawing());
    }
}
