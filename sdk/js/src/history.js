// What happened to a document, as apps have it: its changes, and values that lost.

import { Operation } from './operations.js';
import { decode, decodeFields } from './values.js';

/** Changes of a field, as a request would have them; of a text or a list, what was inserted. */
const OPERATIONS = [
  '$increment',
  '$minimum',
  '$maximum',
  '$arrayUnion',
  '$arrayRemove',
  '$serverTime',
  '$delete',
  '$edit',
];

/** A change of a document. `tags` reads values. */
export function changeOf(told, tags) {
  const operation = (tag) => [tag, (operand) => new Operation(tag, decode(operand, tags))];
  const { event, device, kind, durability, yielded } = told;
  const at = new Date(told.at_ms);
  const fields = decodeFields(told.fields ?? {}, { ...tags, ...Object.fromEntries(OPERATIONS.map(operation)) });
  return { event, at, device, kind, fields, durability, yielded };
}

/** A value that lost. */
export function lostOf({ id, field, value, device, at_ms, overwritten }, tags) {
  return { id, field: field ?? undefined, value: decode(value, tags), device, at: new Date(at_ms), overwritten };
}
