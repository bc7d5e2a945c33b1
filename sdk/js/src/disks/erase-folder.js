// Deletes a pod from a folder, leaving any other files in it.

import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { lock } from './lock.js';
import { TAKEN } from './settle.js';

/** Holds one folder per space. A pod may share its folder with other files, hence the prefix. */
export const SPACES = 'rhizome-spaces';

/** Written by `account/upkeep.js`. */
const ABSENCES = ['rhizome-absences', 'rhizome-absences.new'];

const DRAFTS = ['keys.new', 'peers.new', 'index.new', 'joins.new', 'joined.new', 'genesis.unfinished'];

/**
 * Fails without deleting anything if the pod is open. An interrupted call can be repeated.
 *
 * @param {string} folder
 */
export async function eraseFolder(folder) {
  const names = existsSync(folder) ? readdirSync(folder) : [];
  const isPod = names.some((name) => /^lock-\d+$/.test(name)) || ['genesis', 'keys'].every((name) => names.includes(name));
  if (!isPod) return;
  const unlock = await lock(folder);
  try {
    // A pod that was linked later lives in `next`, and holds only that lock.
    await eraseFolder(join(folder, 'next'));
    for (const id of names.includes(SPACES) ? readdirSync(join(folder, SPACES)) : []) await eraseSpace(join(folder, SPACES, id));
    // First, so that a crash cannot leave a working device with a truncated log.
    if (names.includes('genesis')) renameSync(join(folder, 'genesis'), join(folder, 'genesis.unfinished'));
    for (const name of [...TAKEN, ...ABSENCES, ...DRAFTS, SPACES]) rmSync(join(folder, name), { recursive: true, force: true });
  } finally {
    unlock();
  }
}

/** @param {string} folder */
export async function eraseSpace(folder) {
  if (existsSync(join(folder, 'genesis'))) await eraseFolder(folder);
  rmSync(folder, { recursive: true, force: true });
}
