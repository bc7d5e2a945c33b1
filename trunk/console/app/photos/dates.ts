// Capture dates, in the text form of docs/format/photos.md.

import { baseName } from '../model/format.js';

/** `IMG_20190304_101500`, `2019-03-04 at 10.15.00`, `IMG-20190304-WA0001` and the like. */
const DATE_IN_NAME =
  /(?<!\d)(19[7-9]\d|20\d\d)([-_.]?)(\d\d)\2(\d\d)(?:\D{0,4}(\d\d)[-_.:]?(\d\d)[-_.:]?(\d\d)(?:\d{3})?)?(?!\d)/;

const LOCAL_LENGTH = '2019-03-04T10:15:00'.length;

/** The range of years that have four digits. */
const [FIRST_MS, LAST_MS] = [Date.parse('0001-01-02'), Date.parse('9999-12-30')];

const isoText = (ms: number) =>
  new Date(Math.min(Math.max(ms, FIRST_MS), LAST_MS)).toISOString().slice(0, LOCAL_LENGTH);

/** The date of a file that no pod has read yet: from its name, or else its modification time. */
export function guessDate({ path, mtime_ms }: { path: string; mtime_ms: number }) {
  const [, year, , month, day, hour = '12', minute = '00', second = '00'] =
    DATE_IN_NAME.exec(baseName(path)) ?? [];
  const named = `${year}-${month}-${day}T${hour}:${minute}:${second}`;
  const ms = Date.parse(`${named}Z`);
  return !Number.isNaN(ms) && isoText(ms) === named ? named : `${isoText(mtime_ms)}Z`;
}

export const monthOf = (taken: string) => taken.slice(0, '2019-03'.length);

/** What the camera's clock showed. If only the instant is known, this device's time zone applies. */
export function localTime(taken: string) {
  const date = taken.endsWith('Z') ? new Date(taken) : undefined;
  if (!date || Number.isNaN(date.getTime())) return taken.slice(0, LOCAL_LENGTH);
  return isoText(date.getTime() - date.getTimezoneOffset() * 60_000);
}

/** Moves a date by as much as `from` is before `to`. Both are local times. */
export function shifted(taken: string, from: string, to: string) {
  const [ms, fromMs, toMs] = [localTime(taken), from, to].map((it) => Date.parse(`${it}Z`));
  const offset = taken.endsWith('Z') ? '' : taken.slice(LOCAL_LENGTH);
  return (Number.isNaN(ms + fromMs) ? isoText(toMs) : isoText(ms + toMs - fromMs)) + offset;
}

const formatter = (options: Intl.DateTimeFormatOptions) => {
  let format: Intl.DateTimeFormat | undefined;
  return (local: string) => {
    const ms = Date.parse(`${local}Z`);
    format ??= new Intl.DateTimeFormat(undefined, { ...options, timeZone: 'UTC' });
    return Number.isNaN(ms) ? local : format.format(ms);
  };
};

const [formatMonth, formatTime] = [
  formatter({ year: 'numeric', month: 'long' }),
  formatter({ dateStyle: 'medium', timeStyle: 'short' }),
];

export const monthText = (month: string) => formatMonth(`${month}-01T00:00:00`);

export const dateText = (taken: string) => formatTime(localTime(taken));

/** Such as `1:05`. */
export function durationText(ms: number) {
  const seconds = Math.round(ms / 1000);
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
}
