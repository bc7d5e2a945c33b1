// What every disk has in common: time, randomness, and errors in words that the replica knows.

/** Randomness is fetched for some writes at once: asking the system costs more than the bytes. */
const RANDOM_BYTES = 1_024;

/** What the replica asks of JavaScript; `sdk/wasm/src/host.rs` lists it. */
export class Host {
  #random = new Uint8Array();

  /** Hears why the disk gave back what it had taken, and has less than the replica knows. */
  lost = () => {};

  /** Called from inside the replica when it has futures to poll, or messages and events to deliver. */
  wake = () => {};

  /** @type {import('./blocks.js').BlockStore | undefined} Without one, uploads go into the journal. */
  blocks;

  /** @type {import('./index-file.js').IndexFile | undefined} Without one, the index is in memory. */
  indexFile;

  /** Resolves once what was written since this was asked last is durable; mostly it is at once. */
  async kept() {}

  /** Like `kept`, but also waits for the writes that an earlier call has asked about. */
  flush() {
    return this.kept();
  }

  /** Resolves once it is decided of everything written so far whether it was kept, and says so. */
  async settled() {
    return true;
  }

  /** The chunks that [`saveIndex`] stored last, if any. They may have been concatenated. */
  async savedIndex() {}

  /** Takes over the answers that another disk has for other tabs, if disks of this kind have any. */
  takeAnswers() {}

  /** Receives the requests that caused the latest writes. */
  noteRequests() {}

  /** Whether [`saveIndex`] keeps anything. */
  savesIndex = false;

  /** Atomically replaces the saved index. Its argument returns each chunk, then `undefined`. */
  async saveIndex() {}

  /** Milliseconds since 1970. */
  now() {
    return Date.now();
  }

  /** Fills `bytes` with fresh randomness. */
  random(bytes) {
    const { length } = bytes;
    if (this.#random.length < length) {
      this.#random = crypto.getRandomValues(new Uint8Array(Math.max(length, RANDOM_BYTES)));
    }
    bytes.set(this.#random.subarray(0, length));
    // Keys are made of it: what was given away is not kept.
    this.#random = this.#random.fill(0, 0, length).subarray(length);
  }

  /** The kind of an error, a space, and what it says. */
  reason(error) {
    const kind = error?.name === 'QuotaExceededError' ? 'ENOSPC' : (error?.code ?? 'EIO');
    return `${kind} ${error?.message ?? error}`;
  }
}
