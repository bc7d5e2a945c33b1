// Contacts' birthdays as all-day entries. They are computed, not stored.

import { contactName, nameKey, parseBirthday } from '../contacts/contact.ts';
import { textOf } from '../records/fields.ts';
import type { Fields } from '../types.js';
import type { Occurrence } from './schedule.ts';
import { DAY_MS } from './time.ts';

export const BIRTHDAYS = { key: 'birthdays', title: 'Birthdays', color: '#e0529c' };

/** The birthdays on `days`. Each is a copy of its contact, with only a `title` as its fields. */
export function birthdays<C extends { fields: Fields }>(contacts: C[], days: number[]) {
  const years = new Set(days.map((day) => new Date(day).getUTCFullYear()));
  const found = new Map<string, Occurrence<C & { calendar: typeof BIRTHDAYS }>>();
  for (const contact of contacts) {
    const born = parseBirthday(textOf(contact.fields.birthday));
    if (!born) continue;
    for (const year of years) {
      // 29 February becomes the 28th in other years.
      const at = Math.min(Date.UTC(year, born.month - 1, born.day), Date.UTC(year, born.month, 0));
      const age = year - (born.year ?? year);
      // A person can be both a private and a shared contact.
      const key = `${at} ${nameKey(contact.fields) || contactName(contact.fields)}`;
      if (!days.includes(at) || age < 0 || (found.has(key) && !age)) continue;
      const title = `${contactName(contact.fields)}’s birthday${age ? ` (${age})` : ''}`;
      const event = { ...contact, fields: { title }, calendar: BIRTHDAYS };
      found.set(key, { event, at, from: at, to: at + DAY_MS, allDay: true });
    }
  }
  return [...found.values()];
}
