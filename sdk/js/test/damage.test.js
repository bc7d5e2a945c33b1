// A log that went bad, behind an index that was saved and still shows everything, or without one.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { openDisk } from '../src/disks/files.js';
import { MemoryDisk } from '../src/disks/memory.js';
import { Rhizome } from '../src/index.js';
import { Pod } from '../src/pod.js';
import { NativePod, skip } from './native.js';

const NOTES = 20;

const notes = (rhizome) => rhizome.connect('org.example.damage').collection('notes');
const long = () => ({ text: randomBytes(6_000).toString('hex') });

/** A pod with enough notes for its index to be saved; a bit of one of them is changed in the log. */
async function spoiled(t) {
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const rhizome = await Rhizome.open(folder);
  for (let n = 0; n < NOTES; n += 1) await notes(rhizome).doc(`${n}`).set(long());
  await rhizome.close();
  const segment = join(folder, 'store', '00000001.car');
  const bytes = readFileSync(segment);
  bytes[bytes.indexOf('akeevent', bytes.length >> 2) + 3_000] ^= 1;
  writeFileSync(segment, bytes);
  return folder;
}

test('history is forgotten though it is damaged, and all documents stay', async (t) => {
  const folder = await spoiled(t);
  const before = await Rhizome.open(folder);
  await before.forgetHistory();
  await before.close();
  rmSync(join(folder, 'index'), { force: true });
  const after = await Rhizome.open(folder);
  assert.deepEqual([await notes(after).count(), (await after.status()).damaged], [NOTES, false]);
  await after.close();
});

test('damage that is met when the log is read again is told, and the index stays as it was', async (t) => {
  const folder = await spoiled(t);
  const disk = await openDisk(folder);
  const before = new Rhizome(await Pod.open(disk));
  // As a browser does that has no room.
  disk.lost(new Error('no room'));
  assert.equal((await before.status()).damaged, true);
  await before.close();
  const after = await Rhizome.open(folder);
  assert.equal(await notes(after).count(), NOTES);
  await after.close();
});

test('linking brings along what the index shows', { skip }, async (t) => {
  const [pod, folder] = [await NativePod.start(t), await spoiled(t)];
  const linked = await pod.link((options) => Rhizome.join(folder, { as: 'script', ...options }));
  assert.equal(await notes(linked).count(), NOTES);
  await linked.close();
});

test('a hole hides nothing that was written behind it in another log', async (t) => {
  t.mock.method(console, 'error', () => {});
  const disk = new MemoryDisk();
  const before = new Rhizome(await Pod.open(disk));
  await notes(before).doc('first').set({});
  const [name, from] = [disk.names(), disk.size(disk.names())];
  await notes(before).doc('lost').set({ ...long(), more: long() });
  // After a write that was refused the next ones begin another log.
  const full = () => assert.fail(Object.assign(new Error('full'), { code: 'ENOSPC' }));
  t.mock.method(disk, 'append', full, { times: 1 });
  await assert.rejects(notes(before).doc('refused').set({}));
  await notes(before).doc('later').set({});
  await before.close();
  const page = Math.ceil(from / 4096) * 4096;
  const bytes = disk.bytes(name).fill(0, page, page + 8192);
  disk.truncate(name, 0);
  disk.append(name, bytes);
  const after = new Rhizome(await Pod.open(disk));
  assert.deepEqual((await notes(after).get()).map(({ id }) => id), ['first', 'later']);
  assert.equal((await after.status()).damaged, true);
  await after.close();
});
