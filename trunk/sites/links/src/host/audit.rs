//! Compares a stored link with its inventory, and records the damage for the owner's pod, which
//! repairs it, and for `admin health`. All calls block, and need the tenant's lock.
//!
//! Another node of the host can record damage that has just been repaired. The next plan checks it
//! again, and no audit deletes a block.

use super::entry::Entry;
use super::integrity::{Damage, Inventory, Stored};
use super::store::Store;
use crate::protocol::{BlockName, LinkId};
use rhizome_api::{ApiError, Problem};
use rhizome_host::health::LINK_DAMAGE;
use rhizome_host::records;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::{BTreeMap, BTreeSet};

/// One link of a tenant.
#[derive(Clone, Copy)]
pub(super) struct Audit<'a> {
    pub(super) store: Store<'a>,
    pub(super) id: &'a LinkId,
}

impl Audit<'_> {
    /// The damage that the last audit found.
    pub(super) fn damage(self) -> Result<Damage, ApiError> {
        Ok(self.read(&self.damage_key())?.unwrap_or_default())
    }

    /// Looks for missing blocks, and reads the `suspects`. Returns the stored blocks that are not
    /// known to be corrupt.
    pub(super) fn run(
        self,
        entry: &Entry,
        suspects: &BTreeSet<BlockName>,
    ) -> Result<BTreeSet<BlockName>, ApiError> {
        let (stored, known) = (self.store.blocks(self.id)?, self.damage()?);
        let mut corrupt = known.corrupt() - suspects;
        for name in suspects.intersection(&stored) {
            if self.store.get(self.id, name)? == Stored::Corrupt {
                corrupt.insert(name.clone());
            }
        }
        if let Some(head) = &entry.head {
            let inventory = match self.read(&self.inventory_key())? {
                Some(inventory) => inventory,
                // Releases before 0.3.0 kept none.
                None => self.write(&self.inventory_key(), Inventory::new(head, stored.clone()))?,
            };
            let damage = inventory.damage(head, &stored, &corrupt);
            if damage != known {
                self.record(damage)?;
            }
        }
        Ok(&stored - &corrupt)
    }

    /// Notes that the link is whole, and consists of `head` and `blocks`.
    pub(super) fn commit(self, head: &str, blocks: &BTreeSet<BlockName>) -> Result<(), ApiError> {
        self.write(&self.inventory_key(), Inventory::new(head, blocks.clone()))?;
        self.clear_damage()
    }

    pub(super) fn clear_damage(self) -> Result<(), ApiError> {
        records::delete(self.store.node, &self.damage_key())
    }

    pub(super) fn delete(self) -> Result<(), ApiError> {
        records::delete(self.store.node, &self.inventory_key())?;
        self.clear_damage()
    }

    fn record(self, damage: Damage) -> Result<(), ApiError> {
        if damage.count() == 0 {
            return self.clear_damage();
        }
        tracing::warn!(link = %self.id, blocks = damage.count(), "a link is damaged");
        self.write(&self.damage_key(), damage).map(drop)
    }

    /// Both records can be made again, so a corrupt one is deleted.
    fn read<T: DeserializeOwned>(self, key: &str) -> Result<Option<T>, ApiError> {
        match records::read(self.store.node, key) {
            Err(error) if error.id == Problem::DAMAGED.id => {
                records::delete(self.store.node, key).map(|()| None)
            }
            read => read,
        }
    }

    fn write<T>(self, key: &str, value: T) -> Result<T, ApiError>
    where
        T: Clone + DeserializeOwned + Serialize,
    {
        records::update(self.store.node, key, |_| Ok((value.clone(), ())))?;
        // Another node may have deleted the link meanwhile.
        if self.store.entry(self.id)?.is_none() {
            self.delete()?;
        }
        Ok(value)
    }

    fn inventory_key(self) -> String {
        format!("link-inventory/{}/{}", self.store.tenant, self.id)
    }

    fn damage_key(self) -> String {
        damage_prefix(self.store) + self.id.as_str()
    }
}

/// The number of damaged blocks in each damaged link of a tenant.
pub(super) fn damaged_links(store: Store) -> Result<BTreeMap<LinkId, u64>, ApiError> {
    let (prefix, mut counts) = (damage_prefix(store), BTreeMap::new());
    for key in records::list(store.node, &prefix)? {
        let Ok(id) = LinkId::try_from(key[prefix.len()..].to_owned()) else { continue };
        let count = Audit { store, id: &id }.damage()?.count();
        counts.insert(id, count);
    }
    Ok(counts)
}

fn damage_prefix(store: Store) -> String {
    format!("{LINK_DAMAGE}{}/", store.tenant)
}
