// The package and a real pod, with a line between them that stalls or goes dead without a word.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { Rhizome } from '../src/index.js';
import { NativePod, skip, until } from './native.js';

const APP = 'org.example.far';

/** Carries TCP to the pod at `address`. Each call has a `near` socket to who dialled, and a `far` one. */
async function lay(t, address) {
  const { host, hostname, port } = new URL(address);
  const calls = [];
  const server = createServer(async (near) => {
    const far = connect(port, hostname);
    const call = { near, far, isLinking: false };
    calls.push(call);
    for (const socket of [near, far]) socket.on('error', () => {});
    const [request] = await once(near, 'data');
    far.write(String(request).replace(/^host: [^\r]*/im, `host: ${host}`));
    near.pipe(far).pipe(near);
    // The first message of a channel says what is wanted, under the mask of a WebSocket.
    const [frame] = await once(near, 'data').catch(() => [Buffer.alloc(0)]);
    call.isLinking = frame.subarray(6).map((byte, at) => byte ^ frame[2 + (at % 4)]).includes('link.rhizome');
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
    const shown = async (digits) => {
      await meanwhile(line);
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

test('linking dials again when the line dies while the digits are typed, and only then', { skip }, async (t) => {
  const callsToLink = async (meanwhile) => {
    const pod = await NativePod.start(t);
    const { line } = await linkOverLine(t, pod, meanwhile);
    assert.equal((await pod.ask('device.list', {})).devices.length, 2);
    return line.calls.filter(({ isLinking }) => isLinking).length;
  };
  const dies = ({ calls: [{ near, far }] }) => far.unpipe(near);
  const typesSlowly = () => pause(22_000);
  assert.deepEqual(await Promise.all([dies, typesSlowly].map(callsToLink)), [2, 1]);
});
