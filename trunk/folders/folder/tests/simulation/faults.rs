//! The faults that strike between rounds, and their end.

use crate::network::{HOST, Replica, Write};
use crate::oracle::{Line, census, lines};
use crate::plan::Fault;
use crate::store::short;
use crate::volume::Volume;
use crate::world::{DAY_MS, World, trace};
use rhizome_files::{Digest, RelPath, Version};
use rhizome_folder::Lookup;
use std::collections::BTreeSet;

impl World {
    /// Injects or ends one of the plan's faults. Returns whether the device's pod must restart.
    pub fn inject(&mut self, index: usize) -> bool {
        // The choice stays the same when minimization leaves out other faults.
        let fault = self.rng.pick(&self.plan.drawn).filter(|it| self.plan.faults.contains(it));
        let Some(&fault) = fault else { return false };
        // A join or a later restore would make the writer's unsaved changes concurrent.
        let is_writer = self.turn.as_ref().is_some_and(|(writer, _)| *writer == index);
        let (device, toss) = (&mut self.devices[index], self.rng.one_in(2));
        let (text, restarts) = match fault {
            Fault::Crash => ("the pod restarts".to_owned(), true),
            Fault::Partition => (toggle(&mut device.online, "online"), false),
            Fault::Unmounted => (toggle(&mut device.mounted, "mounted"), false),
            Fault::FullDisk if toss => (toggle(&mut device.disk_full, "disk full"), false),
            Fault::FullDisk => (toggle(&mut device.pod_full, "pod full"), false),
            Fault::WrongClock => (self.skew_clock(index), false),
            Fault::LongAbsence => {
                device.online = false;
                self.now_ms += 45 * DAY_MS;
                ("is offline, and 45 days pass".to_owned(), false)
            }
            Fault::Unreadable => (self.toggle_unreadable(index), false),
            Fault::LostState if !is_writer => (self.damage_state(index, toss), true),
            Fault::RestoredDisk | Fault::RestoredPod if toss && !is_writer => {
                device.disk_backup = device.volume.files().clone();
                device.pod_backup = (self.network.replicas[index].clone(), device.state.clone());
                ("is backed up".to_owned(), false)
            }
            Fault::RestoredDisk if !is_writer => {
                (self.destroy(|world| world.restore_disk(index)), self.rng.one_in(2))
            }
            Fault::RestoredPod => (self.destroy(|world| world.restore_pod(index)), true),
            Fault::LostHost => (self.destroy(Self::lose_host), false),
            Fault::Expiry => (self.expire(index), false),
            _ => return false,
        };
        trace!(self, index, "FAULT: {text}");
        restarts
    }

    /// Ends all faults except wrong clocks.
    pub fn heal(&mut self) {
        self.faulty = false;
        for device in &mut self.devices[..HOST] {
            (device.mounted, device.online, device.incomplete) = (true, true, false);
            (device.disk_full, device.pod_full) = (false, false);
            let files = device.volume.flush();
            let displaced = files.displaced.values_mut().map(|(_, _, node)| node);
            files.nodes.values_mut().chain(displaced).for_each(|node| node.unreadable = false);
        }
    }

    fn skew_clock(&mut self, index: usize) -> String {
        let range_ms = self.rng.pick([5_000, 3_600_000, 400 * DAY_MS]).unwrap();
        let skew_ms = (self.rng.next() % (2 * range_ms)) as i64 - range_ms as i64;
        self.devices[index].skew_ms = skew_ms;
        format!("the clock is off by {skew_ms} ms")
    }

    fn toggle_unreadable(&mut self, index: usize) -> String {
        let nodes = self.devices[index].volume.flush().nodes.iter_mut();
        let Some((path, node)) = self.rng.pick(nodes) else { return "none".to_owned() };
        let (path, text) = (path.clone(), toggle(&mut node.unreadable, "unreadable"));
        self.notify(index, path.clone(), false);
        format!("{path:?} {text}")
    }

    fn damage_state(&mut self, index: usize, is_lost: bool) -> String {
        let state = &mut self.devices[index].state;
        if is_lost || state.is_empty() {
            state.clear();
            return "the state file is lost".to_owned();
        }
        let at = self.rng.below(state.len());
        state[at] ^= 1;
        format!("byte {at} of {} of the state file is damaged", state.len())
    }

    /// Restores the directory from an image, or by copying, which changes inodes and ctimes.
    fn restore_disk(&mut self, index: usize) -> String {
        self.oracle.disk_replaced(census(self.files(index)).into_keys());
        self.unsaved(index).into_iter().for_each(|line| self.oracle.destroyed(line));
        let mut files = self.devices[index].disk_backup.clone();
        let is_copy = self.rng.one_in(2);
        if is_copy {
            files.format.volume = self.fresh_number();
        }
        for node in files.nodes.values_mut().filter(|_| is_copy) {
            (node.inode, node.ctime_ms) = (self.fresh_number(), self.clock_ms(index) as i64);
        }
        let device = &mut self.devices[index];
        (device.volume, device.report) = (Volume::new(files), None);
        format!("the disk is restored from {}", if is_copy { "a copy" } else { "an image" })
    }

    fn restore_pod(&mut self, index: usize) -> String {
        let device = &mut self.devices[index];
        let (replica, state) = device.pod_backup.clone();
        self.network.restore(index, replica);
        device.incomplete = self.rng.one_in(4);
        if self.rng.one_in(2) {
            return "the replica is restored".to_owned();
        }
        device.state = state;
        "the replica and the state file are restored".to_owned()
    }

    fn lose_host(&mut self) -> String {
        self.network.restore(HOST, Replica::default());
        "the host is replaced with an empty one".to_owned()
    }

    fn expire(&mut self, index: usize) -> String {
        let ended = self.network.replicas[index].versions().filter(|version| !version.is_current());
        let ids: Vec<_> = ended.map(|version| version.id).filter(|_| self.rng.one_in(2)).collect();
        let text = format!("{} expire", short(&ids));
        self.network.write(index, Write::Expire(ids));
        self.devices[index].woken = true;
        text
    }

    /// Runs a fault, and excuses exactly the lines whose last copy it destroys.
    fn destroy(&mut self, fault: impl FnOnce(&mut Self) -> String) -> String {
        let before = self.recoverable();
        let text = fault(self);
        let destroyed: Vec<Line> = before.difference(&self.recoverable()).copied().collect();
        destroyed.iter().for_each(|&line| self.oracle.destroyed(line));
        format!("{text}, which destroys the lines {destroyed:?}")
    }

    /// The lines that a user moved into a file that is not saved yet, out of a version that has
    /// ended since. Other devices may still show that version, but are about to remove it.
    fn unsaved(&self, index: usize) -> BTreeSet<Line> {
        let replicas = &self.network.replicas;
        let is_saved = |path: &RelPath, sha256: Digest| {
            replicas[index]
                .versions()
                .any(|it| it.path == *path && it.sha256 == sha256 && it.is_current())
        };
        let nodes = self.files(index).nodes.iter();
        let unsaved = nodes.filter(|(path, node)| !is_saved(path, Digest::of(&node.contents)));
        let unsaved: BTreeSet<_> = unsaved.flat_map(|(_, node)| lines(&node.contents)).collect();
        let has_ended = |id| match replicas[index].lookup(id) {
            Lookup::Found(version) => !version.is_current(),
            Lookup::Expired => true,
            Lookup::Missing => false,
        };
        let current = replicas.iter().flat_map(Replica::current).filter(|it| !has_ended(it.id));
        &unsaved - &self.lines_of(current)
    }

    pub fn lines_of<'a>(&self, versions: impl Iterator<Item = &'a Version>) -> BTreeSet<Line> {
        let links = versions.filter_map(|version| Some(version.content.as_ref()?.link));
        let contents = links.filter_map(|link| {
            self.network.replicas.iter().find_map(|replica| replica.contents.get(&link))
        });
        contents.flat_map(|contents| lines(contents)).collect()
    }

    /// The lines in any file, displaced file or current version.
    fn recoverable(&self) -> BTreeSet<Line> {
        let mut found = self.lines_of(self.network.replicas.iter().flat_map(Replica::current));
        for files in (0..HOST).map(|index| self.files(index)) {
            let displaced = files.displaced.values().map(|(_, _, node)| node);
            found.extend(
                files.nodes.values().chain(displaced).flat_map(|node| lines(&node.contents)),
            );
        }
        found
    }
}

fn toggle(flag: &mut bool, name: &str) -> String {
    *flag = !*flag;
    format!("{name}: {flag}")
}
