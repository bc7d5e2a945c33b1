// Deletes a pod from the browser's storage.

import { RhizomeError } from '../error.js';
import { devServer } from '../neighbours.js';
import { deleteDatabase } from './indexeddb.js';
import { databasesOf } from './large.js';

/** The leading tab releases its lock once it has closed the pod. */
const LOCK_TIMEOUT_MS = 10_000;

/** The kind of the broadcast that ends every handle of a pod. */
export const SIGNED_OUT = 'signed-out';

/** @param {string} storage */
const erasingLock = (storage) => `${storage}\nerasing`;

/** @param {string} pod */
const storageName = (pod) => `rhizome/${devServer()?.nameOf(pod) ?? pod}`;

/** @param {string} pod */
export const storageOf = (pod) => ({
  /** @param {() => Promise<void>} close @param {boolean} force */
  erase: (close, force) => eraseDatabases(pod, close, force),
});

/**
 * Runs `action` once no tab is erasing the storage.
 * @param {string} storage @param {() => unknown} action
 */
export function afterErasing(storage, action) {
  return navigator.locks.request(erasingLock(storage), { mode: 'shared' }, action);
}

/**
 * Ends the pod's handles in all tabs, and deletes it. New handles wait, and get an empty pod.
 * Fails without deleting anything if a tab keeps the pod open.
 *
 * @param {string} pod
 * @param {() => Promise<void>} [close] Closes the caller's handle, or rejects to change nothing.
 * @param {boolean} [force] Whether to delete writes that were made after `close`.
 */
export async function eraseDatabases(pod, close, force = true) {
  const first = storageName(pod);
  const inUse = () => RhizomeError.precondition(`cannot erase '${pod}': it is open in another tab`, "close the app's other tabs");
  await navigator.locks.request(erasingLock(first), async () => {
    await close?.();
    const [channel, signal] = [new BroadcastChannel(first), AbortSignal.timeout(LOCK_TIMEOUT_MS)];
    let hasNewLeader = false;
    channel.onmessage = ({ data }) => (hasNewLeader ||= data.kind === 'leads' && !data.to);
    channel.postMessage({ kind: SIGNED_OUT });
    try {
      await navigator.locks.request(first, { signal }, async () => {
        const own = (await databasesOf(first)).map(({ name }) => name);
        // That tab may have written after the checks, and closed again.
        if (hasNewLeader && !force) throw inUse();
        for (const name of own.sort().reverse()) await deleteDatabase(name);
      });
    } catch (error) {
      throw error === signal.reason ? inUse() : error;
    } finally {
      channel.close();
    }
  });
}
