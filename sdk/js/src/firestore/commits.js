// Waiting until writes have their place in the order.

import { checkBelongs } from './standing.js';

/** After so many milliseconds a device that never stops writing, and so never settles, asks with a barrier. */
const BARRIER_AFTER_MS = 500;

/** Each barrier is an event that stays. While they fail, the time doubles up to this. */
const BARRIER_AFTER_MS_MAX = 3_600_000;

/** Waits in rounds, each for all that was written before it began. */
export class Commits {
  #standing;
  #barrier;
  #keepsAlive;
  #current = Promise.resolve();
  #next;

  /** `barrier()` resolves once all that was written before it is committed. `keepsAlive`: Node does not end meanwhile. */
  constructor(standing, barrier, keepsAlive = true) {
    [this.#standing, this.#barrier, this.#keepsAlive] = [standing, barrier, keepsAlive];
  }

  /** Resolves once all that was written so far is committed. */
  wait() {
    const begin = () => {
      [this.#current, this.#next] = [this.#next, undefined];
      return this.#round();
    };
    return (this.#next ??= this.#current.then(begin, begin));
  }

  async #round() {
    const isOver = ({ settled, removed }) => settled || removed;
    const until = (isSo, ms) => this.#standing.until(isSo, ms, this.#keepsAlive);
    for (let ms = BARRIER_AFTER_MS; ; ms = Math.min(2 * ms, BARRIER_AFTER_MS_MAX)) {
      await until((status) => status.connected || isOver(status));
      const status = await until(isOver, ms);
      checkBelongs(status);
      if (status || (await this.#barrier().then(() => true, () => false))) return;
    }
  }
}
