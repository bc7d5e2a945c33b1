// The month grid and the list of days.

import { textsOf } from '../records/fields.ts';
import { count } from '../model/format.js';
import { type Item, link } from '../records/items.ts';
import { SharedMark } from '../share/mark.tsx';
import { BIRTHDAYS } from './birthdays.ts';
import { type Occurrence, eventTitle, isOver, overlaps } from './schedule.ts';
import { DAY_MS, formatWall, isoDate, startOfMonth } from './time.ts';
import type { Zone } from './zones.ts';

export interface View {
  zone: Zone;
  today: number;
  /** The selected day of the month or week, or the first of the agenda. */
  day: number;
  kind: 'month' | 'week' | 'agenda';
  /** The address of this view with other parameters. */
  link(params?: Record<string, string | undefined>): string;
}

/** An event or a birthday. */
type Entry = Item & { calendar: { key: string; title: string; color: string } };

export type Props = { days: number[]; found: Occurrence<Entry>[]; view: View };

const CELL_EVENTS_MAX = 3;

export const eventLink = (view: View, { id, space, calendar }: Entry, at?: number) =>
  calendar === BIRTHDAYS
    ? link('contacts', { id, space })
    : view.link({ id, space, at: at?.toString() });

export const tint = ({ color }: { color: string }) => ({ '--calendar': color });

export const chipKey = ({ event, at }: Occurrence<Entry>) => `${event.space}/${event.path} ${at}`;

const clock = new Intl.DateTimeFormat(undefined, { timeStyle: 'short', timeZone: 'UTC' });

export const dayName = (day: number) =>
  formatWall(day, { weekday: 'long', month: 'long', day: 'numeric' });

export const onDay = (found: Occurrence<Entry>[], day: number) =>
  found.filter((it) => overlaps(it, day, day + DAY_MS));

const title = ({ fields }: Item) =>
  isOver(fields) ? <s>{eventTitle(fields)}</s> : eventTitle(fields);

export const Month = ({ days, found, view }: Props) => (
  <div class="card month">
    {days.slice(0, 7).map((day) => (
      <small key={day} aria-hidden="true">
        {formatWall(day, { weekday: 'short' })}
      </small>
    ))}
    {days.map((day) => (
      <Cell key={day} day={day} found={onDay(found, day)} view={view} />
    ))}
  </div>
);

function Cell({ day, found, view }: Omit<Props, 'days'> & { day: number }) {
  const isOutside = startOfMonth(day) !== startOfMonth(view.day);
  const hidden = found.length - CELL_EVENTS_MAX;
  return (
    <div class={`month-day${isOutside ? ' outside' : ''}${day === view.day ? ' selected' : ''}`}>
      <a
        class="month-date"
        href={view.link({ day: isoDate(day) })}
        aria-label={`${dayName(day)}, ${count(found.length, 'event')}`}
        aria-current={day === view.today ? 'date' : undefined}
      >
        {new Date(day).getUTCDate()}
      </a>
      <span class="month-dots" aria-hidden="true">
        {found.slice(0, CELL_EVENTS_MAX).map((entry) => (
          <i key={chipKey(entry)} class="calendar-dot" style={tint(entry.event.calendar)} />
        ))}
      </span>
      {found.slice(0, CELL_EVENTS_MAX).map((entry) => (
        <Chip key={chipKey(entry)} {...{ entry, day, view }} />
      ))}
      {hidden > 0 && (
        <a class="month-event muted" href={view.link({ view: 'agenda', day: isoDate(day) })}>
          {hidden} more
        </a>
      )}
    </div>
  );
}

export function Chip({ entry, day, view }: { entry: Occurrence<Entry>; day: number; view: View }) {
  const { event, at, from, allDay } = entry;
  return (
    <a
      class={`month-event tinted clip${allDay ? ' whole' : ''}`}
      style={tint(event.calendar)}
      title={`${eventTitle(event.fields)} · ${event.calendar.title}`}
      href={eventLink(view, event, at)}
    >
      {!allDay && from >= day && <span>{clock.format(from)} </span>}
      <b>{title(event)}</b>
    </a>
  );
}

export function Agenda({ days, found, view }: Props) {
  const section = (day: number) => {
    const rows = onDay(found, day).map((it) => row(view, it.event, timesOn(day, it), it.at));
    if (rows.length === 0 && view.kind === 'agenda') return null;
    return (
      <section key={day} aria-label={dayName(day)}>
        <h3 class="record-heading">{`${day === view.today ? 'Today · ' : ''}${dayName(day)}`}</h3>
        <div class="card">{rows.length > 0 ? rows : <p class="record-row">Nothing planned</p>}</div>
      </section>
    );
  };
  return <>{days.map(section)}</>;
}

export const Undated = ({ items, view }: { items: Entry[]; view: View }) =>
  items.length === 0 ? null : (
    <details>
      <summary class="record-heading">Without a date ({items.length})</summary>
      <div class="card">{items.map((item) => row(view, item, ['No date']))}</div>
    </details>
  );

/** The two lines of an occurrence's time on one of its days. */
function timesOn(day: number, { from, to, allDay }: Occurrence<Item>) {
  if (allDay || (from <= day && to >= day + DAY_MS)) return ['All day'];
  if (from < day) return ['Until', clock.format(to)];
  return [clock.format(from), to > from && to <= day + DAY_MS ? clock.format(to) : ''];
}

const row = (view: View, item: Entry, [first, second]: string[], at?: number) => (
  <a key={`${item.space}/${item.path} ${at}`} class="record-row" href={eventLink(view, item, at)}>
    <span class="agenda-time">
      {first}
      <small>{second}</small>
    </span>
    <i class="calendar-dot" style={tint(item.calendar)} />
    <span class="grow">
      <strong class="clip">{title(item)}</strong>
      <small class="clip">
        {textsOf([item.fields.location, item.calendar.title]).join(' · ')}
      </small>
    </span>
    <SharedMark space={item.place.space} />
  </a>
);
