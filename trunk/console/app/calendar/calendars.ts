// Calendars, and which one an event is in (docs/format/contacts-calendars.md).

import { fieldsOf } from '../model/values.js';
import { textOf } from '../records/fields.ts';
import type { Item } from '../records/items.ts';
import { compareText } from '../records/text.ts';
import type { Place } from '../share/places.ts';
import type { Fields } from '../types.js';
import { uidOf } from './schedule.ts';

export interface Calendar {
  /** Unique among the calendars of all places. */
  key: string;
  id: string;
  /** Empty if it has none; `title` never is. */
  name: string;
  title: string;
  color: string;
  place: Place;
  /** False for a task list. */
  takesEvents: boolean;
  /** The number of its documents in `events`. */
  size: number;
}

export type CalendarEvent = Item & { calendar: Calendar };

export const DEFAULT_ID = 'default';

export const COLORS = new Map([
  ['#1f9d6b', 'Green'],
  ['#3b82f6', 'Blue'],
  ['#e8770e', 'Orange'],
  ['#9a5cf0', 'Purple'],
  ['#e5484d', 'Red'],
  ['#0e9fb5', 'Teal'],
  ['#b8920a', 'Yellow'],
  ['#9c6b4a', 'Brown'],
]);

const COMPONENT_SET = '{urn:ietf:params:xml:ns:caldav}supported-calendar-component-set';

export const calendarKey = ({ space }: Place, id: string) => `${space?.id ?? ''}/${id}`;

export const calendarLabel = ({ title, place: { space } }: Calendar) =>
  space ? `${title} (shared${title === space.name ? '' : ` in ${space.name}`})` : title;

/** The fields that put an event into a calendar. */
export const placement = ({ id, name }: Pick<Calendar, 'id' | 'name'>): Fields => ({
  calendarId: id,
  calendar: name,
});

/** One of the least used colours. `key` chooses, so that other calendars rarely change it. */
export function freeColor(calendars: Calendar[], key = '') {
  const uses = (color: string) => calendars.filter((it) => it.color === color).length;
  const colors = [...COLORS.keys()];
  const sum = key === `/${DEFAULT_ID}` ? 0 : [...key].reduce((a, it) => a + it.charCodeAt(0), 0);
  colors.push(...colors.splice(0, sum % colors.length));
  return colors.sort((a, b) => uses(a) - uses(b))[0];
}

/** The calendars of `places`, and each event with its calendar. */
export async function arrange(places: Place[], stored: Item[], events: Item[]) {
  const calendars: Calendar[] = [];
  const arranged: CalendarEvent[] = [];
  for (const place of places) {
    const isHere = ({ space }: Item) => space === place.space?.id;
    const [settings, own] = [stored.filter(isHere), events.filter(isHere)];
    // While all events are bound to a space, a private calendar could hold none.
    if (own.length === 0 && !place.shows('events')) continue;
    const byId = new Map<string, Calendar>();
    const add = (id: string, name = '') => {
      const known = byId.get(id);
      if (known && (known.name || !name)) return known;
      const fields = settings.find((it) => it.id === id)?.fields ?? {};
      const described = describe(place, id, { name, ...fields });
      const calendar = Object.assign(known ?? { size: 0 }, described);
      byId.set(id, calendar);
      return calendar;
    };
    for (const id of [DEFAULT_ID, ...settings.map((it) => it.id)]) add(id);
    const ids = await calendarIds(settings, own);
    for (const [at, event] of own.entries()) {
      // An exception that joined its series must not give that calendar another one's name.
      const isGuest = event.fields.recurrenceId && !event.fields.calendarId;
      const name = isGuest && byId.has(ids[at]) ? '' : textOf(event.fields.calendar);
      const calendar = add(ids[at], name);
      calendar.size += 1;
      arranged.push({ ...event, calendar });
    }
    const [first, ...others] = byId.values();
    calendars.push(first, ...others.sort((a, b) => compareText(a.title, b.title)));
  }
  for (const calendar of calendars) calendar.color ||= freeColor(calendars, calendar.key);
  return { calendars, events: arranged };
}

function describe(place: Place, id: string, fields: Fields): Omit<Calendar, 'size'> {
  const name = textOf(fields.name);
  const fallback = id === DEFAULT_ID ? (place.space?.name ?? 'Personal') : 'Untitled';
  // Apple adds an opacity. Anything but a colour must stay out of the page's styles.
  const color = /^#[\da-f]{6}(?=([\da-f]{2})?$)/.exec(textOf(fields.color).toLowerCase());
  const components = textOf(fieldsOf(fields.properties)[COMPONENT_SET]);
  const takesEvents = components.includes('VEVENT') || !/VTODO|VJOURNAL/.test(components);
  const key = calendarKey(place, id);
  return { key, id, name, title: name || fallback, color: color?.[0] ?? '', place, takesEvents };
}

/** The calendar id of each event of one place. */
async function calendarIds(settings: Item[], events: Item[]) {
  const oldestFirst = settings.toSorted((a, b) => (a.createdMs ?? 0) - (b.createdMs ?? 0));
  const byName = new Map([['', DEFAULT_ID]]);
  for (const name of new Set(events.map(({ fields }) => textOf(fields.calendar)))) {
    if (!name) continue;
    const id = await digest(name);
    const named = oldestFirst.find(({ fields }) => fields.name === name);
    byName.set(name, settings.some((it) => it.id === id) ? id : (named?.id ?? id));
  }
  const idOf = ({ fields }: Item) =>
    textOf(fields.calendarId) || (byName.get(textOf(fields.calendar)) ?? DEFAULT_ID);
  const series = new Map<string, string[]>();
  for (const event of events.filter(({ fields }) => !fields.recurrenceId)) {
    series.set(uidOf(event), [...(series.get(uidOf(event)) ?? []), idOf(event)]);
  }
  return events.map((event) => {
    const homes = event.fields.calendarId ? undefined : series.get(uidOf(event));
    return !homes || homes.includes(idOf(event)) ? idOf(event) : homes[0];
  });
}

export async function digest(text: string) {
  const hash = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(text));
  return new Uint8Array(hash, 0, 16).toHex();
}
