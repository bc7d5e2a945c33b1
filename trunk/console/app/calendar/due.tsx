// The reminders that are due, while the calendar is open.

import { useEffect, useMemo, useState } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { split } from '../records/fields.ts';
import { usePreference } from '../shell/preference.ts';
import type { CalendarEvent } from './calendars.ts';
import { dueReminders, remindersOf } from './reminders.ts';
import { eventTitle, occurrences } from './schedule.ts';
import { DAY_MS, formatWall, startOfDay } from './time.ts';
import { type View, chipKey, dayName, eventLink } from './views.tsx';
import { toWall } from './zones.ts';

const TICK_MS = 20_000;

/** An earlier reminder appears this long before its event. */
const AHEAD_MS_MAX = 32 * DAY_MS;

/** More would push the calendar off a phone's screen. The next appears when one is dismissed. */
const SHOWN_MAX = 3;

type Props = { events: CalendarEvent[]; isShown: (event: CalendarEvent) => boolean; view: View };

export function DueReminders({ events, isShown, view }: Props) {
  const now = toWall(view.zone, useNow());
  const today = startOfDay(now);
  const [stored, store] = usePreference('dismissed-reminders');
  const found = useMemo(() => {
    // An exception without reminders still replaces an occurrence of its series.
    const wanted = events.filter(({ fields }) => fields.recurrenceId || remindersOf(fields).length);
    return occurrences(wanted, [today - DAY_MS, today + AHEAD_MS_MAX], view.zone).found;
  }, [events, today, view.zone]);
  const all = dueReminders(found, now).map((it) => ({
    ...it,
    mark: `${it.event.id.slice(-8)}.${it.at.toString(36)}.${it.due.toString(36)}`,
  }));
  const dismissed = split(stored, '\n').filter((mark) => all.some((it) => it.mark === mark));
  const shown = all.filter(({ event, mark }) => isShown(event) && !dismissed.includes(mark));
  return (
    <>
      {shown.slice(0, SHOWN_MAX).map((it) => {
        const title = eventTitle(it.event.fields);
        const day = startOfDay(it.from) === today ? 'today' : dayName(it.from);
        return (
          <Notice key={chipKey(it)} tone="plain">
            <div class="reminder-due">
              <span class="grow">
                Reminder: <a href={eventLink(view, it.event, it.at)}>{title}</a>, {day}
                {!it.allDay && ` at ${formatWall(it.from, { timeStyle: 'short' })}`}
              </span>
              <Button
                label={`Dismiss ${title}`}
                onClick={() => store([...dismissed, it.mark].join('\n'))}
              >
                Dismiss
              </Button>
            </div>
          </Notice>
        );
      })}
    </>
  );
}

function useNow() {
  const [now, setNow] = useState(Date.now);
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), TICK_MS);
    return () => clearInterval(timer);
  }, []);
  return now;
}
