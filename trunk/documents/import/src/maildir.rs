//! Maildir: one file per message, in `cur` or `new` below its mail folder.

use crate::path::{extension, file_name, folder};

/// A file name starts with the time of delivery, in seconds.
const TIME_DIGITS_MIN: usize = 9;

/// Whether the file is a message. Thunderbird's `.eml` files are read like any others.
pub(crate) fn is_message(path: &str) -> bool {
    let is_unique_name = || {
        let name = file_name(path);
        let digits = name.bytes().take_while(u8::is_ascii_digit).count();
        digits >= TIME_DIGITS_MIN && name.matches('.').count() >= 2
    };
    match file_name(folder(path)) {
        "cur" | "new" => flags(path).is_some() || is_unique_name() && extension(path) != "eml",
        "" => flags(path).is_some() && is_unique_name(),
        _ => false,
    }
}

/// The directory of a message's mail folder. Maildir++ hides it: `.Work.Travel`.
pub(crate) fn directory(path: &str) -> Option<&str> {
    is_message(path).then(|| folder(folder(path)))
}

/// The mail folder of a message, such as `Work/Travel`.
pub(crate) fn mail_folder(path: &str) -> Option<String> {
    let directory = directory(path)?;
    Some(match (folder(directory), file_name(directory).strip_prefix('.')) {
        _ if directory.is_empty() => "INBOX".to_owned(),
        (_, None) => directory.to_owned(),
        ("", Some(name)) => name.replace('.', "/"),
        (parent, Some(name)) => format!("{parent}/{}", name.replace('.', "/")),
    })
}

/// Whether the message is marked for deletion.
pub(crate) fn is_trashed(path: &str) -> bool {
    is_message(path) && flags(path).is_some_and(|flags| flags.contains('T'))
}

/// The letters after `:2,`. File systems without colons use another separator.
fn flags(path: &str) -> Option<&str> {
    let (name, flags) = file_name(path).rsplit_once("2,")?;
    let is_letters = flags.bytes().all(|byte| byte.is_ascii_alphabetic());
    (name.ends_with([':', ';', '!', '_']) && is_letters).then_some(flags)
}
