// Ends all faults, follows the product's hints, and checks the claims about the result.

import { AREAS, directory, isFolder, readArea, readFolder } from './areas.js';
import { verify } from './claims.js';
import { BRIEF_WAIT_MS, attempt, run, scan } from './commands.js';
import { rename } from './edits.js';
import { Follower, followHints } from './hints.js';
import { isConflictCopy } from './oracle.js';
import { AMPLE_QUOTA_BYTES } from './world.js';

/**
 * Scans, and accepts incoming deletions. Only a user who shares a directory more than once deletes
 * enough for outgoing ones to be held.
 */
export async function scanAndConfirm(pods) {
  await Promise.all(pods.map(async (pod) => {
    for (const { name, held } of await scan(pod)) {
      const isExpected = held?.incoming > 0 || (held?.outgoing > 0 && pod.shareCount > 1);
      if (isExpected) await attempt(pod, 'folder confirm', directory(pod, name));
    }
  }));
}

/** Starts every pod, and lifts the quota. */
export async function reconnect(world) {
  await world.start(world.pods.host);
  if (world.isQuotaTight) await world.setQuota(AMPLE_QUOTA_BYTES);
  await world.start(...world.computers);
}

/** The live markers of files that are in no synced directory. */
export function offDisk(world) {
  return Object.keys(AREAS).filter(isFolder).flatMap((area) => {
    const files = world.holdersOf(area).flatMap((pod) => [...readFolder(pod, area).values()]);
    return world.oracle.missing(area, new Map(files.entries()));
  });
}

/** A pin counts as a copy, but nobody here fetches files from one. */
export async function removePins(world) {
  for (const pod of world.computers.filter(({ pin }) => pin)) {
    await world.start(pod);
    await run(pod, 'pin remove disk');
    pod.pin = undefined;
  }
}

/** Status warns of conflict copies, so the user gives them ordinary names. */
async function keepConflictCopies(world) {
  for (const area of Object.keys(AREAS).filter(isFolder)) {
    const [pod] = world.holdersOf(area);
    const tree = readFolder(pod, area);
    const copies = [...tree.keys()].filter(isConflictCopy);
    if (copies.length > 0) await verify(world, 'newest', { trees: new Map([[area, tree]]) });
    copies.forEach((path) => rename(world, pod, area, path, 'keep'));
  }
}

/** `claim` is the one that promised that nothing is lost, or that a loss is named. */
export async function heal(world, claim = world.atRisk.length > 0 ? 'named' : 'converged') {
  await reconnect(world);
  for (const pod of world.computers) {
    if (pod.paused.size > 0) await followHints(world, pod, ['folder resume']);
    for (const area of pod.only.keys()) await run(pod, 'folder only --all', directory(pod, area));
    pod.only.clear();
  }
  const followers = new Map(world.computers.map((pod) => [pod, new Follower(world, pod)]));
  const startMs = performance.now();
  const advance = async () => {
    await scanAndConfirm(world.computers);
    // The directories may differ until the user has dealt with a loss. Most waits end earlier.
    const isStuck = world.hasLoss && performance.now() - startMs > BRIEF_WAIT_MS;
    if (!isStuck && world.atRisk.length === 0) return;
    for (const follower of followers.values()) await follower.advance();
  };
  await verify(world, claim, { advance });
  for (const [pod, follower] of followers) {
    const look = async () => {
      await keepConflictCopies(world);
      await scanAndConfirm([pod]);
      return follower.advance();
    };
    await verify(world, 'recovers', { advance: look });
  }
  // The trees can also be equal before the last changes have been exchanged.
  await verify(world, 'converged', { advance });
  if (world.albums.length > 0) await verify(world, 'albums', { expected: world.albums });
  const trees = new Map();
  for (const area of Object.keys(AREAS)) {
    trees.set(area, await readArea(world.holdersOf(area)[0], area));
  }
  await verify(world, 'newest', { trees });
  await verify(world, 'deleted', { trees });
  trees.forEach((tree, area) => world.oracle.settle(area, tree));
  world.atRisk = [];
}
