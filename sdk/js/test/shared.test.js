// Lists, and marks in texts, that two devices edit without knowing of each other.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Rhizome, Timestamp } from '../src/index.js';
import { testCluster } from '../src/test/index.js';

/** One document on two devices that are cut off from each other. */
async function apart(t, fields) {
  const { a, b, net, close } = await testCluster();
  t.after(close);
  await a.doc('notes/1').set(fields);
  await net.settle();
  net.partition([a], [b]);
  return { here: a.doc('notes/1'), there: b.doc('notes/1'), net };
}

test('typing behind a link that is not shown yet, in a text that is assigned anew, ends no pod', async (t) => {
  const { here, there, net } = await apart(t, { text: 'abc' });
  await net.healAndSettle();
  const [mine, theirs] = [await here.text('text'), await there.text('text')];
  await mine.mark(1, 2, 'link', 'x', { grows: false });
  await net.settle();
  await Promise.all([theirs.splice(3, 0, '!'), here.update({ text: 'other' }), here.update({ text: 'abc' })]);
  await net.settle();
  assert.deepEqual((await here.get()).data, (await there.get()).data);
});

test('a list shows what was inserted, whatever becomes of that, and an edit comes before later writes', async (t) => {
  const { here } = await apart(t, { items: [] });
  const [list, item] = [await here.list('items'), { n: 1 }];
  const [pushed, read] = [list.push(item), here.get()];
  item.n = 2;
  await pushed;
  assert.deepEqual([list.values, (await read).data.items], [[{ n: 1 }], [{ n: 1 }]]);
  assert.throws(() => list.values.reverse().pop(), TypeError);
});

test('what was typed before the pod is closed is in its folder, wherever the program has gone', async (t) => {
  const [before, folder] = [process.cwd(), mkdtempSync(join(tmpdir(), 'rhizome-'))];
  t.after(() => rmSync(folder, { recursive: true }));
  process.chdir(folder);
  const pod = await Rhizome.open('data').finally(() => process.chdir(before));
  const note = pod.connect('org.example.notes').doc('notes/1');
  await note.set({ text: '' });
  await pod.forgetHistory();
  const text = await note.text('text');
  await Promise.all([...Array.from('hello', (letter, at) => text.splice(at, 0, letter)), pod.close()]);
  const again = await Rhizome.open(join(folder, 'data'));
  const { data } = await again.connect('org.example.notes').doc('notes/1').get();
  await again.close();
  assert.equal(data.text, 'hello');
});

test('a null that lost is not told as a removal', async (t) => {
  const { here, there, net } = await apart(t, { x: 1 });
  await Promise.all([here.update({ x: null }), there.update({ x: null, y: 1 })]);
  await there.update({ x: 2 });
  await net.healAndSettle();
  assert.deepEqual((await here.conflicts()).map(({ value }) => value), [null]);
});

test('a list keeps what each device inserted and removed', async (t) => {
  const { here, there, net } = await apart(t, { items: ['milk', 'tea'] });
  const [mine, theirs] = [await here.list('items'), await there.list('items')];
  const bread = { name: 'bread', until: new Timestamp(0) };
  await Promise.all([mine.splice(0, 1), mine.splice(0, 0, 'oats', 2), theirs.push(bread)]);
  await net.healAndSettle();
  assert.deepEqual(await mine.refresh(), [{ at: 3, delete: 0, insert: [bread] }]);
  await theirs.refresh();
  for (const values of [mine.values, theirs.values, (await there.get()).data.items]) {
    assert.deepEqual(values, ['oats', 2, 'tea', bread]);
  }
});

test('a list stays as it was after a refusal, and takes on one that was put in its place', async (t) => {
  const { here } = await apart(t, {});
  const list = await here.list('items');
  await list.push(1);
  await assert.rejects(list.splice(1, 1), { code: 'invalid-argument' });
  await assert.rejects(list.push(undefined), { code: 'invalid-argument' });
  await here.set({ items: [7, 8] });
  await assert.rejects(list.push(2), { code: 'aborted' });
  assert.deepEqual(list.values, [1]);
  assert.deepEqual(await list.refresh(), [{ at: 0, delete: 1, insert: [7, 8] }]);
});

test('marks stay with their characters, and grow unless they are told not to', async (t) => {
  const { here, there, net } = await apart(t, { body: '🌱 a🌳 b' });
  const [mine, theirs] = [await here.text('body'), await there.text('body')];
  await mine.mark(3, 3, 'bold');
  await mine.mark(7, 1, 'link', '/b', { grows: false });
  await Promise.all([mine.splice(8, 0, '.'), mine.splice(6, 0, 's'), theirs.splice(0, 0, '🌍')]);
  await net.healAndSettle();
  const marked = async () => {
    await theirs.refresh();
    return theirs.marks.map(({ at, length, name, value }) => [theirs.value.slice(at, at + length), name, value]);
  };
  assert.deepEqual(await marked(), [['a🌳s', 'bold', true], ['b', 'link', '/b']]);
  await theirs.unmark(0, theirs.value.length, 'bold');
  assert.deepEqual(await marked(), [['b', 'link', '/b']]);
  await assert.rejects(theirs.mark(1, 1, 'bold'), { code: 'invalid-argument' });
});

test('letters that are typed while one is saved become one change', async (t) => {
  const { here } = await apart(t, { text: '' });
  const text = await here.text('text');
  const typed = Array.from('hello', (letter, at) => text.splice(at, 0, letter));
  const others = [text.mark(0, 5, 'bold'), text.splice(5, 0, '!'), text.splice(0, 1, 'H'), text.splice(1, 0, '\ud83d')];
  const ended = await Promise.allSettled([...typed, ...others]);
  assert.deepEqual(ended.map(({ status }) => status === 'rejected').indexOf(true), 8, 'half a letter fails alone');
  assert.equal((await here.get()).data.text, 'Hello!');
  assert.ok((await here.history()).length <= 6, 'the document, a letter, the other four, and three edits');
});
