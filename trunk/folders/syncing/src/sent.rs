//! Which current files a directory has that only sends. Its selection does not tell, because it
//! lacks incoming changes and may lack files that it has sent.

use crate::folders::Folders;
use crate::list::Entry;
use rhizome_files::Version;
use rhizome_node::Node;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::UNIX_EPOCH;

/// A send-only or upload-only directory.
#[derive(Clone, PartialEq)]
pub(crate) struct SentFiles {
    dir: PathBuf,
    /// The paths that were changed elsewhere, if the last round has matched all other files.
    outdated: Option<Arc<BTreeSet<String>>>,
}

impl SentFiles {
    /// `None` if the directory receives changes.
    pub fn of(node: &Node, entry: &Entry) -> Option<Self> {
        entry.mode.only_sends().then(|| {
            let view = Folders::of(node).worker(node, entry.key).view();
            let has_failed = view.report.as_ref().is_some_and(|report| report.failed > 0);
            let is_matched = view.is_settled() && !has_failed && entry.only.is_empty();
            Self { dir: entry.dir.clone(), outdated: is_matched.then_some(view.outdated) }
        })
    }

    /// Looks at the disk. A file with another modification time counts only if a round has matched
    /// its contents, as after a join or a `touch`.
    pub fn has(&self, version: &Version) -> bool {
        let path = version.path.as_str();
        let Ok(found) = self.dir.join(path).symlink_metadata() else { return false };
        let modified = found.modified().ok().and_then(|at| at.duration_since(UNIX_EPOCH).ok());
        let has_time = modified.is_some_and(|at| at.as_millis().try_into() == Ok(version.mtime_ms));
        let is_matched = self.outdated.as_ref().is_some_and(|paths| !paths.contains(path));
        !found.is_dir() && found.len() == version.size && (has_time || is_matched)
    }
}
