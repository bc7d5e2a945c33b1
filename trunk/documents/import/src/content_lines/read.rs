//! Reads content lines from real files. `ical_vcard` parses strict RFC syntax, so line ends,
//! charsets and the conventions of vCard 2.1 are normalized first.

use std::borrow::Cow;
use std::io::Read;

use encoding_rs::Encoding;
use quoted_printable::ParseMode;

use super::{Line, old_card};
use crate::item::{ItemError, LossKind};
use crate::names::cut;
use crate::records::{FILE_BYTES_MAX, Input};
use crate::text::{decode, guess, guess_warning, is_utf_16, unix_lines, within_stream};

/// Line limit of one card or event.
const LINES_MAX: usize = 100_000;

/// Apple's location is not continued beyond this size.
const PLACE_BYTES_MAX: usize = 8 << 10;

/// An iterator over the lines of a file.
#[derive(Default)]
pub(crate) struct Lines {
    bytes: Vec<u8>,
    /// Offset of the next line.
    pub(crate) at: usize,
    stated: Option<&'static Encoding>,
    /// The file's encoding and its warning, once a line has needed a guess.
    guessed: Option<(&'static Encoding, LossKind)>,
    /// Warnings since the caller last took them.
    pub(crate) losses: Vec<LossKind>,
    /// Counts joined components and `X-CUSTOM` labels, which earlier releases misread.
    pub(crate) repairs: usize,
    /// Whether to misread them in the same way.
    is_legacy: bool,
    /// Whether the current card has version 2.1.
    is_2_1: bool,
}

impl Lines {
    pub(crate) fn of(text: &str) -> Self {
        Self { bytes: text.into(), ..Self::default() }
    }

    pub(crate) fn open(file: &Input<'_>) -> Result<Self, ItemError> {
        let mut bytes = file.source.read(&file.path, FILE_BYTES_MAX)?;
        if Encoding::for_bom(&bytes).is_some() || file.encoding.is_some_and(is_utf_16) {
            bytes.clear();
            file.transcoded()?.take(2 * FILE_BYTES_MAX).read_to_end(&mut bytes)?;
        }
        if bytes.iter().take(2).any(|byte| *byte == 0) {
            return Err(ItemError::Binary);
        }
        // Lines can declare their own charset, so the file is not decoded as a whole.
        Ok(Self { bytes, stated: within_stream(file.encoding), ..Self::default() })
    }

    /// What a file's encoding is guessed from: the file, or if that is UTF-8, its quoted-printable
    /// values that are not. One value is too short for a guess.
    pub(crate) fn sample(bytes: &[u8]) -> Cow<'_, [u8]> {
        let Ok(text) = std::str::from_utf8(bytes) else { return Cow::Borrowed(bytes) };
        let mut lines = Self::of(text);
        let quoted = std::iter::from_fn(|| lines.unfold()).filter(|raw| is_quoted_printable(raw));
        let values = quoted.filter_map(|raw| unquote(&raw[Line::colon(&raw)? + 1..]));
        let legacy: Vec<_> = values.filter(|it| std::str::from_utf8(it).is_err()).collect();
        Cow::Owned(legacy.join(&b'\n'))
    }

    /// The lines between the `BEGIN` that was just read and its `END`.
    pub(crate) fn component(&mut self, name: &str) -> Result<Vec<Line>, ItemError> {
        let mut lines = Vec::new();
        while lines.len() < LINES_MAX {
            let at = self.at;
            match self.next() {
                Some(line) if line.is("END", name) => return Ok(lines),
                Some(line) if !interrupts(&line, name) => lines.push(line),
                _ => {
                    self.at = at;
                    break;
                }
            }
        }
        Err(ItemError::invalid(format!("END:{} is missing", cut(name, 40))))
    }

    /// Skips to the line after the next `BEGIN:name`, without parsing the lines before it.
    pub(crate) fn seek(&mut self, name: &str) -> bool {
        let wanted = format!("BEGIN:{name}");
        std::iter::from_fn(|| self.unfold())
            .any(|line| line.trim_ascii().eq_ignore_ascii_case(wanted.as_bytes()))
    }

    /// The next line whose name has one of these prefixes, without parsing the lines before it.
    pub(crate) fn next_of(&mut self, prefixes: &[&str]) -> Option<Line> {
        loop {
            let raw = self.unfold()?;
            if prefixes.iter().any(|prefix| starts_with(raw.trim_ascii(), prefix))
                && let Some(line) = self.parse(&raw)
            {
                return Some(line);
            }
        }
    }

    /// The card at `start` as earlier releases read it, and the offset at which they ended it.
    pub(crate) fn legacy_card(&mut self, start: usize) -> (Option<Vec<Line>>, usize) {
        let saved = (self.at, std::mem::take(&mut self.losses));
        (self.at, self.is_legacy) = (start, true);
        let read = (self.component("VCARD").ok(), self.at);
        ((self.at, self.losses), self.is_legacy) = (saved, false);
        read
    }

    /// Takes the `END:VCARD` of `END:VCARDBEGIN:VCARD`, which results from concatenating files.
    fn joined_end(&mut self) -> Option<Vec<u8>> {
        let rest =
            self.bytes.get(self.at..).filter(|it| !self.is_legacy && starts_with(it, "END:V"))?;
        let begin = (0..rest.len().min(32)).find(|at| starts_with(&rest[*at..], "BEGIN:V"))?;
        let end = rest[..begin].iter().take_while(|byte| byte.is_ascii_graphic()).count();
        let gap = &rest[end..begin];
        if gap.iter().any(u8::is_ascii_graphic) || matches!(gap.last(), Some(b'\r' | b'\n')) {
            return None;
        }
        self.at += begin;
        self.repairs += 1;
        Some(rest[..end].to_vec())
    }

    /// Removes Android's `;X-CUSTOM(CHARSET=UTF-8,ENCODING=QUOTED-PRINTABLE,=42=6F)` from the part
    /// of a line before the colon, and returns its label.
    fn take_custom_label(&mut self, head: &mut String) -> Option<String> {
        let close = head.rfind(')').filter(|_| !self.is_legacy)?;
        let open = head[..close].to_ascii_uppercase().find("X-CUSTOM(")?;
        let start = head[..open].rfind([';', ','])?;
        let (mut rest, mut charset, mut is_encoded) =
            (&head[open + "X-CUSTOM(".len()..close], None, false);
        while let Some((option, after)) = rest.split_once([',', ';']) {
            match option.trim().to_ascii_uppercase().split_once('=') {
                Some(("CHARSET", name)) => charset = Encoding::for_label(name.as_bytes()),
                Some(("ENCODING", name)) => is_encoded = name == "QUOTED-PRINTABLE",
                _ => break,
            }
            rest = after;
        }
        let label = if is_encoded {
            self.text(&unquote(rest.as_bytes())?, charset)?
        } else {
            rest.to_owned()
        };
        head.replace_range(start..=close, "");
        self.repairs += 1;
        Some(label).filter(|label| !label.trim().is_empty())
    }

    /// Joins continuation lines. This works on bytes, because a fold can split a character.
    fn unfold(&mut self) -> Option<Vec<u8>> {
        if let Some(end) = self.joined_end() {
            return Some(end);
        }
        let is_break = |byte: &u8| matches!(byte, b'\r' | b'\n');
        let (mut line, mut is_quoted) = (Vec::new(), None);
        while self.at < self.bytes.len() {
            let rest = &self.bytes[self.at..];
            let end = rest.iter().position(is_break).unwrap_or(rest.len());
            let next = end + rest[end..].iter().take_while(|byte| is_break(byte)).count();
            line.extend_from_slice(&rest[..end]);
            self.at += next;
            if line.ends_with(b"=") && *is_quoted.get_or_insert_with(|| is_quoted_printable(&line))
            {
                line.pop();
                if rest[end..next].iter().filter(|byte| **byte == b'\n').count() > 1 {
                    break;
                }
            } else if matches!(rest.get(next), Some(b' ' | b'\t')) {
                self.at += 1;
            } else if is_unfinished_place(&line) && ends_place(&rest[next..]) {
                line.extend(b"\\n");
            } else if self.is_2_1 && !self.is_legacy && old_card::continues(&line, &rest[next..]) {
                self.repairs += 1;
            } else if !line.is_empty() {
                break;
            }
        }
        // Concatenated files have a byte order mark before each card.
        if line.starts_with("\u{feff}".as_bytes()) {
            line.drain(..3);
        }
        (!line.is_empty() || self.at < self.bytes.len()).then_some(line)
    }

    fn text(&mut self, bytes: &[u8], charset: Option<&'static Encoding>) -> Option<String> {
        if let Ok(text) = std::str::from_utf8(bytes) {
            return Some(text.to_owned());
        }
        let known = charset.filter(|it| *it != encoding_rs::UTF_8).or(self.stated).or(charset);
        let guessed = known.is_none().then(|| self.guess());
        let decoded = decode(bytes, known.or(guessed.as_ref().map(|it| it.0))).ok()?;
        if let Some(loss) = decoded.loss.or(guessed.map(|it| it.1)) {
            self.warn(loss);
        }
        Some(decoded.text.into_owned())
    }

    fn guess(&mut self) -> (&'static Encoding, LossKind) {
        let guessed = self.guessed.get_or_insert_with(|| {
            let sample = Self::sample(&self.bytes);
            let guessed = guess(&sample);
            (guessed, guess_warning(&sample, guessed))
        });
        guessed.clone()
    }

    /// Tracks the version, and escapes the backslashes of vCard 2.1.
    fn with_literal_backslashes(&mut self, name: &str, value: String) -> String {
        if matches!(name, "BEGIN" | "VERSION") {
            self.is_2_1 = value.trim() == "2.1";
        }
        let escaped = (self.is_2_1 && !self.is_legacy).then(|| old_card::escaped(&value)).flatten();
        self.repairs += usize::from(escaped.is_some());
        escaped.unwrap_or(value)
    }

    fn warn(&mut self, loss: LossKind) {
        if self.losses.len() < 100 && !self.losses.contains(&loss) {
            self.losses.push(loss);
        }
    }

    fn parse(&mut self, raw: &[u8]) -> Option<Line> {
        let colon = Line::colon(raw)?;
        let spelled = self.text(raw[..colon].trim_ascii(), None)?;
        let mut head = spelled.clone();
        let label = self.take_custom_label(&mut head);
        let mut line = Line::parse(&format!("{}:", with_parameter_names(&head)))?;
        line.label = label.or_else(|| custom_type(&line, &head));
        let charset =
            line.parameter("CHARSET").and_then(|label| Encoding::for_label(label.as_bytes()));
        let value = match line.parameter("ENCODING") {
            Some("QUOTED-PRINTABLE") => self.text(&unquote(&raw[colon + 1..])?, charset)?,
            _ => self.text(&raw[colon + 1..], charset)?,
        };
        let value = self.with_literal_backslashes(&line.name, value);
        line.value = match line.name.as_str() {
            "BEGIN" | "END" => value.trim().to_uppercase(),
            _ => unix_lines(if is_free_text(&line) { &value } else { value.trim_end_matches(' ') })
                .replace('\n', "\\n")
                .replace(|it: char| it.is_ascii_control() && it != '\t', ""),
        };
        line.parameters.retain(|(name, values)| {
            name != "CHARSET" && (name != "ENCODING" || values.iter().any(|it| it.starts_with('B')))
        });
        match line.name.as_str() {
            "BEGIN" | "END" => line.spelling = None,
            _ => line.spell(&spelled),
        }
        Some(line)
    }
}

impl Iterator for Lines {
    type Item = Line;

    fn next(&mut self) -> Option<Line> {
        loop {
            let raw = self.unfold()?;
            match self.parse(&raw) {
                Some(line) => return Some(line),
                None if self.is_legacy || raw.trim_ascii().is_empty() => {}
                None => {
                    let text = self.text(raw.trim_ascii(), None).unwrap_or_default();
                    let warning = format!("kept the invalid line {:?} as it is", cut(&text, 60));
                    self.warn(LossKind::Assumed(warning));
                    return Some(Line::new("", text));
                }
            }
        }
    }
}

/// Whether `line` cannot be part of the component `name`, whose `END` must then be missing.
fn interrupts(line: &Line, name: &str) -> bool {
    let starts_entry = || ["VEVENT", "VTODO", "VJOURNAL"].iter().any(|it| line.is("BEGIN", it));
    let leaves = || line.is("BEGIN", "VCALENDAR") || line.is("END", "VCALENDAR");
    line.is("BEGIN", name) || name != "VCARD" && (starts_entry() || leaves())
}

/// Whether the line ends within the parameters of Apple's location, which can have raw line breaks.
fn is_unfinished_place(line: &[u8]) -> bool {
    line.len() < PLACE_BYTES_MAX
        && starts_with(line, "X-APPLE-STRUCTURED-LOCATION;")
        && (!line.contains(&b':') || line.iter().filter(|it| **it == b'"').count() % 2 == 1)
        && !line.windows(5).any(|word| word == b":geo:")
}

/// Whether the coordinates follow before the next component starts or ends.
fn ends_place(rest: &[u8]) -> bool {
    let near = String::from_utf8_lossy(&rest[..rest.len().min(PLACE_BYTES_MAX)]);
    let near = near.replace('\r', "").replace("\n ", "");
    near.split_once(":geo:").is_some_and(|(it, _)| !it.contains("END:V") && !it.contains("BEGIN:V"))
}

/// Whether trailing spaces are part of the value, and so cannot make it invalid.
fn is_free_text(line: &Line) -> bool {
    let names = "FN N NOTE TITLE ROLE ORG NICKNAME TEL ADR SUMMARY DESCRIPTION LOCATION COMMENT";
    line.parameter("ENCODING").is_none()
        && (line.name.starts_with("X-") || names.split(' ').any(|name| name == line.name))
}

fn starts_with(bytes: &[u8], prefix: &str) -> bool {
    bytes.get(..prefix.len()).is_some_and(|start| start.eq_ignore_ascii_case(prefix.as_bytes()))
}

/// The label in `TEL;X-Boat` or `TEL;TYPE=X-Boat`, Android's notation for a plain word.
fn custom_type(line: &Line, head: &str) -> Option<String> {
    let is_entry = line.group.is_none() && ["TEL", "EMAIL", "ADR", "URL"].contains(&&*line.name);
    let is_neutral =
        |kind: &str| ["PREF", "INTERNET"].iter().any(|it| kind.eq_ignore_ascii_case(it));
    let mut types = line.values("TYPE").filter(|kind| !is_neutral(kind));
    let only = types.next().filter(|_| is_entry && types.next().is_none())?;
    let label = only.strip_prefix(['X', 'x'])?.strip_prefix('-')?;
    // Types are in upper case, and `head` has the original.
    let at = head.to_ascii_uppercase().rfind(only).map(|at| at + "X-".len());
    let label = at.map_or(label, |at| &head[at..at + label.len()]);
    (!label.is_empty() && !is_neutral(label)).then(|| label.to_owned())
}

/// Decodes quoted-printable text.
fn unquote(bytes: &[u8]) -> Option<Vec<u8>> {
    // The decoder drops bytes outside ASCII, which some phones leave unencoded.
    let encode = |byte: &u8| {
        if byte.is_ascii() { char::from(*byte).to_string() } else { format!("={byte:02X}") }
    };
    quoted_printable::decode(bytes.iter().map(encode).collect::<String>(), ParseMode::Robust).ok()
}

fn is_quoted_printable(line: &[u8]) -> bool {
    let head = line.split(|byte| *byte == b':').next().unwrap_or_default();
    head.windows(16).any(|word| word.eq_ignore_ascii_case(b"QUOTED-PRINTABLE"))
}

/// Rewrites the `TEL;CELL` of vCard 2.1 as `TEL;TYPE=CELL`.
fn with_parameter_names(head: &str) -> String {
    let mut is_quoted = false;
    let mut parts = head.split(|letter| {
        is_quoted ^= letter == '"';
        letter == ';' && !is_quoted
    });
    let mut out = parts.next().unwrap_or_default().replace('_', "-");
    for part in parts.map(str::trim).filter(|part| !part.is_empty()) {
        let name = match part.to_uppercase().as_str() {
            named if named.contains('=') => "",
            "BASE64" | "QUOTED-PRINTABLE" | "8BIT" | "7BIT" => "ENCODING=",
            _ => "TYPE=",
        };
        out += &format!(";{name}{part}");
    }
    out
}
