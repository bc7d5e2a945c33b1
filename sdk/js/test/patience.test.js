// How long a device that joins waits for the documents of the others.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { untilCurrent } from '../src/earlier-data.js';

/** A device that waits under a clock of the test's own. `wait` resolves to what came of it by then. */
function joining(t) {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  let [hear, outcome] = [undefined, 'waits'];
  const watchStanding = (listener) => {
    hear = listener;
    return () => {};
  };
  const pod = { watchStanding, disk: { settled: async () => true } };
  untilCurrent(pod).then((isCurrent) => (outcome = isCurrent));
  const wait = async (seconds) => {
    t.mock.timers.tick(seconds * 1000);
    await turn();
    return outcome;
  };
  return { pod, stands: hear, wait };
}

test('a download is waited for as long as it goes on', async (t) => {
  const { pod, stands, wait } = joining(t);
  stands({ connected: true });
  for (let minute = 0; minute < 20; minute += 1) {
    pod.downloaded();
    assert.equal(await wait(60), 'waits');
  }
  assert.equal(await wait(300), false);
});

test('a line that breaks for a moment ends nothing', async (t) => {
  const { stands, wait } = joining(t);
  stands({ connected: true });
  stands({ connected: false });
  assert.equal(await wait(30), 'waits');
  stands({ connected: true, current: true });
  assert.equal(await wait(0), true);
});

test('others that were never reached are not waited for long', async (t) => {
  const { stands, wait } = joining(t);
  stands({ connected: false });
  assert.equal(await wait(8), false);
});
