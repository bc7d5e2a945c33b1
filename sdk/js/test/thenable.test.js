// Transaction callbacks that return something other than a native promise.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as firestore from '../src/firestore/index.js';
import { Rhizome } from '../src/index.js';

async function check(run, ref, exists) {
  const returning = (value) => run((transaction) => (transaction.set(ref, {}), value));
  for (const broken of [{ then() {} }, { then() {}, catch() {} }]) {
    await assert.rejects(returning(broken), { code: 'invalid-argument', message: /promise/i });
  }
  await assert.rejects(returning({ then: () => assert.fail('thrown') }), /thrown/);
  assert.equal(await exists(), false);
  assert.equal(await returning({ then: (resolve) => void setImmediate(resolve, 1) }), 1);
  assert.equal(await returning({ then: (...all) => Promise.resolve(2).then(...all) }), 2);
  assert.equal(await returning({ then: (...all) => void setImmediate(all[0], 3) }), 3);
  assert.equal(await exists(), true);
}

test('a broken promise fails a transaction, and a working thenable commits it', async (t) => {
  const rhizome = await Rhizome.open();
  t.after(() => rhizome.close());
  const db = rhizome.connect('org.example.test');
  const ref = db.doc('notes/1');
  await check((update) => db.transaction(update), ref, async () => Boolean(await ref.get()));
});

test('the Firestore API does the same', async (t) => {
  const app = { name: 'thenable', options: { projectId: 'thenable' } };
  const db = firestore.initializeFirestore(app, { localCache: firestore.memoryLocalCache() });
  t.after(() => firestore.terminate(db));
  const ref = firestore.doc(db, 'notes/1');
  const exists = async () => (await firestore.getDoc(ref)).exists();
  await check((update) => firestore.runTransaction(db, update), ref, exists);
});
