// Erases an open replica, by default only if other devices have all its data.

/** @import { OpenPod } from './open-pod.js' */
/** @typedef {{ isShared?(): Promise<boolean>, erase(): Promise<void> }} Storage */
import { RhizomeError } from './error.js';

/** Requests in flight and closing tabs get two seconds to finish. */
const ATTEMPTS = 20;
const RETRY_MS = 100;

const CHECKS = ['replica.overview', 'attachment.pending', 'space.holdings'];

/**
 * @param {OpenPod} pod
 * @param {Storage | undefined} storage Undefined in memory.
 * @param {boolean} force
 */
export async function erase(pod, storage, force) {
  for (let attempt = 1; ; attempt += 1) {
    const isShared = await storage?.isShared?.();
    const finished = pod._finished;
    if (!force) await checkSynced(pod);
    // Any other request that overlapped the checks may have written something.
    if (!isShared && (force || pod._started === finished + CHECKS.length)) break;
    if (attempt === ATTEMPTS) {
      const message = isShared ? 'the pod is open in another tab' : 'requests are in flight';
      throw new RhizomeError({ code: 'aborted', id: 'RZ-0109', message });
    }
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
  pod._isErased = true;
  await pod.close();
  await storage?.erase();
}

/** @param {OpenPod} pod */
async function checkSynced(pod) {
  /** @param {string} message */
  const refuse = (message) => {
    throw RhizomeError.precondition(message, 'sync first, or pass { force: true } to lose data');
  };
  const responses = await Promise.all(CHECKS.map((method) => pod.ask(method, '{}')));
  const [{ devices, unsent }, uploads, spaces] = responses;
  const isAlone = devices.every((/** @type {{ this: boolean }} */ device) => device.this);
  if (isAlone) refuse('this device has the only copy');
  if (unsent + uploads !== 0) refuse('this device has unsynced changes');
  for (const { name, changes, attachments, reason = 'unsynced changes' } of spaces) {
    // A space that cannot be opened has no counts.
    if (changes + attachments !== 0) refuse(`space ${name}: ${reason}`);
  }
}
