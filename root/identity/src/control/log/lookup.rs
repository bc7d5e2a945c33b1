//! Queries that do not walk the chain. A replica runs them for every record that it takes or
//! commits, so a linear one would make a long log quadratic.

use super::{ControlLog, ControlRecord};
use rhizome_block::Cid;

impl ControlLog {
    /// The CID at `height` of the winning chain. The genesis has height 0.
    #[must_use]
    pub fn cid_at(&self, height: u64) -> Option<Cid> {
        let Some(index) = height.checked_sub(1) else { return Some(self.root) };
        self.chain.get(usize::try_from(index).ok()?).copied()
    }

    /// The winning chain from `height` on, without collecting it.
    pub fn iter_from(&self, height: u64) -> impl DoubleEndedIterator<Item = &ControlRecord> {
        let skipped = usize::try_from(height.saturating_sub(1)).unwrap_or(usize::MAX);
        self.chain.get(skipped..).unwrap_or_default().iter().map(|cid| &self.records[cid].record)
    }

    /// The reforms on the winning chain, oldest first.
    pub fn reforms(&self) -> impl DoubleEndedIterator<Item = &ControlRecord> {
        let on_chain = self.reforms.iter().filter(|(at, cid)| self.cid_at(*at) == Some(*cid));
        on_chain.map(|(_, cid)| &self.records[cid].record)
    }

    /// The tentative reforms on other branches.
    pub fn side_reforms(&self) -> impl Iterator<Item = &ControlRecord> {
        let off_chain = self.reforms.iter().filter(|(at, cid)| self.cid_at(*at) != Some(*cid));
        off_chain.filter_map(|(_, cid)| self.record(cid))
    }

    /// The tentative records on other branches, parents first. Linear only if there are any.
    #[must_use]
    pub fn side_records(&self) -> Vec<&ControlRecord> {
        if self.records.len() == self.chain.len() {
            return Vec::new();
        }
        let is_aside = |one: &&ControlRecord| self.iter_from(one.height()).next() != Some(*one);
        self.tentative().into_iter().filter(is_aside).collect()
    }
}
