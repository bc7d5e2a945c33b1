//! Carries out one batch of a plan's steps in the space. All calls block.

use super::plan::{Delivery, Step};
use super::record::Share;
use super::stall;
use crate::store::PodStore;
use rhizome_api::ApiError;
use rhizome_api::files::PART_BYTES;
use rhizome_files::{BlobRef, Digest, FileId, FolderId, UNTIL_MAX, Version, VersionId};
use rhizome_folder::{Change, Store};
use rhizome_handlers::files::{Expired, Stored, Versions};
use rhizome_handlers::outgoing::{Cleaning, Item, Origin, Reader};
use rhizome_home::clock;
use rhizome_node::Identity;
use rhizome_service::PodContext;
use sha2::{Digest as _, Sha256};
use std::collections::BTreeMap;
use std::io::{self, Cursor, Read};
use std::sync::Arc;
use tokio::runtime;

pub(super) struct Transfer {
    pub share: Share,
    pub context: PodContext,
    pub identity: Arc<Identity>,
    pub space: Arc<Identity>,
    pub target: FolderId,
    /// The member's name.
    pub device: String,
    pub items: Arc<BTreeMap<VersionId, Item>>,
    pub runtime: runtime::Handle,
}

enum Outcome {
    Copied(Box<Version>),
    Refused,
    /// The original has ended meanwhile, so another plan follows.
    Outdated,
}

/// A file's bytes as they leave.
struct Cleaned<'a> {
    reader: Reader<'a>,
    item: &'a Item,
    cleaning: &'a Cleaning,
    runtime: &'a runtime::Handle,
    offset: u64,
    chunk: Cursor<Vec<u8>>,
    hash: Sha256,
}

impl Transfer {
    /// A file that fails does not hold back the others, nor any deletion.
    pub fn run(self, steps: Vec<Step>) -> Result<(), ApiError> {
        let (mut marks, mut deleted, mut deliveries) = (Vec::new(), Vec::new(), Vec::new());
        for step in steps {
            match step {
                Step::Mark(id) => marks.push(id),
                Step::Delete(copy) => deleted.push(*copy),
                Step::Copy(delivery) => deliveries.push(*delivery),
            }
        }
        if !self.share.is_unchanged(&self.identity)? {
            return Ok(());
        }
        self.expire(&marks, &deleted)?;
        if deliveries.is_empty() { Ok(()) } else { self.deliver(deliveries) }
    }

    fn deliver(&self, deliveries: Vec<Delivery>) -> Result<(), ApiError> {
        let space = Arc::clone(&self.space);
        let mut store = PodStore::open(space, self.target, self.runtime.clone(), Arc::default());
        let (mut changes, mut marks, mut replaced) = (Vec::new(), Vec::new(), Vec::new());
        let mut failure = None;
        for delivery in deliveries {
            match self.copy(&delivery, &mut store) {
                Ok(Outcome::Copied(copy)) => {
                    changes.push(Change { end: copy.parents.clone(), add: vec![*copy] });
                }
                Ok(Outcome::Refused) => marks.push(delivery.refusal),
                Ok(Outcome::Outdated) => continue,
                Err(error) => {
                    let reason = format!("cannot copy {}: {}", delivery.path, error.message);
                    failure.get_or_insert(reason);
                    continue;
                }
            }
            replaced.extend(delivery.replaces);
        }
        if !self.share.is_unchanged(&self.identity)? {
            return Ok(());
        }
        store.commit(&changes, clock::now_ms()).map_err(|error| stall(error.to_string()))?;
        self.expire(&marks, &replaced)?;
        failure.map_or(Ok(()), |reason| Err(stall(reason)))
    }

    /// It also works in a deleted folder, which an owner could restore, and on a full disk.
    fn expire(&self, marks: &[VersionId], copies: &[Version]) -> Result<(), ApiError> {
        let _reserve = self.space.handle.store().borrow_reserve();
        let versions = Versions::new(&*self.space, self.target);
        self.runtime.block_on(Expired::of(marks, copies).delete(versions)).map(drop)
    }

    fn copy(&self, delivery: &Delivery, store: &mut PodStore) -> Result<Outcome, ApiError> {
        let item = &self.items[&delivery.original];
        let Origin { folder, version: original } = item.origin.as_ref().expect("it is no note");
        let now = Versions::new(&*self.identity, *folder).get(original.id)?;
        if !matches!(now, Stored::Version(it) if it.is_current()) {
            return Ok(Outcome::Outdated);
        }
        let old = delivery.replaces.as_ref();
        let Some((content, sha256)) = self.contents(delivery, item, original, store)? else {
            return Ok(Outcome::Refused);
        };
        Ok(Outcome::Copied(Box::new(Version {
            id: delivery.id,
            file: old.map_or(FileId(delivery.id.0), |old| old.file),
            parents: Vec::from_iter(old.map(|old| old.id)),
            path: delivery.path.clone(),
            size: content.as_ref().map_or(0, |content| content.bytes),
            content,
            sha256,
            executable: false,
            private: false,
            device: self.device.clone(),
            from_ms: clock::now_ms(),
            until_ms: UNTIL_MAX,
            ..Version::clone(original)
        })))
    }

    /// Encrypts the cleaned bytes with the space's keys. `None` if the file cannot be cleaned.
    fn contents(
        &self,
        delivery: &Delivery,
        item: &Item,
        original: &Version,
        store: &mut PodStore,
    ) -> Result<Option<(Option<BlobRef>, Digest)>, ApiError> {
        let old = delivery.replaces.as_ref();
        let old = old.filter(|old| store.can_reuse_content(old).unwrap_or(false));
        let reused = |old: &Version| Ok(Some((old.content.clone(), old.sha256)));
        if let Some(old) = old.filter(|_| delivery.is_reusable) {
            return reused(old);
        }
        let mut reader = Reader::new(&self.context);
        let Ok(cleaning) = self.runtime.block_on(reader.clean(item, &self.share.include))? else {
            return Ok(None);
        };
        let is_same = |old: &&Version| old.has_same_contents(original) && old.size == original.size;
        if let Some(old) = old.filter(is_same).filter(|_| cleaning.is_unchanged()) {
            return reused(old);
        }
        let (size, runtime) = (cleaning.bytes(item.contents.bytes()), &self.runtime);
        let (offset, chunk, hash) = Default::default();
        let mut bytes = Cleaned { reader, item, cleaning: &cleaning, runtime, offset, chunk, hash };
        let content = (size > 0).then(|| store.write(&delivery.path, size, &mut bytes));
        let content = content.transpose().map_err(|error| stall(error.to_string()))?;
        Ok(Some((content, Digest(bytes.hash.finalize().into()))))
    }
}

impl Read for Cleaned<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let rest = self.cleaning.bytes(self.item.contents.bytes()) - self.offset;
        if self.chunk.position() == self.chunk.get_ref().len() as u64 && rest > 0 {
            let (contents, length) = (&self.item.contents, rest.min(PART_BYTES as u64));
            let next =
                self.reader.read_cleaned(contents, self.cleaning, self.offset, length as usize);
            let chunk = self.runtime.block_on(next).map_err(|it| io::Error::other(it.message))?;
            self.hash.update(&chunk);
            (self.offset, self.chunk) = (self.offset + length, Cursor::new(chunk));
        }
        self.chunk.read(buffer)
    }
}
