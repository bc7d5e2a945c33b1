// The changes feed, in both APIs.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as firestore from '../src/firestore/index.js';
import { testCluster } from '../src/test/index.js';
import { NativePod, skip } from './native.js';

const listed = ({ changes }) => changes.map(({ ref, doc }) => `${ref.id}=${doc?.data.n}`);

test('a cursor resumes on any device, with offline writes and deletions but nothing pending', async (t) => {
  const { a, b, net, time, close } = await testCluster();
  t.after(close);
  await a.doc('notes/kept').set({ n: 0 });
  await net.settle();
  net.partition([a], [b]);
  await b.doc('notes/early').set({ n: 1 });
  await b.doc('notes/kept').update({ n: 1 });
  assert.deepEqual(listed(await b.collection('notes').changes()), ['kept=0']);
  time.pass(1000);
  await a.doc('notes/late').set({ n: 2 });
  await a.doc('notes/late/below/1').set({ n: 3 });
  const first = await a.collection('notes').changes();
  assert.deepEqual(listed(first), ['kept=0', 'late=2']);
  await a.doc('notes/late').delete();
  await net.healAndSettle();

  let after = first.cursor;
  for (const [db, expected, more] of [[b, ['late=undefined', 'early=1'], true], [a, ['kept=1'], false], [b, [], false], [a, [], false]]) {
    const page = await db.collection('notes').changes({ after, limit: 2 });
    assert.deepEqual([listed(page), page.more, page.reset], [expected, more, false]);
    after = page.cursor;
  }
  for (const options of [after, { cursor: after }, { after: 'x' }, { after: 7 }, { limit: 0 }]) {
    await assert.rejects(a.collection('notes').changes(options), { code: 'invalid-argument' });
  }
});

test('a cursor survives pruning, and a reform restarts the feed', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  for (const path of ['notes/a', 'notes/b']) await pod.ask('data.set', { path, fields: {} });
  const { cursor: after } = await pod.ask('data.changes', { collection: 'notes' });
  const next = async () => {
    const { reset, changes } = await pod.ask('data.changes', { collection: 'notes', after });
    return [reset, ...changes.map(({ path }) => path)];
  };
  await pod.ask('data.delete', { path: 'notes/a' });
  await pod.ask('snapshot.create', {});
  await pod.ask('snapshot.prune', { forget: true });
  assert.deepEqual((await pod.ask('data.history', { path: 'notes/a' })).entries, []);
  assert.deepEqual(await next(), [false, 'notes/a']);
  const { voter } = await pod.ask('cluster.reform', { dry_run: true });
  await pod.ask('cluster.reform', { anyway: true, confirm: voter.name });
  assert.deepEqual(await next(), [true, 'notes/b', 'notes/a']);
});

test('getChanges returns snapshots, and follows a batch of more than one event', async (t) => {
  const { collection, deleteDoc, doc, getChanges, limit, query, writeBatch } = firestore;
  const db = firestore.initializeFirestore({ name: 'changes', options: {} }, { localCache: firestore.memoryLocalCache() });
  t.after(() => firestore.terminate(db));
  const [notes, large] = [collection(db, 'notes'), { text: 'x'.repeat(1e6) }];
  await writeBatch(db).set(doc(notes, 'a'), large).set(doc(notes, 'b'), large).commit();
  const first = await getChanges(notes.withConverter({ fromFirestore: (note) => note.get('text').length, toFirestore: () => ({}) }));
  assert.deepEqual(first.docs.map((note) => note.data()), [1e6, 1e6]);
  await deleteDoc(doc(notes, 'a'));
  const { docs } = await getChanges(notes, { after: first.cursor });
  assert.deepEqual(docs.map((note) => [note.id, note.exists()]), [['a', false]]);
  for (const wrong of [() => getChanges(query(notes, limit(1))), () => getChanges(notes, { limit: -1 })]) {
    await assert.rejects(async () => wrong(), { code: 'invalid-argument' });
  }
});
