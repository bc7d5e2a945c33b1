// Loads calendars with their events, and saves or deletes a calendar.

import { useLive } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { OWN_APP, findDocument } from '../model/documents.js';
import { loadItems } from '../records/items.ts';
import { listPlaces } from '../share/places.ts';
import type { Backend, Fields } from '../types.js';
import { type Calendar, arrange, placement } from './calendars.ts';

type Operation = ReturnType<typeof moveOps>[number] | { op: 'delete'; path: string };

/** Keeps a batch far below the size limit of an event. */
const BATCH_EVENTS_MAX = 500;

async function loadCalendars(backend: Backend) {
  const [{ places }, stored, events] = await Promise.all([
    listPlaces(backend),
    loadItems(backend, 'calendars'),
    loadItems(backend, 'events'),
  ]);
  const warnings = [...new Set([...events.warnings, ...stored.warnings])];
  return { ...(await arrange(places, stored.items, events.items)), warnings };
}

export function useCalendars() {
  const { backend } = usePod();
  return useLive(() => loadCalendars(backend), [backend]);
}

/** The operations that put the documents at `paths` into a calendar. */
export function moveOps(paths: string[], calendar: Pick<Calendar, 'id' | 'name'>) {
  const fields = { ...placement(calendar), calendar: calendar.name || { $delete: true } };
  return paths.map((path) => ({ op: 'update' as const, path, fields }));
}

/** Writes the changed settings. A new name also goes into the events, which exports group by. */
export async function saveCalendar(root: Backend, calendar: Calendar, changes: Fields) {
  const { id, place } = calendar;
  const { name } = changes;
  // Events come first: until they have the id, they find their calendar by its old name.
  if (typeof name === 'string') {
    const paths = (await eventsIn(root, calendar))
      .filter(({ fields }) => fields.calendar !== name || fields.calendarId !== id)
      .map(({ path }) => path);
    await inBatches(place.backend, moveOps(paths, { id, name }));
  }
  await place.backend.call('data.set', { path: `calendars/${id}`, fields: changes, merge: true });
}

/** Moves a calendar and its events to Trash. Restoring an event brings its calendar back. */
export async function deleteCalendar(root: Backend, calendar: Calendar) {
  const { backend } = calendar.place;
  const paths = (await eventsIn(root, calendar)).map(({ path }) => path);
  const path = `calendars/${calendar.id}`;
  if (await findDocument(backend, { app: OWN_APP, path })) paths.push(path);
  const ops = paths.map((it) => ({ op: 'delete' as const, path: it }));
  await inBatches(backend, ops);
}

async function eventsIn(root: Backend, { key }: Calendar) {
  return (await loadCalendars(root)).events.filter(({ calendar }) => calendar.key === key);
}

async function inBatches(backend: Backend, ops: Operation[]) {
  for (let at = 0; at < ops.length; at += BATCH_EVENTS_MAX) {
    await backend.call('data.batch', { ops: ops.slice(at, at + BATCH_EVENTS_MAX) });
  }
}
