// Wall times and their iCalendar notation.
//
// A wall time is what a clock shows, in milliseconds as if that clock were in UTC. Every day has
// 24 hours in wall time, so days and recurrences are computed in it.

export const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;

export const startOfDay = (wall: number) => Math.floor(wall / DAY_MS) * DAY_MS;
export const isoDate = (wall: number) => new Date(wall).toISOString().slice(0, 10);
export const isoTime = (wall: number) => new Date(wall).toISOString().slice(11, 16);

/** NaN if the date or the time is invalid. */
export const parseWall = (date: string, time = '00:00') =>
  /^\d{4}-\d\d-\d\d$/.test(date) && time ? Date.parse(`${date}T${time}Z`) : NaN;

export const formatWall = (wall: number, options: Intl.DateTimeFormatOptions) =>
  new Date(wall).toLocaleString(undefined, { ...options, timeZone: 'UTC' });

/** The first day of the month that is `later` months after that of `wall`. */
export function startOfMonth(wall: number, later = 0) {
  const date = new Date(wall);
  return Date.UTC(date.getUTCFullYear(), date.getUTCMonth() + later);
}

/** `firstWeekday` is 1 for Monday, up to 7. */
export const startOfWeek = (day: number, firstWeekday: number) =>
  day - ((new Date(day).getUTCDay() - firstWeekday + 7) % 7) * DAY_MS;

/** The days of the whole weeks that cover a month. */
export function monthDays(month: number, firstWeekday: number) {
  const first = startOfWeek(month, firstWeekday);
  const length = Math.ceil((startOfMonth(month, 1) - first) / DAY_MS / 7) * 7;
  return Array.from({ length }, (_, index) => first + index * DAY_MS);
}

/** Formats a time as `20270115T093000`. */
export const compact = (wall: number) => new Date(wall).toISOString().replace(/[-:]|\..*/g, '');

/** Parses `20270115` or `20270115T093000`, and ignores what follows. */
export function parseCompact(text: string) {
  const [, year, month, day, hour = '00', minute = '00', second = '00'] =
    /^(\d{4})(\d\d)(\d\d)(?:T(\d\d)(\d\d)(\d\d))?/.exec(text.trim()) ?? [];
  return parseWall(`${year}-${month}-${day}`, `${hour}:${minute}:${second}`);
}

/** The properties called `name` in the unfolded lines that an import stores. */
export function properties(lines: string, name: string) {
  const pattern = new RegExp(`^${name}(;(?:"[^"\\n]*"|[^:"\\n])*)?:(.*)$`, 'gim');
  return [...lines.matchAll(pattern)].map(([, parameters = '', value]) => ({
    zone: /;TZID=("[^"]*"|[^;]*)/i.exec(parameters)?.[1].replaceAll('"', ''),
    value: value.trim(),
  }));
}

export const withoutProperties = (lines: string, ...names: string[]) =>
  lines.replace(new RegExp(`^(${names.join('|')})[;:].*\\n?`, 'gim'), '');
