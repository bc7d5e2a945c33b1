//! Finds where an approved file or directory is now, from its folder's versions.
//!
//! Folder sync records any new contents at a path as an edit, so a file's id alone does not prove
//! that it is the approved one. A directory's id does.

use rhizome_files::{FileId, Kind, RelPath, Version, VersionId, is_hidden};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[cfg(test)]
pub(crate) mod tests;

/// A file that is deleted, or moved to a backup name, is still the same if it returns this soon.
const SAVE_MS_MAX: u64 = 60_000;

/// Earlier contents that appear under another name this close to an edit may have been moved there.
/// Both can be found in one scan and saved far apart, if they are large.
const MOVE_MS_MAX: u64 = 60 * 60_000;

/// Bounds the work for a file that an editor replaces at every save.
const HOPS_MAX: usize = 1_000;

/// The identity of what the owner approved. Records store it.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Anchor {
    /// How often its folder was deleted and undeleted. A folder's id derives from its name.
    pub deletions: u32,
    /// The file or directory, and its version at the approval. `None` for a whole folder.
    pub file: Option<(FileId, VersionId)>,
    /// Its last known path. Empty for a whole folder.
    pub path: String,
    /// Whether it is a directory or a whole folder.
    pub is_directory: bool,
    /// Whether it has been outside all private directories. It is then withdrawn while it is in
    /// one, whereas a source that the owner chose there is not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_open: bool,
}

/// Where an approved file or directory is now.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Followed {
    /// Here. The caller stores the anchor if it has changed, because old versions expire.
    At(Anchor),
    /// It is deleted, in a directory that became private, or in the middle of an editor's save.
    /// It may return.
    Gone,
    /// Something else may have taken its place. Nothing new may leave until the owner chooses. The
    /// caller stores the question, because its evidence expires.
    Doubt(String),
}

impl Anchor {
    /// The anchor of a current version, or of the whole folder.
    #[must_use]
    pub fn new(deletions: u32, version: Option<&Version>) -> Self {
        Self {
            deletions,
            file: version.map(|version| (version.file, version.id)),
            path: version.map(|version| version.path.to_string()).unwrap_or_default(),
            is_directory: version.is_none_or(|version| version.kind == Kind::Directory),
            was_open: false,
        }
    }

    /// Follows it in a folder that exists, given all its versions, current and ended.
    #[must_use]
    pub fn follow(&self, deletions: u32, versions: &[Version]) -> Followed {
        let followed = match self.file {
            None if deletions != self.deletions => {
                Followed::Doubt("its folder was deleted, and one of that name exists".to_owned())
            }
            None => Followed::At(self.clone()),
            Some((file, _)) if self.is_directory => self.follow_directory(file, versions),
            Some(start) => self.follow_file(start, versions),
        };
        let Followed::At(now) = &followed else { return followed };
        let Ok(path) = RelPath::parse(&now.path) else { return followed };
        let mut private = versions.iter().filter(|it| it.private && it.kind == Kind::Directory);
        match private.any(|above| above.is_current() && path.starts_with(&above.path)) {
            true if self.was_open => Followed::Gone,
            true => followed,
            false => Followed::At(Self { was_open: true, ..now.clone() }),
        }
    }

    fn follow_directory(&self, file: FileId, versions: &[Version]) -> Followed {
        let current = || versions.iter().filter(|version| version.is_current());
        match current().filter(|version| version.file == file).max_by_key(|it| (it.from_ms, it.id))
        {
            Some(now) if is_hidden(now.path.as_str()) => Followed::Gone,
            Some(now) => Followed::At(Self { path: now.path.to_string(), ..self.clone() }),
            None => {
                let path = RelPath::parse(&self.path).ok();
                match path.filter(|path| current().any(|it| it.path.starts_with(path))) {
                    Some(path) => Followed::Doubt(format!("another directory is now named {path}")),
                    None => Followed::Gone,
                }
            }
        }
    }

    fn follow_file(&self, mut start: (FileId, VersionId), versions: &[Version]) -> Followed {
        let mut path = self.path.clone();
        for _ in 0..HOPS_MAX {
            let line = lineage(start, versions);
            if let Some(question) = line.windows(2).find_map(|it| moved(it[1], it[0], versions)) {
                return Followed::Doubt(question);
            }
            // Its last version under a name that the user gave it.
            let named = line.iter().position(|it| it.path.as_str() == path || !is_scratch(it));
            path = named.map_or(path, |at| line[at].path.to_string());
            if named == Some(0) && line[0].is_current() {
                return Followed::At(Self { file: Some(start), path, ..self.clone() });
            }
            // When it left that name.
            let left_ms = named.map(|at| line[at].until_ms).or(line.last().map(|it| it.from_ms));
            let since_ms = left_ms.unwrap_or(0).saturating_sub(SAVE_MS_MAX);
            let is_next = |it: &&Version| {
                it.path.as_str() == path
                    && it.kind == Kind::File
                    && it.file != start.0
                    && (it.is_current() || it.until_ms > left_ms.unwrap_or(u64::MAX))
                    && it.from_ms >= since_ms
            };
            let Some(next) = versions.iter().filter(is_next).min_by_key(|it| (it.from_ms, it.id))
            else {
                return Followed::Gone;
            };
            if !left_ms.is_some_and(|left_ms| is_saved_as(&line, left_ms, next, versions)) {
                return Followed::Doubt(format!("another file is now named {path}"));
            }
            start = (next.file, next.id);
        }
        Followed::Doubt(format!("{path} was replaced too often to follow it"))
    }
}

/// The versions of a file from its newest back to the approved one, or to the oldest that is left.
fn lineage((file, approved): (FileId, VersionId), versions: &[Version]) -> Vec<&Version> {
    let own = versions.iter().filter(|version| version.file == file);
    let mut by_id: BTreeMap<_, _> = own.map(|version| (version.id, version)).collect();
    let mut next = by_id.values().copied().max_by_key(|it| (it.until_ms, it.from_ms, it.id));
    let mut line = Vec::new();
    while let Some(version) = next {
        line.push(version);
        let mut parents = version.parents.iter().filter(|_| version.id != approved);
        next = parents.find_map(|parent| by_id.remove(parent));
    }
    line
}

/// The question, if the edit from `old` to `new` may be a move: of another file to its path, or
/// of `old` to another path.
fn moved(old: &Version, new: &Version, versions: &[Version]) -> Option<String> {
    if old.sha256 == new.sha256 {
        return None;
    }
    let had_them = |it: &&Version| {
        (it.sha256, it.kind) == (new.sha256, Kind::File)
            && new.size > 0
            && ![old.file, new.file].contains(&it.file)
            && it.from_ms < new.from_ms
            && it.until_ms.saturating_add(MOVE_MS_MAX) >= new.from_ms
            && !is_scratch(it)
    };
    if let Some(other) = versions.iter().find(had_them) {
        return Some(format!("{} now has the contents of {}", new.path, other.path));
    }
    let distance_ms = |other: &Version| other.from_ms.abs_diff(new.from_ms);
    let is_backup =
        |it: &Version| is_scratch(it) && (!it.is_current() || distance_ms(it) <= SAVE_MS_MAX);
    let mut twins =
        versions.iter().filter(|it| it.sha256 == old.sha256 && it.file != old.file && old.size > 0);
    let twin = twins
        .find(|it| distance_ms(it) <= MOVE_MS_MAX && it.from_ms > old.from_ms && !is_backup(it))?;
    Some(format!("{} has new contents, and its earlier ones are now in {}", new.path, twin.path))
}

/// Whether `next` is an editor's save of the file that left its name at `left_ms`.
fn is_saved_as(line: &[&Version], left_ms: u64, next: &Version, versions: &[Version]) -> bool {
    let Some(last) = line.first() else { return false };
    // The editor deletes its temporary file only after it has written the new one.
    let was_temporary = is_scratch(last)
        && !is_hidden(last.path.parent().as_ref().map_or("", RelPath::as_str))
        && !last.is_current()
        && last.until_ms.saturating_add(SAVE_MS_MAX) >= next.from_ms;
    // A file that already had a name of its own is not a save, but a move.
    let had_name = versions.iter().any(|it| {
        it.file == next.file && it.from_ms < next.from_ms && it.path != next.path && !is_scratch(it)
    });
    let is_trashed = is_hidden(last.path.parent().as_ref().map_or("", RelPath::as_str));
    let is_prompt = !is_trashed && next.from_ms <= left_ms.saturating_add(SAVE_MS_MAX);
    !had_name && (was_temporary || is_prompt) && moved(last, next, versions).is_none()
}

/// Whether editors use such a name for the old or new contents while they save, or it is hidden.
fn is_scratch(version: &Version) -> bool {
    let name = version.path.name().to_ascii_lowercase();
    is_hidden(version.path.as_str())
        || name.starts_with('~')
        || ["~", ".tmp", ".temp", ".bak", ".swp"].iter().any(|end| name.ends_with(end))
        // Excel names its temporary file with eight hexadecimal digits.
        || name.len() == 8 && name.bytes().all(|byte| byte.is_ascii_hexdigit())
}
