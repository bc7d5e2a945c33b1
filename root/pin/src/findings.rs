//! The audit policy: read a sample, and every block once one is damaged. Callers do the reading.

use rhizome_block::Cid;
use std::collections::BTreeSet;

/// The blocks that an audit has read so far.
#[derive(Debug, Default)]
pub struct Findings {
    is_full: bool,
    intact: BTreeSet<Cid>,
    damaged: BTreeSet<Cid>,
}

impl Findings {
    /// A full audit reads every block, even if its sample is intact.
    #[must_use]
    pub fn new(is_full: bool) -> Self {
        Self { is_full, ..Self::default() }
    }

    /// Records a block that was read back and matches its CID.
    pub fn record_intact(&mut self, cid: Cid) {
        self.intact.insert(cid);
    }

    /// Records a missing or corrupt block, which makes the audit a full one.
    pub fn record_damage(&mut self, cid: Cid) {
        self.damaged.insert(cid);
        self.is_full = true;
    }

    /// Whether the audit reads every block.
    #[must_use]
    pub const fn is_full(&self) -> bool {
        self.is_full
    }

    /// The blocks that were read back intact.
    #[must_use]
    pub const fn intact(&self) -> &BTreeSet<Cid> {
        &self.intact
    }

    /// Every block that was found damaged, even if it is repaired now.
    #[must_use]
    pub const fn damaged(&self) -> &BTreeSet<Cid> {
        &self.damaged
    }

    /// The damaged blocks that have not been read back intact since.
    pub fn unrepaired(&self) -> impl Iterator<Item = &Cid> {
        self.damaged.difference(&self.intact)
    }

    /// Which of `blocks` remain to be read after the sample. No intact block is read twice.
    #[must_use]
    pub fn remaining(&self, blocks: &BTreeSet<Cid>) -> Vec<Cid> {
        if self.is_full { blocks.difference(&self.intact).copied().collect() } else { Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_block::Codec;

    #[test]
    fn damage_extends_the_audit_and_stays_on_record_after_a_repair() {
        let [good, bad, unread] = [0, 1, 2].map(|n| Cid::of(Codec::Raw, &[n]));
        let (all, mut findings) = (BTreeSet::from([good, bad, unread]), Findings::new(false));
        findings.record_intact(good);
        assert_eq!(findings.remaining(&all), []);
        findings.record_damage(bad);
        assert_eq!(Vec::from_iter(findings.unrepaired()), [&bad]);
        findings.record_intact(bad);
        assert_eq!(findings.remaining(&all), [unread]);
        assert_eq!((findings.unrepaired().count(), findings.damaged().len()), (0, 1));
    }
}
