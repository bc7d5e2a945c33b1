// What Firestore's client refuses before it writes anything. The pod would refuse it, too, but later: an app
// that does not wait for the promise would not hear of it where it made the mistake.

import { isMap } from '../values.js';
import { invalid } from './error.js';
import { FieldValue } from './operations.js';
import { fieldPath } from './paths.js';
import { DocumentReference } from './references.js';
import { VectorValue } from './types.js';

const RESERVED = /^__.*__$/s;

/** What operations are called that are not called as their tag. */
const NAMES = { $serverTime: 'serverTimestamp', $delete: 'deleteField' };

/**
 * Throws if a value cannot stand there. Of the place it is known why it takes no operations, or no deletions, if
 * that is so; whether it `isElement` of an array; and whether it `isAsked` for and not written.
 */
export function check(db, value, place) {
  if (value instanceof FieldValue) checkOperation(db, value, place);
  else if (value instanceof DocumentReference) checkReference(db, value);
  else if (value instanceof VectorValue) checkVector(value);
  else if (Array.isArray(value)) checkArray(db, value, place);
  else if (isMap(value)) checkMap(db, value, place);
}

function checkMap(db, fields, place) {
  for (const [name, value] of Object.entries(fields)) {
    if (!place.isAsked) checkName(name);
    check(db, value, { ...place, isElement: false });
  }
}

function checkArray(db, values, place) {
  // Lists of a query may hold arrays.
  if (place.isElement && !place.isAsked) throw invalid('Nested arrays are not supported; put a map between them.');
  const noOperations = place.noOperations ?? 'is not supported inside arrays';
  for (const value of values) check(db, value, { ...place, noOperations, isElement: true });
}

function checkOperation(db, { tag, operand }, { noOperations, noDeletions }) {
  const why = noOperations ?? (tag === '$delete' && noDeletions);
  if (why) throw invalid(`${NAMES[tag] ?? tag.slice(1)}() ${why}.`);
  check(db, operand, { noOperations: 'cannot stand inside another operation' });
}

/** It is kept as a path, which would lead to another document here. */
function checkReference(db, { firestore }) {
  const [theirs, ours] = [firestore, db].map(({ _databaseId: { projectId, database } }) => `${projectId}/${database}`);
  if (theirs === ours) return;
  throw invalid(`Document reference is for database ${theirs} but should be for database ${ours}.`);
}

function checkVector(vector) {
  if (vector.toArray().some((one) => typeof one !== 'number')) throw invalid('A vector holds only numbers.');
}

function checkName(name) {
  if (name === '') throw invalid('Document fields must not be empty.');
  if (RESERVED.test(name)) throw invalid(`Document fields cannot begin and end with "__": ${name}.`);
}

/** Throws if no field can have that path. */
export function checkPath(path) {
  fieldPath(path)._names.forEach(checkName);
}
