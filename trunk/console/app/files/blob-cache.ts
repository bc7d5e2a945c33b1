// Blobs in IndexedDB, within a budget. The least recently used ones go first.

import { type DBSchema, type IDBPDatabase, deleteDB, openDB } from 'idb';

export type Usage = { key: string; bytes: number; usedMs: number };

interface Schema extends DBSchema {
  blobs: { key: string; value: Blob };
  usage: { key: string; value: Usage };
}

export const totalBytes = (all: { bytes: number }[]) => all.reduce((sum, it) => sum + it.bytes, 0);

/** The keys to drop so that at most `bytesMax` stay, or `undefined` if pinned ones exceed it. */
export function evictions(stored: Usage[], bytesMax: number, pinned: Set<string>) {
  const dropped: string[] = [];
  let bytes = totalBytes(stored);
  for (const usage of stored.toSorted((a, b) => a.usedMs - b.usedMs)) {
    if (bytes <= bytesMax || pinned.has(usage.key)) continue;
    dropped.push(usage.key);
    bytes -= usage.bytes;
  }
  return bytes <= bytesMax ? dropped : undefined;
}

export class BlobCache {
  #database?: Promise<IDBPDatabase<Schema>>;
  readonly #name: string;
  readonly #bytesMax: number;

  constructor(name: string, bytesMax: number) {
    this.#name = name;
    this.#bytesMax = bytesMax;
  }

  async get(key: string) {
    const database = await this.#open();
    const blob = await database.get('blobs', key);
    // On a full disk this write fails, but the blob must stay readable.
    if (blob) this.#touch(key).catch(console.warn);
    return blob;
  }

  /** Returns false if the blob does not fit beside the pinned ones. */
  async put(key: string, blob: Blob, pinned = new Set<string>()) {
    const transaction = (await this.#open()).transaction(['blobs', 'usage'], 'readwrite');
    const [blobs, usage] = [transaction.objectStore('blobs'), transaction.objectStore('usage')];
    const others = (await usage.getAll()).filter((it) => it.key !== key);
    const dropped = evictions(others, this.#bytesMax - blob.size, pinned);
    if (!dropped) return false;
    await Promise.all([
      ...dropped.flatMap((old) => [blobs.delete(old), usage.delete(old)]),
      blobs.put(blob, key),
      usage.put({ key, bytes: blob.size, usedMs: Date.now() }),
      transaction.done,
    ]);
    return true;
  }

  async usage() {
    return (await this.#open()).getAll('usage');
  }

  async clear(pinned = new Set<string>()) {
    const transaction = (await this.#open()).transaction(['blobs', 'usage'], 'readwrite');
    const [blobs, usage] = [transaction.objectStore('blobs'), transaction.objectStore('usage')];
    const dropped = (await usage.getAllKeys()).filter((key) => !pinned.has(key));
    const deletions = dropped.flatMap((key) => [blobs.delete(key), usage.delete(key)]);
    await Promise.all([...deletions, transaction.done]);
  }

  erase() {
    return deleteDB(this.#name);
  }

  async #touch(key: string) {
    const { store, done } = (await this.#open()).transaction('usage', 'readwrite');
    const usage = await store.get(key);
    await Promise.all([usage && store.put({ ...usage, usedMs: Date.now() }), done]);
  }

  #open() {
    return (this.#database ??= openDB<Schema>(this.#name, 1, {
      upgrade(database) {
        database.createObjectStore('blobs');
        database.createObjectStore('usage', { keyPath: 'key' });
      },
      blocking: (_current, _next, { target }) => {
        (target as IDBDatabase).close();
        this.#database = undefined;
      },
      terminated: () => (this.#database = undefined),
    }));
  }
}
