// Batches of sets and deletes take a fast path in the replica, which must behave like single writes.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GeoPoint, Rhizome, Timestamp, Vector, increment } from '../src/index.js';
import { encode } from '../src/values.js';

async function open(t) {
  const rhizome = await Rhizome.open();
  t.after(() => rhizome.close());
  return rhizome.connect('org.example.batch');
}

test('strings are encoded as JSON.stringify encodes them', () => {
  for (let code = 0; code < 0x100; code += 1) {
    for (const length of [0, 31, 32]) {
      const text = 'a'.repeat(length) + String.fromCharCode(code);
      assert.equal(encode({ [text]: [text, ''] }), JSON.stringify({ [text]: [text, ''] }));
    }
  }
});

test('a batch stores every type of value', async (t) => {
  const db = await open(t);
  const values = [
    [null, true, false, '', 'é😀', 'a"\\\n'],
    [0, -0, -7, 0.5, 1e21, NaN, Number.MAX_SAFE_INTEGER, 2n ** 63n - 1n, -(2n ** 63n)],
    [new Timestamp(0, 5), Uint8Array.of(1, 2), new GeoPoint(1, 2.5), new Vector([1, Infinity])],
    { empty: {}, list: [], nested: [{ 'a"b': 1 }] },
    { $increment: 1 },
  ];
  for (const value of values) {
    await db.batch().set(db.doc('notes/a'), { value }).commit();
    assert.deepEqual((await db.doc('notes/a').get()).data, { value });
  }
});

test('a batch applies sets, merges, deletes and operations in order', async (t) => {
  const db = await open(t);
  const [a, b] = [db.doc('notes/a'), db.doc('notes/b')];
  await db.batch().set(a, { n: 1 }).set(b, { n: 1 }).set(a, { m: 2 }, { merge: true }).delete(b).commit();
  await db.batch().set(a, { m: 3 }, { merge: true }).set(a, { n: increment(1) }, { merge: true }).commit();
  assert.deepEqual((await a.get()).data, { n: 2, m: 3 });
  assert.equal(await b.get(), undefined);
});

test('an invalid write fails the whole batch with the error of a single write', async (t) => {
  const db = await open(t);
  const deep = Array.from({ length: 21 }).reduce((inner) => ({ inner }), 1);
  for (const fields of [{ __name__: 1 }, { a: [[1]] }, deep, { a: 'x'.repeat(1 << 20) }]) {
    const { id, message } = await db.doc('notes/bad').set(fields).catch((error) => error);
    const batch = db.batch().set(db.doc('notes/good'), {}).set(db.doc('notes/bad'), fields);
    await assert.rejects(batch.commit(), (error) => error.id === id && message.endsWith(error.message));
    assert.equal(await db.doc('notes/good').get(), undefined);
  }
});
