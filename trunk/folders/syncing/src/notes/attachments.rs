//! Connects a note's `attachments` with the files of the folder. No IO.
//!
//! An attachment that the note brought along becomes a file. A file that the text links to becomes
//! an entry that names its version, so that readers of the note need not know about folders.

use super::note::{self, field, items};
use rhizome_doc::{FieldOp, Mutation};
use rhizome_files::{BlobRef, RECEIVED_TARGETS, RelPath, Version, VersionId, derive_id};
use rhizome_import::{VaultFiles, disk_name};
use rhizome_schema::{DocPath, Fields, Value};

pub(super) const ATTACHMENTS: &str = "attachments";

/// The field of an entry that names the linked file's version.
const VERSION: &str = "version";

/// An attachment that did not come from the folder.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct Attached {
    pub path: RelPath,
    pub content: BlobRef,
}

impl Attached {
    /// The id of its version. The file is made once: if the user deletes it, it stays deleted.
    pub fn version(&self) -> VersionId {
        let parts = [self.path.as_str().as_bytes(), &self.content.link.to_bytes()[..]];
        VersionId(derive_id("rhizome note attachment v1", &parts))
    }

    /// An attachment goes to its stated path if that is safe, and else where the mount shows it.
    fn new(document: &DocPath, stated: Option<&str>, content: BlobRef) -> Option<Self> {
        let stated = stated.and_then(|path| RelPath::parse(path).ok());
        let path = stated.filter(|path| !path.is_hidden()).or_else(|| {
            let name = content.name.clone().unwrap_or_else(|| content.media_type.replace('/', "."));
            RelPath::parse(&format!("files/{}/{}", disk_name(document.id()), disk_name(&name))).ok()
        });
        Some(Self { path: path.filter(|path| !path.is_hidden())?, content })
    }

    fn of_entry(document: &DocPath, entry: &Value) -> Option<Self> {
        let Value::Map(entry) = entry else { return None };
        let content = BlobRef::from_value(entry.get("content")?).ok()?;
        Self::new(document, note::text(entry, "path"), content)
    }
}

/// The attachments of a note, in any field, that did not come from the folder.
pub(super) fn own_attachments(document: &DocPath, fields: &Fields) -> Vec<Attached> {
    let (mut attached, mut others) = (Vec::new(), Vec::new());
    for entry in items(fields, ATTACHMENTS).iter().filter(|it| linked_version(it).is_none()) {
        match Attached::of_entry(document, entry) {
            Some(one) => attached.push(one),
            None => BlobRef::gather(entry, &mut others),
        }
    }
    let other_fields = fields.iter().filter(|(name, _)| *name != ATTACHMENTS);
    other_fields.for_each(|(_, value)| BlobRef::gather(value, &mut others));
    attached.extend(others.into_iter().filter_map(|it| Attached::new(document, None, it)));
    attached
}

/// The entry for a link to a file, in the importer's form.
pub(super) fn linked_entry(target: &str, file: &Version) -> Option<Value> {
    let media_type = VaultFiles::media_type(file.path.as_str());
    let name = Some(file.path.name().to_owned());
    let content = BlobRef { media_type: media_type.to_owned(), name, ..file.content.clone()? };
    let entry = [
        ("name", file.path.name().into()),
        ("path", file.path.as_str().into()),
        ("target", target.into()),
        ("mediaType", media_type.into()),
        ("bytes", Value::Int(i64::try_from(file.size).ok()?)),
        ("content", content.to_value()),
        (VERSION, file.id.to_string().into()),
    ];
    Some(Value::Map(entry.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()))
}

/// The version that an entry from [`linked_entry`] names.
pub(super) fn linked_version(entry: &Value) -> Option<VersionId> {
    entry_text(entry, VERSION)?.parse().ok()
}

/// The attachments of a note that comes from another vault. The files with `foreign` versions
/// become its own, except those that a share has named.
pub(super) fn carried_along(fields: &Fields, foreign: &[VersionId]) -> Value {
    let carry = |entry: &Value| match entry {
        Value::Map(own) if linked_version(entry).is_some_and(|id| foreign.contains(&id)) => {
            let received = items(fields, RECEIVED_TARGETS);
            let own =
                Some(own).filter(|it| it.get("target").is_none_or(|it| !received.contains(it)));
            let rest = own?.iter().filter(|(name, _)| *name != VERSION);
            Some(Value::Map(rest.map(|(name, value)| (name.clone(), value.clone())).collect()))
        }
        other => Some(other.clone()),
    };
    Value::Array(items(fields, ATTACHMENTS).iter().filter_map(carry).collect())
}

/// The versions whose presence [`relink`] asks about.
pub(super) fn versions_named(document: &DocPath, fields: &Fields) -> Vec<VersionId> {
    items(fields, ATTACHMENTS).iter().filter_map(|entry| version_of(document, entry)).collect()
}

/// Makes the note's entries those in `wanted`. An entry whose version is not `known` here stays,
/// and so does an attachment that the text does not link to.
pub(super) fn relink(
    document: &DocPath,
    fields: &Fields,
    wanted: &[Value],
    known: &[VersionId],
) -> Vec<Mutation> {
    let entries = items(fields, ATTACHMENTS);
    if entries.is_empty()
        && fields.get(ATTACHMENTS).is_some_and(|it| !matches!(it, Value::Array(_)))
    {
        return Vec::new();
    }
    let is_known =
        |entry: &Value| version_of(document, entry).is_some_and(|id| known.contains(&id));
    let is_same_link = |a: &Value, b: &Value| match linked_version(a) {
        Some(_) => entry_text(a, "target") == entry_text(b, "target"),
        None => Attached::of_entry(document, a)
            .is_some_and(|own| Some(own.path.as_str()) == entry_text(b, "path")),
    };
    let (mut removed, mut kept) = (Vec::new(), Vec::new());
    for entry in entries {
        let is_link = linked_version(entry).is_some();
        let is_outdated = match wanted.iter().find(|it| is_same_link(entry, it)) {
            // Devices that write one version can store its contents under different references.
            Some(new) => linked_version(new) != linked_version(entry),
            None => is_link,
        };
        if is_outdated && is_known(entry) { &mut removed } else { &mut kept }.push(entry.clone());
    }
    let mut added: Vec<Value> = Vec::new();
    for new in wanted {
        if !kept.iter().chain(&added).any(|entry| is_same_link(entry, new)) {
            added.push(new.clone());
        }
    }
    let ops = [
        (!removed.is_empty()).then_some(FieldOp::ArrayRemove(removed)),
        (!added.is_empty()).then_some(FieldOp::ArrayUnion(added)),
    ];
    let update = |op| Mutation::update(document.clone(), vec![(field(ATTACHMENTS), op)]);
    ops.into_iter().flatten().map(update).collect()
}

fn version_of(document: &DocPath, entry: &Value) -> Option<VersionId> {
    linked_version(entry).or_else(|| Some(Attached::of_entry(document, entry)?.version()))
}

fn entry_text<'a>(entry: &'a Value, name: &str) -> Option<&'a str> {
    let Value::Map(entry) = entry else { return None };
    note::text(entry, name)
}
