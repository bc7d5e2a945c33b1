// Erasing a replica at sign-out.

import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Rhizome } from '../src/index.js';
import { testCluster } from '../src/test/index.js';
import { emptyFolder } from './browser/build.js';
import { NativePod, skip } from './native.js';
import { APP, dataOf, eventually } from './spaces-support.js';

const refused = (erasing, message) => {
  return assert.rejects(erasing, { code: 'failed-precondition', message });
};
const files = (folder) => readdirSync(folder).filter((name) => !/^(lock-|\.gitignore)/.test(name));

test('the only copy is erased only by force, and other files stay', async (t) => {
  const folder = emptyFolder(t);
  const rhizome = await Rhizome.open(folder);
  const db = rhizome.connect(APP);
  await db.doc('notes/plan').set({ n: 1 });
  writeFileSync(join(folder, 'mine.txt'), '');
  await refused(rhizome.erase(), /only copy/);
  await refused(rhizome.erase({ force: 'false' }), /only copy/);
  assert.deepEqual(await dataOf(db), { n: 1 });
  await rhizome.erase({ force: true });
  await refused(db.doc('notes/late').set({}), /closed/);
  assert.deepEqual(files(folder), ['mine.txt']);

  const next = await Rhizome.open(folder);
  assert.equal(await dataOf(next.connect(APP)), undefined);
  await next.close();
  const kept = files(folder);
  await rhizome.erase({ force: true });
  assert.deepEqual(files(folder), kept);
});

test('a linked replica is erased once the pod has its data', { skip }, async (t) => {
  const [pod, folder] = [await NativePod.start(t), emptyFolder(t)];
  const rhizome = await pod.link((invitation) => Rhizome.join(folder, invitation));
  t.after(() => rhizome.close());
  await rhizome._setOnline(false);
  const file = await rhizome.uploadAttachment(new Blob(['ticket']));
  await refused(rhizome.erase(), /unsynced/);
  await rhizome.connect(APP).doc('notes/plan').set({ file, n: 1 });
  await rhizome._setOnline(true);
  await eventually(() => rhizome.erase(), undefined);
  assert.deepEqual(files(folder), []);
  assert.equal((await pod.ask('data.get', { app: APP, path: 'notes/plan' })).document.fields.n, 1);
});

test('a change in a space, or one that races with the check, prevents erasing', async (t) => {
  const { a, b, c, d, net, pods, close } = await testCluster({ people: 2, devices: 2 });
  t.after(close);
  net.partition([a, b, c], [d]);
  await d.doc('notes/plan').set({ n: 1 });
  await refused(pods[3].erase(), /space Test: unsynced/);
  await net.healAndSettle();

  net.partition([a, b, c], [d]);
  const erasing = refused(pods[3].erase(), /device has unsynced/);
  // Lets the checks start first.
  await Promise.resolve();
  await Promise.all([erasing, pods[3].connect(APP).doc('notes/own').set({ n: 2 })]);
  await net.healAndSettle();
  await pods[3].erase();
  assert.deepEqual(await dataOf(a), { n: 1 });
  assert.deepEqual(await dataOf(pods[2].connect(APP), 'notes/own'), { n: 2 });
});
