// The headline of the home screen.

import assert from 'node:assert/strict';
import { test } from 'node:test';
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
