// Journeys as sequences of subtests.

import assert from 'node:assert/strict';

export { LONG } from '../../../sdk/js/test/support/long.js';

/** Calls each step with `args`. A failure ends the journey: later steps would only time out. */
export async function runSteps(t, steps, ...args) {
  for (const step of steps) {
    let passed = false;
    await t.test(step.name, () => step(...args).then(() => (passed = true)));
    assert.ok(passed, `step ${step.name} failed`);
  }
}
