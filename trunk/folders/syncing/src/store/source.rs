//! Finds the file in a synced directory from which a block can be rebuilt.
//!
//! It needs no peer and no stored block. A current version names its file and its first block, and
//! the manifest of its set links the file's other blocks to that one. An ended version is found as
//! long as its file has not been replaced, or is among the displaced files.

mod file;

use crate::list::List;
use file::{Cipher, Layout, SourceFile};
use rhizome_api::ApiError;
use rhizome_block::Cid;
use rhizome_directory::Directory;
use rhizome_files::{FolderId, VersionId};
use rhizome_folder::Stamp;
use rhizome_handlers::files::{Stored, Versions};
use rhizome_home::blocking::lock;
use rhizome_home::json_file::JsonFile;
use rhizome_identity::DeviceId;
use rhizome_node::file_cache::BlockSource;
use rhizome_node::{Identity, api_error};
use rhizome_replica::{Manifest, held_file_sets, listed_file_sets};
use rhizome_seal::EpochSecret;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Instant;

/// The layouts of this many large files are remembered: more than a peer downloads at once.
const LAYOUTS_MAX: usize = 64;

/// A miss reads the catalog again, but only after this many times as long as that last took.
const PAUSE_FACTOR: u32 = 10;

/// The synced directories of one identity or space, including paused ones.
pub(crate) struct DirectoryBlocks {
    list: Arc<JsonFile<List>>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    catalog: Catalog,
    /// By first block and stamp, oldest first. `None` if the file has other contents.
    layouts: VecDeque<((Cid, Stamp), Option<Layout>)>,
    /// Files that are read together were mostly encrypted in the same way.
    last_cipher: Option<Cipher>,
}

/// Where blocks come from. It may be outdated, which causes only misses.
#[derive(Default)]
struct Catalog {
    /// The versions, by their first block.
    versions: BTreeMap<Cid, Vec<(FolderId, VersionId)>>,
    /// The names of the displaced files, by the version that each held.
    displaced: BTreeMap<VersionId, OsString>,
    /// For each block of a large file, the first blocks of the files that contain it.
    roots: BTreeMap<Cid, Vec<Cid>>,
    fresh_until: Option<Instant>,
}

/// One call's access to the directories.
struct Lookup<'a> {
    replica: &'a Identity,
    directories: Vec<(FolderId, Directory)>,
    state: &'a mut State,
}

impl DirectoryBlocks {
    pub fn new(list: Arc<JsonFile<List>>) -> Self {
        Self { list, state: Mutex::default() }
    }

    /// Runs `find` for each block. After a miss it runs again if the catalog could be updated.
    fn look_up<T>(
        &self,
        replica: &Identity,
        cids: &[Cid],
        find: impl Fn(&mut Lookup<'_>, Cid) -> Option<T>,
    ) -> BTreeMap<Cid, T> {
        let (list, id, mut found) = (self.list.now(), replica.id().to_string(), BTreeMap::new());
        let own = list.folders.iter().filter(|it| *it.space.as_ref().unwrap_or(&it.identity) == id);
        // Reading files needs no state file.
        let directories =
            Vec::from_iter(own.map(|it| (it.id(), Directory::new(it.dir.clone(), PathBuf::new()))));
        if directories.is_empty() {
            return found;
        }
        let mut state = lock(&self.state);
        let mut lookup = Lookup { replica, directories, state: &mut state };
        for &cid in cids {
            let mut result = find(&mut lookup, cid);
            if result.is_none() && lookup.update_catalog() {
                result = find(&mut lookup, cid);
            }
            found.extend(result.map(|result| (cid, result)));
        }
        found
    }
}

impl BlockSource for DirectoryBlocks {
    fn present(&self, replica: &Identity, cids: &[Cid]) -> BTreeSet<Cid> {
        // A later save of the same size would pass for an ended version.
        let is_current = |file: &mut SourceFile<'_>, _: &mut State| file.is_current().then_some(());
        let found =
            self.look_up(replica, cids, |lookup, cid| lookup.find_in_files(cid, is_current));
        found.into_keys().collect()
    }

    fn rebuild(
        &self,
        replica: &Identity,
        secrets: &[EpochSecret],
        cids: &[Cid],
    ) -> BTreeMap<Cid, Vec<u8>> {
        self.look_up(replica, cids, |lookup, cid| lookup.rebuild(secrets, cid))
    }
}

impl Lookup<'_> {
    fn rebuild(&mut self, secrets: &[EpochSecret], cid: Cid) -> Option<Vec<u8>> {
        let mut roots = vec![cid];
        for ((root, _), layout) in &self.state.layouts {
            roots.extend(layout.as_ref().filter(|it| it.contains(&cid)).map(|_| *root));
        }
        roots.extend(self.state.catalog.roots.get(&cid).into_iter().flatten().copied());
        roots.into_iter().find_map(|root| {
            self.find_in_files(root, |file, state| state.rebuild(file, secrets, cid))
        })
    }

    /// Tries each file that may hold a version with this first block.
    fn find_in_files<T>(
        &mut self,
        root: Cid,
        find: impl Fn(&mut SourceFile<'_>, &mut State) -> Option<T>,
    ) -> Option<T> {
        let (replica, versions) = (self.replica, self.state.catalog.versions.get(&root)?.clone());
        versions.into_iter().find_map(|(folder, id)| {
            let Ok(Stored::Version(version)) = Versions::new(replica, folder).get(id) else {
                return None;
            };
            let displaced = self.state.catalog.displaced.get(&id).cloned();
            let (_, directory) = self.directories.iter_mut().find(|it| it.0 == folder)?;
            find(&mut SourceFile::open(replica, directory, &version, displaced)?, &mut *self.state)
        })
    }

    /// Reads the catalog again unless it is fresh, and returns whether it did.
    fn update_catalog(&mut self) -> bool {
        let started = Instant::now();
        if self.state.catalog.fresh_until.is_some_and(|until| started < until) {
            return false;
        }
        let folders = Vec::from_iter(self.directories.iter().map(|it| it.0));
        self.state.catalog = Catalog::read(self.replica, &folders).unwrap_or_else(|error| {
            tracing::debug!(%error, "cannot list the files of the synced directories");
            Catalog::default()
        });
        let displaced = self.directories.iter_mut().flat_map(|it| it.1.displaced_names());
        self.state.catalog.displaced = displaced.collect();
        self.state.catalog.fresh_until = Some(Instant::now() + started.elapsed() * PAUSE_FACTOR);
        true
    }
}

impl State {
    fn rebuild(
        &mut self,
        file: &mut SourceFile<'_>,
        secrets: &[EpochSecret],
        cid: Cid,
    ) -> Option<Vec<u8>> {
        if file.is_small() {
            return file.only_block((secrets, &mut self.last_cipher), cid);
        }
        let key = file.key();
        if self.layouts.iter().all(|it| it.0 != key) {
            if self.layouts.len() == LAYOUTS_MAX {
                self.layouts.pop_front();
            }
            let layout = file.layout(secrets, self.last_cipher.as_ref());
            self.layouts.push_back((key, layout));
        }
        let (_, layout) = self.layouts.iter().find(|it| it.0 == key)?;
        file.block(layout.as_ref()?, (secrets, &mut self.last_cipher), cid)
    }
}

impl Catalog {
    fn read(replica: &Identity, folders: &[FolderId]) -> Result<Self, ApiError> {
        let Self { mut versions, mut roots, displaced, fresh_until } = Self::default();
        for &folder in folders {
            Versions::new(replica, folder).each(&mut |version| {
                if let Ok(version) = version
                    && let Some(content) = &version.content
                {
                    versions.entry(content.link).or_default().push((folder, version.id));
                }
            })?;
        }
        let mut visit = |_: Cid, set: Manifest, _: &[DeviceId]| {
            if set.has_small_files() {
                return;
            }
            for root in set.blocks.iter().filter(|block| versions.contains_key(*block)) {
                for block in &set.blocks {
                    roots.entry(*block).or_default().push(*root);
                }
            }
        };
        let index = replica.handle.index();
        listed_file_sets(index, &mut visit).map_err(|error| api_error::replica(&error))?;
        // A stored block may be corrupt.
        held_file_sets(index, &mut visit).map_err(|error| api_error::replica(&error))?;
        Ok(Self { versions, displaced, roots, fresh_until })
    }
}
