//! Backs up a host in a bucket. The result is the backup of a host on local disk.

use super::builder::Builder;
use super::copy::is_skipped;
use super::manifest::Stamp;
use rhizome_api::ApiError;
use rhizome_bucket::VolumeState;
use rhizome_fleet::{Export, ExportedCopy, record_path};
use rhizome_host::records::problem_of;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;

/// Later passes add the records that are new, such as the blocks that a copied site names.
const PASSES_MAX: usize = 4;

/// Each further attempt needs the owner to have deleted a file, or the operator to have changed
/// the tenant. It downloads only what has changed.
const ATTEMPTS_MAX: usize = 20;

enum Failure {
    Source(io::Error),
    Destination(ApiError),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::Source(error)
    }
}

impl From<ApiError> for Failure {
    fn from(error: ApiError) -> Self {
        Self::Destination(error)
    }
}

pub(super) fn host(
    dir: &Path,
    storage_file: Option<&Path>,
    scratch: &Path,
    builder: &mut Builder<'_>,
) -> Result<(), ApiError> {
    let mut export = Export::open(dir, storage_file, scratch)?;
    // Records first, so that every tenant that they name is included.
    split(records(&mut export, builder))?.map_err(|it| failed("the host's records", &it))?;
    for id in export.tenants()? {
        let unreadable = match split(tenant(&export, &id, builder))? {
            Ok(unreadable) => unreadable,
            Err(error) => {
                export.check()?;
                builder.give_up_tenant(&id, &failed("it from the bucket", &error));
                continue;
            }
        };
        for (folder, error) in unreadable {
            // An outage is no property of this tenant.
            export.check()?;
            builder.give_up(&folder, &failed("it from the bucket", &error));
        }
    }
    Ok(())
}

fn records(export: &mut Export, builder: &mut Builder<'_>) -> Result<(), Failure> {
    let mut seen = BTreeSet::new();
    for _ in 0..PASSES_MAX {
        let mut listed = export.records()?;
        listed.retain(|record| seen.insert(record.name.clone()));
        if listed.is_empty() {
            break;
        }
        let mut changed = BTreeMap::new();
        for record in listed {
            let (path, stamp) = (record_path(&record.name), record.tag);
            let stamp = stamp.map(|tag| Stamp::of(tag.as_bytes()));
            if !stamp.as_ref().map_or(Ok(false), |stamp| builder.reuse_file(&path, stamp))? {
                changed.insert(record.name, stamp);
            }
        }
        let (keys, mut added) = (changed.keys().cloned().collect::<Vec<_>>(), Ok(()));
        let read = export.read_records(&keys, &mut |key, bytes| {
            added = builder.add_bytes(&record_path(key), bytes, changed.remove(key).flatten());
            added.as_ref().map(drop).map_err(|_| io::Error::other("the destination failed"))
        });
        added?;
        read?;
    }
    Ok(())
}

/// Adds the readable copies of a tenant, and returns the folders of the others.
fn tenant(
    export: &Export,
    id: &str,
    builder: &mut Builder<'_>,
) -> Result<Vec<(String, io::Error)>, Failure> {
    let mut copies = export.copies(id)?;
    for _ in 0..ATTEMPTS_MAX {
        let mut unreadable = Vec::new();
        for copy in &copies {
            let added = split(tenant_copy(export, copy, builder))?;
            unreadable.extend(added.err().map(|error| (copy.folder(), error)));
        }
        match export.copies(id) {
            Ok(now) if now == copies => return Ok(unreadable),
            now => {
                copies.iter().for_each(|copy| builder.discard(&copy.folder()));
                copies = now?;
            }
        }
    }
    Err(io::Error::other("it changed during every attempt").into())
}

fn tenant_copy(
    export: &Export,
    copy: &ExportedCopy,
    builder: &mut Builder<'_>,
) -> Result<(), Failure> {
    // Taken first, so that a commit during the download changes the next one.
    let (folder, stamp) = (copy.folder(), Stamp::of(&export.stamp(copy)?));
    if builder.reuse_folder(&folder, &stamp)? {
        return Ok(());
    }
    for _ in 0..ATTEMPTS_MAX {
        let volume = export.volume(copy)?;
        match split(files(export, copy, &volume, builder))? {
            Ok(()) => {
                builder.stamp_folder(&folder, stamp);
                return Ok(());
            }
            Err(_) if volume.was_packed()? => builder.discard(&folder),
            Err(error) => return Err(error.into()),
        }
    }
    Err(io::Error::other("it changed during every attempt").into())
}

fn files(
    export: &Export,
    copy: &ExportedCopy,
    volume: &VolumeState,
    builder: &mut Builder<'_>,
) -> Result<(), Failure> {
    let folder = copy.folder();
    for (name, bytes) in export.small_files(copy, volume)? {
        let name = format!("{folder}/{name}");
        if !is_skipped(&name) {
            builder.add_bytes(&name, &bytes, Some(Stamp::of(&bytes)))?;
        }
    }
    builder.add_folder(&format!("{folder}/store/segments"));
    for file in Export::segments(volume) {
        let (name, stamp) = (format!("{folder}/store/segments/{}", file.name), file.stamp);
        if !is_skipped(&name) {
            let contents = &mut |to: &mut dyn io::Write| volume.copy(&file.name, to);
            builder.add_file(&name, file.bytes, Some(Stamp::of(&stamp)), contents)??;
        }
    }
    Ok(())
}

/// The outer error ends the backup.
fn split<T>(result: Result<T, Failure>) -> Result<io::Result<T>, ApiError> {
    match result {
        Ok(value) => Ok(Ok(value)),
        Err(Failure::Source(error)) => Ok(Err(error)),
        Err(Failure::Destination(error)) => Err(error),
    }
}

fn failed(what: &str, error: &io::Error) -> ApiError {
    ApiError::new(problem_of(error), format!("cannot read {what}")).caused_by(error)
}
