// The field `reminders`: minutes before an event's start.

import { count } from '../model/format.js';
import { listOf, textOf } from '../records/fields.ts';
import type { Fields } from '../types.js';
import { type Occurrence, isOver } from './schedule.ts';
import { formatWall } from './time.ts';

const [HOUR, DAY, WEEK] = [60, 1440, 10_080];

const MINUTE_MS = 60_000;

/** How long a reminder stays after it is due, even if the event has ended. */
const GRACE_MS = 15 * MINUTE_MS;

const UNIT_S = new Map(Object.entries({ W: 604_800, D: 86_400, H: 3600, M: 60, S: 1 }));

/** The lines count if there are any, because earlier releases add and remove alarms only there. */
export function remindersOf(fields: Fields) {
  const lines = textOf(fields.icalendar);
  const alarms = lines ? (lines.match(/^BEGIN:VALARM$.*?^END:VALARM$/gims) ?? []) : undefined;
  const all = alarms?.map((it) => minutesOf(it, Boolean(fields.start))) ?? listOf(fields.reminders);
  return [...new Set(all)].filter((it): it is number => Number.isInteger(it));
}

/** `undefined` for an alarm that is silent, at a fixed time, or relative to the end. */
function minutesOf(alarm: string, hasStart: boolean) {
  const text = alarm.toUpperCase();
  const [, parameters, sign, length] = /^TRIGGER(.*):([+-]?)P([\dWDTHMS]+)\s*$/m.exec(text) ?? [];
  const isFromEnd = hasStart && /RELATED="?END/.test(parameters);
  if (!length || isFromEnd || /^ACTION:NONE/m.test(text)) return undefined;
  const parts = [...length.matchAll(/(\d+)([WDHMS])/g)];
  const seconds = parts.reduce((sum, [, n, unit]) => sum + Number(n) * (UNIT_S.get(unit) ?? 0), 0);
  const minutes = Math.floor(seconds / 60);
  return sign === '-' ? minutes : 0 - minutes;
}

/** The first is the default. An all-day event starts at midnight, so its choices are earlier. */
export const reminderChoices = (allDay: boolean) =>
  allDay
    ? [6 * HOUR, ...[DAY, 2 * DAY, WEEK].map((it) => it - 9 * HOUR)]
    : [15, 0, 5, 10, 30, HOUR, 2 * HOUR, DAY, 2 * DAY, WEEK];

export function reminderText(minutes: number, allDay: boolean) {
  const side = minutes > 0 ? 'before' : 'after';
  if (allDay) {
    const days = Math.abs(Math.ceil(minutes / DAY));
    const time = formatWall(-minutes * MINUTE_MS, { timeStyle: 'short' });
    return `${days ? `${count(days, 'day')} ${side}` : 'On the day'}, at ${time}`;
  }
  if (minutes === 0) return 'At the start';
  const units = Object.entries({ week: WEEK, day: DAY, hour: HOUR });
  const [unit, length] = units.find(([, it]) => minutes % it === 0) ?? ['minute', 1];
  return `${count(Math.abs(minutes) / length, unit)} ${side}`;
}

/** The occurrences to remind of at the wall time `now`, each with its latest due reminder. */
export function dueReminders<E extends { fields: Fields }>(found: Occurrence<E>[], now: number) {
  return found.flatMap((entry) => {
    const { event, from, to } = entry;
    const times = remindersOf(event.fields).map((minutes) => from - minutes * MINUTE_MS);
    const due = Math.max(...times.filter((time) => time <= now));
    const isCurrent = Number.isFinite(due) && now < Math.max(to, due + GRACE_MS);
    return isCurrent && !isOver(event.fields) ? { ...entry, due } : [];
  });
}
