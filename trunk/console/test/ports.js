// Loopback ports for test servers that need a fixed one.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';

/** Below the ports of the Rust tests and the ephemeral range, so a port stays free during a restart. */
let next = 10_100 + Math.floor(Math.random() * 14_000);

/** A port that is free for both TCP and UDP. A process never gets the same one twice. */
export async function freePort() {
  const port = next++;
  const sockets = [createServer().listen(port, '127.0.0.1'), createSocket('udp4').bind(port, '127.0.0.1')];
  const results = await Promise.allSettled(sockets.map((socket) => once(socket, 'listening')));
  await Promise.all(sockets.map((socket) => new Promise((done) => socket.close(done))));
  return results.every(({ status }) => status === 'fulfilled') ? port : freePort();
}

export const freeAddress = async () => `127.0.0.1:${await freePort()}`;
