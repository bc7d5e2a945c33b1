//! The times at which the alarms of a calendar object go off.

use super::{Range, Schedule, anchor, time_of};
use rhizome_api::calendar::Reminder;
use rhizome_import::Component;

/// The reminders that become due from `start` until before `end`, in seconds since 1970.
/// An alarm's repetitions are ignored, because a notification waits for the user.
pub(in crate::groupware) fn reminders(
    object: &Component,
    zone: Option<&str>,
    [start, end]: [i64; 2],
) -> Vec<Reminder> {
    let mut schedule = Schedule::new(object, None);
    schedule.floating_zone = zone.map(str::to_owned);
    let mut all = Vec::new();
    for event in object.children.iter().filter(|it| is_open(it)) {
        for alarm in event.children.iter().filter(|it| is_for_user(it)) {
            let dismissed = [time_of(alarm, "ACKNOWLEDGED"), time_of(event, "X-MOZ-LASTACK")];
            let dismissed = dismissed.into_iter().flatten().map(|it| schedule.utc(it)).max();
            let range = Range { start: dismissed.map_or(start, |it| start.max(it + 1)), end };
            let times = times(&schedule, alarm, event, range).into_iter();
            all.extend(times.filter(|it| range.contains(it.0)).map(|(due, start)| Reminder {
                uid: text(event, "UID"),
                title: text(event, "SUMMARY"),
                location: text(event, "LOCATION"),
                start_ms: start * 1_000,
                all_day: anchor(event).is_some_and(|it| it.is_date),
                due_ms: due * 1_000,
            }));
        }
    }
    all
}

/// Pairs of an alarm's time and its occurrence's start. Some may be outside `range`.
fn times(
    schedule: &Schedule<'_>,
    alarm: &Component,
    event: &Component,
    range: Range,
) -> Vec<(i64, i64)> {
    let Some(trigger) = alarm.first("TRIGGER") else { return Vec::new() };
    let Some(offset) = trigger.duration_s() else {
        let start = anchor(event).map(|it| schedule.utc(it));
        let times = trigger.times().map(|it| schedule.utc(it));
        return times.map(|due| (due, start.unwrap_or(due))).collect();
    };
    let from_end = trigger.parameter("RELATED").any(|it| it.eq_ignore_ascii_case("END"));
    let near = Range { start: range.start - offset - 1, end: range.end - offset + 1 };
    let all = schedule.occurrences(event, near).unwrap_or_default();
    all.iter().map(|it| (offset + if from_end { it.end } else { it.start }, it.start)).collect()
}

fn is_open(event: &Component) -> bool {
    let status = text(event, "STATUS").to_uppercase();
    !["CANCELLED", "COMPLETED"].contains(&status.as_str()) && event.first("COMPLETED").is_none()
}

/// Apple's placeholder has the action `NONE`, and mail is a server's job.
fn is_for_user(alarm: &Component) -> bool {
    let action = text(alarm, "ACTION").to_uppercase();
    alarm.name == "VALARM" && !["NONE", "EMAIL"].contains(&action.as_str())
}

fn text(component: &Component, name: &str) -> String {
    component.first(name).map(rhizome_import::Property::text).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_import::LocalTime;

    /// The times, in UTC, of the reminders on 28 March 2027, when Berlin's clocks go forward.
    fn due(events: &[(&str, &str)]) -> Vec<String> {
        let event = |(event, alarm): &(&str, &str)| {
            format!("BEGIN:VEVENT UID:a {event} BEGIN:VALARM {alarm} END:VALARM END:VEVENT ")
        };
        let events: String = events.iter().map(event).collect();
        let text = format!("BEGIN:VCALENDAR {events}END:VCALENDAR ").replace(' ', "\r\n");
        let day = LocalTime::parse("20270328", None).unwrap().seconds;
        let object = Component::parse(&text).unwrap();
        let all = reminders(&object, Some("Europe/Berlin"), [day, day + 86_400]);
        let minutes = all.iter().map(|it| (it.due_ms / 1_000 - day) / 60);
        minutes.map(|it| format!("{:02}:{:02}", it / 60, it % 60)).collect()
    }

    const DAILY: &str = "DTSTART;TZID=Europe/Berlin:20200101T090000 DURATION:PT1H RRULE:FREQ=DAILY";
    const BEFORE: &str = "ACTION:DISPLAY TRIGGER:-PT10M";

    #[test]
    fn alarms_follow_series_exceptions_and_zones() {
        assert_eq!(due(&[(DAILY, BEFORE)]), ["06:50"]);
        assert_eq!(due(&[(DAILY, "TRIGGER;RELATED=END:PT0S")]), ["08:00"]);
        assert_eq!(due(&[(DAILY, "TRIGGER;VALUE=DATE-TIME:20270328T120000Z")]), ["12:00"]);
        let moved = "RECURRENCE-ID:20270328T070000Z DTSTART:20270328T150000Z";
        assert_eq!(due(&[(DAILY, BEFORE), (moved, BEFORE)]), ["14:50"]);
        assert_eq!(due(&[("DTSTART;VALUE=DATE:20270329", BEFORE)]), ["21:50"]);
        assert_eq!(due(&[("DTSTART:20270404T100000", "TRIGGER:-P1W")]), ["08:00"]);
    }

    #[test]
    fn cancelled_dismissed_and_invalid_alarms_are_silent() {
        for line in
            ["EXDATE:20270328T070000Z", "STATUS:CANCELLED", "X-MOZ-LASTACK:20270328T065000Z"]
        {
            assert!(due(&[(&format!("{DAILY} {line}"), BEFORE)]).is_empty(), "{line}");
        }
        let dismissed = "TRIGGER:-PT10M ACKNOWLEDGED:20270328T065500Z";
        for alarm in [dismissed, "ACTION:NONE TRIGGER:-PT10M", "TRIGGER:soon", "ACTION:AUDIO"] {
            assert!(due(&[(DAILY, alarm)]).is_empty(), "{alarm}");
        }
    }
}
