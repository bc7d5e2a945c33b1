// Waits until a saved write is committed, and reports whether it took effect.

import { RhizomeError } from './error.js';

/** @typedef {{ ask(method: string, request: string): Promise<unknown> }} Backend */

/** Keeps a pod that times out at once from being asked in a tight loop. */
const RETRY_MS = 100;

/**
 * Resolves with `true` at commit, and rejects if the write was rejected. Resolves with `false` if
 * the replica does not know the write, because the device was linked again since.
 * @param {Backend} backend @param {string} app @param {string} receipt
 */
export async function verdict(backend, app, receipt) {
  for (;;) {
    try {
      await backend.ask('data.wait', JSON.stringify({ app, receipt, level: 'committed' }));
      return true;
    } catch (error) {
      const { code, message } = /** @type {RhizomeError} */ (error);
      if (code === 'invalid-argument') return false;
      // A closed pod has the same code as a conflict, and must not look like a rejection.
      if (code === 'failed-precondition' && !message.startsWith('write conflicts')) throw unconfirmed('write', message);
      // A pod reopens a space when its member's role changes. One that stops fails the next request.
      const isReopening = code === 'unavailable' && message.startsWith('identity is closed');
      const isTimeout = code === 'deadline-exceeded' && !message.startsWith('write outcome is unknown');
      if (!isTimeout && !isReopening) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

/** @param {string} what @param {string} why */
export function unconfirmed(what, why) {
  const message = `the ${what} is saved but not confirmed: ${why}`;
  return new RhizomeError({ code: 'deadline-exceeded', id: 'RZ-0107', message, hint: 'it may take effect when this device syncs' });
}
