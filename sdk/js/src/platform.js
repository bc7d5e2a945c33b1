// Where this runs: what Node and browsers do differently lies in one module each.
//
// Bundlers for browsers leave Node's out; `browser` in package.json tells them.

import { RhizomeError } from './error.js';

export const isNode = Boolean(globalThis.process?.versions?.node);

/** The modules that `platform/preload.js` imported, unless a bundler omitted it. */
export const preloaded = {};

/** `openSeat(name)`, `storageOf(name)`, `erase(name)` and `replicaSource()`, as they are here. */
export function platform() {
  if (!isNode && preloaded.browser) return Promise.resolve(preloaded.browser);
  return isNode ? import('./platform/node.js') : import('./platform/browser.js').catch(unloaded);
}

/** Browsers do not fetch a module again that they could not. */
function unloaded({ message: why }) {
  const message = `cannot load the SDK's browser module: ${why}`;
  const hint = globalThis.ServiceWorkerGlobalScope ? 'bundle the service worker into a single file' : 'reload the page';
  throw new RhizomeError({ code: 'unavailable', id: 'RZ-0003', message, hint });
}
