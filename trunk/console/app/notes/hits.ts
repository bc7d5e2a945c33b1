// Removes the search results that Notes does not list.

import { OWN_APP } from '../model/documents.js';
import { inSpace } from '../model/spaces.js';
import { listShares } from '../share/shares.ts';
import type { Backend, Ref } from '../types.js';
import { keyOf } from './address.ts';
import { listTrashed } from './trashed.ts';

type Hit = Ref & { space?: string | null };

const isNote = ({ app, path }: Hit) => app === OWN_APP && path.startsWith('notes/');
const keyOfHit = ({ path, space }: Hit) => keyOf({ path, space: space ?? undefined });

/** Drops trashed notes, and the private original of a shared note that is among the hits too. */
export async function listedHits<T extends Hit>(backend: Backend, hits: T[]) {
  const notes = hits.filter(isNote);
  const [found, spaces] = [new Set(notes.map(keyOfHit)), new Set(notes.map(({ space }) => space ?? undefined))];
  const dropped = new Set<string>();
  for (const { source, space, state } of spaces.size > 1 ? await listShares(backend) : []) {
    if (source.kind !== 'note' || state === 'stalled') continue;
    if (found.has(keyOf({ path: source.copy, space }))) dropped.add(keyOf({ path: source.note }));
  }
  for (const space of spaces) {
    const trashed = await listTrashed(space ? inSpace(backend, space) : backend);
    for (const { path } of trashed) dropped.add(keyOf({ path, space }));
  }
  return hits.filter((hit) => !isNote(hit) || !dropped.has(keyOfHit(hit)));
}
