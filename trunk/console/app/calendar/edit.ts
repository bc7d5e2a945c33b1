// Turns edits of events into the fields that the iCalendar export reads.

import { changedFields, textOf, timestamp, withoutBlanks } from '../records/fields.ts';
import type { Fields } from '../types.js';
import { remindersOf } from './reminders.ts';
import { WEEKDAYS, expand, rulePart, withPart } from './rule.ts';
import { listedStarts, repeats, ruleEnd, scheduleOf, timeFields, uidOf } from './schedule.ts';
import { replacedStart } from './schedule.ts';
import type { EventDocument, Schedule } from './schedule.ts';
import { DAY_MS, compact, isoDate, isoTime, parseWall } from './time.ts';
import { startOfDay, withoutProperties } from './time.ts';
import { UTC, toInstant, toWall, zoneNamed } from './zones.ts';

export type EventForm = ReturnType<typeof eventForm>;

const TIME_INPUTS = ['allDay', 'startDate', 'startTime', 'endDate', 'endTime', 'zone'];

/** The form shows times in the event's zone. An empty `zone` means a floating time. */
export function eventForm(fields: Fields, localZone: string) {
  const schedule = scheduleOf(fields);
  const { start = 0, length = 0, allDay = true, isWall = true, rule = '' } = schedule ?? {};
  const stored = textOf(fields.timeZone) || 'UTC';
  // Many calendars export single events in UTC, which is not how their users think of them.
  const zone = allDay || (stored === 'UTC' && !rule) ? localZone : stored;
  const clock = isWall ? UTC : zoneNamed(zone, schedule?.definitions);
  const [from, to] = [toWall(clock, start), toWall(clock, start + length)];
  const lastDay = schedule ? ruleEnd(schedule) - (from - startOfDay(from)) : Infinity;
  return {
    title: textOf(fields.title),
    location: textOf(fields.location),
    description: textOf(fields.description),
    allDay,
    startDate: schedule ? isoDate(from) : '',
    startTime: allDay ? '09:00' : isoTime(from),
    endDate: schedule ? isoDate(allDay ? to - 1 : to) : '',
    endTime: allDay ? '10:00' : isoTime(to),
    zone: isWall && !allDay ? '' : zone,
    rule: withPart(rule, 'UNTIL'),
    until: Number.isFinite(lastDay) ? isoDate(lastDay) : '',
    reminders: remindersOf(fields),
  };
}

/** Moves the start. The end moves along, so that the length stays. */
export function withStart(form: EventForm, startDate: string, startTime: string) {
  const length = parseWall(form.endDate, form.endTime) - parseWall(form.startDate, form.startTime);
  const end = parseWall(startDate, startTime) + length;
  const moved = Number.isNaN(end) ? {} : { endDate: isoDate(end), endTime: isoTime(end) };
  return { startDate, startTime, ...moved };
}

/** The fields that the user changed in `form`, which was opened on `base`. */
export function eventChanges(base: Fields, form: EventForm, localZone: string): Fields {
  const old = eventForm(base, localZone);
  const plain = ({ title, location, description, reminders }: EventForm) => ({
    title,
    location,
    description,
    reminders: [...new Set(reminders)],
  });
  const changes = changedFields(plain(old), plain(form));
  const edited = changedFields(old, form);
  if (![...TIME_INPUTS, 'rule', 'until'].some((name) => name in edited)) return changes;
  Object.assign(changes, times(base, form));
  const [before, after] = [scheduleOf(base), scheduleOf({ ...base, ...changes })];
  if (!after || base.recurrenceId) return changes;
  after.rule = form.rule && withEnd(followStart(form.rule, old, form), form, after);
  changes.recurrence = after.rule;
  const excluded = before ? listedStarts(before, 'EXDATE') : [];
  // Very long lines are stored as an attachment, which must not be overwritten.
  if (before && repeats(after) && typeof (base.icalendar ?? '') === 'string') {
    const lines = excluded.map((at) => exclusion(after, movedStart(at, before, after)));
    const others = withoutProperties(before.lines, 'EXDATE', 'DTSTART', 'DTEND', 'DUE');
    changes.icalendar = startLine(base, after, form.zone) + lines.join('') + others;
  }
  return changes;
}

function times(base: Fields, form: EventForm): Fields {
  const { allDay } = form;
  const [startField, endField] = timeFields(base);
  const zone = allDay ? UTC : zoneNamed(form.zone, textOf(base.vtimezone));
  const read = (date: string, time: string) => {
    const wall = parseWall(date, allDay ? '00:00' : time);
    if (Number.isNaN(wall)) throw new Error('Enter a complete date and time.');
    return toInstant(zone, wall);
  };
  const start = read(form.startDate, form.startTime);
  const end = endField ? read(form.endDate, form.endTime) : start;
  if (end < start) throw new Error('The event ends before it starts.');
  return {
    [startField]: timestamp(start),
    ...(endField && { [endField]: timestamp(allDay ? end + DAY_MS : end) }),
    allDay,
    timeZone: allDay ? '' : form.zone,
    floating: (!allDay && !form.zone) || undefined,
  };
}

/** A rule that names the day of the old start gets that of the new one. */
function followStart(rule: string, old: EventForm, form: EventForm) {
  const [from, to] = [old, form].map(({ startDate }) => new Date(parseWall(startDate)));
  const parts: [string, (date: Date) => string][] = [
    ['BYDAY', (date) => WEEKDAYS[date.getUTCDay()]],
    ['BYDAY', (date) => `${Math.ceil(date.getUTCDate() / 7)}${WEEKDAYS[date.getUTCDay()]}`],
    ['BYMONTHDAY', (date) => String(date.getUTCDate())],
    ['BYMONTH', (date) => String(date.getUTCMonth() + 1)],
  ];
  return parts
    .filter(([name, of]) => old.startDate && rulePart(rule, name) === of(from))
    .reduce((moved, [name, of]) => withPart(moved, name, of(to)), rule);
}

function withEnd(rule: string, { until, startDate }: EventForm, schedule: Schedule) {
  if (!until) return rule;
  if (until < startDate) throw new Error('The event stops repeating before it starts.');
  const last = toInstant(schedule.zone, parseWall(until, '23:59:59'));
  return withPart(withPart(rule, 'COUNT'), 'UNTIL', notation(schedule, last));
}

const notation = ({ allDay, isWall }: Schedule, at: number) =>
  allDay ? compact(at).slice(0, 8) : `${compact(at)}${isWall ? '' : 'Z'}`;

const exclusion = (schedule: Schedule, at: number) =>
  `EXDATE${schedule.allDay ? ';VALUE=DATE' : ''}:${notation(schedule, at)}\n`;

/** The start that the exceptions refer to. If it is outdated, an export moves them again. */
function startLine(base: Fields, schedule: Schedule, zoneName: string) {
  const { allDay, isWall, zone, start } = schedule;
  const name = timeFields(base)[0] === 'due' ? 'DUE' : 'DTSTART';
  return isWall || zone === UTC
    ? `${name}${allDay ? ';VALUE=DATE' : ''}:${notation(schedule, start)}\n`
    : `${name};TZID="${zoneName}":${compact(toWall(zone, start))}\n`;
}

/** Where an occurrence is after its series moved: on the same day if the series still has it. */
function movedStart(at: number, before: Schedule, after: Schedule) {
  const [from, to] = [before, after].map(({ zone, start }) => toWall(zone, start));
  const shifted = toWall(before.zone, at) + to - from;
  const sameDay = shifted - (startOfDay(to) - startOfDay(from));
  const stays =
    (sameDay < to && to - from >= 7 * DAY_MS) ||
    (after.rule && expand(after.rule, to, sameDay, sameDay).length > 0);
  return toInstant(after.zone, stays ? sameDay : shifted);
}

/** The updates that keep separately edited occurrences attached to a series that changes. */
export function followSeries(base: Fields, changes: Fields, edited: EventDocument[]) {
  const [before, after] = [scheduleOf(base), scheduleOf({ ...base, ...changes })];
  return edited.flatMap(({ path, fields }) => {
    const at = before && replacedStart(fields, before);
    if (!before || !after || at === undefined || !('recurrence' in changes)) return [];
    const moved = movedStart(at, before, after);
    if (moved === at) return [];
    return { op: 'update' as const, path, fields: { recurrenceId: timestamp(moved) } };
  });
}

/** The change that removes one occurrence from a series. */
export const withoutOccurrence = (schedule: Schedule, at: number): Fields => ({
  icalendar: exclusion(schedule, at) + schedule.lines,
});

/** The fields of a document that replaces one occurrence. Attachments stay with the series. */
export function detachedOccurrence(event: EventDocument, schedule: Schedule, at: number): Fields {
  const [startField, endField] = timeFields(event.fields);
  return withoutBlanks({
    ...event.fields,
    uid: uidOf(event),
    recurrenceId: timestamp(at),
    [startField]: timestamp(at),
    ...(endField && { [endField]: timestamp(at + schedule.length) }),
    recurrence: undefined,
    attachments: undefined,
    original: undefined,
    davLayout: undefined,
    // A second document for this occurrence would take the series' DAV address.
    href: undefined,
    formerStarts: undefined,
    icalendar: withoutProperties(schedule.lines, 'RRULE', 'RDATE', 'EXDATE'),
  });
}
