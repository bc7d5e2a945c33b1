//! Which files have searchable text, and how plain text is decoded.
//!
//! The phone app has the same extensions, in `trunk/console/app/search/contents/formats.ts`.

use rhizome_api::files::PART_BYTES;
use rhizome_files::RelPath;
use rhizome_files::pack::PackKind;
use rhizome_text::Extent;

const PLAIN: [&str; 18] = [
    "txt", "text", "md", "markdown", "csv", "tsv", "log", "json", "xml", "yaml", "yml", "toml",
    "ini", "rst", "org", "tex", "srt", "vtt",
];

/// Documents whose text a user may expect to find.
const UNSUPPORTED: [&str; 9] =
    ["doc", "xls", "ppt", "rtf", "pages", "numbers", "epub", "html", "htm"];

/// The pages of a text document depend on its layout, so its text has none.
const PAGED: [&str; 5] = ["pdf", "pptx", "xlsx", "odp", "ods"];

/// Where a file's text comes from.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Format {
    /// From the file itself.
    Plain,
    /// From a derived result.
    Derived,
    Unsupported,
}

impl Format {
    /// `None` for a file that is no document. Hidden ones hold settings and repositories.
    pub(crate) fn of(path: &RelPath) -> Option<Self> {
        if path.components().any(|name| name.starts_with('.')) {
            None
        } else if has_extension(path, &PLAIN) {
            Some(Self::Plain)
        } else if PackKind::of(path) == Some(PackKind::Text) {
            Some(Self::Derived)
        } else {
            has_extension(path, &UNSUPPORTED).then_some(Self::Unsupported)
        }
    }
}

pub(crate) fn has_pages(path: &RelPath) -> bool {
    has_extension(path, &PAGED)
}

/// Decodes the first part of a file. A full one may end inside a character.
pub(crate) fn decode(bytes: &[u8]) -> String {
    let extent = if bytes.len() < PART_BYTES { Extent::Whole } else { Extent::Prefix };
    rhizome_text::decode(bytes, None, extent).text.into_owned()
}

fn has_extension(path: &RelPath, extensions: &[&str]) -> bool {
    let own = path.name().rsplit_once('.').map_or("", |(_, extension)| extension);
    extensions.iter().any(|extension| extension.eq_ignore_ascii_case(own))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_extension_decides_outside_hidden_directories() {
        let of = |path| Format::of(&RelPath::parse(path).unwrap());
        assert_eq!(of("a/b.TXT"), Some(Format::Plain));
        assert_eq!(of("b.pdf"), Some(Format::Derived));
        assert_eq!(of("b.doc"), Some(Format::Unsupported));
        assert_eq!([of("b.jpg"), of("txt"), of(".git/a.txt"), of("a/.b.pdf")], [None; 4]);
    }

    #[test]
    fn old_and_cut_text_is_decoded() {
        assert_eq!(decode(b"caf\xe9 5"), "café 5");
        assert_eq!(decode(b"\xff\xfea\0\xe9\0"), "aé");
        assert_eq!(decode(b"\xa3ukasz Wi\x9cniewski"), "Łukasz Wiśniewski");
        let cut = [&b" ".repeat(PART_BYTES - 4)[..], b"\xc3\xa9 \xc3"].concat();
        assert_eq!(decode(&cut).trim_start(), "é \u{fffd}");
    }
}
