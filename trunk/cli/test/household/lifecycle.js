// Steps that rename and delete whole folders. Each starts from a healed household and undoes its
// change, because the other steps know a folder by its first name.

import { existsSync } from 'node:fs';
import { until } from '../../../console/test/pod.js';
import { directory, readDirectory } from './areas.js';
import { verify } from './claims.js';
import { run } from './commands.js';
import { create } from './edits.js';
import { heal } from './heal.js';
import { joinFolder } from './world.js';

/** @typedef {import('./world.js').World} World */
/** @typedef {{ pod: any, area: string }} Subject */

/**
 * Renames a folder, syncs a file under the new name, and lets another computer rename it back.
 * @param {World} world
 * @param {Subject} subject
 */
export async function renameFolder(world, { pod, area }) {
  await heal(world);
  const [pods, name] = [world.holdersOf(area), world.uniqueName('Renamed')];
  await run(pod, 'folder rename', directory(pod, area), name);
  await verify(world, 'renamed', { pods, area, name });
  const path = await create(world, pod, area, 'keep');
  await until(`${path} reaches every computer`, () =>
    pods.every((it) => existsSync(directory(it, area, path))));
  const other = pods.find((it) => it !== pod) ?? pod;
  await run(other, 'folder rename', directory(other, area), area);
  await verify(world, 'renamed', { pods, area, name: area });
  return name;
}

/**
 * Deletes a folder, checks every disk, undeletes it, and adds the directories again.
 * @param {World} world
 * @param {Subject} subject
 */
export async function deleteFolder(world, { pod, area }) {
  // After a loss, a replacement may be no admin or owner, and a join would revive lost files.
  if (world.hasLoss || world.computers.some(({ name, role }) => name !== role)) return undefined;
  await heal(world);
  const pods = world.holdersOf(area);
  const owner = pods.find(({ role }) => role === 'laptop') ?? pod;
  const trees = new Map(pods.map((it) => [it, readDirectory(directory(it, area))]));
  await run(owner, 'folder delete', directory(owner, area));
  await until('every computer stops syncing the folder', () =>
    pods.every((it) => !existsSync(directory(it, area, '.rhizome/id'))));
  await verify(world, 'stays', { area, trees });
  await run(owner, 'folder undelete', area);
  // Older copies belong to sync states that no longer exist.
  world.podCopies.clear();
  for (const holder of pods) {
    holder.copies.delete(area);
    await joinFolder(holder, area);
  }
  await heal(world);
  return `by ${owner.role}`;
}
