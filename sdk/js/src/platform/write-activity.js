// Lets the leading tab tell whether any tab may have written between two moments.

export class WriteActivity {
  /** Distinguishes this leader's counts from those of another. */
  #id = crypto.randomUUID();
  #started = 0;
  #finished = 0;

  /** @param {Promise<unknown>} response */
  track(response) {
    this.#started += 1;
    response.then(() => (this.#finished += 1));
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
