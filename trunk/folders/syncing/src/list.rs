//! `folders.json`: the directories that this pod syncs. See `docs/format/folders.md`.

use rhizome_api::folder::Mode;
use rhizome_api::{ApiError, Problem, word};
use rhizome_directory::Directory;
use rhizome_files::{FileId, Folder, FolderId, FolderName, RelPath};
use rhizome_home::clock;
use rhizome_home::json_file::Content;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::ops::Not;
use std::path::{Path, PathBuf};

/// The directory of the state files, within the pod's folder.
pub(crate) const STATE_DIRECTORY: &str = "folder-state";

/// The contents of the file.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct List {
    version: u8,
    pub folders: Vec<Entry>,
}

/// One synced directory.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct Entry {
    /// Names its state files. It is new for each `folder add`, so no older state is reused.
    pub key: Key,
    /// The id of the identity that added it.
    pub identity: String,
    /// The id of the space that holds the folder, unless the identity does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub space: Option<String>,
    #[serde(deserialize_with = "read_name", serialize_with = "write_name")]
    pub name: FolderName,
    /// The name that users last saw, if it is not `name`, from which the id is derived.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
    /// The canonical path.
    pub dir: PathBuf,
    /// Whether the folder held the notes when it was added, in case its document vanishes.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub notes: bool,
    /// Likewise, whether those were only its own notes.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub separate_notes: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<RelPath>,
    #[serde(default, skip_serializing_if = "Not::not")]
    pub paused: bool,
    #[serde(default, skip_serializing_if = "Mode::is_two_way")]
    pub mode: Mode,
    /// Whether the directory cannot be written, so that its marker is in the pod's folder.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub read_only: bool,
}

/// 16 random bytes, written as hex.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(crate) struct Key(FileId);

impl Default for List {
    fn default() -> Self {
        Self { version: Self::VERSION, folders: Vec::new() }
    }
}

impl Content for List {
    const FILE: &'static str = "folders.json";
    const VERSION: u8 = 2;
    const VERSION_MIN: u8 = 1;
    const WAY_OUT: &'static str =
        "stop the pod, delete that file, and add each folder again with rhizome folder add DIR";
}

impl List {
    pub fn get(&self, key: Key) -> Option<&Entry> {
        self.folders.iter().find(|entry| entry.key == key)
    }

    /// Changes the entries, which are then written in the current version.
    pub fn change(&mut self, change: impl FnOnce(&mut Vec<Entry>)) {
        change(&mut self.folders);
        self.version = Self::VERSION;
    }

    /// The entry that `new` repeats, if any.
    ///
    /// # Errors
    ///
    /// Fails if `new` is in the pod's folder, overlaps another entry, or syncs a folder twice.
    pub fn check(&self, new: &Entry, pod: &Path) -> Result<Option<&Entry>, ApiError> {
        let overlaps = |other: &Path| new.dir.starts_with(other) || other.starts_with(&new.dir);
        let refusal = |what: String| {
            let message = format!("cannot sync {}: it overlaps {what}", new.dir.display());
            ApiError::new(Problem::FOLDER_OVERLAP, message)
        };
        if new.dir.starts_with(pod) {
            let error = refusal(format!("the pod's folder, {}", pod.display()));
            return Err(error.hint("choose another directory"));
        }
        for entry in &self.folders {
            // A parent may have become a link since the entry was added.
            let dir =
                rhizome_home::platform::real_path(&entry.dir).unwrap_or_else(|_| entry.dir.clone());
            let remove = entry.remove_command();
            if entry.is_same_folder(new) && dir == new.dir {
                return Ok(Some(entry));
            }
            if overlaps(&dir) {
                let error = refusal(format!("the folder {} at {}", entry.shown(), dir.display()));
                return Err(error.hint(format!("choose another directory, or first: {remove}")));
            }
            if entry.is_same_folder(new) {
                let message =
                    format!("folder {} already syncs with {}", new.shown(), dir.display());
                let hint = format!("choose another --name, or first: {remove}");
                return Err(ApiError::new(Problem::EXISTS, message).hint(hint));
            }
        }
        Ok(None)
    }
}

impl Entry {
    pub fn id(&self) -> FolderId {
        FolderId::of(&self.name)
    }

    /// The folder's name, for messages.
    pub fn shown(&self) -> &str {
        self.label.as_deref().unwrap_or(self.name.as_str())
    }

    /// Makes it an entry of `folder`, under that folder's current name.
    pub fn set_folder(&mut self, folder: &Folder) {
        self.name = folder.origin.clone();
        self.label = (folder.name != folder.origin).then(|| folder.name.to_string());
    }

    /// Its folder with default settings, for when the document is missing.
    pub fn new_folder(&self) -> Folder {
        let name = FolderName::parse(self.shown()).unwrap_or_else(|_| self.name.clone());
        Folder { name, ..Folder::new(self.name.clone()) }
    }

    /// The command that removes it, whichever identity is selected.
    pub fn remove_command(&self) -> String {
        format!("rhizome folder remove {}", word(&self.dir.to_string_lossy()))
    }

    /// The command that syncs it in another mode.
    pub fn mode_command(&self, mode: Mode) -> String {
        let (dir, name) = (self.dir.to_string_lossy(), word(self.name.as_str()));
        let space = self.space.as_ref().map(|id| format!(" --space {id}")).unwrap_or_default();
        format!("rhizome folder add {} --name={name}{space} --{}", word(&dir), mode.name())
    }

    /// Its directory, for the pod whose folder is `pod`.
    pub fn directory(&self, pod: &Path) -> Directory {
        let directory = Directory::new(self.dir.clone(), self.key.tree_file(pod));
        let directory = directory.excluding(pod.to_owned());
        if self.read_only { directory.read_only(self.key.marker_file(pod)) } else { directory }
    }

    pub fn is_same_folder(&self, other: &Self) -> bool {
        (&self.identity, &self.space, &self.name) == (&other.identity, &other.space, &other.name)
    }
}

impl Key {
    pub fn random() -> Self {
        Self(FileId(clock::random()))
    }

    /// The file of the agreed tree.
    pub fn tree_file(self, pod: &Path) -> PathBuf {
        pod.join(STATE_DIRECTORY).join(format!("{}.tree", self.0))
    }

    /// The file of a read-only directory's marker.
    pub fn marker_file(self, pod: &Path) -> PathBuf {
        pod.join(STATE_DIRECTORY).join(format!("{}.id", self.0))
    }

    /// The file of a vault's own state.
    pub fn notes_file(self, pod: &Path) -> PathBuf {
        pod.join(STATE_DIRECTORY).join(format!("{}.notes", self.0))
    }
}

fn read_name<'de, D: Deserializer<'de>>(deserializer: D) -> Result<FolderName, D::Error> {
    FolderName::parse(&String::deserialize(deserializer)?).map_err(serde::de::Error::custom)
}

fn write_name<S: Serializer>(name: &FolderName, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(name.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIXTURE: &str = include_str!("../fixtures/folders-v1.json");

    #[test]
    fn a_list_of_version_1_reads_and_is_written_the_same() {
        let list = List::read(FIXTURE.as_bytes()).unwrap();
        assert_eq!(list.folders[1].only[0].as_str(), "2027/trips");
        assert_eq!(serde_json::to_string_pretty(&list).unwrap(), FIXTURE.trim_end());
    }

    #[test]
    fn a_changed_list_has_version_2() {
        let fixture = include_str!("../fixtures/folders-v2.json");
        let folders = List::read(fixture.as_bytes()).unwrap().folders;
        assert_eq!((folders[0].mode, folders[0].read_only), (Mode::UploadOnly, true));
        let mut list = List::read(FIXTURE.as_bytes()).unwrap();
        list.change(|entries| *entries = folders);
        assert_eq!(serde_json::to_string_pretty(&list).unwrap(), fixture.trim_end());
    }

    #[test]
    fn overlaps_are_refused_and_a_repeated_entry_is_found() {
        let list = List::read(FIXTURE.as_bytes()).unwrap();
        let check = |name: &str, dir: &str| {
            let name = FolderName::parse(name).unwrap();
            let new = Entry { name, dir: dir.into(), ..list.folders[0].clone() };
            let found = list.check(&new, Path::new("/var/pod"));
            found.map(|entry| entry.is_some()).map_err(|error| error.message)
        };
        assert_eq!(check("Documents", "/home/ana/Documents"), Ok(true));
        assert_eq!(check("Other", "/home/ana/Documents2"), Ok(false));
        assert_eq!(check("Other", "/var"), Ok(false));
        let in_pod = ["/var/pod", "/var/pod/a"];
        for dir in ["/home/ana", "/home/ana/Documents", "/home/ana/Vault/a"].iter().chain(&in_pod) {
            assert!(check("Other", dir).unwrap_err().contains("overlaps"), "{dir}");
        }
        assert!(check("Documents", "/srv/docs").unwrap_err().contains("already syncs"));
    }
}
