//! One site's entry, manifests and blocks in the host's records. All calls block.

use super::catalog;
use super::entry::{Entry, superseded};
use crate::manifest::{Manifest, Sizes, merge};
use crate::unverified;
use rhizome_api::{ApiError, Problem};
use rhizome_home::blocking::block_in_place;
use rhizome_host::records;
use rhizome_ipfs::{Cid, Codec};
use rhizome_node::Node;
use rhizome_node::hosted::FREE_BYTES_TAKEN_IN;
use std::collections::BTreeSet;
use std::io;

const ENTRIES: &str = "sites/";

/// The names of all sites.
pub(super) fn names(node: &Node) -> Result<Vec<String>, ApiError> {
    Ok(records::list(node, ENTRIES)?.iter().map(|key| key[ENTRIES.len()..].to_owned()).collect())
}

#[derive(Clone, Copy)]
pub(super) struct Store<'a> {
    pub(super) node: &'a Node,
    pub(super) name: &'a str,
}

impl Store<'_> {
    pub(super) fn entry(self) -> Result<Option<Entry>, ApiError> {
        records::read(self.node, &self.entry_key())
    }

    /// Changes the entry atomically, and announces the change to all nodes.
    pub(super) fn update(
        self,
        change: impl Fn(Option<Entry>) -> Result<Entry, ApiError>,
    ) -> Result<Entry, ApiError> {
        let change = |old| change(old).map(|new| (new.clone(), new));
        let entry = records::update(self.node, &self.entry_key(), change)?;
        catalog::announce(self.node, self.name, true).map(|()| entry)
    }

    /// Replaces the entry if it still equals `old`, then deletes the blocks that nothing needs.
    pub(super) fn replace(self, old: Option<&Entry>, new: &Entry) -> Result<(), ApiError> {
        self.update(|now| (now.as_ref() == old).then(|| new.clone()).ok_or_else(superseded))?;
        let (manifests, blocks) = (new.manifests(), self.inventory(new)?);
        let is_garbage = |cid: &&Cid| !manifests.contains(cid) && !blocks.contains_key(cid);
        self.remove_all(self.cids()?.iter().filter(is_garbage))
    }

    pub(super) fn remove_all<'a>(
        self,
        cids: impl Iterator<Item = &'a Cid>,
    ) -> Result<(), ApiError> {
        records::each(self.node, &cids.collect::<Vec<_>>(), |cid| self.remove(cid))
    }

    /// Refuses to store `bytes` more if tenants would lack the disk space for their writes.
    pub(super) fn check_space(self, bytes: u64) -> Result<(), ApiError> {
        if bytes == 0 || self.node.storage().is_some() {
            return Ok(());
        }
        let free = fs4::available_space(self.node.dir()).map_err(|error| failed(&error))?;
        if free < bytes.saturating_add(FREE_BYTES_TAKEN_IN) {
            let message = "the host's disk is too full for this site; ask its operator for space";
            return Err(ApiError::new(Problem::DISK, message));
        }
        Ok(())
    }

    /// Deletes the entry, which frees the name.
    pub(super) fn forget(self) -> Result<(), ApiError> {
        records::delete(self.node, &self.entry_key())?;
        catalog::announce(self.node, self.name, false)
    }

    /// The blocks of all retained versions and of the unfinished upload.
    pub(super) fn inventory(self, entry: &Entry) -> Result<Sizes, ApiError> {
        let mut all = Sizes::new();
        entry.manifests().iter().try_for_each(|cid| merge(&mut all, &self.manifest(cid)?))?;
        Ok(all)
    }

    pub(super) fn manifest(self, cid: &Cid) -> Result<Sizes, ApiError> {
        let bytes = self.get(cid)?.ok_or_else(|| {
            unverified("the host lost a manifest; unpublish the site and publish it again")
        })?;
        rhizome_block::decode::<Manifest>(&bytes).map_err(unverified)?.sizes()
    }

    /// Reads a block. A corrupt one is deleted, so that the next publish uploads it again.
    pub(super) fn get(self, cid: &Cid) -> Result<Option<Vec<u8>>, ApiError> {
        let found = block_in_place(|| self.node.records().get(&self.block_key(cid)));
        let bytes = found.map_err(|error| failed(&error))?.map(|record| record.bytes);
        if bytes.as_ref().is_some_and(|bytes| !cid.names(bytes)) {
            tracing::warn!(site = self.name, %cid, "deleting a corrupt site block");
            return self.remove(cid).map(|()| None);
        }
        Ok(bytes)
    }

    pub(super) fn put(self, cid: &Cid, bytes: &[u8]) -> Result<(), ApiError> {
        if !cid.names(bytes) {
            return Err(unverified(format!("block {cid} does not match its hash")));
        }
        let created = block_in_place(|| self.node.records().create(&self.block_key(cid), bytes));
        created.map(drop).map_err(|error| failed(&error))
    }

    pub(super) fn remove(self, cid: &Cid) -> Result<(), ApiError> {
        records::delete(self.node, &self.block_key(cid))
    }

    /// The stored blocks and manifests.
    pub(super) fn cids(self) -> Result<BTreeSet<Cid>, ApiError> {
        let keys = records::list(self.node, &format!("site-data/{}/", self.name))?;
        Ok(keys.iter().filter_map(|key| key.rsplit('/').next()?.parse().ok()).collect())
    }

    fn entry_key(self) -> String {
        format!("{ENTRIES}{}", self.name)
    }

    fn block_key(self, cid: &Cid) -> String {
        let folder = if cid.codec() == Codec::DagCbor { "manifests" } else { "blocks" };
        format!("site-data/{}/{folder}/{cid}", self.name)
    }
}

fn failed(error: &io::Error) -> ApiError {
    ApiError::new(records::problem_of(error), "the host's site storage failed").caused_by(error)
}
