// The calendars: hiding them, and the form that creates or edits one.

import { useState } from 'preact/hooks';
import { Icon } from '../components/blocks.tsx';
import { Button, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { usePod } from '../hooks/pod.ts';
import { newId } from '../model/documents.js';
import { count } from '../model/format.js';
import { Input, Select } from '../records/editor.tsx';
import { changedFields, split } from '../records/fields.ts';
import { createItem } from '../records/items.ts';
import { confirmDelete } from '../share/delete.tsx';
import { everyoneIn } from '../share/people.ts';
import type { Place } from '../share/places.ts';
import { usePreference } from '../shell/preference.ts';
import { BIRTHDAYS } from './birthdays.ts';
import { COLORS, type Calendar, DEFAULT_ID, calendarLabel, freeColor } from './calendars.ts';
import { deleteCalendar, saveCalendar } from './store.ts';
import { tint } from './views.tsx';

export type Visibility = ReturnType<typeof useVisibility>;

/** Which calendars this browser shows, by key. */
export function useVisibility() {
  const [stored, store] = usePreference('hidden-calendars');
  const hidden = split(stored, '\n');
  return {
    shows: (key: string) => !hidden.includes(key),
    set: (key: string, isShown: boolean) =>
      store([...hidden.filter((it) => it !== key), ...(isShown ? [] : [key])].join('\n')),
  };
}

export const audience = ({ space }: Place) =>
  space ? `Visible to ${everyoneIn(space)}.` : undefined;

/** Every space has a default calendar, but most spaces share something else. */
const isListed = ({ id, name, place, size }: Calendar) =>
  id !== DEFAULT_ID || !place.space || name !== '' || size > 0;

export function CalendarList(props: { calendars: Calendar[]; visibility: Visibility }) {
  const { calendars, visibility } = props;
  const context = usePod();
  const edit = (calendar?: Calendar) =>
    openDialog(context, calendar ? 'Edit calendar' : 'New calendar', (close) => (
      <CalendarForm {...{ calendar, calendars, close }} />
    ));
  const toggle = (key: string, title: string, label = title) => (
    <label class="check">
      <input
        type="checkbox"
        aria-label={label}
        checked={visibility.shows(key)}
        onChange={(event) => visibility.set(key, event.currentTarget.checked)}
      />
      <span class="clip">{title}</span>
    </label>
  );
  return (
    <div class="calendar-list" role="group" aria-label="Calendars">
      {calendars.filter(isListed).map((it) => (
        <span key={it.key} class="calendar-chip" style={tint(it)} title={calendarLabel(it)}>
          {toggle(it.key, it.title, calendarLabel(it))}
          {it.place.space && <Icon name="spaces" />}
          {it.place.writable && (
            <Button
              kind="quiet"
              icon="edit"
              label={`Edit ${calendarLabel(it)}`}
              onClick={() => edit(it)}
            />
          )}
        </span>
      ))}
      <span class="calendar-chip" style={tint(BIRTHDAYS)}>
        {toggle(BIRTHDAYS.key, BIRTHDAYS.title)}
      </span>
      <Button kind="quiet" icon="plus" onClick={() => edit()}>
        New calendar
      </Button>
    </div>
  );
}

type FormProps = { calendar?: Calendar; calendars: Calendar[]; close: () => void };

function CalendarForm({ calendar, calendars, close }: FormProps) {
  const context = usePod();
  const { backend, monitor } = context;
  const places = [...new Set(calendars.map((it) => it.place))].filter((it) => it.writable);
  const old = { name: calendar?.title ?? '', color: calendar?.color ?? freeColor(calendars) };
  const [name, setName] = useState(old.name);
  const [color, setColor] = useState(old.color);
  const [place, setPlace] = useState<Place | undefined>(calendar?.place ?? places[0]);
  const save = async () => {
    const fields = { name: name.trim(), color };
    if (!fields.name) throw new Error('Enter a name.');
    if (!place) throw new Error('You can only read these calendars.');
    // Exports and imports identify a calendar by its name.
    const isTaken = calendars.some((it) => it.place === place && it.title === fields.name);
    if (isTaken && fields.name !== old.name) throw new Error('Another calendar has this name.');
    const changes = changedFields(old, fields);
    if (!calendar) await createItem(place.backend, `calendars/${newId()}`, fields);
    else if (Object.keys(changes).length > 0) await saveCalendar(backend, calendar, changes);
    await monitor.refresh();
    close();
  };
  const remove = (it: Calendar) =>
    confirmDelete(context, {
      title: it.size > 0 ? `${it.title} and its ${count(it.size, 'event')}` : it.title,
      space: it.place.space?.id,
      remove: () => deleteCalendar(backend, it),
      onDeleted: close,
    });
  const colors = new Map(COLORS).set(old.color, COLORS.get(old.color) ?? 'Custom');
  const idOf = (it?: Place) => it?.space?.id ?? '';
  return (
    <Form submit="Save" onSubmit={save} onCancel={close}>
      <Input label="Name" required value={name} set={setName} />
      <Select label="Colour" options={[...colors]} value={color} set={setColor} />
      {!calendar && (
        <Select
          label="Shared with"
          hint={(place && audience(place)) ?? 'To share a calendar, create it in a space.'}
          options={places.map((it) => [idOf(it), it.space?.name ?? 'Nobody'])}
          value={idOf(place)}
          set={(id) => setPlace(places.find((it) => idOf(it) === id))}
        />
      )}
      {calendar?.place.space && <small>Everyone in {place?.space?.name} sees the change.</small>}
      {calendar && calendar.id !== DEFAULT_ID && (
        <div class="actions">
          <Button icon="trash" onClick={() => remove(calendar)}>
            Delete calendar
          </Button>
        </div>
      )}
    </Form>
  );
}
