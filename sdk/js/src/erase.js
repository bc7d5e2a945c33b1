// Erases an open replica, by default only if other devices have all its data, and has the account
// retire its device.

/** @import { OpenPod } from './open-pod.js' */
/**
 * @typedef {object} Storage
 * @property {(close: () => Promise<void>, force: boolean) => Promise<void>} erase Deletes the
 *   replica once `close` has resolved.
 */
/** @typedef {{ unsent: number, events: number }} Notice The overview right after the sign-out notice. */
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

/**
 * Asks the account to retire this device, and waits briefly until a peer has the notice. The device
 * is erased regardless, so this never rejects.
 * @param {OpenPod} pod
 */
export async function announceSignOut(pod) {
  let isOver = false;
  const deliver = async () => {
    if (!(await pod.ask('account.signOut', '{}'))) return;
    while (!isOver && (await pod.ask('replica.overview', '{}')).unsent > 0) await pause(RETRY_MS / 4);
  };
  let timer;
  const timeout = new Promise((resolve) => (timer = setTimeout(resolve, ATTEMPTS * RETRY_MS)));
  await Promise.race([deliver().catch(() => {}), timeout]);
  clearTimeout(timer);
  isOver = true;
}

/** If this fails, the next opening withdraws the notice. @param {OpenPod} pod */
export const withdrawSignOut = (pod) => pod.ask('account.signOut', '{"cancel":true}').catch(() => {});

/** @param {number} ms */
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** @param {OpenPod} pod @param {boolean} force */
async function closeWhenIdle(pod, force) {
  // The name may belong to the next user by now.
  if (pod._tabs?.isSignedOut) throw signedOut();
  await (force ? announceSignOut(pod) : untilIdle(pod));
  pod._isErased = true;
  await pod.close();
}

/** Resolves once peers have everything, and no request is in flight. @param {OpenPod} pod */
async function untilIdle(pod) {
  /** @type {Notice | null | undefined} Null if no peer would receive one. */
  let notice;
  try {
    for (let attempt = 1; ; attempt += 1) {
      const token = pod._tabs && (await pod._tabs.activity());
      const finished = pod._finished;
      const isSafe = await checkSynced(pod, attempt === ATTEMPTS, notice);
      if (isSafe && notice === undefined) {
        // A full disk or quota must not prevent signing out.
        notice = await pod.ask('account.signOut', '{}').catch(() => null);
        attempt = 0;
        continue;
      }
      // Any other request that overlapped the checks may have written something.
      const isIdle = pod._started === finished + CHECKS.length;
      if (isSafe && isIdle && (!pod._tabs || (await pod._tabs.endAllIfIdle(token)))) return;
      if (attempt === ATTEMPTS) throw RhizomeError.aborted('requests are in flight');
      await pause(RETRY_MS);
    }
  } catch (error) {
    if (notice) await withdrawSignOut(pod);
    throw error;
  }
}

/**
 * Resolves with `false` while an account may still be connecting, or changes are being sent.
 * @param {OpenPod} pod @param {boolean} isLast @param {Notice | null} [notice]
 */
async function checkSynced(pod, isLast, notice) {
  const responses = await Promise.all(CHECKS.map((method) => pod.ask(method, '{}')));
  const [{ devices, events, unsent, recoverable }, uploads, spaces] = responses;
  /** @param {string} message @param {boolean} mayPass */
  const refuse = (message, mayPass = !isDisconnected(devices)) => {
    if (mayPass && !isLast) return false;
    throw RhizomeError.precondition(message, 'sync first, or pass { force: true } to lose data');
  };
  /** @param {{ this: boolean, trusted: boolean }} device A cloud peer has no keys. */
  const hasKeys = (device) => !device.this && device.trusted;
  if (!recoverable && !devices.some(hasKeys)) refuse('this device has the only copy of the keys', false);
  // A full host refuses the notice, which is then the only loss.
  const isOnlyNotice = isLast && notice?.unsent === 1 && notice.events === events;
  if ((isOnlyNotice ? 0 : unsent) + uploads !== 0) return refuse('this device has unsynced changes');
  for (const { name, changes, attachments, reason = 'unsynced changes' } of spaces) {
    // A space that cannot be opened has no counts.
    if (changes + attachments !== 0) return refuse(`space ${name}: ${reason}`);
  }
  // A host can lose an account, and the other listed browsers may have been erased.
  const isAlone = recoverable && isDisconnected(devices);
  return !isAlone || refuse('cannot check that the host still has this account', true);
}

/** @param {{ this: boolean, connected: boolean }[]} devices Omits this one once it is removed. */
function isDisconnected(devices) {
  return devices.some((one) => one.this) && !devices.some((one) => !one.this && one.connected);
}
