//! Drives eviction, expiry, rescue and collection. The engine and the replica make all decisions.

use super::{deliver_all, versions, wait};
use crate::collect::delete_released;
use crate::invariants::files::{Ledger, check_copies, is_stored};
use crate::story::{admin, heal};
use crate::world::World;
use crate::{lost, prune};
use rhizome_block::Cid;
use rhizome_engine::{Rescuer, Sweep, release_files};
use rhizome_replica::{CacheChange, CachePolicy, Command, Input, PinSet, Replica, visit_blocks};
use std::collections::{BTreeMap, BTreeSet};

/// Cache sizes in bytes: nothing, a few blocks, and no limit.
const LIMITS: [Option<u64>; 6] = [Some(0), Some(0), Some(0), Some(300), Some(600), None];

/// The state of the pods' background loops.
pub(super) struct Upkeep {
    /// The releases whose grace period has ended. `None` if the run has no grace period.
    due: Option<BTreeSet<Cid>>,
    rescuers: BTreeMap<usize, Rescuer>,
    /// Evictions that were planned, and run only after other actions.
    delayed: BTreeMap<usize, CacheChange>,
}

impl Upkeep {
    pub(super) fn new(has_grace: bool) -> Self {
        let due = has_grace.then(BTreeSet::new);
        Self { due, rescuers: BTreeMap::new(), delayed: BTreeMap::new() }
    }

    pub(super) const fn has_grace(&self) -> bool {
        self.due.is_some()
    }

    /// A restored or new host has no timers.
    pub(super) fn restart_grace(&mut self) {
        self.due.iter_mut().for_each(BTreeSet::clear);
    }

    pub(super) fn forget_stopped(&mut self, world: &World) {
        self.rescuers.retain(|at, _| world.devices[*at].is_on());
        self.delayed.retain(|at, _| world.devices[*at].is_on());
    }

    pub(super) fn trim_at_random(&mut self, world: &mut World, at: usize) {
        let limit = LIMITS[world.dice.index(LIMITS.len())];
        match self.delayed.remove(&at).or_else(|| plan(world, at, limit)) {
            Some(change) if world.dice.chance(25) => drop(self.delayed.insert(at, change)),
            Some(change) => apply(world, at, change),
            None => {}
        }
    }

    /// An admin collects attestations and releases what has expired. Only the grace period
    /// protects the references of an absent device, so without one the admin waits for all.
    pub(super) fn expire(&self, world: &mut World, ledger: &mut Ledger) {
        if self.has_grace() {
            prune::away(world);
        }
        let pods = lost::survivors(world);
        if let Some(pod) = world.dice.pick(&pods).filter(|_| world.dice.chance(30)) {
            versions::copy(world, ledger, pod);
        }
        let calm = if world.dice.chance(70) { wait } else { deliver_all };
        calm(world);
        let Some(at) = admin(world, true) else { return };
        world.command(at, Command::Seal);
        calm(world);
        release(world, at, !self.has_grace());
    }

    /// Releases and collects everything that has expired, in a world without faults.
    pub(super) fn expire_urgently(&mut self, world: &mut World, ledger: &mut Ledger) {
        world.command(0, Command::Seal);
        wait(world);
        release(world, 0, true);
        self.settle(world, ledger);
        for at in world.live() {
            self.sweep(world, at);
            check_copies(world, ledger);
        }
        heal(world);
    }

    /// Ends the grace period: all devices meet, and rescue what they refer to.
    pub(super) fn settle(&mut self, world: &mut World, ledger: &Ledger) {
        world.note("settles", &[]);
        // Without the host's vote, nothing can be confirmed.
        if world.gone.iter().any(|host| !world.removed.contains(host)) {
            return wait(world);
        }
        heal(world);
        for pod in lost::survivors(world) {
            self.rescue(world, pod);
            deliver_all(world);
            refetch(world, ledger, pod);
        }
        if let Some(due) = &mut self.due {
            due.extend(world.devices[0].replica().expect("it was started").release_ids());
        }
    }

    /// Safety must not depend on a rescue before the sweep.
    pub(super) fn sweep(&self, world: &mut World, at: usize) {
        let all = world.devices[at].replica().expect("the device is on").release_ids();
        let due = self.due.clone().unwrap_or_else(|| all.into_iter().collect());
        let before = blocks(world, at);
        world.note("sweeps", format!("{at}").as_bytes());
        if delete_released(world, at, &Sweep { due, ..Sweep::default() }) {
            world.counts.collected += before.saturating_sub(blocks(world, at));
            // Only a journal rewrite ends the sessions.
            if world.devices[at].peers.is_empty() {
                world.reconnect(at);
            }
        }
    }

    pub(super) fn rescue(&mut self, world: &mut World, at: usize) {
        let mut rescuer = self.rescuers.remove(&at).unwrap_or_default();
        let sets = world.devices[at].look(|replica, access| rescuer.scan(replica, access));
        let sets = sets.expect("the device is on").expect("memory answers");
        if sets.into_iter().all(|set| pin_again(world, at, set)) {
            self.rescuers.insert(at, rescuer);
        }
    }
}

fn release(world: &mut World, at: usize, urgent: bool) {
    let planned = world.devices[at].look(|replica, access| release_files(replica, access, urgent));
    let planned = planned.expect("an admin is on").expect("memory answers");
    world.note("expires", format!("{at} {:?}", planned.as_ref().err()).as_bytes());
    for release in planned.unwrap_or_default() {
        world.note("release", format!("at {}: {:?}", release.seen.i, release.sets).as_bytes());
        world.command(at, Command::Release(Box::new(release)));
        world.counts.releases += 1;
    }
}

/// Pins the referenced files that no unreleased set lists, as `collection::refetch` does in a pod.
fn refetch(world: &mut World, ledger: &Ledger, at: usize) {
    let replica = world.devices[at].replica().expect("the device is on");
    let sets = world.devices[at].look(Replica::pins).expect("it is on").expect("memory answers");
    let sets = sets.into_iter().filter(|(set, _)| !replica.is_released(set));
    let mut listed = BTreeSet::from_iter(sets.flat_map(|(_, (manifest, _))| manifest.blocks));
    if replica.files_released_at().is_none() {
        return;
    }
    for version in ledger.shown(world, at).into_iter().filter(|it| listed.insert(it.file)) {
        let new_set = if version.is_note { PinSet::attachment } else { PinSet::files };
        want(world, at, ledger.cids(&version.file));
        deliver_all(world);
        pin_again(world, at, new_set(ledger.cids(&version.file), Vec::new()));
        deliver_all(world);
    }
}

/// Pins a set, which the replica refuses if a block is missing. Returns `false` if the disk failed.
fn pin_again(world: &mut World, at: usize, set: PinSet) -> bool {
    let (ticket, is_whole) = (world.ticket(), set.cids.iter().all(|cid| is_stored(world, at, cid)));
    world.note("rescues", format!("{at} {:?}: {is_whole}", set.cids).as_bytes());
    world.counts.rescues += u64::from(is_whole);
    world.step(at, vec![Input::Pin(ticket, set)])
}

/// The user opens a file.
pub(super) fn read_some(world: &mut World, ledger: &Ledger, at: usize) {
    let shown = ledger.shown(world, at);
    if let Some(version) = world.dice.pick(&shown) {
        want(world, at, ledger.cids(&version.file));
    }
}

/// Requests the missing blocks among `cids`.
pub(super) fn want(world: &mut World, at: usize, mut cids: Vec<Cid>) {
    cids.retain(|cid| !is_stored(world, at, cid));
    if cids.is_empty() {
        return;
    }
    world.note("wants", format!("{at} {cids:?}").as_bytes());
    world.counts.requested += cids.len() as u64;
    world.step(at, vec![Input::Want(cids)]);
}

pub(super) fn trim(world: &mut World, at: usize, limit_bytes: Option<u64>) {
    if let Some(change) = plan(world, at, limit_bytes) {
        apply(world, at, change);
    }
}

fn plan(world: &World, at: usize, limit_bytes: Option<u64>) -> Option<CacheChange> {
    let (device, policy) = (&world.devices[at], CachePolicy { limit_bytes, ..Default::default() });
    device.replica()?.cache_view().plan(device.index(), &policy).expect("memory answers").change
}

fn apply(world: &mut World, at: usize, change: CacheChange) {
    world.note("trims", format!("{at} {change:?}").as_bytes());
    let before = blocks(world, at);
    world.command(at, Command::Cache(Box::new(change)));
    world.counts.evicted += before.saturating_sub(blocks(world, at));
    world.devices[at].reclaim();
}

fn blocks(world: &World, at: usize) -> u64 {
    let mut count = 0;
    visit_blocks(world.devices[at].index(), &mut |_, _| count += 1).expect("memory answers");
    count
}
