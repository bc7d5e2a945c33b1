// Browsers: storage that all tabs of a site share, and the replica fetched beside its module.

import { MemoryDisk } from '../disks/memory.js';
import { joinPod, openPod } from '../earlier-data.js';
import { RhizomeError } from '../error.js';
import { devServer } from '../neighbours.js';
import { Router } from '../spaces/replica/router.js';
import { protectStorage } from './persistence.js';
import { Tabs } from './tabs.js';

export { eraseDatabases as erase, storageOf } from '../disks/erase-indexeddb.js';

/**
 * A pod of this site, shared by its tabs, or one in memory if none is named; `linking` makes it a
 * device of an identity.
 */
export async function openSeat(name, linking) {
  if (name === undefined) {
    return new Router(await (linking ? joinPod(async () => new MemoryDisk(), linking) : openPod(new MemoryDisk())));
  }
  if (globalThis.isSecureContext === undefined) {
    const hint = "use Node (in Next.js: export const runtime = 'nodejs'), or an in-memory pod";
    throw RhizomeError.precondition('cannot open a persistent pod: this runtime has neither files nor browser storage', hint);
  }
  if (!globalThis.isSecureContext) {
    throw RhizomeError.precondition('cannot open a persistent pod: the page must be served from https: or localhost');
  }
  if (!navigator.locks || !globalThis.indexedDB) {
    throw RhizomeError.precondition('cannot open a persistent pod: this browser lacks Web Locks or IndexedDB');
  }
  const tabs = await Tabs.open(name, linking);
  devServer()?.opened(tabs);
  // Not awaited: Firefox prompts the user. Development data needs no protection.
  if (!devServer()) protectStorage();
  return tabs;
}

/** Where the replica lies. Bundlers know this form, and copy the file. */
export async function replicaSource() {
  const beside = new URL('../../wasm/rhizome_wasm_bg.wasm', import.meta.url);
  return /\/node_modules\/wasm\/[^/]*$/.test(beside) ? inPackage(beside.href) : beside;
}

/**
 * Before its version 8 the dev server of vite moves this module to `node_modules/.vite/deps`, and leaves
 * that address as it is. The package has its own name there, or Firebase's.
 */
async function inPackage(missed) {
  for (const name of ['@rhizome/sdk', 'firebase', '@rhizome/sdk/sdk/js', 'firebase/sdk/js']) {
    const found = await fetch(missed.replace(/wasm\/[^/]*$/, `${name}/$&`));
    if (found.headers.get('content-type') === 'application/wasm') return found;
  }
  throw new Error('Vite pre-bundled the package without its .wasm file; add the package to `optimizeDeps.exclude`');
}

/** Starts a worker that sends `{}` when it is ready, then the result of `handler` (source text) for each message. */
export function startWorker(handler, receive) {
  const source = `onmessage = ({ data }) => postMessage((${handler})(data)); postMessage({});`;
  const worker = new Worker(URL.createObjectURL(new Blob([source], { type: 'text/javascript' })));
  worker.onmessage = ({ data }) => receive(data);
  worker.onerror = () => receive({ error: 'its worker did not start; the page must allow `worker-src blob:`' });
  return worker;
}
