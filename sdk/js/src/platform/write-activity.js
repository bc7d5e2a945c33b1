// Lets the leading tab tell whether any tab may have written between two moments.

/** An upload without a new chunk for this long was abandoned, as in `sdk/wasm/src/attachments/store.rs`. */
const UPLOAD_IDLE_MS = 600_000;

export class WriteActivity {
  /** @type {Map<string, number>} The time of the last chunk of each unfinished upload. */
  #uploads = new Map();
  /** Distinguishes this leader's counts from those of another. */
  #id = crypto.randomUUID();
  #started = 0;
  #finished = 0;

  /** @param {Promise<unknown>} response */
  track(response) {
    this.#started += 1;
    response.then(() => (this.#finished += 1));
  }

  /** @param {string} request That of an `attachment.write`, which is too long to parse. */
  trackChunk(request) {
    const id = /"id":"([^"]*)"/.exec(request)?.[1] ?? '';
    if (request.includes('"last":false')) this.#uploads.set(id, Date.now());
    else this.#uploads.delete(id);
  }

  /** An upload fails if its replica is reopened between two chunks. */
  get isUploading() {
    return [...this.#uploads.values()].some((ms) => Date.now() - ms < UPLOAD_IDLE_MS);
  }

  token() {
    return `${this.#id} ${this.#finished}`;
  }

  /**
   * Whether no write was in flight when the token was issued, and none has started since.
   * @param {string} token
   */
  isIdleSince(token) {
    return token === `${this.#id} ${this.#started}`;
  }
}
