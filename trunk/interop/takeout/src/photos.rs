//! Joins the photos of a Takeout with their sidecars, and finds duplicates and albums.

use crate::metadata::Metadata;
use crate::scan::{Album, Item, Reader, Report, Scan, ScanError, describe};
use crate::sidecar::{CLIPPED_LENGTH, Key, split_extension};
use rhizome_files::{Digest, nfc};
use rhizome_import::capture_date::{Date, instant_text};
use rhizome_import::{Entry, disk_name, names_photos};
use std::collections::BTreeMap;

/// The directory of photos without a capture date.
pub(crate) const UNDATED: &str = "Undated";

/// The directories of photos from the Locked Folder and from the trash. Both are archived.
pub(crate) const LOCKED: &str = "Locked";
pub(crate) const DELETED: &str = "Deleted";

/// Bounds the memory for one JSON file, and the size of the document made from it.
const JSON_BYTES_MAX: u64 = 256 << 10;

/// Directories that Google Photos creates itself. In other languages, the sidecars tell.
const NOT_ALBUMS: [&str; 5] = ["Trash", "Bin", "Archive", "Locked Folder", "Failed Videos"];

const MISSING: &str = "the photo that this file describes is not in the source; \
    import all archives of the Takeout together";

struct JsonFile<'a> {
    path: &'a str,
    metadata: Metadata,
    /// The photo that it describes.
    photo: Option<usize>,
    /// Whether a photo matched it, even an unreadable one.
    is_matched: bool,
}

/// All copies of one photo.
struct Photo {
    item: Item,
    date: Option<Date>,
    is_trashed: bool,
}

#[derive(Default)]
struct Library<'a> {
    json: Vec<JsonFile<'a>>,
    /// By the directory's name, because unpacked archives can have different roots.
    sidecars: BTreeMap<(String, Key), Vec<usize>>,
    /// By directory and title, those whose names were clipped. Several can be clipped alike.
    long_titles: BTreeMap<(String, String), Vec<usize>>,
    photos: Vec<Photo>,
    by_hash: BTreeMap<Digest, usize>,
    directories: BTreeMap<String, Album>,
}

/// Fills `scan` from the files of the Photos folders.
pub(crate) fn read(
    reader: &mut Reader<'_>,
    files: &[(&Entry, &str)],
    scan: &mut Scan,
) -> Result<(), ScanError> {
    let is_json = |entry: &Entry| split_extension(&entry.path).1.eq_ignore_ascii_case("json");
    let (mut library, report) = (Library::default(), &mut scan.report);
    for &(entry, _) in files.iter().filter(|file| is_json(file.0)) {
        let bytes = reader.source.read(&entry.path, JSON_BYTES_MAX);
        match bytes.map_err(|error| describe(&error)).and_then(|it| Metadata::parse(&it)) {
            Ok(metadata) => library.add_json(&entry.path, metadata),
            Err(reason) => report.failed.push((entry.path.clone(), reason)),
        }
        reader.advance(entry)?;
    }
    for &(entry, _) in files.iter().filter(|file| !is_json(file.0)) {
        let sidecars = library.match_sidecars(&entry.path);
        match reader.item(entry, report)? {
            Some(item) if item.bytes == 0 => {
                report.failed.push((item.source, "the photo is empty".to_owned()));
            }
            Some(item) => report.duplicates += library.add_photo(item, reader, &sidecars),
            None => {}
        }
    }
    library.account_for_json(report);
    scan.albums = library.albums();
    scan.items = library.photos.into_iter().map(|photo| photo.finish(report)).collect();
    Ok(())
}

/// The parent's path, the parent's name in NFC, and the file's name.
fn split(path: &str) -> (&str, String, &str) {
    let (parent, name) = path.rsplit_once('/').unwrap_or(("", path));
    (parent, nfc(parent.rsplit('/').next().unwrap_or(parent)), name)
}

impl<'a> Library<'a> {
    fn add_json(&mut self, path: &'a str, metadata: Metadata) {
        let (_, directory, name) = split(path);
        if let Some(title) = metadata.title.as_deref().filter(|it| it.len() > CLIPPED_LENGTH) {
            let key = (directory.clone(), nfc(title));
            self.long_titles.entry(key).or_default().push(self.json.len());
        }
        self.sidecars.entry((directory, Key::of_sidecar(name))).or_default().push(self.json.len());
        self.json.push(JsonFile { path, metadata, photo: None, is_matched: false });
    }

    fn match_sidecars(&mut self, path: &str) -> Vec<usize> {
        let (parent, directory, name) = split(path);
        let mut keys = Key::candidates(name).into_iter();
        let by_name = keys.find_map(|key| self.sidecars.get(&(directory.clone(), key)));
        let by_title = self.long_titles.get(&(directory, nfc(name))).filter(|it| it.len() == 1);
        let mut found = by_title.or(by_name).cloned().unwrap_or_default();
        // Exports of two accounts can have equal names.
        let is_beside = |at: &usize| split(self.json[*at].path).0 == parent;
        if found.iter().any(is_beside) {
            found.retain(is_beside);
        }
        found.iter().for_each(|at| self.json[*at].is_matched = true);
        found
    }

    /// Returns 1 if it is a copy of an earlier photo, or else 0.
    fn add_photo(&mut self, item: Item, reader: &Reader<'_>, sidecars: &[usize]) -> u64 {
        let own = sidecars.first().map(|at| self.json[*at].metadata.clone()).unwrap_or_default();
        let (_, directory, name) = split(&item.source);
        let date = Date::of(own.taken_s, &reader.head, name);
        let date = date.map(|date| date.against_movie(reader.movie_s));
        let at = *self.by_hash.entry(item.sha256).or_insert(self.photos.len());
        let is_copy = at < self.photos.len();
        if !is_copy {
            self.photos.push(Photo { item, date, is_trashed: own.is_trashed });
        }
        let photo = &mut self.photos[at];
        if date.map(|it| it.origin) > photo.date.map(|it| it.origin) {
            photo.date = date;
        }
        photo.is_trashed &= own.is_trashed;
        photo.item.is_private |= own.is_locked;
        photo.item.details.merge(&own.details);
        sidecars.iter().for_each(|sidecar| self.json[*sidecar].photo = Some(at));
        self.directories.entry(directory).or_default().members.insert(at);
        u64::from(is_copy)
    }

    /// Counts every JSON file, and applies those that no photo matched.
    fn account_for_json(&mut self, report: &mut Report) {
        let identity = |it: &Metadata| it.title.clone().zip(it.taken_s);
        let known = self.json.iter().filter_map(|it| identity(&it.metadata).zip(it.photo));
        let known = BTreeMap::from_iter(known);
        for JsonFile { path, metadata, is_matched, .. } in &self.json {
            let (_, directory, name) = split(path);
            if metadata.has_comments {
                report.warnings.push(((*path).to_owned(), "comments and album texts are omitted"));
            }
            if *is_matched {
                report.metadata += 1;
            } else if let Some(&at) = identity(metadata).and_then(|it| known.get(&it)) {
                // An album can have only the sidecar of a photo that is in another directory.
                self.directories.entry(directory).or_default().members.insert(at);
                self.photos[at].item.details.merge(&metadata.details);
                report.metadata += 1;
            } else if metadata.is_of_photo || split_extension(name).0.contains('.') {
                report.failed.push(((*path).to_owned(), MISSING.to_owned()));
            } else if let Some(title) = &metadata.title {
                // The file's name is translated, so its contents identify it.
                let album = self.directories.entry(directory).or_default();
                album.title.clone_from(title);
                album.description.clone_from(&metadata.details.caption);
                report.metadata += 1;
            } else {
                let reason = "Google Photos data that describes no photo or album";
                report.skipped.push(((*path).to_owned(), reason.to_owned()));
            }
        }
    }

    fn albums(&mut self) -> Vec<Album> {
        let is_hidden = |at: &usize| {
            let Photo { item, is_trashed, .. } = &self.photos[*at];
            *is_trashed || item.is_private || item.details.is_archived
        };
        let mut albums = Vec::new();
        for (directory, mut album) in std::mem::take(&mut self.directories) {
            let year = directory.strip_prefix("Photos from ");
            let is_year = year.is_some_and(|year| year.parse::<u16>().is_ok());
            let is_untitled = album.title.is_empty();
            if is_untitled {
                album.title.clone_from(&directory);
            }
            let is_automatic = || is_automatic(&directory) || album.members.iter().all(is_hidden);
            if !(is_year || is_untitled && is_automatic()) {
                albums.push(Album { directory, ..album });
            }
        }
        albums
    }
}

/// Whether Google Photos named a directory: `Fotos von 2008`, `2008-01-10` or `Google Photos`.
fn is_automatic(directory: &str) -> bool {
    let name = directory.to_lowercase();
    let has_year = name.split(|it: char| !it.is_ascii_digit()).any(|digits| digits.len() == 4);
    names_photos(&name) && (has_year || name.contains("google"))
        || !name.chars().any(char::is_alphabetic) && (has_year || name.is_empty())
        || NOT_ALBUMS.contains(&directory)
}

impl Photo {
    fn finish(self, report: &mut Report) -> Item {
        let Self { mut item, date, is_trashed } = self;
        item.details.taken =
            date.filter(|it| it.is_correction).and_then(|it| instant_text(it.unix_ms));
        let (directory, warning) = match date {
            _ if item.is_private => {
                (LOCKED.to_owned(), "locked photo is stored in Locked, and archived")
            }
            _ if is_trashed => {
                (DELETED.to_owned(), "photo from the trash is stored in Deleted, and archived")
            }
            Some(Date { local, .. }) => (format!("{:04}/{:02}", local.year(), local.month()), ""),
            None => (UNDATED.to_owned(), "photo without a capture date is stored in Undated"),
        };
        if !warning.is_empty() {
            report.warnings.push((item.source.clone(), warning));
        }
        Item {
            path: format!("{directory}/{}", disk_name(split(&item.source).2)),
            mtime_ms: date.map(|date| date.unix_ms).or(item.mtime_ms),
            is_undated: date.is_none(),
            ..item
        }
    }
}
