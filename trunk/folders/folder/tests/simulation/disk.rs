//! The engine's [`Disk`] on a simulated device. Anything can happen between two of its calls.

use crate::volume::{Files, Node, Operation};
use crate::world::{Call, Handle, World, crash, trace};
use rhizome_files::{Kind, RelPath};
use rhizome_folder::{
    Attributes, Disk, DiskError, Displaced, DisplacedId, Expected, Found, Marker, Reason, Scanned,
    Scratch, Source, StageId, Stamp,
};
use std::cell::RefMut;
use std::io::{Cursor, Read};
use std::ops::ControlFlow;
use std::sync::Arc;

fn failure(why: &str) -> DiskError {
    DiskError::Other(why.to_owned())
}

impl Handle<'_> {
    /// Starts a call that needs the synced directory.
    fn directory(&self, call: Call) -> Result<RefMut<'_, World>, DiskError> {
        let world = self.enter(call).map_err(failure)?;
        if world.devices[self.device].mounted { Ok(world) } else { Err(failure("not mounted")) }
    }

    fn inspect<T>(
        &self,
        look: impl FnOnce(&Files) -> Result<T, DiskError>,
    ) -> Result<T, DiskError> {
        look(self.directory(Call::Read)?.files(self.device))
    }

    /// Applies an operation, and returns what is at its target afterwards.
    fn change(&self, operation: Operation) -> Result<Option<Found>, DiskError> {
        let is_cleanup = matches!(operation, Operation::ClearStaged | Operation::Discard(_));
        let mut world = self.directory(if is_cleanup { Call::Cleanup } else { Call::Write })?;
        let (verb, paths) = match &operation {
            Operation::Place(_, path, None) => ("creates", vec![path.clone()]),
            Operation::Place(_, path, Some(_)) => ("replaces", vec![path.clone()]),
            Operation::Remove(path, ..) => ("removes", vec![path.clone()]),
            Operation::Rename(from, to, _) => ("renames", vec![from.clone(), to.clone()]),
            Operation::CreateDirectory(path) => ("creates the directory", vec![path.clone()]),
            Operation::RemoveDirectory(path) => ("removes the directory", vec![path.clone()]),
            Operation::Stage(..) | Operation::ClearStaged | Operation::Discard(_) => ("", vec![]),
        };
        let now_ms = world.clock_ms(self.device) as i64;
        let device = &mut world.devices[self.device];
        let result = match operation {
            Operation::Stage(..) | Operation::CreateDirectory(_) if device.disk_full => {
                Err(DiskError::Full)
            }
            operation => device.volume.apply(operation, now_ms),
        };
        let files = device.volume.files();
        let node = paths.last().and_then(|path| files.nodes.get(path)).cloned();
        let found = node.as_ref().map(|node| node.found(files.format));
        if !paths.is_empty() {
            let shown = || node.as_ref().map(|node| crate::oracle::show(&node.contents));
            match &result {
                Ok(()) => {
                    trace!(
                        world,
                        self.device,
                        "  {verb} {paths:?} {}",
                        shown().unwrap_or_default()
                    );
                }
                Err(error) => trace!(world, self.device, "  FAILS: {verb} {paths:?}: {error}"),
            }
        }
        if result.is_ok() {
            paths.into_iter().for_each(|path| world.notify(self.device, path, false));
        }
        result.map(|()| found)
    }

    fn displaced_id(&self) -> DisplacedId {
        DisplacedId(self.world.borrow_mut().fresh_number())
    }

    fn source(&self, source: Source<'_>, expected: Stamp) -> Result<Node, DiskError> {
        self.inspect(|files| {
            let node = match source {
                Source::Path(path) => files.reach(path)?,
                Source::Displaced(id) => files.displaced.get(&id).map(|(_, _, node)| node),
            };
            match node.filter(|node| node.found(files.format).stamp == expected) {
                Some(node) if node.unreadable => Err(failure("permission denied")),
                Some(node) if node.kind != Kind::Directory => Ok(node.clone()),
                _ => Err(DiskError::Changed),
            }
        })
    }
}

/// The entries of one directory, or of the folder itself.
fn list(files: &Files, directory: Option<&RelPath>) -> Vec<RelPath> {
    let is_child = |path: &&RelPath| {
        path.as_str().rsplit_once('/').map(|(parent, _)| parent) == directory.map(RelPath::as_str)
    };
    files.nodes.keys().filter(is_child).cloned().collect()
}

impl Disk for Handle<'_> {
    fn marker(&mut self) -> Result<Option<Marker>, DiskError> {
        let world = self.enter(Call::Read).map_err(failure)?;
        Ok(world.files(self.device).marker.filter(|_| world.devices[self.device].mounted))
    }

    fn set_marker(&mut self, marker: Marker) -> Result<(), DiskError> {
        let device = &mut self.directory(Call::Write)?.devices[self.device];
        if device.disk_full {
            return Err(DiskError::Full);
        }
        device.volume.set_marker(marker);
        Ok(())
    }

    fn load_state(&mut self) -> Result<Box<dyn Read>, DiskError> {
        let world = self.enter(Call::Read).map_err(failure)?;
        Ok(Box::new(Cursor::new(world.devices[self.device].state.clone())))
    }

    fn scratch(&mut self) -> Box<dyn Scratch> {
        let shared = Arc::clone(&self.world.borrow().scratch);
        Box::new(crate::scratch::File { shared, bytes: Vec::new() })
    }

    fn append_state(&mut self, bytes: &[u8]) -> Result<(), DiskError> {
        let mut world = self.enter(Call::Write).map_err(failure)?;
        let is_full = world.devices[self.device].pod_full;
        let crashes = world.crashes_now();
        let length =
            if is_full || crashes { world.rng.below(bytes.len() + 1) } else { bytes.len() };
        world.devices[self.device].state.extend(&bytes[..length]);
        if crashes {
            crash();
        }
        if is_full { Err(DiskError::Full) } else { Ok(()) }
    }

    fn replace_state(&mut self, parts: &mut dyn Iterator<Item = Vec<u8>>) -> Result<(), DiskError> {
        let device = &mut self.enter(Call::Write).map_err(failure)?.devices[self.device];
        if device.pod_full {
            return Err(DiskError::Full);
        }
        device.state = parts.flatten().collect();
        Ok(())
    }

    /// Lists one directory at a time, so a concurrent rename can hide a file or show it twice.
    fn scan(
        &mut self,
        root: Option<&RelPath>,
        visit: &mut dyn FnMut(Scanned) -> ControlFlow<()>,
    ) -> Result<(), DiskError> {
        let mut paths = self.inspect(|files| {
            Ok(match root {
                Some(root) => vec![files.unreadable_ancestor(root).unwrap_or_else(|| root.clone())],
                None => list(files, None),
            })
        })?;
        self.world.borrow_mut().rng.shuffle(&mut paths);
        while let Some(path) = paths.pop() {
            let world = self.world.borrow();
            let files = world.files(self.device);
            let Some(found) = files.nodes.get(&path).map(|node| node.found(files.format)) else {
                continue;
            };
            let is_unreadable = files.nodes[&path].unreadable;
            drop(world);
            let mut results = vec![Scanned::Found(path.clone(), found)];
            if found.kind == Kind::Directory {
                match self.inspect(|files| Ok(list(files, Some(&path)))) {
                    Ok(children) if !is_unreadable => paths.extend(children),
                    _ => results.push(Scanned::Skipped(path, Reason::Unreadable("denied".into()))),
                }
            }
            if results.into_iter().try_for_each(&mut *visit).is_break() {
                break;
            }
        }
        Ok(())
    }

    fn stat(&mut self, path: &RelPath) -> Result<Option<Found>, DiskError> {
        self.inspect(|files| Ok(files.reach(path)?.map(|node| node.found(files.format))))
    }

    fn ignores(&mut self, _: &RelPath, _: Kind) -> bool {
        false
    }

    fn assume_rules(&mut self, rules: &[u8]) {
        assert!(rules.is_empty(), "the simulated disk has no ignore rules");
    }

    fn read(
        &mut self,
        source: Source<'_>,
        expected: Stamp,
        consume: &mut dyn FnMut(&mut dyn Read),
    ) -> Result<(), DiskError> {
        consume(&mut &*self.source(source, expected)?.contents);
        self.source(source, expected).map(drop)
    }

    fn stage(
        &mut self,
        id: StageId,
        attributes: Attributes,
        contents: &mut dyn Read,
    ) -> Result<(), DiskError> {
        let mut bytes = Vec::new();
        contents.read_to_end(&mut bytes).map_err(|error| failure(&error.to_string()))?;
        let inode = self.world.borrow_mut().fresh_number();
        let node = Node::new(attributes.kind, &bytes, inode, attributes.mtime_ms);
        let node = Node { executable: attributes.executable, ..node };
        self.change(Operation::Stage(id, node)).map(drop)
    }

    fn place(
        &mut self,
        id: StageId,
        path: &RelPath,
        replaces: Option<Expected>,
    ) -> Result<Found, DiskError> {
        let replaces = replaces.map(|expected| (self.displaced_id(), expected));
        self.change(Operation::Place(id, path.clone(), replaces)).map(Option::unwrap)
    }

    fn is_staged(&mut self, id: StageId) -> Result<bool, DiskError> {
        self.inspect(|files| Ok(files.staged.contains_key(&id)))
    }

    fn clear_staged(&mut self) -> Result<(), DiskError> {
        self.change(Operation::ClearStaged).map(drop)
    }

    fn remove(&mut self, path: &RelPath, expected: Expected) -> Result<(), DiskError> {
        self.change(Operation::Remove(path.clone(), self.displaced_id(), expected)).map(drop)
    }

    fn rename(
        &mut self,
        from: &RelPath,
        to: &RelPath,
        expected: Stamp,
    ) -> Result<Found, DiskError> {
        self.change(Operation::Rename(from.clone(), to.clone(), expected)).map(Option::unwrap)
    }

    fn create_directory(&mut self, path: &RelPath) -> Result<(), DiskError> {
        self.change(Operation::CreateDirectory(path.clone())).map(drop)
    }

    fn remove_directory(&mut self, path: &RelPath) -> Result<(), DiskError> {
        self.change(Operation::RemoveDirectory(path.clone())).map(drop)
    }

    fn flush(&mut self) -> Result<(), DiskError> {
        self.directory(Call::Cleanup)?.devices[self.device].volume.flush();
        Ok(())
    }

    fn displaced(&mut self) -> Result<Vec<Displaced>, DiskError> {
        self.inspect(|files| {
            let displaced = files.displaced.iter().map(|(&id, (path, expected, node))| Displaced {
                id,
                path: path.clone(),
                expected: *expected,
                found: node.found(files.format),
            });
            Ok(displaced.collect())
        })
    }

    fn may_hide_writes(&self) -> bool {
        self.world.borrow().devices[self.device].volume.files().format.hides_writes
    }

    fn discard(&mut self, id: DisplacedId) -> Result<(), DiskError> {
        self.change(Operation::Discard(id)).map(drop)
    }
}
