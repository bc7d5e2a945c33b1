// The private notes that are shared in place.

import { FILES_APP } from '../../model/documents.js';
import { fieldsOf } from '../../model/values.js';
import type { Place } from '../../share/places.ts';
import { type Share, listShares } from '../../share/shares.ts';
import type { Backend } from '../../types.js';
import { asText } from '../catalog/entry.ts';

export type NoteShare = Share & { original: { path: string }; copy: { path: string; space: string } };

/** The shares of notes that are not stopped. */
export async function listNoteShares(backend: Backend) {
  return (await listShares(backend)).flatMap((share): NoteShare[] => {
    const { source, space } = share;
    if (source.kind !== 'note') return [];
    return [{ ...share, original: { path: source.note }, copy: { path: source.copy, space } }];
  });
}

/** Those whose texts are merged, so that the user sees one note. `own` is the private place. */
export async function listPairs(own: Place) {
  const shares = await listNoteShares(own.backend);
  return shares.filter(({ state, original }) => state !== 'stalled' && !own.shows(original.path));
}

/** The text that both notes had after the last merge, for each field that is merged. */
export async function mergedTexts(backend: Backend, share: Share) {
  const collection = `${share.path}/texts`;
  const { documents = [] } = await backend.call('data.ls', { app: FILES_APP, collection });
  const texts = documents.map(({ path, fields }) => [path.slice(collection.length + 1), asText(fieldsOf(fields).base)]);
  return Object.fromEntries(texts) as Record<string, string>;
}
