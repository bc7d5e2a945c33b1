// Calendar: a month, a week or an agenda, in the browser's time zone.

import { useMemo } from 'preact/hooks';
import { Empty, Loaded, Notice, Page } from '../components/blocks.tsx';
import { Button, LinkButton } from '../components/controls.tsx';
import { usePod, useRoute } from '../hooks/pod.ts';
import { type Item, chosenItem, keyOf, link, useItems } from '../records/items.ts';
import { ImportLink } from '../records/parts.tsx';
import { Warnings } from '../share/mark.tsx';
import { BIRTHDAYS, birthdays } from './birthdays.ts';
import type { CalendarEvent } from './calendars.ts';
import { EventDetails } from './details.tsx';
import { DueReminders } from './due.tsx';
import { newEvent } from './form.tsx';
import { CalendarList, type Visibility, useVisibility } from './list.tsx';
import { eventTitle, occurrences, scheduleOf } from './schedule.ts';
import { useCalendars } from './store.ts';
import { DAY_MS, formatWall, isoDate, monthDays, parseWall } from './time.ts';
import { startOfDay, startOfMonth, startOfWeek } from './time.ts';
import { Agenda, Month, Undated, type View, eventLink } from './views.tsx';
import { Week } from './week.tsx';
import { localZoneName, toWall, zoneNamed } from './zones.ts';
import './calendar.css';

const AGENDA_DAYS = 30;
const KINDS = { month: 'Month', week: 'Week', agenda: 'Agenda' };

function viewOf(params: URLSearchParams): View {
  const zone = zoneNamed(localZoneName());
  const today = startOfDay(toWall(zone, Date.now()));
  const named = parseWall(params.get('day') ?? '');
  const day = Number.isNaN(named) ? today : named;
  const view = params.get('view') ?? undefined;
  const address: View['link'] = (more) => link('calendar', { view, day: isoDate(day), ...more });
  const kind = view === 'week' || view === 'agenda' ? view : 'month';
  return { zone, today, day, kind, link: address };
}

export function Calendar() {
  const context = usePod();
  const { params } = useRoute();
  const state = useCalendars();
  const contacts = useItems('contacts').value?.items;
  const visibility = useVisibility();
  const view = viewOf(params);
  const { events: all = [], calendars = [] } = state.value ?? {};
  const chosen = chosenItem(all, params);
  const at = /^-?\d{1,14}$/.test(params.get('at') ?? '') ? Number(params.get('at')) : undefined;
  const create = () => newEvent(context, view, calendars, visibility);
  const add = (
    <Button kind="primary" icon="plus" disabled={!state.value} onClick={create}>
      New event
    </Button>
  );
  return (
    <Page title="Calendar" actions={add}>
      <Toolbar view={view} />
      <Warnings of={state.value?.warnings ?? []} />
      <Loaded state={state}>
        {({ events }) => (
          <>
            <CalendarList calendars={calendars} visibility={visibility} />
            <Events {...{ events, contacts, visibility, view }} />
          </>
        )}
      </Loaded>
      {chosen && <EventDetails item={chosen} {...{ all, calendars, at, view }} />}
    </Page>
  );
}

function Toolbar({ view }: { view: View }) {
  const { day, kind } = view;
  const days = daysOf(view);
  const to = (target: number) => view.link({ day: isoDate(target) });
  const step = (by: number) =>
    kind === 'month' ? startOfMonth(day, by) : day + by * days.length * DAY_MS;
  const show = (name: string) => () => location.assign(view.link({ view: name }));
  const dates = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeZone: 'UTC' });
  return (
    <div class="actions calendar-bar">
      <h2 aria-live="polite">
        {kind === 'month'
          ? formatWall(day, { month: 'long', year: 'numeric' })
          : dates.formatRange(days[0], days[days.length - 1])}
      </h2>
      <LinkButton icon="back" label="Earlier" href={to(step(-1))} />
      <LinkButton href={to(view.today)}>Today</LinkButton>
      <LinkButton icon="forward" label="Later" href={to(step(1))} />
      <div class="tabs">
        {Object.entries(KINDS).map(([name, text]) => (
          <button key={name} aria-pressed={name === kind} onClick={show(name)}>
            {text}
          </button>
        ))}
      </div>
    </div>
  );
}

function firstWeekday() {
  type Locale = Intl.Locale & { getWeekInfo?(): { firstDay: number } };
  const locale: Locale = new Intl.Locale(new Intl.DateTimeFormat().resolvedOptions().locale);
  return locale.getWeekInfo?.().firstDay ?? 1;
}

function daysOf({ kind, day }: View) {
  if (kind === 'month') return monthDays(startOfMonth(day), firstWeekday());
  const [first, length] =
    kind === 'week' ? [startOfWeek(day, firstWeekday()), 7] : [day, AGENDA_DAYS];
  return Array.from({ length }, (_, index) => first + index * DAY_MS);
}

type Props = { events: CalendarEvent[]; contacts?: Item[]; visibility: Visibility; view: View };

function Events({ events, contacts, visibility, view }: Props) {
  const days = daysOf(view);
  const all = useMemo(
    () => occurrences(events, [days[0], days[0] + days.length * DAY_MS], view.zone),
    [events, days[0], days.length, view.zone],
  );
  const born = useMemo(() => birthdays(contacts ?? [], days), [contacts, days[0], days.length]);
  const isShown = ({ calendar }: CalendarEvent) => visibility.shows(calendar.key);
  const found = [
    ...(visibility.shows(BIRTHDAYS.key) ? born : []),
    ...all.found.filter(({ event }) => isShown(event)),
  ];
  const undated = events.filter((it) => isShown(it) && !scheduleOf(it.fields));
  return (
    <>
      <DueReminders {...{ events, isShown, view }} />
      {all.unreadable.filter(isShown).map((item) => (
        <Notice key={keyOf(item)} tone="warn">
          <a href={eventLink(view, item)}>{eventTitle(item.fields)}</a> is not shown: its repeat
          rule is invalid or too frequent.
        </Notice>
      ))}
      {view.kind === 'month' && <Month days={days} found={found} view={view} />}
      {view.kind === 'week' ? (
        <Week days={days} found={found} view={view} />
      ) : (
        <Agenda days={view.kind === 'agenda' ? days : [view.day]} found={found} view={view} />
      )}
      {view.kind === 'agenda' && found.length === 0 && (
        <Empty icon="calendar" title={`Nothing planned in these ${AGENDA_DAYS} days`}>
          {events.length === 0 && <ImportLink />}
        </Empty>
      )}
      <Undated items={undated} view={view} />
    </>
  );
}
