// Waiting until writes have their place in the order.

import { FirestoreError } from './error.js';

/** After so many milliseconds a device that never stops writing, and so never settles, asks with a barrier. */
const BARRIER_AFTER_MS = 500;

/** Waits in rounds, each for all that was written before it began. */
export class Commits {
  #standing;
  #barrier;
  #current = Promise.resolve();
  #next;

  /** `barrier()` resolves once all that was written before it is committed. */
  constructor(standing, barrier) {
    [this.#standing, this.#barrier] = [standing, barrier];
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
    for (;;) {
      await this.#standing.until((status) => status.connected || isOver(status));
      const status = await this.#standing.until(isOver, BARRIER_AFTER_MS);
      if (status?.removed) throw new FirestoreError('permission-denied', 'This device was removed.');
      if (status || (await this.#barrier().then(() => true, () => false))) return;
    }
  }
}
