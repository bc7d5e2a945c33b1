// Calendar: a month or an agenda, in the browser's time zone.

import { useMemo } from 'preact/hooks';
import { Empty, Loaded, Notice, Page } from '../components/blocks.tsx';
import { Button, LinkButton } from '../components/controls.tsx';
import { usePod, useRoute } from '../hooks/pod.ts';
import { type Item, chosenItem, keyOf, link, useItems } from '../records/items.ts';
import { ImportLink } from '../records/parts.tsx';
import { Warnings } from '../share/mark.tsx';
import { EventDetails } from './details.tsx';
import { newEvent } from './form.tsx';
import { eventTitle, occurrences, scheduleOf } from './schedule.ts';
import { DAY_MS, formatWall, isoDate, monthDays, parseWall } from './time.ts';
import { startOfDay, startOfMonth } from './time.ts';
import { Agenda, Month, Undated, type View, eventLink } from './views.tsx';
import { localZoneName, toWall, zoneNamed } from './zones.ts';
import './calendar.css';

const AGENDA_DAYS = 30;

function viewOf(params: URLSearchParams): View {
  const zone = zoneNamed(localZoneName());
  const today = startOfDay(toWall(zone, Date.now()));
  const named = parseWall(params.get('day') ?? '');
  const day = Number.isNaN(named) ? today : named;
  const view = params.get('view') ?? undefined;
  const address: View['link'] = (more) => link('calendar', { view, day: isoDate(day), ...more });
  return { zone, today, day, isAgenda: view === 'agenda', link: address };
}

export function Calendar() {
  const context = usePod();
  const { params } = useRoute();
  const state = useItems('events');
  const view = viewOf(params);
  const all = state.value?.items ?? [];
  const chosen = chosenItem(all, params);
  const at = /^-?\d{1,14}$/.test(params.get('at') ?? '') ? Number(params.get('at')) : undefined;
  const add = (
    <Button kind="primary" icon="plus" onClick={() => newEvent(context, view)}>
      New event
    </Button>
  );
  return (
    <Page title="Calendar" actions={add}>
      <Toolbar view={view} />
      <Warnings of={state.value?.warnings ?? []} />
      <Loaded state={state}>{({ items }) => <Events items={items} view={view} />}</Loaded>
      {chosen && <EventDetails item={chosen} all={all} at={at} view={view} />}
    </Page>
  );
}

function Toolbar({ view }: { view: View }) {
  const { day, isAgenda } = view;
  const to = (target: number) => view.link({ day: isoDate(target) });
  const step = (by: number) => (isAgenda ? day + by * AGENDA_DAYS * DAY_MS : startOfMonth(day, by));
  const show = (name: string) => () => location.assign(view.link({ view: name }));
  const dates = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeZone: 'UTC' });
  return (
    <div class="actions calendar-bar">
      <h2 aria-live="polite">
        {isAgenda
          ? dates.formatRange(day, step(1) - DAY_MS)
          : formatWall(day, { month: 'long', year: 'numeric' })}
      </h2>
      <LinkButton icon="back" label="Earlier" href={to(step(-1))} />
      <LinkButton href={to(view.today)}>Today</LinkButton>
      <LinkButton icon="forward" label="Later" href={to(step(1))} />
      <div class="tabs">
        <button aria-pressed={!isAgenda} onClick={show('')}>
          Month
        </button>
        <button aria-pressed={isAgenda} onClick={show('agenda')}>
          Agenda
        </button>
      </div>
    </div>
  );
}

function firstWeekday() {
  type Locale = Intl.Locale & { getWeekInfo?(): { firstDay: number } };
  const locale: Locale = new Intl.Locale(new Intl.DateTimeFormat().resolvedOptions().locale);
  return locale.getWeekInfo?.().firstDay ?? 1;
}

function Events({ items, view }: { items: Item[]; view: View }) {
  const days = view.isAgenda
    ? Array.from({ length: AGENDA_DAYS }, (_, index) => view.day + index * DAY_MS)
    : monthDays(startOfMonth(view.day), firstWeekday());
  const { found, unreadable } = useMemo(
    () => occurrences(items, [days[0], days[0] + days.length * DAY_MS], view.zone),
    [items, days[0], days.length, view.zone],
  );
  return (
    <>
      {unreadable.map((item) => (
        <Notice key={keyOf(item)} tone="warn">
          <a href={eventLink(view, item)}>{eventTitle(item.fields)}</a> is not shown: its repeat
          rule is invalid or too frequent.
        </Notice>
      ))}
      {!view.isAgenda && <Month days={days} found={found} view={view} />}
      <Agenda days={view.isAgenda ? days : [view.day]} found={found} view={view} />
      {view.isAgenda && found.length === 0 && (
        <Empty icon="calendar" title={`Nothing planned in these ${AGENDA_DAYS} days`}>
          {items.length === 0 && <ImportLink />}
        </Empty>
      )}
      <Undated items={items.filter(({ fields }) => !scheduleOf(fields))} view={view} />
    </>
  );
}
