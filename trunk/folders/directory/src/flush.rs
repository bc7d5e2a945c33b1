//! Makes a batch of writes durable with few waits for the disk.

use crate::names::{Location, Names, Obstacle};
use crate::platform::{Dir, Type};
use crate::root::{DISPLACED, Root, STAGING};
use crate::staging;
use rhizome_folder::StageId;
use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::thread;

/// A larger batch syncs the whole file system, where that is possible. That is one call, but it
/// also waits for the writes of other programs, which a single save should not.
const SEPARATE_SYNCS_MAX: usize = 64;

/// The most syncs in flight. A journaling file system commits concurrent ones together.
const THREADS_MAX: usize = 16;

/// The writes since the last flush.
#[derive(Debug, Default)]
pub(crate) struct Unsynced {
    staged: Vec<StageId>,
    directories: BTreeSet<String>,
}

impl Unsynced {
    pub(crate) fn staged(&mut self, id: StageId) {
        self.staged.push(id);
    }

    pub(crate) fn forget_staged(&mut self) {
        self.staged.clear();
    }

    /// Records a change to a directory's entries.
    pub(crate) fn changed(&mut self, directory: &Location) {
        if !self.directories.contains(&directory.path) {
            self.directories.insert(directory.path.clone());
        }
    }

    pub(crate) fn flush(&mut self, root: &Root, names: &mut Names) -> io::Result<()> {
        let count = self.staged.len() + self.directories.len();
        if count > 0 && (count <= SEPARATE_SYNCS_MAX || !root.dir.sync_file_system()?) {
            self.sync_separately(root, names)?;
        }
        *self = Self::default();
        Ok(())
    }

    fn sync_separately(&self, root: &Root, names: &mut Names) -> io::Result<()> {
        let staging = root.existing_area(STAGING)?;
        if let Some(area) = &staging {
            in_parallel(&self.staged, |id| {
                let name = staging::name(*id);
                // A link is durable with its directory.
                let is_file = area.find(&name)?.is_some_and(|status| status.kind == Type::File);
                if is_file { area.write_back_file(&name) } else { Ok(()) }
            })?;
        }
        let mut open: Vec<Dir> = staging.into_iter().collect();
        if !self.directories.is_empty() {
            open.extend(root.existing_area(DISPLACED)?);
        }
        for path in &self.directories {
            if open.len() >= THREADS_MAX {
                in_parallel(&std::mem::take(&mut open), Dir::write_back)?;
            }
            match names.open(root, path) {
                Ok(location) => open.push(location.dir),
                Err(Obstacle::Failed(error)) => {
                    if !root.dir.sync_file_system()? {
                        return Err(error);
                    }
                }
                // It was removed or moved since.
                Err(_) => {}
            }
        }
        in_parallel(&open, Dir::write_back)?;
        root.dir.flush_drive()
    }
}

/// Makes files and directories durable. `paths` are on the file system of the directory `top`.
///
/// # Errors
///
/// Fails if a path is missing, or the disk reports an error.
pub fn sync_paths(top: &Path, paths: &[PathBuf]) -> io::Result<()> {
    if paths.len() > SEPARATE_SYNCS_MAX && Dir::open(top)?.sync_file_system()? {
        return Ok(());
    }
    in_parallel(paths, |path| match path.is_dir() {
        true => Dir::open(path)?.write_back(),
        false => rhizome_system::write_back(&std::fs::File::options().write(true).open(path)?),
    })?;
    if cfg!(target_os = "macos") { Dir::open(top)?.flush_drive() } else { Ok(()) }
}

fn in_parallel<T: Sync>(items: &[T], sync: impl Fn(&T) -> io::Result<()> + Sync) -> io::Result<()> {
    let mut chunks = items.chunks(items.len().div_ceil(THREADS_MAX).max(1));
    let (own, sync) = (chunks.next().unwrap_or_default(), &sync);
    thread::scope(|scope| {
        let spawn = |chunk| {
            let chunk: &[T] = chunk;
            thread::Builder::new().spawn_scoped(scope, move || chunk.iter().try_for_each(sync))
        };
        let threads = chunks.map(spawn).collect::<io::Result<Vec<_>>>()?;
        own.iter().try_for_each(sync)?;
        threads.into_iter().try_for_each(|thread| thread.join().expect("a sync does not panic"))
    })
}
