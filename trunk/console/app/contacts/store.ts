// Stores the result of a merge.

import { newId } from '../model/documents.js';
import { fieldsOf } from '../model/values.js';
import { listOf, timestamp } from '../records/fields.ts';
import type { Item } from '../records/items.ts';
import { readFields } from '../share/move.ts';
import type { Fields } from '../types.js';
import { combine } from './combine.ts';
import { contactName, relatedContacts } from './contact.ts';

/**
 * Replaces contacts of one place with a new one, in one batch, and returns its id. It joins their
 * groups among `all`. The originals are deleted unchanged and their groups still name them, so
 * restoring them brings everything back.
 */
export async function mergeContacts(items: Item[], all: Item[]) {
  const [{ place }] = items;
  const originals: Fields[] = [];
  for (const { path } of items) originals.push(await readFields(place, path));
  const large = originals.find(({ vcard = '' }) => typeof vcard !== 'string');
  if (large) throw new Error(`The card of ${contactName(large)} is too large to merge.`);
  const [id, uid] = [newId(), crypto.randomUUID()];
  const joins = [];
  for (const { path } of new Set(items.flatMap((item) => relatedContacts(item, all)))) {
    const { document } = await place.backend.call('data.get', { path });
    const members = [...listOf(fieldsOf(document.fields).members), uid];
    joins.push({ op: 'update' as const, path, fields: { members } });
  }
  const fields = { ...combine(originals), uid, modifiedAt: timestamp(Date.now()) };
  await place.backend.call('data.batch', {
    ops: [
      { op: 'create', path: `contacts/${id}`, fields },
      ...joins,
      ...items.map(({ path }) => ({ op: 'delete' as const, path })),
    ],
  });
  return id;
}
