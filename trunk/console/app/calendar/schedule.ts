// When events occur.
//
// All-day and floating events store wall times, which are the same for every viewer. Other events
// store instants, and repeat by the clock of their own zone.

import { listOf, textOf, timeOf } from '../records/fields.ts';
import { groupBy } from '../records/text.ts';
import type { Fields } from '../types.js';
import { reattach } from './reattach.ts';
import { expand, rulePart } from './rule.ts';
import { DAY_MS, parseCompact, properties, startOfDay } from './time.ts';
import { UTC, type Zone, toInstant, toWall, zoneNamed } from './zones.ts';

export interface EventDocument {
  id: string;
  path: string;
  fields: Fields;
  calendar?: { key: string };
}

export interface Occurrence<E> {
  event: E;
  /** The start, in the form that the event stores. */
  at: number;
  /** The viewer's wall times. `to` is exclusive. */
  from: number;
  to: number;
  allDay: boolean;
}

export type Schedule = NonNullable<ReturnType<typeof scheduleOf>>;

/** An hourly event stays below this in a month view. */
const OCCURRENCES_MAX = 1200;

export const eventTitle = (fields: Fields) => textOf(fields.title) || 'Untitled';

export const isOver = (fields: Fields) => /^(cancelled|completed)$/i.test(textOf(fields.status));

/** The names of the fields for the start and, if this kind of entry has one, the end. */
export function timeFields({ type, start }: Fields): [string, string?] {
  if (type === 'task') return start ? ['start', 'due'] : ['due'];
  return type === 'journal' ? ['start'] : ['start', 'end'];
}

/** `undefined` for an entry without a date. */
export function scheduleOf(fields: Fields) {
  const [start, end] = timeFields(fields).map((name = '') => timeOf(fields[name]));
  if (start === undefined) return undefined;
  const allDay = fields.allDay === true;
  const isWall = allDay || fields.floating === true;
  const definitions = textOf(fields.vtimezone);
  return {
    start,
    length: Math.max((end ?? start) - start, allDay ? DAY_MS : 0),
    allDay,
    isWall,
    zone: isWall ? UTC : zoneNamed(textOf(fields.timeZone), definitions),
    rule: fields.recurrenceId ? '' : textOf(fields.recurrence).toUpperCase(),
    lines: textOf(fields.icalendar),
    definitions,
    formerStarts: listOf(fields.formerStarts).flatMap((it) => timeOf(it) ?? []),
  };
}

export const repeats = (schedule?: Schedule) =>
  Boolean(schedule && (schedule.rule || /^RDATE[;:]/im.test(schedule.lines)));

/** Exchange names a day by its midnight in the organizer's zone. In UTC, the nearest one counts. */
const namedDay = (time: number, isUtc: boolean) => startOfDay(isUtc ? time + DAY_MS / 2 - 1 : time);

/** The start of a timed series on one day of its own zone. */
function startOn({ zone, start }: Schedule, day: number) {
  const wall = toWall(zone, start);
  return toInstant(zone, day + wall - startOfDay(wall));
}

/** The starts that the event lists in `EXDATE` or `RDATE`. */
export function listedStarts(schedule: Schedule, name: string): number[] {
  const read = (text: string, zone?: string) => {
    const time = parseCompact(text);
    if (Number.isNaN(time)) return [];
    if (schedule.allDay) return namedDay(time, text.includes('Z'));
    if (!text.includes('T')) return startOn(schedule, time);
    if (schedule.isWall || text.includes('Z')) return time;
    return toInstant(zone ? zoneNamed(zone, schedule.definitions) : schedule.zone, time);
  };
  const all = properties(schedule.lines, name).flatMap(({ value, zone }) =>
    value.split(',').flatMap((text) => read(text, zone)),
  );
  return name === 'EXDATE' ? all.map((at) => attached(schedule, at)) : all;
}

function attached(schedule: Schedule, at: number) {
  const { rule, zone, start, formerStarts } = schedule;
  if (!rule || formerStarts.length === 0 || at === start) return at;
  if (listedStarts(schedule, 'RDATE').includes(at)) return at;
  const wall = (instant: number) => toWall(zone, instant);
  const found = reattach(rule, wall(start), formerStarts.map(wall), wall(at));
  return found === wall(at) ? at : toInstant(zone, found);
}

/** The last wall time at which the rule may start an occurrence. */
export function ruleEnd({ rule, zone }: Schedule) {
  const text = rulePart(rule, 'UNTIL') ?? '';
  const time = parseCompact(text);
  if (Number.isNaN(time)) return Infinity;
  if (!text.includes('T')) return time + DAY_MS - 1;
  return text.endsWith('Z') ? toWall(zone, time) : time;
}

/** The export uses the document id if there is no UID. */
export const uidOf = ({ id, fields }: EventDocument) => textOf(fields.uid) || id;

const seriesKey = (event: EventDocument) => [event.calendar?.key, uidOf(event)].join('\n');

/** The start of the occurrence that an edited one replaces. An all-day series goes by the date. */
export function replacedStart(fields: Fields, series: Schedule) {
  const at = timeOf(fields.recurrenceId);
  return at === undefined ? undefined : attached(series, namedStart(fields, series, at));
}

function namedStart(fields: Fields, series: Schedule, at: number) {
  // Only the line has the local date, but it is outdated once the series has moved.
  const { value = '' } = properties(textOf(fields.icalendar), 'RECURRENCE-ID')[0] ?? {};
  const local = parseCompact(value);
  if (!series.allDay) return local === at && !value.includes('T') ? startOn(series, at) : at;
  const isCurrent = Math.abs(local - at) < DAY_MS && at !== startOfDay(at);
  return isCurrent ? namedDay(local, value.includes('Z')) : namedDay(at, true);
}

/** The repeating event that `event` belongs to, and its separately edited occurrences. */
export function seriesOf<E extends EventDocument>(event: E, all: E[]) {
  const related = all.filter((other) => seriesKey(other) === seriesKey(event));
  const main = event.fields.recurrenceId ? related.find((it) => !it.fields.recurrenceId) : event;
  return { main, edited: related.filter((it) => it.fields.recurrenceId) };
}

export function occurrenceAt<E>(event: E, schedule: Schedule, at: number, viewer: Zone) {
  const zone = schedule.isWall ? UTC : viewer;
  const [from, to] = [toWall(zone, at), toWall(zone, at + schedule.length)];
  return { event, at, from, to, allDay: schedule.allDay } satisfies Occurrence<E>;
}

export const overlaps = (occurrence: Occurrence<unknown>, from: number, to: number) =>
  occurrence.from < to && (occurrence.to > from || occurrence.from >= from);

/** The occurrences between two of the viewer's wall times, and the events with unusable rules. */
export function occurrences<E extends EventDocument>(
  events: E[],
  [from, to]: [number, number],
  viewer: Zone,
) {
  const edited = groupBy(
    events.filter(({ fields }) => fields.recurrenceId),
    seriesKey,
  );
  const found: Occurrence<E>[] = [];
  const unreadable: E[] = [];
  for (const event of events) {
    const schedule = scheduleOf(event.fields);
    if (!schedule) continue;
    const others = event.fields.recurrenceId ? [] : (edited.get(seriesKey(event)) ?? []);
    try {
      const replaced = new Set(others.map(({ fields }) => replacedStart(fields, schedule)));
      // Two zones differ by at most 26 hours.
      const near = starts(schedule, from - schedule.length - 2 * DAY_MS, to + 2 * DAY_MS);
      const own = near.filter((at) => !replaced.has(at));
      found.push(...own.map((at) => occurrenceAt(event, schedule, at, viewer)));
    } catch {
      unreadable.push(event);
    }
  }
  found.sort((a, b) => a.from - b.from || b.to - a.to);
  return { found: found.filter((it) => overlaps(it, from, to)), unreadable };
}

function starts(schedule: Schedule, from: number, to: number) {
  const { rule, zone, start } = schedule;
  const isNear = (at: number) => at >= from && at <= to;
  if (!repeats(schedule)) return [start].filter(isNear);
  const end = Math.min(to, ruleEnd(schedule));
  const walls = rule ? expand(rule, toWall(zone, start), from, end) : [];
  if (walls.length > OCCURRENCES_MAX) throw new RangeError('the event repeats too often');
  // Rules have no fractions of a second.
  const later = walls.map((wall) => toInstant(zone, wall)).filter((at) => at > start);
  const all = new Set([start, ...later, ...listedStarts(schedule, 'RDATE')]);
  for (const at of listedStarts(schedule, 'EXDATE')) all.delete(at);
  return [...all].filter(isNear);
}
