// What a program without types may give by mistake. It is refused, for JavaScript would make a name of it, or leave it
// out, and a write would go elsewhere or erase fields.

import { RhizomeError } from './error.js';

/** A name or a path, which is a text. `more` is what was given behind it, as to the functions of Firestore. */
export function nameOf(what, name, more = []) {
  if (typeof name !== 'string') throw RhizomeError.invalid(`${what} must be a string, got ${described(name)}`);
  const goesOn = more.some((part) => typeof part === 'string');
  if (goesOn) throw RhizomeError.invalid(`${what} must be a single string; write \`${[name, ...more].join('/')}\``);
  return name;
}

/** Whether the options of a `set` ask for a merge. The caller handles the option named `other`. */
export function merges(options = false, other = undefined) {
  // As in `isKnown && { merge: true }`.
  if (options === false) return false;
  if (typeof options !== 'object' || options === null) {
    throw RhizomeError.invalid(`set(): options must be an object such as { merge: true }, got ${described(options)}`);
  }
  const { merge = false, ...others } = options;
  const unknown = Object.keys(others).find((name) => name !== other);
  if (unknown) throw RhizomeError.invalid(`set(): unknown option \`${unknown}\`; use { merge: true } to keep other fields`);
  if (typeof merge !== 'boolean') throw RhizomeError.invalid(`set(): merge must be a boolean, got ${described(merge)}`);
  return merge;
}

/** Whether the options of a write ask to wait for its commit. */
export function waitsForCommit(options) {
  const wait = options?.wait ?? 'local';
  if (wait === 'local' || wait === 'committed') return wait === 'committed';
  throw RhizomeError.invalid(`wait must be 'local' or 'committed', got ${described(wait)}`);
}

/** A function that is called later, when nobody could be told that it is none. */
export function checkFunction(what, given) {
  if (typeof given !== 'function') throw RhizomeError.invalid(`${what} must be a function, got ${described(given)}`);
}

/** Whoever names a field to `delete` does not mean the whole document. */
export function checkNoField(field) {
  if (typeof field !== 'string' && !Array.isArray(field)) return;
  throw RhizomeError.invalid('delete(): unexpected field argument; to remove one field, use update({ name: deleteField() })');
}

/** What something is, and what was likely meant. */
export function described(value) {
  if (typeof value === 'string') return `the string ${JSON.stringify(value)}`;
  if (Object(value) !== value) return String(value);
  if (typeof value.then === 'function') return 'a promise (await it first)';
  if (value.ref?._isOf) return 'a document snapshot (use its `id` or `ref`)';
  if (typeof value === 'function') return 'a function';
  if (Array.isArray(value)) return 'an array';
  return value._isOf ? 'a reference (use its `id` or `path`)' : 'an object';
}
