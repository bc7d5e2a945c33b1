//! Converts a card between vCard 3.0 and 4.0 (RFC 6350, appendix A). Version 3.0 gets Apple's
//! notation for what it lacks. Lines that mean the same in both versions keep their bytes, and so
//! do properties that the other version does not know: readers keep or ignore them.

use crate::content_lines::{Line, escape, folded};

const APPLE: &str = "X-ADDRESSBOOKSERVER-";
const OMIT_YEAR: &str = "X-APPLE-OMIT-YEAR";
const ANNIVERSARY_LABEL: &str = "_$!<Anniversary>!$_";

/// The prefix of a date property whose value version 3.0 cannot express, such as `circa 1800`.
const INEXACT: &str = "X-INEXACT-";

/// A version of vCard.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum VcardVersion {
    /// RFC 2426.
    V3,
    /// RFC 6350.
    V4,
}

/// The card in version `to`, or `None` if it needs no conversion.
#[must_use]
pub fn convert_vcard(card: &str, to: VcardVersion) -> Option<String> {
    let parse = |raw: &str| {
        Line::parse(&raw.replace('\r', "").replace("\n ", "").replace("\n\t", "").replace('\n', ""))
    };
    let raw = raw_lines(card);
    let version = raw.iter().filter_map(|it| parse(it)).find(|line| line.name == "VERSION");
    if version.is_some_and(|line| line.value.trim() == "4.0") == (to == VcardVersion::V4) {
        return None;
    }
    let parsed = Vec::from_iter(raw.iter().map(|it| parse(it)));
    let context = Card::of(&parsed);
    let mut converted = String::with_capacity(card.len());
    for (index, (raw, line)) in raw.iter().zip(&parsed).enumerate() {
        let new = line.clone().map(|line| match to {
            VcardVersion::V3 => context.line_to_3(line, index),
            VcardVersion::V4 => context.line_to_4(line),
        });
        match new.filter(|new| new != line.as_slice()) {
            Some(new) => {
                converted += &folded(&Vec::from_iter(new.iter().map(|it| respelled(it, raw))));
            }
            None => converted += raw,
        }
    }
    Some(converted)
}

/// Spells the group as `raw` does, because some readers compare groups by case.
fn respelled(line: &Line, raw: &str) -> Line {
    let mut new = Line::new(&line.name, line.value.as_str());
    new.group = line.group.as_deref().map(|group| {
        let written = raw.get(..group.len()).filter(|it| is(it, group));
        written.map_or_else(|| group.to_lowercase(), str::to_owned)
    });
    new.parameters.clone_from(&line.parameters);
    new
}

/// Each line with its continuations and its line end.
fn raw_lines(text: &str) -> Vec<&str> {
    let (mut lines, mut start) = (Vec::new(), 0);
    let ends = text.match_indices('\n').map(|(at, _)| at + 1);
    for end in ends.filter(|end| !text[*end..].starts_with([' ', '\t'])).chain([text.len()]) {
        lines.extend((start < end).then(|| &text[start..end]));
        start = end;
    }
    lines
}

/// What the conversion of a line must know about the others.
struct Card {
    has_name: bool,
    has_kind: bool,
    /// A prefix for new groups, with which no existing group starts.
    free_group: String,
    /// The group of the date that Apple labels as the anniversary.
    anniversary: Option<String>,
}

impl Card {
    fn of(parsed: &[Option<Line>]) -> Self {
        let lines = parsed.iter().flatten();
        let has = |name: &str| lines.clone().any(|it| it.name.trim_start_matches(APPLE) == name);
        let numbers = lines.clone().filter_map(|it| it.group.as_ref()?.strip_prefix("ITEM"));
        let digits = numbers.map(str::len).max().unwrap_or(0).min(20);
        let label = lines.clone().find(|it| it.is("X-ABLABEL", ANNIVERSARY_LABEL));
        Self {
            has_name: has("N"),
            has_kind: has("KIND"),
            free_group: format!("ITEM{}", "9".repeat(digits)),
            anniversary: label.filter(|_| !has("ANNIVERSARY")).and_then(|it| it.group.clone()),
        }
    }

    fn line_to_3(&self, mut line: Line, index: usize) -> Vec<Line> {
        let mut more = Vec::new();
        parameters_to_3(&mut line);
        match line.name.clone().as_str() {
            "VERSION" => {
                line.value = "3.0".to_owned();
                more.extend((!self.has_name).then(|| Line::new("N", ";;;;")));
            }
            "KIND" if is(&line.value, "individual") => return Vec::new(),
            "KIND" if is(&line.value, "org") => line = Line::new("X-ABShowAs", "COMPANY"),
            "KIND" | "MEMBER" => line.name.insert_str(0, APPLE),
            "PHOTO" | "LOGO" | "SOUND" | "KEY" => media_to_3(&mut line),
            "BDAY" | "ANNIVERSARY" | "X-ABDATE" => {
                if !date_to_3(&mut line) {
                    line.name.insert_str(0, INEXACT);
                } else if line.name == "ANNIVERSARY" {
                    let mut label = Line::new("X-ABLabel", ANNIVERSARY_LABEL);
                    label.group = Some(format!("{}{index}", self.free_group));
                    (line.name, line.group) = ("X-ABDATE".to_owned(), label.group.clone());
                    more.push(label);
                }
            }
            "TEL" => {
                if let Some(number) = strip_scheme(&line.value, "tel:") {
                    line.value = number.replace(";ext=", " x");
                }
                line.set_parameter("VALUE", None);
            }
            "GEO" => {
                if let Some(place) = strip_scheme(&line.text(), "geo:") {
                    line.value = Vec::from_iter(place.split([',', ';']).take(2)).join(";");
                    line.set_parameter("VALUE", None);
                }
            }
            "TZ" if !line.value.starts_with(['+', '-']) => line.set_parameter("VALUE", ["text"]),
            "ADR" if line.parameter("LABEL").is_some() => {
                let text = Vec::from_iter(line.values("LABEL")).join(",").replace("\\n", "\n");
                let mut label = Line::new("LABEL", escape(&text));
                label.set_parameter("TYPE", line.values("TYPE"));
                line.set_parameter("LABEL", None);
                more.push(label);
            }
            _ => {}
        }
        more.insert(0, line);
        more
    }

    fn line_to_4(&self, mut line: Line) -> Vec<Line> {
        parameters_to_4(&mut line);
        let is_anniversary = line.group.is_some() && line.group == self.anniversary;
        match line.name.clone().trim_start_matches(APPLE) {
            "VERSION" => line.value = "4.0".to_owned(),
            "X-ABSHOWAS" if is(&line.value, "COMPANY") && !self.has_kind => {
                line = Line::new("KIND", "org");
            }
            name @ ("KIND" | "MEMBER") => line.name = name.to_owned(),
            "PHOTO" | "LOGO" | "SOUND" | "KEY" => media_to_4(&mut line),
            "X-ABLABEL" if is_anniversary => return Vec::new(),
            "X-ABDATE" if is_anniversary => {
                (line.name, line.group) = ("ANNIVERSARY".to_owned(), None);
                date_to_4(&mut line);
            }
            "BDAY" | "ANNIVERSARY" => date_to_4(&mut line),
            "GEO" if line.value.contains(';') && !line.value.contains(':') => {
                line.value = format!("geo:{}", line.text().replace(';', ","));
            }
            name => line.name = name.strip_prefix(INEXACT).unwrap_or(&line.name).to_owned(),
        }
        vec![line]
    }
}

fn parameters_to_3(line: &mut Line) {
    let is_preferred = line.parameter("PREF") == Some("1");
    if is_preferred || line.values("TYPE").any(|it| it.contains(',')) {
        let types = line.values("TYPE").flat_map(|it| it.split(','));
        let types = Vec::from_iter(types.chain(is_preferred.then_some("pref")).map(str::to_owned));
        line.set_parameter("TYPE", types.iter().map(String::as_str));
    }
    line.parameters.retain(|(name, _)| !["PREF", "PID", "ALTID"].contains(&name.as_str()));
}

fn parameters_to_4(line: &mut Line) {
    if line.values("TYPE").any(|it| is(it, "pref")) {
        let types = Vec::from_iter(line.values("TYPE").map(str::to_owned));
        line.set_parameter("TYPE", types.iter().map(String::as_str).filter(|it| !is(it, "pref")));
        line.set_parameter("PREF", ["1"]);
    }
    line.set_parameter("CHARSET", None);
}

fn media_to_3(line: &mut Line) {
    let uri = line.text();
    let data = strip_scheme(&uri, "data:").and_then(|it| it.split_once(','));
    let data = data.filter(|(head, _)| head.to_ascii_lowercase().ends_with(";base64"));
    let media_type = data.map(|(head, _)| head).or(line.parameter("MEDIATYPE"));
    let format = media_type.and_then(|it| it.split(['/', ';']).nth(1)).map(str::to_uppercase);
    if let Some((_, content)) = data {
        line.value = content.to_owned();
        line.set_parameter("VALUE", None);
        line.set_parameter("ENCODING", ["b"]);
    } else if line.parameter("ENCODING").is_none() && line.parameter("VALUE").is_none() {
        line.set_parameter("VALUE", ["uri"]);
    }
    line.set_parameter("MEDIATYPE", None);
    if let Some(format) = format.filter(|it| it != "BASE64") {
        line.set_parameter("TYPE", [format.as_str()]);
    }
}

fn media_to_4(line: &mut Line) {
    if !line.parameter("ENCODING").is_some_and(|it| is(it, "b") || is(it, "base64")) {
        return;
    }
    let (family, usual) = match line.name.as_str() {
        "SOUND" => ("audio", "basic"),
        "KEY" => ("application", "octet-stream"),
        _ => ("image", "jpeg"),
    };
    let format = line.parameter("TYPE").and_then(|it| it.rsplit('/').next()).unwrap_or(usual);
    let content = line.value.replace([' ', '\t'], "");
    line.value = format!("data:{family}/{};base64,{content}", format.to_lowercase());
    line.parameters.retain(|(name, _)| !["ENCODING", "TYPE", "VALUE"].contains(&name.as_str()));
}

/// Returns false if the value has no month and day.
fn date_to_3(line: &mut Line) -> bool {
    let value = line.value.trim().to_owned();
    let (date, time) = value.split_at(value.find('T').unwrap_or(value.len()));
    let digits = date.replace('-', "");
    if !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return false;
    }
    line.value = match digits.len() {
        8 => format!("{}-{}-{}{time}", &digits[..4], &digits[4..6], &digits[6..]),
        4 if date.starts_with("--") => {
            line.set_parameter(OMIT_YEAR, ["1604"]);
            format!("1604-{}-{}", &digits[..2], &digits[2..])
        }
        _ => return false,
    };
    line.set_parameter("VALUE", None);
    true
}

fn date_to_4(line: &mut Line) {
    let value = line.value.trim().to_owned();
    let (date, time) = value.split_at(value.find('T').unwrap_or(value.len()));
    let digits = date.replace('-', "");
    if !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return;
    }
    let omitted = line.parameter(OMIT_YEAR).unwrap_or("1604");
    line.value = match digits.len() {
        8 if digits[..4] == *omitted => format!("--{}", &digits[4..]),
        8 => digits + &time.replace(':', ""),
        4 if date.starts_with("--") => format!("--{digits}"),
        _ => return,
    };
    line.parameters.retain(|(name, _)| name != OMIT_YEAR && name != "VALUE");
}

fn strip_scheme<'a>(uri: &'a str, scheme: &str) -> Option<&'a str> {
    uri.split_at_checked(scheme.len()).filter(|(start, _)| is(start, scheme)).map(|it| it.1)
}

fn is(text: &str, word: &str) -> bool {
    text.trim().eq_ignore_ascii_case(word)
}

#[cfg(test)]
mod tests {
    use super::VcardVersion::{V3, V4};
    use super::*;

    fn card(version: &str, lines: &str) -> String {
        format!("BEGIN:VCARD|VERSION:{version}|N:;Kim;;;|x-Odd;a=B:kept|{lines}|END:VCARD|")
            .replace('|', "\r\n")
    }

    #[test]
    fn photos_groups_and_dates_convert_in_both_directions() {
        for (new, old) in [
            ("PHOTO:data:image/png;base64,AAEC", "PHOTO;ENCODING=b;TYPE=PNG:AAEC"),
            ("KIND:group", "X-ADDRESSBOOKSERVER-KIND:group"),
            ("MEMBER:urn:uuid:1", "X-ADDRESSBOOKSERVER-MEMBER:urn:uuid:1"),
            ("KIND:org", "X-ABShowAs:COMPANY"),
            ("BDAY:--0423", "BDAY;X-APPLE-OMIT-YEAR=1604:1604-04-23"),
            ("BDAY:19850412", "BDAY:1985-04-12"),
            ("BDAY;VALUE=TEXT:circa 1800", "X-INEXACT-BDAY;VALUE=TEXT:circa 1800"),
            (
                "ANNIVERSARY:20090808",
                "item4.X-ABDATE:2009-08-08|item4.X-ABLabel:_$!<Anniversary>!$_",
            ),
            ("EMAIL;TYPE=WORK;PREF=1:a@b", "EMAIL;TYPE=WORK,pref:a@b"),
            ("GEO:geo:1.5,2", "GEO:1.5;2"),
            ("GENDER:F|no colon", "GENDER:F|no colon"),
        ] {
            let (new, old) = (card("4.0", new), card("3.0", old));
            assert_eq!(convert_vcard(&new, V3).as_ref(), Some(&old));
            assert_eq!(convert_vcard(&old, V4).as_ref(), Some(&new));
            assert_eq!((convert_vcard(&new, V4), convert_vcard(&old, V3)), (None, None));
        }
    }

    #[test]
    fn version_3_gets_plain_numbers_labels_and_a_name() {
        for (new, old) in [
            ("TEL;VALUE=uri;TYPE=\"WORK,VOICE\":tel:+1-555;ext=2", "TEL;TYPE=WORK,VOICE:+1-555 x2"),
            ("PHOTO;MEDIATYPE=image/gif:https://x/a", "PHOTO;VALUE=uri;TYPE=GIF:https://x/a"),
            ("PHOTO:data:image/png\\;base64\\,AA|\tEC", "PHOTO;ENCODING=b;TYPE=PNG:AAEC"),
            ("ADR;LABEL=\"A^nB\":;;A;B;;;", "ADR:;;A;B;;;|LABEL:A\\nB"),
        ] {
            assert_eq!(convert_vcard(&card("4.0", new), V3), Some(card("3.0", old)));
        }
        let nameless = convert_vcard("BEGIN:VCARD\nVERSION:4.0\nFN:東京\nEND:VCARD", V3).unwrap();
        assert_eq!(nameless, "BEGIN:VCARD\nVERSION:3.0\r\nN:;;;;\r\nFN:東京\nEND:VCARD");
    }
}
