// How this device stands to the person's others: whether newer documents may be there.

import { FirestoreError } from './error.js';

/** So long, in milliseconds, a device that had everything is taken for one that has: to ask takes time, too. */
const BELIEVED_MS = 100;

/** So long, in milliseconds, others are waited for. Firestore's client waits as long. */
const SILENCE_MS = 10_000;

const isOffline = ({ connected, connecting }) => !connected && !connecting;

/** Throws if this device was removed from its identity or space: waiting would not help. */
export function checkBelongs(status) {
  if (!status?.removed) return;
  throw new FirestoreError('permission-denied', status.cause ?? 'this device was removed from the identity; sign in or link it again');
}

/** What is known of that, asked as seldom as possible. */
export class Standing {
  #pod;
  #waiting = new Set();
  /** When it had all that others confirmed. */
  #currentAt = -Infinity;
  #catchingUp;
  /** Why nothing comes any more. */
  #ended;

  constructor(pod) {
    this.#pod = pod;
  }

  /**
   * Whether all is here that others confirmed, as far as they said, and whether it is of no use to
   * wait for them.
   */
  async look() {
    const now = performance.now();
    if (now - this.#currentAt < BELIEVED_MS) return { isCurrent: true, isOffline: false };
    const status = await this.#pod.status();
    if (status.current) this.#currentAt = now;
    return { isCurrent: status.current, isOffline: isOffline(status) };
  }

  /** The network went or came: whatever was known of others may have changed meanwhile. */
  doubt() {
    this.#currentAt = -Infinity;
  }

  /** Waits until all is here that others confirmed, or nobody can tell, or it takes too long. */
  caughtUp() {
    const isOver = (status) => status.current || isOffline(status);
    // Whoever asks at the same time waits for the same.
    this.#catchingUp ??= this.until(isOver, SILENCE_MS).finally(() => {
      this.#catchingUp = undefined;
    });
    return this.#catchingUp;
  }

  /** Waits until others can be asked, or it is known that they cannot. */
  async connected() {
    const { isCurrent } = await this.look();
    if (!isCurrent) checkBelongs(await this.until((status) => !status.connecting, SILENCE_MS));
  }

  /** Whether all that was written here is confirmed. */
  async hasSettled() {
    return (await this.#pod.status()).settled;
  }

  /** Resolves with the status once it is so, or with nothing once that took too long. */
  until(isSo, withinMs, keepsAlive = true) {
    if (this.#ended) return Promise.reject(this.#ended);
    return new Promise((resolve, reject) => {
      const end = (error, status) => {
        stop();
        clearTimeout(timer);
        this.#waiting.delete(end);
        if (error) reject(error);
        else resolve(status);
      };
      const timer = withinMs && setTimeout(end, withinMs);
      if (!keepsAlive) timer?.unref?.();
      const hear = (status) => isSo(status) && end(undefined, status);
      const stop = this.#pod._watchStatus(hear, keepsAlive, end);
      this.#waiting.add(end);
    });
  }

  /** Tells whoever waits that nothing comes any more. */
  end(error) {
    this.#ended = error;
    for (const end of [...this.#waiting]) end(error);
  }
}
