//! Writes an untrusted UnixFS tree to disk. It creates no links and overwrites nothing.

use crate::device::progress::Tally;
use crate::name::is_hidden;
use crate::unverified;
use rhizome_api::{ApiError, Problem};
use rhizome_ipfs::unixfs::{self, CHUNK_BYTES, Kind};
use rhizome_ipfs::{Cid, Source};
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

pub(super) struct Extraction<'a, S> {
    pub(super) source: &'a S,
    /// Whether to write hidden files. A foreign `.git` or `.vscode` folder can run commands.
    pub(super) hidden: bool,
    pub(super) bytes_max: u64,
    pub(super) tally: Tally,
}

impl<S: Source> Extraction<'_, S> {
    pub(super) fn run(mut self, root: Cid, target: &Path) -> Result<Tally, ApiError> {
        if !target.is_absolute() {
            return Err(ApiError::new(Problem::INVALID, "the folder must be an absolute path"));
        }
        let is_new = !target.exists();
        fs::create_dir_all(target).map_err(unwritable(target))?;
        if fs::read_dir(target).map_err(unwritable(target))?.next().is_some() {
            let message = format!("cannot clone into {}: it is not empty", target.display());
            return Err(ApiError::new(Problem::EXISTS, message));
        }
        let written = self.stage(root, target);
        if written.is_err() && is_new {
            let _ = fs::remove_dir(target);
        }
        written.map(|()| self.tally)
    }

    /// Files get their final names only after the whole tree has been verified.
    fn stage(&mut self, root: Cid, target: &Path) -> Result<(), ApiError> {
        let staging = tempfile::tempdir_in(target).map_err(unwritable(target))?;
        self.directory(root, staging.path(), Path::new(""))?;
        let move_up = || {
            let entries = fs::read_dir(&staging)?.collect::<io::Result<Vec<_>>>()?;
            entries.iter().try_for_each(|it| fs::rename(it.path(), target.join(it.file_name())))
        };
        move_up().map_err(unwritable(target))
    }

    fn directory(&mut self, cid: Cid, base: &Path, relative: &Path) -> Result<(), ApiError> {
        for (name, link) in unixfs::list(self.source, cid).map_err(unverified)? {
            if !is_plain(&name) {
                return Err(unverified(format!("it contains the unsafe file name {name:?}")));
            }
            let relative = relative.join(&name);
            self.tally.visit(&relative)?;
            let (path, is_wanted) = (base.join(&relative), self.hidden || !is_hidden(&name));
            match unixfs::stat(self.source, link.cid).map_err(unverified)? {
                Kind::Directory if is_wanted => {
                    fs::create_dir(&path).map_err(unwritable(&relative))?;
                    self.directory(link.cid, base, &relative)?;
                }
                Kind::File { bytes } if is_wanted => self.file(link.cid, bytes, &path)?,
                _ => self.tally.skipped.push(relative.display().to_string()),
            }
        }
        Ok(())
    }

    fn file(&mut self, cid: Cid, size: u64, path: &Path) -> Result<(), ApiError> {
        if size > self.bytes_max - self.tally.bytes {
            let message = format!("the site is larger than {} bytes", self.bytes_max);
            return Err(ApiError::new(Problem::TOO_LARGE, message).hint("add --max-size SIZE"));
        }
        let mut file = File::create_new(path).map_err(unwritable(path))?;
        for start in (0..size).step_by(CHUNK_BYTES) {
            let length = (size - start).min(CHUNK_BYTES as u64);
            let chunk =
                unixfs::read(self.source, cid, start..start + length).map_err(unverified)?;
            if chunk.len() as u64 != length {
                return Err(unverified("a file has another size than declared"));
            }
            file.write_all(&chunk).map_err(unwritable(path))?;
            self.tally.advance(chunk.len())?;
        }
        self.tally.files += 1;
        rhizome_home::platform::sync_file(&file).map_err(unwritable(path))
    }
}

/// Whether a name is a single path component on this system.
fn is_plain(name: &str) -> bool {
    // Windows reads a colon as a drive or stream, and drops trailing dots and spaces.
    let is_special =
        std::path::is_separator('\\') && (name.contains(':') || name.ends_with(['.', ' ']));
    Path::new(name).file_name().is_some_and(|last| last == name) && !is_special
}

fn unwritable(path: &Path) -> impl Fn(io::Error) -> ApiError {
    move |error| {
        let message = format!("cannot write {}", path.display());
        ApiError::new(Problem::of_unwritten(&error), message).caused_by(&error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_ipfs::unixfs::Link;
    use rhizome_ipfs::{Block, Codec};
    use std::collections::BTreeMap;

    #[derive(Default)]
    struct Dag(BTreeMap<Cid, Vec<u8>>);

    impl Dag {
        fn add(&mut self, (link, blocks): (Link, Vec<Block>)) -> Link {
            self.0.extend(blocks.into_iter().map(|block| (block.cid, block.bytes)));
            link
        }

        fn folder(&mut self, entries: &[(&str, Link)]) -> Link {
            let entries = entries.iter().map(|(name, link)| ((*name).to_owned(), *link));
            self.add(unixfs::directory(&entries.collect()).unwrap())
        }

        /// Returns the skipped paths or the error id. A failure must leave nothing behind.
        fn extract(&self, root: Cid) -> Result<Vec<String>, String> {
            let (parent, (events, _open)) =
                (tempfile::tempdir().unwrap(), tokio::sync::mpsc::channel(1));
            let tally = Tally::new(events);
            let extraction = Extraction { source: &self.0, hidden: false, bytes_max: 100, tally };
            let result = extraction.run(root, &parent.path().join("copy"));
            assert_eq!(fs::read_dir(&parent).unwrap().count(), usize::from(result.is_ok()));
            result.map(|tally| tally.skipped).map_err(|error| error.id)
        }
    }

    #[test]
    fn names_never_leave_the_folder() {
        for name in ["..", ".", "../../out", "a/b", "a/"] {
            let (mut dag, placeholder) = (Dag::default(), "Z".repeat(name.len()));
            let file = dag.add(unixfs::file(b"text"));
            let folder = dag.folder(&[(&placeholder, file)]);
            let mut bytes = dag.0[&folder.cid].clone();
            let at = bytes.windows(name.len()).rposition(|it| it == placeholder.as_bytes());
            bytes[at.unwrap()..][..name.len()].copy_from_slice(name.as_bytes());
            let root = Cid::of(Codec::DagPb, &bytes);
            dag.0.insert(root, bytes);
            assert_eq!(dag.extract(root).unwrap_err(), Problem::SITE_UNVERIFIED.id, "{name}");
            assert!(!is_plain(name));
        }
    }

    #[test]
    fn links_and_hidden_files_are_skipped() {
        let (mut dag, (link, block)) = (Dag::default(), unixfs::symlink(".."));
        let (link, file) = (dag.add((link, vec![block])), dag.add(unixfs::file(b"text")));
        let root = dag.folder(&[(".envrc", file), ("page", file), ("up", link)]);
        assert_eq!(dag.extract(root.cid).unwrap(), [".envrc", "up"]);
    }

    #[test]
    fn trees_that_expand_or_nest_too_far_are_refused() {
        for levels in [20, 40] {
            let mut dag = Dag::default();
            let file = dag.add(unixfs::file(b"text"));
            let root = (0..levels).fold(file, |below, _| dag.folder(&[("a", below), ("b", below)]));
            assert_eq!(dag.extract(root.cid).unwrap_err(), Problem::TOO_LARGE.id);
        }
    }
}
