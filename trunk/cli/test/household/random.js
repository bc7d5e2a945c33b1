// A seeded random number generator.

import { createHash } from 'node:crypto';

export class Random {
  #seed;
  #draws = 0;

  constructor(seed) {
    this.#seed = seed;
  }

  /** An integer from 0 to `bound - 1`. */
  below(bound) {
    const digest = createHash('sha256').update(`${this.#seed} ${this.#draws++}`).digest();
    return digest.readUIntBE(0, 6) % bound;
  }

  oneIn(count) {
    return this.below(count) === 0;
  }

  pick(items) {
    return items[this.below(items.length)];
  }
}
