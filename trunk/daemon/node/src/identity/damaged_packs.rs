//! The file `damaged-packs`: the packs that the automatic repair of a tenant reads.
//!
//! Reading all of them would download the whole tenant from a bucket. The file moves between nodes
//! with the tenant. It is emptied and never deleted, because only existing files replace old ones.

use crate::api_error;
use crate::identity::{Identity, packs};
use rhizome_api::ApiError;
use rhizome_block::Cid;
use rhizome_home::IdentityHome;
use rhizome_home::blocking::block_in_place;
use rhizome_replica::{LOST_MAX, block_location};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

/// The file that lists a tenant's damaged packs.
pub const DAMAGED_PACKS_NOTE: &str = "damaged-packs";

const VERSION: u8 = 1;

/// The scrub and a repair may change the file at the same time.
static CHANGING: Mutex<()> = Mutex::new(());

#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct DamagedPacks {
    version: u8,
    /// Packs with a loss that the last repair left.
    lost: BTreeSet<u32>,
    /// Packs that have yet to be checked, or to be rewritten after a repair.
    suspect: BTreeSet<u32>,
    /// The file was unreadable, so any pack may have a loss.
    all: bool,
}

impl DamagedPacks {
    pub(crate) fn load(home: &IdentityHome) -> Self {
        home.note(DAMAGED_PACKS_NOTE).map_or_else(Self::default, |json| Self::read(&json))
    }

    pub(crate) fn has_losses(&self) -> bool {
        self.all || !self.lost.is_empty()
    }

    pub(super) fn has_suspects(&self) -> bool {
        !self.suspect.is_empty()
    }

    pub(super) fn contains(&self, pack: u32) -> bool {
        self.all || self.lost.contains(&pack) || self.suspect.contains(&pack)
    }

    pub(super) fn has_more_than(&self, earlier: &Self) -> bool {
        self.suspect.iter().any(|pack| !earlier.contains(*pack))
    }

    fn read(json: &[u8]) -> Self {
        let stored = serde_json::from_slice::<Self>(json).ok().filter(|it| it.version == VERSION);
        stored.unwrap_or_else(|| Self { all: true, ..Self::default() })
    }

    /// Records a repair of the `checked` packs, and returns those that it left whole. They stay
    /// suspect until they are rewritten. `unrepaired` is `None` if that may be any of them.
    fn note_repair(
        &mut self,
        checked: &dyn Fn(u32) -> bool,
        unrepaired: Option<&BTreeSet<u32>>,
    ) -> BTreeSet<u32> {
        let listed = self.lost.union(&self.suspect).copied();
        let listed = BTreeSet::from_iter(listed.filter(|pack| checked(*pack)));
        let unrepaired = unrepaired.unwrap_or(&listed);
        let whole = &listed - unrepaired;
        self.lost = &(&self.lost - &listed) | unrepaired;
        self.suspect = &(&self.suspect - unrepaired) | &whole;
        self.all = false;
        whole
    }
}

/// Adds `packs` to a tenant's suspects, with those in which a read failed, and returns the list.
pub(super) fn suspect(identity: &Identity, packs: BTreeSet<u32>) -> DamagedPacks {
    change(identity, |it| {
        it.suspect.extend(packs.into_iter().chain(identity.handle.store.packs().take_suspects()));
        it.clone()
    })
}

/// The packs of these blocks, or `None` if the list of blocks may have been cut short.
pub(super) fn packs_of(
    identity: &Identity,
    blocks: &BTreeSet<Cid>,
) -> Result<Option<BTreeSet<u32>>, ApiError> {
    let mut packs = BTreeSet::new();
    for cid in blocks {
        let location = block_location(identity.handle.index(), cid);
        packs
            .extend(location.map_err(|error| api_error::replica(&error))?.and_then(|it| it.pack()));
    }
    Ok((blocks.len() < LOST_MAX).then_some(packs))
}

/// Records which of a tenant's `checked` packs still have `corrupt` blocks, and rewrites the other
/// listed ones. A repair only appends, so they would still name objects that a backup cannot read.
pub(super) async fn after_repair(
    identity: &Identity,
    checked: &(dyn Fn(u32) -> bool + Sync),
    corrupt: &BTreeSet<Cid>,
) -> Result<(), ApiError> {
    let unrepaired = packs_of(identity, corrupt)?;
    suspect(identity, BTreeSet::new());
    let whole = change(identity, |it| it.note_repair(checked, unrepaired.as_ref()));
    if whole.is_empty() {
        return Ok(());
    }
    match packs::rewrite(identity, &whole).await {
        Ok(true) => change(identity, |it| it.suspect.retain(|pack| !whole.contains(pack))),
        Ok(false) => {}
        Err(error) => tracing::warn!(%error, "cannot rewrite the repaired packs"),
    }
    Ok(())
}

fn change<T>(identity: &Identity, apply: impl FnOnce(&mut DamagedPacks) -> T) -> T {
    block_in_place(|| {
        let _changing = CHANGING.lock().unwrap_or_else(PoisonError::into_inner);
        let before = DamagedPacks::load(&identity.home);
        let mut after = before.clone();
        let result = apply(&mut after);
        if after != before {
            after.version = VERSION;
            let json = serde_json::to_vec(&after).expect("the list has a JSON form");
            if let Err(error) = identity.home.write_note(DAMAGED_PACKS_NOTE, &json) {
                tracing::error!(%error, "cannot save the list of damaged packs");
            }
        }
        result
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_1_is_read_and_a_repair_changes_only_the_packs_that_it_checked() {
        let mut packs = DamagedPacks::read(include_bytes!("../../fixtures/damaged-packs-v1.json"));
        assert_eq!((&packs.lost, &packs.suspect), (&[1, 2].into(), &[3, 4].into()));
        assert_eq!(packs.note_repair(&|pack| pack < 4, Some(&[3].into())), [1, 2].into());
        assert_eq!((&packs.lost, &packs.suspect), (&[3].into(), &[1, 2, 4].into()));
        assert!(packs.note_repair(&|_| true, None).is_empty());
        assert_eq!(packs.lost, [1, 2, 3, 4].into());
    }

    #[test]
    fn an_unreadable_list_counts_as_damage_in_any_pack() {
        let packs = DamagedPacks::read(b"{");
        assert!(packs.has_losses() && packs.contains(7));
    }
}
