// The request for a page of the changes feed, shared by the native and the Firestore API.

import { RhizomeError } from './error.js';

/**
 * The members of a `data.changes` request.
 * @param {string} collection
 * @param {{ after?: string | null, limit?: number }} [options]
 */
export function changesRequest(collection, options = {}) {
  if (typeof options !== 'object' || options === null) throw RhizomeError.invalid('options must be an object: { after, limit }');
  const { after = null, limit, ...others } = options;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw RhizomeError.invalid(`unknown option \`${unknown}\`; use \`after\` and \`limit\``);
  if (after !== null && typeof after !== 'string') throw RhizomeError.invalid('`after` must be the cursor of an earlier page');
  if (limit !== undefined && !(Number.isSafeInteger(limit) && limit > 0)) throw RhizomeError.invalid('`limit` must be a positive integer');
  return JSON.stringify({ collection, after, limit }).slice(1, -1);
}
