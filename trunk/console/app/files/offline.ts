// The phone's copies of the files that the user viewed or pinned.

import { coalesce } from '../model/coalesce.ts';
import { hasCode } from '../model/error.js';
import { size } from '../model/format.js';
import { inSpace } from '../model/spaces.js';
import { fieldsOf } from '../model/values.js';
import type { Backend, Context } from '../types.js';
import { BlobCache, totalBytes } from './blob-cache.ts';
import { thumbnailCache } from './cache-slot.ts';
import { type FolderRef, contentKey, fetchFile, listEntries } from './contents.ts';

export const OFFLINE_BYTES_MAX = 500e6;

const RETRY_MS = 60_000;

const PINS = 'rhizome-offline-pins';

/** A file or directory whose current contents stay on this device. */
export interface Pin {
  space?: string;
  folder: string;
  path: string;
  name: string;
  /** The cached contents that it protects from eviction. */
  keys?: string[];
  /** The outcome of the last update: empty after a success, absent while files are downloading. */
  problem?: string;
}

type Attachments = NonNullable<Backend['attachments']>;

export const isSamePin = (a: Pin, b: Pin) =>
  a.space === b.space && a.folder === b.folder && a.path === b.path;

/** Dispatches `change` when the pins or their state change. */
export class OfflineFiles extends EventTarget {
  readonly #cache = new BlobCache('rhizome-offline-files', OFFLINE_BYTES_MAX);
  readonly #backend: () => Backend;

  constructor(backend: () => Backend) {
    super();
    this.#backend = backend;
  }

  /** A cache that fails must not keep a file from being fetched. */
  async saved(key: string) {
    return (await this.#cache.get(key).catch(console.warn)) ?? undefined;
  }

  /** Returns the saved copy, or fetches the contents and saves them if they fit. */
  async through<B extends Blob | undefined>(key: string, fetch: () => Promise<B>) {
    const saved = await this.saved(key);
    if (saved) return saved;
    const blob = await fetch();
    if (blob) await this.#cache.put(key, blob, this.#pinnedKeys()).catch(console.warn);
    return blob;
  }

  /** The same attachments, kept offline once they were read. */
  keeping(source: Attachments): Attachments {
    return {
      store: (file, space) => source.store(file, space),
      read: (reference, space) => {
        const key = JSON.stringify([space, fieldsOf(fieldsOf(reference).__blob__).link]);
        return this.through(key, () => source.read(reference, space));
      },
    };
  }

  get pins(): Pin[] {
    return JSON.parse(localStorage.getItem(PINS) ?? '[]');
  }

  pin(pin: Pin) {
    this.#write([...this.pins.filter((other) => !isSamePin(other, pin)), pin]);
    this.update();
  }

  unpin(pin: Pin) {
    this.#write(this.pins.filter((other) => !isSamePin(other, pin)));
  }

  /** Downloads the pinned contents that are missing. Each pin records its own failure. */
  readonly update = coalesce(async () => {
    for (const pin of this.pins) {
      await this.#download(pin).catch((error: unknown) => {
        const message = error instanceof Error ? error.message : String(error);
        const problem = hasCode(error, 'not-found') ? 'It was moved or deleted.' : message;
        this.#change(pin, { problem });
      });
    }
  });

  /** Keeps the pinned files current while the app is open. */
  follow(monitor: Context['monitor']) {
    monitor.on('data', new AbortController().signal, this.update);
    setInterval(() => this.pins.some(({ problem }) => problem) && this.update(), RETRY_MS);
    this.update();
  }

  async usedBytes() {
    return totalBytes(await this.#cache.usage());
  }

  /** Removes the copies that are not pinned, and the thumbnails. */
  async freeSpace() {
    await Promise.all([this.#cache.clear(this.#pinnedKeys()), thumbnailCache.clear()]);
    this.dispatchEvent(new Event('change'));
  }

  async erase() {
    localStorage.removeItem(PINS);
    await Promise.all([this.#cache.erase(), thumbnailCache.erase()]);
  }

  async #download(pin: Pin) {
    const { folder: id, space, path } = pin;
    const backend = space ? inSpace(this.#backend(), space) : this.#backend();
    const folder: FolderRef = { id, space, backend };
    const top = await backend.call('files.stat', { folder: id, path });
    const all = top.kind === 'directory' ? await listEntries(folder, path, true) : [top];
    const files = all.filter(({ kind }) => kind === 'file');
    const wanted = new Map(files.map((entry) => [contentKey(folder, entry), entry]));
    const [stored, others] = [await this.#cache.usage(), this.#pinnedKeys(pin)];
    const taken = stored.filter(({ key }) => others.has(key) && !wanted.has(key));
    const tooLarge = new Error(`Offline files would exceed ${size(OFFLINE_BYTES_MAX)}.`);
    if (totalBytes([...taken, ...wanted.values()]) > OFFLINE_BYTES_MAX) throw tooLarge;
    this.#change(pin, { keys: [...wanted.keys()] });
    for (const { key } of stored) wanted.delete(key);
    if (wanted.size > 0 && !pin.problem) this.#change(pin, { problem: undefined });
    for (const [key, entry] of wanted) {
      const blob = await fetchFile(folder, entry);
      const pinned = this.#pinnedKeys();
      if (!pinned.has(key)) return;
      if (!(await this.#cache.put(key, blob, pinned))) throw tooLarge;
    }
    this.#change(pin, { problem: '' });
  }

  #pinnedKeys(except?: Pin) {
    const pins = this.pins.filter((pin) => !except || !isSamePin(pin, except));
    return new Set(pins.flatMap(({ keys = [] }) => keys));
  }

  #change(pin: Pin, change: Partial<Pin>) {
    this.#write(this.pins.map((one) => (isSamePin(one, pin) ? { ...one, ...change } : one)));
  }

  #write(pins: Pin[]) {
    localStorage.setItem(PINS, JSON.stringify(pins));
    this.dispatchEvent(new Event('change'));
  }
}
