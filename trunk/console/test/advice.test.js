// The console's advice for the commands that the pod's warnings suggest.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { load } from './load.js';

const { adviceFor } = await load('app/home/advice.ts');

/** The sources of a household's warnings, relative to `trunk`. */
const SOURCES = [
  'backups/backup/src/schedule/policy.rs',
  'daemon/node/src/snapshot/health.rs',
  'daemon/node/src/snapshot/scheduled_prune.rs',
  'daemon/service/src/methods/status/holdings.rs',
  'daemon/service/src/methods/status/warnings.rs',
  'daemon/sharing/src/holdings.rs',
  'folders/syncing/src/holdings.rs',
  'folders/syncing/src/unsaved.rs',
  'sites/site/src/device/staleness.rs',
];

/** `devices/warnings.tsx` has a row for this one. */
const OWN_ROW = /^rhizome device promote/;

test('each command in a household warning has advice of its own, without a command', () => {
  const fallback = adviceFor('rhizome unheard of');
  assert.deepEqual(fallback.steps, ['health']);
  const code = SOURCES.map((path) =>
    readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8'),
  );
  const commands = code.join('\n').match(/(?<![`\w-])rhizome [a-z]+ (?!on )[a-z-]+[^"\n]*(?=")/g);
  assert.ok(commands.length > 20);
  for (const command of commands.filter((it) => !OWN_ROW.test(it))) {
    const { text } = adviceFor(command);
    if (!command.startsWith('rhizome doctor')) assert.notEqual(text, fallback.text, command);
    assert.doesNotMatch(text, /rhizome [a-z]/, command);
  }
});

test('a space that needs a reform or a rescue is not promised to recover by itself', () => {
  for (const verb of ['reform', 'rescue'])
    assert.doesNotMatch(adviceFor(`rhizome space ${verb} Family`).text, /by itself/);
});

test('the last resorts have steps of their own', () => {
  const steps = (action) => adviceFor(action).steps;
  assert.deepEqual(steps('rhizome snapshot prune'), ['prune']);
  assert.deepEqual(steps('rhizome snapshot prune --space Trip'), ['prune']);
  assert.deepEqual(steps('rhizome snapshot prune --forget-history'), ['storage']);
  assert.deepEqual(steps('or: rhizome space rescue Trip'), ['rescue-space']);
  assert.deepEqual(steps('ask an owner to run: rhizome space reform Trip --anyway'), ['spaces']);
  assert.deepEqual(steps('to keep desk: rhizome device keep desk'), ['devices', 'keep-device']);
});

test('plain advice stays, and each command becomes a step', () => {
  assert.deepEqual(adviceFor('bring desk online'), { text: 'Bring desk online.', steps: [] });
  const { text, steps } = adviceFor('bring desk online; if it is lost: rhizome device lost desk');
  assert.match(text, /^Bring desk online\. If a device is permanently lost/);
  assert.deepEqual(steps, ['devices']);
  assert.deepEqual(adviceFor('rhizome log verify, then rhizome backup create').steps, [
    'backup',
    'repair',
  ]);
});
