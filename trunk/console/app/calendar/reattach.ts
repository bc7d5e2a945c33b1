// Finds the occurrence that an exception means, if a device wrote it before it learned that the
// series had moved. The export does the same with the field `formerStarts`.

import { WEEKDAYS, expand, rulePart } from './rule.ts';
import { DAY_MS, startOfDay, startOfMonth } from './time.ts';

/** All times are wall times. Returns `at` if it fits the series, or never did. */
export function reattach(rule: string, start: number, formerStarts: number[], at: number) {
  if (fits(rule, start, at)) return at;
  for (const former of formerStarts.toReversed()) {
    if (at < former || timeOfDay(at) !== timeOfDay(former)) continue;
    const [found] = expand(rule, start, ...range(rule, former, start, at));
    if (found !== undefined) return found;
  }
  return at;
}

/** Whether `at` has the time and the day of the series. It may lie before its start. */
function fits(rule: string, start: number, at: number) {
  const [frequency = '', days] = ['FREQ', 'BYDAY'].map((name) => rulePart(rule, name));
  const [first, date] = [new Date(start), new Date(at)];
  if (/^(HOUR|MINUTE|SECOND)LY$/.test(frequency)) return true;
  if (timeOfDay(at) !== timeOfDay(start)) return false;
  if (days) return days.includes(WEEKDAYS[date.getUTCDay()]);
  if (frequency === 'WEEKLY') return date.getUTCDay() === first.getUTCDay();
  return frequency === 'DAILY' || hasFixedDays(rule) || date.getUTCDate() === first.getUTCDate();
}

const hasFixedDays = (rule: string) => /BY(DAY|MONTHDAY)=[^;]*,|BYMONTHDAY=-/.test(rule);

const timeOfDay = (wall: number) => wall - startOfDay(wall);

const monthOf = (wall: number) =>
  new Date(wall).getUTCFullYear() * 12 + new Date(wall).getUTCMonth();

/** Where the occurrence `at` is after the start went from `from` to `to`. */
function range(rule: string, from: number, to: number, at: number): [number, number] {
  if (hasFixedDays(rule) || startOfDay(from) === startOfDay(to)) {
    return [startOfDay(at), startOfDay(at) + DAY_MS - 1];
  }
  if (!/^(MONTH|YEAR)LY$/.test(rulePart(rule, 'FREQ') ?? '')) {
    return [at + to - from, at + to - from];
  }
  const later = monthOf(to) - monthOf(from);
  return [startOfMonth(at, later), startOfMonth(at, later + 1) - 1];
}
