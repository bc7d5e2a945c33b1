// One occurrence of an event, and the actions on it or on its series.

import { Dom } from '../components/bridge.tsx';
import { Button } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { attachmentList } from '../data/attachments.js';
import { usePod } from '../hooks/pod.ts';
import { capitalize } from '../model/format.js';
import { attachmentsOf, fieldsOf } from '../model/values.js';
import { listOf, textOf, textsOf } from '../records/fields.ts';
import { type Item, refOf, saveChanges } from '../records/items.ts';
import { ConflictNotice, Fact, ItemActions, RouteDialog, WebLink } from '../records/parts.tsx';
import { confirmDelete } from '../share/delete.tsx';
import type { Context } from '../types.js';
import type { Calendar, CalendarEvent } from './calendars.ts';
import { eventForm, withoutOccurrence } from './edit.ts';
import { editEvent, editOccurrence } from './form.tsx';
import { reminderText, remindersOf } from './reminders.ts';
import { ruleText } from './rule.ts';
import { eventTitle, occurrenceAt, repeats, scheduleOf, seriesOf } from './schedule.ts';
import { type Occurrence, replacedStart } from './schedule.ts';
import { formatWall, parseWall } from './time.ts';
import type { View } from './views.tsx';
import { localZoneName } from './zones.ts';

interface Props {
  item: CalendarEvent;
  all: CalendarEvent[];
  calendars: Calendar[];
  at?: number;
  view: View;
}

export function EventDetails({ item, all, calendars, at, view }: Props) {
  const { fields, place } = item;
  const schedule = scheduleOf(fields);
  const start = (repeats(schedule) ? at : undefined) ?? schedule?.start ?? 0;
  const [here, there] = [view.zone, schedule?.zone].map(
    (zone) => schedule && zone && whenText(occurrenceAt(item, schedule, start, zone)),
  );
  const zone = textOf(fields.timeZone).replaceAll('_', ' ') || 'UTC';
  const reminders = remindersOf(fields).map((it) => reminderText(it, fields.allDay === true));
  const url = textOf(fields.url);
  return (
    <RouteDialog title={eventTitle(fields)} back={view.link()}>
      <ConflictNotice item={item} />
      <dl class="record-facts">
        <Fact label="When">{here}</Fact>
        <Fact label={`In ${zone}`}>{zone !== 'UTC' && there !== here && there}</Fact>
        <Fact label="Repeats">{repeatText(item)}</Fact>
        <Fact label="Reminders">{reminders.join('\n')}</Fact>
        <Fact label="Location">{textOf(fields.location)}</Fact>
        <Fact label="Status">{capitalize(textOf(fields.status).toLowerCase())}</Fact>
        <Fact label="Organizer">{people(fields.organizers)}</Fact>
        <Fact label="Guests">{people(fields.attendees)}</Fact>
        <Fact label="Link">{url && <WebLink url={url} />}</Fact>
        <Fact label="Description">{textOf(fields.description)}</Fact>
        <Fact label="Calendar">{item.calendar.title}</Fact>
        <Fact label="Shared with">{place.space?.name}</Fact>
      </dl>
      <Dom
        render={() => attachmentList(place.backend, refOf(item), attachmentsOf(fields))}
        deps={[item]}
      />
      <Actions {...{ item, all, calendars, view }} at={start} />
    </RouteDialog>
  );
}

function whenText({ from, to, allDay }: Occurrence<Item>) {
  const timeStyle = allDay ? undefined : 'short';
  const format = Intl.DateTimeFormat(undefined, { dateStyle: 'full', timeStyle, timeZone: 'UTC' });
  return format.formatRange(from, allDay ? to - 1 : to);
}

function repeatText({ fields }: Item) {
  const { rule, until, startDate } = eventForm(fields, localZoneName());
  const end = until && `, until ${formatWall(parseWall(until), { dateStyle: 'long' })}`;
  return rule && ruleText(rule, parseWall(startDate)) + end;
}

const people = (value: unknown) =>
  listOf(value)
    .map((person) => textsOf([person, fieldsOf(person).name, fieldsOf(person).address])[0])
    .join('\n');

function Actions({ item, all, calendars, at, view }: Required<Props>) {
  const context = usePod();
  const { main = item, edited } = seriesOf(item, all);
  const isSeries = repeats(scheduleOf(main.fields));
  const paths = (isSeries ? [main, ...edited] : [item]).map(({ path }) => path);
  const [title, back] = [eventTitle(item.fields), view.link()];
  const leave = () => location.replace(back);
  const editOne = () =>
    isSeries && item === main
      ? editOccurrence(context, item, at, leave)
      : editEvent(context, item, { edited: [], calendars }, leave);
  if (!isSeries) return <ItemActions {...{ item, title, back }} edit={editOne} />;
  const deleteAll = () =>
    confirmDelete(context, {
      title,
      space: item.space,
      remove: () => item.place.backend.call('data.batch', { ops: paths.map(deletion) }),
      onDeleted: leave,
    });
  const deleteOne = async () => {
    await skipOccurrence(main, item, at);
    await context.monitor.refresh();
    leave();
  };
  const editAll = () => editEvent(context, main, { edited, calendars }, leave);
  return (
    <ItemActions
      {...{ item, title, paths, back }}
      edit={() => askScope(context, item, 'Edit', [editOne, editAll])}
      remove={() => askScope(context, item, 'Delete', [deleteOne, deleteAll])}
    />
  );
}

const deletion = (path: string) => ({ op: 'delete' as const, path });

async function skipOccurrence({ path, place: { backend } }: Item, item: Item, at: number) {
  // Read again, to keep exclusions that arrived while the dialog was open.
  const base = fieldsOf((await backend.call('data.get', { path })).document.fields);
  const schedule = scheduleOf(base);
  if (!schedule) throw new Error('This event no longer has a date.');
  const fields = withoutOccurrence(schedule, replacedStart(item.fields, schedule) ?? at);
  // Saved as a text edit, which merges with another device's edit of other lines.
  if (await saveChanges(backend, path, base, fields)) {
    throw new Error('This event was changed just now. Try again.');
  }
  if (item.path !== path) await backend.call('data.delete', { path: item.path });
}

function askScope(context: Context, { place }: Item, verb: string, actions: (() => unknown)[]) {
  const { close } = openDialog(context, `${verb} a repeating event`, () => (
    <>
      {place.space && <p>This applies to everyone in {place.space.name}.</p>}
      {['Only this event', 'All events'].map((text, index) => (
        <Button key={text} onClick={() => choose(index)}>
          {text}
        </Button>
      ))}
    </>
  ));
  const choose = (index: number) => {
    close();
    return actions[index]();
  };
}
