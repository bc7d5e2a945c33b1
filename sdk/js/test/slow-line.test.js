// The package and a real pod, with a line between them that stalls or goes dead without a word.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { test } from 'node:test';
import { Rhizome } from '../src/index.js';
import { NativePod, skip, until } from './native.js';

const APP = 'org.example.far';

/** Carries TCP to the pod at `address`. Each call has a `near` socket to who dialled, and a `far` one. */
async function lay(t, address) {
  const { host, hostname, port } = new URL(address);
  const calls = [];
  const server = createServer(async (near) => {
    const far = connect(port, hostname);
    calls.push({ near, far });
    for (const socket of [near, far]) socket.on('error', () => {});
    const [request] = await once(near, 'data');
    far.write(String(request).replace(/^host: [^\r]*/im, `host: ${host}`));
    near.pipe(far).pipe(near);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => {
    server.close();
    for (const { near, far } of calls) [near, far].forEach((socket) => socket.destroy());
  });
  return { address: `ws://127.0.0.1:${server.address().port}`, calls };
}

/** Links a program over a line; `meanwhile` is called with that once the digits are shown. */
async function linkOverLine(t, pod, meanwhile = () => {}) {
  let line;
  const rhizome = await pod.link(async ({ address, code, showDigits }) => {
    line = await lay(t, address);
    const shown = (digits) => {
      meanwhile(line);
      showDigits(digits);
    };
    return Rhizome.join(undefined, { as: 'script', address: line.address, code, showDigits: shown });
  });
  t.after(() => rhizome.close());
  return { line, rhizome };
}

test('a pod hears a device while what it sends to it is stuck', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const { line, rhizome } = await linkOverLine(t, pod);
  const db = rhizome.connect(APP);
  const { near, far } = line.calls.at(-1);
  far.unpipe(near);
  // More than the system holds for a socket.
  for (let n = 0; n < 9; n += 1) await pod.ask('data.set', { app: APP, path: `long/${n}`, fields: { text: 'x'.repeat(900_000) } });
  await db.doc('notes/short').set({ n: 1 });
  await until('the pod has it', () => pod.ask('data.get', { app: APP, path: 'notes/short' }).then(() => true, () => false));
  far.pipe(near);
  await until('the rest comes', async () => Boolean(await db.doc('long/8').get()));
});

test('linking goes on over a new connection when the line dies while the digits are typed', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const { rhizome } = await linkOverLine(t, pod, ({ calls: [{ near, far }] }) => far.unpipe(near));
  await until('it is connected', async () => (await rhizome.status()).connected);
  assert.equal((await pod.ask('device.list', {})).devices.length, 2);
});
