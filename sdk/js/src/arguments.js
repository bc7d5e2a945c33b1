// What a program without types may give by mistake. It is refused, for JavaScript would make a name of it, or leave it
// out, and a write would go elsewhere or erase fields.

import { RhizomeError } from './error.js';

/** A name or a path, which is a text. `more` is what was given behind it, as to the functions of Firestore. */
export function nameOf(what, name, more = []) {
  if (typeof name !== 'string') throw RhizomeError.invalid(`${what} is a text, not ${described(name)}`);
  const goesOn = more.some((part) => typeof part === 'string');
  if (goesOn) throw RhizomeError.invalid(`${what} is one text: \`${[name, ...more].join('/')}\``);
  return name;
}

/** Whether the options of a `set` ask for a merge. */
export function merges(options = {}) {
  // As in `isKnown && { merge: true }`.
  if (options === false) return false;
  if (typeof options !== 'object' || options === null) {
    throw RhizomeError.invalid(`the options of \`set\` are { merge: true }, not ${described(options)}`);
  }
  const { merge = false, ...others } = options;
  const [unknown] = Object.keys(others);
  if (unknown) throw RhizomeError.invalid(`\`set\` has no option \`${unknown}\`; { merge: true } keeps other fields`);
  if (typeof merge !== 'boolean') throw RhizomeError.invalid(`\`merge\` is true or false, not ${described(merge)}`);
  return merge;
}

/** A function that is called later, when nobody could be told that it is none. */
export function checkFunction(what, given) {
  if (typeof given !== 'function') throw RhizomeError.invalid(`${what} is a function, not ${described(given)}`);
}

/** Whoever names a field to `delete` does not mean the whole document. */
export function checkNoField(field) {
  if (typeof field !== 'string' && !Array.isArray(field)) return;
  throw RhizomeError.invalid('`delete` removes the whole document; a field goes by update({ name: deleteField() })');
}

/** What something is, and what was likely meant. */
export function described(value) {
  if (typeof value === 'string') return `the text ${JSON.stringify(value)}`;
  if (Object(value) !== value) return String(value);
  if (typeof value.then === 'function') return 'a promise: await it';
  if (value.ref?._isOf) return 'a document that was read: it has an `id` and a `ref`';
  return value._isOf ? 'a reference: it has an `id` and a `path`' : 'an object';
}
