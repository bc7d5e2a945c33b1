// The account's quota on its host, and freeing what deleted files and attachments use.

/** @import { OpenPod } from '../open-pod.js' */
/** @import { SpaceInfo } from '../spaces/index.js' */
/** @import { Replica } from './steps.js' */
import { RhizomeError } from '../error.js';
import { call, ownHost } from './host.js';
import { spaceOf, step, until } from './steps.js';

/** A full host may confirm no more writes, or lack a manifest. Neither must prevent freeing it. */
const WAIT_MS = 15_000;

/** @param {OpenPod} pod */
export async function usage(pod) {
  const { usedBytes, quotaBytes, full } = await call(pod, await ownHost(pod), 'usage');
  return { usedBytes, quotaBytes: quotaBytes ?? undefined, full };
}

/** A linked app must not delete what the user's other devices could still restore. @param {OpenPod} pod */
async function checkAdmin(pod) {
  if (!(await step(pod, 'status')).admin) {
    const [message, hint] = ['this device is not an admin', 'call account.promote(kit)'];
    throw new RhizomeError({ code: 'failed-precondition', id: 'RZ-0211', message, hint });
  }
}

/** @param {OpenPod} pod @returns {Promise<number>} */
export async function expireFiles(pod) {
  await checkAdmin(pod);
  await ownHost(pod);
  return until(pod, 'the latest changes', () => step(pod, 'expireFiles'));
}

/** @param {OpenPod} pod @param {string} [space] A name or id. */
export async function freeQuota(pod, space) {
  await checkAdmin(pod);
  if (space !== undefined) return release(pod, await pod.ask('space.show', JSON.stringify({ space })));
  /** @type {{ spaces: SpaceInfo[] }} */
  const { spaces } = await pod.ask('space.list', '{}');
  // A space without a role may be an owned one that is still connecting.
  const owned = spaces.filter(({ role, state }) => role === 'owner' || (!role && state !== 'removed'));
  let [count, failure] = [0, /** @type {unknown} */ (undefined)];
  // One space must not prevent freeing the others.
  for (const info of owned) {
    count += await release(pod, info, true).catch((error) => ((failure ??= error), 0));
  }
  if (failure) throw failure;
  return count;
}

/** @param {OpenPod} pod @param {SpaceInfo} info @param {boolean} [isOptional] Whether to skip another's space. */
async function release(pod, { id, name }, isOptional) {
  const space = spaceOf(pod, id);
  try {
    await until(space, 'the latest changes', async () => true);
    const { role, hosted } = await pod.ask('space.show', JSON.stringify({ space: id }));
    if (role === 'owner') return hosted ? await releaseAttachments(space) : 0;
    if (isOptional) return 0;
    throw new RhizomeError({ code: 'permission-denied', id: 'RZ-0102', message: 'only an owner can free its quota' });
  } catch (error) {
    if (error instanceof RhizomeError) error.message = `space ${name}: ${error.message}`;
    throw error;
  }
}

/** @param {Replica} space @returns {Promise<number>} */
async function releaseAttachments(space) {
  let deadline = performance.now() + WAIT_MS;
  const isLast = () => performance.now() > deadline;
  await until(space, 'the deletions', async () => (await space.status()).settled || isLast());
  deadline = performance.now() + WAIT_MS;
  let attempts = 0;
  const count = await until(space, "the host's list of attachments", () => {
    return step(space, 'releaseAttachments', { isLast: isLast(), resend: attempts++ === 0 });
  });
  await until(space, 'the host to confirm', () => step(space, 'isReleased'));
  return count;
}
