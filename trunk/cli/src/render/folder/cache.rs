//! The file cache, and the files that a pod leaves to its peers.

use crate::format::{bytes, counted};
use crate::look::Look;
use rhizome_api::folder::{CacheAnswer, RemoteFiles};

pub(crate) fn usage(answer: &CacheAnswer, _: &Look) -> String {
    let (cached, kept) = (bytes(answer.cached_bytes), bytes(answer.kept_bytes));
    let Some(limit) = answer.limit_bytes else {
        return format!("This pod keeps all files and versions. It has {kept} so far.\n");
    };
    let mut text = format!("The file cache holds {cached} of {}.\n", bytes(limit));
    if answer.on_demand {
        text += "Other contents are fetched on demand.\n";
    }
    if answer.cached_bytes > limit {
        text += "Files stay while they are in use, until a connected cloud peer has them,\n\
                 and until all devices are updated.\n";
    }
    if answer.kept_bytes > 0 {
        text += &format!("Another {kept} stays: it has no cloud peer, or this pod is a server.\n");
    }
    text
}

/// The lines for a folder's status.
pub(super) fn remote_files(remote: &RemoteFiles) -> Vec<String> {
    let mut lines = Vec::new();
    if remote.files > 0 {
        lines.push(format!("{} fetched on demand", counted(remote.files, "file is", "files are")));
    }
    if remote.files_with_one_copy + remote.old_with_one_copy > 0 {
        let files = counted(remote.files_with_one_copy, "file", "files");
        let old = counted(remote.old_with_one_copy, "old version", "old versions");
        lines.push(format!("one copy: {files}, {old}; for a second: rhizome folder cache all"));
    }
    if remote.unavailable > 0 {
        let versions = counted(remote.unavailable, "version is", "versions are");
        lines.push(format!("{versions} on no known device; restore a backup into a new --dir"));
    }
    lines
}
