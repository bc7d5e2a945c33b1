//! The state of one run, apart from the engines, and what happens between an engine's steps.

use crate::checks::Listing;
use crate::network::{HOST, Network, Replica};
use crate::oracle::Oracle;
use crate::plan::{Fault, Plan};
use crate::rng::Rng;
use crate::scratch::Shared;
use crate::volume::{Bytes, Files, Volume};
use rhizome_block::Cid;
use rhizome_files::{FolderId, RelPath};
use rhizome_folder::{Marker, Report};
use std::cell::{RefCell, RefMut};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

pub const NAMES: [&str; 4] = ["laptop", "desk", "tablet", "host"];
pub const FOLDER: FolderId = FolderId([1; 16]);
pub const DAY_MS: u64 = 86_400_000;
const START_MS: u64 = 20_000 * DAY_MS;

/// Adds a line about a device to the trace, if there is one.
macro_rules! trace {
    ($world:expr, $device:expr, $($text:tt)*) => {
        if $world.trace.is_some() {
            let text = format!($($text)*);
            $world.record($device, &text);
        }
    };
}
pub(crate) use trace;

/// The payload with which a crash unwinds out of the engine.
pub struct Crash;

pub fn crash() -> ! {
    std::panic::resume_unwind(Box::new(Crash))
}

/// A file system event.
#[derive(Debug)]
pub enum Event {
    Touched(RelPath),
    Written(RelPath),
    Overflow,
}

#[derive(Debug)]
pub struct Device {
    pub volume: Volume,
    /// The state file, which is on the pod's disk.
    pub state: Vec<u8>,
    /// Contents that no commit refers to yet. A crash drops them.
    pub uncommitted: BTreeMap<Cid, Bytes>,
    pub events: Vec<Event>,
    /// Whether the disk or the store has changed since its last round began.
    pub woken: bool,
    /// When its engine asked for the next round, by the true clock.
    pub due_ms: u64,
    /// The last round's result, unless a round is running or the result no longer applies.
    pub report: Option<Report>,
    pub skew_ms: i64,
    pub mounted: bool,
    pub online: bool,
    pub disk_full: bool,
    pub pod_full: bool,
    pub incomplete: bool,
    pub disk_backup: Files,
    /// The replica and the state file.
    pub pod_backup: (Replica, Vec<u8>),
}

#[derive(Debug)]
pub struct World {
    pub plan: Plan,
    pub rng: Rng,
    pub now_ms: u64,
    pub devices: [Device; 3],
    pub network: Network,
    pub oracle: Oracle,
    /// Whether faults are injected. They stop while the devices settle.
    pub faulty: bool,
    /// If users take turns: the device in use, and its files as the user left them.
    pub turn: Option<(usize, Listing)>,
    /// Earlier contents of files, which a user may bring back.
    pub earlier: Vec<(RelPath, Bytes)>,
    /// How many calls of the engines have written something.
    pub writes: u64,
    /// How many points the engines have passed at which a crash would leave a distinct state.
    pub crash_points: u64,
    pub trace: Option<Vec<String>>,
    pub scratch: Arc<Mutex<Shared>>,
    follows_write: bool,
    numbers: u64,
}

impl World {
    pub fn new(plan: Plan, traces: bool) -> Self {
        let devices = plan.formats.map(|format| {
            let files = Files { format, marker: Some(Marker::new(FOLDER)), ..Files::default() };
            Device {
                volume: Volume::new(files.clone()),
                state: Vec::new(),
                uncommitted: BTreeMap::new(),
                events: Vec::new(),
                woken: true,
                due_ms: START_MS,
                report: None,
                skew_ms: 0,
                mounted: true,
                online: true,
                disk_full: false,
                pod_full: false,
                incomplete: false,
                disk_backup: files,
                pod_backup: Default::default(),
            }
        });
        Self {
            rng: Rng::new(plan.seed, u64::MAX - 1),
            plan,
            now_ms: START_MS,
            devices,
            network: Network::new(),
            oracle: Oracle::default(),
            faulty: false,
            turn: None,
            earlier: Vec::new(),
            writes: 0,
            crash_points: 0,
            trace: traces.then(Vec::new),
            scratch: Arc::default(),
            follows_write: false,
            numbers: 0,
        }
    }

    pub fn record(&mut self, device: usize, text: &str) {
        let seconds = (self.now_ms - START_MS) as f64 / 1000.0;
        self.trace.as_mut().unwrap().push(format!("{seconds:>10.3} {:<6} {text}", NAMES[device]));
    }

    pub fn files(&self, device: usize) -> &Files {
        self.devices[device].volume.files()
    }

    pub fn clock_ms(&self, device: usize) -> u64 {
        self.now_ms.saturating_add_signed(self.devices[device].skew_ms)
    }

    /// A number for an inode or a displaced file.
    pub fn fresh_number(&mut self) -> u64 {
        self.numbers += 1;
        self.numbers
    }

    /// Whether a fault of the plan strikes, with a chance of one in `sides`.
    pub fn strikes(&mut self, fault: Fault, sides: usize) -> bool {
        self.faulty && self.rng.one_in(sides) && self.plan.faults.contains(&fault)
    }

    /// Passes a crash point.
    pub fn crashes_now(&mut self) -> bool {
        self.crash_points += 1;
        self.strikes(Fault::Crash, 40) || self.plan.crash_at == Some(self.crash_points)
    }

    /// Reports a change of the disk to its watcher.
    pub fn notify(&mut self, device: usize, path: RelPath, is_write: bool) {
        if !self.plan.watched[device] || self.strikes(Fault::LostEvents, 4) {
            return;
        }
        let event = if is_write { Event::Written(path) } else { Event::Touched(path) };
        let event = if self.strikes(Fault::LostEvents, 10) { Event::Overflow } else { event };
        self.devices[device].events.push(event);
        self.devices[device].woken = true;
    }

    /// Sends everything, or a random part. Returns whether anything was sent.
    pub fn send(&mut self, from: usize, to: usize, is_partial: bool) -> bool {
        let is_online = |index: usize| index == HOST || self.devices[index].online;
        if from == to || !is_online(from) || !is_online(to) {
            return false;
        }
        let limit = if is_partial { self.rng.below(6) } else { usize::MAX };
        let batches = self.network.send_batches(from, to, limit, &mut self.rng);
        let contents = self.network.send_contents(from, to, || !is_partial || self.rng.one_in(2));
        if to != HOST {
            // Contents wake no engine: it polls for them.
            self.devices[to].woken |= batches > 0;
            if batches + contents > 0 {
                let from = NAMES[from];
                trace!(self, to, "receives {batches} batches and {contents} contents from {from}");
            }
        }
        batches + contents > 0
    }

    fn between_steps(&mut self, device: usize, call: Call) -> Result<(), &'static str> {
        let writes = call != Call::Read;
        let follows_write = std::mem::replace(&mut self.follows_write, writes);
        if self.strikes(Fault::Interleaving, if writes || follows_write { 15 } else { 60 }) {
            self.now_ms += self.rng.below(1500) as u64;
            if self.rng.one_in(3) {
                let from = self.rng.below(HOST + 1);
                self.send(from, device, true);
            } else {
                self.user_acts(device);
            }
        }
        if (writes || follows_write) && self.crashes_now() {
            crash();
        }
        if self.strikes(Fault::Unmounted, 2000) {
            trace!(self, device, "FAULT: the disk is unplugged");
            self.devices[device].mounted = false;
        }
        if self.strikes(Fault::IoError, if writes { 50 } else { 200 }) {
            trace!(self, device, "FAULT: a {call:?} call fails");
            return Err("input/output error");
        }
        self.writes += u64::from(call == Call::Write);
        Ok(())
    }
}

/// What a call of the disk or the store does.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Call {
    Read,
    Write,
    /// Flushes, or deletes temporary files.
    Cleanup,
}

/// The disk and the store of one device.
#[derive(Clone, Copy)]
pub struct Handle<'a> {
    pub world: &'a RefCell<World>,
    pub device: usize,
}

impl Handle<'_> {
    /// Starts a call. It may crash or fail, and the user and the network may act before it.
    pub fn enter(&self, call: Call) -> Result<RefMut<'_, World>, &'static str> {
        let mut world = self.world.borrow_mut();
        world.between_steps(self.device, call).map(|()| world)
    }
}
