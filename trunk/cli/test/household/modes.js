// Steps in which one of Ana's directories syncs in one direction for a while. Each starts from a
// healed household, and ends when the directory is two-way again and equals the other one.

import { until } from '../../../console/test/pod.js';
import { directory, readFolder } from './areas.js';
import { verify } from './claims.js';
import { run, scan } from './commands.js';
import { create, edit, takeOut } from './edits.js';
import { heal, scanAndConfirm } from './heal.js';
import { otherOf } from './reports.js';

/**
 * @typedef {import('./world.js').World} World
 * @typedef {Awaited<ReturnType<World['newComputer']>>} Computer
 * @typedef {{ pod: Computer, area: string }} Target
 * @typedef {{ other: Computer, files: string[], arrives: Arrival }} Scene
 * @typedef {(pod: Computer, path: string) => Promise<void>} Arrival
 */

/** The private folders that can have a mode. A vault cannot. */
export const PLAIN_FOLDERS = ['Documents', 'Photos'];

/**
 * Runs `act` while the directory has the mode. It gets two new files that both computers have.
 *
 * @param {World} world
 * @param {Target} target
 * @param {string} mode
 * @param {(scene: Scene) => Promise<void>} act
 */
async function inMode(world, { pod, area }, mode, act) {
  await heal(world);
  const other = otherOf(world, pod);
  const advance = () => scanAndConfirm([pod, other]);
  const converge = () => verify(world, 'converged', { areas: [area], advance });
  /** @type {(flag: string) => Promise<unknown>} */
  const setMode = (flag) => run(pod, 'folder add', directory(pod, area), '--name', area, flag);
  /** @type {Arrival} */
  const arrives = (to, path) =>
    verify(world, 'passed', { pod: to, area, markers: world.oracle.writtenTo(path) });

  const files = [await create(world, other, area, 'keep'), await create(world, other, area, 'old')];
  await converge();
  await setMode(`--${mode}`);
  await scanFully(pod, area);
  await act({ other, files, arrives });
  await setMode('--two-way');
  world.oracle.release();
  await converge();
  return files.join(' ');
}

/**
 * Waits until a scan has handled every change, and lists these paths as not synced.
 *
 * @param {Computer} pod
 * @param {string} area
 * @param {string[]} [listed]
 */
function scanFully(pod, area, listed = []) {
  return until(`${pod.role} has scanned ${area} and lists [${listed}]`, async () => {
    /** @type {{ name: string, state: string, skipped: { path: string }[] }[]} */
    const folders = await scan(pod);
    const folder = folders.find(({ name }) => name === area);
    const paths = folder?.skipped.map(({ path }) => path) ?? [];
    return folder?.state === 'idle' && listed.every((path) => paths.includes(path));
  });
}

/**
 * The other computer edits, deletes and creates. Only this one's new file may travel.
 *
 * @param {World} world
 * @param {Target} target
 */
export function sendOnly(world, { pod, area }) {
  return inMode(world, { pod, area }, 'send-only', async ({ other, files, arrives }) => {
    await arrives(other, await create(world, pod, area, 'keep'));
    const tree = readFolder(pod, area);
    await create(world, other, area, 'keep');
    await scanFully(other, area);
    await edit(world, other, area, files[0], 0);
    world.oracle.retire(takeOut(world, other, area, files[1]) ?? []);
    await scanFully(pod, area, files);
    await verify(world, 'untouched', { pod, area, tree });
  });
}

/**
 * The user deletes a file, whose markers stay live. A later file shows that the deletion would have
 * arrived.
 *
 * @param {World} world
 * @param {Target} target
 */
export function uploadOnly(world, { pod, area }) {
  return inMode(world, { pod, area }, 'upload-only', async ({ other, files, arrives }) => {
    const markers = takeOut(world, pod, area, files[0]);
    await scanFully(pod, area);
    const later = await create(world, pod, area, 'keep');
    const tree = readFolder(pod, area);
    await arrives(other, later);
    await scanFully(other, area);
    await verify(world, 'kept', { pod: other, area, markers });
    await verify(world, 'untouched', { pod, area, tree });
  });
}

/**
 * The user creates and deletes a file. The new one stays here, and the deleted one comes back.
 *
 * @param {World} world
 * @param {Target} target
 */
export function receiveOnly(world, { pod, area }) {
  return inMode(world, { pod, area }, 'receive-only', async ({ other, files, arrives }) => {
    const own = await create(world, pod, area, 'keep');
    world.oracle.confine(world.oracle.writtenTo(own));
    const markers = takeOut(world, pod, area, files[0]);
    await scanFully(pod, area, [own]);
    await arrives(pod, files[0]);
    await arrives(pod, await create(world, other, area, 'keep'));
    await scanFully(other, area);
    await verify(world, 'kept', { pod: other, area, markers });
    await verify(world, 'confined', { trees: new Map([[area, readFolder(other, area)]]) });
  });
}
