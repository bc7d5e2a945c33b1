//! What users do to their files. Few names are in use, so that changes collide often.

use crate::checks::listing;
use crate::network::{HOST, Replica};
use crate::oracle::{BINARY, Line, census, contents, lines, show};
use crate::plan::Fault;
use crate::volume::{Files, Node, directory};
use crate::world::{World, trace};
use rhizome_files::{Kind, RelPath};
use rhizome_folder::{Held, Lookup};

const NAMES: [&str; 7] = ["a", "b", "c", "d", "e.txt", "A", "D"];

/// An action returns its description, or `None` if it is impossible and has changed nothing.
type Action = fn(&mut User<'_>) -> Option<String>;

/// Each action, and how often it is chosen.
const ACTIONS: [(usize, Action); 13] = [
    (12, |user| user.edit()),
    (5, |user| user.create()),
    (4, |user| user.rename()),
    (2, |user| user.delete()),
    (1, |user| user.swap_kind()),
    (1, |user| user.swap_names()),
    (1, |user| user.make_directory()),
    (1, |user| user.reuse_directory_name()),
    (1, |user| user.copy()),
    (1, |user| user.copy_from_other_device()),
    (1, |user| user.revert()),
    (1, |user| user.toggle_executable()),
    (2, |user| user.write_to_displaced()),
];

impl World {
    /// Lets a device's user do something, unless it is another user's turn.
    pub fn user_acts(&mut self, device: usize) {
        if self.turn.as_ref().is_none_or(|(writer, _)| *writer == device) {
            let actions = ACTIONS.iter().flat_map(|&(weight, action)| vec![action; weight]);
            let action = self.rng.pick(actions).unwrap();
            self.act(device, action);
        }
    }

    /// Runs an action of a device's user, and tells the oracle.
    pub fn act(&mut self, device: usize, action: impl FnOnce(&mut User<'_>) -> Option<String>) {
        if !self.devices[device].mounted {
            return;
        }
        self.check_writer_undisturbed();
        self.now_ms += 1;
        let before = census(self.files(device));
        let now_ms = self.clock_ms(device) as i64;
        let Some(text) = action(&mut User { world: self, device, now_ms }) else { return };
        trace!(self, device, "USER {text}");
        let mut oracle = std::mem::take(&mut self.oracle);
        oracle.user_changed(&before, self.files(device), |line| self.lasting_copies(device, line));
        self.oracle = oracle;
        let files = self.devices[device].volume.files();
        if let Some((_, expected)) = &mut self.turn {
            *expected = listing(files);
        }
    }

    /// A limit on how many of a device's copies of a line would stay. A second copy may be about
    /// to go if the device is behind, or if another device has saved half of a move. That half
    /// may also be the only one to have arrived.
    fn lasting_copies(&self, device: usize, line: Line) -> usize {
        let in_sync = self.devices[device].report.as_ref().is_some_and(|report| {
            report.is_settled() && report.failed + report.held_incoming == 0 && !report.joining
        });
        let half_saved = (0..HOST).filter(|&other| other != device).filter_map(|other| {
            let on_disk = *census(self.files(other)).get(&line)?;
            let current = self.network.replicas[other].current();
            let saved = current.filter(|it| self.lines_of([*it].into_iter()).contains(&line));
            (saved.count() > on_disk).then_some(on_disk)
        });
        let is_ended = |id| {
            let mut all = self.network.replicas.iter().map(|replica| replica.lookup(id));
            all.any(|found| matches!(found, Lookup::Found(it) if !it.is_current()))
        };
        let has_successor = |id| {
            let mut all = self.network.replicas.iter().flat_map(Replica::versions);
            all.any(|version| version.parents.contains(&id))
        };
        let current = self.network.replicas[device].current();
        let (deleted, staying): (Vec<_>, Vec<_>) = current
            .filter(|it| self.lines_of([*it].into_iter()).contains(&line))
            .partition(|it| is_ended(it.id) && !has_successor(it.id));
        let half_arrived = (!deleted.is_empty()).then_some(staying.len());
        if in_sync { half_saved.chain(half_arrived).min().unwrap_or(usize::MAX) } else { 1 }
    }

    /// Whether the user refuses to confirm a removal because nobody deleted the file. A file that
    /// moves into an unreadable directory counts as deleted, and a later join asks about it.
    pub fn wants_held(&self, device: usize, held: &[Held]) -> bool {
        let has = |fault| self.plan.faults.contains(&fault);
        let joins = has(Fault::LostState) || has(Fault::RestoredDisk) || has(Fault::RestoredPod);
        let nodes = held.iter().filter_map(|held| self.files(device).nodes.get(&held.path));
        let mut lines = nodes.flat_map(|node| lines(&node.contents));
        joins && has(Fault::Unreadable) && lines.any(|line| self.oracle.is_owed(line))
    }
}

/// The user of one device, during one action.
pub struct User<'a> {
    world: &'a mut World,
    device: usize,
    now_ms: i64,
}

impl User<'_> {
    /// Creates a text file, a binary, an empty file or a link.
    pub fn create(&mut self) -> Option<String> {
        let path = self.free_path()?;
        let (kind, count, is_binary) = match self.world.rng.below(12) {
            0 => (Kind::Symlink, 1, false),
            1 => (Kind::File, 0, false),
            2 | 3 => (Kind::File, 2, true),
            _ => (Kind::File, 7, false),
        };
        let lines: Vec<Line> = (0..count).map(|_| self.world.oracle.new_line()).collect();
        let contents = contents(&lines, is_binary);
        self.put(&path, kind, &contents);
        Some(format!("creates {} {path:?} {}", kind.as_str(), show(&contents)))
    }

    /// Moves a file or a directory with its contents.
    pub fn move_to(&mut self, from: &RelPath, to: &RelPath) -> Option<String> {
        for old in self.files().subtree(from) {
            let node = self.files_mut().nodes.remove(&old).unwrap();
            match old.below(from) {
                Some(rest) => drop(self.files_mut().nodes.insert(to.join(rest).unwrap(), node)),
                None => self.link(to, node, false),
            }
        }
        self.world.notify(self.device, from.clone(), false);
        Some(format!("renames {from:?} to {to:?}"))
    }

    /// Inserts, replaces or deletes a line, in place or by renaming a new file over the old.
    fn edit(&mut self) -> Option<String> {
        let (path, node) = self.existing(|node| node.kind != Kind::Directory)?;
        let mut lines: Vec<Line> = lines(&node.contents).collect();
        let at = self.world.rng.below(lines.len() + 1);
        let choice = if at == lines.len() { 0 } else { self.world.rng.below(6) };
        match choice {
            0..=2 => lines.insert(at, self.world.oracle.new_line()),
            5 if lines.len() > 1 => drop(lines.remove(at)),
            _ => lines[at] = self.world.oracle.new_line(),
        }
        let contents = contents(&lines, node.contents.starts_with(BINARY));
        self.world.earlier.push((path.clone(), node.contents.clone()));
        Some(self.save(&path, node, &contents))
    }

    fn save(&mut self, path: &RelPath, mut node: Node, contents: &[u8]) -> String {
        let is_atomic = node.kind == Kind::Symlink || self.world.rng.one_in(2);
        if is_atomic {
            node.inode = self.world.fresh_number();
        }
        node.write(contents, self.now_ms);
        self.link(path, node, !is_atomic);
        format!("{} {path:?} {}", if is_atomic { "replaces" } else { "edits" }, show(contents))
    }

    /// Renames a file or directory. A file may replace another.
    fn rename(&mut self) -> Option<String> {
        let (from, node) = self.existing(|_| true)?;
        let to = self.any_path();
        let is_file = |node: &Node| node.kind != Kind::Directory;
        let replaces = is_file(&node) && self.files().reach(&to).ok()?.is_some_and(is_file);
        let is_possible = replaces || self.files().admit(&to, Some(&from)).is_ok();
        if to.starts_with(&from) || !is_possible {
            return None;
        }
        self.move_to(&from, &to)
    }

    fn delete(&mut self) -> Option<String> {
        let (path, node) = self.existing(|_| true)?;
        if node.kind == Kind::File {
            self.world.earlier.push((path.clone(), node.contents));
        }
        self.unlink(&path);
        Some(format!("deletes {path:?}"))
    }

    /// Replaces a directory with a file, or moves a file into a directory of its own name.
    fn swap_kind(&mut self) -> Option<String> {
        let (path, node) = self.existing(|_| true)?;
        self.unlink(&path);
        if node.kind == Kind::Directory {
            let contents = contents(&[self.world.oracle.new_line()], false);
            self.put(&path, Kind::File, &contents);
            return Some(format!("replaces the directory {path:?} with {}", show(&contents)));
        }
        let inside = path.join(self.world.rng.pick(NAMES).unwrap()).unwrap();
        self.link(&inside, node, false);
        Some(format!("moves {path:?} to {inside:?}"))
    }

    fn swap_names(&mut self) -> Option<String> {
        let (first, _) = self.existing(|_| true)?;
        let (second, _) = self.existing(|_| true)?;
        if first.starts_with(&second) || second.starts_with(&first) {
            return None;
        }
        let aside = RelPath::parse("aside").unwrap();
        self.move_to(&first, &aside);
        self.move_to(&second, &first);
        self.move_to(&aside, &second);
        Some(format!("swaps {first:?} and {second:?}"))
    }

    fn make_directory(&mut self) -> Option<String> {
        let path = self.free_path()?;
        self.link(&path, directory(self.now_ms), false);
        Some(format!("creates the directory {path:?}"))
    }

    /// Moves or deletes a directory, and creates another with its name.
    fn reuse_directory_name(&mut self) -> Option<String> {
        let (path, _) = self.existing(|node| node.kind == Kind::Directory)?;
        let to = self.free_path().filter(|to| !to.starts_with(&path));
        let text = to.and_then(|to| self.move_to(&path, &to));
        self.unlink(&path);
        self.link(&path, directory(self.now_ms), false);
        Some(format!("{} and creates {path:?} again", text.as_deref().unwrap_or("deletes")))
    }

    fn copy(&mut self) -> Option<String> {
        let (from, node) = self.existing(|node| node.kind == Kind::File)?;
        let to = self.free_path()?;
        self.put(&to, Kind::File, &node.contents);
        Some(format!("copies {from:?} to {to:?}"))
    }

    /// Makes the same change as another device, as a `git pull` on both would.
    fn copy_from_other_device(&mut self) -> Option<String> {
        let other = self.world.devices[self.world.rng.below(3)].volume.files();
        let files = other.nodes.iter().filter(|(_, node)| node.kind == Kind::File);
        let (path, node) = self.world.rng.pick(files)?;
        let (path, contents) = (path.clone(), node.contents.clone());
        Some(format!("copies from another device: {}", self.overwrite(&path, &contents)?))
    }

    fn revert(&mut self) -> Option<String> {
        let (path, contents) = self.world.rng.pick(&self.world.earlier)?.clone();
        Some(format!("reverts: {}", self.overwrite(&path, &contents)?))
    }

    fn overwrite(&mut self, path: &RelPath, contents: &[u8]) -> Option<String> {
        match self.files().reach(path).ok()? {
            Some(node) if node.kind == Kind::File => Some(self.save(path, node.clone(), contents)),
            _ => {
                self.files().admit(path, None).ok()?;
                self.put(path, Kind::File, contents);
                Some(format!("creates {path:?} {}", show(contents)))
            }
        }
    }

    fn toggle_executable(&mut self) -> Option<String> {
        let is_supported = !self.files().format.coarse;
        let (path, node) = self.existing(|node| is_supported && node.kind == Kind::File)?;
        self.link(&path, Node { executable: !node.executable, ..node }, false);
        Some(format!("toggles the executable bit of {path:?}"))
    }

    /// Appends through a descriptor that was open when the engine replaced or removed the file.
    fn write_to_displaced(&mut self) -> Option<String> {
        let (now_ms, window_ms) = (self.now_ms, self.world.plan.limits.displaced_ms as i64 / 2);
        let displaced = &self.world.devices[self.device].volume.files().displaced;
        let recent = displaced.iter().filter(|(_, (_, expected, node))| {
            node.kind == Kind::File
                && (0..window_ms).contains(&(now_ms - expected.time_ms() as i64))
        });
        let id = *self.world.rng.pick(recent).filter(|_| self.world.turn.is_none())?.0;
        let line = contents(&[self.world.oracle.new_line()], false);
        let (path, _, node) = self.files_mut().displaced.get_mut(&id).unwrap();
        node.write(&[&node.contents[..], &line].concat(), now_ms);
        Some(format!("appends to the displaced {path:?} {}", show(&node.contents)))
    }

    fn files(&self) -> &Files {
        self.world.files(self.device)
    }

    fn files_mut(&mut self) -> &mut Files {
        self.world.devices[self.device].volume.flush()
    }

    fn existing(&mut self, accepts: impl Fn(&Node) -> bool) -> Option<(RelPath, Node)> {
        let files = self.world.devices[self.device].volume.files();
        let nodes =
            files.nodes.iter().filter(|(path, node)| accepts(node) && files.reach(path).is_ok());
        self.world.rng.pick(nodes).map(|(path, node)| (path.clone(), node.clone()))
    }

    fn any_path(&mut self) -> RelPath {
        let rng = &mut self.world.rng;
        let depth = rng.pick([1, 1, 1, 2, 2, 3]).unwrap();
        let names: Vec<_> = (0..depth).map(|_| rng.pick(NAMES).unwrap()).collect();
        RelPath::parse(&names.join("/")).unwrap()
    }

    fn free_path(&mut self) -> Option<RelPath> {
        let path = self.any_path();
        self.files().admit(&path, None).ok().map(|()| path)
    }

    fn put(&mut self, path: &RelPath, kind: Kind, contents: &[u8]) {
        let node = Node::new(kind, contents, self.world.fresh_number(), self.now_ms);
        self.link(path, node, true);
    }

    /// A watcher reports only the outermost new directory, because it has no watch inside it yet.
    fn link(&mut self, path: &RelPath, node: Node, is_write: bool) {
        let created =
            path.ancestors().filter(|ancestor| !self.files().nodes.contains_key(ancestor));
        match created.last() {
            Some(outermost) => self.world.notify(self.device, outermost, false),
            None => self.world.notify(self.device, path.clone(), is_write),
        }
        let now_ms = self.now_ms;
        self.files_mut().link(path, node, now_ms);
    }

    fn unlink(&mut self, root: &RelPath) {
        self.files_mut().nodes.retain(|path, _| !path.starts_with(root));
        self.world.notify(self.device, root.clone(), false);
    }
}
