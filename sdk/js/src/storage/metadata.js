// The metadata that an app can set on a file.

import { storageError } from './error.js';
import { BINARY } from './url.js';

/** @import { FullMetadata, SettableMetadata } from './index.js' */

const HEADERS = ['cacheControl', 'contentDisposition', 'contentEncoding', 'contentLanguage'];

/** @type {(object: object, keep: (value: unknown, name: string) => boolean) => object} */
const filtered = (object, keep) => {
  return Object.fromEntries(Object.entries(object).filter(([name, value]) => keep(value, name)));
};

/**
 * `null` removes an entry, and `undefined` keeps it.
 * @type {(base: object | undefined, changes: object) => object}
 */
const patched = (base, changes) => {
  const merged = { ...base, ...filtered(changes, (value) => value !== undefined) };
  return filtered(merged, (value) => value !== null);
};

/** @param {object} [given] */
export function headersOf(given) {
  return filtered(given ?? {}, (value, name) => HEADERS.includes(name) && value != null);
}

/** @param {FullMetadata} metadata @param {SettableMetadata} changes @param {string} updated */
export function editMetadata(metadata, changes, updated) {
  const custom = changes?.customMetadata;
  if (Object(changes) !== changes || typeof (custom ?? {}) !== 'object') {
    throw storageError('invalid-argument', 'metadata and customMetadata must be objects');
  }
  const headers = filtered(changes, (_, name) => name === 'contentType' || HEADERS.includes(name));
  const [wrong] = Object.keys(filtered(headers, (value) => typeof (value ?? '') !== 'string'));
  if (wrong) throw storageError('invalid-argument', `${wrong} must be a string or null`);
  const customMetadata = custom && patched(metadata.customMetadata, custom);
  const edited = patched(metadata, { ...headers, customMetadata, updated });
  return /** @type {FullMetadata} */ ({ contentType: BINARY, ...edited });
}
