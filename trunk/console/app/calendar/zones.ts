// Time zones: the browser's by IANA name, or else a calendar's own definition, as in an import.

import { expand, rulePart } from './rule.ts';
import { DAY_MS, parseCompact, properties } from './time.ts';

/** Returns the offset from UTC at an instant, in milliseconds. */
export type Zone = (instant: number) => number;

export const UTC: Zone = () => 0;

export const localZoneName = () => new Intl.DateTimeFormat().resolvedOptions().timeZone;

export const toWall = (zone: Zone, instant: number) => instant + zone(instant);

/** A repeated time means its first occurrence, and a skipped one uses the offset before the gap. */
export function toInstant(zone: Zone, wall: number) {
  const candidates = [wall - zone(wall - DAY_MS), wall - zone(wall + DAY_MS)];
  return candidates.find((instant) => toWall(zone, instant) === wall) ?? candidates[0];
}

const known = new Map<string, Zone>();

/** `definitions` holds `VTIMEZONE` components. An unknown zone is read as UTC. */
export function zoneNamed(name: string, definitions = ''): Zone {
  if (!name || name === 'UTC') return UTC;
  const key = `${name}\n${definitions}`;
  const zone = known.get(key) ?? ianaZone(name) ?? definedZone(name, definitions) ?? UTC;
  known.set(key, zone);
  return zone;
}

/** Also finds a name behind a prefix such as `/mozilla.org/20050126_1/`. */
function ianaZone(name: string): Zone | undefined {
  for (const parts of [3, 2, 1]) {
    const timeZone = name.split('/').slice(-parts).join('/');
    try {
      const format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
      return (instant) => parseOffset(format.format(instant));
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
    }
  }
  return undefined;
}

function parseOffset(text: string) {
  const [, sign, hours = 0, minutes = 0, seconds = 0] =
    /([+-])(\d\d):?(\d\d):?(\d\d)?$/.exec(text) ?? [];
  const total = Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds);
  return total * (sign === '-' ? -1000 : 1000);
}

const valueOf = (lines: string, name: string) => properties(lines, name)[0]?.value ?? '';

function definedZone(name: string, definitions: string): Zone | undefined {
  const observances = definitions
    .split('BEGIN:VTIMEZONE')
    .find((lines) => valueOf(lines, 'TZID').replace(/\\(.)/g, '$1') === name)
    ?.split(/^BEGIN:/m)
    .slice(1);
  if (!observances) return undefined;
  const byYear = new Map<number, ReturnType<typeof transitions>>();
  return (instant) => {
    const year = new Date(instant).getUTCFullYear();
    const all =
      byYear.get(year) ??
      observances.flatMap((lines) => transitions(lines, year)).sort((a, b) => b.at - a.at);
    byYear.set(year, all);
    return all.find(({ at }) => at <= instant)?.after ?? all.at(-1)?.before ?? 0;
  };
}

/** The onsets of a `STANDARD` or `DAYLIGHT` observance that can matter in `year`. */
function transitions(lines: string, year: number) {
  const [start, rule] = [parseCompact(valueOf(lines, 'DTSTART')), valueOf(lines, 'RRULE')];
  const [before, after] = ['FROM', 'TO'].map((it) => parseOffset(valueOf(lines, `TZOFFSET${it}`)));
  const until = parseCompact(rulePart(rule, 'UNTIL') ?? '99991231') + DAY_MS;
  const end = Math.min(until, Date.UTC(year + 1, 0, 2));
  const yearly = rule ? expand(rule, start, end - 750 * DAY_MS, end) : [];
  const listed = properties(lines, 'RDATE').flatMap(({ value }) => value.split(','));
  const onsets = [start, ...yearly, ...listed.map(parseCompact)].filter(Number.isFinite);
  return onsets.map((wall) => ({ at: wall - before, before, after }));
}
