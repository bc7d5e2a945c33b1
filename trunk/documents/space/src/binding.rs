//! Bindings redirect a private path to a space. They are stored in the keyring app, with the base
//! version of each document for merging back. See `docs/format/proposal.md`.

mod stale;

pub use stale::{covered, stale_warnings};

use crate::KEYRING_APP;
use crate::merge::{Versions, mutation};
use data_encoding::HEXLOWER;
use rhizome_api::binding::Binding;
use rhizome_api::proposal::Prefer;
use rhizome_api::{ApiError, Problem};
use rhizome_block::Gather;
use rhizome_doc::{Documents, Mutation, Record, Scope};
use rhizome_lines::{Kind, scrub};
use rhizome_log::Index;
use rhizome_request::walk::Walk;
use rhizome_request::{api_error, collection, document, fields_json};
use rhizome_schema::{BlobRef, DocPath, Fields, Value};
use serde_json::Value as Json;
use std::collections::BTreeSet;
use std::sync::Arc;

const COLLECTION: &str = "bindings";

/// The bindings of an identity, sorted by app and path.
///
/// # Errors
///
/// Fails if the index cannot be read.
pub fn all(index: &dyn Index) -> Result<Vec<Binding>, ApiError> {
    let mut all: Vec<Binding> = Vec::new();
    Walk::new(index, KEYRING_APP, Some(&collection(COLLECTION)?), None).each(|_, record| {
        all.extend(record.value.and_then(|it| serde_json::from_value(fields_json(&it)).ok()));
        true
    })?;
    all.sort_by(|a, b| (&a.app, &a.path).cmp(&(&b.app, &b.path)));
    Ok(all)
}

/// The canonical form of a document or collection path.
///
/// # Errors
///
/// Fails if it is neither.
pub fn canonical(path: &str) -> Result<String, ApiError> {
    let as_collection = |_| collection(path).map(|path| path.as_str().to_owned());
    document(path).map(|path| path.as_str().to_owned()).or_else(as_collection)
}

/// Whether `path` is `root` or below it.
#[must_use]
pub fn is_within(path: &str, root: &str) -> bool {
    path.strip_prefix(root).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Whether a query that is not routed to a binding's space may still find its documents.
#[must_use]
pub fn is_in_scope(binding: &Binding, app: &str, scope: &Scope) -> bool {
    let parent = binding.path.rsplit_once('/').map(|(parent, _)| parent);
    !binding.unbinding
        && binding.app == app
        && scope.collection().is_none_or(|collection| parent == Some(collection.as_str()))
}

/// The id of the space that holds all of `paths`, or `None` if they are private.
///
/// # Errors
///
/// Fails if they are in different places.
pub fn space_of<'a>(
    bindings: &'a [Binding],
    app: &str,
    paths: &[&str],
) -> Result<Option<&'a str>, ApiError> {
    let mut spaces = paths.iter().map(|path| {
        let path = canonical(path).ok()?;
        let mut active = bindings.iter().filter(|it| it.app == app && !it.unbinding);
        active.find(|it| is_within(&path, &it.path)).map(|it| it.space.as_str())
    });
    let first = spaces.next().flatten();
    if spaces.any(|space| space != first) {
        let message = "a batch cannot include documents both inside and outside a bound space";
        return Err(ApiError::new(Problem::PRECONDITION, message).hint("rhizome space bindings"));
    }
    Ok(first)
}

/// Like [`space_of`], for an API request that names no space.
///
/// # Errors
///
/// As for [`space_of`].
pub fn route<'a>(bindings: &'a [Binding], request: &Json) -> Result<Option<&'a str>, ApiError> {
    if request["group"] == true {
        return Ok(None);
    }
    let items = ["ops", "reads"].into_iter().filter_map(|list| request[list].as_array()).flatten();
    let paths = items.map(|item| &item["path"]).chain([&request["path"], &request["collection"]]);
    let app = request["app"].as_str().unwrap_or(rhizome_request::DEFAULT_APP);
    space_of(bindings, app, &paths.filter_map(Json::as_str).collect::<Vec<_>>())
}

/// The keyring mutation that stores a binding.
#[must_use]
pub fn save(binding: &Binding) -> Mutation {
    let json = serde_json::to_value(binding).expect("a binding has a JSON form");
    let fields = rhizome_schema::json::fields_from_tree(&json).expect("its fields are plain");
    Mutation::set(keyring_path(binding), fields)
}

/// The keyring mutations that remove a binding, then its base versions.
///
/// # Errors
///
/// Fails if the index cannot be read.
pub fn remove(index: &dyn Index, binding: &Binding) -> Result<Vec<Mutation>, ApiError> {
    let paths = paths_within(index, KEYRING_APP, keyring_path(binding).as_str())?;
    Ok(paths.into_iter().map(Mutation::delete).collect())
}

fn keyring_path(binding: &Binding) -> DocPath {
    let name = [&*binding.space, &binding.app, &binding.path].join("\0");
    let id = rhizome_seal::keyed_hash(&[0; 32], "rhizome binding id v1", name.as_bytes());
    DocPath::parse(&format!("{COLLECTION}/{}", HEXLOWER.encode(&id[..16]))).expect("a valid path")
}

fn paths_within(index: &dyn Index, app: &str, root: &str) -> Result<Vec<DocPath>, ApiError> {
    let mut paths = Vec::new();
    Walk::new(index, app, None, None).each(|path, _| {
        if is_within(path.as_str(), root) {
            paths.push(path);
        }
        true
    })?;
    Ok(paths)
}

/// Merges one side of a binding into the other: into the space, or back if it is `unbinding`.
pub struct Transfer<'a> {
    /// The binding.
    pub binding: &'a Binding,
    /// The index of the member's identity.
    pub private: &'a dyn Index,
    /// The index of the space.
    pub shared: &'a dyn Index,
}

/// What to do for one document, in the order of the fields.
#[derive(Default)]
pub struct Step {
    /// Attachments to copy to the destination.
    pub attachments: Vec<BlobRef>,
    /// The write to the destination.
    pub write: Option<Mutation>,
    /// A write whose precondition fails, so that the destination keeps its value as a conflict.
    pub conflict: Option<Mutation>,
    /// The new base version, for the keyring.
    pub base: Option<Mutation>,
    /// Whether the two sides changed incompatibly.
    pub collides: bool,
}

impl Transfer<'_> {
    /// The bound documents that exist on either side.
    ///
    /// # Errors
    ///
    /// Fails if an index cannot be read.
    pub fn paths(&self) -> Result<BTreeSet<DocPath>, ApiError> {
        let on = |index| paths_within(index, &self.binding.app, &self.binding.path);
        Ok(on(self.private)?.into_iter().chain(on(self.shared)?).gather())
    }

    /// Whether the space has documents at the path, and this member has never sent any there. The
    /// member may then only want to see them.
    ///
    /// # Errors
    ///
    /// Fails if an index cannot be read.
    pub fn is_joining(&self) -> Result<bool, ApiError> {
        Ok(!self.has_sent()?
            && !paths_within(self.shared, &self.binding.app, &self.binding.path)?.is_empty())
    }

    /// Whether this member has sent a document through the binding.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn has_sent(&self) -> Result<bool, ApiError> {
        let own = keyring_path(self.binding);
        Ok(paths_within(self.private, KEYRING_APP, own.as_str())?.iter().any(|it| *it != own))
    }

    /// The private documents that binding would write to the space, and a digest of them.
    ///
    /// # Errors
    ///
    /// Fails if an index cannot be read.
    pub fn outgoing(&self) -> Result<(Vec<String>, String), ApiError> {
        let (mut paths, mut digest) = (Vec::new(), [0; 32]);
        for path in paths_within(self.private, &self.binding.app, &self.binding.path)? {
            if self.step(&path, [0; 16])?.write.is_some() {
                let fields = record(self.private, &self.binding.app, &path)?.value;
                let text = format!("{path}\0{}", fields_json(&fields.unwrap_or_default()));
                digest = rhizome_seal::keyed_hash(&digest, "rhizome bind list v1", text.as_bytes());
                paths.push(path.to_string());
            }
        }
        Ok((paths, HEXLOWER.encode(&digest)))
    }

    /// Plans one document. `actor` must be random.
    ///
    /// # Errors
    ///
    /// Fails if an index cannot be read.
    pub fn step(&self, path: &DocPath, actor: [u8; 16]) -> Result<Step, ApiError> {
        let Binding { app, unbinding, .. } = self.binding;
        let base_path = document(&format!("{}/{path}", keyring_path(self.binding)))?;
        let base = record(self.private, KEYRING_APP, &base_path)?.value;
        let (private, shared) = (record(self.private, app, path)?, record(self.shared, app, path)?);
        // Without even a tombstone, the document has not reached this replica: it was not deleted.
        let base = base.filter(|_| shared != Record::default() && private != Record::default());
        let (from, to) = if *unbinding { (shared, private) } else { (private, shared) };
        // All three are scrubbed, so that scrubbing itself never counts as a change.
        let sides = [base, to.value.clone(), from.value].map(|it| Some(scrubbed(app, path, it?)));
        let [base, current, proposed] = sides.each_ref().map(Option::as_deref);
        let versions = Versions { base, current, proposed };
        let merged = versions.merge(Prefer::Current);
        let collides = !merged.collisions.is_empty();
        if proposed == base || collides && !unbinding {
            // After a collision the base stays, so unbinding still sees the private change.
            return Ok(Step { collides, ..Step::default() });
        }
        let other = collides.then(|| versions.merge(Prefer::Proposed).fields).flatten();
        let (must_exist, held) = (merged.fields.is_none(), attachments(current));
        Ok(Step {
            attachments: attachments(proposed)
                .into_iter()
                .filter(|it| !held.contains(it))
                .collect(),
            write: mutation(path, &to, merged.fields, actor),
            conflict: other.map(|other| Mutation::set(path.clone(), other).if_exists(must_exist)),
            base: Some(match proposed {
                Some(fields) => Mutation::set(base_path, fields.clone()),
                None => Mutation::delete(base_path),
            }),
            collides,
        })
    }
}

/// A contact or event without the removed values that its lines or its upload still hold.
fn scrubbed(app: &str, path: &DocPath, mut fields: Arc<Fields>) -> Arc<Fields> {
    if let Some(kind) = Kind::of(path).filter(|_| app == rhizome_request::DEFAULT_APP) {
        scrub(kind, Arc::make_mut(&mut fields));
    }
    fields
}

fn attachments(fields: Option<&Fields>) -> Vec<BlobRef> {
    let mut found = Vec::new();
    let gather = |value: &Value| BlobRef::gather(value, &mut found);
    fields.into_iter().flat_map(Fields::values).for_each(gather);
    found
}

pub(crate) fn record(index: &dyn Index, app: &str, path: &DocPath) -> Result<Record, ApiError> {
    let record = Documents::new(app).record(index, path);
    record.map(Option::unwrap_or_default).map_err(|error| api_error::documents(&error))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn requests_at_or_below_a_bound_path_go_to_the_space() {
        let (space, app, path) = ("trip".into(), "app".into(), "notes/a".into());
        let bindings = [Binding { space, app, path, unbinding: false }];
        for (request, space) in [
            (json!({"app": "app", "path": "notes/a"}), Some("trip")),
            (json!({"app": "app", "collection": "notes/a/comments"}), Some("trip")),
            (json!({"app": "app", "ops": [{"path": "notes/a"}], "reads": []}), Some("trip")),
            (json!({"app": "app", "path": "notes/ab"}), None),
            (json!({"app": "app", "collection": "notes"}), None),
            (json!({"app": "other", "path": "notes/a"}), None),
        ] {
            assert_eq!(route(&bindings, &request).unwrap(), space, "{request}");
        }
        let both = json!({"app": "app", "ops": [{"path": "notes/a"}], "reads": [{"path": "x/y"}]});
        assert_eq!(route(&bindings, &both).unwrap_err().id, Problem::PRECONDITION.id);
    }
}
