// What apps and their libraries do with the objects of the module: compare them, pass them on to another
// copy of it, and give arguments that Firestore's client lets pass.

import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import * as firestore from '../src/firestore/index.js';
import * as lite from '../src/firestore/lite.js';
import { until } from './native.js';

const { Bytes, FieldPath, collection, doc, getDoc, getDocs, limit, orderBy, query, setDoc, vector, where } =
  firestore;

let projects = 0;

function instance(t) {
  projects += 1;
  const app = { name: `objects ${projects}`, options: { projectId: `objects-${projects}` } };
  const db = firestore.initializeFirestore(app, { localCache: firestore.memoryLocalCache() });
  t.after(() => firestore.terminate(db));
  return db;
}

test('whatever compares objects tells values and snapshots apart', async (t) => {
  const notes = collection(instance(t), 'notes');
  const one = doc(notes, 'one');
  const read = async () => [await getDoc(one), await getDocs(notes), await firestore.getCountFromServer(notes)];
  const made = (n) => [Bytes.fromUint8Array(Uint8Array.of(n)), vector([n]), new FieldPath(`f${n}`)];
  await setDoc(one, { n: 1 });
  const [first, again] = [[...made(1), ...(await read())], [...made(1), ...(await read())]];
  await setDoc(one, { n: 2 });
  await setDoc(doc(notes, 'two'), {});
  const other = [...made(2), ...(await read())];
  for (const [at, value] of first.entries()) {
    assert.ok(isDeepStrictEqual(value, again[at]), `${value.constructor.name} is like another one`);
    assert.ok(!isDeepStrictEqual(value, other[at]), `${value.constructor.name} is unlike another one`);
  }
});

test('a map is read as it was written, whatever its only field is called', async (t) => {
  const one = doc(instance(t), 'notes/one');
  const fields = { body: { plain: 'hi' }, list: [{ plain: true }], price: { $double: '1' } };
  await setDoc(one, fields);
  assert.deepEqual((await getDoc(one)).data(), fields);
  await setDoc(one, { totals: { $AAPL: firestore.increment(2) } }, { mergeFields: ['totals', 'totals'] });
  assert.deepEqual((await getDoc(one)).get('totals'), { $AAPL: 2 });
});

test('a timestamp that was computed is stored as the instant it stands for', async (t) => {
  const one = doc(instance(t), 'notes/one');
  await setDoc(one, { at: new firestore.Timestamp(1700000000, 0.067 * 1e9) });
  assert.equal((await getDoc(one)).get('at').nanoseconds, 67_000_000);
});

test('a snapshot with odd numbers and names comes back from its JSON', async (t) => {
  const db = instance(t);
  const one = doc(db, 'notes/one');
  await setDoc(one, { near: vector([NaN, -0, Infinity]), ref: doc(db, 'notes/two\nlines') });
  const read = await getDoc(one);
  const again = firestore.documentSnapshotFromJSON(db, JSON.parse(JSON.stringify(read)));
  assert.deepEqual(again.get('near').toArray(), [NaN, -0, Infinity]);
  assert.equal(again.get('ref').id, 'two\nlines');
});

test('a path leads through maps alone', async (t) => {
  const one = doc(instance(t), 'notes/one');
  await setDoc(one, { list: [1], at: new Date(), ref: one });
  const read = await getDoc(one);
  for (const path of ['list.0', 'list.length', 'at.seconds', 'ref.path']) assert.equal(read.get(path), undefined);
});

test('a cursor at a document has all the digits of a long integer', async (t) => {
  const notes = collection(instance(t), 'notes');
  for (const n of [0n, 1n]) await setDoc(doc(notes, `${n}`), { id: 1700000000000000001n + n });
  const next = query(notes, orderBy('id'), firestore.startAfter(await getDoc(doc(notes, '0'))));
  assert.deepEqual((await getDocs(next)).docs.map(({ id }) => id), ['1']);
});

/** The module as another package brings it. */
async function secondCopy(t) {
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  cpSync(fileURLToPath(new URL('../src', import.meta.url)), join(folder, 'src'), { recursive: true });
  cpSync(fileURLToPath(new URL('../wasm/rhizome_wasm.js', import.meta.url)), join(folder, 'wasm/rhizome_wasm.js'));
  writeFileSync(join(folder, 'package.json'), '{"type":"module"}');
  return import(pathToFileURL(join(folder, 'src/firestore/index.js')));
}

test('a second copy of the module takes what the first one made', async (t) => {
  const copy = await secondCopy(t);
  const db = instance(t);
  const notes = copy.collection(db, 'notes');
  for (const n of [1, 2, 3]) await copy.setDoc(doc(notes, `${n}`), { n });
  const some = copy.query(collection(db, 'notes'), where('n', '>', 1), orderBy(new FieldPath('n')), limit(1));
  assert.deepEqual((await copy.getDocs(some)).docs.map(({ id }) => id), ['2']);
  const next = copy.query(notes, orderBy('n'), copy.startAfter(await getDoc(doc(notes, '2'))));
  assert.deepEqual((await getDocs(next)).docs.map(({ id }) => id), ['3']);
  assert.ok(notes instanceof firestore.Query && !(doc(notes) instanceof firestore.Query));
  class Mine extends firestore.Query {}
  assert.ok(!(notes instanceof Mine));
});

test('two copies of the module have one folder open together', async (t) => {
  const copy = await secondCopy(t);
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  const instances = Object.entries({ first: firestore, second: copy }).map(([name, module]) => {
    const localCache = module.persistentLocalCache({ folder });
    return [module, module.initializeFirestore({ name, options: {} }, { localCache })];
  });
  t.after(async () => {
    for (const [module, db] of instances) await module.terminate(db);
    rmSync(folder, { recursive: true, force: true });
  });
  for (const [module, db] of instances) await module.addDoc(module.collection(db, 'notes'), {});
  for (const [module, db] of instances) {
    assert.equal((await module.getDocs(module.collection(db, 'notes'))).size, 2);
  }
});

test('a limit is known by its class, and a timestamp as an instant', () => {
  assert.ok(limit(1) instanceof firestore.QueryLimitConstraint);
  assert.ok(!(orderBy('n') instanceof firestore.QueryLimitConstraint));
  const { Timestamp } = firestore;
  for (const [epochNanoseconds, seconds] of [[1_500_000_000n, 1], [-500_000_000n, -1]]) {
    assert.ok(Timestamp.fromInstant({ epochNanoseconds }).isEqual(new Timestamp(seconds, 5e8)));
  }
  assert.throws(() => Timestamp.fromInstant(new Date()), { code: 'invalid-argument' });
});

test('arguments that are missing are taken as Firestore takes them', async (t) => {
  const notes = collection(instance(t), 'notes');
  for (const n of [1, 2, 3]) await setDoc(doc(notes, `${n}`), { n });
  const size = async (...parts) => (await getDocs(query(notes, ...parts))).size;
  assert.deepEqual([await size(undefined), await size(limit(undefined)), await size(limit('2'))], [3, 3, 2]);
  for (const wrong of [0, null, 'two']) assert.throws(() => limit(wrong), { code: 'invalid-argument' });
  const { aggregateQuerySnapshotEqual, queryEqual, refEqual, snapshotEqual } = firestore;
  const found = await getDoc(doc(notes, '1'));
  for (const [isEqual, one] of [[refEqual, notes], [queryEqual, notes], [snapshotEqual, found]]) {
    assert.deepEqual([isEqual(undefined, one), isEqual(one, undefined), isEqual(one, one)], [false, false, true]);
  }
  const counts = () => firestore.getCountFromServer(query(notes, where('n', '>', 1)));
  assert.ok(aggregateQuerySnapshotEqual(await counts(), await counts()));
});

test('snapshots of the same documents differ where their queries or converters do', async (t) => {
  const notes = collection(instance(t), 'notes');
  await setDoc(doc(notes, 'one'), { n: 1 });
  const converted = notes.withConverter({ toFirestore: (note) => note, fromFirestore: (found) => found.data() });
  const equals = async (get, one, other) => firestore.snapshotEqual(await get(one), await get(other));
  assert.equal(await equals(getDocs, query(notes, limit(5)), query(notes, limit(5))), true);
  assert.equal(await equals(getDocs, query(notes, limit(5)), query(notes, limit(6))), false);
  assert.equal(await equals(getDoc, doc(converted, 'one'), doc(converted, 'one')), true);
  assert.equal(await equals(getDoc, doc(converted, 'one'), doc(notes, 'one')), false);
});

test('the names without listeners are there for apps that import no others', async (t) => {
  const notes = lite.collection(instance(t), 'notes');
  await lite.addDoc(notes, { n: 1 });
  assert.equal((await lite.getCount(notes)).data().count, 1);
  assert.equal((await lite.getAggregate(notes, { all: lite.sum('n') })).data().all, 1);
  assert.equal('onSnapshot' in lite, false);
});

test('what an app does to what it was given changes nothing else', async (t) => {
  const notes = collection(instance(t), 'notes');
  for (const id of 'abc') await setDoc(doc(notes, id), {});
  const found = await getDocs(notes);
  const newestFirst = () => found.docs.reverse().map(({ id }) => id).join('');
  assert.deepEqual([newestFirst(), newestFirst()], ['cba', 'cba']);
  const buffer = Buffer.from('abc');
  const bytes = Bytes.fromUint8Array(buffer);
  buffer.fill(0);
  assert.equal(bytes.toBase64(), btoa('abc'));
});

test('the changes of a snapshot are as they were, whenever they are asked for', async (t) => {
  const [notes, heard] = [collection(instance(t), 'notes'), []];
  await new Promise((first) => firestore.onSnapshot(notes, (snapshot) => first(heard.push(snapshot))));
  await setDoc(doc(notes, 'a'), {});
  const pending = [heard[1].docs[0], heard[1].docChanges()[0].doc].map(({ metadata }) => metadata.hasPendingWrites);
  assert.deepEqual(pending, [true, true]);
});

test('queries and writes are taken as apps put them together', async (t) => {
  const { and, limitToLast, or, updateDoc } = firestore;
  const notes = collection(instance(t), 'notes');
  for (const n of [1, 2]) await setDoc(doc(notes, `${n}`), { n });
  const ids = async (...parts) => (await getDocs(query(...parts))).docs.map(({ id }) => id).join('');
  assert.equal(await ids(notes, or()), '12');
  assert.equal(await ids(notes, and(where('n', '==', 1), or(and()))), '1');
  assert.equal(await ids(query(notes, limitToLast(1)), orderBy('n')), '2');
  const one = doc(notes, '1');
  await updateDoc(one, { _names: ['x'] });
  assert.deepEqual((await getDoc(one)).data(), { n: 1, _names: ['x'] });
});

test("what Firestore's client lets pass is taken here too", async (t) => {
  const { GeoPoint, collectionGroup, documentId, increment, updateDoc } = firestore;
  const db = instance(t);
  const one = doc(db, 'notes', '', 'one');
  await setDoc(one, { n: 1, at: new GeoPoint('37.5', '-122') });
  await updateDoc(one, { n: increment('5') }, { merge: true });
  assert.deepEqual((await getDoc(one)).data(), { n: 6, at: new GeoPoint(37.5, -122) });
  assert.throws(() => new GeoPoint('', 0), /latitude/);
  assert.equal((await getDocs(query(collectionGroup(db, 'notes'), where(documentId(), '==', '/notes/one')))).size, 1);
  const unused = where('tag', 'in', []);
  assert.throws(() => query(collection(db, 'notes'), unused), /non-empty array/);
});

test('a listener hears the same changes each time it asks, that a write is saved, and its end', async (t) => {
  const [notes, heard] = [collection(instance(t), 'notes'), []];
  let ended;
  await new Promise((first) => {
    const hear = (snapshot) => first(heard.push(snapshot));
    firestore.onSnapshot(notes, { includeMetadataChanges: true }, hear, (error) => (ended = error.code));
  });
  await setDoc(doc(notes, 'a'), {});
  await until('it is saved', () => heard.at(-1).size === 1 && !heard.at(-1).metadata.hasPendingWrites);
  assert.equal(heard[1].docChanges(), heard[1].docChanges());
  assert.equal(firestore.snapshotEqual(heard[1], heard.at(-1)), false);
  await firestore.terminate(notes.firestore);
  assert.equal(ended, 'aborted');
});
