// A replica answers without waiting for anything. A program that awaits one answer after the other would
// never get to its timers, to its requests, or to what other devices send.

/** For how long answers are given without a turn of the event loop, in milliseconds. */
const BUSY_MS_MAX = 20;

/** Lets the event loop have its turns between answers, which keep their order. */
export class Fairness {
  /** Since when the loop has not turned, as far as is known. */
  #busySince;
  #turn;

  /** The same answer: at once, or after a turn. */
  behind(answer) {
    const now = performance.now();
    if (this.#busySince === undefined) {
      this.#busySince = now;
      setTimeout(() => (this.#busySince = undefined)).unref?.();
    } else if (now - this.#busySince > BUSY_MS_MAX && globalThis.MessageChannel) {
      this.#turn ??= turn().then(() => {
        this.#turn = undefined;
        this.#busySince &&= performance.now();
      });
    }
    return this.#turn ? Promise.all([answer, this.#turn]).then(([text]) => text) : answer;
  }
}

/** By a message, which neither a test that fakes timers nor a hidden page holds up. */
function turn() {
  const { port1, port2 } = new MessageChannel();
  return new Promise((resolve) => {
    port1.onmessage = () => resolve(port1.close());
    port2.postMessage(0);
  });
}
