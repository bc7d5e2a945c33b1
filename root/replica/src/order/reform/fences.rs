//! Which places of the order reforms made void, and who still stands at one.

use super::reforms_of;
use crate::replica::Replica;
use rhizome_block::planted::{Bug, planted};
use rhizome_identity::{ControlLog, DeviceId};
use rhizome_log::ChainPosition;
use std::collections::BTreeMap;

/// Where each reform went on from, by the generation that it began.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Fences(BTreeMap<u64, ChainPosition>);

impl Fences {
    /// Those of the records that count in a control log.
    #[must_use]
    pub fn of(control: &ControlLog) -> Self {
        Self(reforms_of(control.reforms().collect()))
    }

    /// Whether a place lies behind the base of a reform, in a generation before it.
    #[must_use]
    pub fn make_void(&self, seen: &ChainPosition) -> bool {
        is_behind(&self.0, seen)
    }
}

fn is_behind(bases: &BTreeMap<u64, ChainPosition>, seen: &ChainPosition) -> bool {
    bases.iter().any(|(g, base)| seen.g < *g && seen.i > base.i)
}

impl Replica {
    /// Those of the reforms that count here.
    #[must_use]
    pub fn fences(&self) -> Fences {
        Fences(self.reforms.bases.clone())
    }

    /// Whether a place is void ([`Fences::make_void`]).
    #[must_use]
    pub fn is_fenced(&self, seen: &ChainPosition) -> bool {
        is_behind(&self.reforms.bases, seen) && !planted(Bug::FenceIgnored)
    }

    /// Whether a device said its last hello from a void place. One that goes back connects anew, so
    /// this lasts only for one that cannot ([`Replica::is_overruled`]).
    #[must_use]
    pub fn is_left_behind(&self, device: &DeviceId) -> bool {
        let connected = self.peers.get(device).filter(|peer| peer.greeted);
        let end = connected.map(|peer| &peer.order_end).or(self.parted_behind.get(device));
        end.is_some_and(|end| self.is_fenced(end))
    }

    /// Whether it is known of all devices that are connected if a reform left them behind.
    #[must_use]
    pub fn knows_who_follows(&self) -> bool {
        let state = self.control.state();
        self.reforms.bases.is_empty()
            || self.peers.iter().all(|(device, peer)| peer.greeted || !state.is_live(device))
    }
}
