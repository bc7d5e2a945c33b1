// Loads and saves committed states. A cache that cannot be used only costs a replay.

/** @import { Fold } from './fold.js' */
/** @import { Stream } from './stream.js' */

/** A write ends at this many characters, which keeps it below the request size limit. */
const WRITE_LENGTH = 1 << 20;

export class Cache {
  #stream;
  #name;
  #inputs;
  /** @type {string | undefined} The cache's cursor, or undefined if the cache must be replaced. */
  saved;
  /** @type {Set<string>} */
  dirty = new Set();

  /**
   * @param {Stream} stream Its replica stores the cache.
   * @param {string} reducer
   * @param {unknown} inputs The version and streams that the states depend on.
   */
  constructor(stream, reducer, inputs) {
    this.#stream = stream;
    this.#name = { app: stream.app, name: `js/${reducer}/${stream.name}` };
    this.#inputs = JSON.stringify(inputs);
  }

  /** @param {Fold} fold */
  async load(fold) {
    /** @type {{ cursor: string, entries: Record<string, string> }} */
    const { cursor, entries } = await this.#stream._ask('cache.read', this.#name);
    if (!cursor.startsWith(this.#inputs)) return;
    for (const [key, state] of Object.entries(entries)) fold.set(key, state);
    [fold.cursor, this.saved] = [JSON.parse(cursor.slice(this.#inputs.length)), cursor];
  }

  /** @param {Fold} fold */
  async save(fold) {
    const cursor = this.#inputs + JSON.stringify(fold.cursor);
    const isSaved =
      this.saved === cursor ||
      (this.saved && (await this.#write(fold, cursor, [...this.dirty], this.saved))) ||
      (await this.#write(fold, cursor, [...fold.states.keys()]));
    this.saved = isSaved ? cursor : undefined;
    this.dirty.clear();
  }

  /**
   * Large writes go in parts, whose cursors `load` does not accept.
   * @type {(fold: Fold, target: string, keys: string[], origin?: string) => Promise<boolean>}
   */
  async #write({ states }, target, keys, origin) {
    keys.sort();
    for (let base = origin, at = 0; base !== target; ) {
      const entries = Object.create(null);
      for (let length = 0; at < keys.length && length < WRITE_LENGTH; at += 1) {
        entries[keys[at]] = states.get(keys[at]);
        length += keys[at].length + (entries[keys[at]]?.length ?? 0) + 8;
      }
      const cursor = at < keys.length ? `partial ${at} ${origin} ${target}` : target;
      /** @type {Promise<{ written: boolean }>} */
      const writing = this.#stream._ask('cache.write', { ...this.#name, base, cursor, entries });
      if (!(await writing.catch(() => undefined))?.written) return false;
      base = cursor;
    }
    return true;
  }
}
