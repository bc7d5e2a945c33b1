//! Copies a host's folder while it changes.
//!
//! Everything is copied unless it is known to be rebuildable, so new features are covered by
//! default. Apart from segments and packs, the host replaces files atomically.

use super::builder::Builder;
use super::folder::{UNFINISHED, stream};
use super::manifest::{IDENTITY_PARENTS, Stamp};
use super::{failed, names, segments};
use crate::platform::last_change;
use rhizome_api::{ApiError, Problem};
use rhizome_store::pack_number;
use std::fs::{self, File, Metadata};
use std::io::{self, ErrorKind, Read};
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Without an index, a restored replica assumes that it lost writes, and consults its devices.
const SKIPPED: [&str; 6] =
    ["cache", "hosting-index", "lost+found", "run", "spaces/index", UNFINISHED];
const SKIPPED_IN_STORE: [&str; 3] = ["LOCK", "index", "index.dropped"];

/// Each retry needs another compaction or new segment during the copy of one identity.
const ATTEMPTS_MAX: usize = 20;

/// Later passes add what is new: a tenant that moved, or the blocks that a copied record names.
const PASSES_MAX: usize = 4;

/// Symbolic links are followed, so they could form a cycle.
const DEPTH_MAX: usize = 32;

/// Two changes within this time can give a file the same timestamp.
const TICK_MAX: Duration = Duration::from_millis(20);
/// The same on a file system that stores no fractions of a second.
const COARSE_TICK_MAX: Duration = Duration::from_secs(3);

struct Copier<'a, 'b> {
    from: &'a Path,
    is_excluded: &'a dyn Fn(&str) -> bool,
    builder: &'a mut Builder<'b>,
}

enum Failure {
    /// The source changed in a way that invalidates the copy in progress.
    Changed,
    /// The source is unreadable, which ends the backup only outside an identity.
    Unreadable(ApiError),
    Fatal(ApiError),
}

/// Adds the files that the backup does not have yet.
pub(super) fn host(
    from: &Path,
    is_excluded: &dyn Fn(&str) -> bool,
    builder: &mut Builder<'_>,
) -> Result<(), ApiError> {
    let mut copier = Copier { from, is_excluded, builder };
    for _ in 0..PASSES_MAX {
        let before = copier.builder.added_bytes();
        for name in names(from).map_err(failed("read", from))? {
            if let Err(Failure::Unreadable(error) | Failure::Fatal(error)) = copier.entry(&name) {
                return Err(error);
            }
        }
        if copier.builder.added_bytes() == before {
            break;
        }
    }
    Ok(())
}

impl Copier<'_, '_> {
    fn entry(&mut self, name: &str) -> Result<(), Failure> {
        let is_done = self.builder.manifest().files.contains_key(name);
        if is_skipped(name) || is_done || (self.is_excluded)(name) {
            return Ok(());
        }
        if name.split('/').count() > DEPTH_MAX {
            return Err(self.failure(name, io::Error::other("folders are nested too deeply")));
        }
        let metadata = fs::metadata(self.from.join(name)).map_err(|it| self.failure(name, it))?;
        match metadata.is_dir() {
            true if is_identity(name) || is_journal(name) => self.whole_folder(name),
            true => self.folder(name),
            false if metadata.is_file() => self.file(name),
            false => Ok(()),
        }
    }

    fn identity(&mut self, name: &str) -> Result<(), Failure> {
        if self.builder.has_given_up(name) || self.builder.manifest().folders.contains(name) {
            return Ok(());
        }
        match self.entry(name) {
            Err(Failure::Unreadable(error)) => self.builder.give_up(name, &error),
            copied => copied?,
        }
        Ok(())
    }

    /// Copies a folder whose files belong together: all of them or, if it is deleted, none.
    fn whole_folder(&mut self, name: &str) -> Result<(), Failure> {
        if self.builder.manifest().folders.contains(name) {
            return Ok(());
        }
        for _ in 0..ATTEMPTS_MAX {
            match self.folder(name) {
                Err(Failure::Changed) => self.builder.discard(name),
                done => return done,
            }
            fs::metadata(self.from.join(name)).map_err(|it| self.failure(name, it))?;
        }
        let message = format!("cannot back up {name}: it changed during every attempt");
        let error = ApiError::new(Problem::ABORTED, message).hint("repeat the command");
        Err(Failure::Unreadable(error))
    }

    fn folder(&mut self, name: &str) -> Result<(), Failure> {
        let from = self.from.join(name);
        let children = if is_journal(name) { segments::list(&from) } else { names(&from) };
        let children = children.map_err(|it| self.failure(name, it))?;
        self.builder.add_folder(name);
        if is_journal(name) {
            return self.journal(name, &children);
        }
        let needs_all = is_in_identity(name);
        for child in children.iter().map(|child| format!("{name}/{child}")) {
            match if is_identity(&child) { self.identity(&child) } else { self.entry(&child) } {
                Err(Failure::Changed) if !needs_all => {}
                copied => copied?,
            }
        }
        Ok(())
    }

    /// Copies the segments, then the packs, which are written before the segments refer to them.
    fn journal(&mut self, name: &str, children: &[String]) -> Result<(), Failure> {
        let folder = self.from.join(name);
        let before = segments::packs(&folder).map_err(|it| self.failure(name, it))?;
        for child in children.iter().filter(|child| pack_number(child).is_none()) {
            self.entry(&format!("{name}/{child}"))?;
        }
        let after = segments::packs(&folder).map_err(|it| self.failure(name, it))?;
        for (pack, bytes) in before.iter().chain(&after) {
            let path = format!("{name}/{pack}");
            self.entry(&path)?;
            // A rewrite may have dropped blocks that are live in the copied segments.
            if self.builder.manifest().files.get(&path).is_none_or(|copy| copy.bytes < *bytes) {
                return Err(Failure::Changed);
            }
        }
        Ok(())
    }

    fn file(&mut self, name: &str) -> Result<(), Failure> {
        let (mut source, bytes, stamp) = self.open(name).map_err(|it| self.failure(name, it))?;
        let added = self.builder.add_file(name, bytes, stamp, &mut |to| stream(&mut source, to));
        added.map_err(Failure::Fatal)?.map_err(|it| self.failure(name, it))
    }

    /// The stamp is taken before the contents, so that a change meanwhile changes the next one.
    fn open(&self, name: &str) -> io::Result<(Box<dyn Read>, u64, Option<Stamp>)> {
        let (now, file) = (SystemTime::now(), File::open(self.from.join(name))?);
        let metadata = file.metadata()?;
        let (source, end): (Box<dyn Read>, u64) = match is_journal(split(name).0) {
            true => segments::freeze(file).map(|(source, end)| (Box::new(source) as _, end))?,
            false => (Box::new(file), metadata.len()),
        };
        Ok((source, metadata.len(), stamp(&metadata, end, now)))
    }

    fn failure(&self, name: &str, error: io::Error) -> Failure {
        let path = self.from.join(name);
        // A dangling link may lead to a disk that is not mounted.
        let is_dangling = path.is_symlink() && !path.exists();
        match error.kind() {
            ErrorKind::NotFound if !is_dangling => Failure::Changed,
            _ => Failure::Unreadable(failed("read", &path)(error)),
        }
    }
}

/// `None` if the file could change again without a new timestamp. `end` reveals an append to
/// preallocated space that was in progress, and had already set the timestamp.
fn stamp(metadata: &Metadata, end: u64, now: SystemTime) -> Option<Stamp> {
    let (number, changed_ns) = last_change(metadata)?;
    let tick = if changed_ns.is_multiple_of(1_000_000_000) { COARSE_TICK_MAX } else { TICK_MAX };
    let is_settled = changed_ns + tick.as_nanos() < now.duration_since(UNIX_EPOCH).ok()?.as_nanos();
    let modified_ns = metadata.modified().ok()?.duration_since(UNIX_EPOCH).ok()?.as_nanos();
    let state = format!("{number} {changed_ns} {modified_ns} {} {end}", metadata.len());
    is_settled.then(|| Stamp::of(state.as_bytes()))
}

fn is_identity(name: &str) -> bool {
    IDENTITY_PARENTS.contains(&split(name).0)
}

fn split(name: &str) -> (&str, &str) {
    name.rsplit_once('/').unwrap_or(("", name))
}

fn is_in_identity(name: &str) -> bool {
    name.split_once('/').is_some_and(|(top, _)| IDENTITY_PARENTS.contains(&top))
}

fn is_journal(name: &str) -> bool {
    name.ends_with("/store/segments")
}

pub(super) fn is_skipped(name: &str) -> bool {
    let (parent, last) = split(name);
    let is_temporary = last.ends_with(".new") || last == "store.dropped";
    let is_rebuilt = parent.ends_with("/store") && SKIPPED_IN_STORE.contains(&last);
    SKIPPED.contains(&name.trim_end_matches(".dropped"))
        || name.starts_with(super::destination::MARKER)
        || is_in_identity(parent) && (is_temporary || is_rebuilt)
}
