// The pages of a large index (`sdk/wasm/src/index/file.rs`), in the origin private file system.
// Only a worker can open it. It is a cache: without it, the index is rebuilt from the journal.

/**
 * @typedef {object} SyncHandle
 * @property {(buffer: Uint8Array, options: { at: number }) => number} read
 * @property {(bytes: Uint8Array, options: { at: number }) => number} write
 * @property {() => void} flush
 * @property {() => void} close
 */

const FOLDER = 'rhizome-index';

/** The handle of a worker that has ended is released a moment later. */
const ATTEMPTS_MAX = 40;
const RETRY_MS = 50;

/** @param {boolean} create */
const folder = async (create) => (await navigator.storage.getDirectory()).getDirectoryHandle(FOLDER, { create });

/** @template T @param {() => Promise<T>} action */
async function whenUnlocked(action) {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await action();
    } catch (error) {
      const isLocked = /^(NoModificationAllowed|InvalidState)Error$/.test(/** @type {Error} */ (error).name);
      if (!isLocked || attempt === ATTEMPTS_MAX) return undefined;
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }
}

export class IndexFile {
  #handle;
  #onCorrupt;
  #corruptions = 0;
  #isCorrupt = false;

  /** @param {SyncHandle} handle @param {() => void} onCorrupt */
  constructor(handle, onCorrupt) {
    this.#handle = handle;
    this.#onCorrupt = onCorrupt;
  }

  /**
   * Resolves with `undefined` if the file cannot be opened.
   * @param {string} database @param {() => void} onCorrupt Called outside the replica.
   */
  static open(database, onCorrupt) {
    return whenUnlocked(async () => {
      const file = await (await folder(true)).getFileHandle(encodeURIComponent(database), { create: true });
      const opener = /** @type {{ createSyncAccessHandle(): Promise<SyncHandle> }} */ (/** @type {unknown} */ (file));
      return new IndexFile(await opener.createSyncAccessHandle(), onCorrupt);
    });
  }

  /** @param {string} database */
  static delete(database) {
    return whenUnlocked(async () => (await folder(false)).removeEntry(encodeURIComponent(database)));
  }

  /** @param {number} at @param {Uint8Array} bytes */
  writeAt(at, bytes) {
    try {
      // A file that keeps failing would be rebuilt for ever. Refused pages stay in memory.
      return this.#corruptions < 2 && this.#handle.write(bytes, { at }) === bytes.length;
    } catch {
      return false;
    }
  }

  /** @param {number} at @param {Uint8Array} buffer */
  readAt(at, buffer) {
    try {
      this.#handle.read(buffer, { at });
    } catch {
      // The page then fails to decrypt.
    }
  }

  reportCorrupt() {
    if (this.#isCorrupt) return;
    this.#isCorrupt = true;
    this.#corruptions += 1;
    queueMicrotask(this.#onCorrupt);
  }

  /** Whether a corrupt page was reported since the last call. */
  takeCorruption() {
    const isCorrupt = this.#isCorrupt;
    this.#isCorrupt = false;
    return isCorrupt;
  }

  flush() {
    this.#handle.flush();
  }

  close() {
    this.#handle.close();
  }
}
