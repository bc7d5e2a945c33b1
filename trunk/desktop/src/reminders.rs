//! Turns the pod's due calendar reminders into notifications.

use crate::notices::Problems;
use crate::view::{Notice, Page};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use rhizome_api::calendar::Reminder;

/// The IANA name of the user's time zone.
pub fn local_zone() -> Option<String> {
    let chosen = std::env::var("TZ").ok().map(|name| name.trim_start_matches(':').to_owned());
    let chosen = chosen.filter(|name| TimeZone::get(name).is_ok());
    chosen.or_else(|| iana_time_zone::get_timezone().ok())
}

pub fn notices(reminders: &[Reminder], zone: Option<&str>, now_ms: i64) -> Problems {
    let zone = zone.and_then(|name| TimeZone::get(name).ok()).unwrap_or(TimeZone::UTC);
    let notice = |it: &Reminder| {
        let title = if it.title.is_empty() { "Untitled event" } else { &it.title };
        let body = format!("{}\n{}", start(it, &zone, now_ms), it.location);
        let key = format!("{}/{}/{}/{title}", it.uid, it.start_ms, it.due_ms);
        (key, (1, Notice::new(title, body.trim_end(), Page::Calendar)))
    };
    reminders.iter().map(notice).collect()
}

fn start(reminder: &Reminder, zone: &TimeZone, now_ms: i64) -> String {
    let local = |ms| zone.to_datetime(Timestamp::from_millisecond(ms).unwrap_or_default());
    let start = local(reminder.start_ms);
    let day = match (start.date() - local(now_ms).date()).get_days() {
        0 => "Today".to_owned(),
        1 => "Tomorrow".to_owned(),
        _ => start.strftime("%A, %-d %B").to_string(),
    };
    if reminder.all_day { day } else { format!("{day} at {}", start.strftime("%H:%M")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_start_is_in_local_time() {
        let ms = |text: &str| text.parse::<Timestamp>().unwrap().as_millisecond();
        let body = |start, all_day| {
            let reminder = Reminder { start_ms: ms(start), all_day, ..Reminder::default() };
            let all = notices(&[reminder], Some("Europe/Berlin"), ms("2027-01-05T12:00Z"));
            all.into_values().map(|(_, notice)| notice.body).collect::<String>()
        };
        assert_eq!(body("2027-01-05T13:30Z", false), "Today at 14:30");
        assert_eq!(body("2027-01-05T23:00Z", true), "Tomorrow");
        assert_eq!(body("2027-01-08T08:00Z", false), "Friday, 8 January at 09:00");
    }
}
