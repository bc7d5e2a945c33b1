// Files of a real folder, as the replica wants them: every call is done when it returns.
//
//   FOLDER/genesis, keys    the identity and the secrets of this device (docs/format/keys.md)
//   FOLDER/peers            where other devices are reached, as JSON
//   FOLDER/index            what the segments come to, sealed; can be built again from them
//   FOLDER/store/           segments (docs/format/segment.md)
//   FOLDER/lock-N           which program has it open
//   FOLDER/.gitignore       all of it
//   FOLDER/next/            the same of the identity that this one joined; FOLDER/joins says so, and
//                           FOLDER/joined that the pod went over to it, with its documents

import {
  closeSync,
  constants,
  fdatasyncSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readSync,
  readdirSync,
  readFileSync,
  renameSync,
  unlinkSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { RhizomeError, isWriteProtected, told } from '../error.js';
import { Host } from './host.js';
import { lock } from './lock.js';
import { MemoryDisk } from './memory.js';
import { seal, unseal } from './sealed.js';

/** Owner only. */
const FILE_MODE = 0o600;
const FOLDER_MODE = 0o700;

/** What the genesis is called until the keys are there. */
const UNFINISHED = 'genesis.unfinished';

/** A folder, or memory if none is named. */
export function openDisk(folder) {
  try {
    return folder === undefined ? new MemoryDisk() : new FileDisk(folder);
  } catch (error) {
    throw told(error);
  }
}

/** A folder on this machine. */
class FileDisk extends Host {
  #folder;
  #store;
  #unlock;
  /** Why the lock could not be written. Without it nothing else is, also if that became possible. */
  #protection;
  #files = new Map();

  constructor(folder) {
    super();
    this.#folder = folder;
    this.#store = join(folder, 'store');
    const made = mkdirSync(this.#store, { recursive: true, mode: FOLDER_MODE });
    // A folder of our own may lie within a project, and it has secrets.
    if (made && resolve(made) !== resolve(this.#store)) writeFileSync(join(folder, '.gitignore'), '*\n');
    try {
      this.#unlock = lock(folder);
    } catch (error) {
      if (!isWriteProtected(error)) throw error;
      this.#protection = error;
    }
  }

  #mayWrite() {
    if (this.#protection) throw this.#protection;
  }

  /** The disk for an identity that this one joins. */
  next() {
    return new FileDisk(join(this.#folder, 'next'));
  }

  identity() {
    const genesis = readIfThere(join(this.#folder, 'genesis'));
    // A new identity would put its keys in place of the only ones that open these segments.
    const has = (name) => readIfThere(join(this.#folder, name)) !== undefined;
    if (!genesis && has('keys') && !has(UNFINISHED) && this.names()) throw withoutGenesis(this.#folder);
    return genesis && { genesis, keys: readFileSync(join(this.#folder, 'keys')) };
  }

  /** The genesis goes last: a crash leaves nothing that looks like an identity. */
  keepIdentity(genesis, keys) {
    this.#replace(UNFINISHED, genesis);
    this.#replace('keys', keys);
    renameSync(join(this.#folder, UNFINISHED), join(this.#folder, 'genesis'));
    syncFolder(this.#folder);
  }

  /** A text that was kept under a name. */
  note(name) {
    return readIfThere(join(this.#folder, name))?.toString();
  }

  keepNote(name, text) {
    this.#replace(name, Buffer.from(text));
  }

  savesIndex = true;

  async savedIndex() {
    const index = readIfThere(join(this.#folder, 'index'));
    return index && unseal(await this.#indexKey(), index);
  }

  async saveIndex(bytes) {
    this.#replace('index', await seal(await this.#indexKey(), bytes));
  }

  /** Whoever has the keys may know what the index says. */
  async #indexKey() {
    const keys = readFileSync(join(this.#folder, 'keys'));
    const from = await crypto.subtle.importKey('raw', keys, 'HKDF', false, ['deriveKey']);
    const info = new TextEncoder().encode('rhizome 2026 saved index');
    const how = { name: 'HKDF', hash: 'SHA-256', salt: new Uint8Array(), info };
    return crypto.subtle.deriveKey(how, from, { name: 'AES-GCM', length: 256 }, false, ['encrypt', 'decrypt']);
  }

  #replace(name, bytes) {
    this.#mayWrite();
    const [path, fresh] = [join(this.#folder, name), join(this.#folder, `${name}.new`)];
    const file = openSync(fresh, 'w', FILE_MODE);
    try {
      writeAll(file, bytes, 0);
      fsyncSync(file);
    } catch (error) {
      // Half an index would keep the room that the next write needs.
      unlinkSync(fresh);
      throw error;
    } finally {
      closeSync(file);
    }
    renameSync(fresh, path);
    syncFolder(this.#folder);
  }

  /** The open file of a name; all stay open, for there are few. */
  #file(name, flags = this.#protection ? constants.O_RDONLY : constants.O_RDWR) {
    let file = this.#files.get(name);
    if (file === undefined) {
      file = openSync(join(this.#store, name), flags, FILE_MODE);
      this.#files.set(name, file);
    }
    return file;
  }

  #forget(name) {
    const file = this.#files.get(name);
    if (file !== undefined) closeSync(file);
    this.#files.delete(name);
  }

  create(name) {
    this.#mayWrite();
    this.#file(name, constants.O_RDWR | constants.O_CREAT | constants.O_EXCL);
  }

  append(name, bytes) {
    this.#mayWrite();
    const file = this.#file(name);
    writeAll(file, bytes, fstatSync(file).size);
  }

  sync(name) {
    fdatasyncSync(this.#file(name));
  }

  readAt(name, offset, buffer) {
    let filled = 0;
    while (filled < buffer.length) {
      const rest = buffer.length - filled;
      const read = readSync(this.#file(name), buffer, filled, rest, offset + filled);
      if (read === 0) break;
      filled += read;
    }
    return filled;
  }

  size(name) {
    return fstatSync(this.#file(name)).size;
  }

  truncate(name, size) {
    this.#mayWrite();
    ftruncateSync(this.#file(name), size);
  }

  names() {
    return readdirSync(this.#store).sort().join('\n');
  }

  remove(name) {
    this.#mayWrite();
    this.#forget(name);
    unlinkSync(join(this.#store, name));
  }

  rename(from, to) {
    this.#mayWrite();
    this.#forget(from);
    this.#forget(to);
    renameSync(join(this.#store, from), join(this.#store, to));
  }

  syncFolder() {
    syncFolder(this.#store);
  }

  close() {
    for (const name of [...this.#files.keys()]) this.#forget(name);
    this.#unlock?.();
  }
}

function readIfThere(path) {
  try {
    return readFileSync(path);
  } catch (error) {
    if (error.code === 'ENOENT') return undefined;
    throw error;
  }
}

function writeAll(file, bytes, position) {
  let written = 0;
  while (written < bytes.length) {
    written += writeSync(file, bytes, written, bytes.length - written, position + written);
  }
}

/** Makes the names in a folder durable. Windows journals names, and opens no folder. */
function syncFolder(path) {
  if (process.platform === 'win32') return;
  const folder = openSync(path, 'r');
  fsyncSync(folder);
  closeSync(folder);
}

function withoutGenesis(folder) {
  const message = `${folder} holds a pod, and its file \`genesis\` is gone`;
  const hint = 'put that back from a backup or from another device, or move the folder away to begin anew';
  return new RhizomeError({ code: 'data-loss', id: 'RZ-0301', message, hint });
}
