// A part of a journal file that stays on disk. Only a worker can read a Blob synchronously.

/** A read takes about a millisecond whatever its size, and the journal is mostly read in order. */
const WINDOW_BYTES = 256 << 10;
const WINDOWS_MAX = 8;

/** @type {{ part: BlobPart, start: number, bytes: Uint8Array }[]} The last one was used last. */
const windows = [];

/** Has the members of a `Uint8Array` that `MemoryDisk` uses. */
export class BlobPart {
  #blob;
  #onError;

  /** @param {Blob} blob @param {() => void} onError */
  constructor(blob, onError) {
    this.#blob = blob;
    this.#onError = onError;
  }

  get length() {
    return this.#blob.size;
  }

  /** @param {number} start @param {number} end */
  subarray(start, end) {
    end = Math.min(end, this.length);
    if (end - start > WINDOW_BYTES) return this.#read(start, end);
    const at = windows.findIndex((it) => it.part === this && it.start <= start && end <= it.start + it.bytes.length);
    const [window] = at < 0 ? [this.#window(start, end)] : windows.splice(at, 1);
    if (windows.push(window) > WINDOWS_MAX) windows.shift();
    return window.bytes.subarray(start - window.start, end - window.start);
  }

  /** @param {number} from @param {number} end */
  #window(from, end) {
    const start = from - (from % WINDOW_BYTES);
    return { part: this, start, bytes: this.#read(start, Math.max(end, start + WINDOW_BYTES)) };
  }

  /** @param {number} start @param {number} end */
  #read(start, end) {
    const { FileReaderSync } = /** @type {{ FileReaderSync: new () => { readAsArrayBuffer(blob: Blob): ArrayBuffer } }} */ (
      /** @type {unknown} */ (globalThis)
    );
    try {
      return new Uint8Array(new FileReaderSync().readAsArrayBuffer(this.#blob.slice(start, end)));
    } catch (error) {
      // A browser that drops a database connection may invalidate its Blobs.
      setTimeout(this.#onError);
      throw error;
    }
  }
}
