// Ana's synced folder on her disks. Every change is made in the tree and on one disk, and saved.

import { existsSync, mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { until } from '../../../../console/test/pod.js';
import { directory, unlessGone } from '../areas.js';
import { verify } from '../claims.js';
import { isSaved, scan } from '../commands.js';
import { bytesOf } from './contents.js';

/** @typedef {import('./tree.js').Entry} Entry */
/** @typedef {import('./world.js').SharingWorld} World */

export const FOLDER = 'Home';

const RULES = '.rhizomeignore';

/** The permissions of the group and of others. */
const OTHERS = 0o077;

/** @param {any} pod @param {{ path: string }} entry */
export const pathOn = (pod, { path }) => directory(pod, FOLDER, path);

/** @param {Entry} entry */
export const modeOf = ({ isDirectory, isPrivate }) => (isDirectory ? 0o755 : 0o644) & ~(isPrivate ? OTHERS : 0);

/** Writes a file as it is in the tree, or creates a directory. @param {any} pod @param {Entry} entry */
export function write(pod, entry, path = pathOn(pod, entry)) {
  const mode = modeOf(entry);
  if (entry.isDirectory) mkdirSync(path, { mode });
  else writeFileSync(path, bytesOf(entry.extension, entry.version), { mode });
  return entry;
}

/** @param {any} pod @param {Entry} entry @param {Entry} parent @param {string} name */
export function move(pod, entry, parent, name) {
  const from = pathOn(pod, entry);
  entry.moveTo(parent, name);
  renameSync(from, pathOn(pod, entry));
}

const rulesOf = ({ ignored }) => [...ignored].map((name) => `${name}\n`).join('');

/** @param {World} world @param {any} pod */
export function writeRules({ tree }, pod) {
  writeFileSync(pathOn(pod, { path: RULES }), rulesOf(tree));
}

/**
 * Runs `action` on an up-to-date disk, and waits until the pod has saved the result.
 * @param {World} world @param {any} pod @param {() => string | Promise<string>} action
 */
export async function change(world, pod, action) {
  await catchUp(world, pod);
  const note = await action();
  world.writer = pod;
  await save(world, pod);
  return note;
}

/** @param {World} world @param {any} pod */
export async function save(world, pod) {
  for (const { approval } of world.outlets) approval.follow();
  await world.start(pod);
  await until(`${pod.role} has saved its directory`, () => isSaved(pod, FOLDER));
}

/** Waits until a computer has the other one's changes. @param {World} world @param {any} pod */
export async function catchUp(world, pod) {
  await world.start(pod);
  if (world.writer === undefined || world.writer === pod) return;
  await world.start(world.pods.host, world.writer);
  await verify(world, 'mirrored', { problems: () => scan(pod).then(() => differences(world, pod)) });
  world.writer = undefined;
}

/** @param {World} world @param {any} pod */
function differences({ tree }, pod) {
  const read = (entry) => unlessGone(() => readFileSync(pathOn(pod, entry)));
  const isSame = (entry) => {
    const mode = statSync(pathOn(pod, entry), { throwIfNoEntry: false })?.mode;
    if (mode === undefined || (entry.isPrivate && mode & OTHERS)) return false;
    return entry.isDirectory || read(entry)?.equals(bytesOf(entry.extension, entry.version));
  };
  const isSynced = ({ name }) => !tree.ignored.has(name);
  const left = tree.deletedFiles.filter((it) => isSynced(it) && !tree.at(it.path) && existsSync(pathOn(pod, it)));
  const paths = [...tree.entries.filter((it) => isSynced(it) && !isSame(it)), ...left].map(({ path }) => path);
  if (String(read({ path: RULES }) ?? '') !== rulesOf(tree)) paths.push(RULES);
  return paths.map((path) => `${pod.role}: ${path} differs`);
}
