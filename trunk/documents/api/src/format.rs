//! Numbers, sizes, times and untrusted text as people read them.

use bytesize::{ByteSize, ParseOptions, UnitSystem};
use rhizome_schema::Timestamp;

/// A count with thin groups: `1 284`.
pub fn count(number: u64) -> String {
    let digits = number.to_string();
    let mut out = String::with_capacity(digits.len() + digits.len() / 3);
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            out.push(' ');
        }
        out.push(digit);
    }
    out
}

/// `1 change`, `2 changes`.
pub fn counted(number: u64, one: &str, many: &str) -> String {
    format!("{} {}", count(number), if number == 1 { one } else { many })
}

/// A size: `1.2 MiB`.
pub fn bytes(number: u64) -> String {
    const UNITS: [&str; 5] = ["B", "KiB", "MiB", "GiB", "TiB"];
    let mut unit = 0;
    let mut whole = number;
    let mut rest = 0;
    while whole >= 1024 && unit + 1 < UNITS.len() {
        rest = whole % 1024;
        whole /= 1024;
        unit += 1;
    }
    if unit == 0 || whole >= 100 {
        return format!("{whole} {}", UNITS[unit]);
    }
    format!("{whole}.{} {}", rest * 10 / 1024, UNITS[unit])
}

/// Reads a size with a unit: `5GiB`, `1.5 GB`. `GB` is decimal; `G` and `GiB` are binary.
pub fn read_bytes(text: &str) -> Result<u64, String> {
    let has_unit = text.trim_end().ends_with(char::is_alphabetic);
    match ParseOptions::default().short_units(UnitSystem::Iec).parse(text) {
        // The parser saturates on overflow.
        Ok(size) if has_unit && size < ByteSize::MAX => Ok(size.as_u64()),
        _ => Err(format!("invalid size `{text}`; use a value such as `500MiB`, `5GiB` or `1TiB`")),
    }
}

/// How long something takes or took: `340 ms`, `2.1 s`, `3 min`.
pub fn span(ms: u64) -> String {
    match ms {
        0..1_000 => format!("{ms} ms"),
        1_000..10_000 => format!("{}.{} s", ms / 1_000, ms % 1_000 / 100),
        10_000..60_000 => format!("{} s", ms / 1_000),
        60_000..3_600_000 => format!("{} min", ms / 60_000),
        3_600_000..172_800_000 => format!("{} h", ms / 3_600_000),
        _ => format!("{} days", ms / 86_400_000),
    }
}

/// How long ago: `now`, `2 min ago`. What a clock said that ran well ahead is `3 days ahead`.
pub fn ago(now_ms: u64, then_ms: u64) -> String {
    // Changes are stamped up to ten minutes ahead when another device's clock is.
    if let ahead @ 3_600_000.. = then_ms.saturating_sub(now_ms) {
        return format!("{} ahead", span(ahead));
    }
    match now_ms.saturating_sub(then_ms) {
        0..2_000 => "now".to_owned(),
        since => format!("{} ago", span(since)),
    }
}

/// A moment, to the second.
pub fn moment(ms: u64) -> String {
    Timestamp::at_ms(ms / 1_000 * 1_000).to_string()
}

/// Text from elsewhere, safe for a terminal: what would move the cursor or turn the direction of
/// writing is shown as its number.
pub fn clean(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for character in text.chars() {
        if hostile(character) {
            out.extend(character.escape_unicode());
        } else {
            out.push(character);
        }
    }
    out
}

/// Whether a character would move the cursor or turn the direction of writing.
fn hostile(character: char) -> bool {
    crate::is_unseen(character) && !['\n', '\t'].contains(&character)
}

/// JSON text, safe for a terminal and still the same JSON: such characters stand in strings alone.
pub fn clean_json(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for character in text.chars() {
        match hostile(character) {
            true => out += &format!("\\u{:04x}", u32::from(character)),
            false => out.push(character),
        }
    }
    out
}

/// As [`clean`], on one line.
pub fn clean_line(text: &str) -> String {
    clean(text).replace(['\n', '\t'], " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_are_grouped() {
        let shown: Vec<String> = [0, 12, 999, 1_284, 100_000, 1_234_567].map(count).to_vec();
        assert_eq!(shown, ["0", "12", "999", "1 284", "100 000", "1 234 567"]);
        assert_eq!(counted(1, "change", "changes"), "1 change");
        assert_eq!(counted(0, "change", "changes"), "0 changes");
    }

    #[test]
    fn sizes_have_two_or_three_digits() {
        let shown = [0, 1_023, 1_024, 1_258_291, 150 << 20, u64::MAX].map(bytes);
        assert_eq!(shown, ["0 B", "1023 B", "1.0 KiB", "1.1 MiB", "150 MiB", "16777215 TiB"]);
    }

    #[test]
    fn times_are_said_in_the_unit_that_fits() {
        assert_eq!(ago(1_500, 0), "now");
        assert_eq!(ago(0, 99), "now");
        assert_eq!(ago(0, 3 * 86_400_000), "3 days ahead");
        let shown = [340, 2_140, 42_000, 180_000, 90_000_000, 864_000_000].map(span);
        assert_eq!(shown, ["340 ms", "2.1 s", "42 s", "3 min", "25 h", "10 days"]);
    }

    #[test]
    fn sizes_need_a_unit() {
        for (text, size) in [
            ("7b", 7),
            ("500 MB", 500_000_000),
            ("1.5GB", 1_500_000_000),
            ("2k", 2 << 10),
            ("5G", 5 << 30),
            ("5gib", 5 << 30),
            ("1TiB", 1 << 40),
        ] {
            assert_eq!(read_bytes(text), Ok(size), "{text}");
        }
        for wrong in ["", "5", "1.5", "GB", "-1GB", "1,5GB", "5 apples", "99999999TiB"] {
            assert!(read_bytes(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn json_stays_the_same_json() {
        let value = serde_json::json!({"a": "x\u{202e}\u{9b}\u{1b}y\n"});
        let shown = clean_json(&serde_json::to_string_pretty(&value).unwrap());
        assert!(!shown.chars().any(hostile), "{shown:?}");
        assert_eq!(serde_json::from_str::<serde_json::Value>(&shown).unwrap(), value);
    }

    #[test]
    fn text_from_elsewhere_cannot_steer_the_terminal() {
        assert_eq!(clean("a\u{1b}[2Jb\rc"), "a\\u{1b}[2Jb\\u{d}c");
        assert_eq!(clean("x\u{202e}gpj"), "x\\u{202e}gpj");
        assert_eq!(clean_line("two\nlines"), "two lines");
        assert_eq!(clean("Zoë ☁"), "Zoë ☁");
    }
}
