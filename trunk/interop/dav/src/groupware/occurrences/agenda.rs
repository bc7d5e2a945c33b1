//! The occurrences of stored events, for callers other than CalDAV.

use super::{DAY_S, Range, Schedule};
use crate::groupware::resource::{Document, Resource};
use crate::groupware::target::Kind;
use rhizome_import::{Component, LocalTime};
use rhizome_schema::{DocPath, Fields};
use std::sync::Arc;

/// One occurrence. Times are seconds since 1970.
#[derive(Clone, Debug)]
pub struct AgendaEntry {
    /// The series, or the document of a separately edited occurrence.
    pub path: DocPath,
    /// Its start in UTC.
    pub start: i64,
    /// Its exclusive end in UTC.
    pub end: i64,
    /// Its start as documents store it: dates and floating times are local.
    pub stored_start: i64,
    /// Whether a rule or a list of dates produced it.
    pub repeats: bool,
}

/// The occurrences of one resource that overlap `range`, as CalDAV expands them. Dates and
/// floating times are in the IANA zone `zone`. `None` if a rule is invalid or yields too many.
#[must_use]
pub fn agenda(
    uid: &str,
    documents: Vec<(DocPath, Arc<Fields>)>,
    range: std::ops::Range<i64>,
    zone: &str,
) -> Option<Vec<AgendaEntry>> {
    let documents = documents.into_iter().map(|(path, fields)| Document { path, fields });
    let mut resource = Resource::new(Kind::Events, uid, documents.collect());
    if resource.documents.len() > 1 {
        // The text must have one component per document.
        let alone = |it: &Document| Resource::new(Kind::Events, uid, vec![it.clone()]);
        resource.documents.retain(|it| alone(it).outline().is_some());
    }
    let object = Component::parse(&resource.outline()?)?;
    let mut schedule = Schedule::new(&object, None);
    schedule.floating_zone = Some(zone.to_owned());
    let components = object.children.iter().filter(|it| it.name != "VTIMEZONE");
    let mut entries = Vec::new();
    for (component, document) in components.zip(&resource.documents) {
        for it in schedule.occurrences(component, Range { start: range.start, end: range.end })? {
            let mut end = it.end;
            if it.local.is_date {
                // A day has 23 or 25 hours when the clocks change.
                let seconds = it.local.seconds + (it.end - it.start + DAY_S / 2) / DAY_S * DAY_S;
                end = schedule.utc(LocalTime { seconds, ..it.local });
            }
            if end > range.start || it.start >= range.start {
                entries.push(AgendaEntry {
                    path: document.path.clone(),
                    start: it.start,
                    end,
                    stored_start: it.local.zone.map_or(it.local.seconds, |_| it.start),
                    repeats: super::is_series(component),
                });
            }
        }
    }
    Some(entries)
}
