// Deletes a pod from the browser's storage.

import { RhizomeError } from '../error.js';
import { devServer } from '../neighbours.js';
import { NEXT, SPACE, deleteDatabase } from './indexeddb.js';

/** A tab releases its lock shortly after closing the pod. */
const LOCK_TIMEOUT_MS = 3_000;

/** Each tab holds a lock that is named after the pod, followed by a slash and a UUID. */
const TAB_SUFFIX_LENGTH = 37;

/** @param {string} pod */
const storageName = (pod) => `rhizome/${devServer()?.nameOf(pod) ?? pod}`;

/** @param {string} pod */
export const storageOf = (pod) => ({
  erase: (/** @type {() => void} */ check) => eraseDatabases(pod, check),
  /** @param {() => void} opened */
  watchTabs(opened) {
    const channel = new BroadcastChannel(storageName(pod));
    channel.onmessage = ({ data }) => data.kind === 'hello' && opened();
    return () => channel.close();
  },
  async isShared() {
    const { held = [] } = await navigator.locks.query();
    const tabs = held.filter(({ name }) => name?.slice(0, -TAB_SUFFIX_LENGTH) === storageName(pod));
    return tabs.length > 1;
  },
});

/**
 * Fails without deleting anything if a tab has the pod open.
 *
 * @param {string} pod
 * @param {() => void} [check] Throws to prevent the deletion.
 */
export async function eraseDatabases(pod, check) {
  const first = storageName(pod);
  const signal = AbortSignal.timeout(LOCK_TIMEOUT_MS);
  try {
    await navigator.locks.request(first, { signal }, async () => {
      const names = (await indexedDB.databases()).map(({ name }) => name ?? '');
      check?.();
      // Each identity that the pod joined, and each space, has its own database.
      const own = names.filter((name) => name === first || [NEXT, SPACE].some((kind) => name.startsWith(first + kind)));
      for (const name of own.sort().reverse()) await deleteDatabase(name);
    });
  } catch (error) {
    if (error !== signal.reason) throw error;
    throw RhizomeError.precondition(`cannot erase '${pod}': it is open in another tab`, "close the app's other tabs");
  }
}
