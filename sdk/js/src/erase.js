// Erases an open replica, by default only if other devices have all its data.

/** @import { OpenPod } from './open-pod.js' */
/**
 * @typedef {object} Storage
 * @property {(close: () => Promise<void>, force: boolean) => Promise<void>} erase Deletes the
 *   replica once `close` has resolved.
 */
import { RhizomeError, signedOut } from './error.js';

/** Requests in flight get two seconds to finish. */
const ATTEMPTS = 20;
const RETRY_MS = 100;

const CHECKS = ['replica.overview', 'attachment.pending', 'space.holdings'];

/**
 * @param {OpenPod} pod
 * @param {Storage | undefined} storage Undefined in memory.
 * @param {boolean} force
 */
export async function erase(pod, storage, force) {
  const close = () => closeWhenIdle(pod, force);
  await (storage ? storage.erase(close, force) : close());
}

/** @param {OpenPod} pod @param {boolean} force */
async function closeWhenIdle(pod, force) {
  // The name may belong to the next user by now.
  if (pod._tabs?.isSignedOut) throw signedOut();
  for (let attempt = 1; !force; attempt += 1) {
    const token = pod._tabs && (await pod._tabs.activity());
    const finished = pod._finished;
    const isSafe = await checkSynced(pod, attempt === ATTEMPTS);
    // Any other request that overlapped the checks may have written something.
    const isIdle = pod._started === finished + CHECKS.length;
    if (isSafe && isIdle && (!pod._tabs || (await pod._tabs.endAllIfIdle(token)))) break;
    if (attempt === ATTEMPTS) throw RhizomeError.aborted('requests are in flight');
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
  pod._isErased = true;
  await pod.close();
}

/**
 * Resolves with `false` while an account may still be connecting.
 * @param {OpenPod} pod @param {boolean} isLast
 */
async function checkSynced(pod, isLast) {
  /** @param {string} message */
  const refuse = (message) => {
    throw RhizomeError.precondition(message, 'sync first, or pass { force: true } to lose data');
  };
  const responses = await Promise.all(CHECKS.map((method) => pod.ask(method, '{}')));
  const [{ devices, unsent, recoverable }, uploads, spaces] = responses;
  /** @param {{ this: boolean, trusted: boolean }} device A cloud peer has no keys. */
  const hasKeys = (device) => !device.this && device.trusted;
  if (!recoverable && !devices.some(hasKeys)) refuse('this device has the only copy of the keys');
  if (unsent + uploads !== 0) refuse('this device has unsynced changes');
  for (const { name, changes, attachments, reason = 'unsynced changes' } of spaces) {
    // A space that cannot be opened has no counts.
    if (changes + attachments !== 0) refuse(`space ${name}: ${reason}`);
  }
  // A host can lose an account, and the other listed browsers may have been erased.
  const isAlone = recoverable && isDisconnected(devices);
  if (isAlone && isLast) refuse('cannot check that the host still has this account');
  return !isAlone;
}

/** @param {{ this: boolean, connected: boolean }[]} devices Omits this one once it is removed. */
function isDisconnected(devices) {
  return devices.some((one) => one.this) && !devices.some((one) => !one.this && one.connected);
}
