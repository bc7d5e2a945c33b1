// The network of the dev server.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Hub } from '../src/dev/hub.js';
import { MemoryDisk } from '../src/disks/memory.js';
import { Rhizome } from '../src/index.js';
import { joinDevServer } from '../src/linking.js';
import { Pod } from '../src/pod.js';
import { Router } from '../src/spaces/replica/router.js';
import { APP, dataOf, eventually } from './spaces-support.js';

test('a network that gets quicker lets nothing overtake', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const hub = await Hub.open(folder);
  const socket = hub.dial('phone', () => {});
  const arrived = [];
  hub.way('phone').latency = 50;
  socket.travels(() => arrived.push('said first'));
  hub.way('phone').latency = 0;
  await new Promise((resolve) => socket.travels(() => resolve(arrived.push('said later'))));
  assert.deepEqual(arrived, ['said first', 'said later']);
  await hub.close();
});

/** Opens a device that reaches the hub as a page does, without Vite in between. */
async function deviceOf(t, hub, name) {
  const dial = (address) => {
    const socket = { readyState: 1, send: (bytes) => far.hear(bytes), close: () => far.close() };
    const handlers = { opened: 'onopen', heard: 'onmessage', ended: 'onclose' };
    const tell = (kind, { bytes = '' }) => setImmediate(() => socket[handlers[kind]]({ data: Buffer.from(bytes, 'base64') }));
    const far = hub.dial(name, tell, address);
    return socket;
  };
  globalThis[Symbol.for('@rhizome/sdk/dev')] = { address: 'dev:', reaches: () => true, dial, admission: () => hub.admit(name) };
  const disk = new MemoryDisk();
  await joinDevServer(disk);
  const rhizome = new Rhizome(new Router(await Pod.open(disk)));
  t.after(() => rhizome.close());
  return rhizome;
}

test('the cloud peer serves a space without its creator, also after a restart', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  let hub = await Hub.open(folder);
  const laptop = await deviceOf(t, hub, 'laptop');
  const trip = await laptop.spaces.create('Trip');
  const map = await trip.uploadAttachment(new Blob(['Rome']));
  await trip.connect(APP).doc('notes/plan').set({ map });
  const link = await trip.invite();
  await eventually(async () => (await laptop.ask('space.holdings', '{}')).map((it) => it.changes + it.attachments), [0]);
  await eventually(async () => (await laptop.status()).settled, true);
  await laptop.close();
  await hub.close();

  hub = Object.assign(await Hub.open(folder), { friend: 'friend' });
  const phone = await deviceOf(t, hub, 'phone');
  await eventually(async () => (await phone.spaces.list()).map(({ member, state }) => [member, state]), [[trip.member, 'active']]);
  const friend = await deviceOf(t, hub, 'friend');
  const joined = await friend.spaces.join(link);
  assert.notEqual(joined.member, trip.member);
  await eventually(async () => (await joined.downloadAttachment((await dataOf(joined.connect(APP))).map)).text(), 'Rome');
  let cursors;
  (await phone.spaces.open('Trip')).connect(APP).presence('notes/plan').watch((peers) => (cursors = peers.map(({ value }) => value)));
  await joined.connect(APP).presence('notes/plan').set(4);
  await eventually(() => cursors, [4]);
  for (const open of [phone, friend, hub]) await open.close();
});
