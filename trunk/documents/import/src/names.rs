//! Names that documents can carry: what other platforms call a field or a table may not fit here.

use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

/// Longest name of a field or collection, so that paths and index keys stay short.
const NAME_BYTES_MAX: usize = 255;

/// The field name closest to `raw`: not empty, not too long, no control characters, not reserved
/// (`__…__` belongs to the document store).
pub(crate) fn field_name(raw: &str) -> String {
    let plain: String = raw.chars().filter(|letter| !letter.is_control()).collect();
    let mut name = cut(plain.trim(), NAME_BYTES_MAX).to_owned();
    while name.len() >= 4 && name.starts_with("__") && name.ends_with("__") {
        name.remove(0);
    }
    if name.is_empty() { "unnamed".to_owned() } else { name }
}

/// Whether a field's name says that its digits are a label, in which `1.10` is not `1.1`.
pub(crate) fn is_identifier(name: &str) -> bool {
    const WORDS: &str = "id title tag tags alias aliases version release code sku zip phone \
                         chapter section";
    let mut words = name.split(|letter: char| !letter.is_alphanumeric());
    words
        .next_back()
        .is_some_and(|last| WORDS.split(' ').any(|word| word.eq_ignore_ascii_case(last)))
}

/// A collection named after a file: letters with their marks, digits, `-` and `_` stay, anything
/// else becomes `-`.
pub(crate) fn collection_name(stem: &str) -> String {
    let mut name = String::new();
    for letter in stem.nfc() {
        // What chooses how an emoji looks is a mark, too, and nobody could type it.
        let is_mark = is_combining_mark(letter) && !('\u{fe00}'..='\u{fe0f}').contains(&letter);
        let follows_letter = !name.is_empty() && !name.ends_with('-');
        if letter.is_alphanumeric() || is_mark && follows_letter || letter == '_' {
            name.push(letter);
        } else if !name.ends_with('-') {
            name.push('-');
        }
    }
    let name = cut(name.trim_matches(|edge| edge == '-' || edge == '_'), NAME_BYTES_MAX);
    match name {
        "" => "table".to_owned(),
        // The pod keeps its own notes there, and neither counts nor searches them.
        "imports" | "quarantine" => format!("{name}-table"),
        name => name.to_owned(),
    }
}

/// Longest name of a file that is made up, with room for a number that tells it from another one.
const FILE_BYTES_MAX: usize = 200;

/// Names that belong to devices on some systems, with whatever ending.
const DEVICES: [&str; 4] = ["con", "prn", "aux", "nul"];

/// The name closest to `raw` that a file can have on any disk, and that is not hidden.
#[must_use]
pub fn disk_name(raw: &str) -> String {
    let is_odd = |letter: char| letter.is_control() || r#"/\:*?"<>|"#.contains(letter);
    let plain = raw.replace(is_odd, "-");
    let plain = plain.trim().trim_start_matches('.');
    let (stem, ending) = match plain.rsplit_once('.') {
        Some((stem, ending)) if !stem.is_empty() && ending.len() <= 16 => (stem, ending),
        _ => (plain, ""),
    };
    let stem = cut(stem, FILE_BYTES_MAX).trim_end_matches([' ', '.']);
    let lower = stem.to_lowercase();
    let port = lower.strip_prefix("com").or_else(|| lower.strip_prefix("lpt"));
    let is_port = port.is_some_and(|rest| rest.len() == 1 && rest != "0");
    let mark = if is_port || DEVICES.contains(&&*lower) { "_" } else { "" };
    let ending = ending.trim_end_matches([' ', '.']);
    match (stem, ending) {
        ("", _) => "unnamed".to_owned(),
        (stem, "") => format!("{stem}{mark}"),
        (stem, ending) => format!("{stem}{mark}.{ending}"),
    }
}

/// The same for each part of a path.
#[must_use]
pub fn disk_path(path: &str) -> String {
    path.split('/').map(disk_name).collect::<Vec<_>>().join("/")
}

/// The longest beginning of `text` that has at most `bytes_max` bytes.
pub(crate) fn cut(text: &str, bytes_max: usize) -> &str {
    &text[..text.floor_char_boundary(bytes_max)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_do_not_fit_are_made_to_fit() {
        assert_eq!(field_name(" Due date "), "Due date");
        assert_eq!(field_name("__name__"), "_name__");
        assert_eq!(field_name("____"), "___");
        assert_eq!(field_name("\u{0}"), "unnamed");
        assert_eq!(field_name(&"é".repeat(200)).len(), 254);
        assert_eq!(collection_name("my people (2024)"), "my-people-2024");
        assert_eq!(collection_name("家計簿"), "家計簿");
        assert_eq!(["Bu\u{308}cher", "ข้าว"].map(collection_name), ["Bücher", "ข้าว"]);
        assert_eq!(collection_name("❤\u{fe0f} list"), "list");
        assert_eq!(collection_name("//.."), "table");
        assert_eq!(collection_name("imports"), "imports-table");
    }

    #[test]
    fn any_disk_takes_the_name_of_a_file() {
        for (raw, name) in [
            ("Tea 🍵.md", "Tea 🍵.md"),
            ("Why: a/b?.md", "Why- a-b-.md"),
            ("...", "unnamed"),
            (".hidden", "hidden"),
            ("nul.txt", "nul_.txt"),
            ("Com1", "Com1_"),
            ("Command", "Command"),
            ("end. ", "end"),
            ("a\n", "a-"),
        ] {
            assert_eq!(disk_name(raw), name, "{raw:?}");
        }
        assert_eq!(disk_name(&"é".repeat(300)).len(), 200);
        assert_eq!(disk_path("a:b/c.md"), "a-b/c.md");
    }
}
