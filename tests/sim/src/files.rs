//! Synced files that expire and are evicted, while the host is rolled back and then lost.
//!
//! In this folder:
//!
//! - `versions`: the workload, which saves, copies and deletes file versions
//! - `upkeep`: what a pod's background loops do: evicting, fetching, releasing, collecting
//! - `host`: the faults of the host

mod host;
mod upkeep;
mod versions;

use crate::collect;
use crate::device::IndexLoss;
use crate::invariants::files::{self as invariant, Ledger};
use crate::story::{self, heal, mend, pass};
use crate::world::World;
use crate::{lost, prune};
use rhizome_identity::DeviceKind;
use upkeep::Upkeep;

/// The state of one run.
struct Run<'a> {
    world: &'a mut World,
    ledger: Ledger,
    upkeep: Upkeep,
    /// Whether the host becomes the only voter, so that its faults require a reform.
    host_votes: bool,
}

/// Runs the scenario until the devices have converged.
pub(crate) fn run(world: &mut World, acts: u64) {
    let (host_votes, upkeep) = (world.dice.chance(40), Upkeep::new(world.dice.chance(50)));
    let mut run = Run { world, ledger: Ledger::default(), upkeep, host_votes };
    run.set_up();
    let (host, acts) = (host::current(run.world), acts / 4);
    run.suffer(acts / 2);
    host::back_up(run.world, host);
    run.suffer(acts);
    host::roll_back(run.world, &mut run.ledger, &mut run.upkeep, host);
    run.suffer(acts);
    host::lose(run.world, &mut run.ledger, &mut run.upkeep, host);
    run.suffer(acts / 2);
    host::replace(run.world, host);
    run.suffer(acts);
    run.finish();
}

impl Run<'_> {
    fn set_up(&mut self) {
        use DeviceKind::{CloudPeer, Desktop, HomeServer, Laptop, Phone};
        let third = self.world.dice.pick(&[Phone, Phone, HomeServer]);
        let third = third.filter(|_| self.world.dice.chance(30));
        for kind in [CloudPeer, Laptop].into_iter().chain(third) {
            self.world.link(0, kind).expect("no disk fails yet");
            self.world.counts.links += 1;
        }
        heal(self.world);
        // These would vote together with the host, and the Raft model cannot roll back a voter.
        self.host_votes &= third != Some(HomeServer) && self.world.devices[0].kind != Desktop;
        if self.host_votes {
            story::plan_voters(self.world);
            heal(self.world);
        }
    }

    fn suffer(&mut self, acts: u64) {
        for _ in 0..acts {
            let pods = lost::survivors(self.world);
            if let Some(pod) = self.world.dice.pick(&pods) {
                self.perform(pod);
                invariant::check_copies(self.world, &mut self.ledger);
            }
            story::perform_random(self.world, 1);
            self.upkeep.forget_stopped(self.world);
            invariant::check_copies(self.world, &mut self.ledger);
        }
    }

    fn perform(&mut self, pod: usize) {
        let Self { world, ledger, upkeep, host_votes } = self;
        match world.dice.below(100) {
            0..18 => versions::save(world, ledger, pod),
            18..28 => versions::copy(world, ledger, pod),
            28..38 => versions::delete(world, ledger, pod),
            38..56 => {
                interrupted(world, ledger, pod, |world| upkeep.trim_at_random(world, pod));
            }
            56..62 => upkeep::read_some(world, ledger, pod),
            62..74 => {
                versions::delete(world, ledger, pod);
                upkeep.expire(world, ledger);
            }
            74..87 => {
                let mut able = world.live();
                able.retain(|at| world.devices[*at].takes_writes());
                let at = world.dice.pick(&able).unwrap_or(pod);
                interrupted(world, ledger, at, |world| upkeep.sweep(world, at));
            }
            87..91 => upkeep.rescue(world, pod),
            91..96 => upkeep.settle(world, ledger),
            // A device cannot rejoin if it has pruned on an order that a reform abandons.
            _ if *host_votes => wait(world),
            96..98 if upkeep.has_grace() => collect::release(world),
            _ => prune::season(world),
        }
    }

    /// Every run ends with a file that is evicted, expires and is collected.
    fn finish(&mut self) {
        let Self { world, ledger, upkeep, .. } = self;
        heal(world);
        versions::save_new(world, ledger, 0);
        upkeep.settle(world, ledger);
        invariant::check_hosted(world, ledger, host::current(world));
        for pod in lost::survivors(world) {
            upkeep::trim(world, pod, Some(0));
        }
        versions::delete_newest(world, ledger, 0);
        heal(world);
        upkeep.expire_urgently(world, ledger);
        for pod in lost::survivors(world) {
            upkeep::want(world, pod, ledger.needed_blocks());
        }
        heal(world);
        invariant::check_readable(world, ledger);
        invariant::check_freed(world, ledger, host::current(world));
        let counts = world.counts;
        let done = [counts.releases, counts.evicted, counts.collected, counts.put_back];
        assert!(!done.contains(&0), "the run skipped a part of the scenario: {counts:?}");
    }
}

/// Performs a deletion, sometimes with a power cut at one of its disk syncs.
fn interrupted(world: &mut World, ledger: &mut Ledger, at: usize, act: impl FnOnce(&mut World)) {
    if !world.dice.chance(15) {
        return act(world);
    }
    let mut faults = world.devices[at].disk.faults();
    faults.sync_fails_at = Some(faults.syncs + 1 + world.dice.below(4));
    drop(faults);
    act(world);
    invariant::check_copies(world, ledger);
    let loss = [IndexLoss::Nothing, IndexLoss::Tail, IndexLoss::Everything][world.dice.index(3)];
    world.note("crash", format!("{at} index {loss:?}").as_bytes());
    world.switch_off(at, loss);
    world.counts.crashes += 1;
    story::tend(world, at);
}

/// Connects the running devices, and delivers their messages.
fn wait(world: &mut World) {
    mend(world);
    deliver_all(world);
}

fn deliver_all(world: &mut World) {
    while let Some(next_ms) = world.network.next_ms() {
        pass(world, next_ms);
    }
}
