//! What parents say about files: the history of a path, and which files are deleted.
//!
//! Sets are sorted vectors, because each new B-tree type adds to the browser's download.

use super::versions::no_such_version;
use super::{Stored, Versions, invalid, no_such_path, notes};
use rhizome_api::ApiError;
use rhizome_block::SharedSort;
use rhizome_files::{RelPath, Version};

/// Every version that had this path, and their ancestors, newest first.
pub(super) fn history(versions: Versions<'_>, path: &RelPath) -> Result<Vec<Version>, ApiError> {
    let mut found = versions.at(path)?;
    if let Some(note) = notes::at(versions, path)? {
        // Its earlier texts may all have had another path.
        versions.each(&mut |version| {
            found.extend(version.ok().filter(|it| it.file == note.file && it.path != *path));
        })?;
    } else if found.is_empty() {
        return Err(no_such_path(path.as_str()));
    }
    let mut seen: Vec<_> = found.iter().map(|version| version.id).collect();
    seen.shared_sort_by(Ord::cmp);
    let mut next = 0;
    while let Some(child) = found.get(next) {
        for parent in child.parents.clone() {
            let Err(at) = seen.binary_search(&parent) else { continue };
            seen.insert(at, parent);
            if let Stored::Version(version) = versions.get(parent)? {
                found.push(*version);
            }
        }
        next += 1;
    }
    Ok(children_first(found))
}

/// The version with this id. In the history of a path, a unique prefix is enough.
pub(super) fn find(
    versions: Versions<'_>,
    path: Option<&RelPath>,
    id: &str,
) -> Result<Version, ApiError> {
    let Some(path) = path else { return versions.named(id) };
    let mut found = history(versions, path)?;
    found.retain(|version| !id.is_empty() && version.id.to_string().starts_with(id));
    if found.len() > 1 {
        return Err(invalid(format!("several versions of `{path}` start with `{id}`")));
    }
    found.pop().ok_or_else(|| no_such_version(id))
}

/// The last version of each deleted path within `scope`, in path order. A version was deleted if
/// it ended without a child, and neither its file nor its path is in use.
pub(super) fn deleted(
    versions: Versions<'_>,
    scope: Option<&RelPath>,
) -> Result<Vec<Version>, ApiError> {
    let mut found = None;
    // A browser would have to keep the indexes for lookups in memory.
    if !cfg!(target_family = "wasm") {
        let mut is_complete = false;
        let ended = without_successor(versions, scope, &mut |visit| {
            versions.try_each_ended(visit).map(|is_done| is_complete = is_done)
        })?;
        if is_complete {
            found = versions.try_keep_deleted(ended)?;
        }
    }
    let mut found = match found {
        Some(found) => found,
        None => without_successor(versions, scope, &mut |visit| {
            versions.each(&mut |version| version.into_iter().for_each(&mut *visit))
        })?,
    };
    found.shared_sort_by(|a, b| (&a.path, b.until_ms, a.id).cmp(&(&b.path, a.until_ms, b.id)));
    found.dedup_by(|older, newer| older.path == newer.path);
    Ok(found)
}

/// Visits some versions of a folder.
type Each<'a> = dyn FnMut(&mut dyn FnMut(Version)) -> Result<(), ApiError> + 'a;

/// The ended versions within `scope` that are deleted, as far as the notes and `each` can tell.
fn without_successor(
    versions: Versions<'_>,
    scope: Option<&RelPath>,
    each: &mut Each<'_>,
) -> Result<Vec<Version>, ApiError> {
    // `used_ids` holds parents, and with `true` the files that exist.
    let (mut ended, mut used_ids, mut used_paths) = (Vec::new(), Vec::new(), Vec::new());
    notes::each(versions, &mut |note| {
        used_ids.push((true, note.file.0));
        used_paths.extend(note.path);
    })?;
    each(&mut |version| {
        used_ids.extend(version.parents.iter().map(|parent| (false, parent.0)));
        if version.is_current() {
            used_ids.push((true, version.file.0));
            used_paths.push(version.path);
        } else if scope.is_none_or(|scope| version.path.starts_with(scope)) {
            ended.push(version);
        }
    })?;
    used_ids.shared_sort_by(Ord::cmp);
    used_paths.shared_sort_by(Ord::cmp);
    ended.retain(|version: &Version| {
        used_ids.binary_search(&(false, version.id.0)).is_err()
            && used_ids.binary_search(&(true, version.file.0)).is_err()
            && used_paths.binary_search(&version.path).is_err()
    });
    Ok(ended)
}

/// Sorts by time, newest first, except that no version precedes its children: clocks can be wrong.
fn children_first(mut versions: Vec<Version>) -> Vec<Version> {
    versions.shared_sort_by(|a, b| a.id.cmp(&b.id));
    let position = |id| versions.binary_search_by(|version| version.id.cmp(id)).ok();
    let mut children = vec![0_usize; versions.len()];
    for parent in versions.iter().flat_map(|version| &version.parents).filter_map(position) {
        children[parent] += 1;
    }
    let age = |at: usize| (versions[at].is_current(), versions[at].from_ms);
    let mut ready: Vec<_> = (0..versions.len()).filter(|&at| children[at] == 0).collect();
    ready.shared_sort_by(|&a, &b| age(a).cmp(&age(b)));
    let mut order = Vec::new();
    while let Some(newest) = ready.pop() {
        order.push(newest);
        for parent in versions[newest].parents.iter().filter_map(position) {
            children[parent] -= 1;
            if children[parent] == 0 {
                ready.insert(ready.partition_point(|&at| age(at) <= age(parent)), parent);
            }
        }
    }
    // Hostile parents can form a cycle.
    order.extend((0..versions.len()).filter(|&at| children[at] > 0));
    order.into_iter().map(|at| versions[at].clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_files::{Digest, FileId, Kind, VersionId};

    /// Sorts ended versions, given as (id, parents, time), and compares their ids.
    #[track_caller]
    fn check(versions: &[(u8, &[u8], u64)], expected: &[u8]) {
        let version = |&(id, parents, from_ms): &(u8, &[u8], u64)| Version {
            id: VersionId([id; 16]),
            file: FileId([0; 16]),
            parents: parents.iter().map(|&parent| VersionId([parent; 16])).collect(),
            path: RelPath::parse("a").unwrap(),
            kind: Kind::File,
            content: None,
            size: 0,
            sha256: Digest::of(b""),
            mtime_ms: 0,
            executable: false,
            private: false,
            device: String::new(),
            from_ms,
            until_ms: 1_000,
        };
        let sorted = children_first(versions.iter().map(version).collect());
        assert_eq!(Vec::from_iter(sorted.iter().map(|version| version.id.0[0])), expected);
    }

    #[test]
    fn a_child_precedes_its_parent_even_with_a_slow_clock() {
        check(&[(1, &[], 50), (2, &[1], 10), (3, &[2], 20)], &[3, 2, 1]);
    }

    #[test]
    fn concurrent_versions_are_ordered_by_time() {
        check(&[(1, &[], 1), (2, &[1], 30), (3, &[1], 20), (4, &[2, 3], 5)], &[4, 2, 3, 1]);
    }

    #[test]
    fn cycles_and_missing_parents_lose_no_version() {
        check(&[(1, &[2], 1), (2, &[1], 2), (3, &[9], 3), (4, &[4], 4)], &[3, 1, 2, 4]);
    }
}
