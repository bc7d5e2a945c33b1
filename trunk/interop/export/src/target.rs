//! The folder that an export fills. Nothing in it has its name before all of it is there, so that
//! an interrupted export leaves nothing that looks whole.

use super::archive;
use crate::platform;
use rhizome_api::{ApiError, Problem, word};
use rhizome_home::client::absolute;
use rhizome_import::disk_path;
use serde::Serialize;
use std::collections::{BTreeSet, HashMap};
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use tempfile::TempDir;
use tokio::sync::oneshot;

/// How the folder is called in which files wait to be all there.
const PREFIX: &str = "unfinished-export-";

/// Makes files durable, given a directory on their file system: `rhizome_directory::sync_paths`.
/// Callers pass it in because this group of crates may not import `trunk/folders`.
pub type SyncPaths = fn(&Path, &[PathBuf]) -> io::Result<()>;

/// A file that could not have the name it had, or should have.
#[derive(Clone, Debug, Eq, PartialEq, Serialize)]
pub struct Renamed {
    /// The name it should have.
    pub from: String,
    /// The name it has.
    pub to: String,
}

/// An export being written.
pub struct Target {
    /// Where it goes: a folder, or an archive.
    to: PathBuf,
    is_archive: bool,
    /// Whether the folder was made for this.
    made: bool,
    /// Where it is until then; on the same disk.
    unfinished: Option<TempDir>,
    /// Whether the disk takes names that others do not.
    any_name: bool,
    /// The next number for names that occur again, in small letters.
    numbers: HashMap<String, u64>,
    /// The files that [`Self::finish`] makes durable.
    unsynced: Vec<PathBuf>,
    /// The private files and directories of an archive.
    private: BTreeSet<PathBuf>,
    /// What was renamed.
    pub renamed: Vec<Renamed>,
}

impl Target {
    /// Begins one. Nothing is ever overwritten.
    pub(super) fn begin(to: &Path) -> Result<Self, ApiError> {
        let to = PathBuf::from(absolute(to)?);
        let is_archive = to.extension().is_some_and(|ending| ending.eq_ignore_ascii_case("zip"));
        let exists = fs::symlink_metadata(&to).is_ok();
        let is_free = match fs::read_dir(&to) {
            Ok(mut entries) => !is_archive && entries.next().is_none(),
            Err(_) => !exists,
        };
        if !is_free {
            return Err(left_over(&to).unwrap_or_else(|| taken(&to, is_archive)));
        }
        Self::open(to, is_archive)
    }

    /// Begins one in a directory that may contain other files. It fails to finish if a name at its
    /// top is taken.
    ///
    /// # Errors
    ///
    /// Fails if the directory cannot be created or written.
    pub fn within(to: &Path) -> Result<Self, ApiError> {
        Self::open(PathBuf::from(absolute(to)?), false)
    }

    fn open(to: PathBuf, is_archive: bool) -> Result<Self, ApiError> {
        let exists = fs::symlink_metadata(&to).is_ok();
        let place = if is_archive { to.parent().unwrap_or(&to) } else { &to };
        let begun = fs::create_dir_all(place)
            .and_then(|()| rhizome_home::platform::private_temp_dir(place, PREFIX));
        let unfinished = begun.map_err(|error| unwritten(&to, &error))?;
        let odd = unfinished.path().join("a:b?");
        let any_name = !cfg!(windows) && File::create(&odd).is_ok();
        drop(fs::remove_file(odd));
        Ok(Self {
            made: !exists && !is_archive,
            unfinished: Some(unfinished),
            numbers: HashMap::new(),
            unsynced: Vec::new(),
            private: BTreeSet::new(),
            renamed: Vec::new(),
            to,
            is_archive,
            any_name,
        })
    }

    /// The unfinished files of another export, or of a killed one, in the same directory.
    #[must_use]
    pub fn left_beside(&self) -> Option<PathBuf> {
        let own = self.unfinished.as_ref()?.path();
        unfinished_in(own.parent()?).find(|other| other != own)
    }

    pub(super) const fn is_archive(&self) -> bool {
        self.is_archive
    }

    /// Where it goes.
    pub(super) fn shown(&self) -> String {
        self.to.display().to_string()
    }

    /// Where something is until all is there.
    pub(super) fn place(&self, path: &str) -> PathBuf {
        self.unfinished.as_ref().expect("it goes when the export is finished").path().join(path)
    }

    /// Makes a file, under another name if there is one of that name. Returns what it is called.
    pub(super) fn create(&mut self, path: &str) -> Result<(File, String), ApiError> {
        self.create_as(path, false)
    }

    /// Like [`Self::create`]. With `may_hide`, hidden names stay as they are.
    pub(super) fn create_as(
        &mut self,
        path: &str,
        may_hide: bool,
    ) -> Result<(File, String), ApiError> {
        let wanted = if self.any_name { path.to_owned() } else { disk_path(path) };
        let made = self.try_create(&wanted, may_hide).or_else(|error| {
            // Some disks take shorter names, or fewer letters.
            let plain = disk_path(&wanted);
            if plain == wanted { Err(error) } else { self.try_create(&plain, may_hide) }
        });
        let made = made.or_else(|error| {
            // Or shorter paths.
            let parts: Vec<&str> = wanted.split('/').collect();
            let [top, source, _, .., name] = parts[..] else { return Err(error) };
            match error.kind() {
                ErrorKind::InvalidFilename => {
                    self.try_create(&disk_path(&[top, source, name].join("/")), may_hide)
                }
                _ => Err(error),
            }
        });
        let (file, name) = made.map_err(|error| unwritten(&self.to.join(path), &error))?;
        if name != path {
            self.renamed.push(Renamed { from: path.to_owned(), to: name.clone() });
        }
        Ok((file, name))
    }

    /// Creates a directory under the name that the files in it get. Returns that, with a final `/`.
    pub(super) fn create_directory(&self, path: &str, may_hide: bool) -> Result<String, ApiError> {
        let wanted = if self.any_name { path.to_owned() } else { disk_path(path) };
        let made = self.make_folder(&visible(&format!("{wanted}/"), may_hide));
        made.map_err(|error| unwritten(&self.to.join(path), &error))
    }

    fn try_create(&mut self, wanted: &str, may_hide: bool) -> io::Result<(File, String)> {
        // Last of all: a name that was shortened may have become such a one.
        let wanted = &visible(wanted, may_hide);
        let (folder, name) = wanted.rsplit_once('/').unwrap_or(("", wanted));
        let within = self.make_folder(folder)?;
        let dot = name.rfind('.').filter(|dot| *dot > 0).unwrap_or(name.len());
        let (stem, ending) = name.split_at(dot);
        let number = self.numbers.get(&wanted.to_lowercase()).copied().unwrap_or(1);
        for number in number.. {
            let name = match number {
                1 => format!("{within}{name}"),
                _ => format!("{within}{stem} ({number}){ending}"),
            };
            match File::options().write(true).create_new(true).open(self.place(&name)) {
                Ok(file) => {
                    if number > 1 {
                        self.numbers.insert(wanted.to_lowercase(), number + 1);
                    }
                    return Ok((file, name));
                }
                Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
                Err(error) => return Err(error),
            }
        }
        Err(ErrorKind::AlreadyExists.into())
    }

    /// Makes a folder and those above it, each under another name if a file has its own. Returns
    /// what the paths in it begin with.
    fn make_folder(&self, wanted: &str) -> io::Result<String> {
        let mut folder = String::new();
        for part in wanted.split_terminator('/') {
            folder += part;
            while self.place(&folder).is_file() {
                folder.push('_');
            }
            folder.push('/');
        }
        fs::create_dir_all(self.place(&folder)).map(|()| folder)
    }

    /// Gives a file that is on this disk already its place. Returns what it is called there.
    pub(super) fn take(&mut self, from: &Path, path: &str) -> Result<String, ApiError> {
        let (_, name) = self.create(path)?;
        rhizome_home::platform::rename(from, self.place(&name))
            .map_err(|error| unwritten(&self.to, &error))?;
        Ok(name)
    }

    /// Writes a file that is durable once the export is finished. Returns its name.
    pub(super) fn write(&mut self, contents: &[u8], path: &str) -> Result<String, ApiError> {
        let (mut file, name) = self.create(path)?;
        file.write_all(contents).map_err(|error| unwritten(&self.to.join(&name), &error))?;
        self.sync_later(&name);
        Ok(name)
    }

    /// Lets only its owner access a file or directory, if the disk has modes.
    pub(super) fn make_private(&mut self, name: &str) {
        let path = self.place(name);
        drop(platform::make_private(&path));
        self.private.extend(self.is_archive.then_some(path));
    }

    /// Has [`Self::finish`] make a file durable, together with all others.
    pub(super) fn sync_later(&mut self, name: &str) {
        self.unsynced.push(self.place(name));
    }

    /// Gives everything its name.
    ///
    /// # Errors
    ///
    /// Fails if a name is taken, or the disk reports an error.
    pub async fn finish(&mut self, sync: SyncPaths) -> Result<(), ApiError> {
        let done = match self.is_archive {
            true => {
                let (folder, to) = (self.place(""), self.to.clone());
                // Ctrl-C is heard meanwhile.
                let (waiter, _waiting) = oneshot::channel::<()>();
                let private = std::mem::take(&mut self.private);
                let pack = move || archive::pack(&folder, &to, &private, &|| waiter.is_closed());
                let packing = tokio::task::spawn_blocking(pack);
                packing.await.map_err(io::Error::other).flatten()
            }
            false => {
                let (folder, files) = (self.place(""), std::mem::take(&mut self.unsynced));
                let syncing = tokio::task::spawn_blocking(move || sync(&folder, &files));
                syncing.await.map_err(io::Error::other).flatten().and_then(|()| self.give_names())
            }
        };
        done.map_err(|error| match error.kind() {
            ErrorKind::AlreadyExists if self.is_archive => taken(&self.to, true),
            ErrorKind::AlreadyExists => {
                let message = format!("cannot write to {}: a name is taken", self.to.display());
                ApiError::new(Problem::EXISTS, message).caused_by(&error).hint("a new directory")
            }
            _ => unwritten(&self.to, &error),
        })?;
        self.made = false;
        drop(self.unfinished.take());
        Ok(())
    }

    /// Moves nothing if any name is taken.
    fn give_names(&self) -> io::Result<()> {
        let mut names = Vec::new();
        for entry in fs::read_dir(self.place(""))? {
            let name = entry?.file_name();
            if fs::symlink_metadata(self.to.join(&name)).is_ok() {
                let why = format!("{} already exists", name.display());
                return Err(io::Error::new(ErrorKind::AlreadyExists, why));
            }
            names.push(name);
        }
        names.iter().try_for_each(|name| {
            rhizome_home::platform::rename(self.place("").join(name), self.to.join(name))
        })
    }
}

impl Drop for Target {
    fn drop(&mut self) {
        drop(self.unfinished.take());
        if self.made {
            drop(fs::remove_dir(&self.to));
        }
    }
}

fn visible(path: &str, may_hide: bool) -> String {
    if may_hide { path.to_owned() } else { rhizome_files::unhidden(path) }
}

/// An export that was killed, or is under way, has documents there that nobody would look for.
fn left_over(to: &Path) -> Option<ApiError> {
    let left = unfinished_in(to).next()?;
    let message = format!("cannot export to {}: it contains an unfinished export", to.display());
    let hint = format!("if no export is running: rm -r {}", word(&left.to_string_lossy()));
    Some(ApiError::new(Problem::EXISTS, message).hint(hint))
}

fn unfinished_in(folder: &Path) -> impl Iterator<Item = PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let is_one = |entry: &fs::DirEntry| entry.file_name().to_string_lossy().starts_with(PREFIX);
    entries.filter(is_one).map(|entry| entry.path())
}

fn taken(to: &Path, is_archive: bool) -> ApiError {
    let (what, mut free) = match is_archive {
        true => ("already exists", to.with_extension("")),
        false => ("is not an empty folder", to.to_owned()),
    };
    let ending = if is_archive { ".zip" } else { "" };
    let stem = free.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let names = (2_u64..).map(|number| to.with_file_name(format!("{stem}-{number}{ending}")));
    if let Some(name) = names.take(1_000).find(|name| fs::symlink_metadata(name).is_err()) {
        free = name;
    }
    let message = format!("cannot export to {}: it {what}", to.display());
    let hint = format!("rhizome export {}", word(&free.display().to_string()));
    ApiError::new(Problem::EXISTS, message).hint(hint)
}

/// A file of the export that the disk does not take.
pub(super) fn unwritten(path: &Path, error: &io::Error) -> ApiError {
    let message = format!("cannot write {}", path.display());
    ApiError::new(Problem::of_unwritten(error), message).caused_by(error)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(folder: &Path) -> Vec<String> {
        let entries = fs::read_dir(folder).unwrap().map(Result::unwrap);
        let mut names: Vec<_> =
            entries.map(|one| one.file_name().to_string_lossy().into_owned()).collect();
        names.sort();
        names
    }

    #[tokio::test]
    async fn an_archive_keeps_the_dates_of_its_files_and_finds_what_a_killed_one_left() {
        let dir = tempfile::tempdir().unwrap();
        let to = dir.path().join("all.zip");
        let killed = Target::begin(&to).unwrap();
        assert_eq!(killed.left_beside(), None);
        let mut target = Target::begin(&to).unwrap();
        assert_eq!(target.left_beside().unwrap(), killed.place(""));
        let written = std::time::UNIX_EPOCH + std::time::Duration::from_secs(1_772_373_730);
        target.create("a.md").unwrap().0.set_modified(written).unwrap();
        target.finish(|_, _| Ok(())).await.unwrap();
        let mut zip = zip::ZipArchive::new(File::open(to).unwrap()).unwrap();
        let date = zip.by_index(0).unwrap().last_modified().unwrap();
        assert_eq!(date.to_string(), "2026-03-01 14:02:10");
        let is_utc = |field: &zip::ExtraField| match field {
            zip::ExtraField::ExtendedTimestamp(it) => it.mod_time() == Some(1_772_373_730),
            _ => false,
        };
        assert!(zip.by_index(0).unwrap().extra_data_fields().any(is_utc));
    }

    #[tokio::test]
    async fn a_folder_has_all_files_or_none_and_none_takes_the_place_of_another() {
        let dir = tempfile::tempdir().unwrap();
        let to = dir.path().join("out");
        drop(Target::begin(&to).unwrap().create("a/b.md").unwrap());
        assert!(!to.exists(), "nothing is left of what was given up");

        let mut target = Target::begin(&to).unwrap();
        for text in ["1", "2", "3"] {
            let (mut file, _) = target.create("a/b.md").unwrap();
            file.write_all(text.as_bytes()).unwrap();
        }
        target.create("a/b.md/c/d").unwrap();
        assert_eq!(names(&to).len(), 1, "nothing has its name yet");
        target.finish(|_, _| Ok(())).await.unwrap();
        assert_eq!(names(&to), ["a"]);
        assert_eq!(names(&to.join("a")), ["b (2).md", "b (3).md", "b.md", "b.md_"]);
        assert_eq!(fs::read_to_string(to.join("a/b.md")).unwrap(), "1");
        let renamed: Vec<_> = target.renamed.iter().map(|one| one.to.as_str()).collect();
        assert_eq!(renamed, ["a/b (2).md", "a/b (3).md", "a/b.md_/c/d"]);
        drop(target);

        let refused = Target::begin(&to).err().unwrap();
        assert_eq!((refused.exit, names(&to).len()), (6, 1));
        assert!(refused.hint.unwrap().ends_with("out-2"));
    }

    #[tokio::test]
    async fn a_name_that_is_taken_after_renaming_leaves_the_directory_unchanged() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("_HEAD"), "mine").unwrap();
        let mut target = Target::within(dir.path()).unwrap();
        for name in ["a", "HEAD", "z"] {
            target.create(name).unwrap();
        }
        let refused = target.finish(|_, _| Ok(())).await.unwrap_err();
        drop(target);
        assert_eq!(refused.causes, ["_HEAD already exists"]);
        assert_eq!(names(dir.path()), ["_HEAD"]);
    }

    #[tokio::test]
    async fn a_path_that_is_too_long_fails_no_export() {
        let dir = tempfile::tempdir().unwrap();
        let mut target = Target::begin(&dir.path().join("out.zip")).unwrap();
        let deep = format!("notes/vault/{}/a.md", vec!["d".repeat(200); 21].join("/"));
        assert_eq!(target.create(&deep).unwrap().1, "notes/vault/a.md");
        target.finish(|_, _| Ok(())).await.unwrap();
    }

    #[tokio::test]
    async fn no_document_makes_what_git_would_run() {
        let dir = tempfile::tempdir().unwrap();
        let mut target = Target::begin(&dir.path().join("out")).unwrap();
        assert_eq!(target.create("notes/.git/config").unwrap().1, "notes/_git/config");
        let padded = format!("notes/{}.git/config", " ".repeat(300));
        let (_, name) = target.create(&padded).unwrap();
        assert!(!name.contains("/.git/"), "{name}");
        let (_, name) = target.create(&format!("notes/HEAD{}", " ".repeat(300))).unwrap();
        assert_eq!(name, "notes/_HEAD");
    }

    #[test]
    fn what_a_killed_export_left_is_named() {
        let dir = tempfile::tempdir().unwrap();
        std::mem::forget(Target::begin(dir.path()).unwrap());
        let refused = Target::begin(dir.path()).err().unwrap();
        assert!(refused.hint.unwrap().contains(PREFIX), "{}", refused.message);
    }

    #[tokio::test]
    async fn an_archive_holds_the_same() {
        let dir = tempfile::tempdir().unwrap();
        let to = dir.path().join("out.zip");
        let mut target = Target::begin(&to).unwrap();
        target.create("a/é.md").unwrap().0.write_all(b"text").unwrap();
        target.finish(|_, _| Ok(())).await.unwrap();
        assert_eq!(names(dir.path()), ["out.zip"]);
        let mut zip = zip::ZipArchive::new(File::open(&to).unwrap()).unwrap();
        assert_eq!(io::read_to_string(zip.by_name("a/é.md").unwrap()).unwrap(), "text");
        assert!(Target::begin(&to).is_err());
    }
}
