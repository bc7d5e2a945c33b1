//! Makes merged lines valid again. Two devices that replace one line leave two lines, and two that
//! add a labeled entry can choose the same group name.

use std::collections::{BTreeMap, BTreeSet};

use crate::field::Fields;
use crate::line::{Groups, LABEL, Line, find, inner, split_nested, stored, units};
use crate::single::drop_losers;

/// Counters and times of which the greatest counts.
const INCREASING: &str = "SEQUENCE LAST-MODIFIED REV X-MOZ-GENERATION X-MOZ-LASTACK ACKNOWLEDGED \
                          X-MOZ-SNOOZE-TIME COMPLETED PERCENT-COMPLETE";

/// Other properties that may occur only once.
const SINGLE: &str = "VERSION PRODID UID N BDAY KIND GENDER SUMMARY LOCATION STATUS DTSTART DTEND \
                      DUE DURATION RECURRENCE-ID CREATED CLASS PRIORITY TRANSP TRIGGER ACTION";

/// Outside an alarm, these remain from an edit of an alarm that another device removed.
const OF_ALARMS: &str = "TRIGGER ACTION REPEAT ACKNOWLEDGED X-WR-ALARMUID";

/// The components that the stored lines of an event are without.
const WRAPPERS: [&str; 4] = ["VCALENDAR", "VEVENT", "VTODO", "VJOURNAL"];

/// The coordinates of an event's location.
const OF_LOCATION: [&str; 2] = ["GEO", "X-APPLE-STRUCTURED-LOCATION"];

/// Their fields decide how often an entry occurs.
const ENTRIES: &str = "TEL EMAIL URL ADR ATTENDEE ORGANIZER";

/// The lines of a record with each single property once, and with subcomponents last.
pub fn settled(mut lines: Vec<Line>, fields: &Fields) -> Vec<Line> {
    // An app stored a whole file. An event inside an event would break its calendar's file.
    lines.retain(|line| {
        !is_one_of("BEGIN END", line) || !WRAPPERS.contains(&&*line.value.to_ascii_uppercase())
    });
    let (mut own, nested) = split_nested(lines);
    drop_losers(fields, &mut own);
    let has_end = find(&own, "DTEND").is_some();
    own.retain(|line| !(is_one_of(OF_ALARMS, line) || has_end && line.name == "DURATION"));
    // This would close the record early, and break the rest of its file.
    own.retain(|line| line.name != "END");
    separate_groups(&mut own);
    // Two edits of the location each left a copy, and either may be that of the losing one.
    for name in OF_LOCATION.into_iter().filter(|_| fields.contains_key("location")) {
        let mut copies = own.iter().filter(|line| line.name == name);
        if copies.next().is_some_and(|first| copies.any(|it| it.value != first.value)) {
            own.retain(|line| line.name != name);
        }
    }
    let (mut lines, mut seen) = (deduplicated(&own), BTreeSet::new());
    for unit in units(&nested) {
        let unit = match inner(unit) {
            Some(inner) => [&unit[..1], &deduplicated(inner), &unit[unit.len() - 1..]].concat(),
            None => [unit, &[Line::new("END", &*unit[0].value)]].concat(),
        };
        if seen.insert(stored(&unit)) {
            lines.extend(unit);
        }
    }
    lines
}

fn is_one_of(names: &str, line: &Line) -> bool {
    names.split(' ').any(|name| name == line.name)
}

fn deduplicated(lines: &[Line]) -> Vec<Line> {
    // Several rules are valid, unless each came with a start of its own.
    let has_two_starts = lines.iter().filter(|line| line.name == "DTSTART").count() > 1;
    let (mut kept, mut places) = (Vec::<Line>::new(), BTreeMap::<String, usize>::new());
    for unit in units(lines) {
        let line = &unit[0];
        let is_variant = line.parameter("ALTID").or(line.parameter("LANGUAGE")).is_some();
        let increases = is_one_of(INCREASING, line);
        let is_single = is_one_of(SINGLE, line) || has_two_starts && line.name == "RRULE";
        let key = match increases || is_single && !is_variant {
            true => line.name.clone(),
            false => stored(unit),
        };
        match places.get(&key) {
            Some(&at) if increases && rank(line) > rank(&kept[at]) => kept[at] = line.clone(),
            Some(_) if !is_one_of(ENTRIES, line) => {}
            _ => {
                places.insert(key, kept.len());
                kept.extend_from_slice(unit);
            }
        }
    }
    kept
}

/// Orders numbers, and times with or without separators.
fn rank(line: &Line) -> (usize, String) {
    let digits: String = line.value.chars().filter(char::is_ascii_digit).take(14).collect();
    (digits.len(), digits)
}

/// A group with several labels is split after each entry that has its label.
fn separate_groups(lines: &mut [Line]) {
    let mut members = BTreeMap::<String, Vec<usize>>::new();
    for (at, line) in lines.iter().enumerate() {
        line.group.iter().for_each(|group| members.entry(group.clone()).or_default().push(at));
    }
    let mut groups = Groups::of(lines);
    for members in members.into_values() {
        let mut labels = members.iter().filter(|at| lines[**at].name == LABEL).count();
        let mut entries = members.iter().filter(|at| !lines[**at].is_annotation()).count();
        let (mut has_label, mut has_entry, mut renamed) = (false, false, None);
        for at in members {
            let line = &mut lines[at];
            let (is_label, is_entry) = (line.name == LABEL, !line.is_annotation());
            if has_label && has_entry && labels > 0 && entries > 0 && (is_label || is_entry) {
                (has_label, has_entry, renamed) = (false, false, Some(groups.unused()));
            }
            renamed.iter().for_each(|group| line.regroup(group));
            (has_label, has_entry) = (has_label || is_label, has_entry || is_entry);
            (labels, entries) = (labels - usize::from(is_label), entries - usize::from(is_entry));
        }
    }
}
