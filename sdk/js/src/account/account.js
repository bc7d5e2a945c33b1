// The implementation of `rhizome.account`; `index.d.ts` describes each function.

/** @import { OpenPod } from '../open-pod.js' */
/** @import { Kit } from './index.js' */
import { RhizomeError } from '../error.js';
import { call, knownHosts, parseLink } from './host.js';
import { wordsOf } from './passkeys.js';
import { step, until, untilCaughtUp, untilStored, untilSynced } from './steps.js';

export { exportArchive as export } from './export.js';
export { accept, claimHandle, dismiss, handle, inbox, invite, releaseHandle } from './handles.js';
export { link } from './link.js';
export { move } from './move.js';
export { addPasskey, passkeys, removePasskey } from './passkeys.js';
export { expireFiles, freeQuota, usage } from './quota.js';
export { signIn } from './sign-in.js';

/** How long other devices get to attest a new checkpoint. */
const ATTEST_TIMEOUT_MS = 15_000;

/** @param {OpenPod} pod */
export async function status(pod) {
  const [{ hosted, admin, hasKit }, [host]] = [await step(pod, 'status'), await knownHosts(pod)];
  return { hosted, admin, kit: hasKit ? 'unconfirmed' : 'absent', address: host?.address };
}

/** @param {OpenPod} pod @param {string} link */
export async function signUp(pod, link) {
  const { hosted, identity } = await step(pod, 'status');
  const host = { ...(await parseLink(pod, link)), identity };
  if (hosted) {
    if ((await knownHosts(pod)).some(({ address }) => address === host.address)) return;
    throw RhizomeError.precondition('this pod already has another host');
  }
  await call(pod, host, 'host', { host: await call(pod, host, 'signUp') });
  await untilStored(pod);
}

/** @param {OpenPod} pod */
export const kit = async (pod) => (await step(pod, 'kit')).split(' ');

/** @param {OpenPod} pod @param {Kit} words */
export async function confirmKit(pod, words) {
  await step(pod, 'confirmKit', { kit: await wordsOf(pod, words) });
}

/** @param {OpenPod} pod */
export async function devices(pod) {
  /** @type {[{ devices: { id: string }[] }, { signedOut: string[] }]} */
  const [{ devices }, { signedOut }] = [await pod.ask('replica.overview', '{}'), await step(pod, 'status')];
  return devices.map((device) => (signedOut.includes(device.id) ? { ...device, signedOut: true } : device));
}

/** @param {OpenPod} pod @param {string} id @param {Kit} [kit] */
export async function remove(pod, id, kit) {
  const words = kit === undefined ? undefined : await wordsOf(pod, kit);
  // The removal accepts only those of the device's changes that have arrived here.
  await untilCaughtUp(pod);
  await step(pod, 'remove', { id: String(id), kit: words });
  await untilStored(pod);
}

/** @param {OpenPod} pod @param {Kit} kit */
export async function promote(pod, kit) {
  const words = await wordsOf(pod, kit);
  await untilSynced(pod);
  await step(pod, 'promote', { kit: words });
  await untilSynced(pod);
}

/**
 * `rhizome.forgetHistory()` on an admin device with a host.
 * @param {OpenPod} pod
 */
export async function forgetHistory(pod) {
  // A full host confirms no more writes, and must not prevent freeing its quota.
  let deadline = performance.now() + ATTEST_TIMEOUT_MS;
  const isLast = () => performance.now() > deadline;
  const at = await until(pod, 'the latest changes', async () => {
    return ((await pod.status()).settled || isLast()) && step(pod, 'beginForget');
  });
  deadline = performance.now() + ATTEST_TIMEOUT_MS;
  let attempts = 0;
  const freed = await until(pod, 'the other devices', () => {
    return step(pod, 'forget', { at, isLast: isLast(), resend: attempts++ === 0 });
  });
  await untilStored(pod);
  return freed;
}
