// Runs the steps of `sdk/wasm/src/account.rs`, from any tab, and waits between them.

/** @import { OpenPod } from '../open-pod.js' */
/** @typedef {Pick<OpenPod, 'ask' | 'status'>} Replica The identity's, or that of a space. */
import { RhizomeError } from '../error.js';
import { inSpace } from '../spaces/backend.js';

const POLL_MS = 100;
const SYNC_TIMEOUT_MS = 60_000;

/** A replica reconnects after pruning, so a shorter outage is not reported. */
const OFFLINE_MS = 5_000;
const CONFIRM_MS = 10_000;

export const pause = () => new Promise((resolve) => setTimeout(resolve, POLL_MS));

/** @param {Replica} pod @param {string} verb @param {object} fields */
export const step = (pod, verb, fields = {}) => pod.ask(`account.${verb}`, JSON.stringify(fields));

/** @param {OpenPod} pod @param {string} id @returns {Replica} */
export const spaceOf = (pod, id) => inSpace(/** @type {never} */ (pod), id);

export function unreachable(message = 'cannot reach the host') {
  const hint = 'check the connection and try again';
  return new RhizomeError({ code: 'unavailable', id: 'RZ-0201', message, hint });
}

/**
 * Polls until `check` returns neither `false` nor `null`, while the pod is in sync.
 * @template T @param {Replica} pod @param {string} what Completes "timed out waiting for".
 * @param {() => Promise<T | false | null>} check
 */
export async function until(pod, what, check) {
  const deadline = performance.now() + SYNC_TIMEOUT_MS;
  for (let onlineAt = performance.now(); performance.now() < deadline; await pause()) {
    const { connected, connecting, current, removed } = await pod.status();
    if (removed) {
      const message = 'this device was removed from the account';
      throw new RhizomeError({ code: 'permission-denied', id: 'RZ-0102', message });
    }
    const result = current ? await check() : null;
    if (result !== false && result !== null) return result;
    if (connected || connecting) onlineAt = performance.now();
    else if (performance.now() - onlineAt > OFFLINE_MS) throw unreachable();
  }
  const message = `timed out waiting for ${what}; it may still finish`;
  const hint = 'check the connection and the quota, and try again';
  throw new RhizomeError({ code: 'deadline-exceeded', id: 'RZ-0107', message, hint });
}

/**
 * Waits until this device and the host agree on the account's devices.
 * @param {OpenPod} pod
 */
export function untilSynced(pod) {
  return until(pod, 'the host to confirm', async () => (await step(pod, 'status')).isCommitted);
}

/**
 * Like `untilSynced`, but eventually accepts having all that the host confirmed. A restored host
 * confirms nothing more until the user has signed in and removed the absent devices.
 * @param {OpenPod} pod
 */
export function untilCaughtUp(pod) {
  const deadline = performance.now() + CONFIRM_MS;
  return until(pod, "the host's changes", async () => {
    return (await step(pod, 'status')).isCommitted || performance.now() > deadline;
  });
}

/**
 * Does the upkeep that is due, and waits until the host has the result.
 * @param {OpenPod} pod
 */
export function untilStored(pod) {
  return until(pod, 'the host to store the data', async () => {
    if (!(await step(pod, 'upkeep'))) return false;
    const { isCommitted, isUploading, hosts } = await step(pod, 'status');
    return isCommitted && !(isUploading && hosts.length > 0);
  });
}
