//! Counts the sets by everything that status asks about them, so that the counts stay valid when
//! devices come and go.

use super::{Changes, SetState, Tally};
use crate::api_error;
use rhizome_api::ApiError;
use rhizome_block::Cid;
use rhizome_identity::DeviceId;
use rhizome_log::{Index, IndexError, scan_prefix};
use rhizome_replica::{Manifest, PinPurpose, Release, space};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::sync::Arc;

/// The most unacknowledged sets that are listed. A pod without peers has no other sets.
const UNACKNOWLEDGED_MAX: usize = 16_384;

/// What a set of blocks contains.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum SetKind {
    Attachment,
    Files,
    /// Files that their author had no room for.
    DirectoryOnly,
}

/// Sets that status does not distinguish.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) struct SetClass {
    pub kind: SetKind,
    pub is_held: bool,
    pub author: DeviceId,
    pub holders: Vec<DeviceId>,
    /// The authors of the releases that name them.
    pub released_by: Vec<DeviceId>,
}

impl SetClass {
    /// Whether they are file sets that this device leaves to others.
    pub(crate) fn is_listed(&self) -> bool {
        !self.is_held && self.kind != SetKind::Attachment
    }

    /// Whether they are file sets that are held here, and that no peer has acknowledged.
    fn is_unacknowledged(&self) -> bool {
        self.is_held && self.kind != SetKind::Attachment && self.holders.is_empty()
    }
}

/// The number of sets in each class that has any. Checkpoints are in none.
pub(crate) type SetClasses = BTreeMap<SetClass, u64>;

#[derive(Default)]
pub(super) struct SetCounts {
    classes: SetClasses,
    checkpoints: BTreeMap<Cid, Arc<SetState>>,
    released: BTreeMap<Cid, Vec<DeviceId>>,
    /// Up to [`UNACKNOWLEDGED_MAX`] of the unacknowledged sets.
    unacknowledged: BTreeSet<Cid>,
}

impl SetCounts {
    pub(super) fn classes(&self) -> SetClasses {
        self.classes.clone()
    }

    pub(super) fn checkpoints(&self) -> Vec<(Cid, Arc<SetState>)> {
        self.checkpoints.iter().map(|(set, state)| (*set, Arc::clone(state))).collect()
    }

    /// The held file sets that no peer has acknowledged, or `None` if there were too many.
    pub(super) fn unacknowledged(&self) -> Option<BTreeSet<Cid>> {
        let classes = self.classes.iter().filter(|(class, _)| class.is_unacknowledged());
        let count: u64 = classes.map(|(_, count)| count).sum();
        (count == self.unacknowledged.len() as u64).then(|| self.unacknowledged.clone())
    }

    fn class(&self, set: &Cid, state: &SetState) -> SetClass {
        let SetState { manifest, is_held, holders } = state;
        let kind = match manifest.is_file_set() {
            true if manifest.is_directory_only() => SetKind::DirectoryOnly,
            true => SetKind::Files,
            false => SetKind::Attachment,
        };
        let (author, released_by) = (manifest.author, self.released.get(set).cloned());
        let (holders, released_by) = (holders.clone(), released_by.unwrap_or_default());
        SetClass { kind, is_held: *is_held, author, holders, released_by }
    }

    fn add(&mut self, set: Cid, state: &Arc<SetState>) {
        if state.manifest.purpose == PinPurpose::Snapshot {
            self.checkpoints.insert(set, Arc::clone(state));
        } else {
            let class = self.class(&set, state);
            if class.is_unacknowledged() && self.unacknowledged.len() < UNACKNOWLEDGED_MAX {
                self.unacknowledged.insert(set);
            }
            *self.classes.entry(class).or_default() += 1;
        }
    }

    /// Returns whether the set was counted.
    fn remove(&mut self, set: &Cid, state: &SetState) -> bool {
        if state.manifest.purpose == PinPurpose::Snapshot {
            return self.checkpoints.remove(set).is_some();
        }
        self.unacknowledged.remove(set);
        let class = self.class(set, state);
        let Some(count) = self.classes.remove(&class) else { return false };
        self.classes.extend((count > 1).then_some((class, count - 1)));
        true
    }

    fn read(index: &dyn Index) -> Result<Self, IndexError> {
        let (mut counts, mut held) = (Self::default(), BTreeSet::new());
        scan_prefix(index, &[space::RELEASE], false, &mut |_, row| {
            if let Ok((release, author)) = Release::read(row) {
                for set in release.sets {
                    counts.released.entry(set).or_default().push(author);
                }
            }
            ControlFlow::Continue(())
        })?;
        let mut holders = BTreeMap::<Cid, Vec<DeviceId>>::new();
        scan_prefix(index, &[space::KEPT], false, &mut |key, _| {
            if let Some((device, set)) = key[1..].split_first_chunk()
                && let Ok(set) = Cid::from_bytes(set)
            {
                holders.entry(set).or_default().push(DeviceId(*device));
            }
            ControlFlow::Continue(())
        })?;
        for (space, is_held) in [(space::PIN, true), (space::LISTED, false)] {
            scan_prefix(index, &[space], false, &mut |key, row| {
                if let Ok(set) = Cid::from_bytes(&key[1..])
                    && if is_held { held.insert(set) } else { !held.contains(&set) }
                    && let Some(manifest) = Manifest::of_row(row)
                {
                    let holders = holders.remove(&set).unwrap_or_default();
                    counts.add(set, &Arc::new(SetState { manifest, is_held, holders }));
                }
                ControlFlow::Continue(())
            })?;
        }
        Ok(counts)
    }
}

impl Tally for SetCounts {
    fn scan(index: &dyn Index) -> Result<Self, ApiError> {
        Self::read(index).map_err(|error| api_error::index(&error))
    }

    fn apply(&mut self, changes: &Changes) -> bool {
        for change in &changes.sets {
            if change.before.as_ref().is_some_and(|before| !self.remove(&change.set, before)) {
                return false;
            }
            if let Some(after) = &change.after {
                self.add(change.set, after);
            }
        }
        true
    }
}
