// The items that changed last, from a few small queries in each place.

import { documentOf } from '../model/changes.ts';
import { OWN_APP, findDocument } from '../model/documents.js';
import { hasCode } from '../model/error.js';
import { destination } from '../search/item.tsx';
import { type Place, fromPlaces } from '../share/places.ts';
import type { Api, Backend } from '../types.js';

const SHOWN = 6;
const LOG_ENTRIES = 20;

export async function recentItems(backend: Backend) {
  const { items, warnings } = await fromPlaces(backend, async (place) => {
    const found = await Promise.all([latestNotes(place), place.space ? [] : latestInLog(place)]);
    return [...new Map(found.flat().map((document) => [document.path, document])).values()];
  });
  items.sort((a, b) => (b.updated_ms ?? 0) - (a.updated_ms ?? 0));
  return { items: items.slice(0, SHOWN), warnings };
}

/** The editor sets `editedMs`, and imports set `modifiedAt`. Other notes only fill the list. */
async function latestNotes({ backend }: Place) {
  const query = async (...fields: string[]) => {
    const order = fields.map((field) => ({ field, dir: 'desc' as const }));
    const request = { collection: 'notes', order, limit: SHOWN };
    return (await backend.call('data.query', request)).documents;
  };
  const dated = await Promise.all([query('editedMs'), query('modifiedAt')]);
  const isFull = dated.some((documents) => documents.length === SHOWN);
  return [...dated.flat(), ...(isFull ? [] : await query())];
}

async function latestInLog({ backend, shows }: Place) {
  const paths: string[] = [];
  const onEvent = (entry: Api['Entry']) => {
    const ref = documentOf(entry);
    if (ref && destination(ref) && shows(ref.path)) paths.unshift(ref.path);
  };
  await backend.call('log.tail', { limit: LOG_ENTRIES }, { onEvent });
  const find = (path: string) =>
    findDocument(backend, { app: OWN_APP, path }).catch((error) => {
      // A summary can cut a path short, and `fromPlaces` warns of an unavailable space.
      if (hasCode(error, 'invalid-argument') || hasCode(error, 'unavailable')) return null;
      throw error;
    });
  const documents = await Promise.all([...new Set(paths)].slice(0, SHOWN).map(find));
  return documents.filter((document) => document !== null);
}
