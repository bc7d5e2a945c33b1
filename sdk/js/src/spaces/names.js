// Converts between the SDK's camelCase and the snake_case of the local API.

import { described } from '../arguments.js';
import { RhizomeError } from '../error.js';

/**
 * Converts options to request fields. A mistyped one is refused, because it could widen an invite.
 * @type {(caller: string, options: object | undefined, known: string[]) => Record<string, unknown>}
 */
export function requestFields(caller, options = {}, known = []) {
  if (typeof options !== 'object' || !options) {
    throw RhizomeError.invalid(`${caller}(): options must be an object, got ${described(options)}`);
  }
  return Object.fromEntries(Object.entries(options).map(([name, value]) => {
    if (!known.includes(name)) throw RhizomeError.invalid(`${caller}(): unknown option \`${name}\`; use ${known.join(', ')}`);
    return [name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`), value];
  }));
}

/** @template {object} T @param {T} response @returns {T} */
export function camelCase(response) {
  const rename = (/** @type {string} */ name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());
  return /** @type {T} */ (Object.fromEntries(Object.entries(response).map(([name, value]) => [rename(name), value])));
}
