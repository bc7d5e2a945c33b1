// In Node a replica writes without waiting for anything. A program that awaits one write after the other would
// never get to its timers, to its requests, or to what other devices send.
//
// Only answers to writes are held back: that to a read would be older than what listeners hear meanwhile.

import { isNode } from './platform.js';

/** For how long writes are answered without a turn of the event loop, in milliseconds. */
const BUSY_MS_MAX = 20;

/** Tests of apps expect the same course of things on a slow machine as on a quick one, and may fake timers. */
const later = isNode && globalThis.process.env.NODE_ENV !== 'test' ? globalThis.setImmediate : undefined;

/** Lets the event loop have its turns between writes, whose answers keep their order. */
export class Fairness {
  /** Since when the loop has not turned, what resolves once it has, and its timer. */
  #busy;

  /** The same answer: at once, or after a turn. */
  behind(answer) {
    if (!later) return answer;
    const { isDue, turn, timer } = (this.#busy ??= this.#begin());
    if (!isDue) return answer;
    timer.ref?.();
    return Promise.all([answer, turn]).then(([text]) => text);
  }

  /** Checks the time, only between groups: delaying part of one would split the next disk sync. */
  endGroup() {
    if (this.#busy) this.#busy.isDue = performance.now() - this.#busy.since >= BUSY_MS_MAX;
  }

  #begin() {
    let timer;
    const turn = new Promise((resolve) => (timer = later(() => resolve((this.#busy = undefined)))));
    // It keeps no program from ending, unless somebody waits for it.
    timer.unref?.();
    return { since: performance.now(), isDue: false, turn, timer };
  }
}
