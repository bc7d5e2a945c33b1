//! What the folder tests share: devices with a synced directory, and ways to compare them.

use crate::support::{Node, PATIENCE, World, lone_laptop, three_that_order, until};
use rhizome_api::DataExport;
use rhizome_api::data::{ExportEvent, ExportRequest};
use serde_json::Value as Json;
use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};
use std::path::{Path, PathBuf};
use std::{fmt, fs, io};
use tokio::task::block_in_place;

/// The name of the folder that [`Device::add`] syncs.
pub const FOLDER: &str = "docs";

/// The app that holds the version documents.
pub const FILES_APP: &str = "org.rhizome.files";

/// Ana's laptop, desk and host. Both devices sync the empty folder [`FOLDER`].
pub async fn pair(world: &World) -> (Device, Device, Node) {
    let (laptop, desk, cloud) = unsynced_pair(world).await;
    laptop.add(&[]);
    desk.join(&[]).await;
    (laptop, desk, cloud)
}

/// Like [`pair`], but no folder has been added yet.
pub async fn unsynced_pair(world: &World) -> (Device, Device, Node) {
    let (laptop, desk, cloud) = three_that_order(world).await;
    (Device::new(world, laptop), Device::new(world, desk), cloud)
}

/// Ana's only device. No folder has been added yet.
pub async fn single(world: &World) -> Device {
    Device::new(world, lone_laptop(world).await)
}

/// A pod and the directory that it syncs. Dereferences to its [`Node`].
pub struct Device {
    pub node: Node,
    pub files: Dir,
}

impl Device {
    /// Gives `node` an empty directory outside its pod.
    pub fn new(world: &World, node: Node) -> Self {
        let files = Dir::create(world.dir().join(format!("{}-{FOLDER}", node.name)));
        Self { node, files }
    }

    /// Runs `rhizome --json --yes WORDS`. Returns its data, or its last line with the key `exit`.
    pub fn attempt(&self, words: &[&str]) -> Result<Json, Json> {
        let mut command = self.command(&[&["--json", "--yes"], words].concat());
        let output = block_in_place(|| command.output().unwrap());
        let printed = String::from_utf8_lossy(&output.stdout);
        let last = serde_json::from_str::<Json>(printed.lines().last().unwrap_or_default());
        let mut last = last.unwrap_or_else(|_| panic!("{words:?}: {output:?}"));
        if output.status.success() {
            return Ok(last["data"].take());
        }
        last["exit"] = output.status.code().into();
        Err(last)
    }

    /// Runs `rhizome folder WORDS`, which must succeed, and returns its data.
    #[track_caller]
    pub fn folder(&self, words: &[&str]) -> Json {
        match self.attempt(&[&["folder"], words].concat()) {
            Ok(data) => data,
            Err(error) => panic!("{}: folder {words:?}: {error}", self.name),
        }
    }

    /// Repeats `rhizome folder WORDS` until its data satisfies `holds`.
    pub async fn eventually(&self, words: &[&str], holds: impl Fn(&Json) -> bool) -> Json {
        let look = async || match self.attempt(&[&["folder"], words].concat()) {
            Ok(data) if holds(&data) => Ok(data),
            Ok(other) | Err(other) => {
                tokio::time::sleep(std::time::Duration::from_millis(200)).await;
                Err(other.to_string())
            }
        };
        until(&format!("{}: folder {words:?}", self.name), PATIENCE, look).await
    }

    /// Adds its directory as [`FOLDER`].
    #[track_caller]
    pub fn add(&self, flags: &[&str]) -> Json {
        self.folder(&[&["add", self.files.as_str(), "--name", FOLDER], flags].concat())
    }

    /// Waits until another device's [`FOLDER`] is known here, then adds its directory to it.
    pub async fn join(&self, flags: &[&str]) -> Json {
        let quoted = format!("\"{FOLDER}\"");
        self.eventually(&["list"], |list| list.to_string().contains(&quoted)).await;
        self.add(flags)
    }

    /// Waits until the directory is saved as versions and the host stores them.
    pub async fn upload(&self) {
        self.folder(&["wait"]);
        self.is_copied_to("cloud").await;
    }

    /// Uploads, then stops the pod. Its directory can still be edited.
    pub async fn go_offline(&mut self) {
        self.upload().await;
        self.node.stop().await;
    }

    /// Starts the pod and waits until it is connected to the host.
    pub async fn go_online(&mut self) {
        self.node.start().await;
        self.meets("cloud").await;
    }

    /// The fields of all version documents, current and ended, by document path.
    pub async fn versions(&self) -> BTreeMap<String, Json> {
        let request = ExportRequest { app: Some(FILES_APP.to_owned()), collection: None };
        let mut versions = BTreeMap::new();
        let exported = self.stream::<DataExport>(&request).await.finish(|event| {
            let ExportEvent::Document(document) = event;
            if document.path.contains("/versions/") {
                versions.insert(document.path, document.fields);
            }
        });
        exported.await.unwrap();
        versions
    }

    /// Counts the versions with this path, current and ended.
    pub async fn count_versions(&self, path: &str) -> usize {
        self.versions().await.values().filter(|version| version["path"] == path).count()
    }
}

impl Deref for Device {
    type Target = Node;

    fn deref(&self) -> &Node {
        &self.node
    }
}

impl DerefMut for Device {
    fn deref_mut(&mut self) -> &mut Node {
        &mut self.node
    }
}

/// A directory that a test edits as a user would. Paths are relative and use `/`.
#[derive(Clone, Debug)]
pub struct Dir {
    pub root: PathBuf,
}

impl Dir {
    /// Creates the directory if it is missing.
    pub fn create(root: PathBuf) -> Self {
        fs::create_dir_all(&root).unwrap();
        Self { root }
    }

    pub fn as_str(&self) -> &str {
        self.root.to_str().unwrap()
    }

    pub fn path(&self, path: &str) -> PathBuf {
        self.root.join(path)
    }

    /// Writes a file in place, creating its parent directories.
    pub fn write(&self, path: &str, contents: impl AsRef<[u8]>) {
        fs::write(self.with_parents(path), contents).unwrap();
    }

    /// Renames a file or directory, creating the parent directories of `to`.
    pub fn rename(&self, from: &str, to: &str) {
        fs::rename(self.path(from), self.with_parents(to)).unwrap();
    }

    /// Removes a file, or a directory with its contents.
    pub fn remove(&self, path: &str) {
        let path = self.path(path);
        let is_directory = fs::symlink_metadata(&path).unwrap().is_dir();
        if is_directory { fs::remove_dir_all(path) } else { fs::remove_file(path) }.unwrap();
    }

    /// Everything in it except `.rhizome`.
    #[track_caller]
    pub fn tree(&self) -> Tree {
        read_tree(&self.root).unwrap()
    }

    /// Waits until the tree satisfies `holds`, and returns it.
    pub async fn until(&self, what: &str, holds: impl Fn(&Tree) -> bool) -> Tree {
        let look = async || {
            let tree = read_tree(&self.root).map_err(|error| error.to_string())?;
            if holds(&tree) { Ok(tree) } else { Err(format!("{tree:#?}")) }
        };
        until(&format!("{}: {what}", self.root.display()), PATIENCE, look).await
    }

    /// Waits until the file has these contents.
    pub async fn receives(&self, path: &str, contents: impl AsRef<[u8]>) {
        let expected = Some(contents.as_ref());
        let holds = |tree: &Tree| tree.get(path).and_then(Entry::contents) == expected;
        self.until(&format!("{path} arrives"), holds).await;
    }

    /// Waits until nothing is at this path.
    pub async fn loses(&self, path: &str) {
        self.until(&format!("{path} is removed"), |tree| !tree.contains_key(path)).await;
    }

    fn with_parents(&self, path: &str) -> PathBuf {
        let path = self.path(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        path
    }
}

/// Waits until the directories have equal trees, and returns that tree.
pub async fn converge(dirs: &[&Dir]) -> Tree {
    let look = async || {
        let trees: io::Result<Vec<Tree>> = dirs.iter().map(|dir| read_tree(&dir.root)).collect();
        let mut trees = trees.map_err(|error| error.to_string())?;
        let Some(other) = trees.iter().find(|tree| **tree != trees[0]) else {
            return Ok(trees.swap_remove(0));
        };
        let paths = trees[0].keys().chain(other.keys());
        let entries = paths.map(|path| (path, (trees[0].get(path), other.get(path))));
        let differing: BTreeMap<_, _> = entries.filter(|(_, (a, b))| a != b).take(20).collect();
        Err(format!("{differing:#?}"))
    };
    until("the directories are equal", PATIENCE, look).await
}

/// The paths of the conflict copies in a tree.
pub fn conflict_copies(tree: &Tree) -> Vec<&str> {
    tree.keys().map(String::as_str).filter(|path| path.contains(" (conflict ")).collect()
}

/// The entries below a directory, by relative path.
pub type Tree = BTreeMap<String, Entry>;

/// One entry of a [`Tree`].
#[derive(Clone, Eq, PartialEq)]
pub enum Entry {
    File { contents: Vec<u8>, executable: bool },
    Directory,
    Symlink(PathBuf),
}

impl Entry {
    /// The contents, if it is a file.
    pub fn contents(&self) -> Option<&[u8]> {
        match self {
            Self::File { contents, .. } => Some(contents),
            Self::Directory | Self::Symlink(_) => None,
        }
    }
}

impl fmt::Debug for Entry {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File { contents, executable } => {
                let start = String::from_utf8_lossy(&contents[..contents.len().min(120)]);
                let mode = if *executable { ", executable" } else { "" };
                write!(out, "{start:?} ({} bytes{mode})", contents.len())
            }
            Self::Directory => write!(out, "directory"),
            Self::Symlink(target) => write!(out, "symlink to {}", target.display()),
        }
    }
}

/// Fails if an entry disappears during the walk. Sockets and devices are left out.
fn read_tree(root: &Path) -> io::Result<Tree> {
    use std::os::unix::fs::PermissionsExt;
    let mut tree = Tree::new();
    let mut directories = vec![root.to_owned()];
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory)? {
            let path = entry?.path();
            let relative = path.strip_prefix(root).unwrap().to_string_lossy().into_owned();
            if relative == ".rhizome" {
                continue;
            }
            let metadata = fs::symlink_metadata(&path)?;
            if metadata.is_dir() {
                tree.insert(relative, Entry::Directory);
                directories.push(path);
            } else if metadata.is_symlink() {
                tree.insert(relative, Entry::Symlink(fs::read_link(path)?));
            } else if metadata.is_file() {
                let executable = metadata.permissions().mode() & 0o100 != 0;
                tree.insert(relative, Entry::File { contents: fs::read(path)?, executable });
            }
        }
    }
    Ok(tree)
}
