//! Single properties that have no field, such as `PRIORITY`.
//!
//! Two devices that replace such a line leave two lines, which is no conflict for a text. So an
//! edit also assigns the new value to a field. Concurrent assignments conflict, and the winner
//! selects the line. The lines stay authoritative, because earlier releases edit only those.

use rhizome_schema::{Fields, Value};

use crate::field::{self, Field};
use crate::kind::Kind;
use crate::line::{Line, split_nested, stored};
use crate::revise::lines_of;

/// Each property, and the field with the value of its last edit.
pub const EDITED_FIELDS: [(&str, &str); 6] = [
    ("CLASS", "editedClass"),
    ("COLOR", "editedColor"),
    ("PRIORITY", "editedPriority"),
    ("TRANSP", "editedTransparency"),
    ("ANNIVERSARY", "editedAnniversary"),
    ("GENDER", "editedGender"),
];

/// Removes the lines that lost to a concurrent edit.
pub(crate) fn drop_losers(fields: &field::Fields, own: &mut Vec<Line>) {
    for (property, name) in EDITED_FIELDS {
        let winner = fields.get(name).and_then(Field::as_text);
        if let Some(winner) = winner.filter(|it| own.iter().any(|line| line.is(property, it))) {
            own.retain(|line| line.name != property || line.value == winner);
        }
    }
}

/// Records an edited line in its field, or writes an edited field to its line, as resolving a
/// conflict requires.
pub(crate) fn reconcile(kind: Kind, old: &Fields, next: &mut Fields) {
    if old.is_empty() || !matches!(next.get(kind.lines_field()), Some(Value::Text(_))) {
        return;
    }
    let (before, _) = split_nested(lines_of(kind, old));
    let (mut own, nested) = split_nested(lines_of(kind, next));
    let mut is_rewritten = false;
    for (property, name) in EDITED_FIELDS {
        let (earlier, given) = (values(&before, property), values(&own, property));
        if earlier != given {
            match given[..] {
                [value] => next.insert(name.to_owned(), Value::Text(value.to_owned())),
                _ => next.remove(name),
            };
        } else if let Some(Value::Text(value)) = next.get(name)
            && old.get(name) != next.get(name)
            && !given.contains(&value.as_str())
        {
            own.retain(|line| line.name != property);
            own.push(Line::new(property, value.as_str()));
            is_rewritten = true;
        }
    }
    if is_rewritten {
        next.insert(kind.lines_field().to_owned(), Value::Text(stored(&[own, nested].concat())));
    }
    drop_outdated(kind, next);
}

/// Removes the fields whose value an earlier release took out of the lines.
pub(crate) fn drop_outdated(kind: Kind, fields: &mut Fields) {
    for (property, name) in EDITED_FIELDS {
        if let Some(Value::Text(value)) = fields.get(name)
            && !lines_of(kind, fields).iter().any(|line| line.is(property, value))
        {
            fields.remove(name);
        }
    }
}

fn values<'a>(lines: &'a [Line], property: &str) -> Vec<&'a str> {
    lines.iter().filter(|line| line.name == property).map(|line| line.value.as_str()).collect()
}
