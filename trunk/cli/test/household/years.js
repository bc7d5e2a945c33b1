// Steps that take years. The rows have the form of those in `steps.js`, and occur only in scripts.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { spaceSettled, settled } from '../../../../sdk/js/test/support/barrier.js';
import { storeNoise, stored } from '../stored.js';
import { SPACE, choose } from './areas.js';
import { run, scan } from './commands.js';
import { attach, create, edit } from './edits.js';
import { FAULTS } from './faults.js';
import { heal } from './heal.js';

export const YEARS = {
  live: { weight: 0, args: [], run: live },
  nextGeneration: { weight: 0, args: [], run: (world, { pod }) => replaceComputer(world, pod) },
  bounded: { weight: 0, args: [], run: bounded },
};

/** The saves of this many days are made at once, before those days pass. */
const BULK_DAYS = 73;

/** Checkpoints, file expiry and garbage collection run this often. Daily would take too long. */
const UPKEEP_DAYS = 15;

const DIARY = 'diary/today';
const ENTRY_BYTES = 3_000;
const SCAN_BYTES = 500_000;

/** Ana replaces a computer in one step. Ben has only one, so he recovers onto the next. */
function replaceComputer(world, pod) {
  const step = pod.role === 'ben' ? FAULTS.loseDevice : FAULTS.replaceDevice;
  return step.run(world, { pod, wait: 1 });
}

/** Lets `days` pass, with a diary entry for each day and changes in every area. */
async function live(world, { days }) {
  await heal(world);
  for (let left = days; left > 0; left -= BULK_DAYS) {
    const bulk = Math.min(left, BULK_DAYS);
    await writeDiaries(world, bulk);
    await changeAreas(world);
    await Promise.all(world.computers.map(scan));
    await settled(world.pods.laptop, world.pods.desktop);
    await spaceSettled(SPACE, ...world.holdersOf('Shared'));
    await world.clock.pass(bulk, UPKEEP_DAYS);
  }
  await heal(world);
  return `day ${world.clock.days}: ${JSON.stringify(sizes(world))}`;
}

/** Each entry overwrites the last, and one attachment is deleted, so only the history grows. */
async function writeDiaries({ pods: { laptop, desktop, ben }, clock }, days) {
  for (let day = clock.days; day < clock.days + days; day++) {
    const entry = { path: DIARY, fields: { day, text: randomBytes(ENTRY_BYTES).toString('base64') } };
    await Promise.all([desktop.ask('data.set', entry), ben.ask('data.set', { ...entry, space: SPACE })]);
  }
  const { file } = await storeNoise(laptop, SCAN_BYTES);
  await laptop.ask('data.set', { path: 'scans/last', fields: { file } });
}

async function changeAreas(world) {
  const { laptop, desktop, ben } = world.pods;
  const round = Math.floor(world.clock.days / BULK_DAYS);
  for (const [pod, area] of [[laptop, 'Documents'], [desktop, 'Vault'], [ben, 'Shared'], [ben, 'Letters']]) {
    await edit(world, pod, area, await choose(pod, area, round), round);
    await create(world, pod, area, 'keep');
  }
  await attach(world, desktop);
}

function sizes({ pods: { laptop, desktop, host } }) {
  return Object.fromEntries([laptop, desktop, host].map((pod) => [pod.role, stored(pod)]));
}

/**
 * No machine of Ana's, and no host, stores more than `max` days of diaries and deleted attachments.
 * The last `min` days can still be read.
 */
async function bounded(world, { min, max }) {
  const diaryBytes = 2 * max * ENTRY_BYTES * 2;
  const scanBytes = (max / BULK_DAYS + 1) * SCAN_BYTES + 3_000_000;
  for (const [role, { journal, packs }] of Object.entries(sizes(world))) {
    assert.ok(journal < diaryBytes, `${role} has ${journal} bytes of journal`);
    assert.ok(packs < scanBytes, `${role} has ${packs} bytes of packs`);
  }
  const { laptop } = world.pods;
  for (const space of [undefined, SPACE]) {
    await run(laptop, 'data fetch-history', ...(space ? ['--space', space] : []));
    const { entries } = await laptop.ask('data.history', { path: DIARY, limit: min, space });
    assert.equal(entries.length, min, `versions of the diary in ${space ?? 'the identity'}`);
  }
  return 'bounded';
}
