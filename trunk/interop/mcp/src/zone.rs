//! The user's time zone.

use jiff::tz::TimeZone;

/// The IANA name of this computer's zone, or `UTC` if it has none.
pub(crate) fn local() -> String {
    let variable = std::env::var("TZ").ok().map(|it| it.trim_start_matches(':').to_owned());
    let names = variable.into_iter().chain(iana_time_zone::get_timezone().ok());
    let mut known = names.filter(|name| TimeZone::get(name).is_ok());
    known.next().filter(|name| name != "Etc/UTC").unwrap_or_else(|| "UTC".to_owned())
}
