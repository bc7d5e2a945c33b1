//! Web apps whose files this pod keeps, each in a folder below `apps`, so that they open without a
//! server of their own. What they may ask is not decided here: a page is let in like any other.

use rhizome_api::app::Installed;
use rhizome_api::{ApiError, Problem};
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

const FOLDER: &str = "apps";

/// Where files arrive, and what those of an app are called that they replace: no name of an app
/// begins with a dot.
const NEW: &str = ".new";
const OLD: &str = ".old-";

/// The file in which the folder is noted that an app came from.
const SOURCE: &str = ".from-";

/// One at a time: all files arrive in the same place.
static REPLACING: Mutex<()> = Mutex::new(());

/// What every app begins with.
const INDEX: &str = "index.html";

/// The longest name: it is one label of a host's name (RFC 1035, 2.3.4).
const NAME_MAX: usize = 63;

/// Most files of an app, and their length together: far beyond what browsers keep of one.
const FILES_MAX: u64 = 20_000;
const BYTES_MAX: u64 = 1 << 30;

/// The folder of an app.
pub fn folder(dir: &Path, name: &str) -> PathBuf {
    dir.join(FOLDER).join(name)
}

/// Whether browsers can call an app this.
pub fn is_name(name: &str) -> bool {
    let plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    (1..=NAME_MAX).contains(&name.len())
        && name.bytes().all(plain)
        && !name.starts_with('-')
        && !name.ends_with('-')
}

/// What they are called.
pub fn names(dir: &Path) -> io::Result<Vec<String>> {
    let entries = match fs::read_dir(dir.join(FOLDER)) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let names = entries.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()));
    let mut names = names.collect::<io::Result<Vec<_>>>()?;
    names.retain(|name| is_name(name));
    names.sort_unstable();
    Ok(names)
}

/// Puts back the files of an app whose new ones did not get their place before the power went.
pub fn put_back(dir: &Path) -> io::Result<()> {
    let _alone = REPLACING.lock().unwrap_or_else(PoisonError::into_inner);
    let entries = match fs::read_dir(dir.join(FOLDER)) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        entries => entries?,
    };
    for entry in entries {
        let (entry, before) = entry.map(|entry| (entry.path(), entry.file_name()))?;
        let Some(name) = before.to_str().and_then(|name| name.strip_prefix(OLD)) else { continue };
        if folder(dir, name).exists() {
            remove(&entry)?;
        } else {
            rhizome_store::rename(&entry, folder(dir, name))?;
        }
    }
    Ok(())
}

/// All of them, by name.
pub fn installed(dir: &Path) -> io::Result<Vec<Installed>> {
    names(dir)?.into_iter().map(|name| measured(&folder(dir, &name), name)).collect()
}

fn measured(folder: &Path, name: String) -> io::Result<Installed> {
    let mut found = Installed { name, ..Installed::default() };
    walk(folder, &mut |file, _| {
        found.files += 1;
        found.bytes += file.metadata()?.len();
        Ok(())
    })?;
    Ok(found)
}

/// Refuses `from` if an app of this name is here, and came from another folder.
pub fn check_source(dir: &Path, name: &str, from: &Path) -> Result<(), ApiError> {
    let is_here = is_name(name) && folder(dir, name).is_dir();
    let before = is_here.then(|| fs::read_to_string(source_note(dir, name)).ok()).flatten();
    let Some(before) = before.filter(|before| *before != source(from)) else { return Ok(()) };
    let hint = format!("--name {name} to replace it, or another --name to keep both");
    Err(ApiError::new(Problem::INVALID, format!("app {name} is already installed from {before}"))
        .hint(hint))
}

fn source_note(dir: &Path, name: &str) -> PathBuf {
    folder(dir, &format!("{SOURCE}{name}"))
}

fn source(from: &Path) -> String {
    rhizome_home::platform::real_path(from)
        .as_deref()
        .unwrap_or(from)
        .to_string_lossy()
        .into_owned()
}

/// Copies the files of `from`. Those that an app of this name had before stay until all are here.
pub fn install(dir: &Path, name: &str, from: &Path) -> Result<Installed, ApiError> {
    if !is_name(name) {
        let message = format!("invalid app name `{name}`: use a to z, digits and hyphens");
        return Err(ApiError::new(Problem::INVALID, message));
    }
    if !from.join(INDEX).is_file() {
        let message = format!("no {INDEX} in {}", from.display());
        return Err(ApiError::new(Problem::INVALID, message).hint("npm run build"));
    }
    let is_inside = |from| dir.canonicalize().is_ok_and(|dir| dir.starts_with(from));
    if from.canonicalize().is_ok_and(is_inside) {
        let message =
            format!("cannot install {}: it contains the pod's folder and keys", from.display());
        return Err(ApiError::new(Problem::INVALID, message));
    }
    let found = walk(from, &mut refuse_link).and_then(|()| measured(from, name.to_owned()));
    let found = found.map_err(|error| unreadable(from, &error))?;
    if found.files > FILES_MAX || found.bytes > BYTES_MAX {
        let message = format!("app exceeds the limit of {FILES_MAX} files or {BYTES_MAX} bytes");
        return Err(ApiError::new(Problem::TOO_LARGE, message));
    }
    let _alone = REPLACING.lock().unwrap_or_else(PoisonError::into_inner);
    replace(dir, name, from).map_err(|error| {
        let _ = remove(&folder(dir, NEW));
        ApiError::from_error(Problem::DISK, &error)
    })?;
    Ok(found)
}

/// A link may lead anywhere, and without it the app would lack a part.
fn refuse_link(file: &fs::DirEntry, path: &Path) -> io::Result<()> {
    if file.file_type()?.is_symlink() {
        let what = format!("{} is a symbolic link; replace it with a copy", path.display());
        return Err(io::Error::other(what));
    }
    Ok(())
}

fn unreadable(from: &Path, error: &io::Error) -> ApiError {
    ApiError::new(Problem::INVALID, format!("cannot read {}: {error}", from.display()))
}

fn replace(dir: &Path, name: &str, from: &Path) -> io::Result<()> {
    let (new, old) = (folder(dir, NEW), folder(dir, &format!("{OLD}{name}")));
    remove(&new)?;
    walk(from, &mut |file, path| {
        refuse_link(file, path)?;
        let to = new.join(path);
        fs::create_dir_all(to.parent().unwrap_or(&new))?;
        let mut copy = File::create(&to)?;
        io::copy(&mut File::open(file.path())?, &mut copy)?;
        rhizome_store::sync_file(&copy)
    })?;
    remove(&old)?;
    let here = folder(dir, name);
    if here.exists() {
        rhizome_store::rename(&here, &old)?;
    }
    if let Err(error) = rhizome_store::rename(&new, &here) {
        // Whatever that was, the app keeps what it had.
        let _ = rhizome_store::rename(&old, &here);
        return Err(error);
    }
    fs::write(source_note(dir, name), source(from))?;
    remove(&old)
}

/// Removes the files of an app; says what they were.
pub fn uninstall(dir: &Path, name: &str) -> Result<Installed, ApiError> {
    let here = folder(dir, name);
    if !is_name(name) || !here.is_dir() {
        let message = format!("app `{name}` is not installed");
        return Err(ApiError::new(Problem::UNKNOWN_NAME, message).hint("rhizome app list"));
    }
    let _alone = REPLACING.lock().unwrap_or_else(PoisonError::into_inner);
    let old = folder(dir, &format!("{OLD}{name}"));
    let gone = measured(&here, name.to_owned())
        .and_then(|found| remove(&old).and_then(|()| remove(&here)).map(|()| found));
    // One that stays says nothing while its app is not here.
    let _ = fs::remove_file(source_note(dir, name));
    gone.map_err(|error| ApiError::from_error(Problem::DISK, &error))
}

fn remove(folder: &Path) -> io::Result<()> {
    match fs::remove_dir_all(folder) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Visits the files and links below a folder, with their paths there. No link is followed. What is
/// hidden, such as `.env` or `.git`, is no part of an app: other users could load it.
fn walk(
    folder: &Path,
    visit: &mut impl FnMut(&fs::DirEntry, &Path) -> io::Result<()>,
) -> io::Result<()> {
    let mut folders = vec![PathBuf::new()];
    while let Some(below) = folders.pop() {
        for entry in fs::read_dir(folder.join(&below))? {
            let entry = entry?;
            if entry.file_name().as_encoded_bytes().starts_with(b".") {
                continue;
            }
            let (kind, path) = (entry.file_type()?, below.join(entry.file_name()));
            if kind.is_dir() {
                folders.push(path);
            } else if kind.is_file() || kind.is_symlink() {
                visit(&entry, &path)?;
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(folder: &Path, files: &[(&str, &str)]) {
        for (path, text) in files {
            let path = folder.join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
    }

    #[test]
    fn a_new_version_takes_the_place_of_the_one_before_and_nothing_of_it_stays() {
        let (dir, from) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let nothing = install(dir.path(), "todo", from.path()).unwrap_err();
        assert_eq!(nothing.hint.as_deref(), Some("npm run build"));
        write(from.path(), &[(INDEX, "one"), ("assets/one.js", "1")]);
        // What a copy left behind that was cut short.
        write(&folder(dir.path(), NEW), &[("half.js", "")]);
        install(dir.path(), "todo", from.path()).unwrap();

        fs::remove_dir_all(from.path().join("assets")).unwrap();
        write(from.path(), &[(INDEX, "three"), ("assets/two.js", "2")]);
        let told = install(dir.path(), "todo", from.path()).unwrap();
        assert_eq!((told.files, told.bytes), (2, 6));
        assert_eq!(installed(dir.path()).unwrap(), std::slice::from_ref(&told));
        let here = folder(dir.path(), "todo");
        assert_eq!(fs::read_to_string(here.join(INDEX)).unwrap(), "three");
        assert!(here.join("assets/two.js").exists() && !here.join("assets/one.js").exists());

        assert_eq!(uninstall(dir.path(), "todo").unwrap(), told);
        assert!(installed(dir.path()).unwrap().is_empty());
        assert!(uninstall(dir.path(), "todo").is_err() && uninstall(dir.path(), "..").is_err());
    }

    #[test]
    fn the_files_of_another_folder_may_be_another_app() {
        let [dir, one, other] = [(); 3].map(|()| tempfile::tempdir().unwrap());
        write(one.path(), &[(INDEX, "one")]);
        check_source(dir.path(), "web", one.path()).unwrap();
        install(dir.path(), "web", one.path()).unwrap();
        check_source(dir.path(), "web", &one.path().join(".")).unwrap();
        let refused = check_source(dir.path(), "web", other.path()).unwrap_err();
        assert!(refused.message.ends_with(&source(one.path())), "{refused}");
        uninstall(dir.path(), "web").unwrap();
        check_source(dir.path(), "web", other.path()).unwrap();
    }

    #[test]
    fn a_folder_that_holds_the_pod_is_no_app() {
        let from = tempfile::tempdir().unwrap();
        write(from.path(), &[(INDEX, "one"), ("pod/keys", "secret")]);
        let refused = install(&from.path().join("pod"), "todo", from.path()).unwrap_err();
        assert!(refused.message.contains("the pod's folder"), "{refused}");
    }

    #[test]
    fn an_app_whose_new_files_did_not_arrive_keeps_those_it_had() {
        let dir = tempfile::tempdir().unwrap();
        let before = |name: &str| folder(dir.path(), &format!("{OLD}{name}"));
        write(&before("todo"), &[(INDEX, "one")]);
        write(&before("notes"), &[(INDEX, "old")]);
        write(&folder(dir.path(), "notes"), &[(INDEX, "new")]);
        put_back(dir.path()).unwrap();
        assert_eq!(names(dir.path()).unwrap(), ["notes", "todo"]);
        let read = |name| fs::read_to_string(folder(dir.path(), name).join(INDEX)).unwrap();
        assert_eq!((read("todo").as_str(), read("notes").as_str()), ("one", "new"));
        assert!(!before("todo").exists() && !before("notes").exists());
    }

    #[test]
    fn a_name_is_one_label_of_a_host() {
        assert!(["todo", "my-app-2", "7"].into_iter().all(is_name));
        let long = "a".repeat(NAME_MAX + 1);
        for wrong in ["", ".", "..", ".new", "a/b", "a.b", "Todo", "-a", "a-", "ä", &long] {
            assert!(!is_name(wrong), "{wrong}");
        }
    }
}
