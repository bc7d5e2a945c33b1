//! One scripted case for each rule of the engine, on the simulated devices without random faults.

mod behind;
mod deletions;
mod directories;
mod expired;
mod files;
mod growth;
mod joins;
mod modes;
mod moves;
mod recovery;
mod rollbacks;

use crate::network::{HOST, Write};
use crate::oracle::{Line, contents, lines};
use crate::plan::Plan;
use crate::volume::{Files, Format, Node};
use crate::world::{FOLDER, Handle, NAMES, World};
use rhizome_files::{Kind, RelPath, Version};
use rhizome_folder::{Change, Config, Engine, Observer, Reason, Report};
use std::cell::{RefCell, RefMut};

const LAPTOP: usize = 0;
const DESK: usize = 1;

/// Two devices with the default limits.
struct Rig {
    world: RefCell<World>,
    configs: [Config; 2],
    engines: [Option<Engine>; 2],
}

fn path(text: &str) -> RelPath {
    RelPath::parse(text).unwrap()
}

impl Rig {
    /// Both devices have synced files with these names, the first with the line 0 and so on.
    fn with<T: AsRef<str>>(names: impl IntoIterator<Item = T>) -> Self {
        let plan = Plan { formats: [Format::default(); 3], watched: [true; 3], ..Plan::of(0) };
        let configs = [LAPTOP, DESK].map(|device| Config::new(FOLDER, NAMES[device]));
        let mut rig =
            Self { world: World::new(plan, false).into(), configs, engines: [None, None] };
        for (line, name) in (0..).zip(names) {
            rig.write(LAPTOP, name.as_ref(), &[line]);
        }
        rig.sync();
        rig
    }

    fn numbered(count: usize) -> Self {
        Self::with((0..count).map(|number| format!("d/{number}")))
    }

    fn files(&self, device: usize) -> RefMut<'_, Files> {
        RefMut::map(self.world.borrow_mut(), |world| world.devices[device].volume.flush())
    }

    fn engine(&mut self, device: usize) -> &mut Engine {
        self.engines[device].get_or_insert_with(|| {
            let unique = self.world.borrow_mut().fresh_number().to_be_bytes();
            Engine::new(self.configs[device].clone(), std::array::from_fn(|at| unique[at % 8]))
        })
    }

    fn configure(&mut self, device: usize, change: impl FnOnce(&mut Config)) {
        change(&mut self.configs[device]);
        let config = self.configs[device].clone();
        self.engine(device).configure(config);
    }

    fn restart(&mut self, device: usize) {
        self.engines[device] = None;
    }

    /// Writes a new inode at `name`, without an event.
    fn write_quietly(&self, device: usize, name: &str, lines: &[Line]) {
        let inode = self.world.borrow_mut().fresh_number();
        let now_ms = self.world.borrow().now_ms as i64;
        let node = Node::new(Kind::File, &contents(lines, false), inode, now_ms);
        self.files(device).link(&path(name), node, now_ms);
    }

    fn write(&mut self, device: usize, name: &str, lines: &[Line]) {
        self.write_quietly(device, name, lines);
        self.engine(device).written(path(name));
    }

    /// Changes a file in place, leaving its timestamps, without an event.
    fn tamper(&self, device: usize, name: &str, change: impl FnOnce(&mut Node)) {
        change(self.files(device).nodes.get_mut(name).unwrap());
    }

    fn remove(&mut self, device: usize, name: &str) {
        self.files(device).nodes.retain(|at, _| !at.starts_with(&path(name)));
        self.engine(device).touch(path(name));
    }

    fn rename(&mut self, device: usize, from: &str, to: &str) {
        let mut files = self.files(device);
        for old in files.subtree(&path(from)) {
            let node = files.nodes.remove(&old).unwrap();
            files.nodes.insert(path(&old.as_str().replacen(from, to, 1)), node);
        }
        drop(files);
        [from, to].into_iter().for_each(|name| self.engine(device).touch(path(name)));
    }

    fn read(&self, device: usize, name: &str) -> Option<Vec<Line>> {
        self.files(device).nodes.get(name).map(|node| lines(&node.contents).collect())
    }

    /// The names of the files and links.
    fn names(&self, device: usize) -> Vec<String> {
        let files = self.files(device);
        let nodes = files.nodes.iter().filter(|(_, node)| node.kind != Kind::Directory);
        nodes.map(|(path, _)| path.to_string()).collect()
    }

    /// The current and ended versions at a path, on the laptop.
    fn versions(&self, name: &str) -> Vec<Version> {
        let world = self.world.borrow();
        let versions = world.network.replicas[LAPTOP].versions();
        versions.filter(|version| version.path.as_str() == name).cloned().collect()
    }

    /// Writes versions on the third device, which has no engine.
    fn publish(&self, change: Change) {
        let mut world = self.world.borrow_mut();
        world.send(LAPTOP, 2, false);
        let now_ms = world.now_ms;
        world.network.write(2, Write::Change(change, now_ms));
        world.send(2, HOST, false);
    }

    fn reason(&mut self, device: usize, name: &str) -> Option<Reason> {
        let skipped = self.engine(device).skipped().into_iter();
        skipped.filter(|skipped| skipped.path == name).map(|skipped| skipped.reason).next()
    }

    fn pass(&self, ms: u64) {
        self.world.borrow_mut().now_ms += ms;
    }

    fn round(&mut self, device: usize) -> Report {
        self.observed_round(device, &mut ())
    }

    fn observed_round(&mut self, device: usize, observer: &mut dyn Observer) -> Report {
        self.engine(device);
        let now_ms = self.world.borrow().now_ms;
        let [mut disk, mut store] = [Handle { world: &self.world, device }; 2];
        let engine = self.engines[device].as_mut().unwrap();
        let report = engine.round(&mut disk, &mut store, observer, now_ms);
        self.configs[device].only = engine.selection().to_vec();
        report
    }

    /// Runs one device for five seconds, without the network.
    fn run(&mut self, device: usize) -> Report {
        for _ in 0..10 {
            self.round(device);
            self.pass(500);
        }
        self.round(device)
    }

    /// Runs both devices, twice, with the host between them.
    fn sync(&mut self) -> [Report; 2] {
        let mut turn = |device| {
            self.world.borrow_mut().send(HOST, device, false);
            let report = self.run(device);
            self.world.borrow_mut().send(device, HOST, false);
            report
        };
        turn(LAPTOP);
        turn(DESK);
        [LAPTOP, DESK].map(turn)
    }
}
