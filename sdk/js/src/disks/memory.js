// Files in memory, gone with the program.

import { Host } from './host.js';

/** Files in memory. */
export class MemoryDisk extends Host {
  #identity;
  #notes = new Map();
  /** By name: immutable `parts`, and `offsets`, which has the start of each and then the size. */
  #files = new Map();

  identity() {
    return this.#identity;
  }

  keepIdentity(genesis, keys) {
    this.#identity = { genesis, keys };
  }

  /** Atomically replaces the key file with another of the same device. */
  replaceKeys(keys) {
    this.#identity = { ...this.#identity, keys };
  }

  /** A text that was kept under a name. */
  note(name) {
    return this.#notes.get(name);
  }

  keepNote(name, text) {
    this.#notes.set(name, text);
  }

  #file(name) {
    const file = this.#files.get(name);
    if (!file) throw Object.assign(new Error(`cannot open ${name}: no such file`), { code: 'ENOENT' });
    return file;
  }

  /** Makes a file of these parts, without copying them. */
  create(name, parts = []) {
    if (this.#files.has(name)) throw Object.assign(new Error(`cannot create ${name}: the file exists`), { code: 'EEXIST' });
    this.#files.set(name, { parts: [], offsets: [0] });
    for (const part of parts) this.#push(name, part);
  }

  /** Returns the copy that the file keeps. */
  append(name, bytes) {
    return this.#push(name, new Uint8Array(bytes));
  }

  #push(name, part) {
    const { parts, offsets } = this.#file(name);
    parts.push(part);
    offsets.push(offsets.at(-1) + part.length);
    return part;
  }

  /** The array of its parts, which stays the same until the file is replaced. */
  parts(name) {
    return this.#file(name).parts;
  }

  /** A copy of all its bytes. */
  bytes(name) {
    const bytes = new Uint8Array(this.size(name));
    this.readAt(name, 0, bytes);
    return bytes;
  }

  sync() {}

  readAt(name, offset, buffer) {
    const { parts, offsets } = this.#file(name);
    let [at, read] = [0, 0];
    // Binary search for the last part that starts at or before `offset`.
    for (let step = 2 ** 31 >>> Math.clz32(parts.length); step > 0; step >>>= 1) {
      if (offsets[at + step] <= offset) at += step;
    }
    for (; at < parts.length && read < buffer.length; at += 1) {
      const found = parts[at].subarray(offset + read - offsets[at], offset + buffer.length - offsets[at]);
      buffer.set(found, read);
      read += found.length;
    }
    return read;
  }

  size(name) {
    return this.#file(name).offsets.at(-1);
  }

  truncate(name, size) {
    const { parts, offsets } = this.#file(name);
    while (offsets.at(-1) > size) {
      offsets.pop();
      const kept = parts.pop().subarray(0, size - offsets.at(-1));
      if (offsets.at(-1) < size) this.#push(name, kept);
    }
  }

  names() {
    return [...this.#files.keys()].sort().join('\n');
  }

  /** Returns its parts. */
  remove(name) {
    const { parts } = this.#file(name);
    this.#files.delete(name);
    return parts;
  }

  rename(from, to) {
    this.#files.set(to, this.#file(from));
    this.#files.delete(from);
  }

  syncFolder() {}

  close() {}
}
