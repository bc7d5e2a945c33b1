//! The dry run of joining a folder: the same scan and planner as a round, and no writes.

use crate::agreed::Agreed;
use crate::config::Config;
use crate::content::{Failure, LocalFile, read_all};
use crate::disk::{Disk, Found};
use crate::join::Collision;
use crate::local::{Changed, Force};
use crate::merge::unite_lines;
use crate::paged::PagedMap;
use crate::plan::{Save, Trees};
use crate::report::{Action, Observer, Pause, Planned, Preview, Reason};
use crate::round::scan::Listing;
use crate::scope::{IGNORE_FILE, is_open_database};
use crate::state::State;
use crate::store::{Lookup, Status, Store};
use rhizome_files::{Kind, RelPath};
use std::collections::BTreeSet;

/// A cancelled dry run returns what it has found so far. It plans both directions in every mode.
pub(crate) fn preview(
    config: &Config,
    disk: &mut dyn Disk,
    store: &mut dyn Store,
    observer: &mut dyn Observer,
) -> Result<Preview, Pause> {
    if let Status::Paused(pause) = store.status()? {
        return Err(pause);
    }
    if store.is_behind()? {
        return Err(Pause::Incomplete);
    }
    let maps = [(); 2].map(|()| PagedMap::new(disk.scratch(), &config.limits));
    let agreed = Agreed::new(config.folder, 0, maps);
    let mut state = State::new(agreed, disk, &config.limits);
    state.read_versions(config, store)?;
    if config.writes_disk() {
        disk.assume_rules(&folder_rules(&state.trees, config, store, observer)?);
    }
    let listing = Listing::scan(None, config, &state.trees.agreed, disk, observer)?;
    let Listing { changed, opaque, unnamed, .. } = listing.unwrap_or_default();
    (state.trees.local.opaque, state.trees.local.unnamed) = (opaque, unnamed);

    let (mut preview, mut on_disk) = (Preview::default(), BTreeSet::new());
    for (path, found) in changed.into_iter().filter(|(_, found)| found.kind != Kind::Directory) {
        on_disk.insert(path.clone());
        match action(&mut state.trees, config, &path, found, disk, store, observer) {
            Ok(Some(action)) => {
                preview.actions.push(Planned { path, action, bytes: found.stamp.size });
            }
            Ok(None) => preview.unchanged += 1,
            Err(Failure::Pause(pause)) => return Err(pause),
            Err(Failure::Cancelled) => break,
            Err(Failure::Skip(reason)) => drop(state.trees.local.opaque.insert(path, reason)),
            Err(Failure::Changed) => {
                let reason = Reason::Unreadable(crate::DiskError::Changed.to_string());
                state.trees.local.opaque.insert(path, reason);
            }
        }
    }
    for (path, heads) in state.trees.heads.within(None).take_while(|_| !observer.is_cancelled()) {
        let (path, head) = (&path, heads[0]);
        if head.is_directory() || on_disk.contains(path) || !state.trees.local.is_clean(path) {
            continue;
        }
        let ignored = || disk.ignores(path, head.kind).then_some(Reason::Ignored);
        match config.excludes(path, head.kind).or_else(ignored) {
            Some(Reason::NotSelected) => {}
            Some(reason) => drop(state.trees.local.opaque.insert(path.clone(), reason)),
            None => {
                let Lookup::Found(version) = store.lookup(head.id)? else { continue };
                let (path, action, bytes) = (path.clone(), Action::Download, version.size);
                preview.actions.push(Planned { path, action, bytes });
            }
        }
    }
    preview.actions.sort_by(|one, other| one.path.cmp(&other.path));
    Ok(Preview { skipped: state.skipped(), ..preview })
}

/// The folder's ignore rules, which a join writes before it saves anything.
fn folder_rules(
    trees: &Trees,
    config: &Config,
    store: &mut dyn Store,
    observer: &mut dyn Observer,
) -> Result<Vec<u8>, Pause> {
    let mut rules = Vec::new();
    for head in
        trees.heads.at(IGNORE_FILE).iter().filter(|it| it.kind == Kind::File && !config.space)
    {
        let Lookup::Found(version) = store.lookup(head.id)? else { continue };
        match read_all(store, observer, &version) {
            Ok(text) => rules = unite_lines(&rules, &text),
            Err(Failure::Pause(pause)) => return Err(pause),
            Err(Failure::Skip(Reason::ContentMissing)) => return Err(Pause::Incomplete),
            Err(_) => {}
        }
    }
    Ok(rules)
}

/// What would happen to a local file, if anything.
fn action(
    trees: &mut Trees,
    config: &Config,
    path: &RelPath,
    found: Found,
    disk: &mut dyn Disk,
    store: &mut dyn Store,
    observer: &mut dyn Observer,
) -> Result<Option<Action>, Failure> {
    if is_open_database(disk, path) {
        return Err(Failure::Skip(Reason::DatabaseInUse));
    }
    let changed = Changed { joining: true, ..Changed::new(found, Force::No, 0, &config.limits) };
    let is_taken = !trees.heads.at(path.as_str()).is_empty();
    let file = LocalFile::at(path, found);
    let plan = if trees.may_be_known(path, &changed) {
        let sha256 = file.hash(disk, observer)?;
        trees.recall_expired(file, sha256, store)?;
        trees.save(path, &changed, sha256)
    } else {
        Save::Create
    };
    Ok(match plan {
        Save::Adopt(_) => None,
        Save::Stale(ended) if is_taken || trees.heads.of_file(ended.file).next().is_some() => {
            Some(Action::Update)
        }
        Save::Stale(_) => Some(Action::Hold),
        _ => Some(match Collision::of(file, &trees.heads, config, disk, store, observer)? {
            Some(Collision::Replace) => Action::Update,
            Some(Collision::Rename) => Action::Conflict,
            None if is_taken || trees.heads.has_below(path) => Action::Conflict,
            None | Some(Collision::Merge) => Action::Upload,
        }),
    })
}
