// How the conflicts of contacts and events are shown and decided.

import { OWN_APP } from '../model/documents.js';
import { fieldsOf } from '../model/values.js';
import type { Choice, Conflict } from './model.ts';

type Place = Pick<Conflict, 'app' | 'path'>;

const TIMES = ['start', 'end', 'due', 'allDay', 'timeZone', 'floating'];

/** Fields that repeat the others, or serve only DAV programs. */
const INTERNAL = [
  ...['vcard', 'icalendar', 'vcalendar', 'vtimezone', 'original', 'davLayout', 'formerStarts'],
  ...['href', 'uid', 'calendarId', 'stampedAt'],
];

const isRecord = ({ app, path }: Place) => app === OWN_APP && /^(contacts|events)\//.test(path);

/** The fields of a whole version that the user compares. */
export function comparedFields(conflict: Place, version: unknown) {
  const all = Object.entries(fieldsOf(version));
  const shown = all.filter(([name]) => !isRecord(conflict) || !INTERNAL.includes(name));
  return Object.fromEntries(shown.length > 0 ? shown : all);
}

/** A field such as `editedPriority` stands for the property. */
export const comparedName = (conflict: Place, field: string) =>
  isRecord(conflict) ? field.replace(/^edited(?=[A-Z])/, '') : field;

/** Deciding one time of an event decides the others, or it could end before it starts. */
export function linkTimes(conflict: Place, choices: Choice[]): Choice[] {
  const times = choices.filter(({ field = '' }) => isRecord(conflict) && TIMES.includes(field));
  return choices.map((choice) => {
    const linked = times.includes(choice) ? times.filter((it) => it !== choice) : [];
    return linked.length > 0 ? { ...choice, linked } : choice;
  });
}
