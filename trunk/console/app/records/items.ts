// Loads and saves contacts, events and bookmarks, privately and in spaces.

import { useLive } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { OWN_APP } from '../model/documents.js';
import { hasCode } from '../model/error.js';
import { baseName } from '../model/format.js';
import { fieldsOf } from '../model/values.js';
import { type Place, fromPlaces } from '../share/places.ts';
import type { Backend, Fields } from '../types.js';
import { href } from '../ui/route.js';
import { timestamp, withoutBlanks } from './fields.ts';

export interface Item {
  id: string;
  path: string;
  fields: Fields;
  conflicts?: number;
  createdMs?: number | null;
  space?: string;
  place: Place;
}

export function useItems(collection: string) {
  const { backend } = usePod();
  return useLive(() => loadItems(backend, collection), [backend, collection]);
}

export function loadItems(backend: Backend, collection: string) {
  const load = async (place: Place) => {
    const { documents } = await place.backend.call('data.query', { collection });
    return documents.map(({ path, fields, conflicts, created_ms: createdMs }) => ({
      id: baseName(path),
      path,
      fields: fieldsOf(fields),
      conflicts,
      createdMs,
      space: place.space?.id,
    }));
  };
  return fromPlaces(backend, load);
}

export const keyOf = ({ space = '', id }: Item) => `${space}/${id}`;

export const refOf = ({ path }: Item) => ({ app: OWN_APP, path });

/** An address without the parameters that are empty. */
export function link(screen: string, params: Record<string, string | undefined>) {
  const given = Object.entries(params).filter((pair): pair is [string, string] => !!pair[1]);
  return href(screen, given.length > 0 ? Object.fromEntries(given) : undefined);
}

/** The item that an address names. It is also found after it moved to or from a space. */
export function chosenItem<T extends Item>(items: T[], params: URLSearchParams): T | undefined {
  const named = items.filter(({ id }) => id === params.get('id'));
  return named.find(({ space = null }) => space === params.get('space')) ?? named[0];
}

/** An empty `reminders` stays: it removes the alarms of an event that lacks the field. */
const toStore = ({ reminders, ...fields }: Fields): Fields => ({
  ...withoutBlanks(fields),
  ...(reminders !== undefined && { reminders }),
});

export async function createItem(backend: Backend, path: string, fields: Fields) {
  const modifiedAt = timestamp(Date.now());
  await backend.call('data.set', { path, fields: toStore({ ...fields, modifiedAt }) });
}

/**
 * Merges `changes` into a document that was loaded as `base`. A blank value removes its field.
 * If that would overwrite other edits, it writes nothing and returns the stored values.
 */
export async function saveChanges(backend: Backend, path: string, base: Fields, changes: Fields) {
  const loaded = Object.fromEntries(Object.keys(changes).map((name) => [name, base[name]]));
  // Unlike a removed field, an empty list merges with an entry that another device adds.
  const lists = Object.entries(changes).filter(([, value]) => Array.isArray(value));
  const emptied = path.startsWith('contacts/') ? Object.fromEntries(lists) : {};
  const { collisions, current } = await backend
    .call('data.save', { path, base: loaded, fields: { ...emptied, ...toStore(changes) } })
    .catch((error: unknown) => {
      if (!hasCode(error, 'not-found')) throw error;
      throw new Error('This was deleted or moved while you edited it. Look for it in Trash.');
    });
  if (collisions.length === 0) return undefined;
  return Object.fromEntries(collisions.map((name) => [name, fieldsOf(current)[name]]));
}
