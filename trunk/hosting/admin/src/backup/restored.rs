//! Prepares a host whose data went back in time, through a backup or a snapshot, for its start.

use super::{check_is_host, failed, remove};
use rhizome_api::{ApiError, Problem};
use rhizome_home::{Home, platform};
use rhizome_host::audit;
use rhizome_host::records::problem_of;
use rhizome_node::order::RESTORED_NOTE;
use rhizome_records::{FileRecords, Records};
use rhizome_store::{INDEX_FOLDER, create_private_folder, sync_folder};
use std::io;
use std::path::Path;

/// A Fediverse account's app sessions are the record `social/accounts/ID/tokens`.
const ACCOUNTS: &str = "social/accounts/";
const SESSIONS: &str = "/tokens";

/// Records that the folder `dir` or its bucket was restored from a snapshot: no tenant's writes
/// are confirmed until its devices have connected. Returns the number of current tenants.
///
/// # Errors
///
/// Fails if `dir` is not a host's folder, the host is running, or its storage fails.
pub fn mark_restored(dir: &Path, storage_file: Option<&Path>) -> Result<u64, ApiError> {
    if let Some(records) = rhizome_fleet::records(dir, storage_file)? {
        let tenants = rhizome_fleet::mark_restored(dir, storage_file)?;
        return end_app_sessions(&records).map(|()| tenants);
    }
    // An earlier attempt may have been interrupted while it replaced the index.
    if !dir.join("hosting-index.dropped").exists() {
        check_is_host(dir)?;
    }
    let _lock = lock(dir)?;
    let home = Home::open(dir)?;
    mark_identities(&home)?;
    mark_records(&home, "admin.storage.restored", None)?;
    Ok(home.identities()?.len() as u64)
}

/// Repeating it is harmless.
pub(super) fn mark_identities(home: &Home) -> Result<(), ApiError> {
    let mut indexes = vec![home.hosting_index(), home.spaces_index()];
    for identity in [home.identities()?, home.removed()?, home.spaces()?].concat() {
        identity.write_note(RESTORED_NOTE, &[])?;
        // A tenant copied during its admission would count as new, and reuse positions.
        if identity.meta().is_ok_and(|meta| !meta.begun) {
            identity.change_meta(|meta| meta.begun = true)?;
        }
        indexes.push(identity.store_dir().join(INDEX_FOLDER));
    }
    // An index would vouch for the end of the segments.
    indexes.iter().try_for_each(|index| empty(index).map_err(failed("delete", index)))?;
    Ok(home.mark_as_host()?)
}

/// Ends app sessions, and audits `action`.
pub(super) fn mark_records(
    home: &Home,
    action: &str,
    backup: Option<&str>,
) -> Result<(), ApiError> {
    let records = FileRecords::open(home.dir());
    end_app_sessions(&records)?;
    let mut entry = audit::entry("local", action);
    entry.details.extend(backup.map(|path| ("path".to_owned(), path.to_owned())));
    entry.finished = true;
    audit::record(&records, &mut entry);
    Ok(())
}

/// Keeps a host from starting in `dir`. Call it outside an async context.
pub(super) fn lock(dir: &Path) -> Result<impl Sized, ApiError> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.and_then(|it| it.block_on(platform::claim(dir))).map_err(|error| match error.kind() {
        io::ErrorKind::AddrInUse => {
            let message = format!("a host is running in {}", dir.display());
            ApiError::new(Problem::DIR_BUSY, message).hint("stop its service, or run rhizome stop")
        }
        _ => failed("lock", dir)(error),
    })
}

/// An app that was signed out since the copy would have access again.
fn end_app_sessions(records: &dyn Records) -> Result<(), ApiError> {
    let ended = records.list(ACCOUNTS).and_then(|keys| {
        keys.iter().filter(|key| key.ends_with(SESSIONS)).try_for_each(|key| records.delete(key))
    });
    let message = "cannot sign out the Fediverse apps";
    ended.map_err(|error| ApiError::new(problem_of(&error), message).caused_by(&error))
}

/// Empties a folder atomically, if it exists. A symbolic link to it stays.
fn empty(folder: &Path) -> io::Result<()> {
    let folder = &platform::real_folder(folder);
    let dropped = folder.with_extension("dropped");
    if folder.exists() {
        remove(&dropped)?;
        rhizome_home::platform::rename(folder, &dropped)?;
    } else if !dropped.exists() {
        return Ok(());
    }
    create_private_folder(folder)?;
    folder.parent().map_or(Ok(()), sync_folder)?;
    remove(&dropped)
}
