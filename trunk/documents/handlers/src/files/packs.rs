//! Reads and replaces a folder's packs of derived results. See `docs/format/derived.md`.

use super::Versions;
use crate::Rows;
use crate::write::{self, Wait};
use rhizome_api::ApiError;
use rhizome_doc::{Batch, Condition, Documents, Filter, Mutation, Operator, Query};
use rhizome_files::pack::{Entry, Pack, PackId};
use rhizome_files::{APP, BlobRef, Digest, VersionId};
use rhizome_identity::DeviceId;
use rhizome_request::api_error;
use rhizome_request::walk::Walk;
use rhizome_schema::Fields;
use std::sync::Arc;

impl Versions<'_> {
    /// Visits the valid packs, in id order and from one snapshot.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn each_pack(self, visit: &mut dyn FnMut(Pack)) -> Result<(), ApiError> {
        self.each_pack_document(&mut |id, fields| {
            Pack::from_fields(id, fields).into_iter().for_each(&mut *visit);
        })
    }

    /// Visits the parts of all packs, without decoding their entries.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn each_part(self, visit: &mut dyn FnMut(BlobRef)) -> Result<(), ApiError> {
        self.each_pack_document(&mut |_, fields| {
            (0..).map_while(|number| Pack::part(fields, number)).for_each(&mut *visit);
        })
    }

    fn each_pack_document(self, visit: &mut dyn FnMut(&str, &Fields)) -> Result<(), ApiError> {
        self.replica().blocking(|| {
            let index = self.replica().snapshot(Rows::Documents);
            let collection = Pack::collection(self.folder());
            Walk::new(&*index, APP, Some(&collection), None).each(|path, record| {
                record.value.iter().for_each(|fields| visit(path.id(), fields));
                true
            })
        })
    }

    /// One pack, if it exists and is valid.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn pack(self, id: PackId) -> Result<Option<Pack>, ApiError> {
        Ok(self.pack_fields(id)?.and_then(|it| Pack::from_fields(&id.to_string(), &it).ok()))
    }

    /// The best entry for a content hash, and its pack.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn derived(self, sha256: Digest) -> Result<Option<(Pack, Entry)>, ApiError> {
        let (field, value) = (rhizome_request::field("hashes")?, Pack::key(sha256).into());
        let filter = Filter { field, operator: Operator::ArrayContains, value };
        let all = Query::of(Pack::collection(self.folder()));
        let (found, _) = self.query(&Query { conditions: vec![Condition::Is(filter)], ..all })?;
        let packs = found.iter().filter_map(|it| Pack::from_fields(it.path.id(), &it.fields).ok());
        let entries = packs.filter_map(|pack| {
            let entries = pack.entries.iter().filter(|entry| entry.sha256 == sha256);
            let entry = entries.min_by_key(|entry| entry.state)?.clone();
            Some((pack, entry))
        });
        Ok(entries.min_by_key(|(_, entry)| entry.state))
    }

    /// Adds a pack and deletes others, in one batch. The new parts must be stored already.
    ///
    /// # Errors
    ///
    /// Fails if the replica refuses the write.
    pub async fn replace_packs(self, old: &[PackId], new: Option<&Pack>) -> Result<(), ApiError> {
        let paths = |id| Pack::paths(self.folder(), id);
        let added = new.into_iter().flat_map(|it| paths(it.id).into_iter().zip(it.to_fields()));
        let mut ops = Vec::from_iter(added.map(|(path, fields)| Mutation::set(path, fields)));
        ops.extend(old.iter().flat_map(|id| paths(*id)).map(Mutation::delete));
        let batch = Batch::new(ops);
        write::write_own(self.replica(), APP, &batch, Wait::of(None, None)).await.map(drop)
    }

    /// The device that wrote a version.
    ///
    /// # Errors
    ///
    /// Fails if the index is unreadable.
    pub fn author(self, id: VersionId) -> Result<Option<DeviceId>, ApiError> {
        let stamps = self.record(id)?.stamps;
        let stamp = stamps.below.get("sha256").and_then(|it| it.own).or(stamps.own);
        Ok(stamp.map(|stamp| stamp.log.author))
    }

    /// The part that `files.read` names as `PACK.NUMBER`.
    pub(super) fn part(self, name: &str) -> Result<Option<BlobRef>, ApiError> {
        let Some((id, number)) = name.split_once('.') else { return Ok(None) };
        let (Ok(id), Ok(number)) = (id.parse(), number.parse()) else { return Ok(None) };
        Ok(self.pack_fields(id)?.and_then(|fields| Pack::part(&fields, number)))
    }

    fn pack_fields(self, id: PackId) -> Result<Option<Arc<Fields>>, ApiError> {
        let [path, _] = Pack::paths(self.folder(), id);
        let record = Documents::new(APP).record(self.replica().index(), &path);
        Ok(record.map_err(|error| api_error::documents(&error))?.and_then(|record| record.value))
    }
}
