// Deleted documents and files of all places, as one list.

import { OWN_APP, isUserData } from '../model/documents.js';
import { capitalize } from '../model/format.js';
import { titleOf } from '../model/values.js';
import { listTrashed, untrash } from '../notes/trashed.ts';
import { matches } from '../records/text.ts';
import { wasMoved } from '../share/move.ts';
import { type Place, fromPlaces, listPlaces } from '../share/places.ts';
import type { Backend } from '../types.js';
import type { IconName } from '../ui/icons.js';
import { deletedFiles } from './files.ts';

export const PAGE = 50;

const ICONS = new Map<string, IconName>([
  ['notes', 'notes'],
  ['contacts', 'contacts'],
  ['events', 'calendar'],
  ['bookmarks', 'bookmarks'],
]);

export interface Trashed {
  id: string;
  icon: IconName;
  title: string;
  origin: string;
  deletedMs: number;
  by?: string;
  /** Whether no device stores the file's contents any more. */
  isLost?: boolean;
  /** Absent if this device lacks the history that has the item. */
  restore?(): Promise<unknown>;
  /** The files of a deletion that took several. */
  parts?(): Trashed[];
}

export type Filter = { app?: string; collection?: string; files?: boolean; query?: string };

/** The `limit` most recent deletions. */
export async function listTrash(backend: Backend, filter: Filter, limit: number) {
  const { places } = await listPlaces(backend);
  const { items, warnings } = await fromPlaces(backend, async (place) => {
    const sources = [];
    if (!filter.files) {
      for (const app of await appsOf(place, filter))
        sources.push(documents(place, places, app, filter.collection));
      const hasNotes = (filter.app ?? OWN_APP) === OWN_APP && (filter.collection ?? 'notes') === 'notes';
      if (hasNotes) sources.push(importedFromTrash(place));
    }
    if (!filter.app) {
      const { folders } = await place.backend.call('files.folders', {});
      sources.push(...folders.map((folder) => deletedFiles(place.backend, folder)));
    }
    return (await Promise.all(sources.map((source) => take(source, limit + 1, filter)))).flat();
  });
  items.sort((a, b) => b.deletedMs - a.deletedMs);
  return { items: items.slice(0, limit), more: items.length > limit, warnings };
}

async function appsOf({ backend }: Place, { app }: Filter) {
  if (app) return [app];
  const { apps = [] } = await backend.call('data.ls', { limit: 1 });
  return [OWN_APP, ...apps].filter((one) => isUserData({ app: one, path: '' }));
}

async function take(source: AsyncGenerator<Trashed>, limit: number, { query }: Filter) {
  const items: Trashed[] = [];
  const isFound = ({ title, origin }: Trashed) => !query || matches(query, [title, origin]);
  for await (const item of source) {
    items.push(
      ...(isFound(item) ? [item] : (item.parts?.().filter(isFound).slice(0, limit) ?? [])),
    );
    if (items.length >= limit) break;
  }
  return items;
}

async function* importedFromTrash({ backend, shows }: Place) {
  for (const { path, fields, created_ms } of await listTrashed(backend)) {
    if (!shows(path)) continue;
    yield {
      id: `${OWN_APP} ${path}`,
      icon: 'notes',
      title: titleOf(fields, 'Untitled'),
      origin: 'Notes, imported from a trash',
      deletedMs: created_ms ?? 0,
      restore: () => untrash(backend, path),
    } satisfies Trashed;
  }
}

async function* documents(place: Place, places: Place[], app: string, collection?: string) {
  const { backend } = place;
  let after: string | null | undefined;
  do {
    const page = await backend.call('data.trash', { app, collection, after, limit: PAGE + 1 });
    for (const deleted of page.documents) {
      const { path, change: event, fields, by } = deleted;
      const [kind] = path.split('/');
      if (!isUserData({ app, path }) || kind.startsWith('rhizome.')) continue;
      if (!place.shows(path, app) || wasMoved(deleted, place, places)) continue;
      const icon = app === OWN_APP ? ICONS.get(kind) : undefined;
      yield {
        id: `${app} ${path}`,
        icon: icon ?? 'data',
        title: titleOf(fields, icon && fields ? 'Untitled' : path),
        origin: app === OWN_APP ? capitalize(kind) : `${app} / ${kind}`,
        deletedMs: deleted.deleted_ms,
        by,
        restore: event ? () => backend.call('data.restore', { app, path, event }) : undefined,
      } satisfies Trashed;
    }
    after = page.next;
  } while (after);
}
