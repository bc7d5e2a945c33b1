// What one listener heard and nobody has compared yet.

/** How long a snapshot may take that the other side has raised. */
const PATIENCE_MS = 10_000;

export class Inbox {
  #snapshots = [];
  #error;
  #wake = () => {};

  /** `listen(hear, fail)` begins to listen, and returns what ends that. */
  constructor(listen) {
    const hear = (snapshot) => this.#wake(this.#snapshots.push(snapshot));
    this.stop = listen(hear, (error) => this.#wake((this.#error = error)));
  }

  /** The snapshots since the last time; waits for one if it `isExpected`. Throws if the listener failed. */
  async take(isExpected) {
    if (isExpected && this.#snapshots.length === 0 && !this.#error) {
      const timer = setTimeout(() => this.#wake(), PATIENCE_MS);
      await new Promise((resolve) => (this.#wake = resolve));
      clearTimeout(timer);
    }
    if (this.#error) throw this.#error;
    return { snapshots: this.#snapshots.splice(0) };
  }
}
