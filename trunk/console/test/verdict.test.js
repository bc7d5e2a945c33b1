// The headline of the home screen.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copyState } from '../app/model/devices.js';
import { assess } from '../app/model/safety.js';

const synced = {
  state: { is: 'up-to-date' },
  order: { waiting: [], committed_all: true },
  durability: { local_only: 0, copied: 0, full_copies: 1 },
  storage: {},
  devices: [{ kind: 'laptop', trusted: true, connected: true, holds_all: true }],
};

test('a new device does not claim to have everything before its history arrives', () => {
  assert.equal(assess(synced).title, 'Your data is safe');
  const { tone, label } = assess({ ...synced, warnings: [{ what: 'history' }] });
  assert.deepEqual([tone, label], ['warn', 'Copying history']);
});

test('a device that has evicted files does not claim to have everything', () => {
  const devices = [...synced.devices, { this: true, attachments_behind: 1 }];
  assert.match(assess({ ...synced, devices }).detail, /^Everything is in 1 other place\./);
});

test('data is safe only if every space has another copy and no warning', () => {
  const trip = { kind: 'space', name: 'Trip', copies: 'elsewhere' };
  assert.equal(assess({ ...synced, holdings: [trip] }).tone, 'good');
  for (const [change, warnings, expected] of [
    [{ copies: 'single', attachments_only_here: 2 }, [], 'Space Trip has 2 files saved only here.'],
    [{ copies: 'unknown', reason: 'no copy' }, [], 'Space Trip: no copy.'],
    [{}, [{ what: 'space', detail: 'Trip: you were removed' }], 'Space Trip: you were removed.'],
  ]) {
    const { tone, detail } = assess({ ...synced, holdings: [{ ...trip, ...change }], warnings });
    assert.deepEqual([tone, detail], ['warn', expected]);
  }
});

test('a phone is up to date without the files, and a laptop is not', () => {
  const device = { behind: 0, attachments_behind: 151 };
  assert.deepEqual(copyState({ ...device, kind: 'browser' }), ['Up to date', 'good']);
  assert.deepEqual(copyState({ ...device, kind: 'laptop' }), ['151 files behind', 'warn']);
  assert.deepEqual(copyState({ kind: 'browser', behind: 2 }), ['2 changes behind', 'warn']);
});
