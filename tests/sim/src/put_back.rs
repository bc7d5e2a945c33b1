//! Folders that are put back: a backup or a disk image replaces a device that had gone on.
//!
//! Unless the device notices, it signs other events where it had signed some before, and other
//! places in any case (`docs/decision/forked-logs.md`). What it had written is safe elsewhere by
//! then: what nobody else had would go with the folder, and nobody promises otherwise.

use crate::device::{Device, IndexLoss};
use crate::invariants;
use crate::lost;
use crate::story::{self, Kind};
use crate::world::World;
use rhizome_identity::DeviceId;
use rhizome_replica::{Alarm, Input};
use std::collections::BTreeSet;

/// After so many rounds of a healed world that does not settle, its owner follows the guide.
const PATIENCE: u64 = 40;

/// The copy of a world, and what became of it.
#[derive(Default)]
pub struct Backup {
    /// A device as it was, and which.
    copy: Option<(usize, Device)>,
    /// Whether a device was put back.
    is_used: bool,
    /// Which, if it did not notice and may fork its logs.
    pub forks_logs: Option<DeviceId>,
    /// If it was the one voter, and may give places twice: a device that holds keys and the order
    /// as it was given first.
    witness: Option<usize>,
}

impl Backup {
    /// Whether the one voter was put back.
    #[must_use]
    pub const fn orders_twice(&self) -> bool {
        self.witness.is_some()
    }

    /// Whether an alarm is about what the device that was put back did.
    #[must_use]
    pub fn explains(&self, alarm: &Alarm) -> bool {
        match alarm {
            Alarm::ForkedLog { log, .. } | Alarm::Misplaced { log, .. } => {
                self.forks_logs == Some(log.author)
            }
            Alarm::Equivocation { .. } => self.orders_twice(),
            Alarm::SealsDiffer { .. } => false,
        }
    }
}

/// Somebody copies the folder of a device, as it is in that moment.
pub fn copy(world: &mut World) {
    if world.backup.copy.is_some() || world.backup.is_used {
        return;
    }
    if world.kind == Kind::Overtaken {
        // What is unconfirmed in a copy and lies below a checkpoint later counts twice.
        story::heal(world);
    }
    let live = world.live();
    let Some(at) = world.dice.pick(&live) else { return };
    copy_of(world, at);
}

/// Takes a disk image of one device.
pub(crate) fn copy_of(world: &mut World, at: usize) {
    world.note("copy", format!("{at}").as_bytes());
    world.backup.copy = Some((at, world.devices[at].twin()));
}

/// Everybody catches up; then the copy takes the place of its device.
pub fn put_back(world: &mut World) {
    let Some((at, mut copy)) = world.backup.copy.take() else { return };
    story::heal(world);
    let (then, now) = (voters(&copy), voters(&world.devices[at]));
    let id = copy.id();
    // Raft promises nothing of a voter that forgets, and its model here does not either.
    if then.iter().chain(&now).any(|voters| voters.len() > 1 && voters.contains(&id)) {
        return;
    }
    let orders_twice = then.iter().chain(&now).any(|voters| *voters == [id]);
    let witness = lost::survivors(world).into_iter().find(|other| *other != at);
    if orders_twice && witness.is_none() {
        return;
    }
    world.note("put back", format!("{at}").as_bytes());
    world.switch_off(at, IndexLoss::Nothing);
    let notices = world.kind == Kind::Copied;
    if let Some(replica) = copy.replica().filter(|_| notices) {
        let chance = *world.dice.bytes32().first_chunk().expect("32 bytes hold four");
        copy.first_incarnation = replica.incarnation_for_copy(u32::from_le_bytes(chance));
    }
    let (forks_logs, witness) = ((!notices).then_some(id), witness.filter(|_| orders_twice));
    world.backup = Backup { copy: None, is_used: true, forks_logs, witness };
    world.devices[at] = copy;
    world.counts.put_back += 1;
    invariants::put_back(world, id);
    world.step(at, vec![Input::Opened]);
}

/// In a healed world: where two orders stay, the owner reforms on a device that was not put back.
pub fn mend(world: &mut World, round: u64) {
    if let Some(at) = world.backup.witness.filter(|_| round == PATIENCE) {
        lost::reform_by(world, at, at, BTreeSet::new());
    }
}

/// Who votes as a device sees it, and who is about to.
fn voters(device: &Device) -> [Vec<DeviceId>; 2] {
    let control = device.replica().expect("a copy is on, and so is a healed device").control();
    [control.committed_state(), control.state()].map(|state| state.voters().to_vec())
}
