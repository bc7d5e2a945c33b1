// The second merge rules, between real replicas.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Rhizome } from '../src/index.js';
import { testCluster } from '../src/test/index.js';
import { NativePod, skip, until } from './native.js';

const DAY_MS = 24 * 60 * 60 * 1000;

test('a delete wins over a later offline update, and accepting the update restores the whole note', async (t) => {
  const { a, b, net, time, close } = await testCluster();
  t.after(close);
  for (const [id, [deleter, updater]] of [[a, b], [b, a]].entries()) {
    const note = (db) => db.doc(`notes/${id}`);
    await note(a).set({ title: 'Soup' });
    await net.settle();
    net.partition([a], [b]);
    await note(deleter).delete();
    time.pass(1000);
    await note(updater).update({ pinned: true });
    await net.healAndSettle();
    assert.deepEqual([await note(a).get(), await note(b).get()], [undefined, undefined]);
    await note(b).resolve((await note(b).conflicts())[0]);
    await net.settle();
    assert.deepEqual((await note(a).get()).data, { title: 'Soup', pinned: true });
  }
});

test('after a write with a clock 300 days ahead, the later edit wins and status names the device', { skip }, async (t) => {
  const [app, path] = ['org.example.notes', 'notes/1'];
  const laptop = await NativePod.start(t);
  const phone = await laptop.link((options) => Rhizome.join(undefined, { as: 'phone', ...options }));
  t.after(() => phone.close());
  const note = phone.connect(app).doc(path);
  const shifted = async (days, write) => {
    const then = Date.now() + days * DAY_MS;
    const clock = t.mock.method(Date, 'now', () => then);
    await write();
    clock.mock.restore();
  };
  const offline = async (work) => {
    await phone._setOnline(false);
    await work();
    await phone._setOnline(true);
    await until('the phone is in sync', async () => (({ current, settled }) => current && settled)(await phone.status()));
  };
  await offline(() => shifted(300, () => note.set({ title: 'first' })));
  await offline(async () => {
    for (const title of ['older', 'old']) await shifted(-7, () => note.update({ title }));
    await laptop.ask('data.update', { app, path, fields: { title: 'a week later' } });
  });

  assert.equal((await note.get()).data.title, 'a week later');
  assert.equal((await laptop.ask('data.get', { app, path })).document.fields.title, 'a week later');
  const { warnings, conflicts } = await laptop.ask('status', {});
  const clocks = warnings.filter(({ what }) => what === 'clocks');
  assert.deepEqual([clocks.length, conflicts], [1, 1]);
  assert.match(clocks[0].detail, /^phone timestamped a change 300 days ahead/);
});

test('a batch of 10 MB reaches another device at once, with its history', async (t) => {
  const { a, b, net, close } = await testCluster();
  t.after(close);
  const sizes = new Set();
  t.after(a.collection('large').watch(({ docs }) => sizes.add(docs.length)));
  const batch = b.batch();
  for (let n = 0; n < 10; n += 1) batch.set(b.doc(`large/${n}`), { n, text: 'x'.repeat(1e6) });
  await batch.commit();
  await net.settle();
  assert.deepEqual([...sizes], [0, 10]);
  const last = a.doc('large/9');
  await last.delete();
  await last.restore((await last.history())[1]);
  assert.equal((await last.get()).data.n, 9);
});
