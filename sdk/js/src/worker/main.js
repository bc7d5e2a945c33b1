// The worker that runs a large pod for the leading tab, with its journal and its index on disk.
// `scripts/bundle.js` makes it one file, which bundlers copy as they do the WebAssembly.

import { cacheLimit } from '../disks/blocks.js';
import { BrowserDisk, cleared, paging, spaceDatabases } from '../disks/indexeddb.js';
import { download, latest, openPod } from '../earlier-data.js';
import { errorJson } from '../error.js';
import { Router } from '../spaces/replica/router.js';
import { loadReplica } from '../wasm.js';
import { connectPort } from './port.js';

/** @type {Router} */
let router;
/** @type {BrowserDisk} */
let disk;
/** @type {Map<number, () => void>} */
const watches = new Map();

/** @param {number} id */
const eventsOf = (id) => (/** @type {unknown} */ event) => send('event', id, event);

/** The methods that `remote.js` calls. */
const METHODS = {
  /** @param {WebAssembly.Module} module @param {number} cacheBytes */
  async start(module, cacheBytes) {
    await navigator.storage.getDirectory();
    if (!('createSyncAccessHandle' in FileSystemFileHandle.prototype)) throw new Error('no synchronous files');
    await loadReplica(module);
    [paging.isOn, cacheLimit.bytes] = [true, cacheBytes];
  },
  /** @param {string} name */
  download: async (name) => download(await BrowserDisk.open(name)),
  /** @param {{ name: string, mark?: string, isKnown: boolean, isJoining: boolean }} options */
  async open({ name, mark, isKnown, isJoining }) {
    const first = await BrowserDisk.open(name, mark);
    const newest = await latest(first);
    if (isKnown && !(await newest.identity())) throw cleared();
    const pod = await openPod(newest, () => isJoining);
    [router, disk] = [new Router(pod, spaceDatabases(name)), pod.disk];
    disk.doubted = () => send('doubted');
    const answers = disk.answered().map((key) => [key, disk.answer(key)]);
    return { mark: first.mark, behind: disk.behind, answers };
  },
  /** @type {Router['ask']} */
  ask: (method, request, key, store) => disk.answer(key) ?? router.ask(method, request, key, store),
  /** @param {number} id @param {string} request @param {string} [method] */
  watch(id, request, method) {
    watches.set(id, router.watch(request, eventsOf(id), (error) => send('failure', id, errorJson(error)), method));
  },
  /** @param {number} id */
  watchStanding: (id) => void watches.set(id, router.watchStanding(eventsOf(id))),
  /** @param {number} id */
  unwatch(id) {
    watches.get(id)?.();
    watches.delete(id);
  },
  /** @param {string[]} keys */
  forgetAnswers: (keys) => router.forgetAnswers((key) => keys.includes(key)),
  /** @param {boolean} isOnline */
  setOnline: (isOnline) => router.setOnline(isOnline),
  standing: () => router.standing(),
  genesis: () => router.genesis(),
  /** @param {string} name */
  note: (name) => disk.note(name),
  /** @param {string} name @param {string} text */
  keepNote: (name, text) => disk.keepNote(name, text),
  close: () => router.close(),
};

/** @typedef {typeof METHODS} Methods */

/** @param {number} id @param {keyof Methods} method @param {never[]} values */
async function serve(id, method, values) {
  try {
    send('result', id, await /** @type {(...values: never[]) => unknown} */ (METHODS[method])(...values));
  } catch (error) {
    send('error', id, errorJson(error));
  }
}

const send = connectPort(/** @type {Worker} */ (/** @type {unknown} */ (globalThis)), serve);
