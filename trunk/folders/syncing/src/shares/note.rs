//! Merges the text of a private note with that of its copy in a space.
//!
//! No other field is merged. A member who links to a private file therefore gets no attachment,
//! and the private note records the target, so that public links leave that file out.
//! The two edits are recorded before they are written, and repeating one changes nothing, so a
//! crash between them neither loses nor repeats text.

use super::merge::{Absent, merge};
use super::record::{Share, update};
use super::{Progress, stall};
use rhizome_api::ApiError;
use rhizome_doc::{
    Batch, Documents, FieldOp, Mutation, Record, SharedEdit, SharedError, SharedVersion, Splice,
    Text, splices,
};
use rhizome_files::{APP, Digest, RECEIVED_TARGETS, derive_id};
use rhizome_handlers::outgoing::{Include, hidden};
use rhizome_home::blocking::block_in_place;
use rhizome_import::Embeds;
use rhizome_node::Identity;
use rhizome_node::documents::writes;
use rhizome_request::{DEFAULT_APP, api_error, document, field, fields_json};
use rhizome_schema::Value;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeSet;
use std::sync::Arc;

const BODY: &str = "body";

/// The fields that make up a note's file, in their order there.
const TEXTS: [&str; 2] = ["frontMatter", BODY];

/// A longer text would no longer be a note in the vault.
const TEXT_BYTES_MAX: usize = 512 << 10;

/// The replica and document path of the private note, and of the shared one.
pub(super) type Sides<'a> = [(&'a Arc<Identity>, &'a String); 2];

/// The document `shares/ID/texts/FIELD`.
#[derive(Deserialize)]
struct Agreed {
    /// The text that both sides had after the last merge.
    base: String,
    /// The first known version of the shared text's history, and its version that equals `base`.
    first: Option<String>,
    last: Option<String>,
    pending: Option<Pending>,
}

/// A merge that may not have reached both sides.
#[derive(Deserialize, Serialize)]
struct Pending {
    /// Turns the base into the merged text.
    base: Vec<Part>,
    first: String,
    edits: [Edit; 2],
}

#[derive(Deserialize, Serialize)]
struct Edit {
    version: String,
    splices: Vec<Part>,
    /// The link targets that the edit adds to the private note.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    targets: Vec<String>,
}

#[derive(Deserialize, Serialize)]
struct Part {
    at: usize,
    delete: usize,
    insert: String,
}

pub(super) async fn turn(
    share: &Share,
    sides: Sides<'_>,
    is_in_charge: bool,
) -> Result<Progress, ApiError> {
    let mut fields = Vec::new();
    for name in TEXTS {
        let path = format!("{}/texts/{name}", share.path());
        // Front matter without a record was not shared, so it moves in neither direction.
        if name == BODY || read(sides[0].0, APP, &path)?.is_some() {
            fields.push(Merging { sides, name, path });
        }
    }
    // Otherwise a member who restores the note would get what was written in private since.
    if is_deleted(sides[1].0, sides[1].1)? {
        for merging in &fields {
            if merging.value(&merging.record(0)?)? != merging.agreed()?.base {
                return Ok(Progress::ended("the shared note was deleted", is_in_charge));
            }
        }
    }
    for merging in fields {
        let mut agreed = merging.agreed()?;
        let records = [merging.record(0)?, merging.record(1)?];
        let texts = [merging.value(&records[0])?, merging.value(&records[1])?];
        if agreed.pending.is_none() && texts == [agreed.base.as_str(); 2] {
            continue;
        }
        if agreed.pending.is_none() && texts[0] != agreed.base {
            check_mode(&share.include, &records[0])?;
        }
        if merging.name == BODY && agreed.pending.is_none() {
            check_hidden_text(&share.include, texts[0], [&agreed.base, texts[1]])?;
        }
        if !is_in_charge {
            return Ok(Progress::Awaited(Digest::of(agreed.base.as_bytes()).to_string()));
        }
        let pending = match agreed.pending.take() {
            Some(pending) => pending,
            None => {
                let pending = block_in_place(|| merging.plan(&agreed, &records, texts))?;
                update(sides[0].0, &merging.path, json!({"pending": pending})).await?;
                pending
            }
        };
        merging.finish(agreed.base, pending).await?;
    }
    super::name::turn(share, sides, is_in_charge).await
}

/// Stalls the share if the note's file has become private since the owner shared it.
fn check_mode(include: &[Include], note: &Record) -> Result<(), ApiError> {
    let mode = note.value.as_deref().and_then(|fields| fields.get(rhizome_files::PRIVATE_NOTE));
    if mode != Some(&Value::Bool(true)) || include.contains(&Include::Private) {
        return Ok(());
    }
    Err(stall("your note is now private; the members keep its earlier text until you stop sharing"))
}

/// Stalls the share if the private text hides something that the members do not have yet, and that
/// the owner has not included. A merge cannot leave a part of a text out.
fn check_hidden_text(include: &[Include], private: &str, known: [&str; 2]) -> Result<(), ApiError> {
    let known = BTreeSet::from_iter(known.into_iter().flat_map(|text| hidden(text.as_bytes())));
    let is_new = |part: &(Include, &[u8])| !include.contains(&part.0) && !known.contains(part);
    let Some((kind, _)) = hidden(private.as_bytes()).into_iter().find(is_new) else {
        return Ok(());
    };
    let kind = if kind == Include::Comments { "comments" } else { "properties" };
    Err(stall(format!(
        "your note has new {kind}; remove them, or include them under Share in Notes"
    )))
}

/// One text field of a shared note.
struct Merging<'a> {
    sides: Sides<'a>,
    name: &'static str,
    /// Of its [`Agreed`].
    path: String,
}

impl Merging<'_> {
    fn agreed(&self) -> Result<Agreed, ApiError> {
        let fields = read(self.sides[0].0, APP, &self.path)?.and_then(|it| it.value);
        let agreed = fields.and_then(|it| serde_json::from_value(fields_json(&it)).ok());
        agreed.ok_or_else(|| stall("the record of the last merge is missing; share the note again"))
    }

    fn record(&self, side: usize) -> Result<Record, ApiError> {
        let (replica, path) = self.sides[side];
        let private = "your private note was deleted; the members keep theirs until you delete it";
        let gone = [private, "the shared note was deleted"][side];
        read(replica, DEFAULT_APP, path)?.ok_or_else(|| stall(gone))
    }

    fn value<'r>(&self, record: &'r Record) -> Result<&'r str, ApiError> {
        match record.value.as_deref().and_then(|fields| fields.get(self.name)) {
            Some(Value::Text(text)) if text.len() <= TEXT_BYTES_MAX => Ok(text),
            None if self.name != BODY => Ok(""),
            _ => Err(stall(format!("the note's `{}` is not a text of up to 512 KiB", self.name))),
        }
    }

    fn text(&self, record: &Record) -> Result<Text, ApiError> {
        record.text(&field(self.name)?).map_err(|error| unmergeable(&error))
    }

    fn plan(
        &self,
        agreed: &Agreed,
        records: &[Record; 2],
        texts: [&str; 2],
    ) -> Result<Pending, ApiError> {
        let (mut private, mut shared) = (self.text(&records[0])?, self.text(&records[1])?);
        let created = || Text::of(&agreed.base).version().to_string();
        let first = agreed.first.clone().unwrap_or_else(created);
        let mut has = |version: &str| version.parse().is_ok_and(|it| shared.contains(&it));
        // Assigning a text starts a new history, whereas a rollback shortens the old one.
        let is_same_history = has(&first);
        let is_rolled_back = is_same_history && !agreed.last.as_deref().is_none_or(has);
        let absent = if is_rolled_back { Absent::Lost } else { Absent::Deleted };
        let merged = merge(&agreed.base, texts[0], texts[1], absent);
        let first = if is_same_history { first } else { shared.version().to_string() };
        let edit = |text: &mut Text, value, targets| {
            let (version, splices) = (text.version().to_string(), parts(value, &merged));
            let edit = Edit { version, splices, targets };
            // An edit that cannot be made must not be recorded.
            edit.draft(text).map(|_| edit).map_err(|error| unmergeable(&error))
        };
        let targets = self.added_targets(&records[0], texts[0], &merged);
        let edits = [edit(&mut private, texts[0], targets)?, edit(&mut shared, texts[1], vec![])?];
        Ok(Pending { base: parts(&agreed.base, &merged), first, edits })
    }

    /// The link targets that the note gains if this field changes from `old` to `new`.
    fn added_targets(&self, note: &Record, old: &str, new: &str) -> Vec<String> {
        let [old, new] = [old, new].map(|own| {
            let text = |name| match note.value.as_deref().and_then(|fields| fields.get(name)) {
                _ if name == self.name => own,
                Some(Value::Text(text)) => text,
                _ => "",
            };
            Embeds::of(&TEXTS.map(text).concat()).targets()
        });
        new.difference(&old).cloned().collect()
    }

    /// Writes both edits, and then the new base. If a text was assigned meanwhile, the old base
    /// stays, and the next turn merges again.
    async fn finish(&self, mut base: String, pending: Pending) -> Result<(), ApiError> {
        let mut fields = json!({"pending": null});
        if let Some(last) = self.write(1, &pending.edits[1]).await?
            && self.write(0, &pending.edits[0]).await?.is_some()
        {
            pending.base.iter().for_each(|part| part.splice().apply(&mut base));
            fields = json!({"base": base, "first": pending.first, "last": last, "pending": null});
        }
        update(self.sides[0].0, &self.path, fields).await
    }

    /// Returns the version after the edit, or `None` if the text lacks the version before it.
    async fn write(&self, side: usize, edit: &Edit) -> Result<Option<String>, ApiError> {
        if edit.splices.is_empty() {
            return Ok(Some(edit.version.clone()));
        }
        let (replica, path) = self.sides[side];
        let drafted = block_in_place(|| {
            let mut text = self.text(&self.record(side)?)?;
            if !edit.version.parse().is_ok_and(|it| text.contains(&it)) {
                return Ok(None);
            }
            let drafted = edit.draft(&mut text).map_err(|error| unmergeable(&error))?;
            Ok::<_, ApiError>(drafted.map(|it| (text.contains(&it.version), it)))
        })?;
        let Some((is_written, SharedEdit { change, version, .. })) = drafted else {
            return Ok(None);
        };
        if !is_written {
            let mut ops = vec![(field(self.name)?, FieldOp::Edit(change))];
            if !edit.targets.is_empty() {
                let targets = edit.targets.iter().map(|it| it.as_str().into()).collect();
                ops.push((field(RECEIVED_TARGETS)?, FieldOp::ArrayUnion(targets)));
            }
            let batch = Batch::new(vec![Mutation::update(document(path)?, ops)]);
            writes::save(&**replica, DEFAULT_APP, &batch).await?;
        }
        Ok(Some(version.to_string()))
    }
}

impl Edit {
    /// The actor is a hash of the edit, so every pod makes the same change.
    fn draft(&self, text: &mut Text) -> Result<Option<SharedEdit>, SharedError> {
        let actor = derive_id("rhizome share edit actor v1", &[json!(self).to_string().as_bytes()]);
        let version: SharedVersion = self.version.parse()?;
        text.draft(actor, &version, &Vec::from_iter(self.splices.iter().map(Part::splice)))
    }
}

impl Part {
    fn splice(&self) -> Splice {
        Splice { at: self.at, delete: self.delete, insert: self.insert.clone() }
    }
}

fn parts(old: &str, new: &str) -> Vec<Part> {
    let part = |Splice { at, delete, insert }| Part { at, delete, insert };
    splices(old, new).into_iter().map(part).collect()
}

/// The record of a document that exists.
pub(super) fn read(replica: &Identity, app: &str, path: &str) -> Result<Option<Record>, ApiError> {
    let record = Documents::new(app).record(replica.handle.index(), &document(path)?);
    Ok(record.map_err(|error| api_error::documents(&error))?.filter(|it| it.value.is_some()))
}

/// False for a note that has not arrived yet.
fn is_deleted(space: &Identity, path: &str) -> Result<bool, ApiError> {
    let record = Documents::new(DEFAULT_APP).record(space.handle.index(), &document(path)?);
    Ok(record.map_err(|error| api_error::documents(&error))?.is_some_and(|it| it.value.is_none()))
}

fn unmergeable(error: &SharedError) -> ApiError {
    stall(format!("cannot merge the note: {error}"))
}
