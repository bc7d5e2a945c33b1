//! Rewrites nonstandard times in the syntax of RFC 5545, so that the stored lines of an event mean
//! the same to every reader, without the calendar that they came from.

use jiff::SignedDuration;
use jiff::civil::DateTime;

use super::header::Header;
use super::notation::{LOCAL, Notation, UTC};
use super::series::{rule_part, set_rule_part};
use super::zone_names::{fixed_offset_s, from_windows};
use super::zones::{Moment, Zones, civil, offset_text};
use crate::content_lines::{Line, find};
use crate::item::LossKind;

pub(super) const TIME_PROPERTIES: [&str; 6] =
    ["DTSTART", "DTEND", "DUE", "RECURRENCE-ID", "EXDATE", "RDATE"];
const UTC_PROPERTIES: [&str; 4] = ["CREATED", "LAST-MODIFIED", "DTSTAMP", "COMPLETED"];

/// Normalizes the times of one component. Returns the definitions of their zones.
pub(super) fn normalize(lines: &mut [Line], header: &Header, losses: &mut Vec<LossKind>) -> Zones {
    losses.extend(super::all_day::repair_dates(lines));
    let mut zones = Zones::default();
    let repeats = find(lines, "RRULE").is_some();
    let start = find(lines, "DTSTART").or(find(lines, "DUE"));
    let default = header.zone.as_deref().filter(|_| start.is_none_or(is_floating));
    for line in lines.iter_mut() {
        let is_time = TIME_PROPERTIES.contains(&line.name.as_str());
        if is_time {
            rejoin_zone(line);
            if default.is_some() && is_floating(line) {
                line.set_parameter("TZID", default);
            }
        }
        resolve_zone(line, header, &mut zones);
        if is_time || UTC_PROPERTIES.contains(&line.name.as_str()) {
            remove_offsets(line, repeats && line.name == "DTSTART", &mut zones);
        }
    }
    let start = find(lines, "DTSTART").or(find(lines, "DUE")).and_then(Moment::parse);
    if let Some(zone) = start.filter(|start| zones.is_disputed(start)).and_then(|it| it.zone) {
        let guess = format!("the file defines {zone:?} differently: the IANA time zone applies");
        losses.push(LossKind::Assumed(guess));
    }
    // The end of a rule must be in UTC if the start has a zone.
    let notation = find(lines, "DTSTART").and_then(|line| Notation::of_line(line, &zones));
    for rule in lines.iter_mut().filter(|line| line.name == "RRULE") {
        let until = rule_part(&rule.value, "UNTIL").and_then(|until| {
            let is_local = default.is_some() && is_floating(&Line::new("", until));
            let local = || notation.as_ref().filter(|_| is_local)?.utc(civil(until)?, &zones);
            with_offset(until).map(|(utc, _)| utc).or_else(local)
        });
        if let Some(until) = until {
            set_rule_part(&mut rule.value, "UNTIL", &until.strftime(UTC).to_string());
        }
    }
    zones
}

fn is_floating(line: &Line) -> bool {
    let first = line.value.split([',', '/']).next().unwrap_or_default();
    let clock = first.split_once(['T', 't']).map(|(_, clock)| clock);
    line.parameter("TZID").is_none() && clock.is_some_and(|it| !it.contains(['Z', 'z', '+', '-']))
}

/// Repairs an unquoted `TZID=(UTC+01:00) Amsterdam, Berlin`, which was cut at a colon or comma.
fn rejoin_zone(line: &mut Line) {
    let Some((_, values)) = line.parameters.iter_mut().find(|(name, _)| name == "TZID") else {
        return;
    };
    let mut id = values.join(",");
    if let Some((rest, value)) = line.value.rsplit_once(':')
        && value.get(..8).and_then(civil).is_some()
    {
        id = format!("{id}:{rest}");
        line.value = value.to_owned();
    }
    *values = vec![id.trim().replace("\\,", ",")];
}

/// Takes the zone's definition from the calendar, or else interprets its name.
fn resolve_zone(line: &mut Line, header: &Header, zones: &mut Zones) {
    let Some(id) = line.parameter("TZID") else { return };
    if let Some(name) = header.zones.custom_name(id) {
        zones.share(&header.zones, name);
        return line.set_parameter("TZID", Some(name));
    }
    zones.share(&header.zones, id);
    if zones.knows(id) {
        return;
    }
    if let Some(offset_s) = fixed_offset_s(id) {
        zones.add_fixed(id, offset_s);
    } else if let Some(name) = from_windows(id) {
        line.set_parameter("TZID", Some(name));
        zones.share(&header.zones, name);
    }
}

/// Converts times such as `20250304T090000+0200` to the line's zone, or to UTC. The start of a
/// series gets a zone with that offset, because in UTC it could fall on another weekday.
fn remove_offsets(line: &mut Line, starts_series: bool, zones: &mut Zones) {
    let times: Option<Vec<_>> = line.value.split(',').map(with_offset).collect();
    let Some(times) = times else { return };
    let mut zone = line.parameter("TZID").filter(|id| zones.knows(id)).map(str::to_owned);
    if let (None, true, [(_, offset_s)]) = (&zone, starts_series, &times[..]) {
        zones.add_fixed(zone.insert(format!("UTC{}", offset_text(*offset_s))), *offset_s);
    }
    let local = |(utc, _): &(DateTime, i64)| {
        Some(zones.local(*utc, zone.as_deref()?)?.strftime(LOCAL).to_string())
    };
    let values: Option<Vec<String>> = times.iter().map(local).collect();
    line.set_parameter("TZID", zone.as_deref().filter(|_| values.is_some()));
    let in_utc = || times.iter().map(|(utc, _)| utc.strftime(UTC).to_string()).collect();
    line.value = values.unwrap_or_else(in_utc).join(",");
}

/// The UTC time and the offset in seconds, if `text` ends with an offset.
fn with_offset(text: &str) -> Option<(DateTime, i64)> {
    let (local, offset) = text.split_at(text.rfind(['+', '-'])?);
    let offset_s = fixed_offset_s(offset).filter(|_| local.contains(['T', 't']))?;
    Some((civil(local)?.checked_sub(SignedDuration::from_secs(offset_s)).ok()?, offset_s))
}
