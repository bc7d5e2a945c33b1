//! Matches a photo's name to the name of its sidecar, the JSON file with its date and caption.
//!
//! Google clips sidecar names, so only the direction from photo to sidecar is unambiguous.

use rhizome_files::nfc;

const SUFFIX: &str = "supplemental-metadata";

/// The length to which Google clips a sidecar's name, before its number and `.json`.
pub(crate) const CLIPPED_LENGTH: usize = 46;

/// What Google Photos appends to an edited copy, which has no sidecar of its own.
const EDITED: &str = "edited,effects,smile,mix,bearbeitet,modifié,editado,ha editado,editada,\
    editat,modificato,bewerkt,edytowane,redigerad,redigeret,redigert,muokattu,upraveno,upravené,\
    szerkesztve,düzenlendi,измененный,изменено,змінено,編集済み,已修改,已編輯,수정됨";

/// Extensions of the video in a Live Photo or motion photo, which shares the picture's sidecar.
const MOTION: [&str; 5] = ["mp4", "mov", "mp", "mv", "mp~2"];

const STILL: [&str; 6] = ["HEIC", "heic", "JPG", "jpg", "JPEG", "jpeg"];

/// A sidecar's name without `.json` and any remainder of `.supplemental-metadata`.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) struct Key {
    name: String,
    /// `(1)` or the like, or empty. Google numbers equal names in one directory.
    number: String,
}

impl Key {
    /// The key of the JSON file `name`.
    pub(crate) fn of_sidecar(name: &str) -> Self {
        let name = nfc(name);
        let (stem, number) = split_number(split_extension(&name).0);
        Self::new(stem, number)
    }

    fn new(name: &str, number: &str) -> Self {
        let name = match name.rsplit_once('.') {
            Some((photo, rest)) if SUFFIX.starts_with(rest) => photo,
            _ => name,
        };
        Self { name: name.to_owned(), number: number.to_owned() }
    }

    /// The keys that the sidecar of the photo `name` can have, the most certain first.
    pub(crate) fn candidates(name: &str) -> Vec<Self> {
        let name = nfc(name);
        let (whole, extension) = split_extension(&name);
        let (stem, number) = split_number(whole);
        // A number can also be part of the uploaded name.
        let mut stems = vec![(whole, ""), (stem, number)];
        if let Some(original) = unedited(stem, name.chars().count() > CLIPPED_LENGTH) {
            let (inner, inner_number) = split_number(original);
            stems.push((original, number));
            stems.extend(number.is_empty().then_some((inner, inner_number)));
        }
        let mut extensions = vec![extension.to_owned()];
        if MOTION.iter().any(|it| it.eq_ignore_ascii_case(extension)) {
            extensions.extend(STILL.map(|still| format!("{extension}.{still}")));
        }
        // An edited copy can have another format than its original.
        if extensions.len() > 1 || stems.len() > 2 {
            extensions.extend(STILL.map(str::to_owned));
        }
        let mut keys = Vec::new();
        for extension in &extensions {
            let full = |stem: &str| format!("{stem}.{extension}");
            keys.extend(stems.iter().map(|(stem, number)| Self::new(&full(stem), number)));
            // Clipping would cut the number off, and give the sidecar of the first such photo.
            for (stem, number) in &stems[1..] {
                keys.extend(clipped(&full(stem)).map(|name| Self::new(name, number)));
            }
        }
        keys.extend(stems[1..].iter().map(|(stem, number)| Self::new(stem, number)));
        keys
    }
}

/// A name without its extension, and the extension without its dot.
pub(crate) fn split_extension(name: &str) -> (&str, &str) {
    name.rsplit_once('.').filter(|(stem, _)| !stem.is_empty()).unwrap_or((name, ""))
}

fn split_number(stem: &str) -> (&str, &str) {
    let digits = stem.strip_suffix(')').and_then(|rest| rest.rsplit_once('('));
    match digits {
        Some((name, digits)) if digits.parse::<u32>().is_ok() => stem.split_at(name.len()),
        _ => (stem, ""),
    }
}

/// The stem of the original, if `stem` is that of an edited copy. A long name may end mid-word.
fn unedited(stem: &str, may_be_clipped: bool) -> Option<&str> {
    let (original, word) = stem.rsplit_once('-')?;
    let word = word.to_lowercase();
    let matches = |edited: &str| edited == word || may_be_clipped && edited.starts_with(&word);
    EDITED.split(',').any(matches).then_some(original)
}

/// `name` clipped by characters, and by bytes.
fn clipped(name: &str) -> [&str; 2] {
    let end = name.char_indices().nth(CLIPPED_LENGTH).map_or(name.len(), |(at, _)| at);
    [&name[..end], &name[..name.floor_char_boundary(CLIPPED_LENGTH)]]
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each photo must choose its own sidecar among those of all pairs.
    #[track_caller]
    fn check(pairs: &[(&str, &str)]) {
        for (photo, expected) in pairs {
            let sidecars = || pairs.iter().map(|pair| pair.1).filter(|name| !name.is_empty());
            let find = |key: &Key| sidecars().find(|name| Key::of_sidecar(name) == *key);
            let found = Key::candidates(photo).iter().find_map(find);
            assert_eq!(found.unwrap_or_default(), *expected, "{photo}");
        }
    }

    #[test]
    fn old_new_and_clipped_suffixes_match() {
        check(&[
            ("a.jpg", "a.jpg.json"),
            ("a.png", "a.png.supplemental-metadata.json"),
            ("a.JPG", "a.JPG.supplemental-me.json"),
            ("b.jpg", "b.jpg.s.json"),
            ("c.jpg", "c.jpg..json"),
            ("d.jpg", "d.json"),
            ("e", "e.json"),
            ("e\u{301}.jpg", "é.jpg.json"),
            ("a.gif", ""),
        ]);
    }

    #[test]
    fn a_number_moves_behind_the_suffix() {
        check(&[
            ("a.jpg", "a.jpg.supplemental-metadata.json"),
            ("a(1).jpg", "a.jpg.supplemental-metadata(1).json"),
            ("a(12).jpg", "a.jpg(12).json"),
            ("a(2).jpg", ""),
            ("b (1).jpg", "b (1).jpg.json"),
            ("b (1)(1).jpg", "b (1).jpg(1).json"),
        ]);
    }

    #[test]
    fn long_names_are_clipped_before_the_number() {
        let (long, wide) = ("x".repeat(46), "ü".repeat(46));
        let short = "y".repeat(43);
        check(&[
            (&format!("{long}z.jpg"), &format!("{long}.json")),
            (&format!("{long}z(1).jpg"), &format!("{long}(1).json")),
            (&format!("{long}z(2).jpg"), ""),
            (&format!("{wide}z.jpg"), &format!("{wide}.json")),
            (&format!("{short}.jpg"), &format!("{short}.jp.json")),
            (&format!("{short}-edi.jpg"), &format!("{short}.jp.json")),
        ]);
    }

    #[test]
    fn edited_copies_and_live_videos_share_the_sidecar_of_the_original() {
        check(&[
            ("a-edited.jpg", "a.jpg.json"),
            ("a-modifie\u{301}.jpg", "a.jpg.json"),
            ("a-bearbeitet(1).jpg", "a.jpg(1).json"),
            ("a(1)-edited.jpg", "a.jpg(1).json"),
            ("a-night.jpg", ""),
            ("a-ed.jpg", ""),
            ("b.MP4", "b.HEIC.supplemental-metadata.json"),
            ("b-edited.jpg", "b.HEIC.supplemental-metadata.json"),
            ("b(1).MP4", "b.HEIC.supplemental-metadata(1).json"),
            ("b.MOV", "b.MOV.json"),
            ("c.MP", "c.MP.jpg.json"),
        ]);
    }
}
