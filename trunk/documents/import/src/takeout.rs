//! Finds the folders of Google Photos and Google Drive in a Takeout. `rhizome-takeout` imports them
//! as files.

use std::collections::BTreeSet;

use crate::detect::head;
use crate::library::Library;
use crate::path::{extension, file_name, folder, hidden_part, stem};
use crate::source::Source;

/// Localized names of Drive, in lower case and without "Google".
const DRIVE_NAMES: &str = "drive disk dysk диск ドライブ 드라이브 云端硬盘 雲端硬碟";

/// Parts of the localized names of Photos. In other languages, the sidecars identify the folder.
const PHOTOS_NAMES: &str =
    "photo fot kuvat zdjęcia фото снимки φωτο フォト 写真 포토 사진 相册 相簿 照片 相片";

/// A Google product whose export consists of files.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Product {
    /// Google Photos.
    Photos,
    /// Google Drive.
    Drive,
}

/// The Photos and Drive folders of a source.
#[derive(Default)]
pub struct FileFolders<'a> {
    photos: BTreeSet<&'a str>,
    drive: BTreeSet<&'a str>,
}

impl<'a> FileFolders<'a> {
    pub(crate) fn find(source: &dyn Source, library: &'a Library) -> Self {
        Self::among(source, library.entries.keys().map(String::as_str))
    }

    /// Finds the folders by the `paths` of the source's files.
    pub fn among(source: &dyn Source, paths: impl Iterator<Item = &'a str>) -> Self {
        let (mut photos, mut drive) = (BTreeSet::new(), BTreeSet::new());
        for path in paths.filter(|path| hidden_part(path).is_none()) {
            let product = product_folder(path);
            if photos.contains(product) || drive.contains(product) {
                continue;
            }
            let name = file_name(product).to_lowercase();
            if is_drive(&name) {
                drive.insert(product);
            } else if is_photos(&name) || is_sidecar(source, path) {
                photos.insert(product);
            }
        }
        Self { photos, drive }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.photos.is_empty() && self.drive.is_empty()
    }

    pub(crate) fn has_photos(&self) -> bool {
        !self.photos.is_empty()
    }

    /// The product that `path` belongs to, and the path within the product's folder.
    #[must_use]
    pub fn locate<'p>(&self, path: &'p str) -> Option<(Product, &'p str)> {
        let folder = product_folder(path);
        let product = match (self.photos.contains(folder), self.drive.contains(folder)) {
            (true, _) => Product::Photos,
            (_, true) => Product::Drive,
            _ => return None,
        };
        Some((product, path[folder.len()..].trim_start_matches('/')))
    }
}

/// The folder directly below `Takeout`, or else the top folder of `path`.
fn product_folder(path: &str) -> &str {
    let parent = folder(path);
    let (top, below) = parent.split_once('/').unwrap_or((parent, ""));
    let start = match parent.find("Takeout/") {
        // Drive can contain an earlier Takeout.
        _ if is_drive(&top.to_lowercase()) => 0,
        Some(at) => at + "Takeout/".len(),
        // macOS unpacks further archives as `Takeout 2`.
        None if top.starts_with("Takeout ") && !below.is_empty() => top.len() + 1,
        None => 0,
    };
    parent[start..].find('/').map_or(parent, |length| &parent[..start + length])
}

fn is_drive(name: &str) -> bool {
    let name = name.trim_start_matches("google").trim_end_matches("google").trim();
    DRIVE_NAMES.split(' ').any(|drive| drive == name)
}

fn is_photos(name: &str) -> bool {
    name.contains("google") && names_photos(name)
}

/// Whether a lower-case name contains the word for photos, in one of Takeout's languages.
#[must_use]
pub fn names_photos(name: &str) -> bool {
    PHOTOS_NAMES.split(' ').any(|part| name.contains(part))
}

/// Whether `path` holds a photo's metadata: `a.jpg.supplemental-metadata.json`, a truncated form
/// of that name, or the older `a.jpg.json`.
fn is_sidecar(source: &dyn Source, path: &str) -> bool {
    let has_time = || head(source, path).is_some_and(|it| it.contains("\"photoTakenTime\""));
    let name = stem(path);
    extension(path) == "json"
        && (name.ends_with(".supplemental-metadata") || name.contains('.') && has_time())
}
