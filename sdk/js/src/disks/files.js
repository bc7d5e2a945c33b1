// Files of a real folder, as the replica wants them: every call is done when it returns.
//
//   FOLDER/genesis, keys    the identity and the secrets of this device (docs/format/keys.md)
//   FOLDER/peers            where other devices are reached, as JSON
//   FOLDER/index            what the segments come to, sealed; can be built again from them
//   FOLDER/store/           segments (docs/format/segment.md)
//   FOLDER/lock-N           which program has it open; FOLDER/holder-… answers while that lives
//   FOLDER/.gitignore       keeps all this out of git
//   FOLDER/rhizome-spaces/  the same for each space, by its id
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
  writeSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { RhizomeError, isWriteProtected, told } from '../error.js';
import { Host } from './host.js';
import { lock } from './lock.js';
import { MemoryDisk } from './memory.js';
import { seal, unseal } from './sealed.js';
import { FOLDER_MODE, settle } from './settle.js';

/** Owner only. */
const FILE_MODE = 0o600;

/** What the genesis is called until the keys are there. */
const UNFINISHED = 'genesis.unfinished';

/** A folder, or memory if none is named. */
export async function openDisk(folder) {
  try {
    return folder === undefined ? new MemoryDisk() : await FileDisk.open(folder);
  } catch (error) {
    throw told(error);
  }
}

/** A folder on this machine. */
class FileDisk extends Host {
  #folder;
  #store;
  #unlock;
  /** Why nothing is written: the lock could not be, or did not keep another program away. */
  #protection;
  /** By name, `{ file, size, nlink }`: the open file, how long this left it, and how many names it had. */
  #files = new Map();

  constructor(folder) {
    super();
    this.#folder = folder;
    this.#store = join(folder, 'store');
  }

  static async open(name) {
    if (name === '') throw RhizomeError.invalid('cannot open the pod: the folder name is empty');
    // The program may go to another folder.
    const folder = resolve(name);
    const disk = new FileDisk(folder);
    settle(folder);
    mkdirSync(disk.#store, { recursive: true, mode: FOLDER_MODE });
    try {
      disk.#unlock = await lock(folder);
    } catch (error) {
      if (!isWriteProtected(error)) throw error;
      disk.#protection = error;
    }
    return disk;
  }

  #mayWrite() {
    if (this.#protection) throw this.#protection;
  }

  /** The disk for an identity that this one joins. */
  next() {
    return openDisk(join(this.#folder, 'next'));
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

  /** Atomically replaces the key file with another of the same device. */
  replaceKeys(keys) {
    this.#replace('keys', keys);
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
    const bytes = index && (await unseal(await this.#indexKey(), index));
    return bytes && [bytes];
  }

  async saveIndex(nextChunk) {
    const chunks = [];
    for (let chunk; (chunk = nextChunk()); ) chunks.push(chunk);
    this.#replace('index', await seal(await this.#indexKey(), Buffer.concat(chunks)));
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

  /** What is open under a name; all stay open, for there are few. */
  #opened(name, flags = this.#protection ? constants.O_RDONLY : constants.O_RDWR) {
    if (!this.#files.has(name)) {
      const file = openSync(join(this.#store, name), flags, FILE_MODE);
      const { size, nlink } = fstatSync(file);
      this.#files.set(name, { file, size, nlink });
    }
    return this.#files.get(name);
  }

  #file(name) {
    return this.#opened(name).file;
  }

  /** Changes the length of a file that nobody else changed. No lock reaches another computer. */
  #resize(name, change) {
    const opened = this.#opened(name);
    const { size, nlink } = fstatSync(opened.file);
    // What is written to a file that was removed or replaced is gone once that is closed.
    const isNameless = nlink === 0 && opened.nlink > 0;
    if (size !== opened.size || isNameless) this.#protection ??= writtenByAnother(this.#folder);
    this.#mayWrite();
    try {
      opened.size = change(opened);
    } catch (error) {
      opened.size = fstatSync(opened.file).size;
      throw error;
    }
  }

  #forget(name) {
    if (this.#files.has(name)) closeSync(this.#file(name));
    this.#files.delete(name);
  }

  create(name) {
    this.#mayWrite();
    this.#opened(name, constants.O_RDWR | constants.O_CREAT | constants.O_EXCL);
  }

  append(name, bytes) {
    this.#resize(name, ({ file, size }) => {
      writeAll(file, bytes, size);
      return size + bytes.length;
    });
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
    this.#resize(name, ({ file }) => {
      ftruncateSync(file, size);
      return size;
    });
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
    const unlock = this.#unlock;
    this.#unlock = undefined;
    unlock?.();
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

function writtenByAnother(folder) {
  return new Error(`another program wrote to ${folder} while it was open here; stop that program and reopen the pod`);
}

function withoutGenesis(folder) {
  const message = `cannot open the pod in ${folder}: its \`genesis\` file is missing`;
  const hint = 'restore the file from a backup or another device, or move the folder away to start with an empty pod';
  return new RhizomeError({ code: 'data-loss', id: 'RZ-0301', message, hint });
}
