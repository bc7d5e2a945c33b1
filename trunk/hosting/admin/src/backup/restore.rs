//! Restores a backup into an empty folder, or through it into a bucket.

use super::folder::{Staging, UNFINISHED};
use super::manifest::{Manifest, tenant_of};
use super::store::{self, Store};
use super::{Backup, Progress, failed, names, remove, restored};
use crate::platform::create_private;
use rhizome_api::{ApiError, Problem};
use rhizome_bucket::{Credentials, S3Config};
use rhizome_fleet::Import;
use rhizome_home::Home;
use rhizome_store::{create_private_folder, sync_folder, write_private};
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

/// A folder with only these entries counts as empty. It may be a mount point.
const IGNORED: [&str; 3] = ["lost+found", "run", UNFINISHED];

/// In the staging folder, once the bucket and that folder are complete: the backup's time.
pub(super) const INSTALLING: &str = "run/installing";

/// Restores the backup at `path` as the host folder `dir`. If `path` is a folder of backups or a
/// bucket, it restores the one with this name, or the newest. Call it outside an async context.
///
/// With `bucket`, the host is stored there and `dir` becomes its first node, which needs space for
/// only one tenant at a time. `prepare` may change the restored folder before it becomes `dir`.
///
/// # Errors
///
/// Fails without leaving a host if `dir` or the bucket is not empty, or the backup is damaged.
pub fn restore(
    path: &Path,
    name: Option<&str>,
    dir: &Path,
    bucket: Option<(S3Config, Credentials)>,
    prepare: &dyn Fn(&Path) -> Result<(), ApiError>,
    progress: Progress<'_>,
) -> Result<Backup, ApiError> {
    let (store, name) = store::find(path, name)?;
    let (manifest, may_resume) = (store.manifest(&name)?, bucket.is_some());
    let (backup, time) = (manifest.summary(store.path(&name)), manifest.created_ms.to_string());
    let bucket = match bucket {
        Some((config, credentials)) if is_installing(dir, &time) => {
            return finish_install(dir, config, credentials).map(|()| backup);
        }
        bucket => bucket,
    };
    create_private_folder(dir).map_err(failed("create", dir))?;
    check_empty(dir, may_resume)?;
    // Keeps a service manager from starting a new, empty host meanwhile.
    let _lock = restored::lock(dir)?;
    let staging = Staging::new(dir)?;
    let to = staging.path();
    let mut unpacker = Unpacker { store: &*store, name: &name, to, done: (0, 0), progress };
    let mut parts = parts(&manifest);
    unpacker.unpack(&manifest, &parts.remove(&None).unwrap_or_default())?;
    let home = Home::open(to)?;
    restored::mark_records(&home, "admin.backup.restore", Some(&backup.summary.path))?;
    let import = bucket.map(|(config, credentials)| Import::begin(dir, &home, config, credentials));
    let mut import = import.transpose()?;
    for (id, part) in &parts {
        unpacker.unpack(&manifest, part)?;
        import.as_mut().zip(*id).map_or(Ok(()), |(import, id)| import.move_tenant(&home, id))?;
    }
    link_sponsors(&home)?;
    restored::mark_identities(&home)?;
    prepare(to)?;
    let install = || {
        check_empty(dir, may_resume)?;
        write_private(&to.join(INSTALLING), time.as_bytes()).map_err(failed("write to", to))?;
        move_contents(to, dir)
    };
    let installed = import.map_or_else(install, |import| import.finish(&home, &install));
    if installed.is_err() && is_installing(dir, &time) {
        staging.keep();
    }
    installed.map(|()| backup)
}

/// Whether a restore of this backup into a bucket stopped after the upload. An interrupted
/// migration also leaves `node-id` and the pending file, but has restored nothing.
fn is_installing(dir: &Path, time: &str) -> bool {
    let marker = fs::read(dir.join(UNFINISHED).join(INSTALLING));
    dir.join(Import::PENDING_FILE).exists() && marker.is_ok_and(|it| it == time.as_bytes())
}

fn finish_install(dir: &Path, config: S3Config, credentials: Credentials) -> Result<(), ApiError> {
    let staging = dir.join(UNFINISHED);
    {
        let _lock = restored::lock(dir)?;
        move_contents(&staging, dir)?;
    }
    // The folder has its `node-id`, so this only opens the bucket to nodes.
    rhizome_fleet::migrate_with(dir, config, credentials, &|_| {})?;
    remove(&staging).map_err(failed("delete", &staging))
}

/// The paths of one identity, or those of the host itself.
#[derive(Default)]
struct Part<'a> {
    folders: Vec<&'a String>,
    files: Vec<&'a String>,
}

/// The parts by the identity's id.
fn parts(manifest: &Manifest) -> BTreeMap<Option<&str>, Part<'_>> {
    fn owner(path: &str) -> Option<&str> {
        tenant_of(&path[..path.match_indices('/').nth(1).map_or(path.len(), |(at, _)| at)])
    }
    let mut parts = BTreeMap::<_, Part<'_>>::new();
    manifest.folders.iter().for_each(|it| parts.entry(owner(it)).or_default().folders.push(it));
    manifest.files.keys().for_each(|it| parts.entry(owner(it)).or_default().files.push(it));
    parts
}

struct Unpacker<'a> {
    store: &'a dyn Store,
    name: &'a str,
    to: &'a Path,
    /// Files and bytes.
    done: (u64, u64),
    progress: Progress<'a>,
}

impl Unpacker<'_> {
    fn unpack(&mut self, manifest: &Manifest, part: &Part<'_>) -> Result<(), ApiError> {
        let folders: Vec<_> = part.folders.iter().map(|name| self.to.join(name)).collect();
        folders
            .iter()
            .try_for_each(|it| create_private_folder(it).map_err(failed("create", it)))?;
        for name in &part.files {
            let (path, entry) = (self.to.join(name), &manifest.files[*name]);
            let mut file = create_private(&path).map_err(failed("create", &path))?;
            self.store.read(self.name, name, entry, &mut file)?;
            rhizome_home::platform::sync_file(&file).map_err(failed("sync", &path))?;
            self.done = (self.done.0 + 1, self.done.1 + entry.bytes);
            (self.progress)("files restored", self.done.0, self.done.1);
        }
        let parent = folders.first().and_then(|first| first.parent());
        let mut changed = folders.iter().map(AsRef::as_ref).chain(parent).chain([self.to]);
        changed.try_for_each(sync_folder).map_err(failed("sync", self.to))
    }
}

fn check_empty(dir: &Path, may_resume: bool) -> Result<(), ApiError> {
    let is_ignored = |name: &String| {
        IGNORED.contains(&name.as_str()) || may_resume && name.starts_with(Import::PENDING_FILE)
    };
    if names(dir).map_err(failed("read", dir))?.iter().all(is_ignored) {
        return Ok(());
    }
    let message = format!("cannot restore into {}: the folder is not empty", dir.display());
    Err(ApiError::new(Problem::EXISTS, message).hint("pass a new folder as --dir"))
}

fn move_contents(from: &Path, to: &Path) -> Result<(), ApiError> {
    let names = names(from).map_err(failed("read", from))?;
    for name in names.iter().filter(|name| !IGNORED.contains(&name.as_str())) {
        rhizome_home::platform::rename(from.join(name), to.join(name))
            .map_err(failed("write to", to))?;
    }
    sync_folder(to).map_err(failed("sync", to))
}

/// A bucket records a sponsorship only with the space, and the copies can differ in age.
fn link_sponsors(home: &Home) -> Result<(), ApiError> {
    for space in home.identities()? {
        let sponsor = space.sponsor().filter(|it| it.dir().exists() && !it.has_sponsored(&space));
        sponsor.map_or(Ok(()), |sponsor| space.set_sponsor(&sponsor))?;
    }
    Ok(())
}
