// The form for an event.

import { useRef } from 'preact/hooks';
import { Check, Input, type InputsProps, Select, openEditor } from '../records/editor.tsx';
import { timestamp } from '../records/fields.ts';
import type { Item } from '../records/items.ts';
import type { Context, Fields } from '../types.js';
import { detachedOccurrence, eventChanges, eventForm, followSeries, withStart } from './edit.ts';
import type { EventForm } from './edit.ts';
import { ruleText } from './rule.ts';
import { scheduleOf, timeFields } from './schedule.ts';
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

export function newEvent(context: Context, view: View) {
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
  const onSaved = (_id: string, base: Fields, changes: Fields) =>
    location.replace(view.link({ day: EDITOR.toForm({ ...base, ...changes }).startDate }));
  openEditor(context, { ...EDITOR, title: 'New event', fields, onSaved });
}

/** `edited` lists the separately edited occurrences of a series. */
export function editEvent(context: Context, item: Item, edited: Item[], done: () => void) {
  const onSaved = async (_id: string, base: Fields, changes: Fields) => {
    const ops = followSeries(base, changes, edited);
    if (ops.length > 0) await item.place.backend.call('data.batch', { ops });
    done();
  };
  openEditor(context, { ...EDITOR, ...item, onSaved });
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
  openEditor(context, { ...EDITOR, space: item.space, draft: `${item.id}@${at}`, fields, onSaved });
}

function Inputs({ form, base, set }: InputsProps<EventForm>) {
  const text = (name: Exclude<keyof EventForm, 'allDay'>) => ({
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
      <Input label="Location" {...text('location')} />
      <Input label="Description" type="lines" {...text('description')} />
    </>
  );
}
