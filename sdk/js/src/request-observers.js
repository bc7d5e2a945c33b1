// Lets UI bindings see a database's requests as they start, before any listener can.

/**
 * @typedef {{ db: object, method: string, body: string, response: Promise<unknown> }} Request
 * @typedef {Set<(request: Request) => void>} Observers
 */

/** A bundler may give the bindings their own copy of this module. */
const KEY = Symbol.for('@rhizome/sdk request observers');

export function requestObservers() {
  return (/** @type {{ [KEY]?: Observers }} */ (globalThis)[KEY] ??= new Set());
}
