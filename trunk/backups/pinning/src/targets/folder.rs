//! A folder with one file per loose block or pack. The layout is in `docs/format/pins.md`.
//!
//! Files are staged, synced in groups, and then renamed. A file with its final name is therefore
//! complete even after a power loss, and later runs need not read it.

use super::packed::PackStore;
use super::{Committed, Namespace, TOP, Target, invalid, unavailable};
use rhizome_api::ApiError;
use rhizome_block::{BLOCK_BYTES_READ_MAX, Block, Cid};
use rhizome_directory::sync_paths;
use rhizome_node::api_error;
use rhizome_pin::PackName;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};
use std::ops::Range;
use std::path::{Path, PathBuf};
use tokio::sync::Mutex;
use tokio::task::{block_in_place, spawn_blocking};

/// A group ends at either limit. An interrupted run writes its last group again.
const GROUP_FILES: usize = 8192;
const GROUP_BYTES: usize = 256 << 20;

/// `ERROR_CRC`, or `EIO`.
const BAD_SECTOR: i32 = if cfg!(windows) { 23 } else { 5 };

/// The unit in which a disk refuses to read.
const SECTOR_BYTES: usize = 4096;

pub(super) struct Folder {
    address: PathBuf,
    owner: PathBuf,
    namespace: Namespace,
    group: Mutex<Group>,
}

/// The staged files.
#[derive(Default)]
struct Group {
    /// The final path of each.
    paths: BTreeSet<PathBuf>,
    bytes: usize,
}

/// Creates the folder but not its parents, which may be the mount point of an unplugged disk.
pub(crate) fn create_folder(folder: &Path, pod: &Path) -> Result<(), ApiError> {
    let existing = folder.ancestors().find_map(|path| path.canonicalize().ok());
    if existing.zip(pod.canonicalize().ok()).is_some_and(|(it, pod)| it.starts_with(pod)) {
        return Err(invalid("the folder is inside the pod's folder"));
    }
    [folder, &folder.join(TOP)].into_iter().try_for_each(|path| match std::fs::create_dir(path) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => {
            Err(unavailable(format!("cannot create {}", path.display()), error.to_string()))
        }
        _ => Ok(()),
    })
}

impl Folder {
    pub fn open(address: &Path, namespace: Namespace) -> Result<Self, ApiError> {
        let owner = address.join(TOP).join(&namespace.owner);
        let folder = Self { address: address.into(), owner, namespace, group: Mutex::default() };
        folder.check_connected().map(|()| folder)
    }

    /// Without this check, an unplugged disk would look like an empty one.
    fn check_connected(&self) -> Result<(), ApiError> {
        match self.address.join(TOP).is_dir() {
            true => Ok(()),
            false => Err(self.failed(format!("it has no {TOP} folder; is the disk connected?"))),
        }
    }

    fn failed(&self, cause: String) -> ApiError {
        unavailable(format!("cannot access {}", self.address.display()), cause)
    }

    fn blocking<T>(&self, work: impl FnOnce() -> io::Result<T>) -> Result<T, ApiError> {
        block_in_place(|| {
            let result = work();
            self.check_connected()?;
            result.map_err(|error| self.failed(error.to_string()))
        })
    }

    fn device(&self) -> PathBuf {
        self.owner.join(&self.namespace.device)
    }

    fn staging(&self) -> PathBuf {
        self.device().join("staging")
    }

    fn roots(&self) -> PathBuf {
        self.owner.join("roots")
    }

    fn block(&self, cid: Cid) -> PathBuf {
        self.owner.join(self.namespace.block_path(cid))
    }

    fn pack(&self, name: PackName) -> PathBuf {
        self.owner.join(self.namespace.pack_path(name))
    }

    fn staged(&self, path: &Path) -> PathBuf {
        self.staging().join(path.file_name().unwrap_or_default())
    }

    fn stage(&self, group: &mut Group, path: PathBuf, bytes: &[u8]) -> io::Result<()> {
        if group.paths.is_empty() {
            or_absent(fs::remove_dir_all(self.staging()))?;
            create_dirs(&[self.owner.clone(), self.device(), self.staging()])?;
        }
        fs::write(self.staged(&path), bytes)?;
        group.paths.insert(path);
        group.bytes += bytes.len();
        let is_full = group.paths.len() >= GROUP_FILES || group.bytes >= GROUP_BYTES;
        if is_full { self.publish(group) } else { Ok(()) }
    }

    /// Makes the staged files durable under their final names.
    fn publish(&self, group: &mut Group) -> io::Result<()> {
        let paths = std::mem::take(group).paths;
        let staged: Vec<_> = paths.iter().map(|path| self.staged(path)).collect();
        sync_paths(&self.owner, &staged)?;
        let folders: BTreeSet<&Path> = paths.iter().filter_map(|path| path.parent()).collect();
        let mut changed: Vec<_> = folders.into_iter().map(Path::to_owned).collect();
        create_dirs(&changed)?;
        staged
            .iter()
            .zip(&paths)
            .try_for_each(|(from, to)| rhizome_home::platform::rename(from, to))?;
        changed.push(self.device());
        sync_paths(&self.owner, &changed)
    }

    fn shard(&self, byte: u8) -> PathBuf {
        self.device().join(format!("{byte:02x}"))
    }

    fn each_block(&self, mut visit: impl FnMut(Cid) -> io::Result<()>) -> io::Result<()> {
        for byte in 0..=u8::MAX {
            let cids = names(&self.shard(byte))?.into_iter().filter_map(|it| it.parse().ok());
            cids.filter(|cid: &Cid| cid.digest()[0] == byte).try_for_each(&mut visit)?;
        }
        Ok(())
    }
}

#[async_trait::async_trait]
impl Target for Folder {
    async fn backups(&self) -> Result<Vec<Committed>, ApiError> {
        let names = self.blocking(|| names(&self.roots()))?;
        let parts = names.iter().filter_map(|name| name.split_once('-'));
        Ok(parts.filter_map(|(device, root)| Committed::parse(device, root)).collect())
    }

    async fn list(&self) -> Result<Option<BTreeSet<Cid>>, ApiError> {
        let mut cids = BTreeSet::new();
        let add = |cid| {
            cids.insert(cid);
            Ok(())
        };
        self.blocking(|| self.each_block(add))?;
        Ok(Some(cids))
    }

    async fn get(&self, cid: Cid) -> Result<Option<Vec<u8>>, ApiError> {
        let path = self.block(cid);
        let read = spawn_blocking(move || {
            let found = fs::metadata(&path)?;
            let is_block = found.is_file() && found.len() <= BLOCK_BYTES_READ_MAX as u64;
            is_block.then(|| fs::read(&path)).transpose()
        });
        match read.await.map_err(|error| api_error::internal(&error))? {
            Ok(bytes) => Ok(bytes),
            // It counts as corrupt, so that it is rewritten instead of failing every run.
            Err(error) if error.raw_os_error() == Some(BAD_SECTOR) => self.blocking(|| Ok(None)),
            failed => self.blocking(|| or_absent(failed)),
        }
    }

    async fn put(&self, blocks: Vec<Block>) -> Result<(), ApiError> {
        let mut group = self.group.lock().await;
        let stage = |block: &Block| self.stage(&mut group, self.block(block.cid), &block.bytes);
        self.blocking(|| blocks.iter().try_for_each(stage))
    }

    async fn commit(&self, root: Cid) -> Result<(), ApiError> {
        let mut group = self.group.lock().await;
        self.blocking(|| {
            self.publish(&mut group)?;
            create_dirs(&[self.roots()])?;
            let path = self.owner.join(self.namespace.root_path(root));
            fs::write(&path, [])?;
            let paths = path.ancestors().take_while(|it| it.starts_with(&self.address));
            sync_paths(&self.owner, &paths.map(Path::to_owned).collect::<Vec<_>>())
        })
    }

    /// Creates hard links, which take no space. It fails on a file system that has none.
    async fn copy_from(&self, device: &str) -> Result<(), ApiError> {
        self.blocking(|| {
            let (source, mut folders) = (self.owner.join(device), vec![self.device()]);
            create_dirs(&folders)?;
            for folder in (0..=u8::MAX).map(|byte| format!("{byte:02x}")).chain(["packs".into()]) {
                let (from, to) = (source.join(&folder), self.device().join(&folder));
                let files = names(&from)?;
                if !files.is_empty() {
                    create_dirs(std::slice::from_ref(&to))?;
                    files.iter().try_for_each(|it| link(&from.join(it), &to.join(it)))?;
                    folders.push(to);
                }
            }
            sync_paths(&self.owner, &folders)
        })
    }

    /// Roots go first, so that an interruption leaves no backup without its blocks.
    async fn retain(&self, live: &BTreeSet<Cid>) -> Result<(), ApiError> {
        let mut expired = self.backups().await?;
        expired.retain(|it| it.device == self.namespace.device && !live.contains(&it.root));
        self.blocking(|| {
            for backup in &expired {
                fs::remove_file(self.owner.join(self.namespace.root_path(backup.root)))?;
            }
            if !expired.is_empty() {
                sync_paths(&self.owner, &[self.roots()])?;
            }
            or_absent(fs::remove_dir_all(self.staging()))?;
            self.each_block(|cid| match live.contains(&cid) {
                true => Ok(()),
                false => fs::remove_file(self.block(cid)),
            })
        })
    }
}

#[async_trait::async_trait]
impl PackStore for Folder {
    async fn packs(&self) -> Result<BTreeMap<PackName, usize>, ApiError> {
        self.blocking(|| {
            let (folder, mut packs) = (self.owner.join(self.namespace.packs_path()), Vec::new());
            for name in names(&folder)?.iter().filter_map(|name| PackName::parse(name)) {
                let found = or_absent(fs::metadata(self.pack(name)).map(Some))?;
                let bytes = found.filter(fs::Metadata::is_file).map(|it| it.len());
                packs.extend(bytes.and_then(|bytes| Some((name, usize::try_from(bytes).ok()?))));
            }
            Ok(packs.into_iter().collect())
        })
    }

    async fn read_pack(
        &self,
        name: PackName,
        range: Range<usize>,
    ) -> Result<Option<Vec<u8>>, ApiError> {
        let path = self.pack(name);
        let read = spawn_blocking(move || read_range(&mut fs::File::open(path)?, range));
        match read.await.map_err(|error| api_error::internal(&error))? {
            Ok(bytes) => Ok(Some(bytes)),
            Err(error) => self.blocking(|| or_absent(Err(error))),
        }
    }

    async fn put_pack(&self, name: PackName, bytes: Vec<u8>) -> Result<(), ApiError> {
        let mut group = self.group.lock().await;
        self.blocking(|| self.stage(&mut group, self.pack(name), &bytes))
    }

    async fn flush(&self) -> Result<(), ApiError> {
        let mut group = self.group.lock().await;
        self.blocking(|| self.publish(&mut group))
    }

    async fn delete_packs(&self, names: &[PackName]) -> Result<(), ApiError> {
        self.blocking(|| names.iter().try_for_each(|it| or_absent(fs::remove_file(self.pack(*it)))))
    }
}

/// Reads bad sectors as zeros, so that only the blocks in them count as corrupt.
fn read_range(file: &mut fs::File, range: Range<usize>) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::with_capacity(range.len());
    file.seek(SeekFrom::Start(range.start as u64))?;
    while let Err(error) =
        Read::by_ref(file).take((range.len() - bytes.len()) as u64).read_to_end(&mut bytes)
    {
        if error.raw_os_error() != Some(BAD_SECTOR) {
            return Err(error);
        }
        let next = (range.start + bytes.len() + 1).next_multiple_of(SECTOR_BYTES).min(range.end);
        bytes.resize(next - range.start, 0);
        file.seek(SeekFrom::Start(next as u64))?;
    }
    Ok(bytes)
}

/// Creates no parents, so it fails on the mount point of an unplugged disk.
fn create_dirs(paths: &[PathBuf]) -> io::Result<()> {
    paths.iter().try_for_each(|path| match fs::create_dir(path) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
        created => created,
    })
}

fn link(original: &Path, link: &Path) -> io::Result<()> {
    match fs::hard_link(original, link) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
        linked => or_absent(linked),
    }
}

fn names(folder: &Path) -> io::Result<Vec<String>> {
    let entries = or_absent(fs::read_dir(folder).map(Some))?.into_iter().flatten();
    entries.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
}

fn or_absent<T: Default>(result: io::Result<T>) -> io::Result<T> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(T::default()),
        result => result,
    }
}
