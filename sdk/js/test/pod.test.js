// The package as an app uses it: real files, the real replica.

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { MemoryDisk } from '../src/disks/memory.js';
import { Pod } from '../src/pod.js';
import {
  GeoPoint,
  Rhizome,
  RhizomeError,
  Timestamp,
  Vector,
  arrayRemove,
  arrayUnion,
  deleteField,
  increment,
  maximum,
  minimum,
  serverTime,
} from '../src/index.js';
import { until } from './native.js';

const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
after(() => rmSync(folder, { recursive: true, force: true }));

/** A pod in memory, closed when the test ends. */
async function memory(t) {
  const rhizome = await Rhizome.open();
  t.after(() => rhizome.close());
  return rhizome.connect('org.example.test');
}

test('values come back as they were', async (t) => {
  const db = await memory(t);
  const fields = {
    text: 'žluťoučký 🐎',
    whole: Number.MAX_SAFE_INTEGER,
    large: 2n ** 62n,
    digits: '12345678901234567890',
    huge: 1e300,
    tiny: -0,
    none: null,
    yes: true,
    bytes: Uint8Array.from({ length: 300 }, (_, n) => n),
    at: new GeoPoint(50, 14.5),
    many: new Vector([1, 0.5, Number.NaN]),
    map: { $odd: 1, inner: [{ a: 1 }, [].length] },
    tag: { $delete: true },
  };
  const doc = db.doc('all/kinds');
  await doc.set(fields);
  assert.deepEqual((await doc.get()).data, fields);
  await doc.set({ to: doc, when: new Date(1234567890123) });
  const { to, when } = (await doc.get()).data;
  assert.deepEqual([to.path, when.getTime()], ['all/kinds', 1234567890123]);
  assert.ok((await to.get()).ref.id === 'kinds');
});

test('operations change what is there', async (t) => {
  const doc = (await memory(t)).doc('counts/one');
  await doc.set({ n: 5, low: 5, high: 5, list: ['a', 'b'], gone: 1, inner: { deep: 1, kept: 1 } });
  await doc.update({
    n: increment(2),
    low: minimum(3),
    high: maximum(9),
    list: arrayUnion('b', 'c'),
    gone: deleteField(),
    'inner.deep': 2,
    made: serverTime(),
  });
  const { made, ...rest } = (await doc.get()).data;
  const expected = { n: 7, low: 3, high: 9, list: ['a', 'b', 'c'], inner: { deep: 2, kept: 1 } };
  assert.deepEqual(rest, expected);
  assert.ok(Math.abs(made - Date.now()) < 60_000);
  await doc.set({ list: arrayRemove('a') }, { merge: true });
  assert.deepEqual((await doc.get()).data.list, ['b', 'c']);
});

test('queries find, order and count', async (t) => {
  const db = await memory(t);
  const todos = db.collection('todos');
  for (let n = 0; n < 30; n += 1) await todos.doc(`t${n}`).set({ n, even: n % 2 === 0 });
  const even = todos.where('even', '==', true);
  const some = even.where('n', '<', 20).orderBy('n', 'desc').limit(3);
  const ids = async () => (await some.get()).map((todo) => todo.id);
  assert.deepEqual(await ids(), ['t18', 't16', 't14']);
  // The first round asked for an index, which is built between other work.
  const asked = `"collection":"todos",${some.selection()},"explain":true`;
  while (!(await db.ask('data.query', asked)).explain.index) await new Promise(setImmediate);
  assert.deepEqual(await ids(), ['t18', 't16', 't14']);
  assert.equal(await even.count(), 15);
  for (const wrong of [() => even.limit(-1), () => even.limit('3'), () => even.orderBy('n', 'down')]) {
    assert.throws(wrong, { code: 'invalid-argument' });
  }
});

test('a listener gets an index, too', async (t) => {
  const db = await memory(t);
  const todos = db.collection('todos');
  for (let n = 0; n < 30; n += 1) await todos.doc(`t${n}`).set({ n, even: n % 2 === 0 });
  const some = todos.where('even', '==', true).orderBy('n');
  await new Promise((resolve) => some.watch(resolve));
  // It is built between other work, and whoever asks whether it is there asks for it.
  for (let turn = 0; turn < 50; turn += 1) await new Promise((resolve) => setTimeout(resolve));
  const asked = `"collection":"todos",${some.selection()},"explain":true`;
  const { explain } = await db.ask('data.query', asked);
  assert.ok(explain.index);
});

test('pages, last ones, alternatives, sums and averages', async (t) => {
  const counts = (await memory(t)).collection('counts');
  for (let n = 0; n < 10; n += 1) await counts.doc(`c${n}`).set({ n, third: n % 3 });
  const ids = async (query) => (await query.get()).map(({ id }) => id.slice(1)).join('');
  const all = counts.orderBy('n');
  const pages = [all.startAt(7), all.startAfter(7), all.endAt(2), all.endBefore(2), all.startAt(3).endBefore(6)];
  assert.deepEqual(await Promise.all(pages.map(ids)), ['789', '89', '012', '01', '345']);
  const [four] = await counts.where('n', '==', 4).get();
  assert.equal(await ids(all.startAfter(four).limit(2)), '56');
  assert.equal(await ids(counts.startAt(four).endBefore((await all.get())[6])), '45');
  const byThird = counts.where('n', '>', 0).orderBy('third', 'desc');
  assert.deepEqual([await ids(byThird), await ids(byThird.startAfter(four))], ['852741963', '1963']);
  assert.throws(() => all.startAfter(four.ref), { code: 'invalid-argument', message: /^startAfter\(\): .* got a reference/ });
  // The order may be told later.
  assert.equal(await ids(counts.startAfter(four).where('n', '>', 0).orderBy('third', 'desc')), '1963');
  assert.equal(await ids(counts.endAt(four).where('n', '>', 1)), '234');
  await assert.rejects(counts.startAt(four).orderBy('none').get(), { message: /`counts\/c4` has no field `none`/ });
  assert.equal(await ids(all.limitToLast(2)), '89');
  assert.equal(await ids(counts.orderBy('third').orderBy('n').startAfter(1, 4)), '7258');
  assert.equal(await ids(all.whereAny(['n', '<', 1], ['third', '==', 2])), '0258');
  assert.deepEqual([await all.sum('n'), await all.average('n'), await counts.average('none')], [45, 4.5, null]);
});

test('pages follow the order that inequalities imply, however their fields are spelled', async (t) => {
  const db = await memory(t);
  const pairs = [['age', '`zip-code`'], ['a.b', '`a-b`'], ['`ｚ`', '`🌱`'], ['age', '`age`'], ['age', '__name__']];
  for (const [at, [first, second]] of pairs.entries()) {
    const all = db.collection(`c${at}`);
    for (let n = 0; n < 4; n += 1) {
      await all.doc(`d${3 - n}`).set({ age: n, a: { b: n }, ｚ: n, 'zip-code': 9 - n, 'a-b': 9 - n, '🌱': 9 - n });
    }
    const some = all.where(second, '>=', second === '__name__' ? all.doc('d0') : 0).where(first, '>=', 0);
    const rest = await some.startAfter((await some.get())[0]).get();
    assert.deepEqual(rest.map(({ id }) => id), ['d2', 'd1', 'd0'], second);
  }
});

test('listeners hear every change of their result until they end', async (t) => {
  const todos = (await memory(t)).collection('todos');
  const heard = [];
  const stop = todos.where('done', '==', false).orderBy('text').watch(({ docs, changes }) => {
    heard.push([docs.map((doc) => doc.id).join(), changes.map((change) => change.kind).join()]);
  });
  await todos.doc('b').set({ text: 'b', done: false });
  await todos.doc('a').set({ text: 'a', done: false });
  await todos.doc('b').update({ text: 'A' });
  await todos.doc('a').update({ done: true });
  await Promise.resolve();
  stop();
  await todos.doc('c').set({ text: 'c', done: false });
  const expected = [['', ''], ['b', 'added'], ['a,b', 'added'], ['b,a', 'modified'], ['b', 'removed']];
  assert.deepEqual(heard, expected);
});

test('a batch happens whole or not at all', async (t) => {
  const db = await memory(t);
  const [one, two] = [db.doc('notes/1'), db.doc('notes/2')];
  const refused = db.batch().set(one, { n: 1 }).update(two, { n: 2 }).commit();
  await assert.rejects(refused, { code: 'not-found' });
  assert.equal(await one.get(), undefined);
  await db.batch().set(one, { n: 1 }).set(two, { n: 1 }).update(two, { n: 2 }).commit();
  assert.equal((await two.get()).data.n, 2);
});

test('what documents do not keep is refused by its name', async (t) => {
  const doc = (await memory(t)).doc('notes/1');
  const wrong = [{ a: { b: undefined } }, { a: { b: () => 1 } }, { a: { b: new Map() } }];
  for (const fields of wrong) {
    const told = await doc.set(fields).catch((error) => error);
    assert.ok(told instanceof RhizomeError && told.message.includes('`a.b`'), String(told));
    assert.equal(told.code, 'invalid-argument');
  }
});

test('a disk that refuses everything is told, ends no program, and loses nothing', async (t) => {
  let refuses = false;
  const disk = new MemoryDisk();
  for (const call of ['append', 'names', 'readAt']) {
    const works = disk[call].bind(disk);
    disk[call] = (...given) => {
      if (refuses) throw Object.assign(new Error('no space left'), { code: 'ENOSPC' });
      return works(...given);
    };
  }
  const rhizome = new Rhizome(await Pod.open(disk));
  t.after(() => rhizome.close());
  const notes = rhizome.connect('org.example.full').collection('notes');
  await notes.doc('one').set({ n: 1 });
  refuses = true;
  await assert.rejects(notes.doc('one').set({ n: 2 }), RhizomeError);
  // Wants an index, which cannot be built now.
  assert.equal((await notes.where('n', '==', 1).get()).length, 1);
  await new Promise((resolve) => setTimeout(() => setTimeout(resolve)));
  refuses = false;
  await notes.doc('two').set({ n: 2 });
  assert.deepEqual((await notes.orderBy('n').get()).map((note) => note.data.n), [1, 2]);
});

test('a folder is open once, and holds nothing that can be read', async () => {
  const rhizome = await Rhizome.open(folder);
  const notes = rhizome.connect('org.example.canary').collection('notes');
  await notes.doc('one').set({ text: 'ORCHIDEE' });
  // Enough for the index to be saved.
  for (const half of ['a', 'b']) {
    const many = rhizome.connect('org.example.canary').batch();
    for (let n = 0; n < 250; n += 1) many.set(notes.doc(half + n), { text: 'ORCHIDEE '.repeat(80) });
    await many.commit();
  }
  await assert.rejects(Rhizome.open(folder), { code: 'failed-precondition' });
  await rhizome.close();
  await assert.rejects(notes.count(), { code: 'failed-precondition' });
  assert.ok(readdirSync(folder).includes('index'));
  for (const name of ['keys', 'index', 'store']) assert.equal(statSync(join(folder, name)).mode & 0o077, 0, `others may use ${name}`);
  for (const name of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    if (!name.isFile()) continue;
    const bytes = readFileSync(join(name.parentPath ?? name.path, name.name));
    for (const word of ['ORCHIDEE', 'org.example.canary', btoa('ORCHIDEE').slice(0, 8)]) {
      assert.equal(bytes.includes(word), false, `${name.name} shows ${word}`);
    }
  }
  for (const index of [undefined, 'not an index']) {
    if (index) writeFileSync(join(folder, 'index'), index);
    const again = await Rhizome.open(folder);
    const found = await again.connect('org.example.canary').doc('notes/one').get();
    assert.equal(found.data.text, 'ORCHIDEE');
    await again.close();
  }
});

test('writes that do not wait for each other share one wait for the disk', async (t) => {
  const disk = new MemoryDisk();
  const pod = await Pod.open(disk);
  t.after(() => pod.close());
  const db = new Rhizome(pod).connect('org.example.test');
  const sync = t.mock.method(disk, 'sync');
  // Each request takes a millisecond, so the event loop's turn falls due in the middle of a group.
  let now = performance.now();
  t.mock.method(performance, 'now', () => now);
  const writer = async (_, who) => {
    for (let n = 0; n < 5; n += 1) {
      now += 1;
      await db.doc(`notes/${who}`).set({ n });
    }
  };
  await Promise.all(Array.from({ length: 64 }, writer));
  assert.equal(sync.mock.callCount(), 5);
  assert.equal(await db.collection('notes').where('n', '==', 4).count(), 64);
});

test('so do writes whose documents are read before and after, as for a server timestamp', async (t) => {
  const disk = new MemoryDisk();
  const pod = await Pod.open(disk);
  t.after(() => pod.close());
  const db = new Rhizome(pod).connect('org.example.test');
  const sync = t.mock.method(disk, 'sync');
  const writer = async (_, n) => {
    const note = db.doc(`notes/${n}`);
    const [before, , after] = await Promise.all([note.get(), note.set({ n }), note.get()]);
    assert.deepEqual([before?.data, after.data], [undefined, { n }]);
  };
  await Promise.all(Array.from({ length: 64 }, writer));
  assert.equal(sync.mock.callCount(), 1);
});

test('a write that nobody waits for is found by whatever comes next', async (t) => {
  const disk = new MemoryDisk();
  const rhizome = new Rhizome(await Pod.open(disk));
  const note = rhizome.connect('org.example.test').doc('notes/1');
  note.set({ n: 1 });
  note.update({ n: increment(1) });
  assert.equal((await note.get()).data.n, 2);
  note.update({ n: 3 });
  assert.equal((await new Promise((heard) => note.watch(heard))).data.n, 3);
  note.update({ n: 4 });
  await rhizome.close();
  const again = new Rhizome(await Pod.open(disk));
  t.after(() => again.close());
  assert.equal((await again.connect('org.example.test').doc('notes/1').get()).data.n, 4);
});

test('no randomness is given twice', () => {
  const disk = new MemoryDisk();
  const drawn = [32, 2_000, ...Array(100).fill(32)].map((length) => {
    const bytes = new Uint8Array(length);
    disk.random(bytes);
    return `${bytes.subarray(-16)}`;
  });
  assert.equal(new Set(drawn).size, drawn.length);
});

test('a device that decides alone knows the latest without writing', async () => {
  const rhizome = await Rhizome.open();
  const written = await rhizome.ask('data.batch', '{"app":"org.example.alone","ops":[],"reads":[]}');
  assert.deepEqual([written.durability, written.event], ['committed', '']);
  await rhizome.close();
});

test('two who write in one text both keep what they wrote', async (t) => {
  const note = (await memory(t)).doc('notes/one');
  await note.set({ body: 'buy 🐎 milk' });
  const [ana, ben] = [await note.text('body'), await note.text('body')];
  await ana.splice(7, 0, 'oat ');
  await ben.rewrite('buy 🐎 milk and bread');
  assert.deepEqual(await ana.refresh(), [{ at: 15, delete: 0, insert: ' and bread' }]);
  assert.deepEqual(await ben.refresh(), [{ at: 7, delete: 0, insert: 'oat ' }]);
  assert.deepEqual([ana.value, ben.value], Array(2).fill('buy 🐎 oat milk and bread'));
});

test('documents are added to collections, not to documents', async (t) => {
  const notes = (await memory(t)).collection('notes/1');
  await assert.rejects(notes.add({}), { code: 'invalid-argument', message: /`notes\/1` is a document path/ });
});

test('what looks like something else comes back as it was', async (t) => {
  const db = await memory(t);
  const fields = { at: 1234567890123456789n, schema: { $integer: 'abc' }, more: { $integer: '12', b: 1 } };
  await db.doc('odd/1').set(fields);
  assert.deepEqual((await db.doc('odd/1').get()).data, fields);
  await assert.rejects(db.doc('odd/2').set({ n: 2n ** 64n }), { code: 'invalid-argument', message: /^set\(\): field `n` is outside/ });
});

test('what is no map of fields, or half a character, is refused by its name', async (t) => {
  const note = (await memory(t)).doc('notes/1');
  await assert.rejects(note.set(increment(1)), { code: 'invalid-argument', message: /the document has type Operation/ });
  const cut = 'party 🎉'.slice(0, 7);
  await assert.rejects(note.set({ title: cut }), { code: 'invalid-argument', message: /`title` contains an unpaired surrogate/ });
});

test('an argument of the wrong kind is refused by its name', async (t) => {
  const db = await memory(t);
  const doc = db.doc('notes/1');
  await doc.set({ body: 'abc' });
  const text = await doc.text('body');
  for (const [wrong, message] of [
    [() => doc.history({ limit: Number.NaN }), /limit must be/],
    [() => doc.restore('checkpoint'), /change must be an entry/],
    [() => doc.set({}, { merge: 'yes' }), /merge must be a boolean/],
    [() => db.batch().set(doc, {}, { merge: 'yes' }), /merge must be a boolean/],
    [() => text.rewrite(undefined), /must be a string/],
    [() => text.splice(0, 0, null), /must be a string/],
  ]) {
    await assert.rejects(async () => wrong(), { code: 'invalid-argument', message });
  }
  assert.equal(text.value, 'abc');
});

test('a splice that inserts nothing only removes', async (t) => {
  const doc = (await memory(t)).doc('notes/1');
  await doc.set({ body: 'abc' });
  const text = await doc.text('body');
  await text.splice(0, 1);
  assert.deepEqual([text.value, (await doc.get()).data.body], ['bc', 'bc']);
});

test('a vector keeps numbers that are written with an exponent', async (t) => {
  const doc = (await memory(t)).doc('all/kinds');
  const fields = { many: new Vector([1e21, -1e300, 2 ** 60, 1e-7, 1, -0]) };
  await doc.set(fields);
  assert.deepEqual((await doc.get()).data, fields);
});

test('the microseconds of a timestamp are less than a millisecond', () => {
  for (const wrong of [1_000, -1, 0.5]) assert.throws(() => new Timestamp(0, wrong), { code: 'invalid-argument' });
});

test('a value that holds itself is refused, one that is there twice is not', async (t) => {
  const doc = (await memory(t)).doc('all/kinds');
  const ring = { list: [] };
  ring.list.push(ring);
  await assert.rejects(doc.set({ ring }), { code: 'invalid-argument', message: /`ring.list\[0\]`/ });
  ring.list.pop();
  await doc.set({ ring, again: ring });
});

test('dates and bytes of another realm are dates and bytes', async (t) => {
  const doc = (await memory(t)).doc('all/kinds');
  await doc.set(runInNewContext('({ when: new Date(5), bytes: Uint8Array.of(1, 2) })'));
  assert.deepEqual((await doc.get()).data, { when: new Timestamp(5), bytes: Uint8Array.of(1, 2) });
});

test('a batch is for the documents of one app', async (t) => {
  const rhizome = await Rhizome.open();
  t.after(() => rhizome.close());
  const [one, other] = ['org.example.one', 'org.example.other'].map((app) => rhizome.connect(app));
  assert.throws(() => one.batch().set(other.doc('notes/1'), {}), { code: 'invalid-argument', message: /another app/ });
  await one.batch().commit();
});

test('who types on while the last letter is kept garbles nothing', async (t) => {
  const note = (await memory(t)).doc('notes/one');
  await note.set({ body: '' });
  const text = await note.text('body');
  const other = await note.text('body');
  const typed = [...'hello'].map((letter, at) => text.splice(at, 0, letter));
  assert.equal(text.value, 'hello');
  await Promise.all([...typed, text.rewrite('hello w'), text.refresh(), text.rewrite('hello world')]);
  await other.refresh();
  assert.deepEqual([text.value, other.value], ['hello world', 'hello world']);

  // What cannot be kept is not shown, and neither is what was built on it.
  const failed = await Promise.allSettled([text.rewrite('half a \ud83d'), text.splice(0, 0, 'y')]);
  assert.deepEqual([text.value, ...failed.map(({ status }) => status)], ['hello world', 'rejected', 'rejected']);
  await text.splice(5, 0, ',');
  await other.refresh();
  assert.equal(other.value, 'hello, world');
});

test('a group is all collections of one name', async (t) => {
  const rhizome = await Rhizome.open();
  t.after(() => rhizome.close());
  const db = rhizome.connect('org.example.test');
  const paths = ['lists/a/items/1', 'items/2', 'lists/b/items/3', 'lists/b/others/4'];
  for (const [rank, path] of paths.entries()) await db.doc(path).set({ rank });
  const items = db.collectionGroup('items').orderBy('rank');
  const pathsOf = (docs) => docs.map((doc) => doc.ref.path);
  const [first] = await items.limit(1).get();
  assert.deepEqual(pathsOf(await items.startAfter(first).get()), paths.slice(1, 3));
  assert.deepEqual(pathsOf((await new Promise((heard, fail) => items.watch(heard, fail))).docs), paths.slice(0, 3));
  assert.equal(await items.count(), 3);
  await assert.rejects(db.collectionGroup('lists/a/items').get(), { code: 'invalid-argument' });
});

test('a query says which index answers it', async (t) => {
  const rhizome = await Rhizome.open();
  t.after(() => rhizome.close());
  const notes = rhizome.connect('org.example.test').collection('notes');
  for (const rank of [1, 2, 3]) await notes.add({ rank });
  const second = notes.where('rank', '==', 2);
  await until('the index is built', async () => (await second.explain()).index);
  const { index, ...counts } = await second.explain();
  assert.match(index, /rank/);
  assert.deepEqual(counts, { scanned: 1, matched: 1 });
});

/** A closed pod of three notes, and what opens it and lists them. */
async function threeNotes(name) {
  const place = join(folder, name);
  const rhizome = await Rhizome.open(place);
  for (const id of 'abc') await rhizome.connect('org.example.test').doc(`notes/${id}`).set({});
  await rhizome.close();
  const look = async () => {
    const again = await Rhizome.open(place);
    const notes = await again.connect('org.example.test').collection('notes').get();
    const { damaged } = await again.status();
    await again.close();
    return { ids: notes.map(({ id }) => id).join(''), damaged };
  };
  return { place, look };
}

test('a folder that lost its genesis is refused, and keeps its keys', async () => {
  const { place, look } = await threeNotes('without genesis');
  renameSync(join(place, 'genesis'), join(folder, 'aside'));
  await assert.rejects(look(), { code: 'data-loss' });
  renameSync(join(folder, 'aside'), join(place, 'genesis'));
  assert.deepEqual(await look(), { ids: 'abc', damaged: false });
});

test('a damaged change is given up and told, and the later ones stay', async (t) => {
  const { place, look } = await threeNotes('damaged');
  const segment = join(place, 'store', '00000001.car');
  const bytes = readFileSync(segment);
  const header = (from) => bytes.indexOf('akeevent', from);
  bytes[header(header(0) + 1) + 20] ^= 1;
  writeFileSync(segment, bytes);
  const said = t.mock.method(console, 'error', () => {});
  assert.deepEqual(await look(), { ids: 'ac', damaged: true });
  assert.deepEqual(await look(), { ids: 'ac', damaged: false });
  assert.equal(said.mock.callCount(), 1);
  const rhizome = await Rhizome.open(place);
  await rhizome.forgetHistory();
  await rhizome.close();
  assert.deepEqual(await look(), { ids: 'ac', damaged: false });
});
