// The helpers that all JavaScript tests share.

import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { addLog } from './support/logs.js';
import { builtOnce } from './support/once.js';
import { until } from './support/wait.js';

test('a wait that times out reports the last error and the pod logs', async () => {
  addLog('laptop', () => 'cannot dial');
  const look = () => Promise.reject(new Error('not found'));
  const waiting = until('it arrives', look, { timeoutMs: 0, mayReject: true });
  await assert.rejects(waiting, /it arrives: Error: not found\n--- log of laptop\ncannot dial/);
  await assert.rejects(until('it arrives', look), { message: 'not found' });
});

test('of overlapping builds the first result is kept, and a failed build is not', () => {
  const name = `overlap-${crypto.randomUUID()}`;
  assert.throws(() => builtOnce(name, () => assert.fail('broken')), /broken/);
  const folder = builtOnce(name, (slow) => {
    writeFileSync(join(slow, 'slow'), '');
    builtOnce(name, (fast) => writeFileSync(join(fast, 'fast'), ''));
  });
  assert.deepEqual(readdirSync(folder), ['fast']);
  assert.equal(builtOnce(name, assert.fail), folder);
});
