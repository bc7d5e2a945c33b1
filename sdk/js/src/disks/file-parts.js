// Moves a journal file between the `parts` store and memory. In a worker, a closed file is one Blob,
// which stays on disk.

/** @import { MemoryDisk } from './memory.js' */
import { BlobPart } from './blob-part.js';
import { release } from './release.js';

/** In a worker, a file with more than this in memory becomes a Blob when it is opened. */
const RESIDENT_BYTES_MAX = 1 << 20;

/**
 * @typedef {Uint8Array | Blob} Part
 * @typedef {{ offset: number, part?: Part }} Append A change that no transaction has taken yet.
 *
 * @typedef {object} Database
 * @property {(number: number) => Promise<[[number, number][], Part[]]>} rows The keys and parts of a file.
 * @property {(number: number, whole: Part) => Promise<unknown>} replace Runs a transaction of its own.
 * @property {(name: string) => number | undefined} numberOf
 * @property {() => void} onReadError
 */

export class FileParts {
  #memory;
  #database;
  #isPaged;
  /** @type {Set<number>} The files that `appendAsBlob` has written, and that `store` only reads back. */
  #written = new Set();

  /** @param {MemoryDisk} memory @param {Database} database @param {boolean} isPaged */
  constructor(memory, database, isPaged) {
    this.#memory = memory;
    this.#database = database;
    this.#isPaged = isPaged;
  }

  /**
   * Resolves with whether the file was turned into a Blob.
   * @param {string} name @param {number} number
   */
  async load(name, number) {
    const [keys, values] = await this.#database.rows(number);
    /** @param {Part} value */
    const readable = async (value) => {
      if (!(value instanceof Blob)) return value;
      return this.#isPaged ? this.#onDisk(value) : new Uint8Array(await value.arrayBuffer());
    };
    const parts = await Promise.all(values.map(readable));
    this.#memory.create(name, filled(keys.map(([, offset], at) => [offset, parts[at]])));
    const resident = values.filter((value) => value instanceof Uint8Array);
    if (!this.#isPaged || resident.reduce((sum, { length }) => sum + length, 0) <= RESIDENT_BYTES_MAX) return false;
    await this.store(name, number);
    resident.forEach(release);
    return true;
  }

  /**
   * Writes a file as one part. If that does not fit, its parts stay as they are.
   * @param {string} name @param {number} number
   */
  async store(name, number) {
    /** @param {Part} whole */
    const replace = (whole) => this.#database.replace(number, whole).then(() => true, () => false);
    if (!this.#isPaged) {
      const bytes = this.#memory.bytes(name);
      await replace(bytes);
      release(bytes);
      return;
    }
    const writing = this.#written.delete(number) || replace(this.#toBlob(name));
    const parts = this.#memory.parts(name);
    if (!(await writing)) return;
    // The browser holds a new Blob in memory. The database's copy is a file.
    const [, [stored, ...others]] = await this.#database.rows(number);
    const isUnchanged = this.#database.numberOf(name) === number && this.#memory.parts(name) === parts && parts.length === 1;
    if (isUnchanged && stored instanceof Blob && others.length === 0 && stored.size === parts[0].length) this.#use(name, stored);
  }

  /**
   * Has a closed file stored as a Blob if none of it is written yet: pruning writes a whole journal at once.
   * @param {string} name @param {number} number @param {Append[]} appends
   */
  appendAsBlob(name, number, appends) {
    const parts = appends.map(({ part }) => part).filter((part) => part instanceof Uint8Array);
    const bytes = parts.reduce((sum, { length }) => sum + length, 0);
    if (!this.#isPaged || bytes === 0 || bytes !== this.#memory.size(name) || appends[0].offset !== 0) return;
    const blob = this.#toBlob(name);
    parts.forEach(release);
    appends.forEach((append, at) => (append.part = at === 0 ? blob : undefined));
    this.#written.add(number);
  }

  /** The pending changes were undone. */
  forgetAppends() {
    this.#written.clear();
  }

  /**
   * Moves a file's bytes out of this thread's memory.
   * @param {string} name
   */
  #toBlob(name) {
    const bytes = this.#memory.bytes(name);
    const blob = new Blob([bytes]);
    release(bytes);
    this.#use(name, blob);
    return blob;
  }

  /** @param {string} name @param {Blob} blob */
  #use(name, blob) {
    this.#memory.remove(name);
    this.#memory.create(name, [this.#onDisk(blob)]);
  }

  /** @param {Blob} blob */
  #onDisk(blob) {
    return new BlobPart(blob, this.#database.onReadError);
  }
}

/**
 * The parts of a file, with zeros where one is missing: the replica finds that damage, and what is
 * appended does not take the offset of a part that is there.
 * @param {[number, Uint8Array | BlobPart][]} parts
 */
function filled(parts) {
  let size = 0;
  return parts.flatMap(([offset, bytes]) => {
    const gap = Math.max(0, offset - size);
    size += gap + bytes.length;
    return gap ? [new Uint8Array(gap), bytes] : [bytes];
  });
}
