//! Writes albums and photo details as items of the batch, so that the usual undo covers them.

use super::Target;
use crate::ledger::{self, BatchRow, ItemRow};
use crate::{Job, fields_of, fingerprint, is_contested};
use rhizome_api::ApiError;
use rhizome_api::import::ImportKind;
use rhizome_doc::Mutation;
use rhizome_import::Product;
use rhizome_node::api_error;
use rhizome_schema::{DocPath, Fields, Value, json};
use rhizome_takeout::documents;
use std::collections::BTreeSet;
use std::sync::Arc;

/// An event is written before its documents exceed this size. It also holds their undo records.
const EVENT_BYTES: usize = 64 << 10;

/// The documents of one target, compared with the stored ones.
#[derive(Default)]
pub struct Changes {
    writes: Vec<Write>,
    unchanged: u64,
    edited: Vec<DocPath>,
}

struct Write {
    path: DocPath,
    before: Option<Arc<Fields>>,
    fields: Fields,
}

impl Changes {
    pub fn plan(job: &Job, target: &Target) -> Result<Self, ApiError> {
        let (mut changes, folder) = (Self::default(), target.folder.id());
        if target.scan.product != Product::Photos {
            return Ok(changes);
        }
        let imported = imported_states(job)?;
        let parse = |path: &str| DocPath::parse(path).map_err(|error| api_error::invalid(&error));
        for photo in (0..target.steps.len()).filter_map(|at| target.placed(at)) {
            if let Some((path, fields)) = documents::details(folder, photo) {
                changes.add(job, &imported, parse(&path)?, fields)?;
            }
        }
        for album in &target.scan.albums {
            let path = |part: usize| parse(&documents::album_path(folder, album, part));
            let mut stored = Vec::new();
            while let Some(fields) = fields_of(&job.identity, &path(stored.len())?)? {
                stored.push(Fields::clone(&fields));
            }
            let members = Vec::from_iter(album.members.iter().filter_map(|at| target.placed(*at)));
            let parts = documents::album(folder, album, &members, &stored);
            for (part, fields) in parts.into_iter().enumerate() {
                changes.add(job, &imported, path(part)?, fields)?;
            }
        }
        Ok(changes)
    }

    fn add(
        &mut self,
        job: &Job,
        imported: &BTreeSet<(String, String)>,
        path: DocPath,
        mut fields: Fields,
    ) -> Result<(), ApiError> {
        let before = fields_of(&job.identity, &path)?;
        // Only the import that moves a photo knows that it needs its date here.
        if let Some(taken) = before.as_ref().and_then(|it| it.get("taken")) {
            fields.entry("taken".to_owned()).or_insert_with(|| taken.clone());
        }
        let is_edited = |it: &Fields| !imported.contains(&(path.to_string(), fingerprint(it)));
        if before.as_deref() == Some(&fields) {
            self.unchanged += 1;
        } else if before.as_deref().is_some_and(is_edited) || is_contested(&job.identity, &path)? {
            self.edited.push(path);
        } else {
            self.writes.push(Write { path, before, fields });
        }
        Ok(())
    }

    pub fn pending(&self) -> u64 {
        self.writes.len() as u64
    }

    /// The numbers of new, updated and unchanged documents.
    pub fn counts(&self) -> [u64; 3] {
        let new = self.writes.iter().filter(|write| write.before.is_none()).count() as u64;
        [new, self.pending() - new, self.unchanged]
    }

    /// The documents that stay as the user edited them.
    pub fn edited(&self) -> &[DocPath] {
        &self.edited
    }

    pub fn write(&self, job: &Job, batch: &BatchRow) -> Result<(), ApiError> {
        let (items, mut ops, mut bytes) = (ledger::items(&batch.document()?), Vec::new(), 0);
        for Write { path, before, fields } in &self.writes {
            bytes += Value::fields_size(fields);
            if bytes > EVENT_BYTES && !ops.is_empty() {
                crate::undo::write(&job.identity, std::mem::take(&mut ops))?;
                bytes = Value::fields_size(fields);
            }
            let note = items.doc(path.id()).map_err(|error| api_error::invalid(&error))?;
            // A resumed batch is undone to the state before its first run.
            let (new, before) = match ledger::item(&job.identity, &note)? {
                Some(own) => (own.new, own.before),
                None => (before.is_none(), before.as_deref().map(json::fields_to_json)),
            };
            let row =
                ItemRow { document: path.clone(), new, fingerprint: fingerprint(fields), before };
            let mut row = row.own_fields();
            row.insert("v".to_owned(), Value::Int(1));
            row.insert("source".to_owned(), ImportKind::Takeout.name().into());
            // An album only gains fields, and merging keeps what other devices add meanwhile.
            let is_album = path.collection().as_str() == documents::ALBUMS;
            let write = if is_album { Mutation::merge } else { Mutation::set };
            ops.extend([write(path.clone(), fields.clone()), Mutation::set(note, row)]);
        }
        if ops.is_empty() { Ok(()) } else { crate::undo::write(&job.identity, ops) }
    }
}

/// The documents that Takeout imports wrote, with their fingerprints then.
fn imported_states(job: &Job) -> Result<BTreeSet<(String, String)>, ApiError> {
    let mut states = BTreeSet::new();
    for batch in ledger::batches(&job.identity)?.iter().filter(|it| it.kind == ImportKind::Takeout)
    {
        let items = ledger::items_of(&job.identity, &batch.id)?;
        states.extend(
            items.into_iter().map(|(_, item)| (item.document.to_string(), item.fingerprint)),
        );
    }
    Ok(states)
}
