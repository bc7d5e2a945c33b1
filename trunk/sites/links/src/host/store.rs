//! A tenant's link blocks in the host's records, and their charge to its quota. All calls block.

use super::audit::Audit;
use super::entry::Entry;
use super::integrity::Stored;
use crate::protocol::{BlockName, LinkId};
use rhizome_api::{ApiError, Problem};
use rhizome_home::IdentityHome;
use rhizome_home::blocking::{block_in_place, lock};
use rhizome_host::records;
use rhizome_identity::IdentityId;
use rhizome_node::Node;
use rhizome_node::quota::set_link_bytes;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Mutex;

/// Tenants share these by their ids. A local lock suffices: one node at a time serves a tenant.
#[derive(Default)]
pub(crate) struct Locks([Mutex<()>; 32]);

/// The stored bytes of each link of a tenant. It is raised before blocks are written, and lowered
/// after they are deleted, so a crash leaves no block that is not charged.
#[derive(Default, Deserialize, Serialize)]
pub(crate) struct Usage {
    links: BTreeMap<LinkId, u64>,
}

#[derive(Clone, Copy)]
pub(super) struct Store<'a> {
    pub(super) node: &'a Node,
    pub(super) tenant: &'a IdentityId,
}

impl Store<'_> {
    /// Serializes the tenant's changes.
    pub(super) fn locked<T>(self, work: impl FnOnce() -> T) -> T {
        let locks = &self.node.state::<Locks>().0;
        let at = self.tenant.to_string().bytes().map(usize::from).sum::<usize>() % locks.len();
        block_in_place(|| {
            let _alone = lock(&locks[at]);
            work()
        })
    }

    pub(super) fn home(self) -> Option<IdentityHome> {
        self.node.by_name(&rhizome_channel::server_name(self.tenant))
    }

    pub(super) fn usage(self) -> Result<BTreeMap<LinkId, u64>, ApiError> {
        Ok(records::read::<Usage>(self.node, &self.usage_key())?.unwrap_or_default().links)
    }

    /// Changes the bytes of a link. `None` stands for a link that is not listed.
    pub(super) fn charge(
        self,
        id: &LinkId,
        change: impl Fn(Option<u64>) -> Option<u64>,
    ) -> Result<(), ApiError> {
        let total = records::update(self.node, &self.usage_key(), |old: Option<Usage>| {
            let mut links = old.unwrap_or_default().links;
            let bytes = change(links.remove(id));
            links.extend(bytes.map(|bytes| (id.clone(), bytes)));
            let total = links.values().sum();
            Ok((Usage { links }, total))
        })?;
        self.note(total)
    }

    /// Tells the quota, which reads only the tenant's folder.
    pub(super) fn note(self, total: u64) -> Result<(), ApiError> {
        self.home().map_or(Ok(()), |home| Ok(set_link_bytes(&home, total)?))
    }

    /// The link, unless it is another tenant's.
    pub(super) fn entry(self, id: &LinkId) -> Result<Option<Entry>, ApiError> {
        Ok(Entry::read(self.node, id)?.filter(|entry| entry.tenant == self.tenant.to_string()))
    }

    pub(super) fn blocks(self, id: &LinkId) -> Result<BTreeSet<BlockName>, ApiError> {
        let prefix = self.block_prefix(id);
        let keys = records::list(self.node, &prefix)?;
        Ok(keys.iter().filter_map(|key| key[prefix.len()..].to_owned().try_into().ok()).collect())
    }

    pub(super) fn get(self, id: &LinkId, name: &BlockName) -> Result<Stored, ApiError> {
        let key = self.block_prefix(id) + name.as_str();
        records::perform("read", &key, || match self.node.records().get(&key) {
            Ok(found) => Ok(found.map_or(Stored::Missing, |it| Stored::decode(name, it.bytes))),
            Err(error) if is_unreadable(&error) => Ok(Stored::Corrupt),
            Err(error) => Err(error),
        })
    }

    /// Replaces a stored block unless it is known to be intact.
    pub(super) fn put(self, id: &LinkId, blocks: &[(&BlockName, &[u8])]) -> Result<(), ApiError> {
        records::each(self.node, blocks, |(name, bytes)| {
            let (key, record) =
                (self.block_prefix(id) + name.as_str(), Stored::encode(name, bytes));
            let create = || self.node.records().create(&key, &record);
            let created = records::perform("write", &key, create);
            if matches!(created, Ok(Some(_))) {
                return Ok(());
            }
            match self.get(id, name)? {
                Stored::Intact(_) | Stored::Missing => created.map(drop),
                Stored::Unchecked(_) | Stored::Corrupt => {
                    records::delete(self.node, &key)?;
                    records::perform("write", &key, create).map(drop)
                }
            }
        })
    }

    /// Upgrades a block of version 1, unless it is replaced or deleted meanwhile.
    pub(super) fn add_checksum(self, id: &LinkId, name: &BlockName) -> Result<(), ApiError> {
        let (key, records) = (self.block_prefix(id) + name.as_str(), self.node.records());
        records::perform("write", &key, || {
            if let Some(old) = records.get(&key)?
                && let Stored::Unchecked(block) = Stored::decode(name, old.bytes)
            {
                records.replace(&key, &old.version, &Stored::encode(name, &block))?;
            }
            Ok(())
        })
    }

    pub(super) fn remove(self, id: &LinkId, blocks: &[&BlockName]) -> Result<(), ApiError> {
        let remove = |name: &str| records::delete(self.node, &(self.block_prefix(id) + name));
        records::each(self.node, blocks, |name| remove(name.as_str()))
    }

    /// Deletes the entry first, which ends all downloads and needs no free disk space.
    pub(super) fn delete(self, id: &LinkId) -> Result<(), ApiError> {
        let is_own = match self.entry(id) {
            Err(error) if error.id == Problem::DAMAGED.id => self.usage()?.contains_key(id),
            entry => entry?.is_some(),
        };
        if is_own {
            records::delete(self.node, &Entry::key(id))?;
        }
        Audit { store: self, id }.delete()?;
        self.remove(id, &Vec::from_iter(&self.blocks(id)?))?;
        self.charge(id, |_| None)
    }

    fn usage_key(self) -> String {
        format!("link-usage/{}", self.tenant)
    }

    fn block_prefix(self, id: &LinkId) -> String {
        format!("link-data/{}/{id}/", self.tenant)
    }
}

pub(crate) fn delete_all(node: &Node, tenant: &IdentityId) -> Result<(), ApiError> {
    let store = Store { node, tenant };
    store.locked(|| {
        store.usage()?.keys().try_for_each(|id| store.delete(id))?;
        records::delete(node, &store.usage_key())
    })
}

/// Whether a record's bytes are bad, unlike an outage. A bad sector fails with `EIO`.
fn is_unreadable(error: &io::Error) -> bool {
    const EIO: i32 = 5;
    error.kind() == io::ErrorKind::InvalidData || cfg!(unix) && error.raw_os_error() == Some(EIO)
}
