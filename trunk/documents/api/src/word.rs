//! Names in commands that people are told to type.

use std::borrow::Cow;

/// A name as one word of a command: in quotes if a shell would read it otherwise. Names of
/// documents and apps come from other programs, and people paste what they are told.
#[must_use]
pub fn word(name: &str) -> Cow<'_, str> {
    if cfg!(windows) {
        return windows_word(name);
    }
    // Nobody can type a zero byte.
    if name.contains(is_unseen) && !name.contains('\0') {
        return Cow::Owned(escaped(name));
    }
    shlex::try_quote(name).unwrap_or(Cow::Borrowed("…"))
}

/// Whether a terminal would move its cursor at a character, or turn the direction of writing.
#[must_use]
pub fn is_unseen(character: char) -> bool {
    character.is_control()
        || matches!(character, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}')
        || matches!(character, '\u{2066}'..='\u{2069}')
}

/// In dollar and single quotes (POSIX.1-2024, 2.2.4), where bytes can be given by number.
fn escaped(name: &str) -> String {
    let byte = |byte: u8| match byte.is_ascii_alphanumeric() || b"/.-_".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("\\{byte:03o}"),
    };
    format!("$'{}'", name.bytes().map(byte).collect::<String>())
}

/// In double quotes, which PowerShell and the command prompt both read. A character that either
/// would interpret there is given by number: PowerShell decodes that, and the prompt runs nothing.
fn windows_word(name: &str) -> Cow<'_, str> {
    let is_plain = |it: char| it.is_alphanumeric() || r"/\.-_:".contains(it);
    if !name.is_empty() && name.chars().all(is_plain) {
        return Cow::Borrowed(name);
    }
    let quote = |(at, it): (usize, char)| {
        let escapes_quote = it == '\\' && at + 1 == name.len();
        match is_unseen(it) || "\"$`%!“”„".contains(it) || escapes_quote {
            true => format!("$([char]{})", u32::from(it)),
            false => it.to_string(),
        }
    };
    Cow::Owned(format!("\"{}\"", name.char_indices().map(quote).collect::<String>()))
}

#[cfg(test)]
mod tests {
    use super::{windows_word, word};

    #[test]
    fn neither_windows_shell_runs_a_part_of_a_name() {
        assert_eq!(windows_word(r"C:\Users\Ana"), r"C:\Users\Ana");
        assert_eq!(windows_word(r"C:\Ana's a&b"), r#""C:\Ana's a&b""#);
        assert_eq!(windows_word("\"$a%\r"), r#""$([char]34)$([char]36)a$([char]37)$([char]13)""#);
        assert_eq!(windows_word(""), r#""""#);
    }

    #[test]
    fn a_shell_reads_a_name_as_one_word() {
        let names = ["notes/1", "my list/a b", "x;touch /tmp/y", "it's", "$(id)", "", "日本"];
        for name in names {
            let command = format!("rhizome data get {}", word(name));
            assert_eq!(shlex::split(&command).unwrap()[3], name);
        }
        assert_eq!(word("notes/1"), "notes/1", "most are as they are");
        assert_eq!(word("a\0b"), "…");
    }

    #[test]
    fn no_name_writes_over_the_command_that_it_stands_in() {
        assert_eq!(word("a/\rrm '\u{202e}"), r"$'a/\015rm\040\047\342\200\256'");
    }
}
