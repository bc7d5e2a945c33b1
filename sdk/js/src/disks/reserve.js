// Holds part of the site's quota, because deleting and pruning must write before they free anything.
// The reserve is an empty file in the origin private file system: it needs no I/O, and unlike
// IndexedDB rows it returns its quota at once. Where it cannot be created, there is no reserve.

const FOLDER = 'rhizome-reserve';

/** The share of a journal's size to hold. */
const SHARE = 1 / 4;
const BYTES_MIN = 64 << 10;

/** Held in addition: Chromium underestimates small writes, and lets them exceed the quota. */
const OVERSHOOT_BYTES = 512 << 10;

/** The reserve is resized in steps of this factor. */
const STEP = 1.25;

/** @param {boolean} create */
const folder = async (create) =>
  (await navigator.storage.getDirectory()).getDirectoryHandle(FOLDER, { create });

export class Reserve {
  #file;
  /** The size that was last attempted. */
  #wanted = 0;

  /** @param {string} database */
  constructor(database) {
    this.#file = encodeURIComponent(database);
  }

  /**
   * Grows with the journal, as far as the quota allows.
   * @param {number} journalBytes
   */
  async fit(journalBytes) {
    if (journalBytes * SHARE < Math.max(BYTES_MIN, this.#wanted * STEP)) return;
    this.#wanted = journalBytes * SHARE;
    await this.#grow().catch(() => {});
  }

  async #grow() {
    const file = await (await folder(true)).getFileHandle(this.#file, { create: true });
    const least = Math.max((await file.getFile()).size + 1, BYTES_MIN / 4);
    for (let bytes = this.#wanted + OVERSHOOT_BYTES; bytes >= least; bytes /= STEP) {
      const stream = await file.createWritable();
      try {
        await stream.truncate(Math.floor(bytes));
        return await stream.close();
      } catch {
        await stream.abort();
      }
    }
  }

  /** Returns the quota to the site, until the next `fit`. */
  async release() {
    this.#wanted = 0;
    await folder(false).then((found) => found.removeEntry(this.#file)).catch(() => {});
  }
}

/**
 * Whether a request of the local API only deletes documents.
 * @param {{ method: string, request: string }} asked
 */
export function isDeletion({ method, request }) {
  if (method !== 'data.batch') return method === 'data.delete';
  return request.includes('"op":"delete"') && !/"op":"(set|create|update)"/.test(request);
}
