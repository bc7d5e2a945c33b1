// Plays `tests/spec/scenarios` against a pod and against the WebAssembly replica.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { basename } from 'node:path';
import { describe, test } from 'node:test';
import { skip } from './native.js';
import { differences } from './scenarios/compare.js';
import { START } from './scenarios/devices.js';
import { parse } from './scenarios/json.js';
import { play } from './scenarios/play.js';

const FOLDER = new URL('../../../tests/spec/scenarios/', import.meta.url);
const OPENAPI = new URL('../../../docs/format/openapi.json', import.meta.url);

const scenarios = readdirSync(FOLDER)
  .filter((file) => file.endsWith('.json'))
  .map((file) => ({ name: basename(file, '.json'), ...parse(readFileSync(new URL(file, FOLDER), 'utf8')) }));

const LISTENERS = new Set(scenarios.flatMap(({ steps }) => steps.flatMap((step) => step.watch ?? [])));

const mismatches = (platform, records) =>
  records.filter(({ mismatch }) => mismatch).map(({ label, mismatch }) => `${label} on the ${platform}: ${mismatch}`);

// The scenarios with several devices mostly wait.
describe('a pod and the WebAssembly replica give the same results', { skip, concurrency: 3 }, () => {
  for (const scenario of scenarios) {
    test(`scenario ${scenario.name}`, async (t) => {
      const plays = [play(t, scenario, 'pod'), play(t, scenario, 'replica')];
      // A pod that starts after the end of the test would never be stopped.
      const [pod, replica] = await Promise.all(plays).finally(() => Promise.allSettled(plays));
      const problems = [...mismatches('pod', pod), ...mismatches('replica', replica), ...differences(pod, replica, scenario.racy)];
      assert.ok(problems.length === 0, problems.join('\n'));
    });
  }
});

test('every method that the replica serves has a scenario', async (t) => {
  const steps = scenarios.flatMap((scenario) => scenario.steps).filter((step) => !step.by && step.on !== 'pod' && !step.fails);
  const played = new Set(steps.map((step) => step.call ?? step.watch));
  const { data: served } = await (await START.replica(t)).call('replica.methods', {});
  assert.deepEqual(Object.keys(served).filter((method) => !played.has(method)), []);
});

test('the replica reports exactly the methods that it serves, with their declared policies', async (t) => {
  const replica = await START.replica(t);
  const served = {};
  for (const [path, { post }] of Object.entries(JSON.parse(readFileSync(OPENAPI, 'utf8')).paths)) {
    const { error } = await replica.call(basename(path), {});
    const isRefused = error?.id === 'RZ-0005' || error?.message.includes('does not support');
    if (!isRefused || LISTENERS.has(basename(path))) served[basename(path)] = post['x-rhizome-policy'];
  }
  assert.deepEqual((await replica.call('replica.methods', {})).data, served);
});
