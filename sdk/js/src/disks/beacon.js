// A socket in a folder that answers for as long as its holder lives.
//
// The number of a process says nothing in another container, nor of a thread that was ended. A socket
// is closed by the kernel, and reached by all who share the folder. Only Linux has such containers,
// and a short way to a folder, which the name of a socket needs.

import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { connect, createServer } from 'node:net';

/** What a name looks like. It comes out of a file, and is a file that is removed. */
export const BEACON = /^holder-[0-9a-f-]{36}$/;

/** What closes each that is open. A program that ends leaves no socket, which some cannot copy. */
const OPEN = new Set();
const closeAll = () => OPEN.forEach((close) => close());

/** Makes one, and returns its `name` and how to `close` it; nothing where that cannot be done. */
export async function openBeacon(folder) {
  if (process.platform !== 'linux') return undefined;
  const [name, within] = [`holder-${crypto.randomUUID()}`, openSync(folder, 'r')];
  const server = createServer((socket) => socket.destroy()).unref();
  const close = () => {
    if (!OPEN.delete(close)) return;
    // This removes its file, by the way over the open folder.
    server.close();
    closeSync(within);
  };
  OPEN.add(close);
  if (!process.listeners('exit').includes(closeAll)) process.on('exit', closeAll);
  try {
    await once(server.listen({ path: shortPath(within, name), exclusive: true }), 'listening');
    // Whoever could not be accepted has learnt all there is.
    server.on('error', () => {});
    return { name, close };
  } catch {
    close();
    return undefined;
  }
}

/** Whether its holder lives; `undefined` if that cannot be told here. */
export async function answers(folder, name) {
  if (process.platform !== 'linux') return undefined;
  const within = openSync(folder, 'r');
  const socket = connect(shortPath(within, name));
  try {
    await once(socket, 'connect');
    return true;
  } catch ({ code }) {
    if (code === 'ECONNREFUSED' || code === 'ENOENT') return false;
    // So many wait already: the holder is busy, or stopped.
    return code === 'EAGAIN' ? true : undefined;
  } finally {
    socket.destroy();
    closeSync(within);
  }
}

const shortPath = (within, name) => `/proc/self/fd/${within}/${name}`;
