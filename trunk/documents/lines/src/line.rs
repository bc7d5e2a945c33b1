//! One property of a vCard or an iCalendar component.

use std::collections::BTreeSet;

use ical_vcard::Contentline;

/// Apple and Google put a custom label on a second line of the same group.
pub(crate) const LABEL: &str = "X-ABLABEL";

/// A property. Names are upper case, and the value is still escaped.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Line {
    /// The prefix that ties related lines together, such as `ITEM1`.
    pub group: Option<String>,
    /// The property name.
    pub name: String,
    /// Each parameter with its values.
    pub parameters: Vec<(String, Vec<String>)>,
    /// The text after the colon.
    pub value: String,
    /// A label in Android's notation, until [`add_labels`] gives it a line.
    pub label: Option<String>,
    /// The part before the colon in standard form and as its source spelled it, if they differ.
    pub spelling: Option<(String, String)>,
}

impl Line {
    /// A line without parameters.
    pub fn new(name: &str, value: impl Into<String>) -> Self {
        Self { name: name.to_owned(), value: value.into(), ..Self::default() }
    }

    /// Appends a parameter.
    pub fn with(mut self, parameter: &str, value: &str) -> Self {
        self.parameters.push((parameter.to_owned(), vec![value.to_owned()]));
        self
    }

    /// Replaces a parameter in place, or removes it if there are no values.
    pub fn set_parameter<'a>(&mut self, name: &str, values: impl IntoIterator<Item = &'a str>) {
        let values: Vec<String> = values.into_iter().map(str::to_owned).collect();
        let at = self.parameters.iter().take_while(|it| it.0 != name).count();
        self.parameters.retain(|it| it.0 != name);
        if !values.is_empty() {
            self.parameters.insert(at, (name.to_owned(), values));
        }
    }

    /// Parses an unfolded line. It tolerates stray quotes in parameters, and `_` in the name.
    pub fn parse(text: &str) -> Option<Self> {
        let colon = Self::colon(text.as_bytes())?;
        let (head, value) = (&text[..colon], &text[colon + 1..]);
        let strict = |head: &str| format!("{head}:").parse::<Contentline>().ok();
        let parsed = strict(head).or_else(|| strict(&repaired(head)?))?;
        let parameters = parsed.params().iter().map(|it| {
            let name = it.name().to_uppercase();
            let mut values: Vec<String> =
                it.values().iter().map(|value| value.as_str().to_owned()).collect();
            if ["TYPE", "ENCODING", "VALUE"].contains(&name.as_str()) {
                values.iter_mut().for_each(|value| value.make_ascii_uppercase());
            }
            (name, values)
        });
        let mut line = Self {
            group: parsed.group().map(str::to_uppercase),
            parameters: parameters.collect(),
            ..Self::new(&parsed.name().to_uppercase(), value)
        };
        let standard = line.standard_head();
        line.spelling = (standard != head).then(|| (standard, head.to_owned()));
        Some(line)
    }

    /// Like [`Self::parse`], but an unreadable line becomes the value of a line without a name.
    pub fn read(text: &str) -> Self {
        Self::parse(text).unwrap_or_else(|| Self::new("", text.trim_start()))
    }

    /// The offset of the colon before the value of an unfolded line.
    pub fn colon(bytes: &[u8]) -> Option<usize> {
        let mut is_quoted = false;
        let unquoted = bytes.iter().position(|byte| {
            is_quoted ^= *byte == b'"';
            *byte == b':' && !is_quoted
        });
        unquoted.or_else(|| bytes.iter().position(|byte| *byte == b':'))
    }

    /// Writes the part before the colon as `head` from now on, if that means the same.
    pub fn spell(&mut self, head: &str) {
        let standard = self.standard_head();
        let means_same = |it: Self| it.standard_head() == standard;
        let differs = standard != head && Self::parse(&format!("{head}:")).is_some_and(means_same);
        self.spelling = differs.then(|| (standard, head.to_owned()));
    }

    /// The unfolded line. Control characters are dropped, so that no value can start another line.
    pub fn written(&self) -> String {
        let colon = if self.name.is_empty() { "" } else { ":" };
        let text = format!("{}{colon}{}", self.head(), self.value);
        text.replace(|it: char| it.is_ascii_control() && it != '\t', "")
    }

    /// The part before the colon, as its source spelled it unless it was edited since.
    pub(crate) fn head(&self) -> String {
        let standard = self.standard_head();
        self.spelling.as_ref().filter(|it| it.0 == standard).map_or(standard, |it| it.1.clone())
    }

    /// The writer of `ical_vcard` is not used because it leaves commas in parameters unquoted.
    pub(crate) fn standard_head(&self) -> String {
        let parameter = |value: &String| {
            // The escapes of RFC 6868.
            let value = value.replace('^', "^^").replace('\n', "^n").replace('"', "^'");
            if value.contains([',', ';', ':']) { format!("\"{value}\"") } else { value }
        };
        let mut head = self
            .group
            .as_ref()
            .map_or_else(|| self.name.clone(), |group| format!("{group}.{}", self.name));
        for (name, values) in &self.parameters {
            head +=
                &format!(";{name}={}", values.iter().map(parameter).collect::<Vec<_>>().join(","));
        }
        head
    }

    /// Moves a grouped line to another group, and keeps the spelling of the rest.
    pub(crate) fn regroup(&mut self, group: &str) {
        let head = self.head();
        self.group = Some(group.to_owned());
        self.spell(&format!("{group}.{}", head.split_once('.').map_or("", |it| it.1)));
    }

    /// Whether the line only describes another line of its group.
    pub(crate) fn is_annotation(&self) -> bool {
        self.name == LABEL || self.name == "X-ABADR" || self.name.starts_with("X-APPLE-SUB")
    }

    /// Whether the line has this name and value.
    pub fn is(&self, name: &str, value: &str) -> bool {
        self.name == name && self.value == value
    }

    /// All values of a parameter.
    pub fn values<'a>(&'a self, parameter: &'a str) -> impl Iterator<Item = &'a str> {
        self.parameters
            .iter()
            .filter(move |(name, _)| name == parameter)
            .flat_map(|(_, values)| values)
            .map(String::as_str)
    }

    /// The first value of a parameter.
    pub fn parameter<'a>(&'a self, name: &'a str) -> Option<&'a str> {
        self.values(name).next()
    }

    /// The unescaped value.
    pub fn text(&self) -> String {
        self.split(None).concat()
    }

    /// The unescaped parts between unescaped separators.
    pub fn split(&self, separator: Option<char>) -> Vec<String> {
        let (mut parts, mut part, mut letters) =
            (Vec::new(), String::new(), self.value.chars().peekable());
        while let Some(letter) = letters.next() {
            match letters.next_if(|next| letter == '\\' && "nN\\,;:\"".contains(*next)) {
                Some('n' | 'N') => part.push('\n'),
                Some(escaped) => part.push(escaped),
                None if Some(letter) == separator => parts.push(std::mem::take(&mut part)),
                None => part.push(letter),
            }
        }
        parts.push(part);
        parts
    }
}

/// `head` in strict syntax: each parameter value with a stray quote is escaped as a whole.
fn repaired(head: &str) -> Option<String> {
    let (is_balanced, mut is_quoted) = (head.matches('"').count().is_multiple_of(2), false);
    let mut parts = head.split(|letter| {
        is_quoted ^= letter == '"' && is_balanced;
        letter == ';' && !is_quoted
    });
    let mut out = parts.next()?.replace('_', "-");
    for part in parts {
        let (name, value) = part.split_once('=')?;
        let inner = value.strip_prefix('"').and_then(|it| it.strip_suffix('"')).unwrap_or(value);
        let escaped = format!("\"{}\"", inner.replace("\\\"", "\"").replace('"', "^'"));
        let value = if inner.contains('"') { &escaped } else { value };
        out += &format!(";{}={value}", name.replace('_', "-"));
    }
    Some(out)
}

/// Hands out unused group names.
pub(crate) struct Groups {
    used: BTreeSet<String>,
    last: usize,
}

impl Groups {
    pub(crate) fn of(lines: &[Line]) -> Self {
        Self { used: lines.iter().filter_map(|line| line.group.clone()).collect(), last: 0 }
    }

    pub(crate) fn unused(&mut self) -> String {
        loop {
            self.last += 1;
            let name = format!("ITEM{}", self.last);
            if !self.used.contains(&name) {
                return name;
            }
        }
    }

    /// The line that labels `line`, which gets a group if it has none.
    pub(crate) fn label(&mut self, line: &mut Line, label: &str) -> Line {
        line.group.get_or_insert_with(|| self.unused());
        Line { group: line.group.clone(), ..Line::new(LABEL, escape(label)) }
    }
}

/// Rewrites Android's custom labels in the notation that other address books read.
pub fn add_labels(lines: &mut Vec<Line>) {
    let mut groups = Groups::of(lines);
    for mut line in std::mem::take(lines) {
        let label = line.label.take().map(|label| groups.label(&mut line, &label));
        lines.extend([line].into_iter().chain(label));
    }
}

/// Escapes text for use as a value.
pub fn escape(text: &str) -> String {
    text.replace('\\', "\\\\").replace(';', "\\;").replace(',', "\\,").replace('\n', "\\n")
}

/// The first line of a property.
pub fn find<'a>(lines: &'a [Line], name: &str) -> Option<&'a Line> {
    lines.iter().find(|line| line.name == name)
}

/// Separates a component's own properties from the lines of its subcomponents.
pub fn split_nested(lines: Vec<Line>) -> (Vec<Line>, Vec<Line>) {
    let mut depth = 0_usize;
    lines.into_iter().partition(|line| {
        depth += usize::from(line.name == "BEGIN");
        let is_own = depth == 0;
        depth = depth.saturating_sub(usize::from(line.name == "END"));
        is_own
    })
}

/// Unfolded lines, as a document stores them.
pub fn stored(lines: &[Line]) -> String {
    lines.iter().map(|line| line.written() + "\n").collect()
}

/// The inverse of [`stored`].
pub fn parsed(text: &str) -> Vec<Line> {
    text.lines().filter(|line| !line.trim().is_empty()).map(Line::read).collect()
}

/// Like [`stored`], in standard spelling and without trailing spaces.
pub fn standardized(lines: &[Line]) -> String {
    let standard = |line: &Line| Line { spelling: None, ..line.clone() }.written();
    lines.iter().map(|line| standard(line).trim_end_matches(' ').to_owned() + "\n").collect()
}

/// Each own property as one line, and each subcomponent as the lines from `BEGIN` to `END`.
pub(crate) fn units(lines: &[Line]) -> Vec<&[Line]> {
    let mut depth = 0_usize;
    let ends_unit = |line: &Line| {
        depth += usize::from(line.name == "BEGIN");
        depth = depth.saturating_sub(usize::from(line.name == "END"));
        depth == 0
    };
    lines.split_inclusive(ends_unit).collect()
}

/// The lines between `BEGIN` and `END`, if the unit is a complete subcomponent.
pub(crate) fn inner(unit: &[Line]) -> Option<&[Line]> {
    let [begin, inner @ .., end] = unit else { return None };
    (begin.name == "BEGIN" && end.name == "END").then_some(inner)
}
