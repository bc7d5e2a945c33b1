//! Decides where scanned files go in a folder. No file is replaced, and none is stored twice.

use crate::photos::UNDATED;
use crate::scan::{Item, Scan};
use crate::sidecar::split_extension;
use rhizome_files::{Digest, FileId, Kind, RelPath, Version, VersionId};
use rhizome_import::Product;
use std::collections::{BTreeMap, BTreeSet};

/// What happens to an item.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Step {
    /// It becomes a new file at this free path.
    Store(RelPath),
    /// The folder has it.
    Keep(FileId, RelPath),
    /// The folder has it as an undated photo, in this version. It moves to this free path.
    Move(FileId, VersionId, RelPath),
    /// It cannot be stored, for this reason.
    Fail(String),
}

/// The files of the target folder.
#[derive(Debug, Default)]
pub struct Contents {
    current: BTreeMap<Digest, Vec<(FileId, VersionId, RelPath)>>,
    /// The paths that files have or had. They identify a Drive file that the user moved.
    paths: BTreeSet<(FileId, RelPath)>,
    /// In lower case, because some disks ignore case.
    files: BTreeSet<String>,
    /// Likewise.
    directories: BTreeSet<String>,
}

impl Contents {
    /// Adds a current or ended version.
    pub fn add(&mut self, version: &Version) {
        let Version { id, file, path, kind, sha256, .. } = version;
        self.paths.insert((*file, path.clone()));
        if !version.is_current() {
            return;
        }
        self.add_ancestors(path);
        let names = if *kind == Kind::Directory { &mut self.directories } else { &mut self.files };
        names.insert(folded(path));
        if *kind == Kind::File {
            self.current.entry(*sha256).or_default().push((*file, *id, path.clone()));
        }
    }

    /// One step for each item of `scan`.
    #[must_use]
    pub fn place(mut self, scan: &Scan) -> Vec<Step> {
        // Drive allows a file and a directory with one name. The file gets the number.
        for path in scan.items.iter().filter_map(|item| RelPath::parse(&item.path).ok()) {
            self.add_ancestors(&path);
        }
        scan.items.iter().map(|item| self.step(scan.product, item)).collect()
    }

    fn add_ancestors(&mut self, path: &RelPath) {
        self.directories.extend(path.ancestors().map(|ancestor| folded(&ancestor)));
    }

    fn step(&mut self, product: Product, item: &Item) -> Step {
        let equal = self.current.get(&item.sha256).map_or(&[][..], Vec::as_slice);
        let is_undated = |path: &str| path.split('/').next() == Some(UNDATED);
        let photos = equal.iter().filter(|_| product == Product::Photos);
        let photo = photos.min_by_key(|it| (is_undated(it.2.as_str()), it.2.as_str() != item.path));
        if let Some((file, _, path)) = photo
            && (item.is_undated || !is_undated(path.as_str()))
        {
            return Step::Keep(*file, path.clone());
        }
        let mut number = 0;
        loop {
            number += 1;
            let path = match RelPath::parse(&numbered(&item.path, number)) {
                Ok(path) => path,
                Err(error) => return Step::Fail(error.to_string()),
            };
            let was_here = equal.iter().find(|it| self.paths.contains(&(it.0, path.clone())));
            if let Some((file, _, now)) = was_here.filter(|_| product == Product::Drive) {
                return Step::Keep(*file, now.clone());
            }
            if let Some(file) = path.ancestors().find(|it| self.files.contains(&folded(it))) {
                return Step::Fail(format!("cannot create `{path}`: `{file}` is not a directory"));
            }
            if !self.directories.contains(&folded(&path)) && self.files.insert(folded(&path)) {
                return match photo {
                    Some((file, version, _)) => Step::Move(*file, *version, path),
                    None => Step::Store(path),
                };
            }
        }
    }
}

fn folded(path: &RelPath) -> String {
    path.as_str().to_lowercase()
}

/// `a/b.jpg` for 1, then `a/b (2).jpg`.
fn numbered(path: &str, number: u64) -> String {
    let (parent, name) = path.split_at(path.rfind('/').map_or(0, |at| at + 1));
    match split_extension(name) {
        _ if number == 1 => path.to_owned(),
        (stem, "") => format!("{parent}{stem} ({number})"),
        (stem, extension) => format!("{parent}{stem} ({number}).{extension}"),
    }
}
