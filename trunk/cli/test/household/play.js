// Plays a script in a new household.

import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { AREAS, isFolder } from './areas.js';
import { verify } from './claims.js';
import { BRIEF_WAIT_MS } from './commands.js';
import { audit } from './copies.js';
import { create } from './edits.js';
import { heal } from './heal.js';
import { ROWS, parse } from './script.js';
import { SHARING } from './sharing/steps.js';
import { World } from './world.js';

const WHOLE = {
  rows: ROWS,
  World,
  setUp,
  afterStep: (world) => verify(world, 'written'),
  finish,
  perform,
};

/**
 * Returns how often each claim was tested. After a failure, it also returns the error, the lines
 * up to the failing one, and the pods' states. What it passes to `log` is itself a script.
 */
export async function play(lines, log) {
  const isSharing = lines[0] === 'sharing';
  const [household, played] = isSharing ? [SHARING, lines.slice(0, 1)] : [WHOLE, []];
  const world = new household.World();
  played.forEach((line) => log(line));
  const timed = async (title, action) => {
    log(title);
    const startMs = performance.now();
    const note = (await action()) ?? 'skipped';
    log(`  # ${note} (${((performance.now() - startMs) / 1000).toFixed(1)} s)`);
  };
  try {
    await timed('# set-up', () => household.setUp(world));
    for (const line of lines.slice(played.length)) {
      played.push(line);
      await timed(line, () => step(household, world, line));
      await verify(world, 'running');
      await household.afterStep(world);
    }
    await timed('# end', () => household.finish(world));
    return { tested: world.tested };
  } catch (error) {
    return { tested: world.tested, error, played, states: await statesOf(world) };
  } finally {
    await world.close();
  }
}

/** What each running pod says about itself and its folders. A stuck pod must not hide the error. */
async function statesOf(world) {
  const late = setTimeout(BRIEF_WAIT_MS, 'no answer');
  const ask = (pod, method) => Promise.race([pod.ask(method).then(JSON.stringify, String), late]);
  const running = Object.values(world.pods).filter(({ isUp }) => isUp);
  return Promise.all(running.flatMap((pod) => ['status', 'folder.list'].map(async (method) =>
    `--- ${method} of ${pod.role} in ${pod.dir}\n${await ask(pod, method)}`)));
}

/** Every area starts with two synced files or documents. */
async function setUp(world) {
  await world.setUp();
  for (const area of Object.keys(AREAS)) {
    const [pod] = world.holdersOf(area);
    for (const dir of ['keep', 'old/inner']) await create(world, pod, area, dir);
  }
  await heal(world);
  world.tested.clear();
  return 'green';
}

async function finish(world) {
  await heal(world);
  await audit(world);
  return 'green';
}

async function step(household, world, line) {
  const { name, args } = parse(line, household.rows);
  if (name === 'expect') {
    const count = (args.step ? world.applied.get(args.step) : world.tested.get(args.claim)) ?? 0;
    assert.ok(count >= (args.count ?? 1), `${args.step ?? args.claim} was reached ${count} times`);
    return 'tested';
  }
  const note = await household.perform(world, name, args);
  if (note) world.applied.set(name, (world.applied.get(name) ?? 0) + 1);
  return note;
}

async function perform(world, name, args) {
  const [pod, machine, { area }] = [world.pods[args.pod], world.pods[args.machine], args];
  if (area && !pod.areas.includes(area)) return undefined;
  if (pod && !(ROWS[name].worksOffline && isFolder(area))) await world.start(pod);
  return ROWS[name].run(world, { ...args, pod, machine });
}
