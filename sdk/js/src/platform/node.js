// Node: folders, and the replica read from its file.

import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import { SPACES, eraseFolder, eraseSpace } from '../disks/erase-folder.js';
import { openDisk } from '../disks/files.js';
import { joinPod, latest, openPod } from '../earlier-data.js';
import { RhizomeError } from '../error.js';
import { exit } from '../group-commit.js';
import { Router } from '../spaces/replica/router.js';

export { eraseFolder as erase } from '../disks/erase-folder.js';

/** A pod in a folder, or in memory if none is named; `linking` makes it a device of an identity. */
export async function openSeat(folder, linking) {
  if (folder !== undefined && !process.listeners('exit').includes(exit)) process.on('exit', exit);
  const open = async () => latest(await openDisk(folder));
  const spaces = typeof folder === 'string' ? spaceFolders(resolve(folder, SPACES)) : undefined;
  return new Router(await (linking ? joinPod(open, linking) : openPod(await open())), spaces);
}

/** Resolves the path now, because the working directory may change before the pod is erased. */
export function storageOf(folder) {
  const path = resolve(folder);
  return { erase: (close) => close().then(() => eraseFolder(path)) };
}

/** One folder per space. They stay in place when the pod is linked to another identity. */
function spaceFolders(parent) {
  const folder = (id) => join(parent, encodeURIComponent(id));
  return { has: (id) => existsSync(folder(id)), open: (id) => openDisk(folder(id)), erase: (id) => eraseSpace(folder(id)) };
}

/** The bytes of the replica. */
export async function replicaSource() {
  try {
    return await readFile(replicaFile());
  } catch (cause) {
    const message = `cannot read the WebAssembly module: ${cause.message}`;
    const hint = 'exclude the package from the bundle (Next.js: serverExternalPackages), or pass the .wasm bytes to init()';
    throw RhizomeError.precondition(message, hint);
  }
}

/**
 * Where the replica lies. Bundlers know this form, and copy the file beside the program, which can be moved then.
 * Some, as that of Next.js, make of it an address for browsers, at which there is no file: then it is read from
 * where it lay when the program was packed.
 */
function replicaFile() {
  const copied = new URL('../../wasm/rhizome_wasm_bg.wasm', import.meta.url);
  if (copied.protocol === 'file:') return copied;
  return join(dirname(fileURLToPath(import.meta.url)), '../../wasm/rhizome_wasm_bg.wasm');
}

/** Starts a worker that sends `{}` when it is ready, then the result of `handler` (source text) for each message. */
export function startWorker(handler, receive) {
  const source = `const { parentPort: port } = require('node:worker_threads');
    port.on('message', (data) => port.postMessage((${handler})(data))).postMessage({});`;
  const worker = new Worker(source, { eval: true, execArgv: [] });
  worker.on('message', receive).on('error', ({ message }) => receive({ error: message }));
  worker.unref();
  return worker;
}
