// Where this runs: what Node and browsers do differently lies in one module each.
//
// Bundlers for browsers leave Node's out; `browser` in package.json tells them.

import { RhizomeError } from './error.js';

export const isNode = Boolean(globalThis.process?.versions?.node);

/** `openSeat(name)`, `storageOf(name)`, `erase(name)` and `replicaSource()`, as they are here. */
export function platform() {
  return isNode ? import('./platform/node.js') : import('./platform/browser.js').catch(unloaded);
}

/** Browsers do not fetch a module again that they could not. */
function unloaded({ message: why }) {
  const message = `cannot load the SDK's browser module: ${why}`;
  throw new RhizomeError({ code: 'unavailable', id: 'RZ-0003', message, hint: 'reload the page' });
}
