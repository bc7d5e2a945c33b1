//! Number formats that make a number a code, such as a postal code or a phone number.

/// Longer formats are not examined.
const FORMAT_BYTES_MAX: usize = 256;

/// A digit placeholder, `0` or `#`, and the literal text after it.
type Place = (char, String);

/// The whole number `value` as a spreadsheet displays it, if `format` marks it as a code.
pub(super) fn displayed(value: f64, format: &str) -> Option<String> {
    if value < 0.0 || value.fract() != 0.0 || format.len() > FORMAT_BYTES_MAX {
        return None;
    }
    let (prefix, places) = parse(format.split(';').find_map(|it| applicable(it, value))?)?;
    let ((_, suffix), inner) = places.split_last()?;
    let between: String = inner.iter().map(|(_, text)| text.as_str()).collect();
    // Spaces, commas and dots alone also group the digits of amounts, and a suffix is a unit.
    let is_code = inner.first()?.0 == '0' && (suffix.trim().is_empty() || !between.is_empty())
        || between.contains(['-', '(', ')', '/'])
        || prefix.contains(|it: char| it.is_ascii_digit())
        || prefix.contains('+') && !between.is_empty();
    let mut digits = format!("{value:.0}").trim_start_matches('0').to_owned();
    let mut parts = Vec::new();
    for (place, text) in places.iter().rev() {
        let digit = digits.pop().or((*place == '0').then_some('0'));
        parts.push(digit.into_iter().chain(text.chars()).collect::<String>());
    }
    parts.extend([digits, prefix]);
    is_code.then(|| parts.into_iter().rev().collect::<String>().trim().to_owned())
}

/// A section without its leading brackets, unless `value` fails a condition such as `[<=9999]`.
fn applicable(mut section: &str, value: f64) -> Option<&str> {
    while let Some((inside, rest)) = section.strip_prefix('[').and_then(|it| it.split_once(']')) {
        let bound = inside.trim_start_matches(['<', '>', '=']);
        let operator = &inside[..inside.len() - bound.len()];
        if let (false, Ok(bound)) = (operator.is_empty(), bound.parse::<f64>()) {
            let sign = ['<', '=', '>'][usize::from(value >= bound) + usize::from(value > bound)];
            if !operator.contains(sign) {
                return None;
            }
        }
        section = rest;
    }
    Some(section)
}

/// The leading text and the placeholders. `None` for decimals, percentages, dates and the like.
fn parse(section: &str) -> Option<(String, Vec<Place>)> {
    let (mut prefix, mut places) = (String::new(), Vec::<Place>::new());
    let mut characters = section.chars();
    while let Some(character) = characters.next() {
        let text = places.last_mut().map_or(&mut prefix, |place| &mut place.1);
        match character {
            '0' | '#' => places.push((character, String::new())),
            '\\' => text.push(characters.next()?),
            '"' => text.extend(characters.by_ref().take_while(|it| *it != '"')),
            '_' => text.extend(characters.next().map(|_| ' ')),
            ' ' | '-' | '(' | ')' | '+' => text.push(character),
            _ => return None,
        }
    }
    Some((prefix, places))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_displayed_and_amounts_are_not_codes() {
        let phone = r"[<=9999999]###\-####;\(###\)\ ###\-####";
        for (value, format, expected) in [
            (21_341_234.0, r"00000\-0000", "02134-1234"),
            (5_550_100.0, phone, "555-0100"),
            (2_125_550_100.0, phone, "(212) 555-0100"),
            (612_345_678.0, r"0#\ ##\ ##\ ##\ ##", "06 12 34 56 78"),
            (42.0, r#"[$-409]"INV-"0000"#, "INV-0042"),
            (301_234.0, r"\0##\ ####", "030 1234"),
            (1_234_567.0, "00-00", "12345-67"),
        ] {
            assert_eq!(displayed(value, format).as_deref(), Some(expected));
        }
        for format in ["General", "0", "0.00", "#,##0", r"#\ ##0", r#"00" kg""#, "00%", "# ?/?", ""]
        {
            assert_eq!(displayed(1_234.0, format), None, "{format}");
        }
    }
}
