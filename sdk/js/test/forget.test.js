// A device that is alone gives back the room that earlier versions take.

import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Rhizome } from '../src/index.js';
import { NativePod, skip, until } from './native.js';

const APP = 'org.example.notes';
const [SAVES, BYTES] = [50, 20_000];

function folder(t) {
  const made = mkdtempSync(join(tmpdir(), 'rhizome-'));
  t.after(() => rmSync(made, { recursive: true, force: true }));
  return made;
}

/** A pod in which one note was saved again and again, beside a text and a note that is gone. */
async function autosaved(where) {
  const rhizome = await Rhizome.open(where);
  const db = rhizome.connect(APP);
  for (let n = 1; n <= SAVES; n += 1) await db.doc('notes/saved').set({ n, text: 'x'.repeat(BYTES) });
  await db.doc('notes/typed').set({ body: 'by boat' });
  await (await db.doc('notes/typed').text('body')).splice(0, 0, 'not ');
  await db.doc('notes/gone').set({});
  await db.doc('notes/gone').delete();
  return rhizome;
}

const contents = async (rhizome) => (await rhizome.connect(APP).collection('notes').get()).map(({ id, data }) => [id, data]);

test('documents, texts and listeners go on without their history', async (t) => {
  const rhizome = await autosaved(folder(t));
  t.after(() => rhizome.close());
  const db = rhizome.connect(APP);
  const [note, before, text] = [db.doc('notes/saved'), await contents(rhizome), await db.doc('notes/typed').text('body')];
  const heard = [];
  note.watch(({ data }) => heard.push(data.n));
  assert.ok((await rhizome.forgetHistory()) > (SAVES - 3) * BYTES);
  assert.equal(await rhizome.forgetHistory(), 0);
  assert.deepEqual([await contents(rhizome), await note.history()], [before, []]);
  await note.update({ n: 0 });
  await text.splice(0, 4, '');
  assert.equal((await db.doc('notes/typed').get()).data.body, 'by boat');
  assert.deepEqual([heard, (await note.history()).length], [[SAVES, 0], 1]);
});

test('a program that ends right then finds all, though its saved index is of before', async (t) => {
  const [where, copy] = [folder(t), folder(t)];
  await (await autosaved(where)).close();
  const rhizome = await Rhizome.open(where);
  t.after(() => rhizome.close());
  await rhizome.forgetHistory();
  cpSync(where, copy, { recursive: true, filter: (path) => !/lock/.test(path) && !statSync(path).isSocket() });
  const again = await Rhizome.open(copy);
  t.after(() => again.close());
  assert.deepEqual([await contents(again), (await again.status()).damaged], [await contents(rhizome), false]);
});

test('the index is saved directly after pruning, and later writes are found behind it', async (t) => {
  const where = folder(t);
  const first = await autosaved(where);
  await first.forgetHistory();
  await first.close();
  const index = readFileSync(join(where, 'index'));
  for (const [round, n] of [SAVES, SAVES, 0].entries()) {
    const again = await Rhizome.open(where);
    t.after(() => again.close());
    const note = again.connect(APP).doc('notes/saved');
    assert.deepEqual([(await note.get()).data.n, (await again.status()).damaged], [n, false]);
    if (round === 1) await note.update({ n: 0 });
    await again.close();
    // An index that was ignored would be saved again.
    if (round === 0) assert.ok(index.equals(readFileSync(join(where, 'index'))));
  }
});

test('its documents come along when it is linked later', { skip }, async (t) => {
  const [pod, where] = [await NativePod.start(t), folder(t)];
  const alone = await autosaved(where);
  await alone.forgetHistory();
  const before = await contents(alone);
  await alone.close();
  const linked = await pod.link((options) => Rhizome.join(where, { as: 'script', ...options }));
  t.after(() => linked.close());
  assert.deepEqual(await contents(linked), before);
  await until('the pod has them', () => pod.ask('data.get', { app: APP, path: 'notes/typed' }).catch(() => false));
});
