// SHA-256 of a stream (FIPS 180-4). Web Crypto hashes only what is in memory as a whole.

const PRIMES = Array.from({ length: 310 }, (_, at) => at + 2).filter((n, _, all) => all.every((by) => by >= n || n % by));

/** @param {number} root */
const fraction = (root) => (root % 1) * 2 ** 32;

const ROUND_CONSTANTS = Int32Array.from(PRIMES, (prime) => fraction(Math.cbrt(prime)));

/** @param {number} word @param {number} by */
const rotate = (word, by) => (word >>> by) | (word << (32 - by));

export class Sha256 {
  #state = Int32Array.from(PRIMES.slice(0, 8), (prime) => fraction(Math.sqrt(prime)));
  #words = new Int32Array(64);
  #length = 0;

  /** @param {Uint8Array} bytes */
  update(bytes) {
    const words = this.#words;
    let filled = this.#length % 64;
    for (let at = 0; at < bytes.length; at += 1) {
      words[filled >> 2] = (words[filled >> 2] << 8) | bytes[at];
      filled = (filled + 1) % 64;
      if (filled === 0) this.#compress();
    }
    this.#length += bytes.length;
  }

  /** Ends the input, and returns the hash in hex. */
  digest() {
    const padding = new Uint8Array(72 - ((this.#length + 8) % 64));
    padding[0] = 0x80;
    new DataView(padding.buffer).setBigUint64(padding.length - 8, BigInt(this.#length) * 8n);
    this.update(padding);
    return Array.from(this.#state, (word) => (word >>> 0).toString(16).padStart(8, '0')).join('');
  }

  #compress() {
    const [words, state] = [this.#words, this.#state];
    let [a, b, c, d, e, f, g, h] = state;
    for (let round = 0; round < 64; round += 1) {
      if (round >= 16) {
        const early = words[round - 15];
        const late = words[round - 2];
        words[round] = words[round - 16] + (rotate(early, 7) ^ rotate(early, 18) ^ (early >>> 3)) +
          words[round - 7] + (rotate(late, 17) ^ rotate(late, 19) ^ (late >>> 10));
      }
      const first = h + (rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)) + ((e & f) ^ (~e & g)) + ROUND_CONSTANTS[round] + words[round];
      const second = (rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + ((a & b) ^ (a & c) ^ (b & c));
      h = g;
      g = f;
      f = e;
      e = (d + first) | 0;
      d = c;
      c = b;
      b = a;
      a = (first + second) | 0;
    }
    [a, b, c, d, e, f, g, h].forEach((word, at) => (state[at] += word));
  }
}
