// Plays a scenario on one platform. `tests/spec/scenarios/README.md` describes the steps.

import { setTimeout as pause } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { CHUNK_BYTES } from '../../src/attachments.js';
import { TIMEOUT_MS } from '../support/wait.js';
import { START } from './devices.js';
import { mapLeaves, stringify } from './json.js';

const POLL_MS = 20;

/** The names that a new WebAssembly replica has for its person and its device. */
const SUBJECT_NAMES = { name: 'Guest', device_name: 'JavaScript' };

/** One part of an upload, which is too long for a scenario's file. */
const PART = Buffer.alloc(CHUNK_BYTES).toString('base64');

const STEP_KEYS = new Set('note by on call watch next do to name with as gives fails events eventually'.split(' '));

/**
 * Resolves with one record per step that was played: its `label`, the `outcome` if the subject made
 * the call, and a `mismatch` if that is not what the step states.
 */
export async function play(t, scenario, platform) {
  const devices = { subject: await START[platform](t, SUBJECT_NAMES) };
  for (const [name, kind] of Object.entries(scenario.others ?? {})) {
    devices[name] = await START[kind](t, { name, device_name: name });
  }
  const player = new Player(devices, scenario.values);
  const records = [];
  for (const [index, step] of scenario.steps.entries()) {
    const label = `step ${index + 1} (${step.call ?? step.watch ?? step.next ?? step.do})`;
    const played = (step.on ?? platform) === platform ? player.run(step) : Promise.resolve({});
    const record = await played.catch((error) => ({ mismatch: error.stack, isFatal: true }));
    records.push({ label, ...record });
    if (record.isFatal) break;
  }
  player.stopListeners();
  return records;
}

class Player {
  #devices;
  /** The scenario's constants and the results that steps saved with `as`. */
  #values;
  #listeners = new Map();

  constructor(devices, values) {
    this.#devices = devices;
    this.#values = { part: PART, ...values };
  }

  async run(step) {
    const unknown = Object.keys(step).find((key) => !STEP_KEYS.has(key));
    if (unknown) throw new Error(`unknown key \`${unknown}\``);
    const device = this.#devices[step.by ?? 'subject'];
    if (step.do) await device[step.do](this.#devices[step.to], step.name ?? step.by);
    else if (step.watch) this.#listen(device, step);
    else return this.#check(device, step);
    return {};
  }

  stopListeners() {
    for (const { stop } of this.#listeners.values()) stop();
  }

  #listen(device, step) {
    const queue = [];
    const stop = device.watch(step.watch, this.#resolve(step.with), (line) => queue.push(line));
    this.#listeners.set(step.as, { queue, stop });
  }

  async #check(device, step) {
    const expected = this.#resolve({ data: step.gives, error: step.fails ?? null, events: step.events });
    const deadline = Date.now() + TIMEOUT_MS;
    for (; ; await pause(POLL_MS)) {
      const response = step.next ? await this.#next(step.next, deadline) : await device.call(step.call, this.#resolve(step.with ?? {}));
      const { data, error, warnings = [], events = [] } = response;
      const outcome = error ? { error: error.id, code: error.code } : { data, warnings, events };
      const isExpected = matches(outcome, expected);
      if (!isExpected && step.eventually && Date.now() < deadline) continue;
      if (step.as) this.#values[step.as] = data;
      const mismatch = `expected ${stringify(expected)}, got ${error ? `${error.id} ${error.message}` : stringify(outcome)}`;
      return {
        outcome: step.by || step.on ? undefined : outcome,
        mismatch: isExpected ? undefined : mismatch,
        // Later steps would each wait for the timeout, too.
        isFatal: !isExpected && step.eventually,
      };
    }
  }

  async #next(listener, deadline) {
    const { queue } = this.#listeners.get(listener);
    while (queue.length === 0) {
      if (Date.now() > deadline) throw new Error('the listener received no matching event');
      await pause(POLL_MS);
    }
    return queue.shift();
  }

  /** Replaces each string `@name.key` with that part of a saved value. */
  #resolve(value) {
    return mapLeaves(value, (leaf) => {
      if (typeof leaf !== 'string' || !leaf.startsWith('@')) return leaf;
      const found = leaf.slice(1).split('.').reduce((parent, key) => parent?.[key], this.#values);
      if (found === undefined) throw new Error(`no value ${leaf}`);
      return found;
    });
  }
}

/** Objects may have further keys, except in document contents. `null` also matches a missing key. */
function matches(actual, expected, key) {
  if (expected === undefined) return true;
  if (expected === null || typeof expected !== 'object') return (actual ?? null) === expected;
  if (key === 'fields') return isDeepStrictEqual(actual, expected);
  if (actual === null || typeof actual !== 'object') return false;
  if (Array.isArray(expected) && actual.length !== expected.length) return false;
  return Object.entries(expected).every(([name, item]) => matches(actual[name], item, name));
}
