//! Albums and photo details as documents of the pod's own app. See `docs/format/photos.md`.

use crate::photos::{DELETED, LOCKED};
use crate::{Album, Details, Item};
use rhizome_files::{FileId, FolderId, RelPath, derive_id};
use rhizome_schema::{Fields, Value};
use std::collections::BTreeSet;

/// The collection of albums.
pub const ALBUMS: &str = "photo-albums";

/// The collection of captions and marks, by file id.
pub const DETAILS: &str = "photo-details";

/// The kind of the holding that consists of both collections.
pub const HOLDING_KIND: &str = "photos";

/// An album continues in another document beyond this size, so that one event can hold a document
/// and, for undo, its previous version.
const ALBUM_BYTES_MAX: usize = 192 << 10;

/// An item that is in the folder.
#[derive(Clone, Copy, Debug)]
pub struct Placed<'a> {
    /// The item.
    pub item: &'a Item,
    /// Its file.
    pub file: FileId,
    /// Its path.
    pub path: &'a RelPath,
}

/// The path and fields of a photo's details, if it has any.
#[must_use]
pub fn details(folder: FolderId, photo: Placed<'_>) -> Option<(String, Fields)> {
    let Details { caption, is_favorite, is_archived, location, people, taken } =
        &photo.item.details;
    // A copy that the user keeps elsewhere in the folder stays in the timeline.
    let is_hidden = matches!(photo.path.as_str().split('/').next(), Some(LOCKED | DELETED));
    let names = || Value::Array(people.iter().map(|name| name.as_str().into()).collect());
    let optional = [
        ("caption", (!caption.is_empty()).then(|| Value::Text(caption.clone()))),
        ("favorite", is_favorite.then_some(Value::Bool(true))),
        ("archived", (*is_archived || is_hidden).then_some(Value::Bool(true))),
        ("location", location.map(|(latitude, longitude)| Value::GeoPoint { latitude, longitude })),
        ("people", (!people.is_empty()).then(names)),
        ("taken", taken.clone().map(Value::Text)),
    ];
    let present = optional.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?)));
    let mut fields = Fields::from_iter(present);
    if fields.is_empty() {
        return None;
    }
    fields.extend(header(folder).into_iter().chain(reference(photo)));
    Some((format!("{DETAILS}/{}", photo.file), fields))
}

/// The path of an album's document number `part`, from 0.
#[must_use]
pub fn album_path(folder: FolderId, album: &Album, part: usize) -> String {
    let parts = [&folder.0[..], album.directory.as_bytes()];
    let id = FileId(derive_id("rhizome takeout album id v1", &parts));
    if part == 0 { format!("{ALBUMS}/{id}") } else { format!("{ALBUMS}/{id}-{}", part + 1) }
}

/// An album's documents: the `stored` ones with `members` added, and further ones as needed.
#[must_use]
pub fn album(
    folder: FolderId,
    album: &Album,
    members: &[Placed<'_>],
    stored: &[Fields],
) -> Vec<Fields> {
    let photos_of = |fields: &Fields| match fields.get("photos") {
        Some(Value::Map(photos)) => photos.clone(),
        _ => Fields::new(),
    };
    let mut parts = Vec::from_iter(stored.iter().map(photos_of));
    parts.resize(parts.len().max(1), Fields::new());
    let hashes = BTreeSet::from_iter(parts.iter().flat_map(Fields::values).filter_map(hash_of));
    let mut bytes = parts.last().map_or(0, Value::fields_size);
    for member in members {
        let (id, entry) = (member.file.to_string(), Value::Map(reference(*member)));
        if let Some(known) = parts.iter_mut().find_map(|photos| photos.get_mut(&id)) {
            *known = entry;
        } else if !hashes.contains(&member.item.sha256.to_string()) {
            let added = Fields::from([(id, entry)]);
            if bytes + Value::fields_size(&added) > ALBUM_BYTES_MAX {
                parts.push(Fields::new());
                bytes = 0;
            }
            bytes += Value::fields_size(&added);
            parts.last_mut().expect("there is a first part").extend(added);
        }
    }
    let document = |(part, photos): (usize, Fields)| {
        let mut fields = stored.get(part).cloned().unwrap_or_default();
        fields.extend(header(folder));
        // An export of only some archives may lack the album's own title.
        if album.title != album.directory || !fields.contains_key("title") {
            fields.insert("title".to_owned(), album.title.as_str().into());
        }
        if part > 0 {
            fields.insert("continues".to_owned(), album_path(folder, album, 0).into());
        } else if !album.description.is_empty() {
            fields.insert("description".to_owned(), album.description.as_str().into());
        }
        fields.insert("photos".to_owned(), Value::Map(photos));
        fields
    };
    parts.into_iter().enumerate().map(document).collect()
}

fn header(folder: FolderId) -> Fields {
    Fields::from([
        ("v".to_owned(), Value::Int(1)),
        ("folder".to_owned(), folder.to_string().into()),
    ])
}

fn reference(photo: Placed<'_>) -> Fields {
    Fields::from([
        ("path".to_owned(), photo.path.as_str().into()),
        ("sha256".to_owned(), photo.item.sha256.to_string().into()),
    ])
}

fn hash_of(entry: &Value) -> Option<String> {
    let Value::Map(entry) = entry else { return None };
    let Value::Text(hash) = entry.get("sha256")? else { return None };
    Some(hash.clone())
}
