// The polling loop of all JavaScript tests.

import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import { recentLogs } from './logs.js';

/** Only reached on failure. Generous, because CI machines are loaded. */
export const TIMEOUT_MS = Number(process.env.RHIZOME_TEST_TIMEOUT_MS ?? 120_000);

/** A poll may start a process, so the interval grows with the time waited. */
const interval = (waitedMs) => Math.min(20 + waitedMs / 5, 500);

/** Polls until `look` resolves with a truthy value, and returns it. A rejection fails the wait. */
export async function until(what, look, { timeoutMs = TIMEOUT_MS, mayReject = false } = {}) {
  for (const start = performance.now(); ; await pause(interval(performance.now() - start))) {
    let cause;
    try {
      const found = await look();
      if (found) return found;
    } catch (error) {
      if (!mayReject) throw error;
      cause = error;
    }
    if (performance.now() - start > timeoutMs) {
      throw new Error(`timed out waiting until ${what}${cause ? `: ${cause}` : ''}${recentLogs()}`, { cause });
    }
  }
}

/** Like `until`, but a rejection counts as not yet. */
export const untilOk = (what, look) => until(what, look, { mayReject: true });

/** Repeats `check` until it does not throw, and returns its result. */
export const passes = async (what, check) => (await untilOk(what, async () => [await check()]))[0];

/** Reads until the result is the expected one. */
export const eventually = (read, expected) =>
  passes('the result is as expected', async () => assert.deepEqual(await read(), expected));
