//! Runs a plan: schedules users, rounds, transfers and faults, then lets the devices settle.

use crate::checks::{Invariant, Violation, listing};
use crate::network::HOST;
use crate::plan::Plan;
use crate::rng::Rng;
use crate::world::{Crash, Event, FOLDER, Handle, NAMES, World, trace};
use rhizome_files::RelPath;
use rhizome_folder::{Config, Decision, Engine, Report};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

/// If users take turns, the steps of one turn.
const TURN_STEPS: u64 = 50;

/// How long settled devices have been idle: longer than the scan interval and the longest retry.
const IDLE_MS: u64 = 12 * 60_000;

/// The passes over all devices after which they count as never settling.
const PASSES_MAX: usize = 1000;

pub struct Outcome {
    pub violation: Option<Violation>,
    pub trace: Vec<String>,
    /// The crash points that the steps passed, without those of settling.
    pub crash_points: Vec<u64>,
    /// The reads of scratch files that failed or were damaged.
    pub failed_reads: u64,
}

pub fn run(plan: &Plan, traces: bool) -> Outcome {
    let world = RefCell::new(World::new(plan.clone(), traces));
    let mut run =
        Run { world: &world, plan, engines: [None, None, None], crash_points: Vec::new() };
    let violation = catch_unwind(AssertUnwindSafe(|| run.all())).err().map(|payload| {
        payload.downcast::<Violation>().map_or_else(
            |panic| {
                let text = panic.downcast_ref::<String>().map(String::as_str);
                let detail = text.or(panic.downcast_ref::<&str>().copied()).unwrap_or_default();
                Violation { invariant: Invariant::NoPanic, detail: detail.to_owned() }
            },
            |violation| *violation,
        )
    });
    let crash_points = run.crash_points;
    let World { trace, scratch, .. } = world.into_inner();
    let failed_reads = scratch.lock().unwrap().failed_reads;
    Outcome { violation, trace: trace.unwrap_or_default(), crash_points, failed_reads }
}

struct Run<'a> {
    world: &'a RefCell<World>,
    plan: &'a Plan,
    /// A stopped pod has none.
    engines: [Option<Engine>; 3],
    crash_points: Vec<u64>,
}

impl Run<'_> {
    fn all(&mut self) {
        self.world.borrow_mut().act(0, |user| {
            Some((0..4).filter_map(|_| user.create()).collect::<Vec<_>>().join(", "))
        });
        let (mut turn, mut directories) = (None, BTreeMap::new());
        // Some concurrent runs start with devices that have not joined yet.
        if !self.plan.seed.is_multiple_of(4) {
            self.settle();
        }
        for &step in &self.plan.steps {
            if self.plan.takes_turns && turn.replace(step / TURN_STEPS) != Some(step / TURN_STEPS) {
                self.finish();
                self.world.borrow().check_directories(&directories);
                let writer = Rng::new(!self.plan.seed, step / TURN_STEPS).below(HOST);
                let mut world = self.world.borrow_mut();
                world.turn = Some((writer, listing(world.files(writer))));
                directories = world.directories();
                trace!(world, writer, "TURN");
            }
            let passed = self.world.borrow().crash_points;
            self.step(step);
            self.crash_points.extend(passed + 1..=self.world.borrow().crash_points);
        }
        self.finish();
        self.world.borrow().check_directories(&directories);
        self.check_quiet();
    }

    fn step(&mut self, step: u64) {
        let mut world = self.world.borrow_mut();
        (world.rng, world.faulty) = (Rng::new(self.plan.seed, step), true);
        let range_ms = world.rng.pick([10, 300, 1500, 1500, 4000, 20_000]).unwrap();
        world.now_ms += world.rng.below(range_ms) as u64;
        let (device, other) = (world.rng.below(HOST), world.rng.below(HOST + 1));
        let is_partial = world.rng.one_in(2);
        match world.rng.below(20) {
            0..=4 => {
                let writer = world.turn.as_ref().map_or(device, |(writer, _)| *writer);
                world.user_acts(writer);
            }
            5..=9 => {
                world.send(device, other, is_partial);
                world.send(other, device, is_partial);
            }
            10 | 11 => {
                if world.inject(device) {
                    drop(world);
                    self.stop(device);
                }
            }
            _ => {
                // A second round saves what the first found, once it has been quiet.
                let pause_ms = world.rng.pick([None, Some(0), Some(1100)]).unwrap();
                drop(world);
                self.round(device);
                if let Some(pause_ms) = pause_ms {
                    self.world.borrow_mut().now_ms += pause_ms;
                    self.round(device);
                }
            }
        }
    }

    fn round(&mut self, device: usize) {
        let mut world = self.world.borrow_mut();
        let engine = self.engines[device].get_or_insert_with(|| {
            let (watched, limits, notes) =
                (self.plan.watched[device], self.plan.limits, self.plan.notes);
            let config = Config { watched, limits, notes, ..Config::new(FOLDER, NAMES[device]) };
            Engine::new(config, std::array::from_fn(|_| world.rng.next() as u8))
        });
        for event in std::mem::take(&mut world.devices[device].events) {
            match event {
                Event::Touched(path) => engine.touch(path),
                Event::Written(path) => engine.written(path),
                Event::Overflow => engine.rescan(),
            }
        }
        let previous = world.devices[device].report.take();
        if previous.is_some_and(|report| holds(&report)) && (!world.faulty || world.rng.one_in(3)) {
            let is_wanted = world.wants_held(device, &engine.held());
            let restores = !self.plan.takes_turns && (world.rng.one_in(3) || is_wanted);
            let decision = if restores { Decision::Restore } else { Decision::Confirm };
            trace!(world, device, "USER decides {decision:?} on {:?}", engine.held());
            engine.decide(decision);
        }
        world.devices[device].woken = false;
        let fails = self.plan.scratch_fails && world.faulty;
        world.scratch.lock().unwrap().faults =
            fails.then(|| Rng::new(!self.plan.seed, world.now_ms));
        let (started_ms, clock_ms) = (world.now_ms, world.clock_ms(device));
        drop(world);
        let mut disk = Handle { world: self.world, device };
        let mut store = disk;
        match catch_unwind(AssertUnwindSafe(|| {
            engine.round(&mut disk, &mut store, &mut (), clock_ms)
        })) {
            Ok(report) => {
                let mut world = self.world.borrow_mut();
                if world.faulty || !report.is_settled() {
                    trace!(world, device, "  round: {}", summarize(&report, engine));
                }
                world.devices[device].due_ms = started_ms + report.next_ms.saturating_sub(clock_ms);
                world.devices[device].report = Some(report);
            }
            Err(payload) if payload.is::<Crash>() => self.stop(device),
            Err(payload) => resume_unwind(payload),
        }
    }

    /// Kills a pod, or cuts its power. It restarts for its next round.
    fn stop(&mut self, index: usize) {
        self.engines[index] = None;
        let world = &mut *self.world.borrow_mut();
        let loses_power = world.rng.one_in(2);
        let device = &mut world.devices[index];
        if loses_power {
            device.volume.lose_power(&mut world.rng);
        }
        device.uncommitted.clear();
        device.events.clear();
        (device.report, device.woken) = (None, true);
        world.network.replicas[index].changed = None;
        trace!(world, index, "FAULT: {}", if loses_power { "power loss" } else { "killed" });
    }

    /// Settles, has a user rename what the case-insensitive disk cannot hold, and checks.
    fn finish(&mut self) {
        self.settle();
        for number in 0.. {
            let Some((device, path)) = self.collision() else { break };
            let renamed =
                RelPath::parse(&format!("{path}-{number}-{}", self.world.borrow().writes));
            self.world.borrow_mut().act(device, |user| user.move_to(&path, &renamed.unwrap()));
            if self.collision().is_none() {
                self.settle();
            }
        }
        self.world.borrow().check_settled();
    }

    /// A device and a path on it that differs from another only in case.
    fn collision(&self) -> Option<(usize, RelPath)> {
        let world = self.world.borrow();
        let device = world.turn.as_ref().map_or(0, |(writer, _)| *writer);
        let paths = || world.files(device).nodes.keys();
        let collides = |path: &&RelPath| {
            paths()
                .any(|other| other != *path && other.as_str().eq_ignore_ascii_case(path.as_str()))
        };
        let is_limited = self.plan.formats.iter().any(|format| format.folds_case);
        paths().find(collides).filter(|_| is_limited).map(|path| (device, path.clone()))
    }

    /// Ends the faults, and runs rounds only when the engines ask for them or are woken, until none
    /// has changed anything for [`IDLE_MS`].
    fn settle(&mut self) {
        self.world.borrow_mut().heal();
        trace!(self.world.borrow_mut(), HOST, "SETTLE");
        let mut active_ms = self.world.borrow().now_ms;
        for _ in 0..PASSES_MAX {
            let mut world = self.world.borrow_mut();
            let mut is_active = false;
            for (from, to) in [(0, HOST), (1, HOST), (2, HOST), (HOST, 0), (HOST, 1), (HOST, 2)] {
                is_active |= world.send(from, to, false);
            }
            let now_ms = world.now_ms;
            let due = world.devices.each_ref().map(|device| {
                let is_ready = device.woken || device.report.as_ref().is_none_or(holds);
                if is_ready { now_ms } else { device.due_ms.max(now_ms) }
            });
            let next_ms = due.into_iter().min().unwrap();
            if is_active {
                active_ms = now_ms;
            } else if next_ms > active_ms + IDLE_MS {
                return;
            }
            world.now_ms = next_ms + 1;
            drop(world);
            for device in (0..HOST).filter(|&device| due[device] == next_ms) {
                let writes = self.world.borrow().writes;
                self.round(device);
                let world = self.world.borrow();
                // A name that collides is tried again for ever.
                let retries = world.devices[device].report.as_ref().is_some_and(|it| it.failed > 0);
                if world.devices[device].woken || world.writes > writes && !retries {
                    active_ms = next_ms;
                }
            }
        }
        Invariant::Settles.fail(format!("still busy after {PASSES_MAX} passes"));
    }

    fn check_quiet(&mut self) {
        let before = self.world.borrow().writes;
        self.engines[0].as_mut().unwrap().rescan();
        self.world.borrow_mut().devices[0].woken = true;
        self.stop(1);
        self.stop(2);
        self.settle();
        let world = self.world.borrow();
        if world.writes > before {
            Invariant::Quiet.fail(format!("{} writes without a change", world.writes - before));
        }
        world.check_settled();
    }
}

fn holds(report: &Report) -> bool {
    report.held_local + report.held_incoming > 0
}

fn summarize(report: &Report, engine: &Engine) -> String {
    let mut text = format!("{} to save, {} to write", report.to_save, report.to_write);
    if report.joining {
        text += ", joining";
    }
    if let Some(pause) = &report.pause {
        text += &format!(", paused: {pause}");
    }
    for skipped in engine.skipped() {
        text += &format!(", {:?}: {:?}", skipped.path, skipped.reason);
    }
    text
}
