// When the writes of a Firestore app count as committed, on a device that does not settle.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Commits } from '../src/firestore/commits.js';
import { Standing } from '../src/firestore/standing.js';
import { until } from './native.js';

/** The commits of a pod whose status never changes. */
function commitsAt(status, barrier) {
  const watchStatus = (hear) => {
    queueMicrotask(() => hear(status));
    return () => {};
  };
  return new Commits(new Standing({ _watchStatus: watchStatus }), barrier);
}

test('writes share a barrier that begins after them, and one that fails is tried again', async () => {
  const [barriers, done] = [[], []];
  const barrier = () => new Promise((resolve, reject) => barriers.push({ resolve, reject }));
  const commits = commitsAt({ connected: true, settled: false }, barrier);
  const write = (name) => commits.wait().then(() => done.push(name));
  const next = () => until('a barrier', () => barriers.length > 0).then(() => barriers.shift());
  ['first', 'second'].forEach(write);
  (await next()).reject(new Error('unavailable'));
  const again = await next();
  const late = write('late');
  assert.deepEqual(done, []);
  again.resolve();
  const last = await next();
  assert.deepEqual(done, ['first', 'second']);
  last.resolve();
  await late;
});

test('a device that was removed does not wait', async () => {
  await assert.rejects(commitsAt({ removed: true }).wait(), { code: 'permission-denied' });
});
