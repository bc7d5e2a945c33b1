//! Hidden files, which hold secrets and tell programs what to run: `.env`, `.ssh`, `.git`. A note
//! brings none along, and no document makes one. Pictures and the like are neither, and some note
//! takers keep them in a hidden folder.

use crate::media::media_type;

/// Whether a file is hidden, or lies in a folder that is, and is no picture, sound, film or PDF.
pub(crate) fn is_delicate(path: &str) -> bool {
    let kinds = ["image/", "audio/", "video/", "application/pdf"];
    path.split('/').any(|part| part.starts_with('.'))
        && !kinds.iter().any(|kind| media_type(path).starts_with(kind))
}

/// The path at which a file may be written that a document names. Unless it is a picture, sound,
/// film or PDF, each dot that hides a part of the path becomes `_`.
#[must_use]
pub fn unhidden(path: &str) -> String {
    if !is_delicate(path) {
        return path.to_owned();
    }
    let shown =
        |part: &str| part.strip_prefix('.').map_or(part.to_owned(), |rest| format!("_{rest}"));
    path.split('/').map(shown).collect::<Vec<_>>().join("/")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_looked_at_or_listened_to_stays_hidden() {
        let paths = [".bashrc", "a/.git/config", ".png", ".gitbook/assets/a.png", "a.b/c.txt"];
        let expected = ["_bashrc", "a/_git/config", "_png", ".gitbook/assets/a.png", "a.b/c.txt"];
        assert_eq!(paths.map(unhidden), expected);
    }
}
