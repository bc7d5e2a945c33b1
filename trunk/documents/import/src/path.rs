//! Paths inside a source: their parts, and how a note's relative reference is resolved.
//!
//! Nothing here touches a disk; following or refusing symbolic links is left to whoever lists one.

/// The name after the last slash.
pub(crate) fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// The folder before the last slash, empty at the top.
pub(crate) fn folder(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

/// The file name without its extension.
pub(crate) fn stem(path: &str) -> &str {
    let name = file_name(path);
    match name.rsplit_once('.') {
        Some((stem, _)) if !stem.is_empty() => stem,
        _ => name,
    }
}

/// The extension in lower case, empty when there is none.
pub(crate) fn extension(path: &str) -> String {
    match file_name(path).rsplit_once('.') {
        Some((stem, extension)) if !stem.is_empty() => extension.to_lowercase(),
        _ => String::new(),
    }
}

/// The shortest leading part of `path` that is hidden or belongs to an operating system. The
/// folder of a Maildir message is not hidden.
pub(crate) fn hidden_part(path: &str) -> Option<&str> {
    let (mut end, mail_folder_end) = (0, crate::maildir::directory(path).map(str::len));
    for segment in path.split('/') {
        end += segment.len();
        let system = matches!(segment, "__MACOSX" | "Thumbs.db" | "desktop.ini");
        if segment.starts_with('.') && segment != "." && Some(end) != mail_folder_end || system {
            return path.get(..end);
        }
        end += 1;
    }
    None
}

/// Follows `reference` from `folder`; none when it climbs out of the source.
pub(crate) fn join(folder: &str, reference: &str) -> Option<String> {
    let (from, reference) = match reference.strip_prefix('/') {
        Some(rooted) => ("", rooted),
        None => (folder, reference),
    };
    let mut kept: Vec<&str> = from.split('/').filter(|segment| !segment.is_empty()).collect();
    for segment in reference.split('/') {
        match segment {
            "" | "." => {}
            ".." => {
                kept.pop()?;
            }
            name => kept.push(name),
        }
    }
    (!kept.is_empty()).then(|| kept.join("/"))
}

/// Replaces `%41` by `A` wherever that gives text; anything else stays as it is.
pub(crate) fn percent_decode(text: &str) -> String {
    let bytes = text.as_bytes();
    let mut decoded = Vec::with_capacity(bytes.len());
    let mut at = 0;
    while let Some(&byte) = bytes.get(at) {
        let pair = bytes.get(at + 1..at + 3).and_then(|pair| std::str::from_utf8(pair).ok());
        let plain = pair.filter(|pair| pair.bytes().all(|digit| digit.is_ascii_hexdigit()));
        match plain.and_then(|pair| u8::from_str_radix(pair, 16).ok()) {
            Some(value) if byte == b'%' => {
                decoded.push(value);
                at += 3;
            }
            _ => {
                decoded.push(byte);
                at += 1;
            }
        }
    }
    String::from_utf8(decoded).unwrap_or_else(|_| text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_are_followed_but_never_out_of_the_source() {
        assert_eq!(join("a/b", "../c.png").as_deref(), Some("a/c.png"));
        assert_eq!(join("a/b", "/c.png").as_deref(), Some("c.png"));
        assert_eq!(join("a", "../../c.png"), None);
        assert_eq!(percent_decode("a%20b%zz%e4%b8%ad"), "a b%zz中");
        assert_eq!(percent_decode("%ff"), "%ff");
    }

    #[test]
    fn hidden_folders_are_named_once_by_their_top() {
        assert_eq!(hidden_part(".obsidian/app.json"), Some(".obsidian"));
        assert_eq!(hidden_part("a/.git/x"), Some("a/.git"));
        assert_eq!(hidden_part("a/b.md"), None);
    }
}
