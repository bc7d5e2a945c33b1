//! Reads every file of the Photos and Drive folders once, and counts each in a [`Report`].

use crate::metadata::Details;
use rhizome_files::Digest;
use rhizome_import::capture_date::movie_time_s;
use rhizome_import::{Entry, FileFolders, Listed, Product, Progress, Source, SourceError};
use sha2::{Digest as _, Sha256};
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// The largest file of a synced folder.
pub const FILE_BYTES_MAX: u64 = 50_000_000_000;

/// The beginning of a file that is searched for EXIF data.
const HEAD_BYTES: usize = 256 << 10;

/// Files that an operating system or Rhizome adds to an unpacked Takeout.
const SYSTEM_NAMES: [&str; 5] = [".DS_Store", ".rhizome", "__MACOSX", "Thumbs.db", "desktop.ini"];

/// The files of one product.
#[derive(Clone, Debug)]
pub struct Scan {
    /// Photos or Drive.
    pub product: Product,
    /// The files to store, without duplicates.
    pub items: Vec<Item>,
    /// The albums.
    pub albums: Vec<Album>,
    /// Accounts for the files that are not among `items`.
    pub report: Report,
}

/// A file to store.
#[derive(Clone, Debug)]
pub struct Item {
    /// Its path in the source.
    pub source: String,
    /// Its path in the folder, unless that is taken.
    pub path: String,
    /// Its length.
    pub bytes: u64,
    /// The hash of its contents.
    pub sha256: Digest,
    /// Its capture date, or else its time in the source.
    pub mtime_ms: Option<i64>,
    /// Whether only its owner may access it on a disk.
    pub is_private: bool,
    /// Whether it is a photo without a capture date.
    pub is_undated: bool,
    /// Its caption and marks.
    pub details: Details,
}

/// An album of Google Photos.
#[derive(Clone, Debug, Default)]
pub struct Album {
    /// The name of its directory, which unlike the title is unique.
    pub directory: String,
    /// Its title.
    pub title: String,
    /// Its description.
    pub description: String,
    /// Indexes into [`Scan::items`].
    pub members: BTreeSet<usize>,
}

/// `found` is the sum of the items, `duplicates`, `metadata`, `skipped` and `failed`.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// The number of files in the product's folder.
    pub found: u64,
    /// The number of further copies of an item.
    pub duplicates: u64,
    /// The number of sidecars and album descriptions that were applied.
    pub metadata: u64,
    /// Paths and reasons. A photo or Drive file is never among them.
    pub skipped: Vec<(String, String)>,
    /// Paths and reasons.
    pub failed: Vec<(String, String)>,
    /// Paths, and what was changed or omitted.
    pub warnings: Vec<(String, &'static str)>,
}

/// Why a scan has no result.
#[derive(Debug)]
pub enum ScanError {
    /// The source cannot be listed.
    Listing(SourceError),
    /// The caller stopped it.
    Stopped,
}

/// Hashes files, and reports progress after each.
pub(crate) struct Reader<'a> {
    pub(crate) source: &'a dyn Source,
    progress: &'a mut dyn FnMut(Progress) -> ControlFlow<()>,
    at: Progress,
    /// The beginning of the last file.
    pub(crate) head: Vec<u8>,
    /// Its own creation time, if it is an MP4 or QuickTime video.
    pub(crate) movie_s: Option<i64>,
}

/// Scans the Photos and Drive folders of `source`. The result omits a product without files.
///
/// # Errors
///
/// Fails if the source cannot be listed or `progress` breaks. An unreadable file is reported.
pub fn scan(
    source: &dyn Source,
    progress: &mut dyn FnMut(Progress) -> ControlFlow<()>,
) -> Result<Vec<Scan>, ScanError> {
    let mut listing = Vec::new();
    source.entries(&mut |listed| listing.push(listed)).map_err(ScanError::Listing)?;
    let paths = listing.iter().filter(|it| matches!(it, Listed::Entry(_))).map(Listed::path);
    let folders = FileFolders::among(source, paths);
    let at = Progress { items: 0, bytes_done: 0, bytes: 0 };
    let (mut reader, mut scans) =
        (Reader { source, progress, at, head: Vec::new(), movie_s: None }, Vec::new());
    for product in [Product::Photos, Product::Drive] {
        let (mut report, mut files) = (Report::default(), Vec::new());
        for listed in &listing {
            let located = folders.locate(listed.path()).filter(|it| it.0 == product);
            let Some((_, inside)) = located else { continue };
            report.found += 1;
            match listed {
                _ if inside.split('/').any(is_system_name) => {
                    report.skipped.push((listed.path().to_owned(), "system file".to_owned()));
                }
                Listed::Refused { path, reason } => {
                    report.failed.push((path.clone(), reason.to_string()));
                }
                Listed::Entry(entry) => files.push((entry, inside)),
            }
        }
        let mut scan = Scan { product, items: Vec::new(), albums: Vec::new(), report };
        match product {
            Product::Photos => crate::photos::read(&mut reader, &files, &mut scan)?,
            Product::Drive => read_drive(&mut reader, &files, &mut scan)?,
        }
        scans.extend((scan.report.found > 0).then_some(scan));
    }
    Ok(scans)
}

/// An error and its causes, for the report.
#[must_use]
pub fn describe(error: &SourceError) -> String {
    match std::error::Error::source(error) {
        Some(cause) => format!("{error}: {cause}"),
        None => error.to_string(),
    }
}

fn is_system_name(name: &str) -> bool {
    name.starts_with("._") || SYSTEM_NAMES.contains(&name)
}

fn read_drive(
    reader: &mut Reader<'_>,
    files: &[(&Entry, &str)],
    scan: &mut Scan,
) -> Result<(), ScanError> {
    let mut seen = BTreeSet::new();
    for &(entry, inside) in files {
        let Some(item) = reader.item(entry, &mut scan.report)? else { continue };
        if !seen.insert((inside, item.sha256)) {
            scan.report.duplicates += 1;
            continue;
        }
        let path = rhizome_import::disk_path(inside);
        if path != inside {
            let what = "name is hidden, or invalid on some systems, and was changed";
            scan.report.warnings.push((entry.path.clone(), what));
        }
        // Hidden files can hold secrets, and become visible.
        let is_private = inside.split('/').any(|name| name.starts_with('.'));
        scan.items.push(Item { path, is_private, ..item });
    }
    Ok(())
}

impl Reader<'_> {
    /// Reads a file into an item without a path, or reports why it is unreadable.
    pub(crate) fn item(
        &mut self,
        entry: &Entry,
        report: &mut Report,
    ) -> Result<Option<Item>, ScanError> {
        let (mut hash, head) = (Sha256::new(), &mut self.head);
        head.clear();
        let mut movie_s = None;
        let read = self.source.stream(&entry.path, FILE_BYTES_MAX, &mut |piece| {
            hash.update(piece);
            head.extend_from_slice(&piece[..piece.len().min(HEAD_BYTES - head.len())]);
            if movie_s.is_none() && head.get(4..8) == Some(b"ftyp") {
                movie_s = movie_time_s(piece);
            }
        });
        self.movie_s = movie_s;
        self.advance(entry)?;
        let read = read.map_err(|error| report.failed.push((entry.path.clone(), describe(&error))));
        Ok(read.ok().map(|bytes| Item {
            source: entry.path.clone(),
            path: String::new(),
            bytes,
            sha256: Digest(hash.finalize().into()),
            mtime_ms: entry.modified_ms.and_then(|ms| i64::try_from(ms).ok()),
            is_private: false,
            is_undated: false,
            details: Details::default(),
        }))
    }

    pub(crate) fn advance(&mut self, entry: &Entry) -> Result<(), ScanError> {
        self.at.items += 1;
        self.at.bytes_done = self.at.bytes_done.saturating_add(entry.bytes);
        if (self.progress)(self.at).is_break() { Err(ScanError::Stopped) } else { Ok(()) }
    }
}
