// The form for an event.

import { useRef } from 'preact/hooks';
import type { Parent } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { OWN_APP, findDocument } from '../model/documents.js';
import { Check, Input, type InputsProps, Select, openEditor } from '../records/editor.tsx';
import { timestamp } from '../records/fields.ts';
import type { Item } from '../records/items.ts';
import type { Context, Fields } from '../types.js';
import { type Calendar, type CalendarEvent, DEFAULT_ID } from './calendars.ts';
import { calendarLabel, digest, placement } from './calendars.ts';
import { detachedOccurrence, eventChanges, eventForm, followSeries, withStart } from './edit.ts';
import type { EventForm } from './edit.ts';
import { type Visibility, audience } from './list.tsx';
import { reminderChoices, reminderText } from './reminders.ts';
import { ruleText } from './rule.ts';
import { scheduleOf, timeFields } from './schedule.ts';
import { moveOps } from './store.ts';
import { HOUR_MS, parseWall } from './time.ts';
import type { View } from './views.tsx';
import { localZoneName, toInstant } from './zones.ts';

const RULES: [string, string][] = [
  ['', 'Never'],
  ['FREQ=DAILY', 'Every day'],
  ['FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR', 'Every weekday'],
  ['FREQ=WEEKLY', 'Every week'],
  ['FREQ=WEEKLY;INTERVAL=2', 'Every 2 weeks'],
  ['FREQ=MONTHLY', 'Every month'],
  ['FREQ=YEARLY', 'Every year'],
];

const EDITOR = {
  title: 'Edit event',
  collection: 'events',
  Inputs,
  toForm: (fields: Fields) => eventForm(fields, localZoneName()),
  toChanges: (base: Fields, form: EventForm) => eventChanges(base, form, localZoneName()),
};

type PlacedForm = EventForm & { calendar: string };

/** The editor with a choice among `calendars`. An event in `current` keeps its fields. */
function editorIn(calendars: Calendar[], initial: Calendar, current?: Calendar) {
  const find = (form: PlacedForm) => calendars.find(({ key }) => key === form.calendar);
  const chosen = (form: PlacedForm) => {
    const calendar = find(form);
    if (!calendar) throw new Error('Choose a calendar.');
    return calendar;
  };
  const Placed = ({ form, base, set }: InputsProps<PlacedForm>) => {
    const calendar = find(form);
    return (
      <Inputs {...{ form, base, set }}>
        {(calendars.length > 1 || !calendar || calendar.place.space) && (
          <Select
            label="Calendar"
            hint={calendar && audience(calendar.place)}
            options={calendars.map((it) => [it.key, calendarLabel(it)])}
            value={form.calendar}
            set={(key) => set({ calendar: key })}
          />
        )}
      </Inputs>
    );
  };
  return {
    ...EDITOR,
    Inputs: Placed,
    chosen,
    toForm: (fields: Fields) => ({ ...EDITOR.toForm(fields), calendar: initial.key }),
    toChanges(base: Fields, form: PlacedForm) {
      const calendar = chosen(form);
      const isDefault = calendar.id === DEFAULT_ID && !calendar.name;
      const isImplied = current ? calendar === current : isDefault;
      return { ...EDITOR.toChanges(base, form), ...(!isImplied && placement(calendar)) };
    },
  };
}

export function newEvent(context: Context, view: View, all: Calendar[], visibility: Visibility) {
  const calendars = all.filter(({ place, takesEvents }) => place.writable && takesEvents);
  if (calendars.length === 0) throw new Error('You can only read these calendars.');
  // Sharing is the user's choice, so a shared calendar is the default only if there is no other.
  const shown = calendars.find(({ key, place }) => !place.space && visibility.shows(key));
  const editor = editorIn(calendars, shown ?? calendars[0]);
  const start = toInstant(view.zone, view.day + 9 * HOUR_MS);
  const fields = {
    type: 'event',
    uid: crypto.randomUUID(),
    start: timestamp(start),
    end: timestamp(start + HOUR_MS),
    allDay: false,
    timeZone: localZoneName(),
    createdAt: timestamp(Date.now()),
  };
  openEditor<PlacedForm>(context, {
    ...editor,
    title: 'New event',
    fields,
    spaceOf: (form) => editor.chosen(form).place.space?.id,
    onSaved(_id, base, changes, form) {
      visibility.set(form.calendar, true);
      location.replace(view.link({ day: EDITOR.toForm({ ...base, ...changes }).startDate }));
    },
  });
}

/** `edited` lists the separately edited occurrences of a series. */
type Related = { edited: Item[]; calendars: Calendar[] };

export function editEvent(
  context: Context,
  item: CalendarEvent,
  related: Related,
  done: () => void,
) {
  const { calendar: current, fields } = item;
  // An occurrence stays with its series, and only Share moves an event to another place.
  const isChoice = ({ place, takesEvents }: Calendar) =>
    place.space?.id === item.space && takesEvents && !fields.recurrenceId;
  const choices = related.calendars.filter((it) => it === current || isChoice(it));
  const editor = editorIn(choices, current, current);
  const onSaved = async (_id: string, base: Fields, changes: Fields, form: PlacedForm) => {
    const moved = 'calendarId' in changes ? related.edited.map(({ path }) => path) : [];
    const ops = [
      ...followSeries(base, changes, related.edited),
      ...moveOps(moved, editor.chosen(form)),
    ];
    if (ops.length > 0) await item.place.backend.call('data.batch', { ops });
    done();
  };
  openEditor<PlacedForm>(context, { ...editor, ...item, onSaved });
}

export function editOccurrence(context: Context, item: Item, at: number, done: () => void) {
  const schedule = scheduleOf(item.fields);
  if (!schedule) return;
  const fields = detachedOccurrence(item, schedule, at);
  // The lines come from the series. An update makes the pod drop the values that were replaced.
  const onSaved = async (id: string) => {
    const modifiedAt = timestamp(Date.now());
    await item.place.backend.call('data.update', { path: `events/${id}`, fields: { modifiedAt } });
    done();
  };
  const draft = `${item.id}@${at}`;
  // Two devices that edit this occurrence write one document, so that it does not show twice.
  const preferredId = async () => {
    const id = await digest(draft);
    const found = await findDocument(item.place.backend, { app: OWN_APP, path: `events/${id}` });
    return found ? undefined : id;
  };
  openEditor(context, { ...EDITOR, space: item.space, draft, fields, preferredId, onSaved });
}

function Inputs({ form, base, set, children }: Parent<InputsProps<EventForm>>) {
  const text = (name: Exclude<keyof EventForm, 'allDay' | 'reminders'>) => ({
    value: form[name],
    set: (value: string) => set({ [name]: value }),
  });
  const old = EDITOR.toForm(base);
  const zones = [old.zone, localZoneName(), 'UTC', ...Intl.supportedValuesOf('timeZone')].map(
    (name): [string, string] => [name, name.replaceAll('_', ' ') || 'Local time, anywhere'],
  );
  const rules = new Map(RULES);
  if (!rules.has(old.rule)) rules.set(old.rule, ruleText(old.rule, parseWall(old.startDate)));
  // A date or time is empty while it is half typed.
  const complete = useRef(form);
  if (form.startDate && form.startTime) complete.current = form;
  const setDate = (date: string) => set(withStart(complete.current, date, form.startTime));
  const setTime = (time: string) => set(withStart(complete.current, form.startDate, time));
  // The export names an occurrence in the notation of its own start, which must match the series.
  const isWhole = !base.recurrenceId;
  const timed = !form.allDay;
  return (
    <>
      <Input label="Title" required {...text('title')} />
      {children}
      {isWhole && <Check label="All day" value={form.allDay} set={(allDay) => set({ allDay })} />}
      <div class="columns">
        <Input label="Date" type="date" value={form.startDate} set={setDate} />
        {timed && <Input label="Time" type="time" value={form.startTime} set={setTime} />}
      </div>
      {timeFields(base)[1] && (
        <div class="columns">
          <Input label="End date" type="date" {...text('endDate')} />
          {timed && <Input label="End time" type="time" {...text('endTime')} />}
        </div>
      )}
      {timed && <Select label="Time zone" options={zones} {...text('zone')} />}
      {isWhole && (
        <div class="columns">
          <Select label="Repeat" options={[...rules]} {...text('rule')} />
          {form.rule && <Input label="Until" type="date" {...text('until')} />}
        </div>
      )}
      <Reminders {...{ form, base, set }} />
      <Input label="Location" {...text('location')} />
      <Input label="Description" type="lines" {...text('description')} />
    </>
  );
}

function Reminders({ form: { reminders, allDay }, set }: InputsProps<EventForm>) {
  const choices = reminderChoices(allDay);
  const unused = choices.find((it) => !reminders.includes(it));
  const replace = (at: number, ...values: number[]) =>
    set({ reminders: reminders.toSpliced(at, 1, ...values) });
  return (
    <>
      {reminders.map((minutes, at) => {
        const label = at === 0 ? 'Reminder' : `Reminder ${at + 1}`;
        const all = [minutes, ...choices].sort((a, b) => a - b);
        return (
          <div key={at} class="reminder">
            <Select
              label={label}
              options={all.map((it) => [String(it), reminderText(it, allDay)])}
              value={String(minutes)}
              set={(value) => replace(at, Number(value))}
            />
            <Button
              kind="quiet"
              icon="close"
              label={`Remove ${label}`}
              onClick={() => replace(at)}
            />
          </div>
        );
      })}
      {unused !== undefined && (
        <div class="actions">
          <Button onClick={() => replace(reminders.length, unused)}>Add reminder</Button>
        </div>
      )}
      {reminders.length > 0 && (
        <small>
          Reminders appear here while Calendar is open. They ring in Rhizome’s desktop app, and in a
          connected calendar app, such as your phone’s own.
        </small>
      )}
    </>
  );
}
