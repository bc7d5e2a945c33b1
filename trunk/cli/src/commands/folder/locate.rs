//! Finds the folder, and the path in it, that an argument names.

use super::wait;
use crate::context::Context;
use crate::look::Look;
use rhizome_api::files::StatRequest;
use rhizome_api::folder::FolderStatus;
use rhizome_api::{ApiError, Empty, FilesStat, FolderList, Method, Problem, word};
use rhizome_files::{FolderName, RelPath};
use rhizome_pod::Client;
use std::path::{Component, Path, PathBuf};
use std::time::Duration;

/// How long a command waits for recent changes on disk to be saved. A long sync must not block it.
const SCAN_TIMEOUT: Duration = Duration::from_secs(5);

/// A folder and a path in it.
pub(crate) struct Location {
    /// Routed to the folder's space, if it has one.
    pub(crate) client: Client,
    /// For `folder.*` requests with [`Self::key`]. A directory needs no space, so they also work
    /// after the user has left it.
    pub(super) sync_client: Client,
    pub(crate) folder: FolderStatus,
    /// Empty for the whole folder.
    pub(crate) path: String,
}

impl Location {
    pub(super) fn new(client: Client, folder: FolderStatus, path: String) -> Self {
        let routed = match &folder.space {
            Some(space) => client.clone().in_space(space),
            None => client.clone(),
        };
        let sync_client = if folder.dir.is_some() { client } else { routed.clone() };
        Self { client: routed, sync_client, folder, path }
    }

    /// Resolves a path on disk, a folder's name or id, or `NAME/PATH`.
    pub(crate) async fn of(text: &str, context: &Context) -> Result<Self, ApiError> {
        let client = context.client().await?;
        let folders = client.call::<FolderList>(&Empty {}).await?.0.folders;
        let (folder, path) = find(&folders, text, &working_directory())?;
        Ok(Self::new(client, folder.clone(), path))
    }

    /// For verbs that act on a whole folder: refuses a path below it, except for `.`.
    pub(super) async fn of_folder(text: &str, context: &Context) -> Result<Self, ApiError> {
        let at = Self::of(text, context).await?;
        if at.path.is_empty() || text == "." || text == at.folder.name {
            return Ok(Self { path: String::new(), ..at });
        }
        let name = &at.folder.name;
        let message = format!("`{text}` is inside {name}, and this command acts on a whole folder");
        Err(ApiError::new(Problem::USAGE, message).hint(format!("… {}", word(name))))
    }

    /// Like [`Self::of_folder`], but leaves an unknown name to the pod, which also knows the
    /// deleted folders.
    pub(super) async fn of_any_folder(text: &str, context: &Context) -> Result<Self, ApiError> {
        let client = context.client().await?;
        let listed = client.call::<FolderList>(&Empty {}).await?.0;
        // In another folder's directory, the name would count as a path in that folder.
        let is_name = FolderName::parse(text).is_ok() && by_name(&listed.folders, text)?.is_none();
        let is_deleted = listed.deleted.iter().any(|it| it.name == text || it.id == text);
        match Self::of_folder(text, context).await {
            found if is_name && (is_deleted || found.is_err()) => {
                let unlisted = FolderStatus { id: text.to_owned(), ..FolderStatus::default() };
                Ok(Self::new(client, unlisted, String::new()))
            }
            found => found,
        }
    }

    /// Lets the pod save changes that were just made on disk, and refreshes the status.
    pub(crate) async fn scanned(mut self, context: &Context) -> Result<Self, ApiError> {
        let answer = wait::quietly(&self, Some(SCAN_TIMEOUT), context).await?;
        if let Some(folder) = answer.and_then(|mut answer| answer.folders.pop()) {
            self.folder = folder;
        }
        Ok(self)
    }

    /// Whether `path` is in the folder or on its disk.
    pub(super) async fn has(&self, path: &str) -> bool {
        let on_disk = self.folder.dir.as_ref().map(|dir| Path::new(dir).join(path));
        let (folder, path) = (self.folder.id.clone(), path.to_owned());
        let request = StatRequest { folder, path, ..StatRequest::default() };
        on_disk.is_some_and(|path| path.symlink_metadata().is_ok())
            || self.client.call::<FilesStat>(&request).await.is_ok()
    }

    /// Names the folder in a `folder.*` request. Ids repeat across spaces; directories do not.
    pub(super) fn key(&self) -> String {
        self.folder.dir.clone().unwrap_or_else(|| self.folder.id.clone())
    }

    /// The location as `NAME/PATH`.
    pub(super) fn shown(&self) -> String {
        format!("{}/{}", self.folder.name, self.path).trim_end_matches('/').to_owned()
    }

    /// Calls `M` and prints the response.
    pub(super) async fn show<M: Method<Answer: Clone>>(
        &self,
        request: &M::Request,
        context: &Context,
        render: impl FnOnce(&M::Answer, &Look) -> String,
    ) -> Result<(), ApiError> {
        let client = if M::NAME.starts_with("folder.") { &self.sync_client } else { &self.client };
        let (answer, warnings) = client.call::<M>(request).await?;
        context.show::<M>(&answer, &warnings, render);
        Ok(())
    }
}

/// The client and the `folder` field of a request for one folder, or for all.
pub(super) async fn one_or_all(
    text: Option<&str>,
    context: &Context,
) -> Result<(Client, Option<String>), ApiError> {
    let Some(text) = text else { return Ok((context.client().await?, None)) };
    let at = Location::of(text, context).await?;
    let key = at.key();
    Ok((at.sync_client, Some(key)))
}

/// Makes selected paths relative to the folder in `dir`. Only absolute paths are taken as paths on
/// disk, because a selection usually names files that are not there yet.
pub(super) fn selection(paths: &[String], dir: Option<&Path>) -> Result<Vec<String>, ApiError> {
    let relative = |text: &String| {
        let on_disk = dir.filter(|_| Path::new(text).is_absolute());
        let below = on_disk.and_then(|dir| below(dir, Path::new(text)));
        let path = below.as_deref().unwrap_or_else(|| text.trim_start_matches("./"));
        validated(path.trim_end_matches('/'), text)
    };
    paths.iter().map(relative).collect()
}

/// Resolves links and `..` as far as the absolute `path` exists.
pub(super) fn resolve(path: &Path) -> PathBuf {
    let existing = path
        .ancestors()
        .find_map(|start| Some((start, rhizome_home::platform::real_path(start).ok()?)));
    let Some((start, mut real)) = existing else { return path.to_owned() };
    real.extend(path.components().skip(start.components().count()));
    real
}

/// Empty if it was deleted, so that relative paths match no folder.
fn working_directory() -> PathBuf {
    std::env::current_dir().unwrap_or_default()
}

/// A relative path that exists in a folder wins over `NAME/PATH`, which wins over a deleted one.
fn find<'a>(
    folders: &'a [FolderStatus],
    text: &str,
    cwd: &Path,
) -> Result<(&'a FolderStatus, String), ApiError> {
    if text.is_empty() {
        return Err(ApiError::new(Problem::USAGE, "the folder name or path is empty"));
    }
    let on_disk = folders.iter().find_map(|folder| {
        Some((folder, below(Path::new(folder.dir.as_ref()?), &cwd.join(text))?))
    });
    let (first, rest) = text.split_once('/').unwrap_or((text, ""));
    let is_plain = matches!(Path::new(text).components().next(), Some(Component::Normal(_)));
    let exists = !rest.is_empty() && cwd.join(first).symlink_metadata().is_ok();
    let is_path = !is_plain || (exists && on_disk.is_some());
    let named = if is_path { None } else { by_name(folders, first)? };
    match named.map(|folder| (folder, rest.trim_end_matches('/').to_owned())).or(on_disk) {
        Some((folder, path)) if path.is_empty() => Ok((folder, path)),
        Some((folder, path)) => Ok((folder, validated(&path, text)?)),
        None => {
            let message = format!("`{text}` is not a synced folder or a path in one");
            Err(ApiError::new(Problem::FILE_NOT_FOUND, message).hint("rhizome folder list"))
        }
    }
}

/// Among folders of one name, prefers those on this disk, and then the user's own.
fn by_name<'a>(
    folders: &'a [FolderStatus],
    text: &str,
) -> Result<Option<&'a FolderStatus>, ApiError> {
    let Ok(name) = FolderName::parse(text) else { return Ok(None) };
    let rank = |folder: &FolderStatus| (folder.dir.is_none(), folder.space.is_some());
    let mut matches: Vec<_> =
        folders.iter().filter(|folder| folder.name == name.as_str() || folder.id == text).collect();
    matches.sort_by_key(|folder| rank(folder));
    match matches[..] {
        [first, second, ..] if rank(first) == rank(second) => {
            let message = format!("several spaces have a folder named {name}");
            Err(ApiError::new(Problem::USAGE, message).hint("… --space SPACE"))
        }
        _ => Ok(matches.first().copied()),
    }
}

/// The part of `path` below `dir`. A link in the folder stands for itself, not for its target.
fn below(dir: &Path, path: &Path) -> Option<String> {
    let unfollowed = path.parent().zip(path.file_name()).map(|(up, name)| resolve(up).join(name));
    let dir = resolve(dir);
    [unfollowed, Some(resolve(path))].into_iter().flatten().find_map(|path| {
        let names = path.strip_prefix(&dir).ok()?.iter().map(|name| name.to_str());
        Some(names.collect::<Option<Vec<_>>>()?.join("/"))
    })
}

fn validated(path: &str, typed: &str) -> Result<String, ApiError> {
    let parsed = RelPath::parse(path).map(|path| path.as_str().to_owned());
    parsed.map_err(|why| ApiError::new(Problem::INVALID, format!("invalid path `{typed}`: {why}")))
}

#[cfg(unix)]
#[cfg(test)]
mod tests {
    use super::*;

    fn folder(name: &str, dir: Option<&Path>, space: Option<&str>) -> FolderStatus {
        FolderStatus {
            name: name.to_owned(),
            dir: dir.map(|dir| dir.display().to_string()),
            space: space.map(str::to_owned),
            ..FolderStatus::default()
        }
    }

    fn found(folders: &[FolderStatus], text: &str, cwd: &Path) -> String {
        match find(folders, text, cwd) {
            Ok((it, path)) => format!("{}:{}:{path}", it.space.as_deref().unwrap_or(""), it.name),
            Err(error) => error.id,
        }
    }

    #[test]
    fn arguments_are_paths_on_disk_or_start_with_a_name() {
        let temporary = tempfile::tempdir().unwrap();
        let (home, docs) = (temporary.path(), temporary.path().join("Documents"));
        let docs = docs.as_path();
        std::fs::create_dir_all(docs.join("photos")).unwrap();
        std::os::unix::fs::symlink(docs, home.join("alias")).unwrap();
        std::os::unix::fs::symlink(home, docs.join("link")).unwrap();
        let folders = [folder("docs", Some(docs), None), folder("photos", None, None)];
        for (cwd, text, expected) in [
            (home, "docs", ":docs:"),
            (home, "docs/a/b/", ":docs:a/b"),
            (home, "Documents/deleted/e\u{301}", ":docs:deleted/\u{e9}"),
            (home, "alias", ":docs:"),
            (home, "alias/link", ":docs:link"),
            (home, "photos/a.jpg", ":photos:a.jpg"),
            (docs, ".", ":docs:"),
            (docs, "photos", ":photos:"),
            (docs, "./photos", ":docs:photos"),
            (docs, "photos/a.jpg", ":docs:photos/a.jpg"),
            (docs, "photos/../a", ":docs:a"),
            (docs, "deleted.txt", ":docs:deleted.txt"),
            (docs, "..", "RZ-0880"),
            (home, "Documents2/a", "RZ-0880"),
            (home, "docs/../a", "RZ-0104"),
            (docs, ".rhizome/id", "RZ-0104"),
            (docs, "", "RZ-0002"),
        ] {
            assert_eq!(found(&folders, text, cwd), expected, "{text}");
        }
    }

    #[test]
    fn a_name_that_only_spaces_share_needs_the_flag() {
        let cwd = Path::new("/");
        let mut folders = vec![folder("a", None, Some("x")), folder("a", None, Some("y"))];
        assert_eq!(found(&folders, "a", cwd), "RZ-0002");
        folders.push(folder("a", None, None));
        assert_eq!(found(&folders, "a", cwd), ":a:");
        folders.push(folder("a", Some(Path::new("/synced")), Some("z")));
        assert_eq!(found(&folders, "a", cwd), "z:a:");
    }

    #[test]
    fn a_selection_stays_in_its_folder() {
        let select = |text: &str| selection(&[text.to_owned()], Some(Path::new("/synced"))).ok();
        for text in ["a/b", "./a/b/", "/synced/a/b"] {
            assert_eq!(select(text).unwrap(), ["a/b"]);
        }
        assert_eq!(["../a", "/other/a", ""].map(select), [None, None, None]);
    }
}
