// Ends all faults, follows the product's hints, and checks the claims about the result.

import { AREAS, SPACE, directory, readArea } from './areas.js';
import { verify } from './claims.js';
import { attempt, run, scan, verdict } from './commands.js';
import { AMPLE_QUOTA_BYTES } from './world.js';

/** Status also gives hints while pods reconnect. A user acts only on one that stays. */
const HINT_AGE_MS = 10_000;

/** The hints that the user follows. Others need a decision or an address, or only show details. */
const HINTS = {
  'recovery test': (pod, words) => attempt(pod, 'recovery test', ...words),
  'cluster reform': (pod, words) => attempt(pod, 'cluster reform --confirm', pod.name, ...words),
  'space reform': (pod) => attempt(pod, 'space reform', SPACE),
  'space host': (pod) => attempt(pod, 'space host', SPACE),
  'quarantine list': acceptQuarantined,
};

async function acceptQuarantined(pod) {
  for (const flags of [[], ['--space', SPACE]]) {
    const { data } = await attempt(pod, 'quarantine list', ...flags);
    for (const { id } of data?.entries ?? []) await attempt(pod, 'quarantine accept', id, ...flags);
  }
}

/** Scans, and accepts incoming deletions. No user deletes enough for outgoing ones to be held. */
export async function scanAndConfirm(pods) {
  await Promise.all(pods.map(async (pod) => {
    for (const { name, held } of await scan(pod)) {
      if (held?.incoming > 0) await attempt(pod, 'folder confirm', directory(pod, name));
    }
  }));
}

/** Starts every pod, and lifts the quota. */
export async function reconnect(world) {
  await world.start(world.pods.host);
  if (world.isQuotaTight) await world.setQuota(AMPLE_QUOTA_BYTES);
  await world.start(...world.computers);
}

/** `claim` is the one that promised that nothing is lost. */
export async function heal(world, claim = 'converged') {
  await reconnect(world);
  for (const pod of world.computers) {
    for (const area of pod.paused) await run(pod, 'folder resume', directory(pod, area));
    for (const area of pod.only.keys()) await run(pod, 'folder only --all', directory(pod, area));
    pod.paused.clear();
    pod.only.clear();
  }
  const advance = () => scanAndConfirm(world.computers);
  await verify(world, claim, { advance });
  for (const pod of world.computers) await turnGreen(world, pod);
  // The trees can also be equal before the last changes have been exchanged.
  await verify(world, 'converged', { advance });
  const trees = new Map();
  for (const area of Object.keys(AREAS)) {
    trees.set(area, await readArea(world.holdersOf(area)[0], area));
  }
  await verify(world, 'newest', { trees });
  await verify(world, 'deleted', { trees });
  trees.forEach((tree, area) => world.oracle.settle(area, tree));
}

async function turnGreen(world, pod) {
  const hints = [];
  let shown = {};
  async function advance() {
    await scanAndConfirm([pod]);
    const status = await verdict(pod);
    const hint = Object.keys(HINTS).find((it) => status.advice.includes(`rhizome ${it}`));
    if (hint !== shown.hint) shown = { hint, sinceMs: performance.now() };
    if (hint && !status.isGreen && performance.now() - shown.sinceMs > HINT_AGE_MS) {
      hints.push(`${pod.role}: ${status.advice}`);
      await verify(world, 'hint', { hints });
      await HINTS[hint](pod, world.words[pod.person]);
      shown = {};
    }
    return status;
  }
  await verify(world, 'recovers', { pod, advance });
}
