// Equal queries share one listener, because each row of a list may subscribe to the same one.

/** @import { Document } from '../index.js' */
/** @import { Fail, Source } from './types.js' */
/** @typedef {{ next: (docs: Document[]) => void, fail: Fail }} Subscriber */
import { OptimisticDocuments } from './optimistic.js';

/** @type {Map<string, Listener[]>} By query; one for each app and pod. */
const listeners = new Map();

/**
 * A document is reported as a list of at most one. A late subscriber gets the latest list at once.
 * @param {Source} source @param {Subscriber} subscriber
 */
export function watchShared(source, subscriber) {
  const key = `${source.path} ${source.selection?.()}`;
  const existing = listeners.get(key)?.find((one) => one.source.isEqual(source));
  return (existing ?? new Listener(key, source)).add(subscriber);
}

class Listener {
  #key;
  /** @type {Set<Subscriber>} */
  #subscribers = new Set();
  /** @type {Document[] | undefined} */
  #latest;
  #stop;
  #documents = new OptimisticDocuments((docs) => {
    this.#latest = docs;
    for (const { next } of [...this.#subscribers]) next(docs);
  });

  /** @param {string} key @param {Source} source */
  constructor(key, source) {
    this.#key = key;
    this.source = source;
    this.#stop = source.watch(
      (result) => this.#documents.update(!result ? [] : 'docs' in result ? result.docs : [result]),
      (error) => {
        this.#retire();
        for (const { fail } of [...this.#subscribers]) fail(error);
      },
    );
    listeners.set(key, [...(listeners.get(key) ?? []), this]);
  }

  /** @param {Subscriber} subscriber */
  add(subscriber) {
    this.#subscribers.add(subscriber);
    if (this.#latest) subscriber.next(this.#latest);
    return () => {
      if (!this.#subscribers.delete(subscriber) || this.#subscribers.size > 0) return;
      this.#retire();
      this.#stop();
    };
  }

  #retire() {
    this.#documents.close();
    const others = listeners.get(this.#key)?.filter((one) => one !== this) ?? [];
    if (others.length > 0) listeners.set(this.#key, others);
    else listeners.delete(this.#key);
  }
}
