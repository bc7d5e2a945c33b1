// Every way to write validates the schema, and the command's lenses and types fit the SDK.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Rhizome, arrayUnion, increment } from '../src/index.js';
import { emptyFolder } from './browser/build.js';
import { NativePod, skip } from './native.js';
import { cli, granted } from './views-support.js';

const app = 'org.example.books';
const revision = (number, books) => ({ app, revision: number, collections: { books } });
const tags = { type: 'array', items: 'text' };
const SCHEMA = revision(1, { title: 'text!', copies: 'int', note: 'text', tags });

async function checkWrites(db) {
  const [book, missing] = [db.doc('books/1'), db.doc('books/new')];
  await book.set({ title: 'Emma' }, { merge: true });
  const partial = [{ copies: 1 }, { merge: true }];
  const refused = [
    async () => (await book.list('tags')).push(7),
    async () => (await book.list('tags')).splice(0, 0, 'novel', 7),
    async () => (await book.list('note')).push('a list in a text field'),
    async () => (await book.text('tags')).splice(0, 0, 'a text in an array field'),
    () => book.update({ tags: arrayUnion(7) }),
    () => missing.set(...partial),
    () => missing.set({ copies: increment(1) }, { merge: true }),
    () => db.batch().delete(book).set(book, ...partial).commit(),
    () => db.transaction((transaction) => void transaction.set(missing, ...partial)),
  ];
  for (const write of refused) await assert.rejects(write, { id: 'RZ-0602' }, String(write));
  assert.equal(await missing.get(), undefined);
  await (await book.list('tags')).push('novel');
  await book.set(...partial);
  assert.deepEqual((await book.get()).data, { title: 'Emma', copies: 1, tags: ['novel'] });
  // A merge sees the write before it, even if nobody awaited that.
  await Promise.all([missing.set({ title: 'Ulysses' }), missing.set(...partial)]);
  assert.deepEqual((await missing.get()).data, { title: 'Ulysses', copies: 1 });
}

test('a replica validates list edits, text edits and merges', async () => {
  await checkWrites((await Rhizome.open()).connect(app, { schema: SCHEMA }));
});

test('a pod validates list edits, text edits and merges', { skip }, async (t) => {
  await checkWrites((await granted(t, await NativePod.start(t), { app })).withSchema(SCHEMA));
});

/** Runs `rhizome schema`, with each object among the arguments in a file. */
function schemaCommand(t, ...words) {
  const folder = emptyFolder(t);
  const asFile = (word, at) => {
    if (typeof word === 'string') return word;
    writeFileSync(join(folder, `${at}.json`), JSON.stringify(word));
    return join(folder, `${at}.json`);
  };
  return cli({ folder: join(folder, 'pod') }, 'schema', ...words.map(asFile));
}

test('the suggested lens keeps existing values and accepts new ones', { skip }, async (t) => {
  const state = (...values) => ({ type: 'text', values });
  const first = revision(1, { state: state('in', 'out'), price: 'int' });
  const second = revision(2, { state: state('in', 'out', 'lost'), price: 'number' });
  const check = (...more) => schemaCommand(t, 'check', second, '--against', first, ...more);
  const { lens } = check().data;
  const { status, warnings } = check('--lens', lens);
  assert.deepEqual([status, warnings], [0, []]);

  const pod = await Rhizome.open();
  await pod.connect(app, { schema: first }).doc('books/1').set({ state: 'out', price: 12 });
  const book = pod.connect(app, { schema: second, lenses: [lens] }).doc('books/1');
  assert.deepEqual((await book.get()).data, { state: 'out', price: 12 });
  await book.update({ state: 'lost', price: increment(0.5) });
  assert.deepEqual((await book.get()).data, { state: 'lost', price: 12.5 });
  await assert.rejects(book.update({ state: 'sold' }), { id: 'RZ-0602' });

  const ops = [{ in: 'books', move: ['state', 'v2'] }, { in: 'books', add: 'v2' }];
  assert.match(check('--lens', { to: first, ops }).warnings.join(), /hides .* `state`/);
});

test('the generated type of a blob is an attachment', { skip }, (t) => {
  const schema = revision(1, { cover: 'blob!' });
  const { data } = schemaCommand(t, 'export', schema, '--format', 'typescript');
  assert.match(data, /cover: import\('@rhizome\/sdk'\)\.Attachment;/);
});
