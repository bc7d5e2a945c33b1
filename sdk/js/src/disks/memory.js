// Files in memory, gone with the program.

import { Host } from './host.js';

const FIRST_BYTES = 64 << 10;

/** Files in memory. */
export class MemoryDisk extends Host {
  #identity;
  #notes = new Map();
  /** Names and their bytes; `size` of them count. */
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

  /** Makes a file of these parts. */
  create(name, parts = []) {
    if (this.#files.has(name)) throw Object.assign(new Error(`cannot create ${name}: the file exists`), { code: 'EEXIST' });
    const size = parts.reduce((sum, part) => sum + part.length, 0);
    const file = { bytes: new Uint8Array(Math.max(FIRST_BYTES, size)), size: 0 };
    for (const part of parts) {
      file.bytes.set(part, file.size);
      file.size += part.length;
    }
    this.#files.set(name, file);
  }

  append(name, bytes) {
    const file = this.#file(name);
    const size = file.size + bytes.length;
    if (size > file.bytes.length) {
      const room = new Uint8Array(Math.max(size, file.bytes.length * 2));
      room.set(file.bytes.subarray(0, file.size));
      file.bytes = room;
    }
    file.bytes.set(bytes, file.size);
    file.size = size;
  }

  /** A copy of all its bytes. */
  bytes(name) {
    const { bytes, size } = this.#file(name);
    return bytes.slice(0, size);
  }

  sync() {}

  readAt(name, offset, buffer) {
    const { bytes, size } = this.#file(name);
    const found = bytes.subarray(Math.min(offset, size), Math.min(offset + buffer.length, size));
    buffer.set(found);
    return found.length;
  }

  size(name) {
    return this.#file(name).size;
  }

  truncate(name, size) {
    this.#file(name).size = size;
  }

  names() {
    return [...this.#files.keys()].sort().join('\n');
  }

  remove(name) {
    this.#file(name);
    this.#files.delete(name);
  }

  rename(from, to) {
    this.#files.set(to, this.#file(from));
    this.#files.delete(from);
  }

  syncFolder() {}

  close() {}
}
